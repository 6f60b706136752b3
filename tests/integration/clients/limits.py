"""The cases of limits_test: limits.py CASE PORT PID LIMIT_MIB, or --list-quick, or --list-all."""

import os
import re
import resource
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from chaos_lib.resp import Connection, ReplyError, encode

MIB = 1 << 20
CLIENTS = 10
# Of the daemon, for one refusal. A script alone may take 5 s.
CPU_SECONDS_MAX = 15
# Lua that sets `v` to 1 MiB. In two steps it is quick.
ONE_MIB = "local v = ('x'):rep(1024):rep(1024) "

CASES = {}
QUICK = []


def case(function):
    CASES[function.__name__] = function
    return function


def quick(function):
    QUICK.append(function.__name__)
    return case(function)


class Daemon:
    """Sends commands, and watches what they cost the daemon."""

    def __init__(self, port, pid, limit_mib):
        self.address = ("127.0.0.1", port)
        self.process = Path(f"/proc/{pid}")
        self.limit_mib = limit_mib
        self.failures = 0

    def connect(self):
        return Connection(self.address, 600)

    def ask(self, commands):
        """The last reply, or the first error."""
        with self.connect() as connection:
            replies = connection.pipeline(commands)
        return next((reply for reply in replies if isinstance(reply, ReplyError)), replies[-1])

    def prepare(self, *commands):
        for words in commands:
            reply = self.ask([words])
            if isinstance(reply, ReplyError):
                raise SystemExit(f"{str(words)[:200]}: {reply}")

    def refuses(self, what, *commands, word="TOOBIG"):
        began = self._cpu_seconds()
        reply = self.ask(commands)
        is_quick = self._cpu_seconds() - began < CPU_SECONDS_MAX
        self.judge(what, began, is_quick and isinstance(reply, ReplyError) and reply.word == word, reply)

    def closes(self, what, data):
        """The daemon refuses a command by its announced size, or by its first part."""
        began = self._cpu_seconds()
        with self.connect() as connection:
            try:
                connection.send(data)
                while not (replies := connection.receive()):
                    pass
                reply = replies[-1]
            except ConnectionError as error:
                reply = error
        self.judge(what, began, isinstance(reply, (ReplyError, ConnectionError)), reply)

    def serves(self, what, commands_of, clients=CLIENTS, refusals_max=0):
        """Each client sends the commands for its number, all at once."""
        def error_of(i):
            reply = self.ask(commands_of(i))
            return reply if isinstance(reply, ReplyError) else None

        began = self._cpu_seconds()
        with ThreadPoolExecutor(clients) as pool:
            errors = [error for error in pool.map(error_of, range(clients)) if error]
        # On a busy machine the last ones can reach their deadline while they wait for memory.
        refusals = [error for error in errors if "nothing has happened" not in str(error)]
        is_served = len(errors) < clients and len(refusals) <= refusals_max
        self.judge(f"{clients} clients: {what}", began, is_served, f"{len(errors)} errors {errors[:1]}")

    def crowd(self, what, commands):
        """Each command has a connection of its own, and all are sent before a reply is read."""
        began = self._cpu_seconds()
        connections = [self.connect() for _ in commands]
        for connection, words in zip(connections, commands, strict=True):
            connection.send(encode(*words))
        errors = []
        for connection in connections:
            with connection:
                while not (replies := connection.receive()):
                    pass
            errors += [reply for reply in replies if isinstance(reply, ReplyError)]
        self.judge(f"{len(commands)} clients: {what}", began, len(errors) < len(commands), f"{len(errors)} errors {errors[:1]}")

    def judge(self, what, began, is_right, reply):
        peak_mib = int(re.search(r"VmHWM:\s*(\d+)", (self.process / "status").read_text())[1]) // 1024
        (self.process / "clear_refs").write_text("5")  # the peak begins anew
        is_right = is_right and peak_mib <= self.limit_mib
        self.failures += not is_right
        print(f"{'ok' if is_right else 'FAILED'}: {what}: {peak_mib} MiB, {self._cpu_seconds() - began:.1f} s of CPU: {str(reply)[:90]}")

    def _cpu_seconds(self):
        fields = (self.process / "stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def script(source, *keys):
    return ("EVAL", source, len(keys), *keys)


def transaction(commands):
    return [("MULTI",), *commands, ("EXEC",)]


def pushes(key, mib):
    return script(f"{ONE_MIB} for i = 1, {mib} do redis.call('RPUSH', KEYS[1], v) end", key)


def string_of(key, mib):
    return script(f"{ONE_MIB} redis.call('SET', KEYS[1], v:rep({mib}))", key)


def add_members(daemon, command, key, count, padding=0):
    """Members that are numbers, with so many more bytes. `command` is Lua for the words of one in `words`."""
    per_script = min(count, 250_000, 32 * MIB // (padding + 1))
    for first in range(0, count, per_script):
        daemon.prepare(script(f"""
            local pad, words = ('x'):rep({padding}), {{}}
            for i = {first + 1}, {min(first + per_script, count)} do
              if '{command}' == 'ZADD' then words[#words + 1] = i end
              if '{command}' == 'GEOADD' then words[#words + 1] = i / 1e7 words[#words + 1] = 0 end
              words[#words + 1] = i .. pad
              if #words >= 3000 or #words * #pad > 2^22 then redis.call('{command}', KEYS[1], unpack(words)) words = {{}} end
            end
            if #words > 0 then redis.call('{command}', KEYS[1], unpack(words)) end""", key))


# ---- Short inputs that ask for far too much


@quick
def lua_amplifies(daemon):
    many = ONE_MIB + "local t = {} for i = 1, 12800 do t[i] = v end "
    for source in (
        "local v = string.rep('x', 2^20) local t = {} for i = 1, 1500 do t[i] = v end return #cjson.encode(t)",
        many + "return #cjson.encode(t)",
        many + "return #cmsgpack.pack(t)",
        many + "return #table.concat(t)",
        many + "return t",
        many + "return redis.call('RPUSH', KEYS[1], unpack(t, 1, 7000))",
        many + "return #string.format(('%s'):rep(7000), unpack(t, 1, 7000))",
        many + "return #struct.pack(('c0'):rep(7000), unpack(t, 1, 7000))",
        ONE_MIB + "return #v:rep(12800)",
        ONE_MIB + "return #v:gsub('x', v)",
        ONE_MIB + "for i = 1, 1600 do redis.call('PUBLISH', 'c', v) end",
    ):
        daemon.refuses(source[-60:], script(source, "k"))


@quick
def commands_amplify(daemon):
    daemon.prepare(string_of("string", 8), script(ONE_MIB + "redis.call('SADD', KEYS[1], v)", "set"),
                   ("RPUSH", "list", *["ring"] * 1000), ("SETBIT", "sparse", 2**32 - 1, 1))
    daemon.refuses("a string", ("SETRANGE", "k", 50 << 30, "x"), word="ERR")
    daemon.refuses("a read of a string", ("GET", "sparse"))
    daemon.refuses("BITOP", ("BITOP", "NOT", "k", "sparse"))
    daemon.refuses("LCS", ("LCS", "string", "string"))
    daemon.refuses("a long reply", ("SRANDMEMBER", "set", -12800))
    daemon.refuses("a reply of many elements", ("SRANDMEMBER", "set", -10**9))
    daemon.refuses("a sorted reply", ("SORT", "list", "BY", "nosort", "GET", "st*"))
    daemon.refuses("a sorted list", ("SORT", "list", "BY", "nosort", "GET", "st*", "STORE", "k"))
    daemon.refuses("what a transaction returns", *transaction([("GET", "string")] * 200))
    daemon.refuses("what it writes", *transaction([("COPY", "string", f"copy:{i}") for i in range(800)]))
    daemon.refuses("copies in another database", script("for i = 1, 3200 do redis.call('COPY', KEYS[1], i, 'DB', 1) end", "string"))
    daemon.refuses("the values of a script", pushes("k", 25600))
    daemon.closes("an argument", b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1677721600\r\n")
    daemon.closes("the number of arguments", b"*100000000\r\n")
    daemon.refuses("a key", ("GET", "k" * 6_553_600))
    daemon.refuses("a channel", ("SUBSCRIBE", "c" * 102_400))
    daemon.refuses("a group", ("XGROUP", "CREATE", "s", "g" * 102_400, "$", "MKSTREAM"))
    daemon.refuses("a command that blocks", ("BLPOP", *["k" * 1000] * 6500, 1))
    daemon.refuses("the text of a script", script(" " * (15 * MIB)))


@case
def scripts_run_away(daemon):
    daemon.refuses("time", script("while true do end"))
    daemon.refuses("tables", script("local t = {} for i = 1, 1e9 do t[i] = {} end"))
    daemon.refuses("tables as JSON", script("local t = {1.5} for i = 1, 40 do t = {t, t} end return #cjson.encode(t)"))
    daemon.refuses("tables from JSON", script("return #cjson.decode('[' .. ('{},'):rep(1e3):rep(1e4) .. '0]')"))
    daemon.refuses("tables as a reply", script("local t = {1} for i = 1, 40 do t = {t, t} end return t"))
    daemon.refuses("keys", script("for i = 1, 1e7 do redis.call('SET', i, i) end"))
    daemon.refuses("names of keys", script("local name = ('k'):rep(6e4) for i = 1, 1e5 do redis.call('GET', name .. i) end"))
    daemon.refuses("strings", script(ONE_MIB + "for i = 1, 25600 do redis.call('SET', i, v) end"))
    daemon.refuses("a paged string", script(ONE_MIB + "for i = 0, 510 do redis.call('SETRANGE', KEYS[1], i * 2^20, v) end", "k"))
    daemon.refuses("small elements", script("local t = {} for i = 1, 5000 do t[i] = i end while true do redis.call('RPUSH', KEYS[1], unpack(t)) end", "k"))
    daemon.refuses("a library", ("FUNCTION", "LOAD", "#!lua name=l\nlocal s = 'x' while true do s = s .. s end"))
    daemon.refuses("what MULTI queues", *transaction([("SET", "k", "v")] * 200_000))


@case
def commands_go_through_too_much(daemon):
    add_members(daemon, "SADD", "set", 2_100_000)
    daemon.refuses("a union", ("SUNIONSTORE", "k", *["set"] * 100))
    daemon.refuses("a sort", ("SORT", "set", "ALPHA", "STORE", "k"))
    daemon.refuses("a transaction", *transaction([("SINTERCARD", 2, "set", "set")] * 500))
    daemon.prepare(*[pushes("list", 200)] * 3)
    daemon.refuses("a listing", ("LRANGE", "list", 0, -1))
    daemon.refuses("a search", ("LPOS", "list", "none"))
    daemon.refuses("a dump", ("DUMP", "list"))
    daemon.refuses("a script", script("for i = 0, 599 do redis.call('LINDEX', KEYS[1], i) end", "list"))
    daemon.prepare(*[string_of(f"string:{i}", 16) for i in range(40)])
    daemon.refuses("the values of a transaction", *transaction([("STRLEN", f"string:{i}") for i in range(40)]))
    daemon.refuses("undeclared ones", script("for i = 0, 39 do redis.call('STRLEN', 'string:' .. i) end"))


# ---- Ten clients just below a limit


@quick
def scripts_push(daemon):
    daemon.serves("240 MiB of new values", lambda i: [pushes(f"list:{i}", 240)], CLIENTS if os.environ.get("TORC_LONG") == "1" else 3)


@case
def scripts_hold(daemon):
    turns = " for i = 1, 1e7 do end "
    hoard = ONE_MIB + "local t = {} for i = 1, 110 do t[i] = v .. i end "
    many = ONE_MIB + "local t = {} for i = 1, 100 do t[i] = v end "
    daemon.serves("memory in Lua", lambda _: [script(hoard + turns)])
    daemon.serves("JSON", lambda _: [script(many + "local json = cjson.encode(t)" + turns)])
    daemon.serves("arguments", lambda i: [script(many + "redis.pcall('ECHO', unpack(t, 1, 31))" + turns)])
    daemon.serves("replies", lambda _: [script(many + "return {unpack(t, 1, 15)}")])
    daemon.serves("messages", lambda _: [script(ONE_MIB + "for i = 1, 15 do redis.call('PUBLISH', 'c', v) end" + turns)])
    daemon.serves("keys", lambda i: [script(f"for i = 1, 95000 do redis.call('SET', '{i}:' .. i, i) end")])
    daemon.serves("names", lambda i: [script(f"local name = ('{i}'):rep(6e4) for i = 1, 500 do redis.call('SET', name .. i, i) end")])
    daemon.serves("libraries", lambda i: [("FUNCTION", "LOAD", f"#!lua name=l{i}\nlocal s = 'x' for i = 1, 25 do s = s .. s end "
                                                               f"redis.register_function('f{i}', function() end)")])


@case
def strings(daemon):
    def keys(i):
        return [f"string:{i}:{j}" for j in range(4)]

    value = b"x" * (16 * MIB - 1024)
    daemon.serves("SET", lambda i: [("SET", keys(i)[0], value)])
    daemon.serves("GET", lambda i: [("GET", keys(i)[0])])
    daemon.serves("a script that sets one", lambda i: [string_of(keys(i)[0], 15)])
    daemon.serves("copies", lambda i: transaction([("COPY", keys(i)[0], key) for key in keys(i)[1:]]))
    daemon.serves("a transaction that reads", lambda i: transaction([("STRLEN", key) for key in keys(i)]))
    daemon.serves("a script that reads", lambda i: [script(f"for j = 0, 3 do redis.call('STRLEN', 'string:{i}:' .. j) end")])
    daemon.serves("... and writes", lambda i: [script(ONE_MIB + "v = v:rep(15) for j = 1, 4 do redis.call('SET', KEYS[j], v) end", *keys(i))])
    daemon.serves("what MULTI queues", lambda i: transaction([("SET", key, value[:15 * MIB]) for key in keys(i)]))
    daemon.serves("APPEND", lambda i: [("APPEND", keys(i)[0], "x")])
    daemon.prepare(("SETBIT", "sparse", 8 * 32 * MIB - 1, 1), ("SET", "short", "ab" * 5700))
    daemon.serves("BITOP", lambda i: [("BITOP", "NOT", f"bits:{i}", "sparse")])
    daemon.serves("LCS", lambda _: [("LCS", "short", "short")])


@case
def large_elements(daemon):
    daemon.prepare(pushes("long", 250), pushes("list", 120), string_of("string", 1), ("RPUSH", "names", *["ring"] * 60))
    add_members(daemon, "SADD", "set", 120, MIB)
    daemon.serves("a search", lambda _: [("LPOS", "long", "none")])
    daemon.serves("a script that reads", lambda _: [script("for i = 0, 249 do redis.call('LINDEX', KEYS[1], i) end", "long")])
    daemon.serves("a listing", lambda _: [("LRANGE", "list", 0, -1)])
    daemon.serves("a dump", lambda _: [("DUMP", "list")])
    daemon.serves("a copy", lambda i: [("COPY", "list", f"copy:{i}")])
    daemon.serves("a new set", lambda i: [("SUNIONSTORE", f"union:{i}", "set")])
    daemon.serves("a sorted list", lambda i: [("SORT", "names", "BY", "nosort", "GET", "st*", "STORE", f"sorted:{i}")])
    daemon.serves("an element", lambda i: [("HSET", f"hash:{i}", "field", b"x" * (16 * MIB - 2048))])
    daemon.serves("a listing and a script", lambda i: [pushes(f"new:{i}", 240) if i % 2 else ("LRANGE", "list", 0, -1)])


@case
def small_elements(daemon):
    add_members(daemon, "SADD", "set", 1_950_000, 40)
    add_members(daemon, "ZADD", "sorted", 1_950_000)
    daemon.serves("a listing", lambda _: [("SMEMBERS", "set")])
    daemon.serves("a new set", lambda i: [("SUNIONSTORE", f"union:{i}", "set")])
    daemon.serves("a new sorted set", lambda i: [("ZUNIONSTORE", f"union:{i}", 1, "sorted")])
    daemon.serves("a sort", lambda i: [("SORT", "sorted", "STORE", f"union:{i}")])
    daemon.serves("a geo search", lambda _: [("GEOSEARCH", "sorted", "FROMMEMBER", 1, "BYRADIUS", 1000, "km", "ASC", "COUNT", 10)])
    daemon.serves("a removal", lambda i: [("LTRIM", f"union:{i}", 0, 1_000_000)])


@case
def connections(daemon):
    for first in range(0, 750, 250):
        daemon.prepare(script(f"local name = ('k'):rep(6e4) for i = {first}, {first + 249} do redis.call('SET', name .. i, 1) end"))
    # The calls that run at one time share the limit.
    daemon.serves("KEYS", lambda _: [("KEYS", "*")], refusals_max=CLIENTS - 1)
    daemon.serves("commands in MULTI", lambda i: transaction([("INCR", f"count:{i}")] * 99_000))
    daemon.serves("the texts of scripts", lambda i: [script(f"return {i}" + " " * (MIB - 100))])
    subscribers = [daemon.connect() for _ in range(CLIENTS)]
    for i, subscriber in enumerate(subscribers):
        subscriber.send(encode("SUBSCRIBE", f"channel:{i}"))
        subscriber.receive()
    daemon.serves("unread messages", lambda i: [("PUBLISH", f"channel:{i}", b"x" * MIB)] * 60)


# ---- Limits that many clients share


@quick
def small_scripts(daemon):
    value = "local v = ('x'):rep(1024):rep(480) "
    for command in ("SET", "RPUSH"):
        source = value + f"for i = 1, 2 do redis.call('{command}', KEYS[i], v) end"
        daemon.crowd(f"{command} of 1 MB", [script(source, f"{command}:a{i}", f"{command}:b{i}") for i in range(1500)])


@case
def waiting_clients(daemon):
    daemon.refuses("channels", *[("SUBSCRIBE", f"{i:1000}") for i in range(200_000)])
    daemon.refuses("patterns", *[("PSUBSCRIBE", f"{i}*") for i in range(400_000)])
    daemon.prepare(("SET", "a" * 60_000, 1))
    daemon.refuses("pattern matching", ("KEYS", "*" + "a" * 30_000 + "b*"))
    daemon.crowd("blocked commands", [("BLPOP", *[f"{i}:{j:1000}" for j in range(60)], 2) for i in range(3000)])
    named = [daemon.connect() for _ in range(3000)]
    for connection in named:
        connection.command("CLIENT", "SETNAME", "n" * 60_000)
    daemon.serves("CLIENT LIST", lambda _: [("CLIENT", "LIST"), ("PING",)])


def main():
    if sys.argv[1].startswith("--list"):
        print(*(QUICK if sys.argv[1] == "--list-quick" else CASES))
        return
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    daemon = Daemon(*map(int, sys.argv[2:]))
    CASES[sys.argv[1]](daemon)
    sys.exit(1 if daemon.failures else 0)


main()
