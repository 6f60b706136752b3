"""redis-py: redis_py.py PORT CASE"""

import sys
from concurrent.futures import ThreadPoolExecutor

import redis
from checks import HOSTS, expect
from redis.cluster import RedisCluster

port = int(sys.argv[1])
daemons = [redis.Redis(host, port, socket_timeout=10, decode_responses=True) for host in HOSTS]


def at_each_daemon(work):
    with ThreadPoolExecutor(len(daemons)) as pool:
        list(pool.map(work, daemons))


def lock():
    held = daemons[0].lock("py:lock", timeout=30)
    expect("acquire", held.acquire(blocking=False), True)
    expect("a rival", daemons[1].lock("py:lock").acquire(blocking=False), False)
    expect("extend", held.extend(30), True)
    expect("the time left", 50 < daemons[2].ttl("py:lock") <= 60, True)
    expect("reacquire", held.reacquire(), True)
    held.release()

    def count(client):
        for _ in range(15):
            with client.lock("py:lock", timeout=30, sleep=0.005, blocking_timeout=60):
                client.set("py:guarded", int(client.get("py:guarded") or 0) + 1)

    at_each_daemon(count)
    expect("increments under the lock", daemons[0].get("py:guarded"), "45")


def pipeline():
    pipe = daemons[0].pipeline()
    pipe.set("py:name", "Ada").incr("py:visits").hset("py:user", mapping={"age": 36}).rpush("py:log", "a", "b")
    pipe.sadd("py:tags", "x").zadd("py:board", {"Ada": 1.5}).expire("py:user", 100).get("py:name")
    expect("the replies", pipe.execute(), [True, 1, 1, 2, 1, 1, True, "Ada"])
    pipe = daemons[1].pipeline()
    pipe.hgetall("py:user").lrange("py:log", 0, -1).smembers("py:tags").zrange("py:board", 0, -1, withscores=True)
    expect("at another daemon", pipe.execute(), [{"age": "36"}, ["a", "b"], {"x"}, [("Ada", 1.5)]])


def watch():
    daemons[0].mset({"py:from": 100, "py:to": 0})

    def transfer(client):
        moved = 0
        with client.pipeline() as pipe:
            while moved < 15:
                try:
                    pipe.watch("py:from", "py:to")
                    source, target = int(pipe.get("py:from")), int(pipe.get("py:to"))
                    pipe.multi()
                    pipe.set("py:from", source - 1).set("py:to", target + 1).execute()
                    moved += 1
                except redis.WatchError:
                    continue

    at_each_daemon(transfer)
    expect("the balances", daemons[1].mget("py:from", "py:to"), ["55", "45"])


def pubsub():
    def heard(subscriber):
        message = subscriber.get_message(timeout=10)
        return message and (message["type"], message["channel"], message["data"])

    by_name, by_pattern = daemons[1].pubsub(), daemons[2].pubsub()
    by_name.subscribe("py:news")
    by_pattern.psubscribe("py:n*")
    expect("SUBSCRIBE", heard(by_name), ("subscribe", "py:news", 1))
    expect("PSUBSCRIBE", heard(by_pattern), ("psubscribe", "py:n*", 1))
    for i in range(50):
        daemons[0].publish("py:news", i)
    for i in range(50):
        expect("by name", heard(by_name), ("message", "py:news", str(i)))
        expect("by pattern", heard(by_pattern), ("pmessage", "py:news", str(i)))
    by_name.unsubscribe("py:news")
    expect("UNSUBSCRIBE", heard(by_name), ("unsubscribe", "py:news", 0))


def cluster():
    client = RedisCluster(host=HOSTS[1], port=port + 300, socket_timeout=10, decode_responses=True)
    keys = [f"py:cluster:{i}" for i in range(100)]
    expect("the nodes", [node.host for node in client.get_nodes()], ["torc.test"])
    pipe = client.pipeline()
    for key in keys:
        pipe.set(key, key)
    expect("a pipeline", pipe.execute(), [True] * len(keys))
    expect("mget_nonatomic", client.mget_nonatomic(keys), keys)
    expect("cluster_keyslot", client.cluster_keyslot("a{b}c"), client.keyslot("a{b}c"))
    expect("scan_iter", sorted(client.scan_iter(match="py:cluster:*", count=20)), sorted(keys))
    expect("delete", client.delete(*keys), len(keys))


{case.__name__: case for case in (lock, pipeline, watch, pubsub, cluster)}[sys.argv[2]]()
