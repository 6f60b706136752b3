"""Random arguments: mostly usual ones, that meet each other often, and now and then one from the edge."""

from random import Random

MAX, MIN = str(2**63 - 1), str(-(2**63))
NO_INTEGERS = ["", "abc", "1.5", " 1", "1 ", "+1", "01", "-0", "1e2", "0x10", "inf", "nan", str(2**63), str(-(2**63) - 1)]
_EDGE_INTEGERS = [MAX, MIN, str(2**63 - 2), str(1 - 2**63), str(2**31), str(-(2**31) - 1), str(2**32), *NO_INTEGERS]
_EDGE_FLOATS = ["inf", "-inf", "+inf", "Infinity", "nan", "", "abc", " 1", "1 ", "1e", "1e308", "-1e308", "1e-7", "1e17",
                "1e", "-0", ".5", "5.", "+2", "0x10", "1,5", "9007199254740993", "3.0e3", "1e19", "1e23", "0.000001", "0.0001234", "1234567.1234567"]
_WORDS = ["a", "b", "c", "d", "e", "ab", "B"]
_NUMBERS = ["1", "2", "3", "10", "-4", "0", "7"]
_YEAR_2100 = 4102444800
_SPARSE, _DENSE = (f"HYLL{encoding}" + "\x00" * 10 + "\x80" for encoding in "\x01\x00")
_LAST_ID = f"{2**64 - 1}-{2**64 - 1}"
_EDGE_IDS = ["0", "0-0", "-", "+", "$", ">", "", "abc", "1-", "-1", "1-2-3", "01-01", "+1", " 1", "(1", f"1-{2**64 - 1}", str(2**64), _LAST_ID]
_CACHED = _SPARSE[:8] + "\x07" + "\x00" * 7
_MALFORMED_COUNTERS = ["", "HYLL", _SPARSE, _DENSE, _CACHED, "hyll" + _SPARSE[4:] + "\x7f\xff", "HYLL\x02" + _SPARSE[5:] + "\x7f\xff",
                       _SPARSE + "\x7f\xfe", _SPARSE + "\x7f\xfe\x83", _SPARSE + "\x7f\xff\x00", _DENSE + "\x00" * 12289]
# Also where the map ends: at the date line, and in the far north.
_REGIONS = [(13.4, 52.5), (0, 0), (-58.4, -34.6), (180, -17), (20, 79)]
_METERS = {"m": 1, "km": 1000, "FT": 0.3048, "mi": 1609.34}

# For each kind, the usual values and the rare ones.
_POOLS = {
    "value": (["a", "hello", "0", "1", "10", "-7", "1.5", "", "\xff\xf0\x00"],
              [MAX, MIN, " 1", "007", "1e3", "inf", "nan", "a\r\nb", "\x00\x00", "\xff\xff", "long " * 30]),
    "integer": (["0", "1", "2", "-1", "-5", "100"], _EDGE_INTEGERS),
    "index": (["0", "0", "1", "2", "3", "5", "-1", "-1", "-2", "-3", "9", "-9", "100", "-100"], _EDGE_INTEGERS),
    "count": (["0", "1", "1", "2", "2", "3", "5", "20", "-1", "-3"], _EDGE_INTEGERS),
    "offset": (["0", "1", "2", "7", "8", "13", "40", "300"], ["-1", *_EDGE_INTEGERS]),
    # Around 8 KiB, beyond which a string goes into pages.
    "far_byte": (["0", "30", "4095", "8159", "8190", "8192", "8230"], ["-1", "-40"]),
    "far_bit": (["0", "255", "32768", "65535", "65536", "65791", "65800"], ["-1", "-300"]),
    "bit": (["0", "1"], ["2", "-1", *NO_INTEGERS]),
    "field_type": (["u1", "u2", "u8", "u16", "u63", "i1", "i5", "i8", "i32", "i63", "i64"],
                   ["u64", "i65", "u0", "i-1", "U8", "i08", "8", "i", ""]),
    "field_offset": (["0", "0", "1", "7", "13", "100", "65530", "#0", "#1", "#3"], ["#", "#-1", "##1", "#" + MAX, "#" + MIN, "-1", *_EDGE_INTEGERS]),
    "field_value": (["0", "1", "-1", "3", "15", "-17", "127", "128", "-128", "255", "65536", str(2**62), MAX, MIN], _EDGE_INTEGERS),
    "float": (["1", "-1", "0", "0.5", "0.1", "-2.25", "10"], _EDGE_FLOATS),
    "score": (["0", "1", "1", "2", "3", "-1", "1.5", "0.1", "10"], ["inf", "-inf"] * 5 + _EDGE_FLOATS),
    "glob": (["*", "a*", "?", "[a-c]", "[^a]*", "*b", "1*"], ["", "\\a", "[", "[c-a]", "**?", "nothing"]),
    "timeout": (["0.01", "0.001"], ["-1", "abc", "", "nan", "1e-2"]),
    "block": (["1", "10"], ["-1", "abc", "1.5"]),
    "unit": (list(_METERS), ["", "yd"]),
    "group": (["g"] * 5 + ["h"], ["", "\xff"]),
    "consumer": (["ann", "bob", "an"], ["", "\xff"]),
    "idle": (["0", "0", "0", "100000000"], ["-1", "abc"]),
}


class Arguments:
    def __init__(self, random, keys_by_type):
        self.random = random
        self.keys_by_type = keys_by_type
        self.keys = [key for keys in keys_by_type.values() for key in keys]
        self.type = next(iter(keys_by_type))  # that the command at hand expects
        # Numbers alone can be sorted without ALPHA, and Redis keeps sets of them in another way.
        self.members = random.choice([_WORDS, _NUMBERS, _WORDS[:4] + _NUMBERS[:4]])
        self.key_count = 1
        self.region, self.degrees = random.choice(_REGIONS), random.choice([0.001, 0.1, 5])

    def values_of(self, kind):
        value = self.pick(*_POOLS[kind]) if kind in _POOLS else getattr(self, kind)()
        return value if isinstance(value, list) else [value]

    def pick(self, usual, rare):
        return self.random.choice(rare if self.random.random() < 0.08 else usual)

    def junk(self):
        return self.random.choice(["0", "1", "-1", "2", "NOSUCH", *_EDGE_INTEGERS])

    def key(self):
        return self.pick(self.keys_by_type[self.type], self.keys)

    def counted_keys(self):
        self.key_count = self.random.randint(1, 3)
        return [self.pick([str(self.key_count)], ["0", "-1", "1", "9", "abc", MAX])] + [self.key() for _ in range(self.key_count)]

    def counted_pairs(self):
        count, *keys = self.counted_keys()
        return [count, *(word for key in keys for word in (key, *self.values_of("value")))]

    def counted_fields(self):
        count = self.random.randint(1, 4)
        return [self.pick([str(count)], ["0", "-1", "1", "9", "abc", MAX])] + [self.member() for _ in range(count)]

    def counted_values(self):
        count, *fields = self.counted_fields()
        return [count, *(word for field in fields for word in (field, *self.values_of("value")))]

    def letters(self):
        """Two such strings have many common subsequences of one length."""
        return "".join(self.random.choices("abc", k=self.random.randrange(30)))

    def weights(self):
        return [self.pick(["1", "2", "-1", "0", "0.5"], _EDGE_FLOATS) for _ in range(self.key_count)]

    def member(self):
        return self.pick(self.members, ["", "z\x00z", "\xff", "01", "1.0", "2.5", MAX, "m" * 70])

    def elements(self):
        """A sparse HyperLogLog becomes dense at about 1,700."""
        first, width = self.random.randrange(5000), self.random.randrange(20)
        return [str(first + i).zfill(width) for i in range(self.random.choice([1, 5, 40, 300, 900, 1600]))]

    def counter(self):
        """A HyperLogLog with registers that few elements would not give, or a malformed one."""
        match self.random.randrange(4):
            case 0:
                return _DENSE + self.random.randbytes(12288).decode("latin-1")
            case 1:
                return _SPARSE + "".join(self.random.choices("\x03\x83\x87\xff", k=4096))
            case 2:
                return self.random.choice([_SPARSE, _CACHED]) + "\x80\x80\x00\x84\x81\x4f\xf9" * 4
        return self.random.choice(_MALFORMED_COUNTERS)

    def _lifetime(self, per_second, start):
        ahead = str((start + self.random.randint(1, 10**6) * 100) * per_second)
        return self.pick([ahead], ["0", "-1", "-100"] * 4 + (["1", "1000"] * 3 if start else []) + _EDGE_INTEGERS)

    def seconds(self):
        return self._lifetime(1, 0)

    def millis(self):
        return self._lifetime(1000, 0)

    def at_seconds(self):
        return self._lifetime(1, _YEAR_2100)

    def at_millis(self):
        return self._lifetime(1000, _YEAR_2100)

    def pattern(self):
        """Of SORT. The members 1 and 2 name keys."""
        stem = self.random.choice(self.keys)[:-1]
        return self.pick([stem + "*", f"{stem}*->{self.member()}", "#", "nosort"], [stem + "*->", stem + "**", ""])

    def _near_region(self, random):
        longitude, latitude = (centre + random.uniform(-1, 1) * self.degrees for centre in self.region)
        return [f"{(longitude + 180) % 360 - 180:.7f}", f"{latitude:.7f}"]

    def position(self):
        return self.pick([self._near_region(self.random)], [["181", "0"], ["0", "-85.06"], ["abc", "1"], ["1", "nan"], ["inf", "1"]])

    def place(self):
        """A member has one of three positions, which no other has."""
        member = self.member()
        own = self._near_region(Random(f"{member} {self.random.randrange(3)}"))
        return [*(own if self.random.random() < 0.98 else self.position()), member]

    def _lengths(self, count, degrees):
        unit = self.pick(*_POOLS["unit"])
        usual = [f"{self.random.uniform(0, degrees) * 111_000 / _METERS.get(unit, 1):.3f}" for _ in range(count)]
        return [*(self.pick([length], ["0", "-1", "abc", "", "30000"]) for length in usual), unit]

    def radius(self):
        return self._lengths(1, 2 * self.degrees)

    def box(self):
        return self._lengths(2, 4 * self.degrees)

    def polygon(self):
        """On one side of the date line."""
        corners = [self._near_region(self.random) for _ in range(self.random.randint(3, 7))]
        words = [word for longitude, latitude in corners for word in (longitude.lstrip("-") if self.region[0] == 180 else longitude, latitude)]
        return [self.pick([str(len(corners))], ["2", "-1", "9", "abc", MAX]), *words]

    def id(self):
        return self.pick(["1", "1-0", "1-1", "1-2", "1-3", "1-5", "2", "2-1"], _EDGE_IDS)

    def new_id(self):
        return self.pick(["1-*"] * 8 + ["2-*", self.id()], ["0-*", "1-1-*", "-*", *_EDGE_IDS])

    def read_id(self):
        return self.random.choice(["0", "$", "+", self.id()])

    def group_id(self):
        return self.random.choice([">", ">", ">", "0", self.id()])

    def id_range(self):
        return [self.random.choice([end, end, self.id(), "(" + self.id()]) for end in "-+"]

    def reverse_id_range(self):
        return self.id_range()[::-1]

    def score_range(self):
        low, high = ["-inf", "-inf", "-1", "0", "1", "1.5", "3"], ["+inf", "inf", "0", "1", "2", "3", "10"]
        return [self.pick(["", "", "("], ["[", "(("]) + self.pick(bounds, _EDGE_FLOATS) for bounds in (low, high)]

    def reverse_score_range(self):
        return self.score_range()[::-1]

    def lex_range(self):
        return [self.pick([end, "[" + self.member(), "(" + self.member()], ["+", "-", "", "a", "[", "(", "+a", "-a"])
                for end in "-+"]

    def reverse_lex_range(self):
        return self.lex_range()[::-1]
