"""Clients that send all before they read: backlog.py CASE PORT."""

import socket
import sys
from concurrent.futures import ThreadPoolExecutor

import redis
from checks import expect

PORT = int(sys.argv[2])
MIB = 1 << 20
VALUE = b"v" * 100_000


def within():
    pairs = 255 * MIB // len(VALUE)
    pipeline = redis.Redis(host="127.0.0.1", port=PORT).pipeline(transaction=False)
    for _ in range(pairs):
        pipeline.set("k", VALUE).get("k")
    expect("all replies", pipeline.execute() == [True, VALUE] * pairs, True)


def last_reply(mib):
    pair = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%b\r\nGET k\r\n" % (len(VALUE), VALUE)
    with socket.create_connection(("127.0.0.1", PORT), timeout=60) as client, client.makefile("rb") as replies:
        for _ in range(mib * MIB // len(pair)):
            client.sendall(pair)
        return replies.readlines()[-1]


def beyond():
    expect("the cause", last_reply(400).startswith(b"-TOOBIG 256 MiB of commands wait behind replies"), True)


def together():
    with ThreadPoolExecutor() as pool:
        expect("the errors", [reply[:7] for reply in pool.map(last_reply, [400] * 3)], [b"-TOOBIG"] * 3)


globals()[sys.argv[1]]()
