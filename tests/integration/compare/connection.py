"""A connection that keeps the RESP type of each reply."""

import socket
from typing import NamedTuple

AGGREGATES = "*~%>"
# Only against a hang: on a busy machine the 5 s of CPU that a script may use can take a minute.
HANG_SECONDS = 120


class Reply(NamedTuple):
    kind: str  # the first byte on the wire
    value: object  # bytes; a tuple of replies, keys and values in turn for a map; None for the nulls of RESP2

    def __str__(self):
        if self.value is None:
            return f"{self.kind}-1"
        if self.has_elements():
            return f"{self.kind}[{', '.join(map(str, self.value))}]"
        return self.kind + (repr(self.value)[1:] if self.kind == "$" else repr(self.value)[2:-1])

    def has_elements(self):
        return isinstance(self.value, tuple)

    def is_null(self):
        return self.value is None or self.kind == "_"

    def is_error(self, *starts):
        return self.kind == "-" and self.value.startswith(starts or b"")

    def leaves(self):
        return [leaf for element in self.value for leaf in element.leaves()] if self.has_elements() else [self]

    def texts(self):
        return [leaf.value for leaf in self.leaves()]


def encode(words):
    parts = [word.encode("latin-1") for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class Connection:
    """Words are strings of Latin-1, so that each character is one byte."""

    def __init__(self, port, protocol=2, database=0):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=HANG_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream = self.socket.makefile("rb")
        if protocol == 3 and self.ask("HELLO", "3").kind != "%":
            raise ConnectionError("HELLO 3 was not answered with a map")
        if database and self.ask("SELECT", str(database)).is_error():
            raise ConnectionError(f"there is no database {database}")

    def close(self):
        self.stream.close()
        self.socket.close()

    def send(self, commands):
        self.socket.sendall(b"".join(map(encode, commands)))

    def ask(self, *words):
        self.send([words])
        return self.read()

    def read(self):
        line = self.stream.readline()
        if not line:
            raise ConnectionError("the connection was closed")
        kind, text = chr(line[0]), line[1:-2]
        if kind in "$*" and text == b"-1":
            return Reply(kind, None)
        if kind in "$=!":
            return Reply(kind, self.stream.read(int(text) + 2)[:-2])
        if kind in AGGREGATES:
            return Reply(kind, tuple(self.read() for _ in range(int(text) * (2 if kind == "%" else 1))))
        return Reply(kind, text)

    def scan(self, before, after):
        """Follows the cursor, which stands between these words, to its end. Answers as if one call had found all."""
        cursor, found = "0", []
        while True:
            reply = self.ask(*before, cursor, *after)
            if not reply.has_elements():
                return reply
            last, page = reply.value
            found += page.value
            cursor = last.value.decode()
            if cursor == "0":
                return Reply(reply.kind, (last, Reply(page.kind, tuple(found))))
