"""Runs torc through a proxy that answers its first EXEC with an error, and prints how many RPUSH it has sent.

    spoiled_exec.py FATE PORT TO TORC ARGUMENT...

What becomes of that transaction: `done`; `refused`; `late`, done just before the next EXEC; `lost`, with the key that it renames.
"""

import socket
import subprocess
import sys


def read_value(stream):
    """The bytes of the next command or reply."""
    value = stream.readline()
    if value[:1] == b"$" and int(value[1:]) >= 0:
        return value + stream.read(int(value[1:]) + 2)
    if value[:1] == b"*":
        return value + b"".join(read_value(stream) for _ in range(int(value[1:])))
    return value


def connect(port):
    stream = socket.create_connection(("127.0.0.1", int(port)), timeout=30).makefile("rwb")

    def ask(command):
        stream.write(command)
        stream.flush()
        return read_value(stream)

    return ask


def main(fate, port, to, torc, *arguments):
    with socket.create_server(("127.0.0.1", int(port))) as listener:
        tool = subprocess.Popen([torc, "-c", f"127.0.0.1:{port}", *arguments])
        client = listener.accept()[0]
    ask, ask_first, pushes = connect(to), None, 0
    commands = client.makefile("rb")
    while command := read_value(commands):
        if command == b"\r\n":
            continue
        name = command.split(b"\r\n", 3)[2]
        pushes += name == b"RPUSH"
        if name == b"EXEC" and ask_first is None:
            ask_first, ask = ask, connect(to)
            if fate == "done":
                ask_first(command)
            if fate == "lost":
                ask(b"DEL large.torc-partial-8c1f5e7a\r\n")
            client.sendall(b"-UNAVAILABLE now\r\n" if fate == "refused" else b"-TIMEOUT outcome unknown\r\n")
            continue
        if name == b"EXEC" and fate == "late":
            ask_first(command)
        client.sendall(ask(command))
    code = tool.wait()
    print(pushes, "RPUSH")
    return code


sys.exit(main(*sys.argv[1:]))
