"""RQ: rq_jobs.py work | add."""

import sys

from journal import produce
from manual_rq import connection, work
from rq import Queue, Retry

if sys.argv[1] == "work":
    work()
else:
    queue = Queue(connection=connection)
    produce("RQ", lambda began: queue.enqueue("journal.note", "done", began, retry=Retry(max=3)).id)
