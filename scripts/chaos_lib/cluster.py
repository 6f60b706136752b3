"""Cluster: the daemons of a run, and what they say about the topology."""

import json
import subprocess

from .daemon import Daemon
from .resp import Connection, ReplyError


class Cluster:
    """`daemons` holds each daemon that was ever added, by its number; a member is one whose state is not `out`."""

    def __init__(self, setup):
        self._setup = setup
        self.network = setup.network
        self.has_cluster_ports = setup.policy == "grouped"
        self.daemons = {}
        self.changing = None  # the fault that changes the topology; only one may

    def create(self, nodes, flags):
        """Starts the first daemons; they are one cluster when `is_settled()`."""
        flags = [*flags, *["--policy", self._setup.policy] * bool(self._setup.policy)]
        for index in range(1, nodes + 1):
            daemon = self.add(index)
            daemon.start(*(["--bootstrap", *flags] if index == 1 else ["--join", self.daemons[1].peer]))

    def add(self, index):
        if index not in self.daemons:
            self.daemons[index] = Daemon(index, self._setup)
        return self.daemons[index]

    def members(self):
        return [each for each in self.daemons.values() if each.state != "out"]

    def up(self):
        return [each for each in self.daemons.values() if each.state == "up"]

    def stop(self):
        """Ends all daemons and returns those that did not stop when asked."""
        for daemon in self.daemons.values():
            if daemon.state == "paused":
                daemon.resume()
            if not daemon.has_ended():
                daemon.ask_to_stop()
        stuck = []
        for daemon in self.daemons.values():
            try:
                daemon.wait(20)
            except subprocess.TimeoutExpired:
                stuck.append(daemon.name)
                daemon.kill()
        return stuck

    def status(self, daemon, timeout=2.0):
        """TORC.STATUS of one daemon; None if it does not answer."""
        try:
            with Connection(daemon.address, timeout) as connection:
                reply = connection.command("TORC.STATUS")
        except OSError:
            return None
        return None if isinstance(reply, ReplyError) else json.loads(reply)

    def is_settled(self):
        """Every member is up, says so, and nothing moves; all in one epoch with one digest."""
        members = self.members()
        views = set()
        for daemon in members:
            status = self.status(daemon)
            if status is None or not status["settled"] or status["transition"] is not None:
                return False
            counted = [each for each in status["members"] if each["state"] != "out"]
            if sorted(each["name"] for each in counted) != sorted(each.name for each in members):
                return False
            if any(each["state"] != "active" for each in counted):
                return False
            views.add((status["epoch"], status["digest"]))
        return len(views) == 1

    def crash_steps(self):
        """The steps that `torcd --crash-at` knows; it names them when it is given another."""
        refusal = subprocess.run([self._setup.programs / "torcd", "--data-dir", "none", "--crash-at", "?"], text=True,
                                 stderr=subprocess.PIPE, check=False).stderr
        return refusal.rpartition("one of ")[2].split()

    def is_compared(self):
        """Every daemon has found its copies equal to those of others, and keeps no missed writes."""
        statuses = [self.status(daemon) for daemon in self.members()]
        return all(each and each["to_compare"] == 0 and each["hints"]["count"] == 0 for each in statuses)

    def tool(self, *arguments, at=None, programs=None):
        """Starts the tool `torc` at one daemon, or at all that are up; the caller waits for it. `programs` is the folder of
        another build."""
        addresses = ",".join("{}:{}".format(*each.address) for each in ([at] if at else self.up()))
        return subprocess.Popen([(programs or self._setup.programs) / "torc", "-c", addresses, *arguments], text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
