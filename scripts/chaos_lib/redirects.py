"""Redirects: how a client at the cluster ports obeys MOVED. Like `redis-cli -c`, it keeps no map of the slots."""

from collections import Counter
from collections.abc import Mapping, Sequence

from .network import CLUSTER_PORT_OFFSET
from .resp import ReplyError

HOPS_MAX = 16  # then redis-py and ioredis give up
SERVED, MOVED, LOOPS = "requests served", "MOVED obeyed", "loops"
ROUTED = "routed"
PROMISES = {ROUTED: f"clients that obey MOVED are served, after {HOPS_MAX} hops at most"}

Address = tuple[str, int]


def cluster_address(client_address: Address) -> Address:
    return client_address[0], client_address[1] + CLUSTER_PORT_OFFSET


def is_moved(reply: object) -> bool:
    return isinstance(reply, ReplyError) and reply.word == "MOVED"


def has_only_moved(commands: Sequence[Sequence[str]], replies: Sequence[object]) -> bool:
    """Whether the daemon says that it has run none of the commands, so that all can be sent again."""
    if commands[0][0] == "MULTI" and commands[-1][0] == "EXEC":
        return is_moved(replies[-1]) and all(each in (b"OK", b"QUEUED") for each in replies[:-1])
    return all(map(is_moved, replies))


def named_daemon(moved: object, targets: Mapping[int, Address]) -> int:
    """The daemon at whose cluster port the error points, or 0 if it is none of the targets."""
    named = str(moved).split(" ")[-1]
    return next((node for node, address in targets.items() if "{}:{}".format(*cluster_address(address)) == named), 0)


def problems(counts: Counter[str]) -> list[tuple[str, str]]:
    """`counts` has the sums of all clients. A run in which no request was redirected, or none was served, has shown nothing."""
    found = [f"0 {each}" for each in (SERVED, MOVED) if not counts[each]]
    if counts[LOOPS]:
        found.append(f"{counts[LOOPS]} requests were redirected more than {HOPS_MAX} times")
    return [(ROUTED, words) for words in found]
