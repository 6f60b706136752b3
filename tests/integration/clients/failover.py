"""redis-py while its daemon is killed: failover.py PORT CASE. README.md describes the steps."""

import os
import sys
import time
from pathlib import Path

import redis
from checks import HOSTS, expect
from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException

port, case = int(sys.argv[1]), sys.argv[2]
name = f"failover.py-{case}"


def write_through_the_kill(client):
    last, longest, errors, rounds = time.monotonic(), 0.0, 0, 0
    while True:
        is_after_kill = os.path.exists("killed")
        try:
            for i in range(12):
                client.set(f"{name}:{i}", rounds)
                expect("a read", client.get(f"{name}:{i}"), str(rounds).encode())
        except (redis.RedisError, RedisClusterException) as error:
            errors += 1
            print(repr(error), flush=True)
        else:
            now = time.monotonic()
            last, longest, rounds = now, max(longest, now - last), rounds + 1
            if rounds == 1:
                Path(f"{name}.ready").write_text(str(os.getpid()))
            if is_after_kill:
                return f"longest pause {longest:.2f} s, {errors} errors"
        time.sleep(0.05)


def by_host_name():
    return redis.Redis("torc.test", port)


def host():
    return write_through_the_kill(by_host_name())


def cluster():
    return write_through_the_kill(RedisCluster("torc.test", port + 300))


def lock():
    client = by_host_name()
    held = client.lock(name, timeout=120)
    expect("acquire", held.acquire(blocking=False), True)
    write_through_the_kill(client)
    rival = redis.Redis(HOSTS[2], port).lock(name)
    expect("a rival", rival.acquire(blocking=False), False)
    expect("extend", held.extend(10), True)
    held.release()
    expect("the rival, after the release", rival.acquire(blocking=False), True)
    return "still held"


print({one.__name__: one for one in (host, cluster, lock)}[case]())
