"""What the Python programs of queues_test share."""

import atexit
import os
import signal
import subprocess
import sys
import time


def url(daemon):
    return f"redis://127.0.0.1:{int(os.environ['BASE_PORT']) + daemon}/0"


def start_worker(*arguments):
    worker = subprocess.Popen([sys.executable, *arguments], start_new_session=True)
    atexit.register(os.killpg, worker.pid, signal.SIGKILL)


def wait_until(what, holds):
    end = time.monotonic() + 60
    while not holds():
        if time.monotonic() > end:
            raise SystemExit(f"never: {what}")
        time.sleep(0.1)
