"""The cases of backlogs_test: backlogs.py CASE PORT COUNT. What one daemon has written, another reads."""

import json
import sys
import time

from chaos_lib.resp import Connection, ReplyError, encode
from checks import expect

CASE, PORT, COUNT = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
MIB = 1 << 20

writer, reader = (Connection(("127.0.0.1", PORT + index), 900).stay() for index in range(2))


def send(commands, client=writer):
    client.send(b"".join(encode(*words) for words in commands))
    replies = []
    while len(replies) < len(commands):
        replies += client.receive()
    for words, reply in zip(commands, replies, strict=True):
        if isinstance(reply, ReplyError):
            sys.exit(f"{str(words)[:100]}: {reply}")
    return replies


def ask(*words, client=writer):
    began = time.monotonic()
    reply = send([words], client)[0]
    if (seconds := time.monotonic() - began) > 0.5:
        print(str(words)[:70], f"took {seconds:.1f} s")
    return reply


def read(*words):
    return ask(*words, client=reader)


def multi(commands):
    return send([["MULTI"], *commands, ["EXEC"]])[-1]


def in_parts(commands_of):
    for first in range(1, COUNT + 1, 10_000):
        multi(commands_of(range(first, min(first + 10_000, COUNT + 1))))


def many_commands():
    """Half of them write, and the others read what was written."""
    def script(commands):
        lua = """local replies = {}
                 for i, words in ipairs(cjson.decode(ARGV[1])) do replies[i] = redis.call(unpack(words)) end
                 return replies"""
        return ask("EVAL", lua, 1, "k", json.dumps([[str(word) for word in words] for words in commands]))

    pad = "v" * 100
    for write, look, size in [
            (lambda i: ["RPUSH", "k", f"{i}{pad}"], lambda i: (["LINDEX", "k", -1], f"{i}{pad}".encode()), "LLEN"),
            (lambda i: ["HSET", "k", i, pad], lambda i: (["HSTRLEN", "k", i // 2], len(pad)), "HLEN"),
            (lambda i: ["SADD", "k", i], lambda i: (["SISMEMBER", "k", i // 2], 1), "SCARD"),
            (lambda i: ["ZADD", "k", i, i], lambda i: (["ZRANK", "k", i // 2], i // 2), "ZCARD"),
            (lambda i: ["XADD", "k", f"1-{i}", "f", pad], lambda i: (["XLEN", "k"], i + 1), "XLEN")]:
        rounds = range(COUNT // 2)
        commands = [words for i in rounds for words in (write(i), look(i)[0])]
        for run in (multi, script, send):
            began = time.monotonic()
            expect(f"what {commands[1][0]} sees", run(commands)[1::2] == [look(i)[1] for i in rounds], True)
            print(commands[0][0], run.__name__, f"took {time.monotonic() - began:.1f} s")
            expect(size, read(size, "k"), len(rounds))
            ask("DEL", "k")


def large_changes():
    elements = [bytes([65 + i]) * (6 * MIB) for i in range(COUNT)]
    pushes = [["RPUSH", "k", element] for element in elements]
    ask("RPUSH", "k", *range(5000))
    expect("MULTI", multi([*pushes, ["SET", "other", 1]])[-2], 5000 + COUNT)
    lua = "for i = 1, ARGV[1] do redis.call('RPUSH', KEYS[1], string.rep(string.char(64 + i), ARGV[2])) end"
    ask("EVAL", lua, 1, "k", COUNT, 6 * MIB)
    expect("the list", read("LRANGE", "k", 4999, -1) == [b"4999", *elements, *elements], True)
    ask("DEL", "k", "other")


def trims():
    """A little less than half goes, which is the most that is removed element by element."""
    removed = COUNT // 2 - 1
    in_parts(lambda part: [["RPUSH", "list", *part], ["SADD", "set", *part], ["ZADD", "zset", *(n for n in part for _ in "sm")]])
    for command, key in [("LRANGE", "list"), ("ZRANGE", "zset")]:
        expect(command, read(command, key, 0, -1) == [b"%d" % n for n in range(1, COUNT + 1)], True)
    expect("SINTER", len(read("SINTER", "set", "set")), COUNT)
    expect("SPOP", len(ask("SPOP", "set", removed)), removed)
    ask("LTRIM", "list", removed, -1)
    expect("ZREMRANGEBYRANK", ask("ZREMRANGEBYRANK", "zset", 0, removed - 1), removed)
    expect("the first", [read("LINDEX", "list", 0), *read("ZRANGE", "zset", 0, 0)], [b"%d" % (removed + 1)] * 2)
    expect("the rest", [read("LLEN", "list"), read("SCARD", "set"), read("ZCARD", "zset")], [COUNT - removed] * 3)
    expect("ZREM", ask("ZREM", "zset", *range(COUNT - COUNT // 10, COUNT)), COUNT // 10)
    ask("DEL", "list", "set", "zset")


def unread_entries():
    consumer = b"c" * max(36, 10_000_000 // COUNT)  # the pending entries have more than 16 MiB
    entries = [[b"%d-0" % n, [b"f", b"%d" % n]] for n in range(1, COUNT + 1)]
    ask("XGROUP", "CREATE", "k", "g", 0, "MKSTREAM")
    in_parts(lambda part: [["XADD", "k", n, "f", n] for n in part])
    expect("XREAD", read("XREAD", "STREAMS", "k", 0) == [[b"k", entries]], True)
    for start in (">", 0):
        expect(f"XREADGROUP {start}", ask("XREADGROUP", "GROUP", "g", consumer, "STREAMS", "k", start) == [[b"k", entries]], True)
    expect("XPENDING", read("XPENDING", "k", "g"), [COUNT, b"1-0", entries[-1][0], [[consumer, b"%d" % COUNT]]])
    expect("deliveries", read("XPENDING", "k", "g", COUNT, "+", 1)[0][3], 2)
    expect("DELCONSUMER", ask("XGROUP", "DELCONSUMER", "k", "g", consumer), COUNT)
    expect("nothing is pending", read("XPENDING", "k", "g")[0], 0)
    expect("XTRIM", ask("XTRIM", "k", "MINID", COUNT // 2), COUNT // 2 - 1)
    expect("the rest", read("XRANGE", "k", "-", "+") == entries[COUNT // 2 - 1:], True)
    ask("DEL", "k")


def consumers():
    ask("XGROUP", "CREATE", "k", "g", 0, "MKSTREAM")
    in_parts(lambda part: [words for n in part for words in (["XADD", "k", n, "f", n], ["XREADGROUP", "GROUP", "g", n, "STREAMS", "k", ">"])])
    names = sorted(b"%d" % n for n in range(1, COUNT + 1))
    expect("XPENDING", read("XPENDING", "k", "g")[3] == [[name, b"1"] for name in names], True)
    expect("XINFO", [row[1:4:2] for row in read("XINFO", "CONSUMERS", "k", "g")] == [[name, 1] for name in names], True)
    expect("DESTROY", ask("XGROUP", "DESTROY", "k", "g"), 1)
    expect("the stream", [read("XLEN", "k"), read("XINFO", "GROUPS", "k")], [COUNT, []])
    ask("DEL", "k")


globals()[CASE]()
