"""The cases of long_scripts_test: long_scripts.py CASE BASE_PORT SIZE."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor

from chaos_lib.resp import Connection, ReplyError
from checks import expect

CASE, BASE_PORT, SIZE = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
AT_ONCE = 1000


def connect(daemon):
    connection = Connection(("127.0.0.1", BASE_PORT + daemon), 900)

    def ask(*words):
        reply = connection.command(*words)
        return "-" + str(reply) if isinstance(reply, ReplyError) else reply
    return ask


def timed(what, function, *words):
    began = time.monotonic()
    reply = function(*words)
    print(f"{what} took {time.monotonic() - began:.2f} s")
    return reply


def transaction(ask, commands):
    ask("MULTI")
    for words in commands:
        expect(str(words), ask(*words), b"QUEUED")
    return ask("EXEC")


def fill():
    ask = connect(0)
    for first in range(0, SIZE, AT_ONCE):
        numbers = range(first, min(first + AT_ONCE, SIZE))
        expect("HSET", ask("HSET", "hash", *(word for i in numbers for word in (f"field:{i}", f"{i:0100}"))), len(numbers))
        expect("RPUSH", ask("RPUSH", "list", *(f"{i:0100}" for i in numbers)), numbers.stop)
        expect("MSET", ask("MSET", *(word for i in numbers for word in (f"link:{i}", f"link:{i + 1}"))), b"OK")


def uncached_pages():
    ask = connect(1)
    script = """
        local cursor, sum = '0', 0
        repeat
          local step = redis.call('HSCAN', KEYS[1], cursor, 'COUNT', 100)
          cursor = step[1]
          for i = 2, #step[2], 2 do sum = sum + step[2][i] end
        until cursor == '0'
        return sum"""
    expect("the sum", timed("HSCAN", ask, "EVAL", script, 1, "hash"), sum(range(SIZE)))
    popped = timed("LPOP", transaction, ask, [("LPOP", "list", 50)] * (SIZE // 100))
    expect("the elements", [int(element) for some in popped for element in some], list(range(SIZE // 100 * 50)))


def chain():
    script = """
        local at = 'link:0'
        while true do
          local to = redis.call('GET', at)
          if not to then return at end
          at = to
        end"""
    expect("its end", timed("the chain", connect(2), "EVAL", script, 0), b"link:%d" % SIZE)


def questions():
    ask = connect(0)
    ask("SELECT", 1)
    ask("MSET", "a", 1, "b", 1)
    for command in ("EVAL", "EVAL_RO"):
        expect("KEYS", ask(command, "return redis.call('KEYS', 'a*')", 0), [b"a"])
    expect("own writes", ask("EVAL", "redis.call('RENAME', 'a', 'aa') return redis.call('KEYS', 'a*')", 0), [b"aa"])
    # One call ends after some time, however large its COUNT is.
    scan = """
        local cursor, found = '0', {}
        repeat
          local step = redis.call('SCAN', cursor, 'COUNT', 1e6, unpack(ARGV))
          cursor = step[1]
          for _, key in ipairs(step[2]) do table.insert(found, key) end
        until cursor == '0'
        return found"""
    expect("SCAN", ask("EVAL", scan, 1, "b", "MATCH", "b"), [b"b"])
    scan = "redis.call('SETBIT', KEYS[1], 1e6, 1)" + scan
    expect("a string in pages", ask("EVAL", scan, 1, "paged", "MATCH", "p*", "TYPE", "string"), [b"paged"])
    expect("a wrong cursor", ask("EVAL", "return redis.pcall('SCAN', 'x')", 0), "-ERR invalid cursor")
    expect("DBSIZE", ask("EVAL", "local n = redis.call('DBSIZE') redis.call('SET', 'c', 1) return redis.call('DBSIZE') - n", 0), 1)
    expect("INFO", b"connected_clients:0" in ask("EVAL", "return redis.call('INFO', 'clients')", 0), False)
    expect("INFO", b"connected_clients:" in ask("EVAL", "return redis.call('INFO', 'clients')", 0), True)
    subscriber = connect(0)
    subscriber("SUBSCRIBE", "news")
    expect("PUBSUB", ask("EVAL", "return redis.call('PUBSUB', 'NUMSUB', 'news')", 0), [b"news", 1])
    expect("KEYS alone in a transaction", transaction(ask, [("KEYS", "c")]), [[b"c"]])
    *before, (_, scanned), channels = transaction(ask, [("SET", "d", 1), ("KEYS", "d"), ("DEL", "d"),
                                                        ("SCAN", 0, "MATCH", "d", "COUNT", 10**6), ("PUBSUB", "CHANNELS")])
    expect("a transaction", [*before, scanned, channels], [b"OK", [b"d"], 1, [], [b"news"]])


def requeue():
    """As the maintenance of Dramatiq does it."""
    ask = connect(1)
    for worker in range(3):
        ask("SADD", f"acks.worker{worker}.default", *(f"job{worker}.{i}" for i in range(10)))
    script = """
        for _, key in ipairs(redis.call('KEYS', 'acks.' .. ARGV[1] .. '*')) do
          for _, job in ipairs(redis.call('SMEMBERS', key)) do redis.call('RPUSH', KEYS[1], job) end
          redis.call('DEL', key)
        end
        return redis.call('LLEN', KEYS[1])"""
    expect("the queue", [ask("EVAL", script, 1, "default", f"worker{worker}") for worker in (0, 2, 0)], [10, 20, 20])
    expect("what is left", ask("KEYS", "acks.*"), [b"acks.worker1.default"])


def runaway():
    ask = connect(0)
    with ThreadPoolExecutor() as pool:
        began = time.monotonic()
        # Few instructions, but dear ones.
        endless = pool.submit(connect(0), "EVAL", "redis.call('SET', KEYS[1], 1) while true do tostring(1/3) end", 1, "unwritten")
        passed = 0
        while not endless.done():
            expect("a script on another thread", ask("EVAL", "for i = 1, 5e5 do end return 1", 1, "other"), 1)
            passed += 1
            time.sleep(0.1)
    expect("its answer", endless.result(), "-TOOBIG the script takes more than 5 s of CPU, and nothing is written")
    expect("it had its time", time.monotonic() - began >= 5, True)
    expect("what it has written", ask("EXISTS", "unwritten"), 0)
    print(passed, "scripts have passed it")
    expect("several have passed it", passed > 5, True)


globals()[CASE]()
