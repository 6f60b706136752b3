"""Asks Valkey and torc the same, call by call (calls.txt, transactions.txt): answers.py REDIS_PORT TORC_PORT.

Both must give the same answer, to the byte, errors included; times that are left may differ by a little. Exits with 1
and the differences."""

import os
import shlex
import socket
import sys
import time


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.stream = self.socket.makefile("rb")

    def ask(self, arguments):
        parts = [argument.encode() for argument in arguments]
        wire = b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)
        self.socket.sendall(wire)
        return self.read()

    def read(self):
        line = self.stream.readline()
        if not line:
            raise SystemExit("the connection was closed")
        kind, text = line[:1], line[1:-2]
        if kind == b"$":
            return None if text == b"-1" else self.stream.read(int(text) + 2)[:-2]
        if kind == b"*":
            return None if text == b"-1" else [self.read() for _ in range(int(text))]
        return int(text) if kind == b":" else line[:-2]

    def scan_all(self, options):
        """All keys that a whole scan gives, each once."""
        cursor, found = "0", set()
        while True:
            reply = self.ask(["SCAN", cursor, *options])
            if not isinstance(reply, list):
                return reply
            cursor = reply[0].decode()
            found.update(reply[1])
            if cursor == "0":
                return list(found)


def answer(client, mark, arguments):
    reply = client.scan_all(arguments[1:]) if arguments[0] == "SCANALL" else client.ask(arguments)
    return sorted(reply) if mark == "*" and isinstance(reply, list) else reply


def is_same(mark, one, other, slowest):
    """The servers read their clocks up to `slowest` seconds apart, both when a lifetime is set and when it is asked for."""
    if mark == "~" and isinstance(one, int) and isinstance(other, int):
        return abs(one - other) <= (1 + 2 * slowest) * (1 if one < 1000 else 1000)
    return one == other


redis, torc = Client(int(sys.argv[1])), Client(int(sys.argv[2]))
calls = []
for name in ("calls.txt", "transactions.txt"):
    with open(os.path.join(os.path.dirname(__file__), name), encoding="utf-8") as file:
        calls += [line for line in file.read().splitlines() if line and not line.startswith("#")]
differences = slowest = 0
for line in calls:
    mark = line[0] if line[0] in "~*" else ""
    arguments = shlex.split(line[len(mark):])
    began = time.monotonic()
    wanted, got = answer(redis, mark, arguments), answer(torc, mark, arguments)
    slowest = max(slowest, time.monotonic() - began)
    if not is_same(mark, wanted, got, slowest):
        differences += 1
        print(f"{line}\n  redis {wanted!r}\n  torc  {got!r}")
print(f"{len(calls)} calls, {differences} differ")
sys.exit(1 if differences else 0)
