"""The cases of functions_test: functions.py CASE BASE_PORT VALKEY_PORT."""

import hashlib
import sys

from checks import expect
from connection import Connection

CASE, BASE_PORT, VALKEY_PORT = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
REGISTER = "server.register_function"
ONE = "function() return 1 end"


def library(name, *lines):
    return "\n".join([f"#!lua name={name}", *lines])


def returning(name, value):
    return library(name, f"{REGISTER}('{name}', function() return {value} end)")


def log_in(user="everyone", daemon=0, protocol=2):
    client = Connection(BASE_PORT + daemon, protocol)
    client.ask("AUTH", user, "secret")
    return client


def says(client, part, *words):
    got = str(client.ask(*words))
    expect(str(words)[:200], part if part in got else got, part)


SHOP = library(
    "shop",
    "local prefix = 'n' .. 1",
    f"{REGISTER}('put', function(keys, args) return redis.call('SET', keys[1], prefix .. args[1]) end)",
    f"{REGISTER}{{function_name='peek', flags={{'no-writes'}}, callback=function(keys) return server.call('GET', keys[1]) end}}",
    f"{REGISTER}{{function_name='sneak', flags={{'no-writes'}}, callback=function(keys) return server.call('DEL', keys[1]) end}}",
    f"{REGISTER}('both', function(keys, args) return {{keys, args, cjson.encode(#args), string.rep('x', 2)}} end)",
    f"{REGISTER}('fail', function() error('no') end)",
    f"{REGISTER}('late', function() {REGISTER}('x', {ONE}) end)",
    f"{REGISTER}('global', function() return KEYS end)",
    f"{REGISTER}('spin', function(keys) redis.call('SET', keys[1], 'spun') while true do end end)",
    f"{REGISTER}('reach', function(keys, args) return redis.call('GET', args[1]) end)",
)
FIRST_LINES = ["x", "#!lua name=a", "#!lua\n", "#!js name=a\n", "#!lua name=a name=b\n", "#!lua x=1\n", "#!lua name=a-b\n", '#!lua name="a\n']
BODIES = ["", "x x", "x = 1", "redis.call('PING')", "local r = math.random()", f"{REGISTER}('a', {ONE}) {REGISTER}('a', {ONE})"]
REGISTRATIONS = [
    "()", "(1)", "('a', 1)", f"({{}}, {ONE})", f"('a-b', {ONE})", f"('PUT', {ONE})", "{}", "{1}", "{[{}]=1}", "{function_name='a'}",
    "{function_name={}}", "{description={}}", "{callback=1}", "{flags=1}", "{flags={'x'}}",
]
DESCRIBED = library("Other", f"{REGISTER}{{function_name=7, description='d', flags={{'allow-stale', 'NO-WRITES'}}, callback={ONE}}}")
LINES = """FCALL put 1 k v; FCALL PEEK 1 k; FCALL_RO peek 1 k; FCALL_RO put 1 k v; FCALL sneak 1 k; FCALL both 2 a b c; FCALL both 0
FCALL fail 0; FCALL late 0; FCALL global 0; FCALL none 0; FCALL put x; FCALL put -1; FCALL put 2 k; FCALL reach 0 k; FCALL 7 0
MULTI; FCALL put 1 a 1; FCALL none 0; EVAL return(server.call('GET','a')) 0; FCALL peek 1 a; EXEC
FUNCTION LIST LIBRARYNAME ot*; FUNCTION LIST WITHCODE LIBRARYNAME other; FUNCTION LIST x; FUNCTION LIST LIBRARYNAME; FUNCTION STATS
FUNCTION KILL; FUNCTION x; FUNCTION LOAD; FUNCTION LOAD a b; FUNCTION DUMP x; FUNCTION FLUSH x; FUNCTION FLUSH a b
FUNCTION RESTORE a; FUNCTION RESTORE a x; FUNCTION RESTORE a b c; FUNCTION DELETE other"""


def answers():
    commands = [["FUNCTION", "LOAD", code] for code in [SHOP, SHOP, DESCRIBED, *FIRST_LINES]]
    commands += [["FUNCTION", "LOAD", library("bad", body)] for body in BODIES + [REGISTER + words for words in REGISTRATIONS]]
    commands += [command.split() for line in LINES.splitlines() for command in line.split(";")]
    for protocol in (2, 3):
        torc, valkey = log_in(), Connection(VALKEY_PORT, protocol)
        torc.ask("HELLO", str(protocol))
        for words in [["FUNCTION", "FLUSH"], *commands]:
            expect(str(words), torc.ask(*words), valkey.ask(*words))


def transactions():
    """The changes of SCRIPT and FUNCTION happen in their place among the other commands, or not at all."""
    text = "return redis.call('INCR', KEYS[1])"
    digest = hashlib.sha1(text.encode()).hexdigest()
    load, run, exists = ["SCRIPT", "LOAD", text], ["EVALSHA", digest, "1", "n"], ["SCRIPT", "EXISTS", digest]
    call, delete = ["FCALL", "step", "0"], ["FUNCTION", "DELETE", "step"]
    flush = ["SCRIPT", "FLUSH"]

    def put(value):
        return ["FUNCTION", "LOAD", "REPLACE", returning("step", value)]

    def multi(*commands):
        return [["MULTI"], *commands, ["EXEC"]]

    spoiled = [["WATCH", "w"], ["SET", "w", "v"]]
    pipelines = [
        [["DEL", "n"], *spoiled, *multi(load, put(0)), exists, call],
        [*multi(exists, run, load, exists, *[run] * 100, ["SCRIPT", "SHOW", digest], ["SCRIPT", "LOAD", "x x"]), run],
        [*multi(run, flush, run, exists, load, run, flush), run],
        [*multi(call, put(1), call, ["SET", "k", "v"], ["FUNCTION", "LOAD", returning("step", 9)], call), call],
        [*multi(put(2), ["FUNCTION", "LIST", "LIBRARYNAME", "step"]), call],
        [*spoiled, *multi(delete), call],
        [*multi(call, delete, call, delete, ["FUNCTION", "RESTORE", "x"], put(3), ["FCALL_RO", "step", "0"], delete), call],
    ]
    torc, other, valkey = log_in(), log_in(daemon=1), Connection(VALKEY_PORT)
    for commands in pipelines:
        torc.send(commands)
        valkey.send(commands)
        for words in commands:
            expect(f"{words} of {commands}"[:600], torc.read(), valkey.read())
        for words in (exists, call):
            expect(f"{words} at another daemon", other.ask(*words), valkey.ask(*words))

    def answer(*commands):
        torc.send(multi(*commands))
        return str([torc.read() for _ in multi(*commands)][-1])

    payload = torc.ask("FUNCTION", "DUMP").value.decode("latin-1")
    expect("a payload", answer(["FUNCTION", "FLUSH"], ["FUNCTION", "RESTORE", payload], ["FCALL", "put", "1", "k", "v"]), "*[+OK, +OK, +OK]")
    expect("a limit", answer(put(4), load, ["FUNCTION", "LOAD", library("long", "-" * (1 << 20))])[:7], "-TOOBIG")
    says(other, "not found", *call)
    says(other, "NOSCRIPT", *run)


def payloads():
    torc, valkey = log_in(), Connection(VALKEY_PORT)
    ours, theirs = (server.ask("FUNCTION", "DUMP").value.decode("latin-1") for server in (torc, valkey))
    torc.ask("SET", "k", "v")
    no_library = torc.ask("DUMP", "k").value.decode("latin-1")
    for server, payload in ((torc, theirs), (valkey, ours)):
        says(server, "extra", "FUNCTION", "LOAD", returning("extra", 5))
        says(server, "already exists", "FUNCTION", "RESTORE", payload)
        says(server, "not a function", "FUNCTION", "RESTORE", no_library, "FLUSH")
        says(server, "OK", "FUNCTION", "RESTORE", payload, "REPLACE")
        says(server, "5", "FCALL", "extra", "0")
        says(server, "OK", "FUNCTION", "RESTORE", payload, "FLUSH")
        says(server, "not found", "FCALL", "extra", "0")
        says(server, "OK", "FCALL", "put", "1", "k", "v")


def limits():
    client = log_in()
    says(client, "nothing is written", "FCALL", "spin", "1", "unspun")
    expect("what it wrote", client.ask("GET", "unspun").is_null(), True)
    says(client, "25 million", "FUNCTION", "LOAD", library("slow", "while true do end"))
    says(client, "TOOBIG", "FUNCTION", "LOAD", library("long", "-" * (1 << 20)))
    says(client, "TOOBIG", "FUNCTION", "LOAD", library("many", f"for i = 1, 10001 do {REGISTER}('f' .. i, {ONE}) end"))
    wordy = f"local d = ('x'):rep(1e5) for i = 1, 99 do {REGISTER}{{function_name=i, description=d, callback={ONE}}} end"
    says(client, "TOOBIG", "FUNCTION", "LOAD", library("wordy", wordy))
    says(client, "shebang", "EVAL", SHOP, "0")
    # So large that each call begins with an image of the state.
    says(client, "wide", "FUNCTION", "LOAD", library("wide", *(f"{REGISTER}('w{i}', function() return {i} end)" for i in range(200))))
    says(client, "199", "FCALL", "w199", "0")
    says(client, "OK", "SCRIPT", "FLUSH")
    says(client, "OK", "FLUSHALL")
    says(client, "OK", "FCALL", "put", "1", "k", "v")


def everywhere():
    clients = [log_in(daemon=daemon) for daemon in range(3)]
    for value in (11, 22):
        says(clients[0], "version", "FUNCTION", "LOAD", "REPLACE", returning("version", value))
        for client in clients:
            says(client, str(value), "FCALL", "version", "0")
    says(clients[1], "OK", "FUNCTION", "DELETE", "version")
    for client in clients:
        says(client, "not found", "FCALL", "version", "0")


def rights():
    reader, writer, app = log_in("reader"), log_in("writer"), log_in("app")
    for client in (reader, app):
        for words in (["LOAD", returning("mine", 1)], ["DELETE", "shop"], ["RESTORE", "x"], ["FLUSH"]):
            says(client, "NOPERM", "FUNCTION", *words)
    for client in (writer, app):
        says(client, "NOPERM", "FUNCTION", "DUMP")
        says(client, "NOPERM", "FUNCTION", "LIST", "WITHCODE")
        says(client, "shop", "FUNCTION", "LIST")
    says(writer, "mine", "FUNCTION", "LOAD", returning("mine", 1))
    says(writer, "NOPERM", "FUNCTION", "RESTORE", "x", "FLUSH")
    says(writer, "NOPERM", "FCALL", "peek", "1", "k")
    says(reader, "NOPERM", "FCALL", "put", "1", "k", "v")
    says(reader, "n1v", "FCALL_RO", "peek", "1", "k")
    says(app, "OK", "FCALL", "put", "1", "app:k", "v")
    says(app, "NOPERM", "FCALL", "put", "1", "k", "v")
    says(app, "NOPERM", "FCALL", "reach", "0", "k")


globals()[CASE]()
