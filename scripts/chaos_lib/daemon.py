"""Daemon: one torcd of a run, its files and its process.

It is `up`, `paused`, `down` (to be started again by what stopped it), `off` (the same, and its disk is away), `ended` (by
itself, as a fault expected) or `out` (not a member: it has left, or never joined). A process that ends in another way is
reported by `died()`.
"""

import functools
import os
import shutil
import signal
import subprocess
import time
from collections import namedtuple

from .network import CLUSTER_PORT_OFFSET
from .sandbox import DIES_WITH_PARENT
from .volume import Volume

# Exit codes of torcd: it cannot use its data, or the cluster refuses it.
FAILED, REFUSED = 1, 3


# What the daemons of a run share. `programs` is the build folder, `flags` are for torcd, `preloads` are libraries that
# make clocks wrong or disks slow. Without `has_volumes` all data lies on one disk. `racks` are those of the
# daemons in order, and repeated. With the `policy` grouped, the daemons have cluster ports.
Setup = namedtuple("Setup", "folder network programs flags preloads has_volumes racks policy", defaults=[(), ""])
CLEANUP_GRACE = 5  # seconds, instead of a minute, so that short runs see how data that has moved away is deleted


@functools.cache
def _grace_flags(programs):
    """The first release moves no data, and does not know the flag."""
    usage = subprocess.run([programs / "torcd", "--help"], capture_output=True, text=True, check=False).stdout
    return ["--cleanup-grace", str(CLEANUP_GRACE)] if "--cleanup-grace" in usage else []


class Daemon:
    def __init__(self, index, setup):
        self.index = index
        self.name = f"n{index}"
        self.rack = setup.racks[(index - 1) % len(setup.racks)] if setup.racks else ""
        self.folder = setup.folder / self.name
        self.data = self.folder / "data"
        self.programs = setup.programs  # of its next start
        self.state = "out"
        self.may_end = False   # it was asked to leave, so its process may end by itself
        self.may_end_with: tuple[int, ...] = ()  # exit codes, or signals as -N, that a fault expects; the state is `ended` then
        self.is_supervised = False  # it is started again at once if it fails, as a service manager does
        self.kills = 0         # by SIGKILL
        self.absences = []     # [from, to] in monotonic ns: when it could not answer
        self._start_flags = []
        self._setup = setup
        self._network = setup.network
        self._process = None
        self._network.add(index)
        self.folder.mkdir(parents=True)
        self.volume = Volume(self.data) if setup.has_volumes else None
        self.data.mkdir(exist_ok=True)

    @property
    def address(self):
        return self._network.host(self.index), self._network.ports(self.index).client

    @property
    def peer(self):
        return f"{self._network.host(self.index)}:{self._network.ports(self.index).peer}"

    @property
    def pid(self):
        return self._process.pid if self._process else None

    def start(self, *flags, crash_at=None):
        """Flags hold for later starts too, until others are given: it may be killed before it has joined. `crash_at` is
        a step of `torcd --crash-at`, for this start alone."""
        self._start_flags = flags or self._start_flags
        host, ports = self._network.host(self.index), self._network.ports(self.index)
        environment = os.environ | {
            "LD_PRELOAD": ":".join(map(str, self._setup.preloads)), "TORC_SKEW_FILE": str(self.folder / "skew"),
            "TORC_SLOW_DISK_FILE": str(self.folder / "slow-disk")}
        with open(self.folder / "torcd.log", "ab") as log:
            self._process = subprocess.Popen(
                [*DIES_WITH_PARENT, *self._network.launcher(self.index), self.programs / "torcd", "--data-dir", self.data,
                 "--name", self.name, "--client", f"{host}:{ports.client}", "--peer", f"{host}:{ports.peer}",
                 "--http", f"{host}:{ports.http}", *_grace_flags(self.programs), *["--rack", self.rack] * bool(self.rack),
                 *["--cluster-port", str(ports.client + CLUSTER_PORT_OFFSET)] * (self._setup.policy == "grouped"),
                 *["--crash-at", crash_at] * bool(crash_at), *self._network.flags, *self._setup.flags, *self._start_flags],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, start_new_session=True)
        self._is_present()

    def _is_present(self):
        self.state = "up"
        if self.absences:
            self.absences[-1][1] = time.monotonic_ns()

    def _is_absent(self, state):
        if self.state == "up":
            self.absences.append([time.monotonic_ns(), 1 << 62])
        self.state = state

    def kill(self):
        self.kills += 1
        self._is_absent("down")
        self._process.kill()
        self._process.wait()

    def pause(self):
        self._is_absent("paused")
        self._process.send_signal(signal.SIGSTOP)

    def resume(self):
        self._process.send_signal(signal.SIGCONT)
        self._is_present()

    def ask_to_stop(self):
        """SIGTERM. The state is `down` from now on; `has_ended()` says when."""
        self._is_absent("down")
        self._process.terminate()

    def has_ended(self):
        return self._process is None or self._process.poll() is not None

    def wait(self, seconds):
        if self._process:
            self._process.wait(seconds)

    def died(self):
        """How it ended, if it did so by itself; else None."""
        if self.state not in ("up", "paused") or not self.has_ended():
            return None
        code = self._process.returncode
        # RocksDB may give up where something else takes the last bytes, and torcd does not start there.
        is_out_of_space = code in (-signal.SIGABRT, FAILED) and self.volume is not None and self.volume.is_full()
        is_expected = code in self.may_end_with or is_out_of_space
        if self.is_supervised and code == FAILED and not is_expected:
            self._is_absent("down")
            self.start()
            return None
        self._is_absent("ended" if is_expected else "out" if self.may_end else "down")
        if is_expected or self.may_end and code in (0, REFUSED):
            return None
        return f"{self.name} ended with " + (f"signal {signal.Signals(-code).name}" if code < 0 else f"exit code {code}")

    def last_words(self):
        """The last line of its log."""
        return (self.folder / "torcd.log").read_text(errors="replace").rstrip().rpartition("\n")[2]

    def wipe(self):
        """Deletes its data. REQUIRES: its process has ended."""
        for path in self.data.iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()

    def sync(self):
        """After its files were changed from outside: a power cut does not undo that."""
        if self.volume:
            self.volume.sync()

    def delete(self):
        """Leaves only its log. REQUIRES: its process has ended."""
        self.wipe()
        if self.volume:
            self.volume.delete()

    def skew(self, seconds):
        """How far its wall clock is ahead of the true one."""
        (self.folder / "skew").write_text(f"{seconds}\n")

    def slow_disk(self, milliseconds):
        """How much longer each sync of its files takes."""
        (self.folder / "slow-disk").write_text(f"{milliseconds}\n")

    def usage(self):
        """(resident memory in MB, open descriptors); None if it does not run."""
        try:
            with open(f"/proc/{self.pid}/status", encoding="ascii") as status:
                kilobytes = next(int(line.split()[1]) for line in status if line.startswith("VmRSS:"))
            return kilobytes / 1000, len(os.listdir(f"/proc/{self.pid}/fd"))
        except (OSError, StopIteration):
            return None
