"""redis-py publishes the time, or hears it: messages.py publish | listen."""

import sys

from journal import count, note, now
from manual_redis_py import client, listen


def publish():
    # A daemon that is cut off refuses only the INCR, which makes this program move.
    client.incr("published")
    return client.publish("news", now())


if sys.argv[1] == "publish":
    count(publish)
for began in listen("news"):
    note("done", int(began))
