"""Writers for the drill of recovery_test, and an audit of what a restore has brought back of their writes.

drill.py write JOURNAL IDLE_KEYS VALUE_BYTES HOST...   sets the idle keys, and then writes until the cluster is lost
drill.py audit JOURNAL IDLE_KEYS VALUE_BYTES HOST      fails unless the cluster is what one moment of the backup had

Each writer takes numbered steps. Most are a transaction on keys of all types, so the number of a writer's last step
tells what all its keys must hold. The journal gets a line when a step begins, and one when it is acknowledged. The test
adds such lines for the backup, as step 0 of the writer "backup".
"""

import itertools
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import redis

PORT = 7001
DATABASES = {"ann": 0, "bob": 0, "cid": 0, "dee": 5}  # of each writer
ACCOUNTS = 7
FAR_MS = 4102444800123
NEVER = -1
KEPT_STRINGS = 5

task, journal_path, idle_keys, value_bytes, *hosts = sys.argv[1:]


def connect(host, database=0):
    server = redis.Redis(host, PORT, db=database, decode_responses=True, socket_timeout=120)
    server.response_callbacks.clear()
    return server


def value_of(step):
    return f"{step:0{value_bytes}}"


def is_causal(step):
    return step % 10 == 0


def accounts_of(step):
    return f"account:{step % ACCOUNTS}", f"account:{(step + 3) % ACCOUNTS}"


def transaction_of(writer, step):
    value, (payer, payee) = value_of(step), accounts_of(step)
    if step == 1:
        yield "XGROUP", "CREATE", f"{writer}:stream", "group", "0", "MKSTREAM"
    yield "SET", f"{writer}:step", step
    yield "SET", f"{writer}:string:{step}", value, "PXAT", FAR_MS + step
    yield "DEL", f"{writer}:string:{step - KEPT_STRINGS}", f"{writer}:string:{step - KEPT_STRINGS - 1}"
    yield "APPEND", f"{writer}:text", value
    yield "HSETEX", f"{writer}:hash", "PXAT", FAR_MS + step, "FIELDS", 1, step, value
    yield "RPUSH", f"{writer}:list", value
    yield "PEXPIREAT", f"{writer}:list", FAR_MS + step
    yield "SADD", f"{writer}:set", value
    yield "ZADD", f"{writer}:zset", step, value
    yield "XADD", f"{writer}:stream", f"{step}-1", "field", value
    yield "XREADGROUP", "GROUP", "group", writer, "STREAMS", f"{writer}:stream", ">"
    yield "DECRBY", payer, step
    yield "INCRBY", payee, step


def work(writer, host, journal):
    server = connect(host, DATABASES[writer])
    for step in itertools.count(1):
        journal.write(f"begun {writer} {step}\n".encode())
        if is_causal(step):
            server.execute_command("TORC.SETV", f"{writer}:causal:{step}", "milk", "AND", "eggs")
        else:
            transaction = server.pipeline()
            for command in transaction_of(writer, step):
                transaction.execute_command(*command)
            transaction.execute()
        journal.write(f"acknowledged {writer} {step}\n".encode())
        time.sleep(0.05)


def write():
    pipeline = connect(hosts[0]).pipeline(transaction=False)
    for number in range(int(idle_keys)):
        pipeline.execute_command("SET", f"idle:{number}", number)
    pipeline.execute()
    with open(journal_path, "ab", buffering=0) as journal, ThreadPoolExecutor(len(DATABASES)) as pool:
        workers = [pool.submit(work, writer, host, journal) for writer, host in zip(DATABASES, itertools.cycle(hosts))]
        for worker in workers:
            print(repr(worker.exception()), flush=True)


def keys_after(writer, last):
    """The content and the expiry of each key that only this writer writes."""
    steps = [step for step in range(1, last + 1) if not is_causal(step)]
    values = [value_of(step) for step in steps]
    keys = {
        "step": (str(steps[-1]), NEVER),
        "text": ("".join(values), NEVER),
        "hash": ({str(step): (value_of(step), FAR_MS + step) for step in steps}, NEVER),
        "list": (values, FAR_MS + steps[-1]),
        "set": (set(values), NEVER),
        "zset": ([word for step in steps for word in (value_of(step), str(step))], NEVER),
        "stream": (([[f"{step}-1", ["field", value_of(step)]] for step in steps], [f"{step}-1" for step in steps]), NEVER),
    }
    keys |= {f"string:{step}": (value_of(step), FAR_MS + step) for step in steps if step > steps[-1] - KEPT_STRINGS}
    keys |= {f"causal:{step}": ({"milk", "eggs"}, NEVER) for step in range(1, last + 1) if is_causal(step)}
    return {(DATABASES[writer], f"{writer}:{name}"): held for name, held in keys.items()}


def wanted_keys(last_steps):
    keys = {(0, f"idle:{number}"): (str(number), NEVER) for number in range(int(idle_keys))}
    balances = Counter()
    for writer, last in last_steps.items():
        keys |= keys_after(writer, last)
        for step in itertools.filterfalse(is_causal, range(1, last + 1)):
            payer, payee = accounts_of(step)
            balances[DATABASES[writer], payer] -= step
            balances[DATABASES[writer], payee] += step
    return keys | {account: (str(balance), NEVER) for account, balance in balances.items()}


def content_of(run, key, kind):
    if kind == "hash":
        words = run("HGETALL", key)
        fields = words[::2]
        expiries = run("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
        return dict(zip(fields, zip(words[1::2], expiries, strict=True), strict=True))
    if kind == "stream":
        return run("XRANGE", key, "-", "+"), [entry[0] for entry in run("XPENDING", key, "group", "-", "+", 100_000)]
    if kind == "causal":
        return set(run("TORC.GETV", key)[1:])
    if kind == "set":
        return set(run("SMEMBERS", key))
    return run("LRANGE", key, 0, -1) if kind == "list" else run("ZRANGE", key, 0, -1, "WITHSCORES")


def ask_each(server, command, keys):
    pipeline = server.pipeline(transaction=False)
    for key in keys:
        pipeline.execute_command(command, key)
    return pipeline.execute(raise_on_error=False)


def found_keys():
    found = {}
    for database in set(DATABASES.values()):
        server = connect(hosts[0], database)
        keys = server.execute_command("KEYS", "*")
        answers = (ask_each(server, command, keys) for command in ("TYPE", "GET", "PEXPIRETIME"))
        for key, kind, string, expiry in zip(keys, *answers, strict=True):
            found[database, key] = string if kind == "string" else content_of(server.execute_command, key, kind), expiry
    return found


def last_step_of(writer, found):
    step = int(found[DATABASES[writer], f"{writer}:step"][0])
    return step + 1 if (DATABASES[writer], f"{writer}:causal:{step + 1}") in found else step


def check_one_moment(last_steps):
    """No step that the backup lacks was acknowledged before one began that it has, or before the backup began."""
    lacked = None
    with open(journal_path) as journal:
        for line in journal:
            event, writer, step = line.split()
            is_restored = writer != "backup" and int(step) <= last_steps[writer]
            if event == "acknowledged" and not is_restored:
                lacked = lacked or line
            if event == "begun" and (is_restored or writer == "backup"):
                assert lacked is None, f"{lacked!r} is not in the backup, but came before {line!r}"
    assert lacked is not None, "the journal does not have the end of the backup"


def audit():
    found = found_keys()
    last_steps = {writer: last_step_of(writer, found) for writer in DATABASES}
    wanted = wanted_keys(last_steps)
    different = sorted(key for key in wanted | found if wanted.get(key) != found.get(key))
    assert not different, f"{len(different)} of {len(wanted)} keys differ: {different[:10]}"
    check_one_moment(last_steps)
    print(f"{len(found)} keys are as after the steps {last_steps}")


{"write": write, "audit": audit}[task]()
