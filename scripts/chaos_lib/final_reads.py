"""Final reads: what the cluster holds after the last fault."""

import time

from . import load
from .history import OK, READ, UNKNOWN, key_name, value_of
from .resp import Connection, ReplyError

BATCH = 200
TIMEOUT = 20


def _lasting_keys(keys):
    return range(load.FEW_KEYS + keys)


def read_all(cluster, keys):
    """Reads every key at level quorum, through all daemons in turn; returns the operations."""
    operations, wanted = [], list(_lasting_keys(keys))
    wanted += range(load.BRIEF_FIRST, load.BRIEF_FIRST + load.BRIEF_KEYS)
    daemons = cluster.up()
    for turn, first in enumerate(range(0, len(wanted) if daemons else 0, BATCH)):
        daemon, batch = daemons[turn % len(daemons)], wanted[first:first + BATCH]
        start = time.monotonic_ns()
        try:
            with Connection(daemon.address, TIMEOUT) as connection:
                replies = connection.pipeline([("GET", key_name(key)) for key in batch])
        except OSError:
            replies = [ReplyError("closed")] * len(batch)
        end = time.monotonic_ns()
        for key, reply in zip(batch, replies):
            failed = isinstance(reply, ReplyError)
            operations.append((start, end, key, READ, 0 if failed else value_of(reply), UNKNOWN if failed else OK,
                               daemon.index, 0, True))
    return operations


def stale_copies(cluster, keys):
    """(copies that differ from the newest one of their key, copies compared). A coordinator that stores a key answers
    a read at level `one` from its own copy, so each owner is asked for its keys. Call it before `read_all`, which
    repairs. None if a daemon does not answer."""
    names = [key_name(key) for key in _lasting_keys(keys)]
    daemons = {each.name: each for each in cluster.up()}
    copies = {name: [] for name in names}
    try:
        with Connection(next(iter(daemons.values())).address, TIMEOUT) as connection:
            owned = connection.pipeline([("TORC.OWNERS", name) for name in names])
        held = {}
        for name, reply in zip(names, owned):
            for owner in reply[3]:  # partition, P, owners, [[name, N, ...], ...]
                held.setdefault(owner[1].decode(), []).append(name)
        for owner, mine in held.items():
            with Connection(daemons[owner].address, TIMEOUT) as connection:
                for name, value in zip(mine, connection.pipeline([("TORC.GET", each, "LEVEL", "one") for each in mine])):
                    copies[name].append(value)
    except (OSError, StopIteration, KeyError, TypeError):
        return None
    # Values do not tell which is the newest: the one that most copies have is taken for it.
    stale = sum(len(each) - max(map(each.count, each)) for each in copies.values() if each)
    return stale, sum(map(len, copies.values()))
