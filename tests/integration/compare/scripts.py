"""Scripts: those that wrap a command, and the fixed ones of scripts.txt."""

import hashlib
from pathlib import Path

import known_differences
from call import Call

UNKNOWN_DIGEST = "f" * 40
FIXED_KEYS = ["script:1", "script:2"]

# Calls in which the script is not what is tried.
_FRAMES = [
    ["EVAL"], ["EVAL", "return 1"], ["EVAL", "return 1", "-1"], ["EVAL", "return 1", "1"], ["EVAL", "return 1", "abc"],
    ["EVAL", "return 1", ""], ["EVAL", "return 1", str(2**63)], ["EVAL", "", "0"], ["EVAL_RO", "return 1", "2", FIXED_KEYS[0]],
    ["EVAL", "return {#KEYS, #ARGV}", "0"], ["EVAL", "return KEYS", "2", FIXED_KEYS[0], FIXED_KEYS[0]],
    ["EVAL_RO", "return redis.call('SET', KEYS[1], 1)", "1", FIXED_KEYS[0]],
    ["EVAL_RO", "return redis.pcall('DEL', KEYS[1])", "1", FIXED_KEYS[0]],
    ["EVAL", "local a = 1\nlocal b = 2\nreturn a + nil", "0"], ["EVAL", "\n\nreturn redis.call('GET')", "0"],
    *(["EVAL", f"{line}\nreturn redis.pcall('DEL', KEYS[1])", "1", FIXED_KEYS[0]] for line in (
        "#!lua", "#!lua\r", "#!lua flags=no-writes\r", "#!lua flags=no-write", "#!lua flags=", "#!lua flags=no-writes,",
        "#!lua flags=allow-oom,allow-stale,no-cluster,allow-cross-slot-keys", "#!lua\tflags=allow-oom 'flags=no-writes'",
        "#!lua name=no-writes", '#!lua "', "#!luax", "#!LUA", "#!")),
    ["SCRIPT", "LOAD", "#!lua flags=no-write\nreturn 1"],
    ["EVALSHA"], ["EVALSHA", UNKNOWN_DIGEST, "0"], ["EVALSHA_RO", UNKNOWN_DIGEST, "0"], ["EVALSHA", "short", "0"],
    ["EVALSHA", UNKNOWN_DIGEST, "-1"], ["SCRIPT"], ["SCRIPT", "NOSUCH"], ["SCRIPT", "LOAD"], ["SCRIPT", "LOAD", "a", "b"],
    ["SCRIPT", "LOAD", "return ("], ["script", "load", "return 1"], ["SCRIPT", "EXISTS"], ["SCRIPT", "EXISTS", "short", ""],
]


def digest_of(source):
    return hashlib.sha1(source.encode("latin-1")).hexdigest()


def wrap(random, call, own_keys):
    if known_differences.is_refused_in_scripts(call):
        call = Call(["PING"])
    keys = list(dict.fromkeys(word for word in call.words if word in own_keys))
    start = random.choice(["", "", "redis.setresp(3) "])
    call.has_lua_maps = bool(start)
    source = f"{start}return redis.{random.choice(['call', 'pcall'])}(unpack(ARGV))"
    name = "EVAL" if call.name == "PFCOUNT" else random.choice(["EVAL"] * 4 + ["EVAL_RO"])  # a known difference
    return Call([name, source, str(len(keys)), *keys, *call.words], inner=call)


def fixed_calls():
    lines = Path(__file__).with_name("scripts.txt").read_text(encoding="ascii").splitlines()
    sources = [line for line in lines if line and not line.startswith("--")]
    commands = _FRAMES + [["EVAL", source, "2", *FIXED_KEYS, "one", "2", "\x00\xff"] for source in sources]
    return [Call(words, topic=f"fixed script {i + 1}") for i, words in enumerate(commands)]
