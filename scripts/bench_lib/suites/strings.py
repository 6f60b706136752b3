"""The commands on parts of a string, in one of 100 bytes and in one of 6 MB; and PFCOUNT of a key that does not change.

50 connections use one key, at random places. The goal for 6 MB is half of torc's rate in 100 bytes. SETBIT sets a bit and
clears one, which count as one request. APPEND to one key would not leave it small, so a SETRANGE of its end stands for that.
"""

import random
from dataclasses import dataclass

from ..fills import Fill
from ..loads import Load
from ..rows import Options, Parser, Row, Rows, add_number, at_least, torc_beside
from ..servers import Server, Valkey

SMALL_BYTES = 100
# The command, and how many of its offsets a byte has.
COMMANDS = [
    ("SETBIT", "SETBIT KEY @o 1 ; SETBIT KEY @o 0 SYNC", 8),
    ("BITFIELD INCRBY", "BITFIELD KEY INCRBY u8 @o 1 SYNC", 8),
    ("SETRANGE", "SETRANGE KEY @o @r SYNC", 1),
    ("GETBIT", "GETBIT KEY @o", 8),
    ("GETRANGE", "GETRANGE KEY MIDDLE", 1),
    ("STRLEN", "STRLEN KEY", 1),
    ("BITCOUNT of a range", "BITCOUNT KEY MIDDLE", 1),
    ("BITPOS from an offset", "BITPOS KEY 1 @o", 1),
]


@dataclass(frozen=True)
class Bitmap:
    """Random bytes, of which a part has been written."""
    key: str
    size: int

    def __call__(self, server: Server) -> None:
        server.command("SET", self.key, random.randbytes(self.size - 1))
        server.command("APPEND", self.key, "x")


def add_options(parser: Parser) -> None:
    add_number(parser, "--bytes", 6_000_000, "of a large string")
    parser.set_defaults(seconds=1)


def rows(options: Options) -> Rows:
    servers, seconds, large = torc_beside(options, Valkey()), options.seconds, options.bytes
    for title, text, per_byte in COMMANDS:
        for size in (SMALL_BYTES, large):
            words = text.replace("KEY", f"bitmap:{size}").replace("MIDDLE", f"{size // 2} {size // 2 + 49}")
            yield Row(f"{title}, {size:,} bytes", servers, Load(words, seconds, size * per_byte), [Bitmap(f"bitmap:{size}", size)])
    yield Row(f"SETRANGE behind {SMALL_BYTES} bytes", servers, Load(f"SETRANGE log {SMALL_BYTES} @r SYNC", seconds))
    yield Row("APPEND to 1,000 small values", servers, Load("APPEND log:@k @r SYNC", seconds, 1000))
    yield Row(f"APPEND, {large:,} bytes", servers, Load(f"APPEND bitmap:{large} @r SYNC", seconds), [Bitmap(f"bitmap:{large}", large)])
    for count in (100, 100_000):
        yield Row(f"PFCOUNT of {count:,} elements", servers, Load(f"PFCOUNT seen:{count}", seconds),
                  [Fill(count, "e:@k", into=f"PFADD seen:{count}")], at_least(0.5))
