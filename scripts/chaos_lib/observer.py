"""Observer: a thread that asks the daemons in turn what they think of the cluster, and keeps the newest answer.

It also compares what they say about each epoch: two digests for one epoch break a promise.
"""

import threading
import time

ASK_EVERY = 0.5


class Observer:
    def __init__(self, cluster):
        self._cluster = cluster
        self._digests = {}     # by epoch
        self.status = None     # the newest answer to TORC.STATUS
        self.epochs = []       # (time, epoch), whenever a newer one was seen
        self.forks = []        # what is wrong, in words
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    @property
    def epoch(self):
        return self.epochs[-1][1] if self.epochs else 0

    def member(self, name):
        """What the newest status says about a member; None if it names none."""
        members = self.status["members"] if self.status else []
        return next((each for each in members if each["name"] == name), None)

    def liveness(self, name):
        member = self.member(name)
        return member and member["liveness"]

    def is_moving(self):
        """Whether data is on its way to new owners, as far as is known."""
        if self.status is None or self.status["transition"] is not None:
            return True
        return any(each["state"] not in ("active", "out") for each in self.status["members"])

    def stop(self):
        self._stopping.set()
        self._thread.join()

    def _run(self):
        turn = 0
        while not self._stopping.wait(ASK_EVERY):
            up = self._cluster.up()
            if not up:
                continue
            turn += 1
            status = self._cluster.status(up[turn % len(up)], timeout=1.5)
            if status is None:
                continue
            self._compare(status["epoch"], status["digest"], status["me"])
            for member in status["members"]:
                if member["digest"]:
                    self._compare(member["epoch"], member["digest"], member["name"])
            if status["epoch"] >= self.epoch:
                if status["epoch"] > self.epoch:
                    self.epochs.append((time.monotonic(), status["epoch"]))
                self.status = status

    def _compare(self, epoch, digest, name):
        known = self._digests.setdefault(epoch, digest)
        if known != digest:
            self.forks.append(f"epoch {epoch} has digest {known} and, at {name}, {digest}")
