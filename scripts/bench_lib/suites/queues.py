"""Blocking pops, consumer groups, Sidekiq, BullMQ, RQ and Celery, wake-ups and idle waiters.

Producers and workers use all daemons, but in the row of torc-1. The list and the stream have 50 of each, and count what the workers finish.

The libraries run unchanged, so without WAITAOF, and their jobs do nothing. For each daemon of torc there is one producer, and one
worker of 20 jobs at a time; RQ and Celery have four workers of one job, which do not fork. Valkey gets as many.
Sidekiq and BullMQ's plain jobs add --jobs as fast as they can, and end after 30 s at the latest. The others last --seconds, and
their producers stay a little ahead of the workers.
"""

import contextlib
import itertools
import select
import socket
import statistics
import time
from functools import partial

from chaos_lib.resp import encode

from ..loads import Load, with_commas
from ..programs import ROOT, Failure, cpu_percents, installed, run, wait_until
from ..rows import ERRORS, RATE, Figures, Goal, Options, Parser, Row, Rows, add_number, at_least, at_most, torc_beside
from ..servers import HOST, Server, Torc, Valkey, reply_at

INTERPRETERS = {".js": "node", ".py": "/usr/bin/python3", ".rb": "ruby"}
JOBS_SECONDS_MAX = 30
WAKE_UPS_PER_SECOND = 100
CPU = "% of a core, busiest process"

# What one turn leaves in its queue must not feed the workers of the next.
_queue_names = (f"queue{number}" for number in itertools.count())


def producers_and_workers(produce: str, work: str, seconds: int, server: Server) -> Figures:
    key = next(_queue_names)
    if "GROUP" in work:
        server.command("XGROUP", "CREATE", key, "workers", "$", "MKSTREAM")
    # The producers go on a little longer, or the last workers would wait for their timeout.
    with Load(produce.replace("KEY", key), seconds + 0.3).started(server) as finish:
        worked = Load(work.replace("KEY", key), seconds)(server)
        produced = finish()
    unacknowledged = server.command("XPENDING", key, "workers")[0] if "GROUP" in work else 0
    server.command("DEL", key)
    return {RATE: worked[RATE], "added per second": produced[RATE], ERRORS: worked[ERRORS] + produced[ERRORS] + unacknowledged}


def ports_of(master: str, server: Server) -> list[int]:
    """That of the daemon which is named for this master. Without one, as in a release that lacks such names, all ports."""
    if not master or not isinstance(server, Torc):
        return server.ports
    named = partial(server.command, "SENTINEL", "GET-MASTER-ADDR-BY-NAME")
    wait_until(lambda: bool(named("torc")), "the Sentinel names a daemon", 30)
    address = named(master)
    return [int(address[1])] if address else server.ports


def library(program: str, daemons: int, master: str, words: list[object], server: Server) -> Figures:
    path = ROOT / "tests/bench" / program
    output = run("env", f"NODE_PATH={installed('clients')}", INTERPRETERS[path.suffix], path,
                 with_commas((ports_of(master, server) * daemons)[:daemons]), next(_queue_names), *words)
    done, seconds = map(float, output.split()[-2:])
    return {RATE: done / seconds, "jobs done": done}


def wake_ups(count: int, daemons: int, server: Server) -> Figures:
    """From the beginning of a push until the worker has the element."""
    key, delays = next(_queue_names), []
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(server.connect(index)) for index in range(daemons)]
        for worker, producer in itertools.islice(itertools.cycle(itertools.permutations(connections, 2)), count):
            worker.send(encode("BRPOP", key, 10))
            time.sleep(1 / WAKE_UPS_PER_SECOND)
            began = time.monotonic()
            producer.send(encode("LPUSH", key, "job"))
            popped = reply_at(worker)
            delays.append(1000 * (time.monotonic() - began))
            pushed = reply_at(producer)
            if popped != [key.encode(), b"job"]:
                raise Failure(f"LPUSH gave {pushed}, and BRPOP {popped}")
    return {"p99 ms": statistics.quantiles(delays, n=100, method="inclusive")[-1], "p50 ms": statistics.median(delays)}


def idle_waiters(waiters: int, keys: int, seconds: int, server: Server) -> Figures:
    def blocked() -> int:
        infos = [server.command("INFO", "clients", index=index) for index in range(len(server.ports))]
        return sum(int(info.partition(b"blocked_clients:")[2].split()[0]) for info in infos)

    wait_until(lambda: blocked() == 0, "earlier waiters are gone", 30)
    with contextlib.ExitStack() as stack:
        answers = select.poll()
        for number, port in zip(range(waiters), itertools.cycle(server.ports)):
            waiter = stack.enter_context(socket.create_connection((HOST, port), 10))
            waiter.sendall(encode("BRPOP", f"idle:{number % keys}", 0))
            answers.register(waiter, select.POLLIN)
        wait_until(lambda: blocked() == waiters, "all waiters are blocked", 30)
        time.sleep(1)
        figures = {CPU: max(cpu_percents(server.pids, seconds)), ERRORS: len(answers.poll(0))}
    return figures


def add_options(parser: Parser) -> None:
    add_number(parser, "--jobs", 20_000, "plain jobs of Sidekiq and BullMQ in a turn")
    add_number(parser, "--waiters", 5000, "idle ones")


def rows(options: Options) -> Rows:
    servers, seconds, waiters, daemons = torc_beside(options, Valkey()), options.seconds, options.waiters, options.daemons

    def jobs(title: str, program: str, *words: object, master: str = "", goal: Goal | None = None) -> Row:
        return Row(title, servers, partial(library, program, daemons, master, list(words)), goal=goal)

    # These come first, while the servers have nothing to clean up.
    yield Row("wake-up: from a push to a worker at another daemon", servers, partial(wake_ups, WAKE_UPS_PER_SECOND * seconds, daemons),
              goal=at_most(10), unit="p99 ms")
    for title, keys in [("one key", 1), ("a key each", waiters)]:
        yield Row(f"{waiters:,} idle waiters on {title}", servers, partial(idle_waiters, waiters, keys, seconds),
                  goal=at_most(5), unit=CPU, rounds=1)
    for title, goal, produce, work in [
            ("list: LPUSH and BRPOP", 0.8, "LPUSH KEY v:@r SYNC", "BRPOP KEY 2 SYNC"),
            ("stream: XADD, and XREADGROUP with XACK", 1.1, "XADD KEY * job v:@r SYNC",
             "XREADGROUP GROUP workers w@c COUNT 1 BLOCK 2000 STREAMS KEY > SYNC ;; XACK KEY workers @2 SYNC")]:
        yield Row(title, servers, partial(producers_and_workers, produce, work, seconds), goal=at_least(goal))
    yield jobs("Sidekiq", "sidekiq_load.rb", options.jobs, JOBS_SECONDS_MAX, goal=at_least(0.8))
    yield jobs("BullMQ, plain jobs", "bullmq_load.js", options.jobs, JOBS_SECONDS_MAX, goal=at_least(0.5))
    yield jobs("BullMQ, plain jobs through torc-1", "bullmq_load.js", options.jobs, JOBS_SECONDS_MAX, master="torc-1", goal=at_least(0.5))
    yield jobs("RQ", "python_jobs_load.py", "rq", seconds)
    yield jobs("Celery", "python_jobs_load.py", "celery", seconds)
    yield jobs("BullMQ, flows of a parent and four children", "bullmq_load.js", "flows", seconds)
    yield jobs("BullMQ, jobs delayed by 20 ms", "bullmq_load.js", "delayed", seconds)
    yield jobs("BullMQ, jobs of 10 kB, removed when done", "bullmq_load.js", "large", seconds)
