"""Workers of RQ, Celery and BullMQ with one address and no other setting: outage.py COMMAND...

The command takes the majority away from their daemon for a while. None may exit or spin, and each must work afterwards.
"""

import subprocess
import sys
from pathlib import Path

import jobs_celery
from checks import expect
from job_checks import start_worker, url, wait_until
from redis import Redis
from rq import Queue

BULLMQ = """
import { appendFileSync } from 'node:fs';
import { Queue, Worker } from 'bullmq';
const connection = { host: '127.0.0.1', port: Number(process.env.BASE_PORT) };
const [role, name] = process.argv.slice(1);
if (role === 'work') {
  new Worker('outage', async (job) => appendFileSync('bullmq.done', `${job.name}\\n`), { connection })
    .on('error', (error) => appendFileSync('bullmq.errors', `${error.message}\\n`));
} else {
  await new Queue('outage', { connection }).add(name, {});
  process.exit();
}
"""
NODE = ["node", "--input-type=module", "-e", BULLMQ]
redis = Redis.from_url(url(0))
done, errors = Path("bullmq.done"), Path("bullmq.errors")


def all_work(name):
    Queue("outage", connection=redis).enqueue("jobs_rq.note", name)
    jobs_celery.note.delay(name)
    subprocess.run([*NODE, "add", name], check=True)
    for worker in ("rq", "celery"):
        wait_until(f"{worker} works {name}", lambda worker=worker: redis.lpos(f"{worker}-done", name) is not None)
    wait_until(f"BullMQ works {name}", lambda: name in done.read_text())


done.touch()
errors.touch()
start_worker("-m", "rq.cli", "worker", "--url", url(0), "outage")
start_worker("-m", "celery", "-A", "jobs_celery", "worker", "-c", "1")
start_worker("-c", "import os, sys; os.execvp('node', sys.argv[1:])", *NODE, "work")
all_work("before")
subprocess.run(sys.argv[1:], check=True)
wait_until("the daemon serves", lambda: redis.info("persistence")["loading"] == 0)
all_work("afterwards")
expect("BullMQ has had few errors", len(errors.read_text().splitlines()) < 50, True)
