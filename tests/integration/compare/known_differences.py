"""Where torc answers otherwise than Valkey 9.1. Each sentence must stand in docs/COMMANDS.md."""

import re

from connection import Reply

SENTENCES = []
_VALUE_BYTES_MAX = 16 << 20
_REDIS_VALUE_BYTES_MAX = 512 << 20
_GIVE_SCORES = ("ZSCAN", "ZSCORE", "ZMSCORE", "ZINCRBY", "ZPOPMIN", "ZPOPMAX", "ZMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP")
_ENCODINGS = [{b"int", b"embstr", b"raw"}, {b"listpack", b"quicklist"}, {b"listpack", b"skiplist"}, {b"listpack", b"intset", b"hashtable"}]
BLOCKING_POPS = ("BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP")


def known(sentence):
    SENTENCES.append(sentence)
    return lambda function: function


@known("The members of a set and the fields of a hash come in no particular order.")
def in_order(call, reply):
    if not reply.has_elements():
        return reply
    if call.name in ("SCAN", "SSCAN", "HSCAN", "ZSCAN") and len(reply.value) == 2:
        return Reply(reply.kind, (reply.value[0], _sorted(reply.value[1], 2 if call.name in ("HSCAN", "ZSCAN") and not call.has_option("NOVALUES", "NOSCORES") else 1)))
    if call.name in ("SMEMBERS", "SINTER", "SUNION", "SDIFF", "HKEYS", "HVALS", "KEYS"):
        return _sorted(reply, 1)
    return _sorted(reply, 2) if call.name == "HGETALL" else reply


@known("`SPOP`, `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER` pick other elements than Redis would.")
def is_random_pick(call):
    return call.name in ("SPOP", "SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER")


@known("A command that reads more than 16 MiB of a string at once gets `TOOBIG`.")
def _makes_string_too_long_to_read(call):
    if call.name == "BITFIELD":
        offsets = (call.integer_at(i + 2) or 0 for i, word in enumerate(call.words) if word.upper() in ("SET", "INCRBY"))
        return any(_VALUE_BYTES_MAX <= offset // 8 < _REDIS_VALUE_BYTES_MAX for offset in offsets)
    per_byte = {"SETRANGE": 1, "SETBIT": 8}.get(call.name)
    return bool(per_byte) and _VALUE_BYTES_MAX <= (call.integer_at(2) or 0) // per_byte < _REDIS_VALUE_BYTES_MAX


@known("A `MULTI` that is refused for its arguments still opens a transaction, whose `EXEC` fails.")
def opens_failed_transaction(call):
    return call.name == "MULTI" and len(call.words) > 1


@known("A write that changes nothing, such as `DEL` of a missing key, can count as a change for `WATCH`, so that `EXEC` returns null.")
def may_end_watch(written_keys, watched_keys):
    return not written_keys.isdisjoint(watched_keys)


@known("`XSETID` accepts an id below the highest deleted one, because importing a dump needs that.")
def is_refused_by_valkey_alone(wanted):
    return wanted.is_error(b"ERR The ID specified in XSETID is smaller than current max_deleted")


@known("A negative offset in the `LIMIT` of a sorted set always gives an empty result, and `LSET` refuses every index beyond the list.")
def _meets_fault_of_valkey(call):
    if call.name == "LSET":
        return abs(call.integer_at(2) or 0) >= 2**31
    return "RANGE" in call.name and any(word.upper() == "LIMIT" and (call.integer_at(i + 1) or 0) < 0 for i, word in enumerate(call.words))


@known("`PFCOUNT` caches no count in the value, so read-only scripts may call it. A `PFADD` that fails adds nothing.")
def may_write_in_redis_alone(call):
    return (call.name == "PFCOUNT" and len(call.words) == 2) or (call.name == "PFADD" and len(call.words) > 5)


@known("A score of -0 becomes 0. A score with 16 digits or more, or in a reply of `ZSCAN`, may be printed differently, but is the same number.")
def with_torcs_scores(call, wanted, got):
    has_scores = call.name in _GIVE_SCORES or call.has_option("WITHSCORES", "WITHSCORE") or (call.name == "ZADD" and call.has_option("INCR"))
    if not has_scores:
        return wanted
    if wanted.has_elements():
        return Reply(wanted.kind, tuple(with_torcs_scores(call, one, got) for one in wanted.value))
    texts = got.texts()
    return wanted if wanted.value in texts else next((Reply(wanted.kind, one) for one in texts if is_same_score(call, wanted.value, one)), wanted)


def is_same_score(call, wanted, got):
    if wanted == got or (wanted, got) == (b"-0", b"0"):
        return True
    are_numbers = all(text and re.fullmatch(rb"-?[0-9]+(\.[0-9]+)?(e[-+][0-9]+)?", text) for text in (wanted, got))
    return are_numbers and (len(wanted) >= 16 or call.name == "ZSCAN") and float(wanted) == float(got)


@known("The errors for an unknown subcommand, a command that scripts cannot call, and a stream's last id are worded differently.")
def has_other_words(wanted, got):
    return ((wanted.is_error(b"ERR unknown subcommand") and got.is_error(wanted.value.partition(b". Try")[0]))
            or (wanted.is_error(b"ERR Elements are too large") and got.is_error(b"ERR The ID specified in XADD"))
            or (wanted.is_error(b"ERR This Valkey command is not allowed from script") and got.is_error(b"ERR Unknown command")))


def is_refused_in_scripts(call):
    return call.name in ("XGROUP", "XINFO", "OBJECT") and call.is_spoiled  # a wrong subcommand gets other words there


@known("`XINFO STREAM` has 0 for `radix-tree-keys` and `radix-tree-nodes`.")
@known("`idle` and `inactive` of a consumer are equal. Both count from when it was created or last got entries.")
def without_radix_tree(reply):
    return _with_zero_behind(reply, (b"radix-tree-keys", b"radix-tree-nodes", b"idle", b"inactive", b"seen-time", b"active-time"))


@known(r"Error messages escape the bytes of a group's or member's name that are not printable ASCII, as in `\xff`.")
def with_escaped_names(call, wanted):
    if wanted.is_error(b"ERR member z ") and "z\x00z" in call.words:  # Valkey ends the name at its zero
        wanted = Reply(wanted.kind, wanted.value.replace(b"z", b"z\x00z"))
    if not wanted.is_error(b"NOGROUP", b"ERR member "):
        return wanted
    return Reply(wanted.kind, re.sub(rb"[^ -~]", lambda match: b"\\x%02x" % match[0][0], wanted.value))


@known("A script may iterate over a Lua table in another order, including a reply after `redis.setresp(3)`.")
def with_sorted_maps(call, reply):
    if not call.has_lua_maps:
        return reply
    if call.name == "LCS":
        return _sorted(reply, 2)
    if call.name == "XINFO":
        return _sorted_info(reply) if call.words[1].upper() == "STREAM" else _sorted_infos(reply)
    return _sorted(reply, 2) if call.name in ("XREAD", "XREADGROUP") else reply


@known("`SORT` with `BY` and `ALPHA` may order elements of equal weight differently, and `BY nosort` may order the members of a set differently.")
def _has_open_order(call):
    return call.name in ("SORT", "SORT_RO") and call.has_option("BY") and (call.has_option("ALPHA") or ":set" in call.words[1])


@known("A geo search may order its results differently at equal distances, or without `ASC`, `DESC` or `COUNT`. `ANY` picks other members.")
def is_geo_search(call):
    return call.name.startswith(("GEOSEARCH", "GEORADIUS"))


def is_ordered_search(call):
    return is_geo_search(call) and call.has_option("ASC", "DESC", "COUNT")


def with_open_places(call, reply):
    if not is_geo_search(call) or not reply.has_elements():
        return reply
    if call.has_option("ANY"):
        return Reply(reply.kind, (Reply("_", b""),) * len(reply.value))
    return reply if is_ordered_search(call) else _sorted(reply, 1)


def _stores_any_places(call):
    return is_geo_search(call) and call.has_option("ANY") and (call.name == "GEOSEARCHSTORE" or call.has_option("STORE", "STOREDIST"))


@known("`OBJECT ENCODING` uses Valkey's names, but they only tell whether torc stores the value as a small or a large one. `IDLETIME` is always 0.")
def is_same_object(call, wanted, got):
    if call.name != "OBJECT" or wanted.kind != got.kind:
        return False
    if wanted.kind == "$":
        return any({wanted.value, got.value} <= names for names in _ENCODINGS)
    if wanted.kind == ":":
        return call.words[1].upper() == "IDLETIME" and got.value == b"0"
    return all(reply.is_error(b"ERR An LFU maxmemory policy is not selected") for reply in (wanted, got))


# scripts.txt has no script that does.
known("A script may change its own copy of the Lua libraries. No other script sees the change.")


def is_left_out(call):
    return _makes_string_too_long_to_read(call) or _has_open_order(call) or _meets_fault_of_valkey(call) or _stores_any_places(call)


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


def _sorted(reply, width):
    if not reply.has_elements():
        return reply
    groups = sorted((reply.value[i:i + width] for i in range(0, len(reply.value), width)), key=repr)
    return Reply(reply.kind, tuple(element for group in groups for element in group))
