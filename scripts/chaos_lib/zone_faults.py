"""The loss of a whole rack. In a run with this fault the daemons have racks, of which the first holds about half of them."""

import random
from collections.abc import Generator, Iterator

from .daemon import Daemon
from .resp import Connection, ReplyError
from .scene import Scene
from .topology_faults import tool, until

NAME = "zone"
RACKS = ("a", "b", "c", "a")  # of the daemons in order, repeated
PROMISES = {NAME: "without one rack, a restarted daemon serves and the topology changes"}
PATIENCE_SECONDS = 30


def is_judged(run: Scene) -> bool:
    """Beside other faults, more than one rack may be missing."""
    return bool(run.options.faults == [NAME])


def _takes_writes(daemon: Daemon) -> bool:
    """For keys all over the ring. A lifetime needs the cluster's time, too."""
    try:
        with Connection(daemon.address, 1.0) as connection:
            replies = connection.pipeline([("SET", f"zone-probe-{i}", "x", "EX", "60") for i in range(32)])
    except OSError:
        return False
    return not any(isinstance(reply, ReplyError) for reply in replies)


def _restart_and_change(run: Scene, survivor: Daemon) -> Generator[float, None, str | None]:
    """Returns what has failed, if anything."""
    run.note(f"restart {survivor.name}")
    survivor.kill()
    survivor.start()
    if not (yield from until(lambda: _takes_writes(survivor), PATIENCE_SECONDS)):
        return f"{survivor.name} takes no writes {PATIENCE_SECONDS} s after its restart"
    if not (yield from tool(run, "autopilot", "--resume")):  # an epoch that moves no data
        return "the topology does not change"
    return None


def zone(run: Scene, draw: random.Random, seconds: float) -> Iterator[float]:
    """SIGKILL to all daemons of a rack. Meanwhile a survivor restarts, and an epoch is decided."""
    if len(run.cluster.up()) < len(run.cluster.members()):
        return
    rack = draw.choice(run.cluster.up()).rack
    victims = [each for each in run.cluster.up() if each.rack == rack]
    run.note(f"rack {rack} is lost: {' '.join(each.name for each in victims)}")
    for victim in victims:
        victim.kill()
    yield seconds
    if run.cluster.up():
        failure = yield from _restart_and_change(run, draw.choice(run.cluster.up()))
        if failure and is_judged(run):
            run.problems.append((NAME, f"without rack {rack}, {failure}"))
    for victim in victims:
        if victim.state == "down":
            victim.start()
    # The next rack may be lost only when this one serves again.
    yield from until(lambda: all(each.state != "up" or _takes_writes(each) for each in victims), PATIENCE_SECONDS)


TABLE = [(NAME, zone, None, "SIGKILL to a whole rack, while a survivor restarts; gives the daemons racks, and is not in `all`")]
