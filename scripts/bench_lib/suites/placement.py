"""What placement costs: lookups, tables after a change, and their memory.

The turns are runs of Google Benchmark. P is the number of partitions.
"""

import json
from functools import partial
from typing import Any

from ..programs import built, run
from ..rows import Figures, Options, Parser, Row, Rows, at_most
from ..servers import Server

NS_IN = {"ns": 1, "us": 1e3, "ms": 1e6}


class Code(Server):
    """Takes turns like a server, but nothing runs between them."""
    size = 0

    def launch(self) -> None:
        pass

    def is_ready(self) -> bool:
        return True


def benchmark(program: str, name: str) -> Any:
    output = run(built(program), "--benchmark_format=json", "--benchmark_min_time=0.05", f"--benchmark_filter=^{name}$")
    return json.loads(output)["benchmarks"][0]


def lookup(program: str, own: str, other: str, code: Code) -> Figures:
    found = benchmark(program, own if code.name == "torc" else other)
    return {"ns": 1e9 / found["items_per_second"]} | ({"KiB of the table": found["table_bytes"] / 1024} if "table_bytes" in found else {})


def duration(name: str, _: Code) -> Figures:
    found = benchmark("placement_bench", name)
    return {"ms": found["cpu_time"] * NS_IN[found["time_unit"]] / 1e6}


def add_options(parser: Parser) -> None:
    parser.set_defaults(rounds=5)


def rows(_: Options) -> Rows:
    torc, array, search = Code("torc"), Code("one array read"), Code("std::lower_bound")
    for size in (4096, 65536):
        yield Row(f"lookup of a hashed key, P={size}", [torc, array],
                  partial(lookup, "placement_bench", f"lookup_table/{size}", f"lookup_array_read/{size}"), (), at_most(1.5, array.name), "ns")
    for name in ("xxh3", "md5"):
        yield Row(f"lookup on a ring of 12800 tokens, {name.upper()}", [torc, search],
                  partial(lookup, "hash_ring_bench", f"hash_ring/{name}", f"lower_bound/{name}"), (), at_most(1, search.name), "ns")
    for title, name, goal in [
            ("next table after a join, 10 members, P=4096", "next_table/balanced/4096/10", None),
            ("next table after a join, 100 members, P=4096", "next_table/balanced/4096/100", at_most(2)),
            ("next table after a join, 1000 members, P=4096", "next_table/balanced/4096/1000", None),
            ("next table after a join, 100 members, P=65536", "next_table/balanced/65536/100", at_most(50)),
            ("three copies to two, 1000 members, P=65536", "next_table_replication/3_to_2/65536/1000", None),
            ("two copies to three, 1000 members, P=65536", "next_table_replication/2_to_3/65536/1000", None),
            ("first table, 100 members, P=4096", "first_table/balanced/4096/100", None),
            ("digest of a table, P=65536", "digest/65536", None)]:
        yield Row(title, [torc], partial(duration, name), goal=goal, unit="ms")
