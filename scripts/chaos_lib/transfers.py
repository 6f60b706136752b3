"""Transfers: money moves between two accounts by MULTI, by WATCH and MULTI, or by a script, while audits read all accounts.

An account is a ledger, to which a transfer appends its amount and its number: "-30:17 +5:21 ". Its balance is OPENING
plus these amounts. So each audit shows which transfers have happened, how often and in which order. To keep the ledgers
short, the clients move on to the accounts of a new bank after TRANSFERS_PER_BANK transfers.
"""

import graphlib
import itertools
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from functools import partial
from typing import NamedTuple

from .history import OK, REFUSED
from .workload import Call, Session, Violation, Workload, insist

SUM = "sum"
OVERDRAWN = "overdrawn"
ONCE = "once"
ORDER = "order"
PROMISES = {
    SUM: "every audit finds the same sum in the accounts",
    OVERDRAWN: "no account that WATCH or a script guards is overdrawn",
    ONCE: "a transfer happens wholly and once, or not at all",
    ORDER: "transfers and audits happen in one order",
}

ACCOUNTS = 6
GUARDED = 4  # the first accounts; a plain MULTI, which checks no balance, takes only from the others
OPENING = 100
TRANSFERS_PER_BANK = 200
AUDITS = 0.2  # of all turns
BY_MULTI, BY_WATCH, BY_SCRIPT = WAYS = ("by MULTI", "by WATCH", "by script")

# KEYS: from, to. ARGV: the amount, the two entries.
TRANSFER = f"""
local balance = {OPENING}
for amount in string.gmatch(redis.call('GET', KEYS[1]) or '', '([+-]%d+):') do balance = balance + tonumber(amount) end
if balance < tonumber(ARGV[1]) then return 0 end
redis.call('APPEND', KEYS[1], ARGV[2])
redis.call('APPEND', KEYS[2], ARGV[3])
return 1
"""


class Transfer(NamedTuple):
    """Its outcome is REFUSED also if the money was lacking, or a watched account has changed."""

    bank: int
    number: int
    way: str
    source: int
    target: int
    amount: int
    call: Call

    def __str__(self) -> str:
        return f"transfer {self.number} of {self.amount} from {self.source} to {self.target} {self.way}, {self.call}"


class Audit(NamedTuple):
    bank: int
    ledgers: list[bytes]
    call: Call


def _key(bank: int, account: int) -> str:
    return f"account:{bank}:{account}"


def _entries(ledger: bytes) -> list[tuple[int, int]]:
    """(amount, number) of each."""
    return [(int(amount), int(number)) for amount, number in re.findall(rb"([+-]\d+):(\d+) ", ledger)]


def _balance(ledger: bytes) -> int:
    return OPENING + sum(amount for amount, _ in _entries(ledger))


class Transfers(Workload):
    NAME = "transfers"
    CLIENTS = 4
    SCRIPTS = (TRANSFER,)
    MUST_SUCCEED = (*WAYS, "audits")

    def __init__(self) -> None:
        super().__init__()
        self._numbers = itertools.count()
        self._bank = 0

    def step(self, session: Session) -> None:
        draw = session.draw
        if draw.random() < AUDITS:
            self._audit(session, self._bank)
            return
        number, way = next(self._numbers), draw.choice(WAYS)
        bank = self._bank = number // TRANSFERS_PER_BANK
        source = draw.randrange(GUARDED, ACCOUNTS) if way == BY_MULTI else draw.randrange(GUARDED)
        target = draw.choice([each for each in range(ACCOUNTS) if each != source])
        # The guarded accounts are often short of money, so that their guards matter.
        amount = draw.randint(1, OPENING // 4 if way == BY_MULTI else OPENING // 2)
        keys = _key(bank, source), _key(bank, target)
        debit, credit = f"-{amount}:{number} ", f"+{amount}:{number} "
        if way == BY_SCRIPT:
            call = session.call(self.evalsha(TRANSFER, keys, amount, debit, credit))
        elif way == BY_MULTI or self._watch(session, keys, amount):
            call = session.call(["MULTI"], ["APPEND", keys[0], debit], ["APPEND", keys[1], credit], ["EXEC"],
                                same_connection=way == BY_WATCH)
        else:
            return
        if call.outcome == OK and not call.reply:
            call = call._replace(outcome=REFUSED)
        self.history.append(Transfer(bank, number, way, source, target, amount, call))

    def successes(self) -> Counter[str]:
        return Counter(each.way if isinstance(each, Transfer) else "audits" for each in self.history if each.call.outcome == OK)

    def conclude(self, session: Session) -> Iterator[Violation]:
        for bank in sorted({each.bank for each in self.history}):
            if (call := insist(partial(self._audit, session, bank))).outcome != OK:
                yield Violation(ONCE, f"bank {bank} cannot be read after the last fault: {call.reply}")
                break
        yield from check(self.history)

    @staticmethod
    def _watch(session: Session, keys: tuple[str, str], amount: int) -> bool:
        """Whether the accounts are watched, and the first one has the amount."""
        if session.call(["WATCH", *keys]).outcome != OK:
            return False
        read = session.call(["GET", keys[0]], same_connection=True)
        if read.outcome == OK and _balance(read.reply or b"") >= amount:
            return True
        session.call(["UNWATCH"], same_connection=True)
        return False

    def _audit(self, session: Session, bank: int) -> Call:
        call = session.call(["MULTI"], *(["GET", _key(bank, each)] for each in range(ACCOUNTS)), ["EXEC"])
        if call.outcome == OK:
            self.history.append(Audit(bank, [each or b"" for each in call.reply], call))
        return call


def check(history: Iterable[Transfer | Audit]) -> Iterator[Violation]:
    """Tells of each kind once for a bank, since every later audit shows the same damage."""
    transfers: dict[int, dict[int, Transfer]] = defaultdict(dict)
    audits = defaultdict(list)
    for each in history:
        if isinstance(each, Transfer):
            transfers[each.bank][each.number] = each
        else:
            audits[each.bank].append(each)
    for bank, mine in sorted(audits.items()):
        mine.sort(key=lambda audit: audit.call.start)
        first: dict[str, str] = {}
        for audit in mine:
            for kind, words in _check_audit(audit, transfers[bank]):
                first.setdefault(kind, f"{words}; audit {audit.call}")
        for words in _check_order(mine):
            first.setdefault(ORDER, words)
        yield from (Violation(kind, f"bank {bank}: {words}") for kind, words in first.items())


def _check_audit(audit: Audit, transfers: dict[int, Transfer]) -> Iterator[Violation]:
    found = defaultdict(list)  # (account, amount), by the number of the transfer
    total = 0
    for account, ledger in enumerate(audit.ledgers):
        balance, entries = OPENING, _entries(ledger)
        if b"".join(b"%+d:%d " % each for each in entries) != ledger:
            yield Violation(ONCE, f"account {account} holds bytes that were never written")
        for amount, number in entries:
            found[number].append((account, amount))
            balance += amount
            if balance < 0 and account < GUARDED:
                yield Violation(OVERDRAWN, f"account {account} has {balance} after {transfers.get(number, number)}")
        total += balance
    if total != ACCOUNTS * OPENING:
        yield Violation(SUM, f"the sum is {total}, not {ACCOUNTS * OPENING}")
    for number, halves in found.items():
        transfer = transfers.get(number)
        if transfer is None or transfer.call.start > audit.call.end:
            yield Violation(ONCE, f"transfer {number} has happened, but was not sent")
        elif transfer.call.outcome == REFUSED:
            yield Violation(ONCE, f"it was refused, but has happened: {transfer}")
        elif sorted(halves) != sorted([(transfer.source, -transfer.amount), (transfer.target, transfer.amount)]):
            yield Violation(ONCE, f"the entries (account, amount) are {halves} of {transfer}")
    for number, transfer in transfers.items():
        if transfer.call.outcome == OK and transfer.call.end < audit.call.start and number not in found:
            yield Violation(ONCE, f"it was acknowledged, but is missing: {transfer}")


def _check_order(audits: list[Audit]) -> Iterator[str]:
    """Each audit continues those that saw less, and the ledgers agree on the order of the transfers."""
    by_size = sorted(audits, key=lambda audit: (sum(map(len, audit.ledgers)), audit.call.start))
    latest = by_size[0]  # the one that began last, of those that saw no more
    for less, more in itertools.pairwise(by_size):
        if not all(map(bytes.startswith, more.ledgers, less.ledgers)):
            yield f"neither audit continues the other: {less.call}; {more.call}"
        elif more.call.end < latest.call.start:
            yield f"the audit {latest.call} saw less than the audit {more.call}"
        latest = max(latest, more, key=lambda audit: audit.call.start)
    order: graphlib.TopologicalSorter[int] = graphlib.TopologicalSorter()
    for ledger in by_size[-1].ledgers:
        for before, after in itertools.pairwise(dict.fromkeys(number for _, number in _entries(ledger))):
            order.add(after, before)
    try:
        order.prepare()
    except graphlib.CycleError as error:
        yield f"each of these transfers came before the next: {error.args[1]}"
