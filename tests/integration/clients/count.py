"""Counts until the daemons close its connections: count.py KEY CA|- PORT,... PID,...

Twenty clients send INCR KEY: one at a time, in pipelines, and in transactions. When all have had answers, the processes
get SIGTERM. A client whose daemon is not among them goes on until they have ended. Prints how many increments were
answered, and exits with 1 if an answer was an error."""

import os
import select
import signal
import socket
import ssl
import sys
import threading
import time

key, ca = sys.argv[1:3]
ports, pids = ([int(word) for word in words.split(",")] for words in sys.argv[3:5])
incr = f"INCR {key}\r\n".encode()
# What a client sends at once, and how many lines answer it.
batches = [(incr, 1), (incr, 1), (incr * 8, 8), (b"MULTI\r\n" + incr * 2 + b"EXEC\r\n", 6)]
counted = [0] * 20
problems = []
ended = threading.Event()


def talk(number):
    connection = socket.create_connection(("127.0.0.1", ports[number % len(ports)]), timeout=60)
    if ca != "-":
        context = ssl.create_default_context(cafile=ca)
        connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
    batch, lines = batches[number % len(batches)]
    with connection, connection.makefile("rb") as stream:
        while not ended.is_set():
            connection.sendall(batch)
            for _ in range(lines):
                line = stream.readline()
                if not line:
                    return
                counted[number] += line.startswith(b":")
                if line.startswith(b"-"):
                    problems.append(line)


def client(number):
    try:
        talk(number)
    except OSError as error:
        # A client that was silent for a while may find its connection closed when it writes.
        if not isinstance(error, (ConnectionError, ssl.SSLEOFError)):
            problems.append(error)


threads = [threading.Thread(target=client, args=(number,)) for number in range(len(counted))]
for thread in threads:
    thread.start()
while min(counted) < 2 and all(thread.is_alive() for thread in threads) and not problems:
    time.sleep(0.01)
if min(counted) < 2:
    problems.append("a client has ended early")
processes = [os.pidfd_open(pid) for pid in pids]
for pid in pids:
    os.kill(pid, signal.SIGTERM)
for process in processes:
    select.select([process], [], [], 60)
ended.set()
for thread in threads:
    thread.join()
print(sum(counted), *problems)
sys.exit(1 if problems else 0)
