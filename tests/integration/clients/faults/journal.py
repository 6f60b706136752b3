"""What a program tells failover_test. ../README.md describes the lines."""

import os
import time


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


def count(increment):
    while True:
        attempt(lambda _: increment())
        time.sleep(0.1)


def produce(add):
    while True:
        if os.path.exists("adding"):
            attempt(add)
        time.sleep(0.3)
