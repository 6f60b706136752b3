"""The cases of large_collections_test: large_collections.py CASE PORT ELEMENTS."""

import hashlib
import random
import struct
import sys
import threading
import time

from chaos_lib.resp import Connection, ReplyError
from checks import expect

CASE, PORT, ELEMENTS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
MIB = 1 << 20
EXPIRY = 4102444800123
ADD = {"hash": "HSET", "list": "RPUSH", "set": "SADD", "zset": "ZADD"}
READ = {"hash": ["HGETALL"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"]}
MEDIUM = 1000  # elements: they are in pages, and yet one command restores them
HUGE_FIELDS = 1 << 16  # of 16 KiB

client = Connection(("127.0.0.1", PORT), 900)


def ask(*words):
    reply = client.command(*words)
    if isinstance(reply, ReplyError):
        sys.exit(f"{str(words)[:100]}: {reply}")
    return reply


def fails(start, *words):
    expect(str(words[:3]), str(client.command(*words))[:len(start)], start)


def timed(*words):
    began = time.monotonic()
    reply = ask(*words)
    print(*words[:4], f"took {time.monotonic() - began:.2f} s")
    return reply


def name(number):
    """40 bytes, which do not compress."""
    return hashlib.sha1(b"%d" % number).hexdigest().encode()


def entries(kind, count):
    for number in range(count):
        if kind == "hash":
            yield name(number), name(-number)
        else:
            yield (number, name(number)) if kind == "zset" else (name(number),)


def add(command, key, all_entries, at_once=4000):
    words = []
    for number, entry in enumerate(all_entries, 1):
        words += entry
        if number % at_once == 0:
            ask(command, key, *words)
            words = []
    if words:
        ask(command, key, *words)


def holds(key, kind, count):
    reply = timed(READ[kind][0], key, *READ[kind][1:])
    found = list(zip(reply[::2], reply[1::2], strict=True)) if kind in ("hash", "zset") else [(each,) for each in reply]
    if kind == "zset":
        found = [(int(score), member) for member, score in found]
    order = sorted if kind in ("hash", "set") else list
    expect(f"{key} has its {count} elements, and it has {len(found)}", order(found) == order(entries(kind, count)), True)


def fill():
    for kind, command in ADD.items():
        add(command, kind, entries(kind, ELEMENTS))
        add(command, f"medium:{kind}", entries(kind, MEDIUM))
    ask("PEXPIREAT", "list", EXPIRY)
    ask("PEXPIREAT", "medium:list", EXPIRY)


def verify():
    for kind in ADD:
        holds(kind, kind, ELEMENTS)
        holds(f"medium:{kind}", kind, MEDIUM)
    expect("the expiries", [ask("PEXPIRETIME", key) for key in ("list", "medium:list", "set")], [EXPIRY, EXPIRY, -1])
    expect("staged keys", ask("KEYS", "*.torc-partial"), [])


def one_moment():
    """A writer moves the last element to the front, so each moment has all elements in turn."""
    is_done = threading.Event()
    waits = {"LMOVE": [], "INCR": []}

    def repeat(*words):
        with Connection(("127.0.0.1", PORT), 60) as other:
            while not is_done.is_set():
                began = time.monotonic()
                reply = other.command(*words)
                waits[words[0]].append((time.monotonic() - began, isinstance(reply, ReplyError)))

    ask("COPY", "list", "turning")
    threads = [threading.Thread(target=repeat, args=words) for words in (("LMOVE", "turning", "turning", "RIGHT", "LEFT"), ("INCR", "small"))]
    for thread in threads:
        thread.start()
    try:
        replies = [timed("LRANGE", "turning", 0, -1) for _ in range(3)]
    finally:
        is_done.set()
    for thread in threads:
        thread.join()
    wanted = [name(number) for number in range(ELEMENTS)]
    for reply in replies:
        first = reply.index(wanted[0])
        expect("the elements of one moment", reply[first:] + reply[:first] == wanted, True)
    print({command: f"{len(each)} times, at most {max(each)[0]:.2f} s" for command, each in waits.items()})
    expect("small requests that failed", sum(failed for _, failed in waits["INCR"]), 0)
    ask("DEL", "turning", "small")


def long_replies():
    add("RPUSH", "wide", ((bytes([number]) * MIB,) for number in range(20)), 5)
    expect("a reply of 20 MiB", ask("LRANGE", "wide", 0, -1) == [bytes([number]) * MIB for number in range(20)], True)
    fails("TOOBIG the answers have more than 16 MiB", "EVAL", "return #redis.call('LRANGE', KEYS[1], 0, -1)", 1, "wide")
    replies = client.pipeline([["MULTI"], *[["LRANGE", "wide", 0, -1]] * 7, ["EXEC"]])[-1]
    expect("the answer beyond the limit", str(replies[-1])[:41], "TOOBIG the answers have more than 128 MiB")
    ask("DEL", "wide")
    ask("SCRIPT", "FLUSH")


def copies():
    for kind in ADD:
        timed("COPY", kind, "copy", "REPLACE")
        timed("RENAME", "copy", "renamed")
        holds("renamed", kind, ELEMENTS)
    # Commands behind the copy see it, and leave its source alone.
    replies = client.pipeline([["MULTI"], ["COPY", "list", "copy"], ["RENAME", "copy", "renamed"], ["RPOP", "renamed", 2], ["EXEC"]])
    expect("a copy within its transaction", replies[-1], [1, b"OK", [name(ELEMENTS - 1), name(ELEMENTS - 2)]])
    holds("renamed", "list", ELEMENTS - 2)
    expect("its expiry, and its source", [ask("PEXPIRETIME", "renamed"), ask("LLEN", "list")], [EXPIRY, ELEMENTS])
    for kind, *words in (("set", "SUNIONSTORE", "copy", "set", "medium:set"), ("set", "SINTERSTORE", "copy", "set", "set"),
                         ("zset", "ZRANGESTORE", "copy", "zset", 0, -1),
                         ("zset", "ZUNIONSTORE", "copy", 2, "zset", "medium:zset", "AGGREGATE", "MAX")):
        expect(words[0], timed(*words), ELEMENTS)
        holds("copy", kind, ELEMENTS)
    ask("DEL", "copy", "renamed")


def roots_stay_inside():
    fails("WRONGTYPE", "TORC.GET", "hash")
    fails("WRONGTYPE", "TORC.GET", "hash", "WITHEXPIRY")
    for kind in (*ADD, "stream"):
        fails("ERR the value is not one of this type", "TORC.SET", "forged", b"\0\0\0\0\1" + bytes(60), "TYPE", kind)
    fails("ERR the value is not one of this type", "TORC.SET", "forged", b"\1\0\0\0\1m", "TYPE", "stream")
    count = 5 * MIB // 100
    ask("TORC.SET", "typed", struct.pack("<I", count) + (b"\x63" + bytes(99)) * count, "TYPE", "list")
    expect("a list of 5 MiB that was set as a whole", [ask("RPUSH", "typed", "x"), ask("DEL", "typed")], [count + 1, 1])


def fill_flat():
    for kind, command in ADD.items():
        add(command, f"flat:{kind}", entries(kind, 50))


def convert_flat():
    for kind, command in ADD.items():
        holds(f"flat:{kind}", kind, 50)
        before = ask("MEMORY", "USAGE", f"flat:{kind}")
        ask(command, f"flat:{kind}", *list(entries(kind, 51))[-1])
        holds(f"flat:{kind}", kind, 51)
        expect(f"the {kind} is in pages", ask("MEMORY", "USAGE", f"flat:{kind}") > before + 1000, True)


def huge_value(number):
    return random.Random(number).randbytes(16 << 10)


def fill_huge():
    add("HSET", "huge", ((b"%d" % number, huge_value(number)) for number in range(HUGE_FIELDS)), 250)


def verify_huge():
    cursor, count = b"0", 0
    while count == 0 or cursor != b"0":
        cursor, found = ask("HSCAN", "huge", cursor, "COUNT", 250)
        expect("the values", all(value == huge_value(int(field)) for field, value in zip(found[::2], found[1::2], strict=True)), True)
        expect("the hash is there", count + len(found) > 0, True)
        count += len(found) // 2
    expect("the fields", count, HUGE_FIELDS)


def beyond_limits():
    fails("TOOBIG the answers have more than 128 MiB", "HGETALL", "huge")
    fails("TOOBIG it would read more than 20000 pages", "HSET", "huge", *(word for number in range(100_000) for word in (number, "v")))
    expect("10,000 fields at once", ask("HDEL", "huge", *(f"absent{number}" for number in range(10_000))), 0)
    timed("KEYS", "*")


globals()[CASE]()
