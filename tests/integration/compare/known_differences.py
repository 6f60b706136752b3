"""Where torc answers otherwise than Redis 7.0. Each sentence must stand in docs/COMMANDS.md."""

import re

from connection import Reply

SENTENCES = []
_VALUE_BYTES_MAX = 16 << 20
_REDIS_VALUE_BYTES_MAX = 512 << 20
_GIVE_SCORES = ("ZSCORE", "ZMSCORE", "ZINCRBY", "ZPOPMIN", "ZPOPMAX", "ZMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP")
BLOCKING_POPS = ("BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP")


def known(sentence):
    SENTENCES.append(sentence)
    return lambda function: function


@known("The members of a set and the fields of a hash come in no particular order.")
def in_order(call, reply):
    if not reply.has_elements():
        return reply
    if call.name in ("SCAN", "SSCAN", "HSCAN", "ZSCAN") and len(reply.value) == 2:
        return Reply(reply.kind, (reply.value[0], _sorted(reply.value[1], 2 if call.name in ("HSCAN", "ZSCAN") else 1)))
    if call.name in ("SMEMBERS", "SINTER", "SUNION", "SDIFF", "HKEYS", "HVALS", "KEYS"):
        return _sorted(reply, 1)
    return _sorted(reply, 2) if call.name == "HGETALL" else reply


@known("`SPOP`, `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER` pick other elements than Redis would.")
def is_random_pick(call):
    return call.name in ("SPOP", "SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER")


@known("`DELIFEQ` and `SET` with `IFEQ` are not in Redis 7.0.")
def _is_not_in_redis(call):
    return call.name == "DELIFEQ" or (call.name == "SET" and call.has_option("IFEQ"))


@known("A command that would make a value larger than 16 MiB gets `TOOBIG`.")
def _is_too_big_for_torc_alone(call):
    if call.name == "BITFIELD":
        offsets = (call.integer_at(i + 2) or 0 for i, word in enumerate(call.words) if word.upper() in ("SET", "INCRBY"))
        return any(_VALUE_BYTES_MAX <= offset // 8 < _REDIS_VALUE_BYTES_MAX for offset in offsets)
    per_byte = {"SETRANGE": 1, "SETBIT": 8}.get(call.name)
    return bool(per_byte) and _VALUE_BYTES_MAX <= (call.integer_at(2) or 0) // per_byte < _REDIS_VALUE_BYTES_MAX


@known("A `MULTI` that is refused for its arguments still opens a transaction, whose `EXEC` fails.")
def opens_failed_transaction(call):
    return call.name == "MULTI" and len(call.words) > 1


@known("A write that changes nothing, such as `DEL` of a missing key, can end a `WATCH`: `EXEC` then answers null.")
def may_end_watch(written_keys, watched_keys):
    return not written_keys.isdisjoint(watched_keys)


@known("`GETEX` checks its time before it looks for the key.")
def is_time_checked_first(call, wanted, got):
    if call.name != "GETEX" or len(call.words) < 4 or 0 < (call.integer_at(len(call.words) - 1) or 0) < 2**53:
        return False
    return (wanted.is_null() or wanted.is_error(b"WRONGTYPE")) and got.is_error(b"ERR value is not an integer", b"ERR invalid expire time")


@known("`PFCOUNT` caches no count in the value, so read-only scripts may call it. A `PFADD` that fails adds nothing.")
def may_write_in_redis_alone(call):
    return (call.name == "PFCOUNT" and len(call.words) == 2) or (call.name == "PFADD" and len(call.words) > 5)


@known("A score of -0 becomes 0, and `ZSCAN` writes scores as `ZSCORE` does.")
def with_torcs_scores(call, wanted):
    if call.name == "ZSCAN" and wanted.has_elements():
        cursor, page = wanted.value
        pairs = tuple(Reply(one.kind, b"%.17g" % (float(one.value) + 0.0)) if i % 2 else one for i, one in enumerate(page.value))
        return Reply(wanted.kind, (cursor, Reply(page.kind, pairs)))
    has_scores = call.name in _GIVE_SCORES or call.has_option("WITHSCORES") or (call.name == "ZADD" and call.has_option("INCR"))
    return _without_negative_zero(wanted) if has_scores else wanted


@known("The errors for an unknown subcommand, a command that scripts do not have, and a stream's last id have other words.")
def has_other_words(wanted, got):
    return ((wanted.is_error(b"ERR unknown subcommand") and got.is_error(wanted.value.partition(b". Try")[0]))
            or (wanted.is_error(b"ERR Elements are too large") and got.is_error(b"ERR The ID specified in XADD"))
            or (wanted.is_error(b"ERR This Redis command is not allowed from script") and got.is_error(b"ERR Unknown Redis command")))


@known("Scripts may call blocking pops, and `XREAD` and `XREADGROUP` with `BLOCK`, which then do not wait.")
def is_refused_in_scripts(call):
    if call.name in ("XGROUP", "XINFO"):
        return call.is_spoiled  # a wrong subcommand gets other words there
    return call.name in BLOCKING_POPS or any(word.upper() == "BLOCK" for word in call.words)


@known("`XINFO STREAM` has 0 for `radix-tree-keys` and `radix-tree-nodes`.")
def without_radix_tree(reply):
    return _with_zero_behind(reply, (b"radix-tree-keys", b"radix-tree-nodes", b"idle", b"seen-time"))


@known(r"`NOGROUP` errors write the bytes of a name that are not printable ASCII as `\xff`.")
def with_escaped_names(wanted):
    if not wanted.is_error(b"NOGROUP"):
        return wanted
    return Reply(wanted.kind, re.sub(rb"[^ -~]", lambda match: b"\\x%02x" % match[0][0], wanted.value))


@known("After `redis.setresp(3)`, a script that returns the reply of `XINFO`, `XREAD` or `XREADGROUP` may order a map's keys otherwise.")
def with_sorted_maps(call, reply):
    if not call.has_lua_maps:
        return reply
    if call.name == "XINFO":
        return _sorted_info(reply) if call.words[1].upper() == "STREAM" else _sorted_infos(reply)
    return _sorted(reply, 2) if call.name in ("XREAD", "XREADGROUP") else reply


@known("`SORT` with `BY` and `ALPHA` may put elements of equal weight in another order, and so may `BY nosort` those of a set.")
def _has_open_order(call):
    return call.name in ("SORT", "SORT_RO") and call.has_option("BY") and (call.has_option("ALPHA") or ":set" in call.words[1])


# scripts.txt has no script that does.
known("A script may change its own copy of the libraries, which no other script sees.")


def is_left_out(call):
    return _is_not_in_redis(call) or _is_too_big_for_torc_alone(call) or _has_open_order(call)


def _with_zero_behind(reply, names):
    if not reply.has_elements():
        return reply
    before = (None, *(one.value for one in reply.value))
    return Reply(reply.kind, tuple(Reply(":", b"0") if name in names else _with_zero_behind(one, names)
                                   for name, one in zip(before, reply.value, strict=False)))


def _sorted_info(reply):
    """RESP2 shows a map as an array, so the maps within are known by their names."""
    if not reply.has_elements():
        return reply
    before = (None, *(one.value for one in reply.value))
    parts = (_sorted_infos(one) if name in (b"groups", b"consumers") else one for name, one in zip(before, reply.value, strict=False))
    return _sorted(Reply(reply.kind, tuple(parts)), 2)


def _sorted_infos(reply):
    return Reply(reply.kind, tuple(map(_sorted_info, reply.value))) if reply.has_elements() else reply


def _without_negative_zero(reply):
    if reply.has_elements():
        return Reply(reply.kind, tuple(map(_without_negative_zero, reply.value)))
    return Reply(reply.kind, b"0") if reply.value == b"-0" else reply


def _sorted(reply, width):
    if not reply.has_elements():
        return reply
    groups = sorted((reply.value[i:i + width] for i in range(0, len(reply.value), width)), key=repr)
    return Reply(reply.kind, tuple(element for group in groups for element in group))
