"""Run: one cluster under load while faults happen. It ends with a history, and with what was seen on the way.

Everything happens in one thread: each fault is a generator that is continued when its time has come. The load, and the
observer of the topology, run beside it.
"""

import heapq
import itertools
import multiprocessing
import random
import time
from collections import Counter

from . import faults, helper, history, load, network_faults, process_faults
from .final_reads import read_all, stale_copies
from .observer import Observer
from .workloads import Workloads

HEAL_SECONDS = 180         # for copies to become equal after that
SETTLE_SECONDS = 60        # for the cluster to start, and to be whole after the last fault
MOVE_SECONDS = 180         # for a change of the topology to end, after the time of the run
CALM_SECONDS = 3           # before the first fault, so that the page shows what is normal
CLIENTS_PER_PROCESS = 16


class RunFailed(Exception):
    """The run could not take place."""


def _union(spans):
    """The same times as spans (from, to) that do not overlap."""
    united = []
    for begin, end in sorted(spans):
        if united and begin <= united[-1][1]:
            united[-1] = united[-1][0], max(end, united[-1][1])
        else:
            united.append((begin, end))
    return united


class Injury:
    """One fault of the run: what it did, and when (seconds since the load began)."""

    def __init__(self, name, began):
        self.name, self.began, self.ended = name, began, None
        self.notes = []
        self.steps = None


class Run:
    def __init__(self, options, cluster, folder):
        self.options = options
        self.cluster = cluster
        self.observer = None
        self.injuries = []
        self.samples = []      # one for each second, as `_sample` makes them
        self.problems = []     # (promise, what is wrong)
        self.stalls = []       # (from, to) in monotonic ns: when the load could not run
        self.stale_copies = None
        self.workloads = None
        self.workload_figures = {}
        self.workload_failures = []
        self.redirects = Counter()  # what the clients at the cluster ports have met, in the words of redirects.py
        self.began = 0.0       # monotonic; `ended` and all other times count from here
        self.ended = 0.0       # of the load
        self._folder = folder
        self._current = None   # the fault that is being continued
        self._due = []         # (time, number, Injury or generator)
        self._numbers = itertools.count()
        self._loaders = []
        self._targets = None
        self._answered, self._errors = [], {}

    def now(self):
        return time.monotonic() - self.began

    def note(self, text):
        """What the present fault does, for people; the first words are what the picture shows."""
        self._current.notes.append((self.now(), text))

    # --- The course of a run -------------------------------------------------------------------

    def execute(self, steps=None, name=None):
        """Returns the operations of all clients. Raises RunFailed. `steps` is a generator like that of a fault, which runs
        to its end in place of the random faults. It is shown as one, by its `name`."""
        self.cluster.create(self.options.nodes, ["--partitions", "256"])
        self._wait(self.cluster.is_settled, "the cluster does not start")
        self.began = time.monotonic()
        self.observer = Observer(self.cluster)
        self._start_load()
        self._schedule(self._watch(), 0)
        if steps is None:
            self._schedule(self._injure(), CALM_SECONDS)
            self._continue_until(lambda: self.now() >= self.options.seconds and not self._running_injuries() or
                                 self.now() >= self.options.seconds + MOVE_SECONDS)
        else:
            planned = Injury(name, self.now())
            self.injuries.append(planned)
            planned.steps = steps
            self._schedule(planned, CALM_SECONDS)
            self._continue_until(lambda: planned.ended is not None)
        healed = self.now()
        self._continue_until(lambda: self.now() > healed + SETTLE_SECONDS or
                             not self.observer.is_moving() and self.cluster.is_settled())
        if not self.cluster.is_settled():
            self.problems.append(("whole", f"not settled {SETTLE_SECONDS} s after the last fault"))
        whole = self.now()
        self._continue_until(lambda: self.now() > whole + HEAL_SECONDS or self.cluster.is_compared())
        self.ended = self.now()
        operations = self._end_load()
        violations, self.workload_figures, self.workload_failures, redirects = self.workloads.finish()
        self.redirects += redirects
        self.problems += violations
        self.observer.stop()
        self.stale_copies = stale_copies(self.cluster, self.options.keys)
        # The last writes can still be on their way to a slow owner.
        while self.stale_copies and self.stale_copies[0] and self.now() < whole + HEAL_SECONDS:
            time.sleep(1)
            self.stale_copies = stale_copies(self.cluster, self.options.keys)
        if self.stale_copies and self.stale_copies[0]:
            self.problems.append(("equal", "{} of {} copies are old {} s after the last fault".format(
                *self.stale_copies, round(self.now() - healed))))
        operations += read_all(self.cluster, self.options.keys)
        return operations

    def check_topology(self):
        """`torc check`, after the last fault. The alarms about its bad links take a while to end."""
        deadline = time.monotonic() + SETTLE_SECONDS
        while self.cluster.up():
            tool = self.cluster.tool("check")
            words = tool.communicate()[0].strip()
            if tool.returncode == 0:
                break
            if time.monotonic() > deadline:
                self.problems.append(("topology", words))
                break
            time.sleep(1)
        self.problems += [("topology", each) for each in self.observer.forks]

    def _wait(self, condition, words):
        deadline = time.monotonic() + SETTLE_SECONDS
        while not condition():
            for daemon in self.cluster.daemons.values():
                if how := daemon.died():
                    raise RunFailed(f"{how}: {daemon.folder}/torcd.log")
            if time.monotonic() > deadline:
                raise RunFailed(f"{words} ({SETTLE_SECONDS} s)")
            time.sleep(0.1)

    # --- Tasks ---------------------------------------------------------------------------------

    def _schedule(self, task, delay):
        heapq.heappush(self._due, (time.monotonic() + delay, next(self._numbers), task))

    def _continue_until(self, condition):
        while not condition():
            wait = self._due[0][0] - time.monotonic()
            if wait > 0:
                time.sleep(min(wait, 0.1))
                continue
            _, _, task = heapq.heappop(self._due)
            self._current = task if isinstance(task, Injury) else None
            delay = next(task.steps if self._current else task, None)
            if delay is not None:
                self._schedule(task, delay)
            elif self._current:
                task.ended = self.now()

    def _running_injuries(self):
        return [each for each in self.injuries if each.ended is None]

    def _injure(self):
        """One or two faults at a time, chosen by the seed alone, so that the same seed gives the same schedule."""
        draw = random.Random(f"{self.options.seed} faults")
        while (left := self.options.seconds - self.now()) > 2:
            names = draw.sample(self.options.faults, min(len(self.options.faults), draw.choice([1, 2])))
            # A short run shows many faults, a long one also long faults.
            longest = min(draw.choice([2, 3, 5, 5, 10, 20, 60]), max(3, self.options.seconds / 10))
            begun = []
            for name in names:
                injury = Injury(name, self.now())
                injury.steps = faults.begin(name, self, random.Random(draw.random()), min(longest, left))
                begun.append(injury)
                self.injuries.append(injury)
                self._schedule(injury, draw.uniform(0, 1))
            # A change of the topology may take long: others happen meanwhile.
            patience = self.now() + longest + 5
            while self.now() < patience and any(each.ended is None for each in begun):
                yield 0.1
            yield draw.uniform(0.5, 3)

    # --- Load and figures ----------------------------------------------------------------------

    def _start_load(self):
        clients = self.options.clients
        processes = -(-clients // CLIENTS_PER_PROCESS)
        for number in range(1, processes + 1):
            ours, theirs = multiprocessing.Pipe()
            share = clients // processes + (number <= clients % processes)
            path = self._folder / f"history-{number}"
            process = helper.start(load.run, number, share, self.options.keys, self.options.seed, self.options.levels,
                                   self.cluster.has_cluster_ports, theirs, path)
            self._loaders.append((process, ours, path))
        keeps_disks = {name for name, *_ in (*process_faults.TABLE, *network_faults.TABLE)}
        self.workloads = Workloads(self.options.seed, self.began, self._folder, not keeps_disks.issuperset(self.options.faults),
                                   self.cluster.has_cluster_ports)
        self._tell_targets()

    def _tell_targets(self):
        """Clients know the members of the topology, whether they run or not."""
        targets = {each.index: each.address for each in self.cluster.members()
                   if not each.may_end and (self.observer.status is None or self.observer.member(each.name))}
        if targets != self._targets:
            self._targets = targets
            for _, pipe, _ in self._loaders:
                pipe.send(targets)
            self.workloads.tell(targets)

    def _end_load(self):
        operations = []
        for _, pipe, _ in self._loaders:
            pipe.send(None)
        for process, pipe, path in self._loaders:
            while (report := pipe.recv()) is not None:
                self._take(report)
            process.join()
            operations += history.load(path)
        self.stalls = _union(self.stalls)
        return operations

    def _take(self, report):
        latencies, errors, stalls, redirects = report
        self.redirects += redirects
        self._answered += latencies
        self.stalls += stalls
        for word, count in errors.items():
            self._errors[word] = self._errors.get(word, 0) + count

    def _watch(self):
        """Every quarter of a second: who has died, what the clients report; every fourth time, a line."""
        for turn in itertools.count(1):
            for daemon in self.cluster.daemons.values():
                if how := daemon.died():
                    self.problems.append(("alive", f"{how} at {self.now():.1f} s: {daemon.folder}/torcd.log"))
            self._tell_targets()
            for _, pipe, _ in self._loaders:
                while pipe.poll():
                    self._take(pipe.recv())
            if turn % 4 == 0:
                self._sample()
            yield 0.25

    def _sample(self):
        latencies = sorted(self._answered)
        at = {share: latencies[int(len(latencies) * share)] / 1e6 if latencies else None for share in (0.5, 0.99)}
        sample = {
            "time": self.now(), "answered": len(latencies), "errors": self._errors, "p50": at[0.5], "p99": at[0.99],
            "epoch": self.observer.epoch,
            "usage": {each.name: usage for each in self.cluster.up() if (usage := each.usage())},
        }
        self._answered, self._errors = [], {}
        self.samples.append(sample)
        self.options.show(sample, [each.notes[-1][1] for each in self._running_injuries() if each.notes])
