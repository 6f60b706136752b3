"""python_jobs_load.py PORTS QUEUE rq|celery SECONDS: a producer and four workers at each port run jobs that do nothing, and store
their results. Prints how many were done, and in how many seconds. It ends after SECONDS, but not before the first job is done.

The workers do not fork for a job, which would take longer than all that the server does for it.
"""

import multiprocessing
import os
import sys
import time
import warnings

WORKERS_PER_PORT = 4
AHEAD_PER_PORT = 20  # jobs that are added and not done
PATIENCE_SECONDS = 120


class Rq:
    def __init__(self, name):
        import redis
        import rq

        self.rq = rq
        self.queue_at = lambda url: rq.Queue(name, connection=redis.Redis.from_url(url))

    def producer(self, url):
        queue = self.queue_at(url)
        return lambda: queue.enqueue("os.getpid")

    def work(self, url, on_ready, on_done):
        class Worker(self.rq.SimpleWorker):
            def register_birth(self):
                super().register_birth()
                on_ready()

            def handle_job_success(self, *args, **kwargs):
                super().handle_job_success(*args, **kwargs)
                on_done()

        queue = self.queue_at(url)
        Worker([queue], connection=queue.connection).work(logging_level="WARNING")


class Celery:
    def __init__(self, name):
        # Imported before the fork, so that each worker need not.
        import celery.apps.worker
        import celery.backends.redis
        import celery.worker.consumer
        import kombu.transport.redis  # noqa: F401

        warnings.simplefilter("ignore", celery.exceptions.SecurityWarning)  # about running as root
        self.celery, self.name = celery, name

    def producer(self, url):
        app = self.celery.Celery(broker=url)
        return lambda: app.send_task("empty", queue=self.name)

    def work(self, url, on_ready, on_done):
        app = self.celery.Celery(broker=url, backend=url)

        @app.task(name="empty")
        def empty():
            pass

        self.celery.signals.worker_ready.connect(lambda **_: on_ready(), weak=False)
        self.celery.signals.task_success.connect(lambda **_: on_done(), weak=False)
        app.Worker(hostname=f"worker{os.getpid()}", queues=[self.name], pool_cls="solo", concurrency=1, quiet=True,
                   redirect_stdouts=False, without_mingle=True, without_gossip=True, without_heartbeat=True).start()


def main():
    ports, name, kind, seconds = sys.argv[1:]
    urls = [f"redis://127.0.0.1:{port}" for port in ports.split(",")]
    library = {"rq": Rq, "celery": Celery}[kind](name)
    forks = multiprocessing.get_context("fork")
    # Each process counts in a slot of its own, so that there is no lock.
    added = forks.RawArray("q", len(urls))
    ready, done = (forks.RawArray("q", len(urls) * WORKERS_PER_PORT) for _ in range(2))
    processes = []

    def work(index):
        def count(slots):
            slots[index] += 1

        library.work(urls[index % len(urls)], lambda: count(ready), lambda: count(done))

    def produce(index):
        add = library.producer(urls[index])
        while True:
            while sum(added) - sum(done) >= AHEAD_PER_PORT * len(urls):
                time.sleep(0.005)
            add()
            added[index] += 1

    def start(target, count):
        for index in range(count):
            process = forks.Process(target=target, args=[index])
            process.start()
            processes.append(process)

    def wait_until(condition, what):
        end = time.monotonic() + int(seconds) + PATIENCE_SECONDS
        while not condition():
            if not all(process.is_alive() for process in processes):
                sys.exit("a producer or a worker has ended")
            if time.monotonic() > end:
                sys.exit(f"waited in vain until {what}")
            time.sleep(0.02)

    try:
        start(work, len(done))
        wait_until(lambda: all(ready), "the workers are ready")
        start(produce, len(added))
        wait_until(lambda: all(added), "each producer has added a job")
        began, before = time.monotonic(), sum(done)
        wait_until(lambda: time.monotonic() - began >= int(seconds) and sum(done) > before, "a job is done")
        print(sum(done) - before, time.monotonic() - began)
    finally:
        for process in processes:
            process.kill()


if __name__ == "__main__":
    main()
