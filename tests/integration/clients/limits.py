"""The cases of limits_test: limits.py CASE PORT PID LIMIT_MIB, or --list-quick, or --list-all.

These cases try the limits of docs/COMMANDS.md, in the order of its table. Where the input or the stored data has to be
as large as what it asks for, a case goes less than a hundred times beyond the limit.

limit                       far beyond it                   ten clients just below it
a key                       commands_amplify                words
a string                    commands_amplify                strings
what is sent or read of it  commands_amplify                strings
BITOP                       commands_amplify                strings
an element                  commands_amplify                large_elements
what a command goes through commands_go_through_too_much    large_elements, small_elements
a listing                   commands_go_through_too_much    large_elements, small_elements
what a command holds        commands_go_through_too_much    large_elements, small_elements
changes in collections      commands_amplify                scripts_push
names of channels, groups   commands_amplify                words
blocked commands            waiting_clients                 waiting_clients (1)
arguments                   commands_amplify                words
... of one that blocks      commands_amplify                words
the text of a script        commands_amplify                connections
a run of a script (2)       lua_amplifies, scripts_run_away scripts_hold, scripts_push
the memory of a run         scripts_run_away                scripts_push
compiling and loading       scripts_run_away                scripts_hold
the keys of a transaction   scripts_run_away                scripts_hold
what MULTI queues           scripts_run_away                connections, strings
what it goes through        commands_go_through_too_much    small_elements
its values                  commands_amplify                strings
subscriptions               waiting_clients                 waiting_clients
commands sent ahead         unread_replies                  unread_replies (3)
unread messages             unread_replies                  connections
LCS                         commands_amplify                strings
a geo search                geo_search                      geo_search
pattern matching (4)        patterns                        patterns
KEYS                        connections                     connections
CLIENT LIST                 (5)                             waiting_clients

(1) A client blocks with one command of 64 KiB at most, so it takes hundreds to come near this limit.
(2) Its times take no memory, and no input stays just below them on every machine. The 30 s of waiting need several
    daemons, so tests/scenarios/long_run_test.cc has them.
(3) The clients share this limit when memory is short, so together they stay just below it.
(4) The key patterns of a user take no memory beside the keys. tests/daemon/resp/users_test.cc has their limit.
(5) The 10,000 clients of one daemon cannot reach this limit, since their names have at most 256 bytes.
"""

import os
import re
import resource
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

from chaos_lib.resp import Connection, ReplyError, encode

MIB = 1 << 20
CLIENTS = 10
# Of the daemon, for one refusal. A script alone may take 5 s.
CPU_SECONDS_MAX = 15
# The errors of a command that has reached its deadline and changed nothing, as can happen on a busy machine.
BUSY = "^LOADING |nothing has happened"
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


def error_in(replies):
    """The first error, also among the replies of an EXEC."""
    own = replies[-1] if isinstance(replies[-1], list) else []
    return next((reply for reply in [*replies, *own] if isinstance(reply, ReplyError)), None)


def next_replies(connection):
    while not (replies := connection.receive()):
        pass
    return replies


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
        """The first error, or else the last reply."""
        with self.connect() as connection:
            replies = connection.pipeline(commands)
        return error_in(replies) or replies[-1]

    def prepare(self, *commands):
        for words in commands:
            reply = self.ask([words])
            if isinstance(reply, ReplyError):
                raise SystemExit(f"{str(words)[:200]}: {reply}")

    def refuses(self, what, *commands, word="TOOBIG"):
        began = self.cpu_seconds()
        reply = self.ask(commands)
        is_quick = self.cpu_seconds() - began < CPU_SECONDS_MAX
        self.judge(what, began, is_quick and isinstance(reply, ReplyError) and reply.word == word, reply)

    def closes(self, what, data):
        """The daemon refuses a command by its announced size, or by its first part."""
        began = self.cpu_seconds()
        with self.connect() as connection:
            try:
                connection.send(data)
                reply = next_replies(connection)[-1]
            except ConnectionError as error:
                reply = error
        self.judge(what, began, isinstance(reply, (ReplyError, ConnectionError)), reply)

    def serves(self, what, commands_of, clients=CLIENTS, busy=BUSY):
        """Each client sends the commands for its number, all at once, and each has to be served.

        On a loaded machine the last ones can reach their deadline while they wait for memory. Those whose error
        matches `busy` try again, as long as each round serves somebody.
        """
        began = self.cpu_seconds()
        waiting, rounds = list(range(clients)), 0
        while True:
            # The connections stay until all are answered, and so does what the daemon holds for them.
            with ExitStack() as stack, ThreadPoolExecutor(clients) as pool:
                connections = [stack.enter_context(self.connect()) for _ in waiting]
                replies = pool.map(lambda connection, i: error_in(connection.pipeline(commands_of(i))), connections, waiting)
                errors = {i: error for i, error in zip(waiting, replies, strict=True) if error}
            rounds += 1
            if len(errors) in (0, len(waiting)) or any(not re.search(busy, str(error)) for error in errors.values()):
                break
            waiting = list(errors)
        self.judge(f"{clients} clients: {what}", began, not errors, next(iter(errors.values()), f"all served, rounds: {rounds}"))

    def crowd(self, what, commands, refusal=BUSY, refusals=None):
        """Each command has a connection of its own, and all are sent before a reply is read.

        Some have to be served. The number of the others has to be in `refusals`, and their errors have to match `refusal`.
        """
        began = self.cpu_seconds()
        connections = [self.connect() for _ in commands]
        for connection, words in zip(connections, commands, strict=True):
            connection.send(encode(*words))
        errors = []
        for connection in connections:
            with connection:
                errors += [reply for reply in next_replies(connection) if isinstance(reply, ReplyError)]
        others = [error for error in errors if not re.search(refusal, str(error))]
        is_right = not others and len(errors) in (refusals or range(len(commands)))
        self.judge(f"{len(commands)} clients: {what}", began, is_right, f"{len(errors)} errors {(others or errors)[:1]}")

    def judge(self, what, began, is_right, reply):
        peak_mib = int(re.search(r"VmHWM:\s*(\d+)", (self.process / "status").read_text())[1]) // 1024
        (self.process / "clear_refs").write_text("5")  # the peak begins anew
        is_right = is_right and peak_mib <= self.limit_mib
        self.failures += not is_right
        print(f"{'ok' if is_right else 'FAILED'}: {what}: {peak_mib} MiB, {self.cpu_seconds() - began:.1f} s of CPU: {str(reply)[:90]}",
              flush=True)

    def cpu_seconds(self):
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


def announcement(*words, size):
    """The start of a command whose last argument has that size."""
    return b"*%d\r\n" % (len(words) + 1) + encode(*words).split(b"\r\n", 1)[1] + b"$%d\r\n" % size


def add_members(daemon, command, key, count, padding=0, present=0):
    """Adds members by SADD or ZADD until there are `count`. They are numbers, with so many more bytes."""
    per_script = min(count, 250_000, 32 * MIB // (padding + 1))
    for first in range(present, count, per_script):
        daemon.prepare(script(f"""
            local pad, words = ('x'):rep({padding}), {{}}
            for i = {first + 1}, {min(first + per_script, count)} do
              if '{command}' == 'ZADD' then words[#words + 1] = i end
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
    for words in (("SET", "k"), ("SET", "k", "v", "IFEQ"), ("PUBLISH", "c"), ("RPUSH", "k"), ("EVAL", "return 1", 0)):
        daemon.closes(f"the last argument of {words}", announcement(*words, size=1600 * MIB))
    for words in ("'RPUSH', KEYS[1], v", "'SADD', KEYS[1], v", "'XADD', KEYS[1], '*', 'f', v"):
        daemon.refuses(f"an element: {words}", script(f"{ONE_MIB} v = v:rep(30) redis.call({words})", "k"))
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
    daemon.refuses("the time of a library", ("FUNCTION", "LOAD", "#!lua name=l\nfor i = 1, 2.5e9 do end"))
    daemon.refuses("what MULTI queues", *transaction([("SET", "k", "v")] * 200_000))


@case
def commands_go_through_too_much(daemon):
    add_members(daemon, "SADD", "set", 2_100_000)
    daemon.refuses("a union", ("SUNIONSTORE", "k", *["set"] * 100))
    daemon.refuses("a sort", ("SORT", "set", "ALPHA", "STORE", "k"))
    daemon.prepare(script("local t = {} for i = 1, 5000 do t[i] = i end for i = 1, 200 do redis.call('RPUSH', KEYS[1], unpack(t)) end", "million"))
    daemon.refuses("a transaction", *transaction([("LPOS", "million", "none")] * 1000))
    daemon.prepare(*[pushes("list", 200)] * 3)
    daemon.refuses("a listing", ("LRANGE", "list", 0, -1))
    daemon.refuses("a listing in a script", script("return #redis.call('LRANGE', KEYS[1], 0, 199)", "list"))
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
    daemon.serves("the instructions of a library", lambda i: [("FUNCTION", "LOAD", "REPLACE", "#!lua name=slow\nfor i = 1, 2e7 do end "
                                                                                             f"redis.register_function('g{i}', function() end)")])


@quick
def words(daemon):
    name, mib = "n" * 1023, b"x" * (MIB - 1024)
    daemon.serves("a key", lambda i: [("SET", str(i) * 65_535, 1), ("GET", str(i) * 65_535)])
    daemon.serves("a channel", lambda i: [("SUBSCRIBE", f"{name}{i}"), ("PSUBSCRIBE", f"{name}{i}")])
    daemon.serves("a group", lambda i: [("XGROUP", "CREATE", f"s{i}", name, "$", "MKSTREAM"), ("XGROUP", "CREATECONSUMER", f"s{i}", name, name)])
    daemon.serves("a command that blocks", lambda i: [("BLPOP", *[f"{i}:{j:1000}" for j in range(64)], 0.1)])
    daemon.serves("the arguments of a script", lambda _: [(*script("return #ARGV"), *[mib] * 16)])
    daemon.serves("those of a command", lambda i: [("RPUSH", f"list:{i}", *[mib] * 16)])


@case
def strings(daemon):
    def keys(i):
        return [f"string:{i}:{j}" for j in range(4)]

    value = b"x" * (16 * MIB - 1024)
    daemon.serves("SET", lambda i: [("SET", keys(i)[0], value)])
    daemon.serves("GET", lambda i: [("GET", keys(i)[0])])
    daemon.serves("a message", lambda _: [("PUBLISH", "c", value)])
    daemon.serves("a transaction that returns one", lambda i: transaction([("GET", keys(i)[0]), ("GET", "none")]))
    half = value[:8 * MIB - 1024]
    daemon.serves("IFEQ", lambda i: [("SET", keys(i)[0], half), ("SET", keys(i)[0], half, "IFEQ", half)])
    daemon.serves("the longest string", lambda i: [("SETBIT", f"long:{i}", 2**32 - 1, 1), ("BITCOUNT", f"long:{i}")])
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
    daemon.serves("a listing in a script", lambda _: [script("return #redis.call('LRANGE', KEYS[1], 0, 14)", "list")])
    daemon.serves("a dump", lambda _: [("DUMP", "list")])
    daemon.serves("a copy", lambda i: [("COPY", "list", f"copy:{i}")])
    daemon.serves("a new set", lambda i: [("SUNIONSTORE", f"union:{i}", "set")])
    daemon.serves("a sorted list", lambda i: [("SORT", "names", "BY", "nosort", "GET", "st*", "STORE", f"sorted:{i}")])
    daemon.serves("an element", lambda i: [("HSET", f"hash:{i}", "field", b"x" * (16 * MIB - 2048))])
    daemon.serves("a member", lambda i: [("SADD", f"set:{i}", b"x" * (4 * MIB - 1))])
    daemon.serves("an entry", lambda i: [("XADD", f"stream:{i}", "*", "field", b"x" * (16 * MIB - 2048))])
    daemon.serves("a listing and a script", lambda i: [pushes(f"new:{i}", 240) if i % 2 else ("LRANGE", "list", 0, -1)])


@case
def small_elements(daemon):
    add_members(daemon, "SADD", "set", 1_950_000, 40)
    add_members(daemon, "ZADD", "sorted", 1_950_000)
    daemon.serves("a listing", lambda _: [("SMEMBERS", "set")])
    daemon.serves("a new set", lambda i: [("SUNIONSTORE", f"union:{i}", "set")])
    daemon.serves("a new sorted set", lambda i: [("ZUNIONSTORE", f"union:{i}", 1, "sorted")])
    daemon.serves("a sort", lambda i: [("SORT", "sorted", "STORE", f"union:{i}")])
    daemon.serves("a search", lambda i: [("LPOS", f"union:{i}", "none")])
    daemon.serves("a transaction", lambda i: transaction([("LPOS", f"union:{i}", "none")] * 2))
    daemon.serves("a removal", lambda i: [("LTRIM", f"union:{i}", 0, 1_000_000)])


@case
def geo_search(daemon):
    search = ("GEOSEARCH", "places", "FROMMEMBER", 1, "BYRADIUS", 1000, "km", "ASC", "COUNT", 10)
    add_members(daemon, "ZADD", "places", 3_800_000)
    daemon.serves("a geo search", lambda _: [search])
    add_members(daemon, "ZADD", "places", 5_000_000, present=3_800_000)
    daemon.refuses("a geo search", search)


@case
def connections(daemon):
    def add_long_keys(first, end):
        for i in range(first, end, 250):
            daemon.prepare(script(f"local name = ('k'):rep(6e4) for i = {i}, {i + 249} do redis.call('SET', name .. i, 1) end"))

    add_long_keys(0, 750)
    # The calls that run at one time share the limit.
    daemon.serves("KEYS", lambda _: [("KEYS", "*")], busy="KEYS")
    add_long_keys(750, 7500)
    daemon.refuses("KEYS", ("KEYS", "*"), word="ERR")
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
        scripts = [script(source, f"{command}:a{i}", f"{command}:b{i}") for i in range(1500)]
        # On a busy machine, a script can reach its deadline while it waits for memory, or for the disk.
        daemon.crowd(f"{command} of 1 MB", scripts, BUSY + "|^TIMEOUT ")


@case
def waiting_clients(daemon):
    daemon.serves("channels", lambda i: [("SUBSCRIBE", f"{i}:{j:998}") for j in range(1500)])
    daemon.refuses("channels", *[("SUBSCRIBE", f"{i:1000}") for i in range(200_000)])
    daemon.refuses("patterns", *[("PSUBSCRIBE", f"{i}*") for i in range(400_000)])
    blocking = [("BLPOP", *[f"{i}:{j:1000}" for j in range(60)], 2) for i in range(3000)]
    daemon.crowd("blocked commands", blocking[:180], refusals=range(1))
    daemon.crowd("blocked commands", blocking, "wait for too many keys", range(1, 3000))
    named = [daemon.connect() for _ in range(9000)]
    for connection in named:
        if error := error_in(connection.pipeline([("CLIENT", "SETNAME", "n" * 256)])):
            raise SystemExit(error)
    daemon.serves("CLIENT LIST", lambda _: [("CLIENT", "LIST")])


@case
def patterns(daemon):
    pattern = "*" + "x" * 1000 + "y"  # It takes 16 steps for each byte of a name.
    add_members(daemon, "SADD", "few", 5, MIB)
    add_members(daemon, "SADD", "many", 240, MIB)
    daemon.serves("pattern matching", lambda _: [("SSCAN", "few", 0, "MATCH", pattern)])
    daemon.refuses("a pattern", ("KEYS", pattern * 60))
    daemon.refuses("pattern matching", ("SSCAN", "many", 0, "MATCH", pattern, "COUNT", 1000))


@case
def unread_replies(daemon):
    """Commands wait behind one that blocks, and messages for a subscriber that does not read."""
    command = encode("SET", "k", b"x" * MIB)

    def send_ahead(connection, mib):
        connection.send(encode("BLPOP", "gate", 0))
        for _ in range(mib):
            connection.send(command)

    began = daemon.cpu_seconds()
    with ExitStack() as stack:
        connections = [stack.enter_context(daemon.connect()) for _ in range(CLIENTS)]
        for connection in connections:
            send_ahead(connection, 24)
        daemon.prepare(("RPUSH", "gate", *range(CLIENTS)))
        errors = []
        for connection in connections:
            replies = []
            while len(replies) < 1 + 24:
                replies += connection.receive()
            errors += [reply for reply in replies if isinstance(reply, ReplyError)]
    daemon.judge(f"{CLIENTS} clients: commands sent ahead", began, not errors, errors[:1])

    began = daemon.cpu_seconds()
    with daemon.connect() as connection:
        with suppress(ConnectionError):
            send_ahead(connection, 2048)
        reply = error_in(next_replies(connection))
    daemon.judge("commands sent ahead", began, str(reply).startswith("TOOBIG"), reply)

    began = daemon.cpu_seconds()
    with daemon.connect() as subscriber:
        subscriber.command("SUBSCRIBE", "c")
        daemon.prepare(*[script(ONE_MIB + "for i = 1, 15 do redis.call('PUBLISH', 'c', v) end")] * 430)
        reply = daemon.ask([("PUBSUB", "NUMSUB", "c")])
    daemon.judge("unread messages", began, reply == [b"c", 0], reply)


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
