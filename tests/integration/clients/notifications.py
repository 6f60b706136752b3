"""notifications.py PLAY VALKEY_PORT BASE_PORT [SEEDS]: keyspace notifications of torc, beside those of a Valkey."""

import sys
import time
from collections import defaultdict
from random import Random

import known_differences
import scripts
from connection import Connection
from generator import Generator

PLAY, VALKEY, TORC = sys.argv[1], int(sys.argv[2]), [int(sys.argv[3]) + i for i in range(3)]
SETTING = "notify-keyspace-events"

# What random commands seldom do, and all about misses. D stands for a payload of DUMP.
FIXED = """SET a 1; SET a 1 PXAT 1; SET a 1 PXAT 1; SET a 1 EX 100; SET a 2 KEEPTTL; GETEX a PERSIST; GETEX a PERSIST; GETEX a EX 100
GETEX a PXAT 1; GETEX a; GET a; MGET a b; EXISTS a b; STRLEN a; TYPE a; TTL a; DUMP a; LCS a b; HGET a f; WATCH a; UNWATCH; OBJECT ENCODING a
SETEX a 100 1; EXPIRE a -1; MSETEX 2 a 1 b 2 EX 100; MSET a 1 b 2; DEL a b a; GETSET z 1; SET y 1 GET; GETDEL x; DELIFEQ y 1; SET b 1; RENAME z b
RENAME b b; SET z 1; COPY z b REPLACE; COPY x b; MOVE z 1; COPY b b DB 2; RESTORE r 0 D; RESTORE r 100000 D REPLACE; RESTORE r 1 D REPLACE ABSTTL
SETBIT w 1 0; SETBIT w 1 0; BITFIELD v GET u1 0; BITOP AND w none; PFADD h; PFMERGE h2 none; PFCOUNT h none; RPUSH l a b c; LTRIM l 0 -1; LPOP l 0
LMOVE l l LEFT RIGHT; BLMOVE l m LEFT RIGHT 0; BLPOP none m 0; SORT l ALPHA STORE m; SORT none STORE m; SORT l BY w_* GET o_* ALPHA; SADD s a b
SADD t a; SMOVE s t a; SPOP s 5; SINTERSTORE t none t; ZADD zs 1 a; ZINCRBY zs 0 a; ZRANGESTORE z2 none 0 -1; ZUNIONSTORE z2 2 zs none
BZPOPMIN z2 0; GEOADD g 1 1 a; GEORADIUS g 1 1 1 km STORE g2; GEOSEARCHSTORE g2 none FROMLONLAT 1 1 BYRADIUS 1 km; XADD st MAXLEN 0 1 a b
XGROUP CREATE st g 0; XREADGROUP GROUP g c STREAMS st >; XREADGROUP GROUP g d STREAMS st 0; XCLAIM st g e 0 1; XAUTOCLAIM st g f 0 0
XGROUP DELCONSUMER st g none; XGROUP DELCONSUMER st g c; XACK none g 1; HSET f a 1 b 2 c 3 d 4; HEXPIRE f 99 FIELDS 2 a x
HEXPIRE f 99 FIELDS 1 x; HPERSIST f FIELDS 1 a; HPERSIST f FIELDS 1 a; HEXPIRE f 0 FIELDS 1 a; HGETEX f EX 99 FIELDS 1 b; HGETEX f PERSIST FIELDS 1 b
HGETEX f EXAT 1 FIELDS 1 b; HGETDEL f FIELDS 1 x; HGETDEL f FIELDS 2 c d; HTTL f FIELDS 1 a; HGETEX f FIELDS 1 a; HSETEX f EXAT 1 FIELDS 1 a 1
HSETEX f EX 99 FIELDS 1 a 1; HSETEX f KEEPTTL FIELDS 1 a 2; HEXPIREAT f 1 FIELDS 1 a"""


def expect(what, got, wanted):
    if got != wanted:
        sys.exit(f"{what}:\n  got    {got}\n  wanted {wanted}")


def connect(port, user="root"):
    connection = Connection(port)
    if port != VALKEY:
        expect("the login", str(connection.ask("AUTH", user, "secret")), "+OK")
    return connection


def subscriber(port, *words, user="root"):
    connection = connect(port, user)
    expect("the subscription", connection.ask(*words).kind, "*")
    return connection


def configure(letters):
    for port in (VALKEY, TORC[1]):
        expect("CONFIG SET", str(connect(port).ask("CONFIG", "SET", SETTING, letters)), "+OK")


def message_at(listener):
    return tuple(text.decode("latin-1") for text in listener.read().texts()[-2:])


class Side:
    """Writers at each of its daemons, and a subscriber at the last."""

    def __init__(self, ports):
        self.writers = [connect(port) for port in ports]
        self.listener = subscriber(ports[-1], "PSUBSCRIBE", "__key*__:*")
        self.writers[0].ask("FLUSHALL")
        self.turn = 0

    def events_of(self, commands):
        """By database and key. Those of one daemon keep their order, so a last write through it shows that all have come."""
        self.turn += 1
        writer = self.writers[self.turn % len(self.writers)]
        writer.send(commands)
        replies = [writer.read() for _ in commands]
        writer.ask("APPEND", "end", "")
        events = defaultdict(list)
        while (message := message_at(self.listener)) != ("__keyevent@0__:append", "end"):
            channel, _, name = message[0].partition(":")
            key, event = (name, message[1]) if "space" in channel else (message[1], name)
            if key != "end":
                events[channel.split("@")[1], key].append(f"{channel}:{event}")
        return replies, dict(events)


def compare(sides, commands):
    (wanted_replies, wanted), (replies, got) = (side.events_of(commands) for side in sides)
    expect(f"the events of {commands}, answered by {[*map(str, replies)]} and {[*map(str, wanted_replies)]}", got, wanted)
    return sum(map(len, wanted.values()))


def setting():
    valkey, torc = connect(VALKEY), [connect(port) for port in TORC]
    for turn, letters in enumerate(["KEA", "nmdetxzhsl$gEK", "Kg$lshzxe", "Eng", "Q", "E", ""]):
        expect(letters, torc[turn % 3].ask("CONFIG", "SET", SETTING, letters), valkey.ask("CONFIG", "SET", SETTING, letters))
        for daemon in torc:
            expect(letters, daemon.ask("CONFIG", "GET", "notify-*"), valkey.ask("CONFIG", "GET", "notify-*"))
    torc[0].send([["MULTI"], ["CONFIG", "GET", SETTING, "save"], ["EXEC"]])
    expect("in a transaction", [torc[0].read() for _ in range(3)][2].texts(), [b"save", b"", SETTING.encode(), b""])


def fixed_commands():
    configure("AKEnm")
    sides = Side([VALKEY]), Side(TORC)
    sides[0].events_of([["SET", "d", "1"]])
    payload = sides[0].writers[0].ask("DUMP", "d").value.decode("latin-1")
    for line in FIXED.replace("\n", ";").split(";"):
        compare(sides, [[payload if word == "D" else word for word in line.split()]])
    compare(sides, [["SET", "p", "1"]] * 3 + [["SET", "p", "1", "PXAT", "99999999999999"]] + [["GET", "none"]] * 3)
    configure("El")
    sides = Side([VALKEY]), Side(TORC)
    for side in sides:
        side.writers[0].send([["SET", "a", "1"], ["RPUSH", "l", "a"]])
        expect("only its class, on its channel", message_at(side.listener), ("__keyevent@0__:rpush", "l"))


def is_comparable(call):
    if call.name == "MSET":  # torc writes a key once
        return len(set(call.words[1::2])) == len(call.words[1::2])
    if call.name == "BITFIELD":  # Valkey makes the value longer, and tells nobody
        return not call.has_option("FAIL")
    # Valkey ends a key of MSETEX only later.
    return call.name != "MSETEX" and not known_differences.is_random_pick(call)


def random_commands():
    configure("AKEn")
    sides, events = (Side([VALKEY]), Side(TORC)), 0
    first, last = map(int, sys.argv[4].split(".."))
    for seed in range(first, last + 1):
        random = Random(seed)
        generator = Generator(random, f"s{seed}:", connect(VALKEY))

        def call(generator=generator):
            while not is_comparable(found := generator.plain_call()):
                pass
            return found

        for step in range(60):
            calls = generator.refill() if step < 6 or step % 8 == 0 else [call() for _ in range(random.randint(1, 3))]
            if step % 8 == 1:
                calls = [scripts.wrap(random, call(), generator.keys)]
            commands = [one.words for one in calls]
            events += compare(sides, [["MULTI"], *commands, ["EXEC"]] if step % 3 == 0 else commands)
    expect("there are events", events > 100 * (last - first), True)


def sessions():
    """As Spring Session goes about it."""
    configure("")
    client = connect(TORC[0])
    letters = client.ask("CONFIG", "GET", SETTING).texts()[1].decode()
    client.ask("CONFIG", "SET", SETTING, letters + "Egx")
    listener = subscriber(TORC[2], "PSUBSCRIBE", "__keyevent@0__:expired")
    listener.ask("SUBSCRIBE", "__keyevent@0__:del")
    for name in ("spring:session:sessions:expires:1", "spring:session:sessions:expires:2"):
        client.ask("APPEND", name, "")
        client.ask("PEXPIRE", name, "100000")
    client.ask("DEL", "spring:session:sessions:expires:1")
    expect("a logout", message_at(listener), ("__keyevent@0__:del", "spring:session:sessions:expires:1"))
    began = time.monotonic()
    client.ask("PEXPIRE", "spring:session:sessions:expires:2", "300")
    expect("a timeout", message_at(listener), ("__keyevent@0__:expired", "spring:session:sessions:expires:2"))
    expect("... is not early", time.monotonic() - began >= 0.3, True)


def fields():
    configure("AK")
    for port in (VALKEY, TORC[0]):
        client, listener = connect(port), subscriber(port, "SUBSCRIBE", "__keyspace@0__:ending")
        client.ask("HSETEX", "ending", "PX", "200", "FIELDS", "1", "a", "1")
        client.ask("HSETEX", "ending", "PX", "3000", "FIELDS", "1", "b", "1")
        wanted = ["hset", "hexpire"] * 2 + ["hexpired", "hexpired", "del"]
        expect(f"the events at {port}", sorted(message_at(listener)[1] for _ in wanted), sorted(wanted))


def own_commands():
    configure("AE")
    side = Side(TORC[:1])
    for line, event in [("TORC.SET k v LEVEL one", "set"), ("TORC.DEL k LEVEL all", "del"), ("TORC.DEL gone LEVEL one", None),
                        ("TORC.SETV c v", "set"), ("DEL c", "del")]:
        words = line.split()
        expect(line, side.events_of([words])[1], {("0__", words[1]): [f"__keyevent@0__:{event}"]} if event else {})


def rights():
    configure("KEA")
    listeners = [subscriber(TORC[0], *words, user="app")
                 for words in (["SUBSCRIBE", "__keyevent@0__:set"], ["PSUBSCRIBE", "__keyspace@0__:*"])]
    client = connect(TORC[0])
    client.ask("PUBLISH", "__keyevent@0__:set", "not for app")
    client.ask("SET", "secret", "1")
    client.ask("SET", "app:1", "1")
    expect("only its keys", [*map(message_at, listeners)], [("__keyevent@0__:set", "app:1"), ("__keyspace@0__:app:1", "set")])
    app = connect(TORC[0], "app")
    subscriber(TORC[0], "SUBSCRIBE", "__redis__:invalidate", user="app")
    expect("it forges none", app.ask("PUBLISH", "__keyevent@0__:set", "app:1").is_error(b"NOPERM"), True)
    expect("it sets nothing", app.ask("CONFIG", "SET", SETTING, "").is_error(b"NOPERM"), True)


globals()[PLAY]()
