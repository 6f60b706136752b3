"""The data commands, by the type of their keys.

A word in upper case stands for itself, one in lower case for a value of arguments.py. `[a | b]` is one of them or
nothing, `(a | b)` is one of them, and `{a}` is one to three times `a`."""

import re

_LIFETIME = "EX seconds | PX millis | EXAT at_seconds | PXAT at_millis"
_CONDITION = "[NX | XX | GT | LT | XX GT | XX LT]"
_LIMIT = "[LIMIT count count]"
_COMBINE = "counted_keys [WEIGHTS weights] [AGGREGATE (SUM | MIN | MAX)]"
_SCAN = "key 0 COUNT 1000 [MATCH glob]"
_FIELD = "field_type field_offset"
_OVERFLOW = "[OVERFLOW (WRAP | SAT | FAIL)]"
_SORT = f"(SORT | SORT_RO) key {_LIMIT} [ASC | DESC] [ALPHA | ALPHA]"
_SORT_BY = f"(SORT | SORT_RO) key [BY pattern] {_LIMIT} [{{GET pattern}}] [DESC] [ALPHA] [STORE key]"
_TRIM = "(MAXLEN [= | ~] count | MINID [= | ~] id) [LIMIT count]"
_NEW_ENTRY = "new_id {member value}"
_AREA = "((FROMMEMBER member | FROMLONLAT position) (BYRADIUS radius | BYBOX box) | BYPOLYGON polygon)"
_NEAREST = "[ASC | DESC] [COUNT count | COUNT count ANY]"
_DETAILS = "[WITHCOORD] [WITHDIST] [WITHHASH]"

# What gives a key some content.
FILLERS = {
    "string": "SET key value",
    "bitmap": "BITFIELD key {SET field_type bit field_value}",
    "hyperloglog": "PFADD key elements",
    "hash": "HSET key {member value} {member value}",
    "list": "RPUSH key {member} {member} {member}",
    "set": "SADD key {member} {member} {member}",
    "zset": "ZADD key {score member} {score member} {score member}",
    "geo": "GEOADD key {place} {place} {place} {place}",
    "stream": "XGROUP CREATE key group 0 MKSTREAM",
}

FOR_ANY_TYPE = [
    "(DEL | UNLINK) {key}",
    "(EXISTS | TOUCH) {key}",
    "TYPE key",
    "OBJECT (ENCODING | ENCODING | REFCOUNT | IDLETIME | FREQ) key",
    f"EXPIRE key seconds {_CONDITION}",
    f"PEXPIRE key millis {_CONDITION}",
    f"EXPIREAT key at_seconds {_CONDITION}",
    f"PEXPIREAT key at_millis {_CONDITION}",
    "(TTL | PTTL | EXPIRETIME | PEXPIRETIME) key",
    "PERSIST key",
    "(RENAME | RENAMENX) key key",
    "COPY key key [REPLACE]",
]

BY_TYPE = {
    "string": [
        "(GET | STRLEN | GETDEL) key",
        "MGET {key}",
        "(MSET | MSETNX) {key value}",
        f"SET key value [NX | XX] [GET] [{_LIFETIME} | KEEPTTL]",
        f"SET key value [{_LIFETIME} | KEEPTTL] [GET] [NX | XX | IFEQ value]",
        f"MSETEX counted_pairs [NX | XX] [{_LIFETIME} | KEEPTTL]",
        "LCS key key [LEN | IDX | IDX] [MINMATCHLEN count] [WITHMATCHLEN]",
        "MSET key letters key letters",
        "SETEX key seconds value",
        "PSETEX key millis value",
        "(SETNX | GETSET | APPEND) key value",
        "DELIFEQ key value",
        f"GETEX key [{_LIFETIME} | PERSIST]",
        "(INCR | DECR) key",
        "(INCRBY | DECRBY) key integer",
        "INCRBYFLOAT key float",
        "(GETRANGE | SUBSTR) key index index",
        "SETRANGE key offset value",
        "SETBIT key offset bit",
        "GETBIT key offset",
        "BITCOUNT key [index | index index | index index (BYTE | BIT)]",
        "BITPOS key bit [index | index index | index index (BYTE | BIT)]",
    ],
    "bitmap": [
        f"BITFIELD key {{{_OVERFLOW} (GET {_FIELD} | SET {_FIELD} field_value | INCRBY {_FIELD} field_value)}}",
        f"BITFIELD key {_OVERFLOW} {{(SET | INCRBY) {_FIELD} field_value}}",
        f"(BITFIELD | BITFIELD_RO) key {_OVERFLOW} {{GET {_FIELD}}} [SET {_FIELD} field_value]",
        "BITOP (AND | OR | XOR | NOT) key {key}",
        "(GET | STRLEN) key",
        "(SETBIT key far_bit bit | GETBIT key far_bit | SETRANGE key far_byte value | APPEND key value)",
        "(GETRANGE key | BITCOUNT key | BITPOS key bit) far_byte (index | far_byte)",
        "(BITCOUNT key | BITPOS key bit) far_bit (index | far_bit) BIT",
    ],
    "hyperloglog": [
        "PFADD key [elements | {member}]",
        "(PFCOUNT | PFMERGE) {key}",
        "PFCOUNT key",
        "GET key",
        "SET key counter",
    ],
    "hash": [
        "(HSET | HMSET) key {member value}",
        "HSETNX key member value",
        "(HGET | HEXISTS | HSTRLEN) key member",
        "(HMGET | HDEL) key {member}",
        "(HGETALL | HKEYS | HVALS | HLEN) key",
        "HINCRBY key member integer",
        "HINCRBYFLOAT key member float",
        "HRANDFIELD key [count | count WITHVALUES]",
        f"HSCAN {_SCAN} [NOVALUES]",
        f"(HEXPIRE key seconds | HPEXPIRE key millis | HEXPIREAT key at_seconds | HPEXPIREAT key at_millis) {_CONDITION} FIELDS counted_fields",
        "(HTTL | HPTTL | HEXPIRETIME | HPEXPIRETIME | HPERSIST | HGETDEL) key FIELDS counted_fields",
        *[f"HSETEX key [NX | XX] [FNX | FXX] [{_LIFETIME} | KEEPTTL] FIELDS counted_values"] * 2,
        *[f"HSETEX key ({_LIFETIME}) FIELDS counted_values"] * 2,
        *[f"HGETEX key [{_LIFETIME} | PERSIST] FIELDS counted_fields"] * 2,
    ],
    "list": [
        "(LPUSH | RPUSH | LPUSHX | RPUSHX) key {member}",
        "(LPOP | RPOP) key [count]",
        "LLEN key",
        "LINDEX key index",
        "(LRANGE | LTRIM) key index index",
        "LSET key index member",
        "LINSERT key (BEFORE | AFTER) member member",
        "LREM key index member",
        "LPOS key member [RANK index] [COUNT count] [MAXLEN count]",
        "LMOVE key key (LEFT | RIGHT) (LEFT | RIGHT)",
        "RPOPLPUSH key key",
        "LMPOP counted_keys (LEFT | RIGHT) [COUNT count]",
        "(BLPOP | BRPOP) {key} timeout",
        "BLMOVE key key (LEFT | RIGHT) (LEFT | RIGHT) timeout",
        "BRPOPLPUSH key key timeout",
        "BLMPOP timeout counted_keys (LEFT | RIGHT) [COUNT count]",
        _SORT,
        _SORT_BY,
    ],
    "set": [
        "(SADD | SREM | SMISMEMBER) key {member}",
        "(SCARD | SMEMBERS) key",
        "SISMEMBER key member",
        "(SPOP | SRANDMEMBER) key [count]",
        f"SSCAN {_SCAN}",
        "SMOVE key key member",
        "(SINTER | SUNION | SDIFF) {key}",
        "(SINTERSTORE | SUNIONSTORE | SDIFFSTORE) key {key}",
        "SINTERCARD counted_keys [LIMIT count]",
        _SORT,
    ],
    "zset": [
        "ZADD key [NX | XX] [GT | LT] [CH] {score member}",
        "ZADD key [NX | XX] [GT | LT] [CH] INCR score member",
        "ZINCRBY key score member",
        "(ZREM | ZMSCORE) key {member}",
        "ZCARD key",
        "ZSCORE key member",
        "(ZRANK | ZREVRANK) key member [WITHSCORE]",
        "(ZCOUNT | ZREMRANGEBYSCORE) key score_range",
        "(ZLEXCOUNT | ZREMRANGEBYLEX) key lex_range",
        "ZREMRANGEBYRANK key index index",
        "(ZRANGE key | ZRANGESTORE key key) index index [REV]",
        "(ZRANGE | ZREVRANGE) key index index [WITHSCORES]",
        f"ZRANGE key (score_range BYSCORE | reverse_score_range BYSCORE REV) {_LIMIT} [WITHSCORES]",
        f"ZRANGESTORE key key (score_range BYSCORE | reverse_score_range BYSCORE REV) {_LIMIT}",
        f"(ZRANGE key | ZRANGESTORE key key) (lex_range BYLEX | reverse_lex_range BYLEX REV) {_LIMIT}",
        f"(ZRANGEBYSCORE key score_range | ZREVRANGEBYSCORE key reverse_score_range) [WITHSCORES] {_LIMIT}",
        f"(ZRANGEBYLEX key lex_range | ZREVRANGEBYLEX key reverse_lex_range) {_LIMIT}",
        "(ZPOPMIN | ZPOPMAX) key [count]",
        "ZMPOP counted_keys (MIN | MAX) [COUNT count]",
        "(BZPOPMIN | BZPOPMAX) {key} timeout",
        "BZMPOP timeout counted_keys (MIN | MAX) [COUNT count]",
        "ZRANDMEMBER key [count | count WITHSCORES]",
        f"ZSCAN {_SCAN} [NOSCORES]",
        f"(ZUNION | ZINTER) {_COMBINE} [WITHSCORES]",
        f"(ZUNIONSTORE | ZINTERSTORE) key {_COMBINE}",
        "ZDIFF counted_keys [WITHSCORES]",
        "ZDIFFSTORE key counted_keys",
        "ZINTERCARD counted_keys [LIMIT count]",
        _SORT,
        _SORT_BY,
    ],
    "geo": [
        *["GEOADD key [NX | XX] [CH] {place}"] * 2,
        "GEODIST key member member [unit]",
        "(GEOPOS | GEOHASH) key [{member} | {member}]",
        *[f"GEOSEARCH key {_AREA} {_NEAREST} {_DETAILS}"] * 4,
        *[f"GEOSEARCHSTORE key key {_AREA} {_NEAREST} [STOREDIST]"] * 2,
        f"(GEORADIUS key position | GEORADIUS_RO key position | GEORADIUSBYMEMBER key member | GEORADIUSBYMEMBER_RO key member) radius {_NEAREST} {_DETAILS}",
        f"(GEORADIUS key position | GEORADIUSBYMEMBER key member) radius {_NEAREST} (STORE | STOREDIST) key",
        "ZRANGE key index index WITHSCORES",
    ],
    "stream": [
        *[f"XADD key {_NEW_ENTRY}"] * 6,
        f"XADD key [NOMKSTREAM] [{_TRIM}] {_NEW_ENTRY}",
        f"XTRIM key {_TRIM}",
        "XDEL key {id}",
        "XLEN key",
        "(XRANGE key id_range | XREVRANGE key reverse_id_range) [COUNT count]",
        "XSETID key id [ENTRIESADDED count] [MAXDELETEDID id]",
        "XREAD [COUNT count] [BLOCK block] STREAMS (key read_id | key key read_id read_id)",
        *["XREADGROUP GROUP group consumer [COUNT count] [BLOCK block] [NOACK] STREAMS (key group_id | key key group_id group_id)"] * 2,
        *["XREADGROUP GROUP group consumer [COUNT 1] STREAMS key group_id"] * 3,
        "XGROUP (CREATE key group read_id [MKSTREAM] | SETID key group read_id) [ENTRIESREAD count]",
        "XGROUP (DESTROY key group | (CREATECONSUMER | DELCONSUMER) key group consumer)",
        "XACK key group {id}",
        *["XPENDING key group [[IDLE idle] id_range count [consumer]]"] * 2,
        *["XCLAIM key group consumer idle {id} [IDLE 0 | TIME 5] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]"] * 2,
        "XAUTOCLAIM key group consumer idle (- | id) [COUNT count] [JUSTID]",
        *["XINFO (STREAM key [FULL [COUNT count]] | GROUPS key | CONSUMERS key group)"] * 3,
    ],
}

_CLOSING = {"[": "]", "(": ")", "{": "}"}


def parse(form):
    """A list of words and of groups; a group is its opening bracket and a list of such lists."""
    tokens = iter(re.findall(r"\w+|\S", form))

    def alternatives(closing):
        found = [[]]
        for token in tokens:
            if token == closing:
                break
            if token == "|":
                found.append([])
            else:
                found[-1].append((token, alternatives(_CLOSING[token])) if token in _CLOSING else token)
        return found

    return alternatives(None)[0]


def expand(items, random, values_of):
    words = []
    for item in items:
        if isinstance(item, str):
            words += values_of(item) if item.islower() else [item]
            continue
        bracket, choices = item
        for _ in range(random.randint(*{"[": (0, 1), "(": (1, 1), "{": (1, 3)}[bracket])):
            words += expand(random.choice(choices), random, values_of)
    return words


def names_of(form):
    first = parse(form)[0]
    return [first] if isinstance(first, str) else [choice[0] for choice in first[1]]


def options_of(form):
    return [word for word in re.findall(r"[A-Z_]+", form) if word not in names_of(form)]
