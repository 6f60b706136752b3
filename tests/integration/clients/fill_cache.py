"""Writes new keys with random values into database 1 as fast as it can, and reads one key all the time.

fill_cache.py FIRST_MB END_MB PORT... writes the keys from the first to the last of these megabytes. Any error ends it.
"""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

import redis

VALUE_BYTES = 4000
PIPELINE = 16
WRITERS = 16

first, end = (int(word) * 1_000_000 // VALUE_BYTES for word in sys.argv[1:3])
ports = [int(port) for port in sys.argv[3:]]


def write(writer):
    cache = redis.Redis(port=ports[writer % len(ports)], db=1, socket_timeout=60)
    for begin in range(first + writer * PIPELINE, end, WRITERS * PIPELINE):
        pipeline = cache.pipeline(transaction=False)
        pipeline.get("hot")
        for number in range(begin, min(begin + PIPELINE, end)):
            pipeline.set(f"page:{number}", os.urandom(VALUE_BYTES))
        replies = pipeline.execute(raise_on_error=False)  # The error of redis-py would quote the value.
        if error := next((reply for reply in replies if isinstance(reply, Exception)), None):
            raise SystemExit(str(error))
        if replies[0] is None:
            raise SystemExit(f"the key that is read all the time is gone before page:{begin}")


with ThreadPoolExecutor(WRITERS) as pool:
    list(pool.map(write, range(WRITERS)))
