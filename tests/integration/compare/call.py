"""One command, with what is needed to judge its reply."""

import re
from dataclasses import dataclass, field


@dataclass
class Call:
    words: list
    inner: "Call | None" = None  # of a script: the command whose reply it returns
    queued: list = field(default_factory=list)  # of EXEC: the calls whose replies it returns
    is_spoiled: bool = False
    has_lua_maps: bool = False  # a script calls it after redis.setresp(3)
    topic: str = ""  # for the report, where the name says too little

    @property
    def name(self):
        return self.words[0].upper()

    @property
    def core(self):
        return self.inner or self

    def has_option(self, *options):
        return any(word.upper() in options for word in self.words[2:])

    def integer_at(self, index):
        """That word, if Redis reads it as an integer."""
        if index < len(self.words) and re.fullmatch(r"0|-?[1-9][0-9]*", self.words[index]):
            number = int(self.words[index])
            if -(2**63) <= number < 2**63:
                return number
        return None

    def __str__(self):
        """As redis-cli reads it."""
        return " ".join(word if re.fullmatch(r"[\w:.+*(\[-]+", word, re.ASCII) else quoted(word) for word in self.words)


def quoted(word):
    escaped = re.sub(r'["\\]', r"\\\g<0>", word)
    return '"' + re.sub(r"[^ -~]", lambda match: f"\\x{ord(match[0]):02x}", escaped) + '"'
