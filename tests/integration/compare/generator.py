"""Random commands of the grammar, some of them spoiled, and only such that have one right answer."""

import grammar
import known_differences
from arguments import Arguments
from call import Call

_PARSED = {form: grammar.parse(form)
           for forms in (grammar.FILLERS.values(), grammar.FOR_ANY_TYPE, *grammar.BY_TYPE.values()) for form in forms}
# A form is drawn once for each command in it.
_DECKS = {kind: [form for form in forms for _ in grammar.names_of(form)] for kind, forms in grammar.BY_TYPE.items()}
NAMES = {name for form in _PARSED for name in grammar.names_of(form)}

_RELATIVE_MILLIS = {"EXPIRE": 1000, "SETEX": 1000, "EX": 1000, "PEXPIRE": 1, "PSETEX": 1, "PX": 1, "HEXPIRE": 1000, "HPEXPIRE": 1}
_SHORTEST_MILLIS = 100_000


def is_lexical(call):
    return "LEX" in call.name or call.has_option("BYLEX")


def _may_wait_for_long(call):
    if call.name in ("XREAD", "XREADGROUP"):
        waits = [call.integer_at(i + 1) for i, word in enumerate(call.words) if word.upper() == "BLOCK"]
        return any(ms == 0 or (ms or 0) > 10 for ms in waits)
    if call.name not in known_differences.BLOCKING_POPS or len(call.words) < 2:
        return False
    timeout = call.words[1 if call.name.endswith("MPOP") else -1]
    return timeout not in ("0.01", "0.001", "1e-2", "-1") and (timeout == "inf" or any(c.isdigit() for c in timeout)) and ":" not in timeout


def needs_care(call):
    """Something must be done before or after it."""
    return (is_lexical(call) or call.name == "XSETID" or known_differences.is_ordered_search(call)
            or known_differences.is_random_pick(call) or known_differences.may_write_in_redis_alone(call))


class Generator:
    def __init__(self, random, prefix, redis):
        self.random = random
        self.redis = redis
        self.types = random.sample(sorted(grammar.BY_TYPE), random.randint(2, 3))
        self.arguments = Arguments(random, {kind: [f"{prefix}{kind}{i}" for i in (1, 2)] for kind in self.types})
        self.keys = self.arguments.keys
        self.lifetimes = set()

    def refill(self):
        """Gives a key its own type again."""
        self.arguments.type = self.random.choice(self.types)
        words = self._expand(grammar.FILLERS[self.arguments.type])
        if self.arguments.type != "stream":
            return [Call(["DEL", words[1]]), Call(words)]
        entries = [Call(["XADD", words[2], "1-*", "n", str(i)]) for i in range(self.random.randrange(6))]
        return [Call(["DEL", words[2]]), Call(words), *entries]

    def call(self):
        while True:
            kind = self.arguments.type = self.random.choice(self.types)
            forms = self.random.choices([_DECKS[kind], grammar.FOR_ANY_TYPE, [grammar.FILLERS[kind]]], [75, 15, 10])[0]
            form = self.random.choice(forms)
            call = Call(self._expand(form))
            if self.random.random() < 0.12:
                self._spoil(call.words, grammar.options_of(form))
                call.is_spoiled = True
            if self.random.random() < 0.1:
                literals = grammar.names_of(form) + grammar.options_of(form)
                call.words = [word.lower() if word in literals else word for word in call.words]
            if self._is_comparable(call) and self._has_own_keys(call):
                return call

    def plain_call(self):
        while needs_care(call := self.call()):
            pass
        return call

    def _expand(self, form):
        return grammar.expand(_PARSED[form], self.random, self.arguments.values_of)

    def _spoil(self, words, options):
        place = self.random.randrange(1, len(words))
        extra = self.random.choice(options) if options and self.random.random() < 0.7 else self.arguments.junk()
        match self.random.randrange(6):
            case 0:
                del words[place:]
            case 1:
                del words[place]
            case 2:
                words[place] = extra
            case 3:
                words.insert(place + 1, extra)
            case 4:
                words.append(extra)
            case 5:
                words += words[-2:] if len(words) > 2 else [extra]

    def _has_own_keys(self, call):
        keys = self.redis.ask("COMMAND", "GETKEYS", *call.words)
        return keys.kind == "-" or all(key.decode("latin-1") in self.keys for key in keys.texts())

    def _is_comparable(self, call):
        if known_differences.is_left_out(call):
            return False
        if known_differences.is_random_pick(call) and -(2**63) < (call.integer_at(2) or 0) < -1000:
            return False  # asks for so many elements
        if _may_wait_for_long(call):
            return False
        if call.name in ("HSCAN", "SSCAN", "ZSCAN") and len(call.words) > 2:
            return self._ends_at_once(call)
        if call.name.endswith("PEXPIREAT") or call.has_option("PXAT"):
            if any((call.integer_at(i) or 0) > 2**63 - 1000 for i in range(len(call.words))):
                return False  # Redis overflows when it rounds this to seconds
        return self._is_independent_of_time(call)

    @staticmethod
    def _ends_at_once(call):
        """Each server has cursors of its own."""
        counts = [call.integer_at(i + 1) for i, word in enumerate(call.words) if word.upper() == "COUNT"]
        is_whole = bool(counts) and all(count is None or count < 1 or count == 1000 for count in counts)
        return call.words[2] in ("abc", "NOSUCH", "1.5") or (call.words[2] == "0" and is_whole)

    def _is_independent_of_time(self, call):
        """No lifetime runs out during a seed, and GT and LT never compare two of the same length."""
        for i, word in enumerate(call.words):
            unit, number = _RELATIVE_MILLIS.get(word.upper()), call.integer_at(i + 1 if i else 2)
            if unit and number and number > 0:
                millis = number * unit
                if millis < _SHORTEST_MILLIS or (millis in self.lifetimes and call.has_option("GT", "LT")):
                    return False
                self.lifetimes.add(millis)
        return True
