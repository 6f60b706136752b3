"""Compares the commands that Valkey 9.1 lacks with Redis 8, by replies and keyspace events: newer_commands.py REDIS_PORT TORC_PORT"""

import random
import sys

from connection import Connection

NAMES = {"DELEX", "XACKDEL", "XDELEX"}
ROUNDS, COMMANDS = 30, 30
ENTRIES = 12


def random_command(chance, absent):
    """`absent` has the ids that the stream lacks by now. With ACKED, Redis answers for these otherwise than Valkey."""
    value, other = chance.choices("ab", k=2)
    key, group = chance.choices(["s", "none"], [9, 1])[0], chance.choices(["g", "h", "none"], [5, 5, 1])[0]
    mode = chance.choice(["", "KEEPREF", "DELREF", "ACKED", "acked"])
    ids = [f"{number}-1" for number in range(1, ENTRIES + 2)]
    if mode.upper() == "ACKED":
        ids = [one for one in ids if one not in absent]
    if not ids:
        return "XLEN s"
    picked = chance.sample(ids, min(len(ids), chance.randint(1, 3)))
    listed = f"IDS {len(picked)} {' '.join(picked)}"
    options = chance.choice([f"{mode} {listed}", f"{listed} {mode}"])
    return chance.choice([
        f"SET k {value} IFNE {other} {chance.choice(['', 'GET', 'EX 1000', 'KEEPTTL'])}",
        f"DELEX k {chance.choice(['', f'IFEQ {value}', f'IFNE {value}'])}",
        f"XREADGROUP GROUP {chance.choice('gh')} ann COUNT 3 STREAMS s >",
        f"XDELEX {key} {options}",
        f"XACKDEL {key} {group} {options}",
        f"XACKDEL {key} {group} {options}",
    ])


class Server:
    def __init__(self, port):
        self.client, self.listener = Connection(port), Connection(port)
        self.client.ask("CONFIG", "SET", "notify-keyspace-events", "Eg$t")
        self.listener.ask("PSUBSCRIBE", "__keyevent@0__:*")

    def run(self, lines):
        self.client.send([line.split() for line in lines])
        return [str(self.client.read()) for _ in lines]

    def events(self):
        """Returns those since the last call, in their order for each key."""
        self.client.ask("APPEND", "end", "x")
        events = []
        while (event := self.listener.read().texts()[-2:])[1] != b"end":
            events.append(event)
        return sorted(events, key=lambda one: one[1])


def expect_same(what, theirs, ours):
    if theirs != ours:
        sys.exit(f"{what}\n  Redis {theirs}\n  torc  {ours}")


def compare(redis, torc, chance):
    def both(*lines):
        expect_same(lines, redis.run(lines), torc.run(lines))

    entries = [f"{number}-1" for number in range(1, ENTRIES + 1)]
    both("DEL s k", *(f"XADD s {one} f v" for one in entries), "XGROUP CREATE s g 0", "XGROUP CREATE s h 0")
    for _ in range(COMMANDS):
        present = {entry.value[0].value.decode() for entry in redis.client.ask("XRANGE", "s", "-", "+").value}
        command = random_command(chance, {*entries, f"{ENTRIES + 1}-1"} - present)
        both(command, "GET k", "XRANGE s - +", "XPENDING s g", "XPENDING s h")
    expect_same("the events", redis.events(), torc.events())


def main():
    redis, torc = (Server(int(port)) for port in sys.argv[1:])
    for name in NAMES:
        expect_same(name, *(str(server.client.ask("COMMAND", "INFO", name).value[0].value[:6]) for server in (redis, torc)))
    for seed in range(ROUNDS):
        compare(redis, torc, random.Random(seed))
    for server in (redis, torc):
        server.client.ask("CONFIG", "SET", "notify-keyspace-events", "")


if __name__ == "__main__":
    main()
