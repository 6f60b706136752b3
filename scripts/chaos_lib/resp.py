"""The Redis protocol for all scripts: redis-py writes commands, and hiredis reads replies.

redis-py's own client would hide what the scripts look for: it connects anew, and rewords errors. Both are Debian's
packages, so a script that imports this runs in /usr/bin/python3.
"""

import os
import pathlib
import socket
import subprocess
import sys

# As in common.sh: TORC_BUILT=1 when the caller has seen to the packages.
if os.environ.get("TORC_BUILT") != "1":
    if subprocess.call([pathlib.Path(__file__).resolve().parent.parent / "deps"], stdin=subprocess.DEVNULL) != 0:
        sys.exit(1)

import hiredis
import redis

_PACKER = redis.Connection()  # never connected


class ReplyError(Exception):
    """An error that a daemon answered."""

    @property
    def word(self):
        return str(self).split(" ", 1)[0]


def encode(*arguments):
    return b"".join(_PACKER.pack_command(*arguments))


class Parser:
    """Takes bytes as they arrive, and gives whole replies. Errors are returned as ReplyError, not raised."""

    def __init__(self):
        self._reader = hiredis.Reader(protocolError=ConnectionError, replyError=ReplyError)

    def feed(self, data):
        """The replies that are complete now."""
        self._reader.feed(data)
        replies = []
        while (reply := self._reader.gets()) is not False:
            replies.append(reply)
        return replies


PIPELINE = 200  # commands sent at once


class Connection:
    """Sends one command after the other and waits for each reply. Raises OSError when the daemon does not answer."""

    def __init__(self, address, timeout):
        self._socket = socket.create_connection(address, timeout)
        self._parser = Parser()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self._socket.close()

    def send(self, data):
        self._socket.sendall(data)

    def receive(self):
        """Waits for bytes, and gives the replies that they complete."""
        data = self._socket.recv(1 << 16)
        if not data:
            raise ConnectionResetError("the daemon closed the connection")
        return self._parser.feed(data)

    def stay(self):
        """From now on torc answers a refusal with UNAVAILABLE, and keeps the connection."""
        self.command("TORC.CONSISTENCY")
        return self

    def command(self, *arguments):
        return self.pipeline([arguments])[0]

    def pipeline(self, commands):
        """The replies in order; errors are among them."""
        replies = []
        for first in range(0, len(commands), PIPELINE):
            batch = commands[first:first + PIPELINE]
            self.send(b"".join(encode(*each) for each in batch))
            while len(replies) < first + len(batch):
                replies += self.receive()
        return replies
