"""The CPU time of one command in all daemons together, in one large cluster and in separate clusters of three.

Separate clusters show what perfect scaling costs on this machine. All clusters have the policy `grouped`, and each daemon has
16 connections at its cluster port, which send only the keys that CLUSTER SLOTS gives to it. A Valkey Cluster of as many processes
gets as many connections. The values have 100 bytes. The goals are for twelve daemons.
"""

import argparse
from collections.abc import Sequence
from functools import partial

from chaos_lib.network import CLUSTER_PORT_OFFSET
from chaos_lib.resp import Connection

from ..loads import with_commas
from ..programs import Failure, built, cpu_seconds, run
from ..rows import RATE, Figures, Options, Parser, Row, Rows, at_most, positive
from ..servers import HOST, START_SECONDS, Server, Torc, Valkey

CPU = "CPU µs"
SEPARATE = "clusters of three"
COPIES = 3
CONNECTIONS = 16  # for each process
SLOTS = 16_384
DAEMONS_WITH_GOALS = 12
DAEMONS_MAX = 30  # three servers share a hundred ports


def masters_at(port: int) -> list[tuple[int, int, int]]:
    """The first slot, the last slot and the master's port of each range."""
    with Connection((HOST, port), START_SECONDS) as connection:
        reply = connection.command("CLUSTER", "SLOTS")
    if not isinstance(reply, list):
        raise Failure(f"CLUSTER SLOTS: {reply}")
    return sorted((first, last, master[1]) for first, last, master, *_ in reply)


def are_all_masters(ports: Sequence[int]) -> bool:
    """Whether the servers at these ports agree on the masters, and each is one."""
    tables = [masters_at(port) for port in ports]
    return all(each == tables[0] for each in tables) and {port for _, _, port in tables[0]} == set(ports)


class Clusters(Server):
    """One or more grouped clusters of the same size."""

    port_offsets = (*Server.port_offsets, CLUSTER_PORT_OFFSET)

    def __init__(self, name: str, flags: Sequence[object], count: int, size: int) -> None:
        super().__init__(name)
        self.size = count * size
        self._clusters = [Torc(name, flags, size, policy="grouped") for _ in range(count)]

    def launch(self) -> None:
        for index, cluster in enumerate(self._clusters):
            cluster.start(self.port + index * cluster.size)

    def await_ready(self) -> None:
        for cluster in self._clusters:
            cluster.await_ready()
        super().await_ready()

    def is_ready(self) -> bool:
        return all(are_all_masters([port + CLUSTER_PORT_OFFSET for port in each.ports]) for each in self._clusters)

    def has_ended(self) -> bool:
        return any(cluster.has_ended() for cluster in self._clusters)

    def kill(self) -> None:
        for cluster in self._clusters:
            cluster.stop()

    @property
    def ports(self) -> list[int]:
        return [port + CLUSTER_PORT_OFFSET for cluster in self._clusters for port in cluster.ports]

    @property
    def pids(self) -> list[int]:
        return [pid for cluster in self._clusters for pid in cluster.pids]


class ValkeyShards(Valkey):
    """A Valkey Cluster whose first processes are the primaries, each with two replicas. None fails over on a busy machine."""

    def __init__(self, shards: int) -> None:
        super().__init__()
        self.name, self.size = "Valkey Cluster", shards * COPIES
        self._shards = shards

    def launch(self) -> None:
        for index in range(self.size):
            self.spawn_valkey(index, *self.DURABLE, "--cluster-enabled", "yes", "--cluster-port", self.port + 100 + index,
                              "--cluster-replica-no-failover", "yes", "--cluster-allow-replica-migration", "no")

    def _at(self, index: int, *words: object) -> str:
        with Connection((HOST, self.port + index), START_SECONDS) as connection:
            reply = connection.command(*words)
        return reply.decode() if isinstance(reply, bytes) else str(reply)

    def is_ready(self) -> bool:
        """Also takes the next step towards a cluster. A step that comes too early is refused, and is taken again."""
        shards = self._shards
        for index in range(self.size):
            if index > 0 and "cluster_known_nodes:1\r" in self._at(index, "CLUSTER", "INFO"):
                self._at(index, "CLUSTER", "MEET", HOST, self.port, self.port + 100)
            if index < shards:
                self._at(index, "CLUSTER", "ADDSLOTSRANGE", index * SLOTS // shards, (index + 1) * SLOTS // shards - 1)
            elif "role:master" in self._at(index, "INFO", "replication"):
                self._at(index, "CLUSTER", "REPLICATE", self._at(index % shards, "CLUSTER", "MYID"))
        return (all("cluster_state:ok" in self._at(index, "CLUSTER", "INFO") for index in range(self.size))
                and all(self._at(index, "INFO", "replication").count("state=online") == COPIES - 1 for index in range(shards))
                and are_all_masters(self.ports))

    @property
    def ports(self) -> list[int]:
        return list(range(self.port, self.port + self._shards))


def send(words: str, depth: int, amount: str, server: Server) -> Figures:
    """The CPU time is that of the server's processes with all their threads, in the kernel too."""
    program = built("load_bench")
    before = cpu_seconds(*server.pids)
    output = run(program, with_commas(server.ports), f"{words},routed" + ",waitaof" * bool(server.sync),
                 CONNECTIONS * server.size, depth, amount)
    rate, _, _, requests = map(float, output.split())
    return {CPU: (cpu_seconds(*server.pids) - before) * 1e6 / requests, RATE: rate}


def sizes(text: str) -> list[int]:
    numbers = sorted(map(positive, text.split(",")))
    if any(each % COPIES or each > DAEMONS_MAX for each in numbers):
        raise argparse.ArgumentTypeError(f"must be multiples of {COPIES} up to {DAEMONS_MAX}, not '{text}'")
    return numbers


def add_options(parser: Parser) -> None:
    parser.add_argument("--daemons", type=sizes, default=str(DAEMONS_WITH_GOALS), metavar="N,...",
                        help="of the large cluster, such as 6,12,24 (%(default)s)")


def rows(options: Options) -> Rows:
    fill = partial(send, "set", 16, "each")
    for daemons in options.daemons:
        servers = [Clusters("one cluster", options.flags, 1, daemons), Clusters(SEPARATE, options.flags, daemons // COPIES, COPIES),
                   ValkeyShards(daemons // COPIES)]
        for title, words, depth, goal in [("SET", "set", 1, 1.15), ("SET, 16 in flight", "set", 16, 1.35), ("GET", "get", 1, 1.1),
                                          ("MULTI over two keys of one tag", "multi", 1, 1.25)]:
            yield Row(f"{title}, {daemons} daemons", servers, partial(send, words, depth, f"{options.seconds}s"), [fill],
                      at_most(goal, SEPARATE) if daemons == DAEMONS_WITH_GOALS else None, unit=CPU)
