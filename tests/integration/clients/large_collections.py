"""The cases of large_collections_test: large_collections.py CASE PORT ELEMENTS."""

import functools
import hashlib
import itertools
import random
import re
import socket
import struct
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from chaos_lib.resp import Connection, ReplyError, encode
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
    began = time.monotonic()
    expect(str(words[:3]), str(client.command(*words))[:len(start)], start)
    print(*words[:2], f"was refused in {time.monotonic() - began:.2f} s")


def timed(*words):
    began = time.monotonic()
    reply = ask(*words)
    print(*words[:4], f"took {time.monotonic() - began:.2f} s")
    return reply


@functools.cache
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
    order = set if kind in ("hash", "set") else list
    expect(f"the elements of {key}", len(found), count)
    expect(f"{key} has the right ones", order(found) == order(entries(kind, count)), True)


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
    expect("staged keys", ask("KEYS", "*.torc-partial*"), [])


class Meanwhile:
    """Another client repeats a transaction, which `commands` makes of a number that grows."""

    def __init__(self, commands, port=PORT):
        self._port = port
        self.waits = []
        self.errors = []
        self._is_done = threading.Event()
        self._thread = threading.Thread(target=self._repeat, args=[commands])

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._is_done.set()
        self._thread.join()
        print(f"meanwhile {len(self.waits)} were answered, in at most {max(self.waits, default=0):.2f} s; {len(self.errors)} failed")

    def _repeat(self, commands):
        try:
            with Connection(("127.0.0.1", self._port), 60) as other:
                for number in itertools.count():
                    began = time.monotonic()
                    reply = other.pipeline([["MULTI"], *commands(number), ["EXEC"]])[-1]
                    if isinstance(reply, ReplyError):
                        self.errors.append(reply)
                    else:
                        self.waits.append(time.monotonic() - began)
                    if self._is_done.wait(0.01):
                        return
        except OSError as error:
            self.errors.append(error)


def beside_small_requests(case):
    def run():
        with Meanwhile(lambda _: [["INCR", "small"]]) as small:
            case()
        expect("small requests that failed", small.errors, [])
        expect("small requests", ask("GETDEL", "small"), b"%d" % len(small.waits))
    return run


class Listing:
    """The bytes of a long reply, which are read at the caller's pace."""

    END = b"+PONG\r\n"

    def __init__(self, *words):
        self.bytes = bytearray()
        self._socket = socket.create_connection(("127.0.0.1", PORT), 900)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, MIB // 4)  # else the kernel reads far ahead
        self._socket.sendall(encode(*words) + encode("PING"))

    def read(self, at_least=sys.maxsize, pause=0):
        while len(self.bytes) < at_least and not self.bytes.endswith(self.END):
            more = self._socket.recv(MIB // 4)
            expect("the connection is open", bool(more), True)
            self.bytes += more
            time.sleep(pause * len(more) / MIB)
        return self

    def whole(self, pause=0):
        with self._socket:
            return bytes(self.read(pause=pause).bytes[:-len(self.END)])


MARKS = [f"mark{number:02}" for number in range(20)]  # they lie in pages all over a hash or a set


def marking(kind, number):
    """All marks have one number at each moment. A list is turned instead."""
    if kind == "list":
        return [["LMOVE", "changing", "changing", "RIGHT", "LEFT"]]
    if kind == "hash":
        return [["HSET", "changing", *(word for mark in MARKS for word in (mark, number % 10))]]
    if kind == "zset":
        return [["ZADD", "changing", *(word for at, mark in enumerate(MARKS) for word in (at * ELEMENTS // 20 + number % 10, mark))]]
    return [["SREM", "changing", *(f"{mark}{each}" for mark in MARKS for each in range(10))],
            ["SADD", "changing", *(f"{mark}{number % 10}" for mark in MARKS)]]


def check_moment(kind, reply, unmarked):
    header, _, elements = reply.partition(b"\r\n")
    expect("the reply", header[:1], b"*")
    if kind == "list":
        first = elements.index(unmarked[:47])
        expect("the elements of one moment", elements[first:] + elements[:first] == unmarked, True)
        return
    parts = re.split(rb"\$[67]\r\nmark\d\d(?:\r\n\$\d+\r\n\d*)?(\d)\r\n", elements)
    expect("the marks of one moment", parts[1::2], parts[1:2] * len(MARKS))
    expect("the other elements", b"".join(parts[::2]) == unmarked, True)


@beside_small_requests
def one_moment():
    """Six clients list a collection at once, two of them slowly, while a seventh changes it."""
    for kind, (command, *options) in READ.items():
        unmarked = Listing(command, kind, *options).whole().partition(b"\r\n")[2]
        ask("COPY", kind, "changing", "REPLACE")
        for words in marking(kind, 0):
            ask(*words)
        began = time.monotonic()
        with Meanwhile(functools.partial(marking, kind)) as writer, ThreadPoolExecutor(6) as pool:
            listings = [Listing(command, "changing", *options) for _ in range(6)]
            replies = list(pool.map(Listing.whole, listings, [0.1, 0, 0, 0.1, 0, 0]))
        print(f"six times {command} of {len(unmarked) // MIB} MiB took {time.monotonic() - began:.2f} s")
        expect("some changes", len(writer.waits) > 0, True)
        for reply in replies:
            check_moment(kind, reply, unmarked)
    ask("DEL", "changing")


def held_mib():
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{PORT + 200}/metrics") as page:
        return float(re.search(rb"(?m)^torc_client_held_bytes (.*)", page.read())[1]) / MIB


def slow_reader():
    """Its reply has more than all values for clients may have together."""
    elements = [bytes([number]) * MIB for number in range(48)]
    add("RPUSH", "wide", zip(elements), 4)
    listing = Listing("LRANGE", "wide", 0, -1).read(1)
    expect("a large value meanwhile", ask("LINDEX", "wide", 1) == elements[1], True)
    listing.read(30 * MIB)
    end = time.monotonic() + 20
    while not 1 < (held := held_mib()) < 24:  # the metric lags
        expect(f"of 48 MiB it has read 30, and the daemon holds {held}", time.monotonic() < end, True)
        time.sleep(0.1)
    expect("the reply", listing.whole() == encode(*elements), True)
    ask("DEL", "wide")


def long_replies():
    add("RPUSH", "wide", ((bytes([number]) * MIB,) for number in range(20)), 5)
    fails("TOOBIG the answers have more than 16 MiB", "EVAL", "return #redis.call('LRANGE', KEYS[1], 0, -1)", 1, "wide")
    reply = client.pipeline([["MULTI"], *[["LRANGE", "wide", 0, -1]] * 7, ["EXEC"]])[-1]
    expect("the answer beyond the limit", str(reply)[:41], "TOOBIG the answers have more than 128 MiB")
    ask("DEL", "wide")
    ask("SCRIPT", "FLUSH")


@beside_small_requests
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
                         ("set", "SDIFFSTORE", "copy", "set", "absent"), ("list", "SORT", "list", "BY", "nosort", "STORE", "copy"),
                         ("zset", "ZINTERSTORE", "copy", 2, "zset", "set", "WEIGHTS", 1, 0),
                         ("zset", "ZDIFFSTORE", "copy", 1, "zset"), ("zset", "ZRANGESTORE", "copy", "zset", 0, -1),
                         ("zset", "ZUNIONSTORE", "copy", 2, "zset", "medium:zset", "AGGREGATE", "MAX")):
        expect(words[0], timed(*words), ELEMENTS)
        holds("copy", kind, ELEMENTS)
    ask("DEL", "copy", "renamed")


def copy_beside_pushes():
    """With a million elements the list has 400 MB."""
    add("RPUSH", "pushed", ((bytes(400),) for _ in range(ELEMENTS)))
    with (Meanwhile(lambda _: [["RPUSH", "pushed", "here"]]) as here,
          Meanwhile(lambda _: [["RPUSH", "pushed", "there"]], PORT + 1) as there):
        for _ in range(3):
            expect("COPY", timed("COPY", "pushed", "copy", "REPLACE"), 1)
    expect("pushes that failed", here.errors + there.errors, [])
    expect("the list", ask("LLEN", "pushed"), ELEMENTS + len(here.waits) + len(there.waits))
    copied = ask("LLEN", "copy")
    expect("the copy is its beginning", ask("LRANGE", "copy", ELEMENTS - 1, -1), ask("LRANGE", "pushed", ELEMENTS - 1, copied - 1))
    ask("DEL", "pushed", "copy")


def too_many_keys():
    fails("TOOBIG one step can have at most", "EVAL", "for i = 1, 200000 do redis.call('SET', 'many:' .. i, 1) end", 0)
    expect("what it has written", ask("EXISTS", "many:1"), 0)


def ends():
    """Each way to end a value; a new one has none of its elements."""
    for words in ("DEL", "hash"), ("PEXPIRE", "list", 1), ("SET", "zset", "plain"):
        timed(*words)
    while ask("EXISTS", "list"):
        time.sleep(0.1)
    expect("the new values", [ask("HSET", "hash", "a", 1), ask("HLEN", "hash"), ask("RPUSH", "list", "a"), ask("GET", "zset")],
           [1, 1, 1, b"plain"])
    timed("DEL", "set", "huge")


def roots_stay_inside():
    fails("WRONGTYPE", "TORC.GET", "hash")
    fails("WRONGTYPE", "TORC.GET", "hash", "WITHEXPIRY")
    for kind in (*ADD, "stream"):
        fails("ERR the value is not one of this type", "TORC.SET", "forged", b"\0\0\0\0\1" + bytes(60), "TYPE", kind)
    fails("ERR the value is not one of this type", "TORC.SET", "forged", b"\1\0\0\0\1m", "TYPE", "stream")
    count = 5 * MIB // 100
    ask("TORC.SET", "typed", struct.pack("<I", count) + (b"\x63" + bytes(99)) * count, "TYPE", "list")
    expect("a list of 5 MiB that was set as a whole", [ask("RPUSH", "typed", "x"), ask("DEL", "typed")], [count + 1, 1])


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


@beside_small_requests
def beyond_limits():
    fails("TOOBIG the answers have more than 128 MiB", "HGETALL", "huge")
    fails("TOOBIG it would read more than 20000 pages", "HSET", "huge", *(word for number in range(100_000) for word in (number, "v")))
    expect("10,000 fields at once", ask("HDEL", "huge", *(f"absent{number}" for number in range(10_000))), 0)
    fails("TOOBIG the command would combine", "SORT", "list", "BY", "nosort", *["GET", "#"] * 3, "STORE", "copy")
    timed("KEYS", "*")


globals()[CASE]()
