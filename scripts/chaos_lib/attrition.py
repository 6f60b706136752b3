"""Attrition: each machine of the start is destroyed in turn, and a new one is started for it. Nobody gives a command."""

import random
from collections.abc import Generator, Iterator

from .daemon import Daemon
from .scene import Scene
from .topology_faults import peers, tool, until

NAME = "attrition"
HELP = "machines are destroyed and new ones started until none of the first is left; alone, and not in all"
OUT_AFTER_SECONDS = 5
HEAL_SECONDS = 120


def steps(run: Scene, healing_times: list[float]) -> Iterator[float]:
    """Appends to `healing_times` the seconds from each death until all keys have their copies again."""
    draw = random.Random(f"{run.options.seed} attrition")
    if not (yield from tool(run, "autopilot", "--out-after", f"{OUT_AFTER_SECONDS}s")):
        run.problems.append(("whole", "the policy of the autopilot cannot be set"))
        return
    for victim in draw.sample(run.cluster.members(), run.options.nodes):
        run.note(f"{victim.name} is destroyed")
        victim.kill()
        victim.state = "out"
        victim.wipe()
        died = run.now()
        if not (yield from _heal(run, victim, draw, healing_times)):
            run.problems.append(("whole", f"not healed {run.now() - died:.0f} s after the death of {victim.name}"))
            return


def _heal(run: Scene, victim: Daemon, draw: random.Random, healing_times: list[float]) -> Generator[float, None, bool]:
    """A new machine arrives before the victim is found dead, while its copies are made, or afterwards."""
    observer = run.observer
    assert observer is not None
    died = run.now()
    arrives = died + draw.uniform(0, 4 * OUT_AFTER_SECONDS)
    newcomer, healed = None, None
    while (newcomer is None or healed is None) and run.now() < died + HEAL_SECONDS:
        if newcomer is None and run.now() >= arrives:
            newcomer = run.cluster.add(max(run.cluster.daemons) + 1)
            run.note(f"{newcomer.name} joins")
            newcomer.start("--join", peers(run, newcomer))
        member, status = observer.member(victim.name), observer.status
        if healed is None and status and member["state"] == "out" and status["copies_missing"] == 0:
            healed = run.now()
            healing_times.append(healed - died)
            run.note(f"three copies again after {healed - died:.1f} s")
        yield 0.1
    if healed is None:
        return False
    return bool((yield from until(run.cluster.is_settled, HEAL_SECONDS)))
