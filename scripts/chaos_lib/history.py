"""History: what clients did and were told. One operation is one tuple; times are monotonic nanoseconds.

A value is known by its number, which is written once in a run; 0 means absent. A deletion writes 0. The start is taken
before the request is sent and the end after the answer was read, so an operation took effect between them, if at all.
"""

import marshal
from collections import namedtuple

# How an operation ended.
OK = 0
UNKNOWN = 1  # no answer came, or TIMEOUT: a write may have happened
REFUSED = 2  # nothing was written

READ = 0
WRITE = 1

# `key` is a number. `value` is what was written or read. `ttl` is in nanoseconds, 0 for none. `strong` says that the
# level of the operation was a quorum or more. `node` is the daemon that was asked.
Operation = namedtuple("Operation", "start end key kind value outcome node ttl strong")

VALUE_BYTES = 100
BIG_VALUE_BYTES = 4000


def key_name(key):
    return f"k{key}"


def text_of(value):
    """The bytes under which a value is stored. They follow from its number, so that a damaged one is noticed."""
    size = BIG_VALUE_BYTES if value % 50 == 0 else VALUE_BYTES
    return (b"%d:" % value).ljust(size, b"abcdefghij"[value % 10:value % 10 + 1])


def value_of(text):
    """The number of a stored value, 0 for none, -1 for bytes that were never written."""
    if text is None:
        return 0
    number = text.partition(b":")[0]
    return int(number) if number.isdigit() and text == text_of(int(number)) else -1


def save(operations, path):
    with open(path, "wb") as file:
        marshal.dump([tuple(each) for each in operations], file)


def load(path):
    with open(path, "rb") as file:
        return marshal.load(file)
