"""Where torc answers otherwise than Redis 7.0. Each sentence must stand in docs/COMMANDS.md."""

from connection import Reply

SENTENCES = []
_VALUE_BYTES_MAX = 16 << 20
_REDIS_VALUE_BYTES_MAX = 512 << 20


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
    per_byte = {"SETRANGE": 1, "SETBIT": 8}.get(call.name)
    return bool(per_byte) and _VALUE_BYTES_MAX <= (call.integer_at(2) or 0) // per_byte < _REDIS_VALUE_BYTES_MAX


def is_too_big_for_both(wanted, got):
    return wanted.kind == got.kind == "-" and b"string exceeds maximum" in wanted.value and got.value.startswith(b"TOOBIG")


def is_left_out(call):
    return _is_not_in_redis(call) or _is_too_big_for_torc_alone(call)


def _sorted(reply, width):
    if not reply.has_elements():
        return reply
    groups = sorted((reply.value[i:i + width] for i in range(0, len(reply.value), width)), key=repr)
    return Reply(reply.kind, tuple(element for group in groups for element in group))
