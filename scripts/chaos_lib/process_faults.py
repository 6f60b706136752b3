"""Faults of processes and machines: kill, pause, restart, clocks, descriptors."""

import resource
import socket


def _minority(run, draw):
    """Some daemons that are up, fewer than half of the voters."""
    voters = [each for each in run.cluster.members() if (run.observer.member(each.name) or {}).get("voter")]
    up, most = run.cluster.up(), (len(voters) - 1) // 2
    return draw.sample(up, min(len(up), draw.randint(1, max(1, most))))


def _names(daemons):
    return " ".join(sorted(each.name for each in daemons))


def kill(run, draw, seconds):
    """SIGKILL: one, a minority, or now and then all at once."""
    victims = run.cluster.up() if draw.random() < 0.15 else _minority(run, draw)
    run.note(f"kill {_names(victims)}")
    for victim in victims:
        victim.kill()
    yield min(seconds, 8)
    for victim in victims:
        if victim.state == "down":
            victim.start()
    yield 1


def crash_loop(run, draw, seconds):
    """SIGKILL again and again, to any daemon that is up; it starts again at once."""
    end = run.now() + seconds
    while run.now() < end and run.cluster.up():
        victim = draw.choice(run.cluster.up())
        run.note(f"kill {victim.name}")
        victim.kill()
        victim.start()
        yield draw.uniform(0.1, 1.5)


def pause(run, draw, seconds):
    victims = _minority(run, draw)
    run.note(f"pause {_names(victims)}")
    for victim in victims:
        victim.pause()
    yield seconds
    for victim in victims:
        if victim.state == "paused":
            victim.resume()


def restart(run, draw, _seconds):
    """SIGTERM and a new start, one daemon after the other."""
    run.note("restart all in turn")
    for victim in draw.sample(run.cluster.up(), len(run.cluster.up())):
        if victim.state != "up":
            continue
        run.note(f"restart {victim.name}")
        victim.ask_to_stop()
        while not victim.has_ended():
            yield 0.1
        victim.start()
        yield draw.uniform(0.5, 2)


def clock(run, draw, seconds):
    """The wall clock of a minority jumps, by hours too, or drifts."""
    victims = _minority(run, draw)
    ahead = draw.choice([-3600, -5, 3, 9, 3600, 86400])
    drifts = draw.random() < 0.3
    run.note(f"clock of {_names(victims)} " + ("drifts by " if drifts else "jumps by ") + f"{ahead:+} s")
    steps = 20 if drifts else 1
    for step in range(1, steps + 1):
        for victim in victims:
            victim.skew(ahead * step / steps)
        yield seconds / steps
    for victim in victims:
        victim.skew(0)


def descriptors(run, draw, seconds):
    """Idle clients take all descriptors that a daemon may have. If it cannot write a new file, it ends."""
    victim = draw.choice(run.cluster.up())
    usage, pid = victim.usage(), victim.pid
    if usage is None:
        return
    soft, hard = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    allowed = usage[1] + draw.randint(0, 20)
    run.note(f"{victim.name} runs out of descriptors: it may have {allowed}")
    victim.is_supervised = True
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (allowed, hard))
    idle = []
    for _ in range(40):
        try:
            idle.append(socket.create_connection(victim.address, 0.1))
        except OSError:
            break
    yield seconds
    for each in idle:
        each.close()
    if victim.pid == pid and not victim.has_ended():
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (soft, hard))
    victim.is_supervised = False


TABLE = [
    ("kill", kill, None, "SIGKILL to one daemon, a minority, or all at once"),
    ("crash-loop", crash_loop, None, "SIGKILL to one daemon after the other, each starts again at once"),
    ("pause", pause, None, "SIGSTOP to a minority, later SIGCONT"),
    ("restart", restart, None, "each daemon in turn is stopped and started"),
    ("clock", clock, "skew", "wall clocks of a minority jump or drift, by up to a day"),
    ("fds", descriptors, None, "a daemon runs out of file descriptors"),
]
