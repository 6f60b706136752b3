"""The cases of commands_test: commands.py CASE BASE_PORT CLUSTER_DIR. Daemons are numbered from 1."""

import hashlib
import os
import re
import resource
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from checks import expect
from connection import Connection

CASE, BASE_PORT, DIRECTORY = sys.argv[1], int(sys.argv[2]), sys.argv[3]
DAEMONS = (1, 2, 3)
CLUSTER_PORTS = BASE_PORT + 300
MIB = 1 << 20
WRITERS = {"string": ["SET", "v"], "hash": ["HSET", "f", "v"], "list": ["RPUSH", "v"], "set": ["SADD", "v"], "zset": ["ZADD", "1", "v"]}


def plain(reply):
    """Lists, numbers, None and strings. That of an error begins with a dash."""
    if reply.has_elements():
        return [plain(element) for element in reply.value]
    if reply.is_null():
        return None
    if reply.kind == ":":
        return int(reply.value)
    return ("-" if reply.kind == "-" else "") + reply.value.decode("latin-1")


class Client(Connection):
    def __init__(self, daemon, protocol=2, user=None, ports=BASE_PORT):
        super().__init__(ports + daemon - 1, protocol)
        if user:
            self.gets("OK", "AUTH", user, "secret")

    def __call__(self, *words):
        return plain(self.ask(*map(str, words)))

    def next(self):
        return plain(self.read())

    def all(self, commands):
        self.send(commands)
        return [self.next() for _ in commands]

    def gets(self, wanted, *words):
        expect(str(words)[:200], self(*words), wanted)

    def fails(self, part, *words):
        got = str(self(*words))
        if not got.startswith("-") or part not in got:
            expect(str(words)[:200], got[:200], f"an error with '{part}'")

    def hears(self, *wanted):
        expect("the next message", self.next(), list(wanted))

    def info(self, section):
        return dict(line.split(":", 1) for line in self("INFO", section).splitlines() if ":" in line)

    def clients(self, *filters):
        lines = [dict(field.split("=", 1) for field in line.split()) for line in self("CLIENT", "LIST", *filters).splitlines()]
        return {int(line["id"]): line for line in lines}

    def address(self):
        return f"127.0.0.1:{self.socket.getsockname()[1]}"

    def wait_for_close(self):
        try:
            self.stream.read()  # times out unless it is closed
        except ConnectionResetError:
            pass

    def write_each_type(self, prefix):
        self.all([[name, prefix + kind, *rest] for kind, (name, *rest) in WRITERS.items()])


def cluster(*words):
    script = Path(__file__).resolve().parents[3] / "scripts" / "cluster"
    subprocess.run([script, *map(str, words), "--dir", DIRECTORY, "--base-port", str(BASE_PORT)], check=True)


def eventually(what, ask, wanted):
    end = time.monotonic() + 20
    while (got := ask()) != wanted and time.monotonic() < end:
        time.sleep(0.05)
    expect(what, got, wanted)


def logged(daemon, pattern):
    return re.findall(pattern, Path(DIRECTORY, f"n{daemon}", "torcd.log").read_text())


def metric(daemon, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{BASE_PORT + 199 + daemon}/metrics") as page:
        return float(re.search(rf"^{name} (.*)", page.read().decode(), re.MULTILINE)[1])


def subscriber(daemon, name, channel, protocol=2):
    client = Client(daemon, protocol)
    client.gets([name.lower(), channel, 1], name, channel)
    return client


# --- Publish and subscribe


def messages():
    for protocol, kind in ((2, "*"), (3, ">")):
        channel, publisher = f"news{protocol}", Client(1)
        exact = [subscriber(daemon, "SUBSCRIBE", channel, protocol) for daemon in DAEMONS]
        pattern = subscriber(2, "PSUBSCRIBE", f"n*{protocol}", protocol)
        shard = subscriber(3, "SSUBSCRIBE", channel, protocol)
        for daemon in DAEMONS:
            Client(daemon).gets(4, "PUBLISH", channel, "a\0\xff")
            for client in exact:
                reply = client.read()
                expect("a message", (reply.kind, plain(reply)), (kind, ["message", channel, "a\0\xff"]))
            pattern.hears("pmessage", f"n*{protocol}", channel, "a\0\xff")
        publisher.gets(1, "SPUBLISH", channel, "b")
        shard.hears("smessage", channel, "b")
        publisher.gets(0, "PUBLISH", "other", "c")
        if protocol == 2:
            exact[0].fails("only", "GET", "absent")
            exact[0].gets(["pong", ""], "PING")
        else:
            exact[0].gets(None, "GET", "absent")
        exact[0].gets(["unsubscribe", channel, 0], "UNSUBSCRIBE")
        pattern.gets(["punsubscribe", f"n*{protocol}", 0], "PUNSUBSCRIBE")
        shard.gets(["sunsubscribe", channel, 0], "SUNSUBSCRIBE", channel)


def counts():
    clients = [subscriber(daemon, "SUBSCRIBE", "counted") for daemon in (2, 3, 3)]
    others = [subscriber(2, "PSUBSCRIBE", "unused*"), subscriber(3, "SSUBSCRIBE", "shard")]
    asker = Client(1)
    asker.gets(["counted"], "PUBSUB", "CHANNELS", "count*")
    asker.gets(["counted", 3, "shard", 0], "PUBSUB", "NUMSUB", "counted", "shard")
    asker.gets(1, "PUBSUB", "NUMPAT")
    asker.gets(["shard"], "PUBSUB", "SHARDCHANNELS")
    asker.gets(["shard", 1], "PUBSUB", "SHARDNUMSUB", "shard")
    clients[0].gets("RESET", "RESET")
    clients[0].gets(None, "GET", "absent")
    eventually("after RESET", lambda: asker("PUBSUB", "NUMSUB", "counted"), ["counted", 2])
    for client in clients + others:
        client.close()
    eventually("after a close", lambda: [asker("PUBLISH", "counted", "a"), asker("PUBSUB", "NUMPAT")], [0, 0])


def order():
    def payload(i):
        return f"{i}:".ljust(MIB if i % 500 == 7 else (1, 100, 20_000, 10, 1000, 1, 1)[i % 7], "x")

    def listen(client):
        for i in range(5000):
            got = client.next()[2]
            expect("the order", (got[:10], got == payload(i)), (payload(i)[:10], True))

    with ThreadPoolExecutor() as pool:
        listeners = [pool.submit(listen, subscriber(daemon, "SUBSCRIBE", "ordered")) for daemon in DAEMONS]
        expect("the counts", set(Client(1).all([["PUBLISH", "ordered", payload(i)] for i in range(5000)])), {3})
        for listener in listeners:
            listener.result()


def atomic_messages():
    listener, client = subscriber(2, "SUBSCRIBE", "events"), Client(1)
    for keys in ([], ["event:1"], ["event:1", "event:2"]):
        client.all([["MULTI"], ["PUBLISH", "events", "discarded"], ["DISCARD"]])
        client.all([["WATCH", "event:1"], ["SET", "event:1", "changed"]])
        commands = [["MULTI"], *(["SET", key, "v"] for key in keys), ["PUBLISH", "events", "multi"], ["EXEC"]]
        expect("a watched key has changed", client.all(commands)[-1], None)
        expect("EXEC", client.all(commands)[-1], ["OK"] * len(keys) + [1])
        client.fails("TOOBIG", "EVAL", "redis.call('PUBLISH', 'events', 'undone') string.rep('x', 2^30)", len(keys), *keys)
        expect("the receivers", client("EVAL", "return redis.call('PUBLISH', 'events', 'script')", len(keys), *keys), 1)
        listener.hears("message", "events", "multi")
        listener.hears("message", "events", "script")


def idle_subscriber():
    idle, reader, publisher = subscriber(2, "SUBSCRIBE", "flood"), subscriber(2, "SUBSCRIBE", "flood"), Client(1)
    for i in range(80):
        text = str(i).ljust(MIB)
        publisher("PUBLISH", "flood", text)
        expect(f"message {i} is whole", reader.next() == ["message", "flood", text], True)
    eventually("the subscribers", lambda: publisher("PUBSUB", "NUMSUB", "flood"), ["flood", 1])
    idle.wait_for_close()
    eventually("the log", lambda: logged(2, r"closed client (\S+): too many messages"), [idle.address()])
    eventually("the count", lambda: metric(2, "torc_clients_cut_off_total"), 1)


def crowd():
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    listeners, publisher = [Client(3) for _ in range(2000)], Client(1)
    for client in listeners:
        client.send([["SUBSCRIBE", "crowd"]])
    for client in listeners:
        client.hears("subscribe", "crowd", 1)
    texts = [str(i).ljust(100_000) for i in range(10)]
    expect("the counts", publisher.all([["PUBLISH", "crowd", text] for text in texts]), [2000] * 10)
    time.sleep(2)  # the metrics are renewed once a second
    expect("less than half a message for each", metric(3, "torc_client_held_bytes") < 2000 * 50_000, True)
    for client in listeners:
        expect("all messages are whole", [client.next()[2] for _ in texts] == texts, True)


def key_events():
    subscriber(1, "SUBSCRIBE", "__keys")
    for daemon, name, channel in ((2, "SUBSCRIBE", "__keyevent@0__:expired"), (3, "PSUBSCRIBE", "__key*__:*")) * 2:
        subscriber(daemon, name, channel)
    time.sleep(0.5)
    eventually("the warnings", lambda: [len(logged(daemon, "but they are off")) for daemon in DAEMONS], [0, 1, 1])


def restarts():
    listener = subscriber(2, "SUBSCRIBE", "lasting")
    for text in ("before", "after"):
        if text == "after":
            cluster("kill", 1)
            cluster("start", 1)
        Client(1)("PUBLISH", "lasting", text)
        listener.hears("message", "lasting", text)
    cluster("kill", 2)
    cluster("start", 2)
    listener = subscriber(2, "SUBSCRIBE", "new")
    for daemon in DAEMONS:
        Client(daemon).gets(1, "PUBLISH", "new", daemon)
        listener.hears("message", "new", str(daemon))
        Client(daemon).gets(0, "PUBLISH", "lasting", "nobody")


# --- Scripts


def script_limits():
    """Each endless script would take 5 s: script_test.cc has more of them."""
    client = Client(2)
    for i, source in enumerate((
        "xpcall(function() while true do end end, function() while true do end end) return 1",
        "return #string.rep('x', 2^30)",
        "pcall(string.rep, 'x', 2^30) return 1",
        "local s = 'x' while true do s = s .. s end",
        "local t = {} for i = 1, 1e9 do t[i] = {i} end",
        "table.insert({}, -2^31 + 1, 1)",
    )):
        keys = ["limit:1", "limit:2"][:1 + i % 2]
        writes = "for _, key in ipairs(KEYS) do redis.call('SET', key, 1) end "
        client.fails("nothing is written", "EVAL", writes + source, len(keys), *keys)
        expect(f"what is written by {source}", client("EXISTS", *keys), 0)
    for source in (
        "local function f() return 1 + f() end return f()",
        "local function f() return string.gsub('a', 'a', f) end return f()",
        "return cjson.decode(('['):rep(1e5))",
        "return unpack({}, 1, 1e8)",
        "return unpack({}, -2^31, 2^31 - 1)",
    ):
        client.fails("ERR", "EVAL", source, 0)
    client.gets(1, "EVAL", "return 1", 0)
    for other in ("limit:1", "limit:2"):
        for last, start in ((["EVAL", "redis.call('SETBIT', KEYS[1], 2^30, 1) redis.pcall('GET', KEYS[1])", "1", other], "-TOOBIG"),
                            (["EVAL", "return redis.pcall('FLUSHDB')", "0"], "-ERR the scripts of torc")):
            answer = client.all([["MULTI"], ["SET", "limit:1", "1"], ["SET", other, "1"], last, ["EXEC"]])[-1]
            expect(f"the answer to EXEC after {last}", answer[:len(start)], start)
            expect("what it has written", client("EXISTS", "limit:1", "limit:2"), 0)


def costly_instructions():
    """The daemon's own time is judged, since the machine may be busy."""
    def seconds_used():
        stat = Path("/proc", Path(DIRECTORY, "n1", "torcd.pid").read_text().strip(), "stat")
        return sum(map(int, stat.read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")

    client = Client(1)
    for source in (
        "local s = ('1'):rep(1e6) for i = 1, 5000 do local n = s + 0 end",
        "local s = ('a'):rep(4e6) local t = s .. 'b' for i = 1, 15000 do local less = s < t end",
        "for i = 1, 4e5 do string.format('%.99f', 1e308) end",
        "while true do tostring(1/3) end",
        "local t = {'x'} for i = 1, 60 do t = {t, t} end return t",
    ):
        before = seconds_used()
        client("EVAL", source, 0)
        expect(f"{source} holds its daemon for less than 6 s", seconds_used() - before < 6, True)


def script_walls():
    client = Client(3)
    for name in ("package", "io", "debug", "require", "loadfile", "dofile"):
        client.fails("nonexistent global", "EVAL", f"return type({name})", 0)
    for name in ("load", "loadstring"):
        client.fails("cannot call", "EVAL", f"return {name}('return 1')", 0)
    client.gets("nil", "EVAL", "return type(rawget(os, 'execute'))", 0)
    client.fails("bytecode", "EVAL", "\x1bLuaQ\0\1\4\x08\4\x08\0", 0)
    client.fails("bytecode", "SCRIPT", "LOAD", "\x1bLuaQ\0\1\4\x08\4\x08\0")
    client("EVAL", "string.rep = nil redis.call = nil", 0)
    client.gets("aa", "EVAL", "return redis.call('ECHO', ('a'):rep(2))", 0)
    for keys in ([], ["declared"], ["declared", "declared:2"]):
        client.gets(1, "EVAL", "return redis.call('INCR', 'undeclared')", len(keys), *keys)
        client.gets(1, "DEL", "undeclared")


def loaded_scripts():
    source = "return redis.call('INCR', KEYS[1])"
    digest = hashlib.sha1(source.encode()).hexdigest()
    Client(1).gets(digest, "SCRIPT", "LOAD", source)
    for daemon in DAEMONS:
        Client(daemon).gets(daemon, "EVALSHA", digest, 1, "runs")
    cluster("down")
    cluster("up")
    for daemon in DAEMONS:
        Client(daemon).gets(3 + daemon, "EVALSHA", digest, 1, "runs")
    Client(2).gets("OK", "SCRIPT", "FLUSH")
    for client in map(Client, DAEMONS):
        eventually("after SCRIPT FLUSH", lambda client=client: client("SCRIPT", "EXISTS", digest), [0])
        client.fails("NOSCRIPT", "EVALSHA", digest, 1, "runs")


def scripts_in_transactions():
    client = Client(2)
    digest = Client(1)("SCRIPT", "LOAD", "return 'shown'")
    client.gets("return 'shown'", "SCRIPT", "SHOW", digest.upper())
    client.fails("NOSCRIPT", "SCRIPT", "SHOW", "abc")
    reads = [["SCRIPT", "SHOW", digest], ["SCRIPT", "EXISTS", digest], ["FUNCTION", "LIST"], ["EVALSHA", digest, "0"]]
    expect("reads", client.all([["MULTI"], *reads, ["EXEC"]])[-1], ["return 'shown'", [1], [], "shown"])


# --- Keys


def flush():
    client = Client(1)
    digest = client("SCRIPT", "LOAD", "return 7")
    for name in ("FLUSHDB", "FLUSHALL"):
        for i in range(100):
            client.write_each_type(f"flush:{i}:")
        client.gets("OK", "TORC.SETV", "flush:causal", "v")
        Client(2).gets("OK", name)
        client.gets([], "KEYS", "*")
        client.gets(0, "EXISTS", "flush:causal", *(f"flush:0:{kind}" for kind in WRITERS))
        for other in map(Client, DAEMONS):
            eventually("DBSIZE", lambda other=other: other("DBSIZE"), 0)
    client.gets(7, "EVALSHA", digest, 0)
    commands = [["SET", "before", "v"], ["FLUSHDB"], ["SET", "behind", "v"], ["MGET", "before", "behind"]]
    expect("a pipeline", client.all(commands), ["OK", "OK", "OK", [None, "v"]])


def random_key():
    client = Client(2)
    client.gets("OK", "SELECT", 8)
    client.gets(None, "RANDOMKEY")
    client.all([["SET", "a", "v"], ["RPUSH", "b", "v"], ["SET", "gone", "v"], ["DEL", "gone"]])
    seen = set()
    eventually("the keys", lambda: seen.add(client("RANDOMKEY")) or seen, {"a", "b"})
    client.gets(1, "DEL", "a")
    expect("in a transaction", client.all([["MULTI"], ["RANDOMKEY"], ["EXEC"]])[-1], ["b"])
    client.gets("OK", "FLUSHDB")


def keys_among_many():
    client = Client(1)
    client.gets("OK", "SELECT", 9)
    for first in range(0, 111_000, 1000):
        expect("the writes", client.all([["SET", f"user:{i:06}", "v"] for i in range(first, first + 1000)]), ["OK"] * 1000)
    client.gets(["user:001234"], "KEYS", "user:001234*")
    expect("RANDOMKEY", len({client("RANDOMKEY") for _ in range(20)}) > 15, True)
    client.gets("OK", "FLUSHDB")


def too_big():
    client = Client(2)
    for name, count, before in (("HSET", "HLEN", ["field"]), ("RPUSH", "LLEN", []), ("SADD", "SCARD", []), ("ZADD", "ZCARD", ["1"])):
        key = f"big:{name}"
        elements = [[*(word + str(i) for word in before), str(i).ljust(MIB)] for i in range(4)]
        client(name, key, *elements[0], *elements[1], *elements[2])
        client("EVAL", "return redis.call(unpack(ARGV))", 1, key, name, key, *elements[3])
        if name != "RPUSH":
            client.fails("TOOBIG", name, key, *(["1"] if name == "ZADD" else []), "n" * (4 * MIB + 1), *(["v"] if name == "HSET" else []))
        Client(3).gets(4, count, key)
        client.gets(1, "DEL", key)


def types():
    client = Client(3)
    client.write_each_type("typed:")
    for kind in WRITERS:
        expect(kind, plain(client.scan(["SCAN"], ["MATCH", "typed:*", "COUNT", "1000", "TYPE", kind]))[1], [f"typed:{kind}"])
        expect(f"MEMORY USAGE of a small {kind}", 0 < client("MEMORY", "USAGE", f"typed:{kind}") < 1000, True)
    client("RPUSH", "typed:list", "x" * 100_000)
    expect("MEMORY USAGE of a long list", 100_000 < client("MEMORY", "USAGE", "typed:list", "SAMPLES", 0) < 101_000, True)
    client.gets(None, "MEMORY", "USAGE", "absent")


def statistics():
    def read(client):
        stats, calls = client.info("stats"), client.info("commandstats").get("cmdstat_get", "calls=0")
        return [int(stats["keyspace_hits"]), int(stats["keyspace_misses"]), int(calls.split(",")[0].removeprefix("calls="))]

    for client in map(Client, DAEMONS):
        expect("INFO", (client.info("server")["arch_bits"], client.info("memory")["maxmemory_policy"]), ("64", "noeviction"))
        client("SET", "hit", "v")
        hits, misses, calls = read(client)
        client.all([["GET", "hit"]] * 3 + [["GET", "absent"]] * 2)
        eventually("hits, misses and calls", lambda client=client: read(client), [hits + 3, misses + 2, calls + 5])


def monitoring():
    for client in map(Client, DAEMONS):
        memory = client.info("memory")
        expect("the memory", int(memory["total_system_memory"]), os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"))
        expect("its use", 0 < int(memory["used_memory_rss"]) <= int(memory["used_memory_peak"]), True)
        expect("the CPU", float(client.info("cpu")["used_cpu_user"]) > 0, True)
        before = client.info("stats")
        client("ECHO", "x" * 100_000)
        client.fails("unknown command", "NOSUCH")
        for name, more in (("total_net_input_bytes", 100_000), ("total_net_output_bytes", 100_000), ("total_error_replies", 1)):
            wanted = int(before[name]) + more
            eventually(name, lambda client=client, name=name, wanted=wanted: int(client.info("stats")[name]) >= wanted, True)
        eventually("the rate", lambda client=client: int(client.info("stats")["instantaneous_ops_per_sec"]) > 0, True)


def durability():
    client = Client(1)
    expect("a majority", client.all([["SET", "k", "v"], ["WAIT", "5", "0"], ["WAITAOF", "1", "5", "0"]]), ["OK", 1, [1, 1]])
    expect("in MULTI", client.all([["MULTI"], ["SET", "k", "v"], ["WAIT", "1", "0"], ["WAITAOF", "1", "1", "0"], ["EXEC"]])[-1], ["OK", 1, [1, 1]])
    before = int(client("TIME")[0])
    expect("LASTSAVE", before - 1 <= client("LASTSAVE") <= int(client("TIME")[0]) + 1, True)
    client.fails("timeout is negative", "WAIT", 1, -1)
    client.fails("between 0 and 1", "WAITAOF", 2, 0, 0)
    client("TORC.GET", "k", "LEVEL", "one")
    client("TORC.SET", "k", "v", "LEVEL", 2)
    client.gets(1, "WAIT", 1, 0)
    for weak in (["TORC.SET", "k", "v", "LEVEL", "one"], ["TORC.DEL", "k", "LEVEL", "1"], ["TORC.CONSISTENCY", "WRITE", "sloppy"]):
        expect(f"after {weak}", Client(2).all([weak, ["WAIT", "1", "0"], ["WAITAOF", "1", "1", "0"]])[1:], [0, [1, 0]])


def refusals():
    client = Client(1)
    client.fails("torc database", "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    client.fails("'MODULE' is for modules", "MODULE", "LIST")
    client.fails("`torc export`", "MIGRATE", "host", 1, "k", 0, 1000)
    client.gets(["randomkey"], "COMMAND", "LIST", "FILTERBY", "PATTERN", "RANDOM*")
    expect("by category", {"multi", "get"} & set(client("COMMAND", "LIST", "FILTERBY", "ACLCAT", "transaction")), {"multi"})
    client.gets("OK", "CLIENT", "CAPA", "redirect")
    client.fails("out of range", "SELECT", 16)
    client.gets("OK", "SELECT", 0)


# --- Transactions


def transaction_limits():
    def set_all(keys, value):
        return str(client.all([["MULTI"], *(["SET", key, value] for key in keys), ["EXEC"]])[-1])

    client, other = Client(1), Client(2)
    keys = [f"wide:{i}" for i in range(2001)]
    expect("2,000 keys", set_all(keys[:2000], "a"), str(["OK"] * 2000))
    other.gets(["a"] * 2000 + [None], "MGET", *keys[:2001])
    other.gets(2000, "EVAL", "return #redis.call('MGET', unpack(KEYS))", 2000, *keys[:2000])
    expect("values of 1 MiB", set_all(keys[:8], "c" * MIB), str(["OK"] * 8))
    expect("65 MiB are refused", "more than 64 MiB" in set_all(keys[:65], "d" * MIB), True)
    expect("they are read whole", other.all([["MULTI"], *(["GET", key] for key in keys[:8]), ["EXEC"]])[-1] == ["c" * MIB] * 8, True)


def watch():
    client, other = Client(1), Client(3)
    keys = ["watched:string", "watched:hash", "watched:absent"]
    client.write_each_type("watched:")
    for change in (["SET", keys[0], "new"], ["HSET", keys[1], "f", "new"], ["SADD", keys[2], "v"], ["DEL", keys[2]], ["GET", keys[0]]):
        client.gets("OK", "WATCH", *keys)
        other(*change)
        got = client.all([["MULTI"], ["INCR", "watched:1"], ["INCR", "watched:2"], ["EXEC"]])[-1]
        expect(f"EXEC after {change}", got, [1, 1] if change[0] == "GET" else None)


# --- CLIENT


def client_list():
    for daemon, other in ((1, 1), (2, 2), (1, 2), (2, 3)):
        asker, named, listener = Client(daemon), Client(other), Client(other, 3)
        ids = [client("CLIENT", "ID") for client in (asker, named, listener)]
        named.all([["CLIENT", "SETNAME", "worker"], ["MULTI"], ["GET", "k"]])
        listener.all([["SUBSCRIBE", "a"], ["PSUBSCRIBE", "b*"], ["PSUBSCRIBE", "c*"], ["SSUBSCRIBE", "d"]])
        eventually("idle", lambda asker=asker, ids=ids: set(asker.clients("ID", *ids, "IDLE", 1)), set(ids[1:]))
        lines = asker.clients()
        shown = [" ".join(lines[one][name] for name in ("addr", "name", "flags", "sub", "psub", "ssub", "multi", "cmd")) for one in ids]
        expect("the fields", shown, [f"{asker.address()}  N 0 0 0 -1 client|list", f"{named.address()} worker x 0 0 0 1 get",
                                     f"{listener.address()}  P 1 2 1 -1 ssubscribe"])
        expect("idle", [int(lines[one]["idle"]) > 0 for one in ids], [False, True, True])
        for filters, places in (("TYPE pubsub", [2]), ("NOT-TYPE pubsub", [0, 1]), ("NAME worker", [1]), ("FLAGS x", [1]), ("NOT-FLAGS N", [1, 2]),
                                ("SKIPME yes", [1, 2]), (f"NOT-ID {ids[1]} {ids[2]}", [0]), ("DB 1", []), ("IP 127.0.0.1 DB 0", [0, 1, 2]),
                                ("IP 127.0.0", []), (f"ADDR {named.address()}", [1]), (f"LADDR 127.0.0.1:{BASE_PORT + 9}", [])):
            expect(filters, set(asker.clients("ID", *ids, *filters.split())), {ids[place] for place in places})
        expect("by id", set(asker.clients("ID", ids[1], ids[0], 1 << 40)), set(ids[:2]))
        expect("in a transaction", "name=worker" in asker.all([["MULTI"], ["CLIENT", "LIST"], ["EXEC"]])[-1][0], True)
    crowd = [Client(1 + i % 3) for i in range(150)]  # their lines come as parcels
    ids = {client("CLIENT", "ID") for client in crowd}
    expect("ids differ, and fit into a double", (len(ids), max(ids) < 1 << 53), (150, True))
    expect("a long list", set(asker.clients()) >= ids, True)
    for words in (["LIST", "ID"], ["LIST", "ID", "x"], ["LIST", "TYPE", "x"], ["LIST", "DB", 16], ["KILL"], ["KILL", "ID", 0],
                  ["KILL", "ID", 1, "USER"], ["KILL", "SKIPME", "x"], ["KILL", "MAXAGE", "x"], ["KILL", "x", "y"]):
        asker.fails("ERR", "CLIENT", *words)


def client_kill():
    for daemon, other in ((1, 1), (2, 2), (1, 2), (2, 3)):
        killer, by_id, by_address, listener = Client(daemon), Client(other), Client(other), subscriber(other, "SUBSCRIBE", "killed")
        own = killer("CLIENT", "ID")
        expect("in a transaction", killer.all([["MULTI"], ["CLIENT", "KILL", "TYPE", "normal"], ["EXEC"]])[-1][:10], "-EXECABORT")
        killer.gets(0, "CLIENT", "KILL", "MAXAGE", 1000)
        killer.gets(0, "CLIENT", "KILL", "ID", own)
        number = by_id("CLIENT", "ID")
        killer.gets(0, "CLIENT", "UNBLOCK", number)
        by_id.send([["BLPOP", "nothing", "0"]])
        eventually("the blocked", lambda killer=killer: list(killer.clients("FLAGS", "b")), [number])
        killer.gets(1, "CLIENT", "UNBLOCK", number)
        expect("its reply", by_id.next(), None)
        killer.gets(1, "CLIENT", "KILL", "ID", number)
        by_address.gets("PONG", "PING")
        killer.gets("OK", "CLIENT", "KILL", by_address.address())
        killer.fails("No such client", "CLIENT", "KILL", by_address.address())
        killer.gets(1, "CLIENT", "KILL", "TYPE", "pubsub")
        eventually("the subscribers", lambda killer=killer: killer("PUBSUB", "NUMSUB", "killed"), ["killed", 0])
        killer.send([["CLIENT", "KILL", "ID", str(own), "SKIPME", "no"], ["SET", "after its end", "v"]])
        expect("its own end", killer.next(), 1)
        for client in (by_id, by_address, listener, killer):
            client.wait_for_close()
        Client(daemon).gets(None, "GET", "after its end")


def client_list_under_faults():
    workers = [Client(daemon) for daemon in DAEMONS]
    ids = [worker.all([["CLIENT", "SETNAME", "faults"], ["CLIENT", "ID"]])[1] for worker in workers]
    for step, living in (("pause", ids[:2]), ("resume", ids), ("kill", ids[:2]), ("start", ids[:2])):
        cluster(step, 3)
        eventually(f"after {step}", lambda: set(workers[0].clients("NAME", "faults")), set(living))
    cluster("up")
    newcomer = Client(3)
    number = newcomer("CLIENT", "ID")
    eventually("after its start", lambda: list(workers[0].clients("ID", number, ids[2])), [number])


def monitor_of(daemon, **options):
    client = Client(daemon, **options)
    client.gets("OK", "MONITOR")
    return client


def next_line(monitor, client):
    """Of that client, behind the time and with the database in place of its address."""
    while not (match := re.fullmatch(rf"\d{{10}}\.\d{{6}} \[(\d+) {client.address()}\] (.*)", monitor.next())):
        pass
    return f"{match[1]} {match[2]}"


def monitor():
    monitors = [monitor_of(1), monitor_of(2, protocol=3)]
    for client in map(Client, DAEMONS):
        client.all([["AUTH", "default", "secret"], ["HELLO", "2", "AUTH", "default", "secret"], ["ACL", "SETUSER", "a", ">secret"],
                    ["CONFIG", "GET", "save"], ["select", "3"], ["MULTI"], ["SET", "k", 'a "\\\r\n\x01\xff'], ["DEL", "k"], ["EXEC"],
                    ["EVAL", "return 1", "0", "x" * MIB, "y"]])
        for one in monitors:
            expect("the lines", [next_line(one, client) for _ in range(5)],
                   ['3 "select" "3"', '3 "MULTI"', r'3 "SET" "k" "a \"\\\r\n\x01\xff"', '3 "DEL" "k"', '3 "EXEC"'])
            expect("a long one", bool(re.fullmatch(r'3 "EVAL" .*"x{60000,65536}\.\.\. \(\d+ more bytes\)" "\.\.\. \(1 more arguments\)"',
                                                   next_line(one, client))), True)
    listener = subscriber(3, "PSUBSCRIBE", "*")
    client.gets([], "PUBSUB", "CHANNELS")
    client.gets(1, "PUBLISH", "news", "first")
    listener.hears("pmessage", "*", "news", "first")
    expect("the monitors", len(client.clients("FLAGS", "O", "TYPE", "normal")), 2)
    monitors[0].send([["RESET"]])
    while monitors[0].next() != "RESET":
        pass
    client.gets("PONG", "PING")
    monitors[0].gets("after", "ECHO", "after")
    expect("in a transaction", client.all([["MULTI"], ["MONITOR"], ["EXEC"]])[-1][:10], "-EXECABORT")


def idle_monitor():
    idle, client = monitor_of(1), Client(2)
    number, command = next(iter(client.clients("FLAGS", "O"))), ["EVAL", "return 1", "0", "\xff" * (16 << 10)]
    for _ in range(1000):  # each line has 64 KiB
        if not client.clients("ID", number, "FLAGS", "O") and logged(1, f"closed client {idle.address()}: too many messages"):
            return
        expect("others are served", client.all([command] * 30), [1] * 30)
    expect("the monitor", "open", "closed")


# --- CLUSTER


def slot_maps(client):
    """What SLOTS, SHARDS and NODES say, each as sorted (first, last, port)."""
    def fields(flat):
        return dict(zip(flat[::2], flat[1::2], strict=True))

    slots = [(first, last, node[1]) for first, last, node, *_ in client("CLUSTER", "SLOTS")]
    shards = [(*span, fields(shard["nodes"][0])["port"])
              for shard in map(fields, client("CLUSTER", "SHARDS")) for span in fields(shard["slots"]).items()]
    lines = [line.split() for line in client("CLUSTER", "NODES").splitlines()]
    nodes = [(*map(int, span.split("-")), int(line[1].split("@")[0].split(":")[1])) for line in lines for span in line[8:]]
    return sorted(slots), sorted(shards), sorted(nodes)


def mode_of(client):
    hello = client("HELLO")
    return [hello[hello.index("mode") + 1], client.info("server")["redis_mode"], client.info("cluster")["cluster_enabled"],
            client("CONFIG", "GET", "cluster-enabled")[1]]


def slots():
    for daemon in DAEMONS:
        standalone, client = Client(daemon), Client(daemon, ports=CLUSTER_PORTS)
        expect("at the first port", mode_of(standalone), ["standalone", "standalone", "0", "no"])
        standalone.gets("-ERR This instance has cluster support disabled", "CLUSTER", "SLOTS")
        client.gets("RESET", "RESET")
        expect("at the second", mode_of(client), ["cluster", "cluster", "1", "yes"])
        expect("SLOTS, SHARDS and NODES", slot_maps(client), ([(0, 16383, CLUSTER_PORTS + daemon - 1)],) * 3)
    for key, slot in (("123456789", 0x31C3), ("somekey", 11058), ("foo{hash_tag}", 2515), ("bar{hash_tag}", 2515), ("", 0)):
        client.gets(slot, "CLUSTER", "KEYSLOT", key)
    client.gets(client("CLUSTER", "KEYSLOT", "{bar"), "CLUSTER", "KEYSLOT", "foo{{bar}}zap")


# --- Rights


def rights_on_clients():
    stranger, app, other, admin = Client(2), Client(2, user="app"), Client(3, user="app"), Client(1, user="everyone")
    stranger.fails("NOAUTH", "CLIENT", "LIST")
    expect("a user sees its own", {line["addr"] for line in app.clients().values()}, {app.address(), other.address()})
    expect("... also by id", app.clients("ID", admin("CLIENT", "ID")), {})
    expect("an admin sees all", {line["user"] for line in admin.clients().values()}, {"default", "app", "everyone"})
    app.fails("NOPERM", "CLIENT", "KILL", other.address())
    for name in ("app", "reader", "operator"):
        Client(2, user=name).fails("NOPERM", "MONITOR")
    watcher = monitor_of(2, user="everyone")
    stranger.all([["ECHO", "a stranger"], ["AUTH", "reader", "secret"], ["SET", "refused", "v"], ["ECHO", "first"]])
    expect("a monitor", next_line(watcher, stranger), '0 "ECHO" "first"')
    eventually("its connections", lambda: len(admin.clients("USER", "app")), 2)
    admin.gets(2, "CLIENT", "KILL", "USER", "app")


def audit():
    admin, reader = Client(3, user="everyone"), Client(3, user="reader")
    reader.fails("NOPERM", "FLUSHALL")
    questions = ["TORC.MIGRATION", "TORC.AUTOPILOT", "TORC.BACKUP", "CLIENT LIST", "SCRIPT EXISTS a", "SET k v"]
    changes = ["FLUSHALL", "flushdb ASYNC", "SCRIPT FLUSH", "CLIENT KILL USER none", "TORC.TAG n1 a=b", "TORC.MIGRATION RESUME",
               "TORC.AUTOPILOT RESUME", "TORC.BACKUP CREATE b", "TORC.BACKUP DELETE b", "TORC.REPAIR PARTITION 1", "TORC.ABORT",
               "TORC.PLAN REMOVE n9", "TORC.COMMIT 1", "TORC.ACCEPTLOSS n\n9"]
    for words in questions + changes:
        admin(*words.split(" "))
    wanted = [("everyone", admin.address(), words.replace("\n", "\\x0a")) for words in changes]
    eventually("the log", lambda: logged(3, r"user (\S+) at (\S+) asks for: (.*)"), wanted)


def rights_on_keys():
    reader, writer, app, everyone = (Client(2, user=name) for name in ("reader", "writer", "app", "everyone"))
    call = "return redis.call(unpack(ARGV))"
    for prefix in ("app:", "other:"):
        everyone.write_each_type(prefix)
    reader.gets("v", "EVAL", call, 1, "app:string", "GET", "app:string")
    reader.fails("NOPERM", "EVAL", call, 1, "app:string", "SET", "app:string", "w")
    writer.gets("OK", "EVAL", call, 1, "app:new", "SET", "app:new", "w")
    for words in (["GET", "app:string"], ["HGETALL", "app:hash"], ["SET", "app:string", "w", "GET"]):
        writer.fails("NOPERM", "EVAL", call, 1, words[1], *words)
    for words in (["LPOP", "app:list"], ["SPOP", "app:set"], ["ZPOPMIN", "app:zset"], ["RPOPLPUSH", "app:list", "app:to"]):
        for client in (reader, writer):
            client.fails("NOPERM", *words)
            client.fails("NOPERM", "EVAL", call, len(words) - 1, *words[1:], *words)
    app.fails("NOPERM", "EVAL", call, 1, "other:string", "GET", "other:string")
    app.fails("NOPERM", "EVAL", call, 1, "app:string", "GET", "other:string")
    for words in (["LPOP", "other:list"], ["RENAME", "app:string", "other:new"], ["SUNIONSTORE", "app:to", "other:set"]):
        app.fails("NOPERM", *words)
    app.gets(["v"] * 3, "EVAL", "return {redis.call('GET', KEYS[1]), redis.call('LPOP', KEYS[2]), redis.call('SPOP', KEYS[3])}",
             3, "app:string", "app:list", "app:set")
    for words in (["FLUSHDB"], ["FLUSHALL"], ["SCRIPT", "FLUSH"]):
        reader.fails("NOPERM", *words)
        app.fails("NOPERM", *words)
    for user in (app, writer):
        user.fails("NOPERM", "SCRIPT", "LIST")
        user.fails("NOPERM", "SCRIPT", "SHOW", "abc")
    expect("RANDOMKEY", {app("RANDOMKEY")[:4] for _ in range(5)}, {"app:"})
    writer.fails("NOPERM", "RANDOMKEY")
    everyone.gets("v", "GET", "other:string")
    writer.gets("OK", "SCRIPT", "FLUSH")
    writer.gets("OK", "FLUSHDB")
    everyone.gets([], "KEYS", "*")


def rights_on_channels():
    reader, writer, app, listener = (Client(1, user=name) for name in ("reader", "writer", "app", "app"))
    far, publish = Client(2, user="app"), "return redis.call('PUBLISH', ARGV[1], 'refused')"
    for client in (listener, far):
        client.gets(["psubscribe", "*", 1], "PSUBSCRIBE", "*")
    for client, channel in ((reader, "app:news"), (app, "other:news")):
        client.fails("NOPERM", "PUBLISH", channel, "refused")
        client.fails("NOPERM", "SPUBLISH", channel, "refused")
        client.fails("NOPERM", "EVAL", publish, 0, channel)
    writer.fails("NOPERM", "SUBSCRIBE", "app:news")
    writer.fails("NOPERM", "PSUBSCRIBE", "*")
    app.fails("NOPERM", "SUBSCRIBE", "app:news", "other:news")
    app.fails("NOPERM", "SSUBSCRIBE", "other:news")
    reader.gets(["subscribe", "other:news", 1], "SUBSCRIBE", "other:news")
    app.gets([], "PUBSUB", "CHANNELS")
    writer.all([["PUBLISH", "other:news", "a"], ["PUBLISH", "app:news", "b"]])
    reader.hears("message", "other:news", "a")
    for client in (listener, far):
        client.hears("pmessage", "*", "app:news", "b")


globals()[CASE]()
