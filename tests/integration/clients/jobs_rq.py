"""RQ. This file is both the producer and what its workers import."""

from datetime import timedelta

from checks import expect
from job_checks import start_worker, url, wait_until
from redis import Redis
from rq import Queue, Retry, Worker

redis = Redis.from_url(url(0))


def note(name):
    redis.rpush("rq-done", name)
    return name


def flaky():
    if redis.incr("rq-tries") == 1:
        raise ValueError("the first try fails")
    return note("retried")


def done():
    return [name.decode() for name in redis.lrange("rq-done", 0, -1)]


def work_at(daemon):
    start_worker("-m", "rq.cli", "worker", "--url", url(daemon), "--with-scheduler", "high", "low")


def main():
    high, low = (Queue(name, connection=redis) for name in ("high", "low"))
    plain = low.enqueue("jobs_rq.note", "plain")
    high.enqueue("jobs_rq.note", "urgent")
    low.enqueue_in(timedelta(seconds=3), "jobs_rq.note", "delayed")
    expect("waiting", [len(high), len(low), low.scheduled_job_registry.count], [1, 1, 1])
    work_at(1)
    wait_until("the first jobs", lambda: plain.get_status() == "finished")
    expect("priorities, and a result", [done()[:2], plain.return_value()], [["urgent", "plain"], "plain"])

    work_at(2)
    wait_until("two workers", lambda: Worker.count(connection=redis) == 2)
    retried = low.enqueue("jobs_rq.flaky", retry=Retry(max=1, interval=1))
    low.enqueue("jobs_rq.note", "dependent", depends_on=retried)
    low.enqueue("math.sqrt", -1)
    low.enqueue_many([Queue.prepare_data("jobs_rq.note", [str(i)]) for i in range(5)])
    wait_until("all jobs", lambda: low.finished_job_registry.count == 9 and low.failed_job_registry.count == 1)
    expect("each once", sorted(done()), sorted([*"01234", "plain", "urgent", "delayed", "retried", "dependent"]))
    expect("statistics", sum(worker.successful_job_count for worker in Worker.all(connection=redis)), 10)


if __name__ == "__main__":
    main()
