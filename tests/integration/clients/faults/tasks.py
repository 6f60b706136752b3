"""Celery. A worker imports this file; as a program it adds jobs."""

from journal import note, produce
from manual_celery import app


@app.task(name="job")
def job(began):
    note("done", began)


if __name__ == "__main__":
    produce("Celery", lambda began: job.apply_async([began], task_id=str(began)))
