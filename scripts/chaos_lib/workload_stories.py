"""Stories for the selftest: small histories of the workloads, and what is wrong with each."""

from collections import Counter
from collections.abc import Iterable, Iterator

from . import carts, large_collections, limiter, medley_stories, script_lock, several_keys, transfers, workloads
from .history import OK, REFUSED, UNKNOWN
from .transfers import ONCE, ORDER, OVERDRAWN, SUM
from .workload import SECOND, Call, Violation

# What happens, what the checker has found, and the kinds that it must find.
Story = tuple[str, Iterable[Violation], list[str]]


def _call(at: float, reply: object = 1, outcome: int = OK) -> Call:
    return Call(int(at * SECOND), int(at * SECOND) + 1, 1, outcome, reply)


def _lock_stories() -> Iterator[Story]:
    def acquire(at: float, token: int, fence: int, outcome: int = OK) -> script_lock.Attempt:
        return script_lock.Attempt(0, token, "acquired", _call(at, fence, outcome))

    def extend(at: float, token: int, reply: int = 1) -> script_lock.Attempt:
        return script_lock.Attempt(0, token, "extended", _call(at, reply))

    def release(at: float, token: int, reply: int = 1, outcome: int = OK) -> script_lock.Attempt:
        return script_lock.Attempt(0, token, "released", _call(at, reply, outcome))

    first = acquire(1, 7, 1)
    for what, attempts, is_wrong in [
        ("is handed over", [first, acquire(1.1, 9, 0), extend(1.2, 7), release(1.4, 7), acquire(1.5, 8, 2)], False),
        ("expires", [first, acquire(6, 8, 2), release(6.5, 7, 0)], False),
        ("is released without an answer", [first, release(1.2, 7, 0, UNKNOWN), acquire(1.5, 8, 2)], False),
        ("is granted without an answer", [acquire(1, 7, 0, UNKNOWN), acquire(6, 8, 2)], False),
        ("has two holders", [first, acquire(2, 8, 2)], True),
        ("is free after a refused release", [first, release(1.2, 7, 0, REFUSED), acquire(1.5, 8, 2)], True),
        ("forgets an extension", [first, extend(4.5, 7), acquire(6, 8, 2)], True),
        ("is released by its old holder", [first, acquire(6, 8, 2), release(7, 7)], True),
        ("is lost", [first, extend(2, 7, 0)], True),
        ("repeats a fencing number", [first, acquire(6, 8, 1)], True),
        ("lowers its fencing number", [acquire(0, 6, 0, UNKNOWN), acquire(1, 7, 2), acquire(6, 8, 1)], True),
        ("counts a grant twice", [first, acquire(6, 8, 3)], True),
    ]:
        yield f"a script's lock {what}", script_lock.check(attempts), [script_lock.HELD] * is_wrong


def _limiter_stories() -> Iterator[Story]:
    def request(ms: int, is_admitted: bool = True, ahead_ms: int = 0) -> limiter.Request:
        return limiter.Request(0, is_admitted, ms + ahead_ms, ms + ahead_ms, ms, ms + 1, _call(ms / 1000))

    full, window = [request(ms) for ms in range(limiter.LIMIT)], limiter.WINDOW_MS
    yield "a window slides", limiter.check([*full, request(window - 1, False), request(window)]), []
    yield "one too many is admitted", limiter.check([*full, request(window - 1)]), [limiter.EXCEEDED]
    yield "a script sees a clock that is ahead", limiter.check([*full, request(9, ahead_ms=9000)]), [limiter.MISTIMED]
    yield "a script sees a clock that is behind", limiter.check([request(9, ahead_ms=-3_600_000)]), [limiter.MISTIMED]


def _transfer_stories() -> Iterator[Story]:
    def transfer(number: int, amount: int, outcome: int = OK) -> transfers.Transfer:
        return transfers.Transfer(0, number, transfers.BY_WATCH, 0, 1, amount, _call(number, 1, outcome))

    def audit(at: float, source: bytes = b"", target: bytes = b"") -> transfers.Audit:
        return transfers.Audit(0, [source, target, *[b""] * (transfers.ACCOUNTS - 2)], _call(at))

    done, unknown, whole = transfer(1, 30), transfer(1, 30, UNKNOWN), (b"-30:1 ", b"+30:1 ")
    stories: list[tuple[str, list[transfers.Transfer | transfers.Audit], list[str]]] = [
        ("happens", [audit(0), done, audit(5, *whole)], []),
        ("without an answer happens late", [unknown, audit(5), audit(6, *whole)], []),
        ("without an answer never happens", [unknown, audit(5)], []),
        ("without an answer happens by half", [unknown, audit(5, whole[0])], [ONCE, SUM]),
        ("without an answer is undone", [unknown, audit(5, *whole), audit(6)], [ORDER]),
        ("is lost", [done, audit(5)], [ONCE]),
        ("happens twice", [done, audit(5, whole[0] * 2, whole[1] * 2)], [ONCE]),
        ("is refused and happens", [transfer(1, 30, REFUSED), audit(5, *whole)], [ONCE]),
        ("happens before it is sent", [audit(0, *whole), done], [ONCE]),
        ("damages a ledger", [done, audit(5, whole[0] + b"?", whole[1])], [ONCE]),
        ("overdraws", [done, transfer(2, 80), audit(5, b"-30:1 -80:2 ", b"+30:1 +80:2 ")], [OVERDRAWN]),
        ("is before and after another", [done, transfer(2, 5), audit(5, b"-30:1 -5:2 ", b"+5:2 +30:1 ")], [ORDER]),
        ("gives way to another", [unknown, transfer(2, 50, UNKNOWN), audit(5, *whole), audit(6, b"-50:2 ", b"+50:2 ")], [ORDER]),
    ]
    for what, history, kinds in stories:
        yield f"a transfer {what}", transfers.check(history), kinds


def _chain_stories() -> Iterator[Story]:
    def chain(outcome: int = OK) -> several_keys.Entry:
        return several_keys.Entry(several_keys.CHAINS, 1, _call(1, outcome=outcome)._replace(end=3 * SECOND))

    def read(at: float, *links: int) -> several_keys.Entry:
        values = [b"1" if link in links else None for link in reversed(range(several_keys.LINKS))]
        return several_keys.Entry(several_keys.CHAIN_READS, 1, _call(at, values))

    for what, history, is_wrong in [
        ("happens in order", [chain(), read(1.5), read(2, 0, 1), read(4, *range(several_keys.LINKS))], False),
        ("has a gap", [chain(), read(2, 0, 2)], True),
        ("without an answer has a gap", [chain(UNKNOWN), read(4, 0, 2)], False),
        ("is acknowledged and lacks its end", [chain(), read(4, 0, 1)], True),
    ]:
        yield f"a pipeline {what}", several_keys.check(history), [several_keys.UNORDERED] * is_wrong


def _row_stories() -> Iterator[Story]:
    def mset(number: int, outcome: int = OK) -> several_keys.Entry:
        return several_keys.Entry(several_keys.MSETS, number, _call(number, outcome=outcome))

    def mget(at: float, first: bytes | None, others: bytes | None) -> several_keys.Entry:
        return several_keys.Entry(several_keys.MGETS, 0, _call(at, [first, *[others] * (len(several_keys.ROW) - 1)]))

    for what, history, is_wrong in [
        ("happens", [mget(0, None, None), mset(1), mset(2), mget(3, b"2", b"2")], False),
        ("without an answer happens late", [mset(1, UNKNOWN), mset(2), mget(3, b"1", b"1")], False),
        ("without an answer happens by half", [mset(1), mset(2, UNKNOWN), mget(3, b"2", b"1")], True),
        ("is refused and happens", [mset(1, REFUSED), mget(3, b"1", b"1")], True),
        ("is lost", [mset(1), mget(3, None, None)], True),
        ("is undone", [mset(1), mset(2), mget(3, b"1", b"1")], True),
    ]:
        yield f"an MSET {what}", several_keys.check(history), [several_keys.TORN] * is_wrong


def _element_stories() -> Iterator[Story]:
    for what, found, is_wrong in [("is whole", b"abc", False), ("lacks its end", b"ab", True), ("has more", b"abcc", True),
                                  ("is out of order", b"acb", True)]:
        read = _call(1, [bytes([each]) for each in found])
        yield f"a long list {what}", large_collections.check("list", ["a", "b", "c"], read), [large_collections.ELEMENTS] * is_wrong


def _cart_stories() -> Iterator[Story]:
    added = [carts.Addition("cart", 1, "one", _call(1)), carts.Addition("cart", 2, "sloppy", _call(2, outcome=UNKNOWN))]
    yield "a cart keeps what was acknowledged", carts.check(added, {"cart": {1}}), []
    yield "a cart loses an item", carts.check(added, {"cart": {2}}), [carts.KEPT]


def _service_stories() -> Iterator[Story]:
    workload = transfers.Transfers()
    everything = Counter(workload.MUST_SUCCEED)
    yield "a workload works", workloads.check_service(workload, everything, [_call(1, "TIMEOUT", UNKNOWN)]), []
    yield ("a script is forgotten", workloads.check_service(workload, everything, [_call(1, "NOSCRIPT No", REFUSED)]),
           [workloads.FORGOTTEN])
    yield ("no transfer by WATCH succeeds", workloads.check_service(workload, everything - Counter([transfers.BY_WATCH]), []),
           [workloads.IDLE])


def stories() -> list[Story]:
    return [*_lock_stories(), *_limiter_stories(), *_transfer_stories(), *medley_stories.stories(), *_chain_stories(),
            *_row_stories(), *_cart_stories(), *_element_stories(), *_service_stories()]
