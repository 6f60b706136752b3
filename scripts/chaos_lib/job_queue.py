"""JobQueue: producers push unique jobs to a list, and workers block for them."""

import itertools
from collections import Counter
from collections.abc import Iterator

from .history import OK, UNKNOWN
from .workload import Session, Violation, Workload, insist

JOBS = "jobs"
PROMISES = {JOBS: "no job is taken twice, or vanishes without a pop whose outcome is unknown"}

KEY = "jobs"
PUSHES, POPS = "pushes", "pops"


class JobQueue(Workload):
    """Its history holds (PUSHES or POPS, the job, the call)."""

    NAME = "queue"
    CLIENTS = 2
    SCRIPTS = ()
    MUST_SUCCEED = (PUSHES, POPS)

    def __init__(self) -> None:
        super().__init__()
        self._numbers = itertools.count(1)

    def step(self, session: Session) -> None:
        if session.draw.random() < 0.55:
            job = next(self._numbers)
            self.history.append((PUSHES, job, session.call(["RPUSH", KEY, str(job)])))
            return
        call = session.call(["BLPOP", KEY, "0.2"])
        self.history.append((POPS, int(call.reply[1]) if call.outcome == OK and call.reply else None, call))

    def successes(self) -> Counter[str]:
        return Counter(kind for kind, job, call in self.history if call.outcome == OK and job is not None)

    def conclude(self, session: Session) -> Iterator[Violation]:
        last = insist(lambda: session.call(["LRANGE", KEY, "0", "-1"]))
        if last.outcome != OK:
            yield Violation(JOBS, f"the queue cannot be read: {last.reply}")
            return
        seen = Counter([*map(int, last.reply), *(job for kind, job, _ in self.history if kind == POPS and job is not None)])
        for job in [job for job, count in seen.items() if count > 1]:
            yield Violation(JOBS, f"job {job} was there {seen[job]} times")
        lost = [job for kind, job, call in self.history if kind == PUSHES and call.outcome == OK and job not in seen]
        in_doubt = sum(kind == POPS and call.outcome == UNKNOWN for kind, _, call in self.history)
        if len(lost) > in_doubt:
            yield Violation(JOBS, f"{len(lost)} jobs have vanished, such as {lost[0]}, and {in_doubt} pops are in doubt")
