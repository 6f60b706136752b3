"""Celery, with torc as its broker and for its results. This file is both the producer and what its workers import."""

import time

from celery import Celery, chord
from checks import expect
from job_checks import start_worker, url, wait_until
from redis import Redis

app = Celery("jobs_celery", broker=url(0), backend=url(0))
app.conf.worker_prefetch_multiplier = 1
redis = Redis.from_url(url(0), decode_responses=True)


@app.task(name="note")
def note(name):
    redis.rpush("celery-done", name)
    return name


@app.task(name="flaky", bind=True, acks_late=True)
def flaky(task):
    if task.request.retries == 0:
        raise task.retry(countdown=1)
    return "retried"


@app.task(name="total")
def total(numbers):
    return sum(numbers)


def work_at(daemon):
    start_worker("-m", "celery", "-A", "jobs_celery", "-b", url(daemon), "worker", "-n", f"w{daemon}", "-c", "1", "--without-mingle")


def main():
    first = [note.apply_async(["low"], priority=9), note.apply_async(["high"], priority=0)]
    work_at(1)
    expect("results", [job.get(timeout=60) for job in first], ["low", "high"])
    expect("priorities", redis.lrange("celery-done", 0, -1), ["high", "low"])

    work_at(2)
    wait_until("two workers", lambda: len(app.control.ping()) == 2)
    began = time.monotonic()
    expect("delayed", [note.apply_async(["delayed"], countdown=2).get(timeout=60), time.monotonic() - began >= 2], ["delayed", True])
    expect("retried", flaky.delay().get(timeout=60), "retried")
    expect("a chord", chord(note.s(i) for i in range(20))(total.s()).get(timeout=60), 190)
    statistics = app.control.inspect(timeout=20, limit=2).stats()
    expect("statistics", sum(worker["total"].get("note", 0) for worker in statistics.values()), 23)


if __name__ == "__main__":
    main()
