"""The random sequence of one seed, on keys of its own."""

from contextlib import closing
from random import Random

import judge
import known_differences
import lua_patterns
import scripts
from call import Call
from connection import Connection
from generator import Generator, is_lexical, needs_care
from pair import Pair

# What the steps send beside the commands of the grammar.
NAMES = {"MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "SCRIPT", "SCAN", "KEYS"}

_READ_ALL = {"string": ["GET"], "hash": ["HGETALL"], "list": ["LRANGE", "0", "-1"], "set": ["SMEMBERS"],
             "zset": ["ZRANGE", "0", "-1", "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}


def protocol_of(number):
    return 2 + number % 2


def run(number, commands, redis_port, torc_ports):
    """Returns how many commands were compared, or raises the first Difference."""
    random, prefix = Random(number), f"s{number}:"
    database = 0 if number % 3 else number % 16
    with closing(Connection(redis_port, database=database)) as redis:
        generator = Generator(random, prefix, redis)
        with closing(Pair(redis_port, torc_ports, protocol_of(number), generator.keys, database)) as pair:
            Seed(random, prefix, redis, generator, pair).run(commands)
            return len(pair.history)


class Seed:
    def __init__(self, random, prefix, redis, generator, pair):
        self.random = random
        self.prefix = prefix
        self.redis = redis  # for looking at the state, and for mending it where torc is known to differ
        self.generator = generator
        self.keys = generator.keys
        self.pair = pair
        self.session = 0

    def run(self, commands):
        steps = {self.pipeline: 30, self.single: 30, self.refill: 10, self.script: 12, self.loaded_script: 3,
                 self.pattern: 5, self.transaction: 5, self.watch: 5, self.misplaced: 1, self.walk: 1}
        list(self.pair.exchange(0, [Call(["DEL", *self.keys])]))  # what an earlier run has left
        for _ in self.keys:
            self.refill()
        while len(self.pair.history) < commands:
            self.session += 1
            self.random.choices(list(steps), list(steps.values()))[0]()
        self.compare_content()
        self.list_keys()
        self.compare([Call(["DEL", *self.keys])])

    def compare(self, calls):
        self.pair.compare(self.session, calls)

    def pipeline(self):
        self.compare([self.generator.plain_call() for _ in range(self.random.randint(2, 6))])

    def refill(self):
        self.compare(self.generator.refill())

    def single(self):
        """Prefers what pipelines and transactions leave out."""
        for _ in range(6):
            if needs_care(call := self.generator.call()):
                break
        self.compare_with_care(call)

    def script(self):
        self.compare_with_care(scripts.wrap(self.random, self.generator.call(), self.keys))

    def compare_with_care(self, call):
        if known_differences.is_random_pick(call.core) and len(call.core.words) > 1:
            self.compare_pick(call)
            return
        if known_differences.may_write_in_redis_alone(call.core):
            self.compare_counter(call)
            return
        if call.core.name == "XSETID" and known_differences.is_refused_by_valkey_alone(self.try_at_redis(call.core)):
            return
        if known_differences.is_ordered_search(call.core) and self.may_have_equal_distances(call.core):
            return
        if is_lexical(call.core):
            self.level_scores(call.core)
        self.compare([call])

    def may_have_equal_distances(self, call):
        """Scores that GEOADD has not made stand for few positions, in one corner of the map."""
        source = call.words[2:3] if call.name == "GEOSEARCHSTORE" else call.words[1:2]
        scores = [float(score) for key in source if self.type_of(key) == "zset" for score in self.content_of(key).values()]
        return len(set(scores)) < len(scores) or any(score < 2**40 for score in scores)

    def try_at_redis(self, call):
        """On a copy of its key."""
        copy = self.prefix + "copy"
        self.redis.ask("COPY", *call.words[1:2], copy)
        reply = self.redis.ask(call.name, copy, *call.words[2:])
        self.redis.ask("DEL", copy)
        return reply

    def compare_counter(self, call):
        """What Redis alone has written is undone, so that the values stay equal to the byte."""
        key = call.core.words[1]
        before = self.redis.ask("GET", key)
        self.compare([call])
        _, _, reply = self.pair.history[-1]
        if (call.core.name == "PFCOUNT" or reply.is_error()) and not before.is_error() and before.value:
            self.redis.ask("SET", key, before.value.decode("latin-1"), "KEEPTTL")

    def level_scores(self, call):
        """A lexical range is defined only where all scores are equal."""
        for key in call.words[1:3]:
            if key in self.keys and self.type_of(key) == "zset":
                scores = self.content_of(key)
                if len(set(scores.values())) > 1:
                    self.compare([Call(["ZADD", key, *(word for member in scores for word in ("5", member.decode("latin-1")))])])

    def compare_pick(self, call):
        key = call.core.words[1]
        content = self.content_of(key)
        [(_, wanted, got)] = self.pair.exchange(self.session, [call])
        if not judge.is_fair_pick(call.core, wanted, got, content):
            raise self.pair.difference(call, wanted, got)
        if call.core.name == "SPOP" and not got.is_error() and set(content) - set(got.texts()):
            self.put_back(key, wanted, got)

    def put_back(self, key, *popped):
        """So that the rest of the seed does not depend on the picks. Some member is left, so the key keeps its expiry."""
        at_redis, at_torc = ([member.decode("latin-1") for member in reply.texts() if member is not None] for reply in popped)
        if not at_torc:
            return
        self.redis.ask("SADD", key, *at_redis)
        self.redis.ask("SREM", key, *at_torc)
        self.compare([Call(["SMEMBERS", key]), Call(["SADD", key, *at_torc])])

    def loaded_script(self):
        call = scripts.wrap(self.random, self.generator.plain_call(), self.keys)
        source = call.words[1] = f"{call.words[1]} -- {self.prefix}{self.session}"
        digest = scripts.digest_of(source)
        if self.random.random() < 0.7:
            self.compare([Call(["SCRIPT", "LOAD", source])])
            self.session += 1  # another daemon must know it
        else:
            self.compare([call])
        by_digest = [call.name.replace("EVAL", "EVALSHA"), self.random.choice([digest, digest.upper()]), *call.words[2:]]
        self.compare([Call(by_digest, inner=call.inner), Call(["SCRIPT", "EXISTS", digest, scripts.UNKNOWN_DIGEST])])

    def pattern(self):
        self.compare([lua_patterns.call(self.random) for _ in range(4)])

    def transaction(self):
        self.compare(self.transaction_calls())

    def transaction_calls(self):
        calls, queued = [Call(["MULTI"])], []
        for _ in range(self.random.randint(0, 5)):
            call, chance = self.generator.plain_call(), self.random.random()
            if chance < 0.03:
                calls.append(Call(self.random.choice([["MULTI"], ["WATCH", self.keys[0]]])))  # refused, and EXEC then fails
                continue
            if chance < 0.06:
                call = Call(self.random.choice([["PING"], ["ECHO", "a"], ["UNWATCH"]]))
            elif chance < 0.16:
                call = scripts.wrap(self.random, call, self.keys)
            calls.append(call)
            queued.append(call)
        return [*calls, Call(["EXEC"], queued=queued) if self.random.random() < 0.9 else Call(["DISCARD"])]

    def watch(self):
        watched, written = set(), set()
        for _ in range(self.random.randint(1, 2)):
            keys = self.random.sample(self.keys, self.random.randint(1, 2))
            self.compare([Call(["WATCH", *keys])])
            watched.update(keys)
        for _ in range(self.random.randint(0, 3)):
            self.pair.compare(self.session + (self.random.random() < 0.8), [call := self.generator.plain_call()])
            written |= self.keys_written_by(call)
        if self.random.random() < 0.15:
            self.compare([Call(["UNWATCH"])])
            watched.clear()
        if known_differences.may_end_watch(written, watched):
            self.pair.compare_unless_null(self.session, self.transaction_calls())
        else:
            self.transaction()

    def keys_written_by(self, call):
        keys = self.redis.ask("COMMAND", "GETKEYSANDFLAGS", *call.words)
        entries = [entry.texts() for entry in keys.value] if keys.has_elements() else []
        # Redis calls the keys of XREADGROUP read-only, although it changes their groups.
        return {key.decode("latin-1") for key, *flags in entries if b"RO" not in flags or call.name == "XREADGROUP"}

    def misplaced(self):
        call = Call(self.random.choice([["EXEC"], ["DISCARD"], ["UNWATCH"], ["WATCH"], ["MULTI", "a"], ["UNWATCH", "a"]]))
        self.compare([call])
        if known_differences.opens_failed_transaction(call):
            self.pair.tell_redis(self.session, "MULTI")
            self.pair.tell_redis(self.session, *call.words)
            self.compare([self.generator.plain_call(), Call(["EXEC"])])

    def walk(self):
        key = self.random.choice(self.keys)
        name = {"hash": "HSCAN", "zset": "ZSCAN"}.get(self.type_of(key), "SSCAN")
        self.pair.compare_scan(self.session, Call([name, key, "0", "COUNT", self.random.choice("123")]), 2)

    def compare_content(self):
        for key in self.keys:
            self.session += 1
            name, *rest = _READ_ALL.get(self.type_of(key), ["EXISTS"])
            reads = [["TYPE", key], [name, key, *rest], ["PEXPIRETIME", key], ["XINFO", "STREAM", key, "FULL", "COUNT", "0"]]
            if name == "HGETALL":
                fields = [field.decode("latin-1") for field in sorted(self.content_of(key))]
                reads.append(["HPEXPIRETIME", key, "FIELDS", str(len(fields)), *fields])
            self.compare([Call(words, topic=f"{words[0]} at the end") for words in reads])

    def list_keys(self):
        """Seldom, since it walks over the keys of all seeds."""
        chance = self.random.random()
        if chance < 0.25:
            kind = self.random.choice([kind if kind in _READ_ALL else "zset" if kind == "geo" else "string" for kind in self.generator.types])
            words = ["SCAN", "0", "MATCH", self.prefix + "*", "COUNT", "1000", "TYPE", self.random.choice([kind, kind.upper()])]
            self.pair.compare_scan(self.session, Call(words), 1)
        elif chance < 0.3:
            self.compare([Call(["KEYS", self.prefix + "*"])])

    def type_of(self, key):
        return self.redis.ask("TYPE", key).value.decode()

    def content_of(self, key):
        kind = self.type_of(key)
        if kind not in ("hash", "set", "zset"):
            return {}
        name, *rest = _READ_ALL[kind]
        texts = self.redis.ask(name, key, *rest).texts()
        return dict.fromkeys(texts) if kind == "set" else dict(zip(texts[::2], texts[1::2], strict=True))
