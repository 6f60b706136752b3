"""Whether torc's reply is as good as that of Redis."""

import known_differences
from connection import Reply

# The two servers read their clocks at different moments, seconds apart on a busy machine. Lifetimes come in steps of 100 s.
_SLACK = {"TTL": 10, "EXPIRETIME": 10, "PTTL": 10_000, "PEXPIRETIME": 10_000}


def culprit(call, wanted, got):
    """None if the replies agree. Otherwise the call to blame, which for EXEC can be a queued one."""
    if wanted == got:
        return None
    if call.queued and wanted.has_elements() and got.has_elements() and wanted.kind == got.kind:
        if len(call.queued) == len(wanted.value) == len(got.value):
            return next(filter(None, map(culprit, call.queued, wanted.value, got.value)), None)
    return None if _agree(call.core, wanted, got) else call


def _agree(call, wanted, got):
    slack = _SLACK.get(call.name.removeprefix("H"))
    if slack and wanted.has_elements() and got.has_elements() and len(wanted.value) == len(got.value):
        return all(one == other or _agree(call, one, other) for one, other in zip(wanted.value, got.value, strict=True))
    if slack and wanted.kind == got.kind == ":":
        one, other = int(wanted.value), int(got.value)
        # Lua's numbers are doubles, which round the latest times.
        return min(one, other) >= 0 and abs(one - other) <= slack + (one >> 52)
    wanted, got = (known_differences.with_open_places(call, known_differences.with_sorted_maps(call, reply)) for reply in (wanted, got))
    if call.name in ("XINFO", "XPENDING"):
        wanted, got = (_without_times(known_differences.without_radix_tree(reply)) for reply in (wanted, got))
    wanted = known_differences.with_torcs_scores(call, known_differences.with_escaped_names(call, wanted), got)
    return (known_differences.has_other_words(wanted, got)
            or known_differences.is_same_object(call, wanted, got)
            or known_differences.in_order(call, wanted) == known_differences.in_order(call, got))


def _without_times(reply):
    """Those of pending entries: each is an id, perhaps a consumer, a time and a count. Only a time long ago is kept, roughly."""
    if not reply.has_elements():
        return reply
    parts = list(map(_without_times, reply.value))
    if "".join(part.kind for part in parts) in ("$::", "$$::"):
        parts[-2] = Reply(":", b"%d" % (int(parts[-2].value) > 10**9))
    return Reply(reply.kind, tuple(parts))


def is_fair_pick(call, wanted, got, content):
    """`content` has the members or fields that the key had, each with its score or value."""
    if wanted == got:
        return True
    if wanted.kind == "-" or _shape(wanted) != _shape(got):
        return False
    picked = got.texts()
    if call.has_option("WITHVALUES", "WITHSCORES"):
        picked, values = picked[::2], picked[1::2]
        stored = [content.get(member) for member in picked]
        has_scores = call.name == "ZRANDMEMBER"
        if not all(one == other or (has_scores and known_differences.is_same_score(call, one, other))
                   for one, other in zip(stored, values, strict=True)):
            return False
    may_repeat = (call.integer_at(2) or 0) < 0
    return all(member in content for member in picked) and (may_repeat or len(set(picked)) == len(picked))


def _shape(reply):
    return reply.kind, [_shape(element) for element in reply.value] if reply.has_elements() else reply.value is None
