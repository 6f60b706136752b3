"""Gives keys random states, and compares all that two servers tell of theirs. It shares no code with the tool.

    round_trip.py fill PORT FIRST_SEED LAST_SEED    new keys, by the commands of the grammar
    round_trip.py change PORT FIRST_SEED LAST_SEED  other commands on those keys, but none that --follow does not know
    round_trip.py extremes PORT                     large keys, and states that chance seldom gives
    round_trip.py compare PORT PORT SLACK_MS        the times in streams may differ by so much
"""

import sys
from random import Random

import grammar
from arguments import Arguments
from connection import Connection

DATABASES = (0, 3, 15)
FAR_MS = "4102444800123"
HIGHEST_ID = f"{2**64 - 1}-{2**64 - 1}"
# So that most streams have pending entries, with and without their messages.
STREAM_FORMS = [
    *["XADD key 1-* {member value}", "XREADGROUP GROUP group consumer COUNT 2 STREAMS key new"] * 5,
    "XGROUP CREATE key group 0 MKSTREAM", "XTRIM key MAXLEN count", "XDEL key {id}", "XSETID key id",
    "XCLAIM key group consumer 0 {id} TIME past [RETRYCOUNT count] [FORCE]", "XCLAIM key group consumer 0 no_id TIME past",
]
# Of later servers; the others refuse them.
LATER_FORMS = {
    "stream": ["(XACKDEL key group | XDELEX key) [KEEPREF | DELREF | ACKED] IDS 1 id", "XNACK key group (SILENT | FAIL) IDS 1 id",
               "XTRIM key MAXLEN count (DELREF | ACKED)"],
    "string": ["DELEX key [IFNE value]", "INCREX key"],
}
CAUSAL_FORMS = ["TORC.SETV key value [{AND value}]"] * 4 + ["PEXPIREAT key at_millis", "PERSIST key", "DEL key"]
DEALT = {**grammar.BY_TYPE, "stream": grammar.BY_TYPE["stream"] + STREAM_FORMS * 2, "causal": CAUSAL_FORMS}
KINDS = [*DEALT, "stream", "stream", "stream"]


class Words(Arguments):
    def new(self):
        return ">"

    def no_id(self):
        return "0-0"

    def past(self):
        return str(self.random.randrange(10**12))


class Parsed(dict):
    def __missing__(self, form):
        # The grammar reads a sign as a word of its own.
        return self.setdefault(form, grammar.parse(form.replace("TORC.", "TORC_").replace("1-*", "1_AUTO")))


def is_wanted(words, may_be_unknown):
    """Huge numbers make huge strings and replies, or counters that overflow. Redis 6.2 takes a timeout of 1 ms as none."""
    if "0.001" in words or (words[0] == "BITFIELD" and not may_be_unknown):
        return False
    is_sized = words[0] in ("SETBIT", "SETRANGE", "BITFIELD") or "RAND" in words[0] or words[0].startswith("X")
    limit = 2**62 if words[0].startswith("X") else 2**30
    return not is_sized or not any(word.lstrip("#-").isdecimal() and int(word.lstrip("#-")) > limit for word in words)


def random_commands(seed, is_first, parsed):
    random = Random(f"{seed} {is_first}")
    kind = KINDS[seed % len(KINDS)]
    words = Words(random, {kind: [f"{seed}:{kind}{i}" for i in (1, 2)]})
    own = DEALT[kind] + LATER_FORMS.get(kind, []) * 2
    filler = [grammar.FILLERS.get(kind, own[0])]
    forms = filler * 3 * is_first
    for _ in range((60 if kind == "stream" else 15) if is_first else 6):
        forms.append(random.choice(random.choices([own, grammar.FOR_ANY_TYPE, filler], [85, 5 if kind == "stream" else 15, 5])[0]))
    for form in forms:
        command = grammar.expand(parsed[form], random, words.values_of)
        command = [{"TORC_SETV": "TORC.SETV", "1_AUTO": "1-*"}.get(word, word) for word in command]
        if is_wanted(command, is_first):
            yield command


def run(server, commands):
    server.send(commands)
    return [server.read() for _ in commands]


def write_seeds(port, first, last, is_first):
    servers, parsed = [Connection(int(port), database=database) for database in DATABASES], Parsed()
    for seed in range(int(first), int(last) + 1):
        run(servers[seed // len(KINDS) % len(servers)], list(random_commands(seed, is_first, parsed)))


def fill(port, first, last):
    write_seeds(port, first, last, True)


def change(port, first, last):
    write_seeds(port, first, last, False)


def extremes(port):
    names = [f"{number:020000}" for number in range(60)]
    longest = "k" * (65536 - 1)
    commands = [["RPUSH", "list", *names], ["SADD", "set", *names], ["PEXPIREAT", "list", FAR_MS],
                ["HSET", "hash", *(word for name in names for word in (name, "v"))],
                ["ZADD", "zset", *(word for rank, name in enumerate(names) for word in (str(rank / 7), name))],
                ["RPUSH", longest + "a", *names], ["XADD", longest + "b", "1-1", "f", "b"], ["XADD", longest + "c", "1-1", "f", "c"],
                ["XADD", "", "1-1", "", ""], ["SET", "list.torc-partial", "v"], ["RPUSH", "set.torc-partial", "a"],
                ["RPUSH", "hash.torc-partial", *names], ["XGROUP", "CREATE", "empty", "g", "$", "MKSTREAM"]]

    # Older servers lack these.
    run(Connection(int(port)), [["HSETEX", "timed", "PXAT", str(int(FAR_MS) + i), "FIELDS", "1", name, "v"] for i, name in enumerate(names)])

    def pending(key, ids, *afterwards):
        commands.extend(["XADD", key, one, "f", "x" * 6000 if key == "large" else "v"] for one in ids)
        for group in "gh":
            commands.extend([["XGROUP", "CREATE", key, group, "0"], ["XREADGROUP", "GROUP", group, "ann", "STREAMS", key, ">"]])
        commands.extend([words[0], key, *words[1:]] for words in map(str.split, afterwards))

    pending("trimmed", ["1-1", "2-1", "3-1"], "XTRIM MAXLEN 1")
    pending("large", [f"{number}-1" for number in range(1, 201)], "XTRIM MINID 20", "XDEL 100-1 200-1", f"PEXPIREAT {FAR_MS}")
    pending("rewound", ["5-1", "6-1"], "XTRIM MAXLEN 0", "XSETID 1-1", "XADD 2-1 f v")
    pending("highest", [*(f"{number}-1" for number in range(1, 8)), HIGHEST_ID], f"XDEL {HIGHEST_ID}")
    for command, reply in zip(commands, run(Connection(int(port)), commands), strict=True):
        if reply.is_error():
            sys.exit(f"{command[0]} {command[1][:20]}: {reply}")


def plain(reply):
    if reply.is_error():
        sys.exit(f"a read has failed: {reply}")
    return [plain(part) for part in reply.value] if reply.has_elements() else reply.value


def named(words):
    return dict(zip(words[::2], words[1::2], strict=True))


class Moment(int):
    """A time that a copy may shift a little."""


def stream_in(words):
    stream = named(words)
    stream[b"groups"] = [named(group) for group in stream[b"groups"]]
    for group in stream[b"groups"]:
        consumers = [named(consumer) for consumer in group[b"consumers"]]
        group[b"consumers"] = [{name: Moment(value) if name.endswith(b"-time") else value for name, value in one.items()} for one in consumers]
        for holder in (group, *group[b"consumers"]):
            holder[b"pending"] = [[*entry[:-2], Moment(entry[-2]), entry[-1]] for entry in holder[b"pending"]]
    return stream


READS = {
    b"string": ("GET key", lambda value: value),
    b"causal": ("TORC.GETV key", lambda values: sorted(values[1:])),
    b"list": ("LRANGE key 0 -1", list),
    b"set": ("SMEMBERS key", sorted),
    b"hash": ("HGETALL key", lambda words: sorted(named(words).items())),
    b"zset": ("ZRANGE key 0 -1 WITHSCORES", lambda words: [(name, float(score)) for name, score in named(words).items()]),
    b"stream": ("XINFO STREAM key FULL COUNT 0", stream_in),
}


def expiry_of(server, key):
    reply = server.ask("PEXPIRETIME", key)
    if not reply.is_error():
        return int(reply.value)
    # Redis 6.2. It shows an expiry in no other way to the millisecond than by the time that is left.
    while True:
        before, left, after = map(plain, run(server, [["TIME"], ["PTTL", key], ["TIME"]]))
        now = {int(seconds) * 1000 + int(micros) // 1000 for seconds, micros in (before, after)}
        if len(now) == 1:
            return -1 if int(left) < 0 else now.pop() + int(left)


def field_expiries(server, key, fields):
    reply = server.ask("HPEXPIRETIME", key, "FIELDS", str(len(fields)), *(name.decode("latin-1") for name, _ in fields))
    return [b"-1"] * len(fields) if reply.is_error(b"ERR unknown command") else plain(reply)


def persist(port):
    """Takes all lifetimes of fields away."""
    for (database, key), (kind, _, content) in state_of(port).items():
        if kind == b"hash":
            names = [name.decode("latin-1") for (name, _), _ in content]
            Connection(int(port), database=database).ask("HPERSIST", key, "FIELDS", str(len(names)), *names)


def state_of(port):
    state = {}
    for database in range(16):
        server = Connection(int(port), database=database)
        for key in (name.decode("latin-1") for name in plain(server.ask("KEYS", "*"))):
            kind = plain(server.ask("TYPE", key))
            form, shape = READS[kind]
            content = shape(plain(server.ask(*(key if word == "key" else word for word in form.split()))))
            if kind == b"hash":
                content = list(zip(content, field_expiries(server, key, content), strict=True))
            state[database, key] = [kind, expiry_of(server, key), content]
    return state


def leave_out_what_redis_computes(state):
    """Each version has its own estimates; and torc gives what XNACK has released to the consumer without a name."""
    for kind, _, stream in state.values():
        if kind == b"stream":
            for name in (b"radix-tree-keys", b"radix-tree-nodes", b"recorded-first-entry-id"):
                stream.pop(name, None)
            for group in stream[b"groups"]:
                group.pop(b"lag", None)
                group[b"consumers"] = [consumer for consumer in group[b"consumers"] if consumer[b"name"]]
                for consumer in group[b"consumers"]:
                    consumer.pop(b"active-time", None)


def difference(one, other, slack_ms):
    """Of the fields of XINFO, those count that both servers have."""
    if isinstance(one, dict) and isinstance(other, dict):
        parts = [(name, one[name], other[name]) for name in one if name in other]
    elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        parts = [(i, *pair) for i, pair in enumerate(zip(one, other, strict=True))]
    else:
        is_same = abs(one - other) <= slack_ms if isinstance(one, Moment) else one == other
        return None if is_same else f": {one!r:.200} became {other!r:.200}"
    return next((f"[{name}]{found}" for name, *pair in parts if (found := difference(*pair, slack_ms))), None)


def compare(source_port, target_port, slack_ms):
    wanted, found = state_of(source_port), state_of(target_port)
    if any(b"torc_version" not in Connection(int(port)).ask("INFO", "server").value for port in (source_port, target_port)):
        leave_out_what_redis_computes(wanted)
        leave_out_what_redis_computes(found)
    problems = [f"{key!r:.60}{how}" for key in sorted(wanted | found) if (how := difference(wanted.get(key), found.get(key), int(slack_ms)))]
    if problems or not wanted:
        sys.exit("\n".join([*problems[:15], f"{len(problems)} of {len(wanted)} keys differ"]))
    streams = [content for kind, _, content in wanted.values() if kind == b"stream"]
    deleted = sum(entry[0] not in dict(stream[b"entries"]) for stream in streams for group in stream[b"groups"] for entry in group[b"pending"])
    print(f"{len(wanted)} keys are equal; {deleted} pending entries have no message")


if __name__ == "__main__":
    {task.__name__: task for task in (fill, change, extremes, persist, compare)}[sys.argv[1]](*sys.argv[2:])
