"""The cases of races_test: races.py CASE BASE_PORT. A case yields what went wrong."""

import itertools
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
READERS = 4
READING_SECONDS = 2
SEEN_MIN = 20  # writes; with fewer a case has shown nothing
EXTRA_SECONDS = 20  # to see them on a busy machine
COMMANDS_MAX = 100_000  # of a transaction
MIB = 1 << 20


def connect(number, timeout=10):
    return Connection(("127.0.0.1", BASE_PORT + number % 3), timeout)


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


def replies_at(client, count):
    replies = []
    while len(replies) < count:
        replies += client.receive()
    return replies


def reply_at(client):
    return replies_at(client, 1)[0]


def has_one_winner(replies):
    return replies.count(1) == 1 and replies.count(0) == len(replies) - 1


def lives_about(seconds, ttl):
    return isinstance(ttl, int) and seconds - 300 < ttl <= seconds + 10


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


def crossed_pipelines():
    def send_pipelines(number):
        with connect(number) as client:
            replies = [client.pipeline([("SET", key, 1) for key in random.choices(KEYS[:100], k=16)]) for _ in range(100)]
        return [f"SET got {reply}" for reply in itertools.chain(*replies) if reply != OK]

    with ThreadPoolExecutor(50) as pool:
        for errors in pool.map(send_pipelines, range(50)):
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


def beside_writers(write, read):
    """Calls write(client, 1), write(client, 2), ... through all daemons at once, and meanwhile read(client) again and again.
    That returns the number that it has seen, and what is wrong, if anything."""
    end = time.monotonic() + READING_SECONDS
    numbers = itertools.count(1)
    seen, wrong = set(), []

    def goes_on():
        return time.monotonic() < end + (EXTRA_SECONDS if len(seen) < SEEN_MIN else 0)

    def keep_writing(client):
        while goes_on():
            write(client, next(numbers))

    def keep_reading(daemon):
        with connect(daemon) as client:
            while goes_on():
                number, words = read(client)
                seen.add(number)
                if words:
                    wrong.append(words)

    write(CLIENTS[0], 0)
    with ThreadPoolExecutor(READERS + len(CLIENTS)) as pool:
        list(itertools.chain(pool.map(keep_reading, range(READERS)), pool.map(keep_writing, CLIENTS)))
    yield from wrong
    if len(seen) < SEEN_MIN:
        yield f"the readers saw only {len(seen)} writes"


def ready_job():
    def write(client, number):
        assert client.pipeline([("HSET", f"job:{number}", "state", "new"), ("SET", "ready", number)]) == [1, OK]

    def read(client):
        number = int(client.command("GET", "ready"))
        state = client.command("HGET", f"job:{number}", "state")
        return number, state != b"new" and f"job {number} is ready, and HGET got {state}"

    return beside_writers(write, read)


def whole_mset():
    def write(client, number):
        assert client.command("MSET", *(word for key in KEYS[:4] for word in (key, number))) == OK

    def read(client):
        replies = client.pipeline([("MGET", *KEYS[:4])] * 10)  # a half is rare
        torn = [values for values in replies if values != values[:1] * 4]
        return int(replies[0][0]), torn and f"MGET got {torn[0]}"

    return beside_writers(write, read)


def announced_write():
    writer, reader, subscriber = CLIENTS
    assert subscriber.command("SUBSCRIBE", CASE)[0] == b"subscribe"
    for key in KEYS[:300]:
        writer.send(encode("HSET", key, "state", "new") + encode("PUBLISH", CASE, key))
        assert reply_at(subscriber)[2] == key.encode()
        if (state := reader.command("HGET", key, "state")) != b"new":
            yield f"{key} was announced, and HGET got {state}"
        assert replies_at(writer, 2) == [1, 1]


def multi_of_sets(count, value):
    """The reply to EXEC."""
    with connect(0, timeout=50) as client:
        assert client.command("MULTI") == OK
        client.pipeline([("SET", f"{CASE}:{number}", value) for number in range(count)])
        return plain(client.command("EXEC"))


def largest_multi():
    if (reply := multi_of_sets(COMMANDS_MAX, "first")) != [OK] * COMMANDS_MAX:
        yield f"EXEC of {COMMANDS_MAX} got {reply!s:.100}"
    if (reply := multi_of_sets(COMMANDS_MAX + 1, "second")) != "EXECABORT":
        yield f"EXEC of one more got {reply!s:.100}"
    sample = [f"{CASE}:{number}" for number in (*range(0, COMMANDS_MAX, 100), COMMANDS_MAX - 1)]
    if (values := set(CLIENTS[1].command("MGET", *sample))) != {b"first"}:
        yield f"the keys hold {values}"


def large_rename():
    for value in (b"a" * 9 * MIB, b"b" * 9 * MIB):
        if (replies := CLIENTS[0].pipeline([("SET", "spare", value), ("RENAME", "spare", "live")])) != [OK, OK]:
            yield f"SET and RENAME got {replies}"
        elif CLIENTS[1].pipeline([("GET", "live"), ("EXISTS", "spare")]) != [value, 0]:
            yield "the value has not moved"


def large_mget():
    values = [letter * 6 * MIB for letter in (b"a", b"b", b"c")]
    for key, value in zip(KEYS, values, strict=False):
        assert CLIENTS[0].command("SET", key, value) == OK
    if (reply := CLIENTS[1].command("MGET", *KEYS[:4])) != [*values, None]:
        yield f"MGET got {reply!s:.100}"


if wrong := list(globals()[CASE]()):
    sys.exit("\n".join([f"{len(wrong)} wrong, such as:", *wrong[:3]]))
