"""What no other suite times: publish/subscribe, HyperLogLog, bit fields, causal keys, whole collections and more.

Small requests come from 50 connections; those on a whole large collection from one, which sends Valkey WAIT 1
in place of WAITAOF. Valkey has no causal keys, and gets SET and GET in their place. Large messages have five publishers: of 50,
Valkey takes more than it delivers, until it disconnects the subscribers.
"""

import contextlib
import select
import socket
import time
from functools import partial

from chaos_lib.resp import encode

from ..fills import Fill, Script, collection
from ..loads import NEW_KEYS, VALUE, Load
from ..programs import Failure
from ..rows import RATE, Figures, Options, Parser, Row, Rows, Step, add_number, torc_beside
from ..servers import HOST, Server, Torc, Valkey

UNDECLARED = Script("return redis.call('INCR', 'undeclared:' .. ARGV[1])")
KEYS = 10_000


def deliveries(load: Load, channel: str, size: int, listeners: int, server: Server) -> Figures:
    """The messages of that size that a subscriber gets. Each subscriber is at another daemon."""
    seconds = load.seconds
    with contextlib.ExitStack() as stack:
        subscribers = [stack.enter_context(socket.create_connection((HOST, port), 10)) for port in (server.ports * 3)[:listeners]]
        for subscriber in subscribers:
            subscriber.sendall(encode("SUBSCRIBE", channel))
            subscriber.recv(1024)
        received, room = 0, bytearray(1 << 24)
        with load.started(server) as finish:
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                for subscriber in select.select(subscribers, [], [], 0.1)[0]:
                    # MSG_TRUNC drops the bytes without copying them, so that the reader keeps up.
                    if not (count := subscriber.recv_into(room, 0, socket.MSG_TRUNC)):
                        raise Failure("a subscriber was disconnected")
                    received += count
                time.sleep(0.002)  # larger reads leave the cores to the servers
            figures = finish()
    return figures | {RATE: received / len(encode("message", channel, "m" * size)) / len(subscribers) / seconds}


def notified_sets(seconds: int, server: Server) -> Figures:
    server.command("CONFIG", "SET", "notify-keyspace-events", "EA")
    try:
        load = Load(f"SET notified:@r {VALUE} SYNC", seconds)
        return deliveries(load, "__keyevent@0__:set", len("notified:") + 14, 1, server)
    finally:
        server.command("CONFIG", "SET", "notify-keyspace-events", "")


def add_options(parser: Parser) -> None:
    add_number(parser, "--elements", 100_000, "of a large collection")
    parser.set_defaults(seconds=1)


def rows(options: Options) -> Rows:
    valkey = Valkey(flags=["--client-output-buffer-limit", "pubsub 64mb 0 0"])  # as in torc
    servers, seconds, large = torc_beside(options, valkey), options.seconds, options.elements

    def row(title: str, text: str, *steps: Step, keys: int = KEYS, connections: int = 50, in_valkey: str = "") -> Row:
        def measure(server: Server) -> Figures:
            return Load(in_valkey if in_valkey and not isinstance(server, Torc) else text, seconds, keys, connections)(server)

        return Row(title, servers, measure, steps)

    def causal_keys(server: Server) -> None:
        (Fill(KEYS, "TORC.SETV causal:@k @v") if isinstance(server, Torc) else Fill(KEYS, "SET causal:@k @v"))(server)

    for size, publishers in [(100, 50), (10_000, 5)]:
        load = Load(f"PUBLISH news {'m' * size}", seconds, connections=publishers)
        yield Row(f"PUBLISH of {size:,} bytes to three subscribers", servers, partial(deliveries, load, "news", size, 3))
    yield Row("SET with keyspace notifications, as a subscriber hears them", servers, partial(notified_sets, seconds))
    dense = Fill(large, "e:@k", into="PFADD dense")
    yield row("PFADD in small HyperLogLogs", "PFADD sparse:@k e:@r SYNC")
    yield row("PFADD in one large HyperLogLog", "PFADD dense e:@r SYNC", dense)
    yield row("BITFIELD INCRBY in small bitmaps", "BITFIELD bits:@k INCRBY u8 #@d 1 SYNC")
    yield row("TORC.SETV of a new causal key", f"TORC.SETV new:@k {VALUE}", keys=NEW_KEYS, in_valkey=f"SET new:@k {VALUE} SYNC")
    yield row("TORC.GETV of a causal key", "TORC.GETV causal:@k", causal_keys, in_valkey="GET causal:@k")
    yield row("TORC.GETV, and TORC.SETV with that causal context", f"TORC.GETV causal:@k ;; TORC.SETV causal:@s {VALUE} CONTEXT @1",
              causal_keys, in_valkey=f"GET causal:@k ;; SET causal:@s {VALUE} SYNC")
    cached = Fill(KEYS, "SET cached:@k @v")
    yield Row("GET with CLIENT TRACKING on", servers, Load("GET cached:@k", seconds, KEYS, tracks=True), [cached])
    yield Row("SET with CLIENT TRACKING on", servers, Load(f"SET cached:@k {VALUE} SYNC", seconds, KEYS, tracks=True), [cached])
    yield row("SELECT 1 and SET", f"SELECT 1 ; SET value:@k {VALUE} SYNC")
    yield row("a script with an undeclared key", f"{UNDECLARED} 0 @k SYNC", UNDECLARED)
    for size, connections in [(10, 50), (large, 1)]:
        for title, text, fill in [
                ("HGETALL", f"HGETALL hash:{size}", collection("hash", size)),
                ("XRANGE", f"XRANGE stream:{size} - +", Fill(size, f"XADD stream:{size} * field v:@k")),
                ("SORT", f"SORT list:{size} ALPHA DESC", collection("list", size)),
                ("ZUNIONSTORE", f"ZUNIONSTORE union:@k 1 zset:{size} SYNC", collection("zset", size))]:
            yield row(f"{title} of {size:,} elements", text, fill, keys=KEYS if connections > 1 else 1, connections=connections)
