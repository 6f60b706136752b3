"""Builds, finds and runs the programs that a benchmark needs."""

import contextlib
import functools
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO

ROOT = Path(__file__).resolve().parents[2]
PATIENCE_SECONDS = 900  # for one program, or one change of a cluster


class Failure(Exception):
    """A measurement gave no figure. The text says why."""


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def shortened(text: str) -> str:
    return " ".join(text.split())[:300]


def scratch() -> Path:
    """The folder of this run, which is deleted at its end."""
    return Path(tempfile.gettempdir())


@contextlib.contextmanager
def started(*command: object, stdin: Path | str = os.devnull, stdout: IO[bytes] | None = None,
            seconds: float = PATIENCE_SECONDS) -> Iterator[Callable[[], str]]:
    """Gives a function that waits for the program, and returns its output. It and its children end with the block."""
    with open(stdin, "rb") as source, tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        process = subprocess.Popen([str(word) for word in command], stdin=source, stdout=stdout or output, stderr=errors,
                                   start_new_session=True)

        def finish() -> str:
            code = process.wait(seconds)
            output.seek(0)
            errors.seek(0)
            printed, complaint = (file.read().decode(errors="replace") for file in (output, errors))
            if code != 0:
                raise Failure(f"{Path(str(command[0])).name} ended with {code}: {shortened(complaint or printed)}")
            if complaint:
                say(f"  {shortened(complaint)}")
            return printed

        try:
            yield finish
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


def run(*command: object, stdin: Path | str = os.devnull, stdout: IO[bytes] | None = None, seconds: float = PATIENCE_SECONDS) -> str:
    with started(*command, stdin=stdin, stdout=stdout, seconds=seconds) as finish:
        return finish()


@functools.cache
def build(*targets: str) -> Path:
    """Returns the folder of the programs."""
    script = 'source "$0/scripts/lib/common.sh"; build "$@"; echo "$build_dir"'
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", script, ROOT, *targets], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"cannot build {' '.join(targets)}")
    return Path(done.stdout.splitlines()[-1])


def built(target: str) -> Path:
    return build(target) / target


@functools.cache
def installed(what: str) -> str:
    """Where scripts/deps has put it."""
    return run(ROOT / "scripts/deps", f"--{what}").strip()


def wait_until(condition: Callable[[], object], what: str, seconds: float = PATIENCE_SECONDS) -> float:
    """Returns the monotonic time at which it held."""
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise Failure(f"waited {seconds} s until {what}")
        time.sleep(0.05)
    return time.monotonic()


def cpu_seconds(*pids: int) -> float:
    # The clock of a process, as clock_getcpuclockid(3) makes it. /proc/PID/stat counts only hundredths.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def cpu_percents(pids: list[int], seconds: float) -> list[float]:
    """The share of a core that each process takes in the next seconds."""
    before = [cpu_seconds(pid) for pid in pids]
    time.sleep(seconds)
    return [100 * (cpu_seconds(pid) - then) / seconds for pid, then in zip(pids, before, strict=True)]
