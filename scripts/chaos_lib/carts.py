"""Carts: causal keys that are read at level one and written at level sloppy or one, on either side of a partition."""

import itertools
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from .history import OK
from .workload import INSIST_SECONDS, Call, Session, Violation, Workload, insist

KEPT = "cart-kept"
PROMISES = {KEPT: "a cart has every item that was acknowledged on any side of a partition"}

CARTS = 3
ITEMS_PER_CART = 200  # then its clients go on with a new one, so that values stay small
LEVELS = ("one", "sloppy", "quorum")


class Addition(NamedTuple):
    cart: str
    item: int
    level: str
    call: Call


def items_in(siblings: Iterable[bytes]) -> set[int]:
    return {int(word) for sibling in siblings for word in sibling.split()}


class Carts(Workload):
    NAME = "carts"
    CLIENTS = 3
    SCRIPTS = ()
    MUST_SUCCEED = LEVELS

    def __init__(self, may_lose_disks: bool) -> None:
        super().__init__()
        self._items = itertools.count(1)
        self._may_lose_disks = may_lose_disks

    def step(self, session: Session) -> None:
        item, level = next(self._items), session.draw.choice(LEVELS)
        cart = f"cart:{item // (CARTS * ITEMS_PER_CART)}:{session.draw.randrange(CARTS)}"
        read = session.call(["TORC.GETV", cart, "LEVEL", "one"])
        if read.outcome != OK:
            return
        context, *siblings = read.reply
        value = " ".join(map(str, sorted(items_in(siblings) | {item})))
        self.history.append(Addition(cart, item, level, session.call(["TORC.SETV", cart, value, "CONTEXT", context, "LEVEL", level])))

    def successes(self) -> Counter[str]:
        return Counter(each.level for each in self.history if each.call.outcome == OK)

    def conclude(self, session: Session) -> Iterator[Violation]:
        """Stand-ins may still be handing writes over, so an item counts as lost only after a while."""
        deadline = time.monotonic() + INSIST_SECONDS
        while True:
            reads = {cart: insist(partial(session.call, ["TORC.GETV", cart, "LEVEL", "all"]))
                     for cart in {each.cart for each in self.history}}
            carts = {cart: items_in(call.reply[1:]) for cart, call in reads.items() if call.outcome == OK}
            violations = list(check(self.history, carts, self._may_lose_disks))
            if not violations or time.monotonic() > deadline:
                return iter(violations)
            time.sleep(1)


def check(additions: Iterable[Addition], carts: Mapping[str, set[int]], may_lose_disks: bool = False) -> Iterator[Violation]:
    """A write at level one is on a single disk at first, and goes with that."""
    for each in additions:
        is_safe = each.call.outcome == OK and not (may_lose_disks and each.level == "one")
        if is_safe and each.item not in carts.get(each.cart, ()):
            yield Violation(KEPT, f"{each.cart} lacks item {each.item}, added at level {each.level} {each.call}")
