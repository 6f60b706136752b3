"""Transfers between accounts, for one_moment_test.

transfers.py run STOP_FILE PORT...   opens the accounts, and has two clients at each port work until the file exists
transfers.py audit PORT              fails unless the accounts hold what they were opened with
"""

import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from connection import Connection

ACCOUNTS = [f"account:{i}" for i in range(200)]
OPENING = 1000


def call(connection, *words):
    reply = connection.ask(*words)
    assert reply.kind != "-" and not reply.is_null(), (words, reply)
    return reply


def work(port, stop, has_begun):
    """The number of transfers, and the longest wait in seconds."""
    connection, count, longest = Connection(port, 2), 0, 0
    while not stop.exists():
        payer, payee = random.sample(ACCOUNTS, 2)
        amount = str(random.randint(1, 999))
        call(connection, "MULTI")
        call(connection, "DECRBY", payer, amount)
        call(connection, "INCRBY", payee, amount)
        began = time.monotonic()
        call(connection, "EXEC")
        has_begun.set()
        count, longest = count + 1, max(longest, time.monotonic() - began)
    return count, longest


def run(stop, ports):
    call(Connection(ports[0], 2), "MSET", *(word for account in ACCOUNTS for word in (account, str(OPENING))))
    has_begun = threading.Event()
    with ThreadPoolExecutor(2 * len(ports)) as pool:
        results = pool.map(lambda port: work(port, stop, has_begun), 2 * ports)
        if has_begun.wait(60):
            print("under way", flush=True)
        counts, waits = zip(*results, strict=True)
    print(f"{sum(counts)} transfers, the longest took {max(waits) * 1000:.0f} ms")


def audit(port):
    balances = [int(reply.value) for reply in call(Connection(port, 2), "MGET", *ACCOUNTS).value]
    assert set(balances) != {OPENING}, "no transfer is there"
    assert sum(balances) == OPENING * len(ACCOUNTS), f"{sum(balances) - OPENING * len(ACCOUNTS)} too much"


if sys.argv[1] == "run":
    run(Path(sys.argv[2]), [int(port) for port in sys.argv[3:]])
else:
    audit(int(sys.argv[2]))
