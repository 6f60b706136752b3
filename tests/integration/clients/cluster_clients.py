"""redis-py's cluster client, for cluster_port_test: first its features, then counters until the file `stop` exists."""

import os
import time
from pathlib import Path

import redis
from checks import expect

client = redis.RedisCluster(host="127.0.0.1", port=int(os.environ["CLUSTER_PORT"]), socket_timeout=10,
                            socket_connect_timeout=10, username="app", password="secret", ssl=True,
                            ssl_ca_certs=os.environ["TORC_TLS_CA"], client_name="redis-py", decode_responses=True)
keys = [f"redis-py:{n}" for n in range(40)]

pipeline = client.pipeline()
for key in keys:
    pipeline.set(key, 0).get(key)
expect("a pipeline over all masters", pipeline.execute(), [True, "0"] * len(keys))
expect("SCAN at all masters", sorted(client.scan_iter("redis-py:*", count=10)), sorted(keys))
expect("KEYS at all masters", sorted(client.keys("redis-py:*", target_nodes=client.PRIMARIES)), sorted(keys))
with client.pipeline(transaction=True) as transaction:
    transaction.watch("{py}a")
    transaction.multi()
    expect("a transaction", transaction.incr("{py}a").incr("{py}b").execute(), [1, 1])
script = client.register_script("return redis.call('GET', KEYS[1])")
expect("a script", [script(keys=[key]) for key in keys], ["0"] * len(keys))
subscriber = client.pubsub(ignore_subscribe_messages=True)
subscriber.subscribe("py-news")
while not (message := subscriber.get_message(timeout=0.1)):
    client.publish("py-news", "hello")
expect("a message", message["data"], "hello")
subscriber.close()

acknowledged = dict.fromkeys(keys, 0)
errors = 0
while not Path("stop").exists():
    try:
        for key in keys:
            value = client.incr(key)
            expect(f"{key} has grown", value > acknowledged[key], True)
            acknowledged[key] = value
        with open("redis-py.rounds", "a") as rounds:
            rounds.write("\n")
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        errors += 1
        print(repr(error), flush=True)
    time.sleep(0.5)
print(f"no acknowledged write is lost; {errors} errors")
