"""A cache whose entries expire, by redis-py: cache.py SECONDS PORT..."""

import sys
import time

import redis

seconds = float(sys.argv[1])
ports = [int(port) for port in sys.argv[2:]]
daemons = [redis.Redis(port=port, socket_timeout=10, decode_responses=True) for port in ports]


def ask(call):
    """The answer of the first daemon that has one; a daemon that dies is no reason to fail."""
    end = time.monotonic() + 20
    while True:
        for daemon in daemons:
            try:
                return call(daemon)
            except (redis.ConnectionError, redis.TimeoutError):
                continue
            except redis.ResponseError as error:
                if not str(error).startswith(("UNAVAILABLE", "TIMEOUT")) or time.monotonic() > end:
                    raise
        if time.monotonic() > end:
            raise SystemExit("no daemon answers")
        time.sleep(0.05)


def expect(what, got, wanted):
    if got != wanted:
        raise SystemExit(f"{what}: wanted {wanted!r}, got {got!r}")


def expect_lifetime(key, lifetime, set_after):
    left = ask(lambda r: r.ttl(key))
    if not lifetime - 1 - (time.monotonic() - set_after) <= left <= lifetime:
        raise SystemExit(f"TTL: {left} of {lifetime}")


def after_its_end(daemon, key):
    """What GET and TTL say. A daemon's time is late by its uncertainty, which a busy machine widens."""
    ends_ms = daemon.execute_command("PEXPIRETIME", key)
    if ends_ms > (time.time() + 5) * 1000:
        raise SystemExit(f"{key} ends only at {ends_ms}")
    while (now := daemon.time())[0] * 1000 + now[1] // 1000 <= ends_ms:
        time.sleep(0.05)
    return daemon.get(key), daemon.ttl(key)


end = time.monotonic() + seconds
rounds = 0
while time.monotonic() < end or rounds == 0:
    rounds += 1
    page, short = f"page:{rounds}", f"short:{rounds}"
    began = time.monotonic()
    expect("SET EX", ask(lambda r: r.set(page, "<html>", ex=300)), True)
    expect("SET PX", ask(lambda r: r.set(short, "soon gone", px=300)), True)
    expect_lifetime(page, 300, began)
    expect("EXPIRE", ask(lambda r: r.expire(page, 600)), True)
    expect("EXPIRE GT", ask(lambda r: r.expire(page, 10, gt=True)), False)
    expect_lifetime(page, 600, began)
    expect("GETEX", ask(lambda r: r.getex(page, persist=True)), "<html>")
    expect("TTL after PERSIST", ask(lambda r: r.ttl(page)), -1)
    time.sleep(0.5)
    expect("an expired entry, and its TTL", ask(lambda r: after_its_end(r, short)), (None, -2))
    with ask(lambda r: r.pipeline(transaction=False)) as pipe:
        pipe.get(page).delete(page).exists(page)
        try:
            expect("a pipeline", pipe.execute(), ["<html>", 1, 0])
        except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError):
            pass  # it may have been half way
print(f"{rounds} rounds")
