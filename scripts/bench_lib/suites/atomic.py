"""Transactions over 2 and 10 keys, beside three members of etcd.

50 connections write 100 bytes to each key. etcd's Txn goes to its leader, and always puts the same keys: it applies one
transaction after the other anyway.
"""

import re
import struct
from functools import partial

from ..loads import VALUE, Load
from ..programs import Failure, run
from ..rows import RATE, Figures, Options, Parser, Row, Rows, add_number, at_least, torc_beside
from ..servers import HOST, Etcd, Server


def transaction(width: int, prefix: str) -> str:
    return f"MULTI ; {f'SET {prefix}:@k {VALUE} ; ' * width}EXEC SYNC"


def etcd_transactions(etcd: Etcd, width: int, seconds: int) -> Figures:
    # One gRPC frame with a TxnRequest. For each key: success (field 2), request_put (2), key (1), value (2).
    request = b"".join(b"\x12\x6e\x12\x6c\x0a\x04key%d\x12\x64%0100d" % (key, 0) for key in range(width))
    (etcd.folder / "frame").write_bytes(struct.pack(">BI", 0, len(request)) + request)
    before = etcd.revision()
    output = run("h2load", "-c", 50, "-m", 1, "-D", seconds, "-d", etcd.folder / "frame", "-H", "content-type: application/grpc",
                 "-H", "te: trailers", f"http://{HOST}:{etcd.leader_port()}/etcdserverpb.KV/Txn")
    # gRPC answers an error with the status 200 too, so the revision tells what has succeeded.
    made, answered = etcd.revision() - before, sum(map(int, re.findall(r"(\d+) succeeded", output)))
    if not 0 < answered <= made:
        raise Failure(f"etcd has made {made} of {answered} transactions")
    return {RATE: answered / seconds}


def beside_etcd(servers: list[Server], width: int, keys: int, seconds: int) -> Rows:
    def measure(load: Load, server: Server) -> Figures:
        return etcd_transactions(server, width, seconds) if isinstance(server, Etcd) else load(server)

    for title, prefix, among in [(f"{width} keys", "value", keys), (f"the same {width} keys", "hot", width)]:
        yield Row(f"transactions of {title}, beside etcd", servers, partial(measure, Load(transaction(width, prefix), seconds, among)),
                  goal=at_least(2, "etcd") if width == 2 else None)


def add_options(parser: Parser) -> None:
    add_number(parser, "--keys", 100_000, "among which a transaction picks")


def rows(options: Options) -> Rows:
    servers = torc_beside(options, Etcd("etcd"))
    for width in (2, 10):
        yield from beside_etcd(servers, width, options.keys, options.seconds)
