"""The small requests that programs send, also beside a stalling member and runaway scripts.

50 connections, 100-byte values. Commands joined by "and" count as one request; the second follows the reply to the first. With
--sync-ms, the rows beside etcd are left out, since its syncs cannot be slowed.
"""

import threading
import time

from ..fills import Fill, Script, Strings, counters, pipe, small_hashes
from ..loads import NEW_KEYS, VALUE, Load
from ..programs import Failure
from ..rows import ALSO, RATE, Figures, Options, Parser, Row, Rows, Step, add_number, at_least, slowed, torc_beside
from ..servers import Etcd, Server, Torc, Valkey
from .atomic import beside_etcd, transaction

LIMITER = Script("local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n")
UNLOCK = Script("return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])")
RUNAWAY = Script("redis.call('INCR', KEYS[1]) while true do end")


def add_options(parser: Parser) -> None:
    add_number(parser, "--keys", 100_000, "of each type")


def rows(options: Options) -> Rows:
    servers = torc_beside(options, Valkey())
    clusters = [server for server in servers if isinstance(server, Torc)]
    count, seconds = options.keys, options.seconds
    strings, numbers, hashes = Strings(count), counters(count), small_hashes(count)
    incr, hset = "INCR counter:@k SYNC", "HSET hash:@k field:@d v:@r SYNC"
    set_value = f"SET value:@k {VALUE} SYNC"
    lock = f"SET lock:@k {VALUE.replace('@r', '@s')} NX PX 30000 SYNC"

    def row(title: str, goal: float, text: str, *steps: Step, depth: int = 1, keys: int = count) -> Row:
        return Row(title, servers, Load(text, seconds, keys, depth=depth), steps, at_least(goal))

    def piped(server: Server) -> Figures:
        file = strings.sets.file()
        began = time.monotonic()
        pipe([file], server.ports)
        return {RATE: count / (time.monotonic() - began)}

    def beside_stalls(torc: Torc) -> Figures:
        has_ended = threading.Event()

        def stall() -> None:
            while not has_ended.wait(0.1):
                torc.daemons[-1].pause()
                time.sleep(0.3)
                torc.daemons[-1].resume()

        staller = threading.Thread(target=stall)
        with Load(incr, seconds, count).started(torc, torc.ports[:-1]) as finish:
            staller.start()
            try:
                return finish()
            finally:
                has_ended.set()
                staller.join()

    def beside_runaways(torc: Torc) -> Figures:
        with (Load(f"{RUNAWAY} 1 runaway:@k", seconds, count, connections=1).started(torc, torc.ports[:1]) as finish_runaways,
              Load(hset, seconds, count).started(torc, torc.ports[1:]) as finish):
            figures = finish()
            try:
                finish_runaways()
            except Failure as error:
                if "the script takes more than" in str(error):
                    return figures
                raise
            raise Failure("an endless script has succeeded")

    yield row("SET", 1.6, set_value, strings)
    yield row("SET, 16 in flight", 1.3, set_value, strings, depth=16)
    yield row("GET", 0.6, "GET value:@k", strings)
    yield row("GET, 16 in flight", 0.7, "GET value:@k", strings, depth=16)
    yield row("INCR", 1.6, incr, numbers)
    yield row("INCR, 16 in flight", 1.1, incr, numbers, depth=16)
    yield row("INCR of one key", 1.0, "INCR hot SYNC")
    yield row("HSET in small hashes", 1.5, hset, hashes)
    yield row("GET and EXPIRE", 1.2, "GET session:@k ;; EXPIRE session:@s 3600 SYNC", Fill(count, "SET session:@k @v EX 3600"))
    yield row("SET and DEL", 1.1, f"SET brief:@k {VALUE} SYNC ;; DEL brief:@s SYNC")
    yield row("MULTI over two keys", 1.0, transaction(2, "value"), strings)
    yield row("MULTI over the same two keys", 1.0, transaction(2, "hot"), keys=2)
    yield row("MSET of 10 keys", 0.8, f"MSET {f'value:@k {VALUE} ' * 10}SYNC", strings)
    yield row("MGET of 10 keys", 0.6, "MGET" + " value:@k" * 10, strings)
    # A gain that needs three daemons, few keys, small values or many connections is none.
    five = [*slowed(options, Torc("torc on five", options.flags, size=5)), *servers[1:]]
    for title, others, load in [
        ("SET on one connection", servers, Load(set_value, seconds, count, connections=1)),
        ("MULTI over two keys on one connection", servers, Load(transaction(2, "value"), seconds, count, connections=1)),
        ("SET of 10 kB", servers, Load(f"SET large:@k {'x' * 10_000}@r SYNC", seconds, count // 10)),
        ("SET of new keys, 16 in flight", servers, Load(f"SET new:@k {VALUE} SYNC", seconds, NEW_KEYS, depth=16)),
        ("SET on five daemons", five, Load(set_value, seconds, count)),
        ("SET on five daemons, 16 in flight", five, Load(set_value, seconds, count, depth=16)),
    ]:
        if others is not five or options.daemons != 5:
            yield Row(title, others, load)
    yield Row("`redis-cli --pipe` of SETs", servers, piped, [strings], at_least(1.0, ALSO))
    if not options.sync_ms:
        yield from beside_etcd([servers[0], Etcd("etcd")], 2, count, seconds)
    yield Row("INCR at the other daemons, while one stalls for 300 ms of each 400", clusters, beside_stalls, [numbers])
    yield Row("HSET at the other daemons, beside runaway scripts at one", clusters, beside_runaways, [hashes, RUNAWAY])
    # Keys with a short life come last, since their expiry would burden the rows that follow.
    yield row("a limiter script", 1.4, f"{LIMITER} 1 limiter:@k 1000 SYNC", LIMITER)
    yield row("SET NX PX of a new key, and the script that unlocks it", 1.3,
              f"{lock} ;; {UNLOCK} 1 lock:@s {VALUE.replace('@r', '@s')} SYNC", UNLOCK, keys=NEW_KEYS)
    yield row("SET NX PX of a new key", 1.5, lock, keys=NEW_KEYS)
