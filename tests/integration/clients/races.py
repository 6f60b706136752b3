"""The cases of races_test: races.py CASE BASE_PORT. A case yields what went wrong."""

import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from chaos_lib.resp import Connection, ReplyError, encode

CASE, BASE_PORT = sys.argv[1], int(sys.argv[2])
KEYS = [f"{CASE}:{number}" for number in range(1000)]
CONTENDERS = 12
CONTENTION_SECONDS = 3
OK = b"OK"


def connect(number):
    return Connection(("127.0.0.1", BASE_PORT + number % 3), 10)


CLIENTS = [connect(number) for number in range(3)]


def plain(reply):
    return reply.word if isinstance(reply, ReplyError) else reply


def on_each_key(name, *arguments):
    return [plain(each) for each in CLIENTS[0].pipeline([(name, key, *arguments) for key in KEYS])]


def fill():
    assert set(on_each_key("SET", "old")) == {OK}


def races(*commands):
    """For each key, the replies to these commands. All are sent, to different daemons, before a reply is read."""
    results = []
    for key in KEYS:
        clients = random.sample(CLIENTS, len(commands))
        sendings = [(client, encode(name, key, *rest)) for client, (name, *rest) in zip(clients, commands, strict=True)]
        for client, data in random.sample(sendings, len(sendings)):
            client.send(data)
        results.append([plain(reply_at(client)) for client in clients])
    return results


def reply_at(client):
    while not (replies := client.receive()):
        pass
    return replies[0]


def has_one_winner(replies):
    return replies.count(1) == 1 and replies.count(0) == len(replies) - 1


def lives_about(seconds, ttl):
    return isinstance(ttl, int) and seconds - 100 < ttl <= seconds + 10


def token():
    fill()
    for replies, left in zip(races(*[["DEL"]] * 3), on_each_key("GET"), strict=True):
        if not has_one_winner(replies) or left is not None:
            yield f"DEL got {replies}, then GET {left}"


def first_lifetime():
    fill()
    lifetimes = (1000, 2000, 3000)
    for replies, ttl in zip(races(*(["EXPIRE", each, "NX"] for each in lifetimes)), on_each_key("TTL"), strict=True):
        if not has_one_winner(replies) or not lives_about(lifetimes[replies.index(1)], ttl):
            yield f"EXPIRE NX got {replies}, then TTL {ttl}"


def kept_lifetime():
    fill()
    results = races(["SET", "new", "KEEPTTL"], ["EXPIRE", 500])
    for replies, value, ttl in zip(results, on_each_key("GET"), on_each_key("TTL"), strict=True):
        if replies != [OK, 1] or value != b"new" or not lives_about(500, ttl):
            yield f"SET and EXPIRE got {replies}, then GET {value} and TTL {ttl}"


def two_kinds():
    results = races(["TORC.SETV", "a"], ["TORC.SETV", "b"], ["SET", "c"])
    for replies, siblings, value in zip(results, on_each_key("TORC.GETV"), on_each_key("GET"), strict=True):
        is_causal = replies == [OK, OK, "WRONGTYPE"] and sorted(siblings[1:]) == [b"a", b"b"]
        is_plain = replies == ["WRONGTYPE", "WRONGTYPE", OK] and value == b"c"
        if not is_causal and not is_plain:
            yield f"TORC.SETV twice and SET got {replies}, then TORC.GETV {siblings} and GET {value}"


def contention():
    commands = [("SET", CASE, 1), ("DEL", CASE), ("INCR", CASE), ("EXPIRE", CASE, 500)]
    end = time.monotonic() + CONTENTION_SECONDS

    def contend(number):
        errors = []
        with connect(number) as client:
            while time.monotonic() < end:
                command = random.choice(commands)
                if isinstance(reply := client.command(*command), ReplyError):
                    errors.append(f"{command[0]} got {reply}")
        return errors

    with ThreadPoolExecutor(CONTENDERS) as pool:
        for errors in pool.map(contend, range(CONTENDERS)):
            yield from errors


def watched_lifetime():
    watcher, other, _ = CLIENTS
    end = int(time.time()) + 10_000
    for key, (options, changes) in zip(KEYS, [
        ([], [["EXPIRE", 500], ["PERSIST"]]),
        (["EXAT", end], [["PERSIST"], ["EXPIREAT", end]]),
        (["EXAT", end], [["EXPIREAT", end + 1], ["EXPIREAT", end]]),
        (["EXAT", end], []),  # or an EXEC that never succeeds would pass
    ], strict=False):
        assert watcher.command("SET", key, "old", *options) == OK
        assert watcher.command("WATCH", key) == OK
        for name, *rest in changes:
            assert other.command(name, key, *rest) == 1
        reply = watcher.pipeline([["MULTI"], ["SET", key, "new"], ["EXEC"]])[-1]
        if reply != (None if changes else [OK]):
            yield f"EXEC got {reply} after {changes}"


if wrong := list(globals()[CASE]()):
    sys.exit("\n".join([f"{len(wrong)} wrong, such as:", *wrong[:3]]))
