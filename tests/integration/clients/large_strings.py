"""large_strings.py CASE VALKEY_PORT TORC_PORT BYTES FILLED_OF_100: the cases of large_strings_test."""

import random
import sys

import redis

CASE, (VALKEY_PORT, TORC_PORT, BYTES, FILLED_OF_100) = sys.argv[1], map(int, sys.argv[2:])
MIB = 1 << 20
valkey, torc = (redis.Redis(port=port, socket_timeout=300) for port in (VALKEY_PORT, TORC_PORT))
chance = random.Random(1)


def alike(*words):
    wanted, got = valkey.execute_command(*words), torc.execute_command(*words)
    assert got == wanted, f"{str(words)[:100]}: {str(got)[:100]}, not {str(wanted)[:100]}"
    return got


def fill():
    for part in range(100):
        valkey.setrange("bitmap", BYTES // 100 * part, chance.randbytes(BYTES // 10_000 * FILLED_OF_100))
    valkey.setrange("bitmap", BYTES - 1, b"\0")
    valkey.pexpireat("bitmap", 4102444800123)
    for bit in (2**32 - 1, 0, *chance.sample(range(2**32), 5)):
        valkey.setbit("sparse", bit, 1)
    valkey.setbit("users", 40_000_000, 1)
    valkey.set("log", chance.randbytes(100_000))


def compare():
    assert sorted(torc.scan_iter(_type="string")) == sorted(valkey.keys())
    for key in valkey.keys():
        alike("PEXPIRETIME", key)
        alike("BITCOUNT", key)
        size, at = alike("STRLEN", key), 0
        while at < size and (bit := alike("BITPOS", key, 1, at)) >= 0:
            at = bit // 8 + len(alike("GETRANGE", key, bit // 8, bit // 8 + (10 if key == b"sparse" else MIB)))


def change():
    for key, size in ("bitmap", BYTES), ("users", 5_000_000), ("log", 100_000):
        for _ in range(20):
            at = chance.randrange(size - 100)
            for words in (("SETBIT", 8 * at, 1), ("BITFIELD", "INCRBY", "i64", 8 * at + 3, -5), ("SETRANGE", at, chance.randbytes(50)),
                          ("APPEND", "line"), ("GETBIT", 8 * at), ("GETRANGE", at - 9, at + 99), ("BITCOUNT", at, at + 5000)):
                alike(words[0], key, *words[1:])
    alike("GET", "users")
    alike("MGET", "log", "none", "users")
    alike("EVAL", "return redis.call('APPEND', KEYS[1], 'x') + #redis.call('GET', 'log')", 1, "users")
    alike("BITOP", "XOR", "mixed", "bitmap", "users", "log")
    alike("BITCOUNT", "mixed")
    alike("DEL", "mixed")
    torc.restore("copy", 0, torc.dump("log"))
    assert torc.getdel("copy") == valkey.get("log")
    weak = redis.Redis(port=TORC_PORT, single_connection_client=True)
    weak.execute_command("TORC.CONSISTENCY", "READ", "one")
    assert weak.mget("log", "none", "log") == valkey.mget("log", "none", "log")
    assert weak.strlen("log") == valkey.strlen("log")
    assert torc.memory_usage("sparse") < 1000
    compare()


def beyond_limits():
    for words in ("GET", "bitmap"), ("MGET", "log", "bitmap"), ("GETDEL", "sparse"), ("TORC.GET", "sparse", "WITHEXPIRY"):
        try:
            torc.execute_command(*words)
        except redis.ResponseError as error:
            assert "TOOBIG" in str(error) and "GETRANGE" in str(error), error
        else:
            raise AssertionError(f"{words} has an answer")


def observe():
    """By WATCH and by tracking, also in another database."""
    writer = redis.Redis(port=TORC_PORT, db=3)
    writer.setbit("seen", 1_000_000, 1)
    with writer.pipeline() as watcher:
        watcher.watch("seen")
        writer.setbit("seen", 1, 1)
        watcher.multi()
        try:
            watcher.strlen("seen").execute()
        except redis.WatchError:
            pass
        else:
            raise AssertionError("the WATCH has not ended")
    listener, reader = (redis.Connection(port=TORC_PORT, db=3, socket_timeout=60) for _ in range(2))

    def ask(connection, *words):
        connection.send_command(*words)
        return connection.read_response()

    ask(reader, "CLIENT", "TRACKING", "ON", "REDIRECT", ask(listener, "CLIENT", "ID"))
    ask(listener, "SUBSCRIBE", "__redis__:invalidate")
    for words in ("GET", "seen"), ("GETBIT", "seen", 1), ("STRLEN", "seen"):
        # On a busy machine an owner can be late, and then everything is invalidated. That shows nothing of this key.
        for _ in range(10):
            assert ask(reader, *words)
            writer.append("seen", "x")
            if (keys := listener.read_response()[2]) is not None:
                break
        assert keys == [b"seen"], keys
    writer.delete("seen")


globals()[CASE]()
