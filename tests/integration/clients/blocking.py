"""The cases of blocking_test: blocking.py BASE_PORT CASE [ARGUMENT...]."""

import os
import signal
import socket
import ssl
import statistics
import subprocess
import sys
import threading
import time

import redis
from checks import expect

PORTS = [int(sys.argv[1]) + i for i in range(3)]
CLIENTS = [redis.Redis(port=port, decode_responses=True) for port in PORTS]


def wait_until(what, holds):
    end = time.monotonic() + 20
    while not holds():
        if time.monotonic() > end:
            raise SystemExit(f"never: {what}")
        time.sleep(0.01)


def blocked_at(daemon):
    return CLIENTS[daemon].info("clients")["blocked_clients"]


def block(daemon, *commands, database=0):
    """A connection that has sent the commands, and waits in the first."""
    before = blocked_at(daemon)
    connection = redis.Connection(port=PORTS[daemon], db=database, decode_responses=True, socket_timeout=20)
    connection.send_packed_command(connection.pack_commands([command.split() for command in commands]))
    wait_until("it blocks", lambda: blocked_at(daemon) > before)
    return connection


def run(daemon, command):
    return CLIENTS[daemon].execute_command(*command.split())


def commands():
    for waits, writes, wanted in [
        ("BLPOP a b 0", "RPUSH b x", ["b", "x"]),
        ("BRPOP a 0", "EVAL redis.call('RPUSH','a','x') 0", ["a", "x"]),
        ("BLMOVE a moved LEFT RIGHT 0", "LPUSH a x", "x"),
        ("BRPOPLPUSH a b 0", "RENAME moved a", "x"),
        ("BLMPOP 0 1 c LEFT COUNT 5", "SORT b ALPHA STORE c", ["c", ["x"]]),
        ("BZPOPMIN z 0", "ZADD z 1 x", ["z", "x", "1"]),
        ("BZMPOP 0 2 y z MAX", "ZADD y 1 x", ["y", [["x", "1"]]]),
        ("XREAD BLOCK 0 STREAMS s $", "XADD s 1 f v", [["s", [["1-0", ["f", "v"]]]]]),
        (f"BLPOP {'k' * 2000} 0", f"RPUSH {'k' * 2000} x", ["k" * 2000, "x"]),
    ]:
        waiter = block(0, waits)
        run(1, writes)
        expect(waits, waiter.read_response(), wanted)


def streams():
    run(0, "XGROUP CREATE events workers $ MKSTREAM")
    readers = [block(i % 3, "XREAD BLOCK 0 STREAMS events $") for i in range(4)]
    workers = [block(i % 3, f"XREADGROUP GROUP workers w{i} COUNT 1 BLOCK 0 STREAMS events >") for i in range(4)]
    pipeline = CLIENTS[1].pipeline()
    for i in range(4):
        pipeline.xadd("events", {"n": i})
    ids = pipeline.execute()
    for reader in readers:
        expect("each reader gets all", [entry[0] for entry in reader.read_response()[0][1]], ids)
    expect("each worker gets one", {worker.read_response()[0][1][0][0] for worker in workers}, set(ids))
    expect("pending", CLIENTS[2].xpending("events", "workers")["pending"], 4)
    ids = [CLIENTS[i % 3].xadd("events", {"n": i}) for i in range(60)]
    expect("ids rise through all daemons", [entry[0] for entry in CLIENTS[0].xrange("events", min=ids[0])], ids)


def databases():
    waiter = block(0, "BLPOP jobs 0", database=3)
    run(1, "RPUSH jobs other")
    redis.Redis(port=PORTS[1], db=3).rpush("jobs", "own")
    expect("the element of its database", waiter.read_response(), ["jobs", "own"])
    expect("that of database 0 stays", run(2, "LPOP jobs"), "other")
    wakeups(database=3)


def order():
    waiters = [block(0, "BLPOP line 0") for _ in range(5)]
    run(1, "RPUSH line 0 1 2")
    run(2, "RPUSH line 3 4")
    expect("the first gets the first", [waiter.read_response()[1] for waiter in waiters], list("01234"))


def timeout():
    CLIENTS[0].execute_command("SLOWLOG", "RESET")
    began = time.monotonic()
    waiter = block(0, "BLPOP nothing 5.5", "SET behind 1")
    expect("a later command waits", CLIENTS[1].get("behind"), None)
    expect("null, and then the later command", [waiter.read_response(), waiter.read_response()], [None, "OK"])
    expect("it has waited longer than any request", time.monotonic() - began >= 5.5, True)
    expect("SLOWLOG", [entry for entry in CLIENTS[0].slowlog_get(128) if "BLPOP" in str(entry["command"])], [])
    expect("in MULTI", CLIENTS[0].pipeline().blpop("nothing", 0).execute(), [None])
    expect("in a script", CLIENTS[0].eval("return redis.call('BLPOP', 'nothing', 0)", 0), None)


def closed():
    for behind in ([], ["SET unwanted " + "x" * 100_000]):
        block(0, "BLPOP kept 0", *behind).disconnect()
        wait_until("it is forgotten", lambda: blocked_at(0) == 0)
    run(1, "RPUSH kept x")
    time.sleep(1.2)
    expect("nothing has happened for it", [CLIENTS[2].llen("kept"), CLIENTS[2].exists("unwanted")], [1, 0])


def closed_behind():
    """At the first daemon, with TLS if a CA is given. The close arrives only behind all that was sent."""
    ca = sys.argv[3] if len(sys.argv) > 3 else None
    client = redis.Redis(port=PORTS[0], host="127.0.0.1", ssl=ca is not None, ssl_ca_certs=ca)

    def waiter_with(pings):
        waiter = socket.create_connection(("127.0.0.1", PORTS[0]), timeout=20)
        if ca is not None:
            waiter = ssl.create_default_context(cafile=ca).wrap_socket(waiter, server_hostname="127.0.0.1")
        waiter.sendall(b"BRPOP orders 0\r\n")
        wait_until("it blocks", lambda: client.info("clients")["blocked_clients"] == 1)
        waiter.sendall(b"PING\r\n" * pings)
        return waiter

    for pings in (14_000, 200_000, 2_000_000):
        waiter_with(pings).close()
        wait_until("it is forgotten", lambda: client.info("clients")["blocked_clients"] == 0)
        client.lpush("orders", "job")
        expect(f"the job after {pings} commands", client.rpop("orders"), b"job")
    with waiter_with(14_000) as waiter, waiter.makefile("rb") as replies:
        client.lpush("orders", "job")
        wanted = b"*2\r\n$6\r\norders\r\n$3\r\njob\r\n" + b"+PONG\r\n" * 14_000
        expect("one that stays gets all answers", replies.read(len(wanted)) == wanted, True)


def unreadable_behind():
    """What is behind the pop is more than the daemon keeps, so it could not see a close."""
    with socket.create_connection(("127.0.0.1", PORTS[0]), timeout=20) as waiter, waiter.makefile("rb") as replies:
        waiter.sendall(b"BRPOP orders 0\r\n" + b"PING\r\n" * 50_000_000)
        expect("its wait ends", replies.readline(), b"*-1\r\n")
        expect("it is told why", replies.readline().startswith(b"-TOOBIG 256 MiB of commands wait behind one"), True)
        expect("nothing else runs", replies.read(), b"")


def leave():
    """Producers and workers at the daemon of that port, while the command makes it leave."""
    port, command = int(sys.argv[3]), sys.argv[4:]
    pushed, popped, errors = [], [], []

    def work(number):
        with socket.create_connection(("127.0.0.1", port), timeout=60) as client, client.makefile("rb") as replies:
            queue, is_producer = f"jobs{number % 4}", number < 4
            try:
                while True:
                    client.sendall((f"LPUSH {queue} x\r\n" if is_producer else f"BRPOP {queue} 0\r\n").encode())
                    line = replies.readline()
                    if line == b"*2\r\n":
                        popped.append([replies.readline() for _ in range(4)])
                    elif line.startswith(b":"):
                        pushed.append(line)
                    elif line.startswith(b"-"):
                        errors.append(line)
                    elif not line:
                        return
            except ConnectionError:
                return
            except OSError as error:
                errors.append(error)

    threads = [threading.Thread(target=work, args=(number,), daemon=True) for number in range(12)]
    for thread in threads:
        thread.start()
    wait_until("jobs are taken", lambda: len(popped) > 20)
    subprocess.run(command, check=True)
    for thread in threads:
        thread.join()
    expect("errors", errors, [])
    expect("jobs taken or left", len(popped) + sum(CLIENTS[0].llen(f"jobs{i}") for i in range(4)), len(pushed))


def unblock():
    with socket.create_connection(("127.0.0.1", PORTS[0])) as waiter, waiter.makefile("rb") as replies:
        waiter.sendall(b"CLIENT ID\r\n")
        number = int(replies.readline()[1:])
        for with_error, wanted in ((False, b"*-1\r\n"), (True, b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n")):
            expect("it is not blocked", CLIENTS[0].client_unblock(number), False)
            waiter.sendall(b"BLPOP nothing 0\r\n")
            wait_until("it is unblocked", lambda error=with_error: CLIENTS[0].client_unblock(number, error))
            expect("its reply", replies.readline(), wanted)


def large():
    value = "v" * (1 << 20)
    waiters = [block(i, "BLPOP large 0") for i in (0, 0, 1)]
    reader = block(2, "XREAD BLOCK 0 STREAMS large-stream $")
    CLIENTS[0].xadd("large-stream", {"f": value})
    expect("XREAD", reader.read_response()[0][1][0][1][1] == value, True)
    for _ in waiters:
        CLIENTS[2].rpush("large", value)
    expect("BLPOP", [waiter.read_response()[1] == value for waiter in waiters], [True] * 3)


def large_stream():
    client, count = CLIENTS[0], 3000
    client.xgroup_create("long", "g", "0", mkstream=True)
    for first in range(1, count, 500):
        pipeline = client.pipeline()
        for i in range(first, first + 500):
            pipeline.xadd("long", {"n": "x" * 100}, id=i)
        pipeline.execute()
    expect("read", len(CLIENTS[1].xreadgroup("g", "ann", {"long": ">"}, count=2000)[0][1]), 2000)
    expect("acknowledged", CLIENTS[2].xack("long", "g", *range(1, 1001)), 1000)
    expect("claimed", CLIENTS[0].xautoclaim("long", "g", "bob", 0, count=300, justid=True)[-1], "1300-0")
    expect("pending", [one["pending"] for one in CLIENTS[1].xpending("long", "g")["consumers"]], [700, 300])
    expect("copied", CLIENTS[2].copy("long", "long2"), True)
    expect("trimmed roughly", CLIENTS[2].xtrim("long", 2750), 200)
    expect("trimmed", CLIENTS[0].xtrim("long", 10, approximate=False), 2790)
    expect("left", [entry[0] for entry in CLIENTS[1].xrange("long", count=1)], ["2991-0"])
    expect("destroyed", CLIENTS[1].xgroup_destroy("long", "g"), True)
    expect("the copy", [CLIENTS[0].xlen("long2"), CLIENTS[0].xinfo_groups("long2")[0]["lag"]], [count, 1000])
    expect("the next", CLIENTS[0].xreadgroup("g", "ann", {"long2": ">"}, count=1)[0][1][0][0], "2001-0")


def wakeups(database=0):
    pusher = redis.Redis(port=PORTS[1], db=database)
    delays = []
    for _ in range(11):
        waiter = block(0, "BLPOP quick 0", database=database)
        pusher.rpush("quick", "x")
        began = time.monotonic()
        waiter.read_response()
        delays.append(time.monotonic() - began)
        waiter.disconnect()
    # Polls alone would take 0.8 s each time. A busy machine can delay most wake-ups, so only a long run judges the median.
    delay = statistics.median(delays) if os.environ.get("TORC_LONG") == "1" else min(delays)
    expect(f"they come before a poll: {delays}", delay < 0.4, True)


def fairness():
    taken = []

    def work(daemon):
        while CLIENTS[daemon].blpop("shared", 0)[1] != "end":
            taken.append(daemon)

    workers = [threading.Thread(target=work, args=[i % 3]) for i in range(9)]
    for worker in workers:
        worker.start()
    for i in range(150):
        run(0, "RPUSH shared x")
        wait_until("it is taken", lambda i=i: len(taken) > i)
    run(0, "RPUSH shared" + " end" * len(workers))
    for worker in workers:
        worker.join()
    shares = [taken.count(i) for i in range(3)]
    expect(f"each daemon gets some: {shares}", (min(shares) >= 10, sum(shares)), (True, 150))


def killed():
    waiters = [block(i, "BLPOP survivors 0") for i in (2, 0, 1)]
    os.kill(int(sys.argv[3]), signal.SIGKILL)
    time.sleep(0.2)
    run(0, "RPUSH survivors x x")
    expect("those at the other daemons", [waiter.read_response()[1] for waiter in waiters[1:]], ["x", "x"])


def stopped():
    """With a third daemon that is dead, so the other waiter is left without a majority."""
    staying, leaving = (block(i, "BLPOP later 0") for i in (0, 1))
    os.kill(int(sys.argv[3]), signal.SIGTERM)
    expect("as at a timeout", leaving.read_response(), None)
    newcomer = redis.Connection(port=PORTS[0], socket_timeout=20)
    newcomer.send_command("BLPOP latest 0")
    for waiter in (staying, newcomer):
        try:
            expect("the others are turned away", waiter.read_response(), "LOADING")
        except redis.BusyLoadingError:
            pass
    expect("as by a Redis that is loading", CLIENTS[0].info("persistence")["loading"], 1)


globals()[sys.argv[2]]()
