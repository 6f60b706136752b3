"""Random patterns of Lua, well-formed or not, on short subjects."""

from call import Call

_SINGLES = ["a", "a", "b", "b", "1", " ", ".", ".", "%a", "%d", "%s", "%w", "%p", "%l", "%u", "%x", "%c", "%z", "%A", "%D", "%S",
            "%W", "%.", "%(", "%%", "[ab]", "[^a]", "[a-c]", "[%d.]", "[^%s]", "[]]", "[^]]", "[a-]", "[%a-z]", "[c-a]", "\xe9"]
_OTHERS = ["()", "%b()", "%bab", "%baa", "%f[%w]", "%f[%W]", "%f[%z]", "%1", "%2"]
_BROKEN = ["(", ")", "[", "[a", "[^", "[%", "%", "%b", "%b(", "%f", "%fa", "%0", "%9", "*", "-", "?", "^", "$", "]"]
_CHARACTERS = "aaaabbbcA112  ..()-%]^$\n\x00\xe9"
_REPLACEMENTS = ["", "x", "%0", "%1", "<%1|%2>", "%%", "%", "%a", "%0%0"]

# Each gets the subject, the pattern, a number and a replacement.
_BODIES = [
    ("find", "return {string.find(s, p)}"),
    ("find", "return {s:find(p, n)}"),
    ("find", "return {s:find(p, n, true)}"),
    ("match", "return {string.match(s, p)}"),
    ("match", "return {s:match(p, n)}"),
    ("gmatch", "local all = {} for a, b in s:gmatch(p) do all[#all + 1] = {a, b} end return all"),
    ("gsub", "return {string.gsub(s, p, r)}"),
    ("gsub", "return {s:gsub(p, r, n)}"),
    ("gsub", "return {s:gsub(p, {a = 'A', b = false, ab = 7, [1] = 'first'})}"),
    ("gsub", "return {s:gsub(p, function(a, b) if a ~= 'a' then return '<' .. a .. (b or '') .. '>' end end)}"),
]


def call(random):
    function, body = random.choice(_BODIES)
    subject = "".join(random.choices(_CHARACTERS, k=random.randint(0, 12)))
    pattern = random.choice(["", "", "", "^"]) + _sequence(random, 2) + random.choice(["", "", "", "$"])
    source = f"local s, p, n, r = ARGV[1], ARGV[2], tonumber(ARGV[3]), ARGV[4] {body}"
    words = ["EVAL", source, "0", subject, pattern, str(random.randint(-4, 14)), random.choice(_REPLACEMENTS)]
    return Call(words, topic=f"string.{function}")


def _sequence(random, depth):
    return "".join(_item(random, depth) for _ in range(random.choice([0, 1, 1, 1, 2, 2, 3])))


def _item(random, depth):
    chance = random.random()
    if chance < 0.04:
        return random.choice(_BROKEN)
    if chance < 0.14:
        return random.choice(_OTHERS)
    if chance < 0.35 and depth:
        return f"({_sequence(random, depth - 1)})"
    return random.choice(_SINGLES) + random.choice(["", "", "*", "*", "+", "-", "?"])
