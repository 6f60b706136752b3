"""Moves values by DUMP and RESTORE. round_trip.py compares them.

    payloads.py encodings PORT     keys in each encoding that a Redis has
    payloads.py copy PORT PORT     all keys, in turn alone, in MULTI and by scripts
"""

import sys

from connection import Connection
from round_trip import DATABASES, expiry_of, plain, run

SCRIPT = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"


def encodings(port):
    numbers = [str(sign * 2**bits + step) for bits in (0, 3, 7, 12, 15, 23, 31, 62) for sign in (1, -1) for step in (-1, 0)]
    # On both sides of each size at which a length takes a further byte.
    texts = [("ab" * size)[:size] for size in (0, 63, 64, 125, 126, 253, 254, 4095, 4096, 16377, 16379, 16383, 16384, 70000)]
    disputed = "x" * 16378  # Its back-length is padded, except by Valkey 9.1.0 and Redis 8.8.0.
    scores = ["inf", "-inf", "0.1", "-7", "1e300", "5e-324", "4503599627370497"]
    many = [f"m{number}" for number in range(1500)]
    commands = [*(["SET", f"string{i}", word] for i, word in enumerate(numbers + texts)),
                ["XADD", "disputed", "1-1", "f", disputed, "g", "w"], ["XADD", "disputed", "2-1", disputed, "x" * 2097146],
                ["RPUSH", "items", *numbers, disputed, *texts], ["RPUSH", "many items", *many],
                *(["SADD", f"integers{bits}", "1", str(-(2**bits))] for bits in (14, 30, 63)),
                ["SADD", "members", "a", "7"], ["SADD", "many members", *many],
                ["HSET", "fields", *numbers], ["HSET", "many fields", *many],
                ["ZADD", "scores", *(word for score in scores for word in (score, "at " + score))],
                ["ZADD", "many scores", *(word for i, name in enumerate(many) for word in (scores[i % len(scores)], name))],
                *(["XADD", "entries", f"{i * i * i * 99991 + 1}-{i % 3 * 2**62}", *(["f", word] if i % 5 else [word, "v", "g", "w"])]
                  for i, word in enumerate(numbers + texts + many[:250])),
                ["XGROUP", "CREATE", "entries", "g", "0"], ["XREADGROUP", "GROUP", "g", "ann", "COUNT", "150", "STREAMS", "entries", ">"],
                ["XDEL", "entries", "1-0"], ["XGROUP", "CREATECONSUMER", "entries", "g", "idle"]]
    for reply in run(Connection(int(port)), commands):
        plain(reply)


def ask(server, way, name, key, *words):
    if way == 0:
        return plain(server.ask(name, key, *words))
    if way == 1:
        return plain(run(server, [["MULTI"], [name, key, *words], ["EXEC"]])[-1])[0]
    return plain(server.ask("EVAL", SCRIPT, "1", key, name, *words))


def copy(source_port, target_port):
    for database in DATABASES:
        source, target = (Connection(int(port), database=database) for port in (source_port, target_port))
        for i, name in enumerate(sorted(plain(source.ask("KEYS", "*")))):
            key = name.decode("latin-1")
            if plain(source.ask("TYPE", key)) == b"causal":
                plain(source.ask("DEL", key))
                continue
            payload = ask(source, i % 3, "DUMP", key).decode("latin-1")
            ask(target, i % 3, "RESTORE", key, str(max(expiry_of(source, key), 0)), payload, "ABSTTL", "REPLACE")


if __name__ == "__main__":
    {task.__name__: task for task in (encodings, copy)}[sys.argv[1]](*sys.argv[2:])
