"""What TLS with a user costs, and what the cluster key costs, beside a plain cluster.

50 connections, 100-byte values, 100,000 keys. The client encrypts on the same cores. A turn is a number of requests, not of seconds.
"""

import json
from functools import partial

from ..loads import load_bench
from ..programs import ROOT, built, run, scratch
from ..rows import Figures, Options, Parser, Row, Rows, add_number
from ..servers import HOST, Torc

USER, PASSWORD = "bench", "secret"


class WithKey(Torc):
    def launch(self) -> None:
        run(ROOT / "scripts/certs", scratch() / "certs", HOST)
        self.flags = [*self.flags, "--cluster-key", str(scratch() / "certs/cluster.key")]
        super().launch()


class WithTls(Torc):
    def launch(self) -> None:
        certs, users = scratch() / "certs", self.folder / "users.toml"
        run(ROOT / "scripts/certs", certs, HOST)
        (self.folder / "password").write_text(PASSWORD)
        users.write_text(run(built("torc"), "user", USER, stdin=self.folder / "password"))
        self.flags = [*self.flags, "--users", str(users), "--tls-cert", f"{certs}/{HOST}.crt", "--tls-key", f"{certs}/{HOST}.key"]
        super().launch()

    def is_ready(self) -> bool:
        login = ["--tls-ca", scratch() / "certs/ca.crt", "--user", USER, "--password-file", self.folder / "password"]
        status = json.loads(run(*self.tool(*login, "--json", "status")))
        return bool(status["settled"]) and len(status["members"]) == self.size


def add_options(parser: Parser) -> None:
    add_number(parser, "--requests", 50_000, "of a turn; four times as many with 16 in flight")
    parser.set_defaults(rounds=9)


def rows(options: Options) -> Rows:
    def measure(command: str, depth: int, torc: Torc) -> Figures:
        login = [scratch() / "certs/ca.crt", USER, PASSWORD] if isinstance(torc, WithTls) else []
        return load_bench(command.lower(), depth, options.requests, torc, login)

    plain, fill = Torc("plain", options.flags), partial(measure, "SET", 16)
    for secured in (WithTls("TLS and a user", options.flags), WithKey("a cluster key", options.flags)):
        for depth in (1, 16):
            for command in ("SET", "GET"):
                yield Row(f"{command}{', 16 in flight' * (depth > 1)}, with {secured.name}", [secured, plain],
                          partial(measure, command, depth), [fill])
