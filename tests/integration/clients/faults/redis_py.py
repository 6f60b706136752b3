"""redis-py counts: redis_py.py KEY."""

import sys

from journal import count
from manual_redis_py import client

count(lambda: client.incr(sys.argv[1]))
