"""redis-py, with its defaults, counts through HAProxy: proxied.py KEY."""

import os
import sys

from journal import count
from redis import Redis

client = Redis("127.0.0.1", 7001, username="app", password=os.environ["TORC_PASSWORD"], ssl=True, ssl_ca_certs="ca.crt")
count(lambda: client.incr(sys.argv[1]))
