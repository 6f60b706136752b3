"""What a program tells failover_test. ../README.md describes the lines."""

import os
import time
from pathlib import Path


def now():
    return time.time_ns() // 1_000_000


def note(word, *fields):
    # Past sys.stdout, which Celery replaces.
    os.write(1, " ".join(map(str, ["@", word, now(), *fields])).encode() + b"\n")


def attempt(action):
    began = now()
    try:
        note("done", began, action(began))
    except Exception as error:
        note("error", repr(error))
        return None
    return began


def count(increment):
    while True:
        attempt(lambda _: increment())
        time.sleep(0.2)


def produce(queue, add):
    added = []
    while True:
        ran = Path(f"{queue}.log").read_text()
        has_room = len(added) < 3 or any(f" {began}\n" in ran for began in added[-3:])
        if has_room and os.path.exists("adding") and (began := attempt(add)):
            added.append(began)
        time.sleep(0.4)
