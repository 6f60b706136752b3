"""Network: where the daemons of a run listen, and how their links are cut, made lossy or slow.

In a sandbox each daemon has a network namespace of its own, all joined by one bridge; clients talk from the bridge and
are never cut off. Without a sandbox all daemons share loopback, whose links always work.
"""

import subprocess
from collections import namedtuple

from .late_link import LateLink

Ports = namedtuple("Ports", "client peer http")

CLUSTER_PORT_OFFSET = 300  # above a daemon's client port
_FIRST_PORTS = Ports(7001, 7101, 7201)


def _run(command, text=None):
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise OSError(f"{' '.join(command)}: {done.stderr.strip()}")


class Bridge:
    """Daemon I has the address 10.0.0.I. `cuts` and `losses` hold pairs (from, to): each direction stands for itself."""

    can_break = True
    flags = ["--insecure"]  # the addresses are not loopback, and reached from this sandbox only

    def __init__(self):
        self._nodes = set()
        self.cuts = set()
        self.losses = {}  # of 1000 packets
        self._late = {}   # by daemon
        # The files of named namespaces would be seen outside.
        _run(["mount", "-t", "tmpfs", "tmpfs", "/run"])
        _run(["ip", "-batch", "-"], "link set lo up\n"
             "link add br0 type bridge forward_delay 0\naddr add 10.0.0.254/24 dev br0\nlink set br0 up\n")
        self.apply()

    def _namespace(self, node):
        return f"torc-chaos-n{node}"

    def add(self, node):
        if node in self._nodes:
            return
        self._nodes.add(node)
        space, link = self._namespace(node), f"v{node}"
        _run(["ip", "-batch", "-"], f"netns add {space}\nlink add {link} type veth peer name eth0 netns {space}\n"
             f"link set {link} master br0 up\n")
        _run(["ip", "-n", space, "-batch", "-"],
             f"link set lo up\naddr add 10.0.0.{node}/24 dev eth0\nlink set eth0 up\n")

    def host(self, node):
        return f"10.0.0.{node}"

    def ports(self, _node):
        return _FIRST_PORTS

    def launcher(self, node):
        """What to put before a command that runs as this daemon."""
        return ["nsenter", f"--net=/run/netns/{self._namespace(node)}"]

    def apply(self):
        """Makes `cuts` and `losses` hold, at once and for all pairs."""
        rules = [f"ip saddr {self.host(a)} ip daddr {self.host(b)} drop" for a, b in sorted(self.cuts)]
        rules += [f"ip saddr {self.host(a)} ip daddr {self.host(b)} numgen random mod 1000 < {loss} drop"
                  for (a, b), loss in sorted(self.losses.items())]
        _run(["nft", "-f", "-"], "table bridge chaos\ndelete table bridge chaos\ntable bridge chaos {\n"
             "chain forward { type filter hook forward priority 0;\n" + "\n".join(rules) + "\n}\n}\n")

    def limit(self, node, megabits):
        """The most that a daemon receives per second, in Mbit/s; None: as much as comes. What is too much waits."""
        command = ["tc", "qdisc", "replace" if megabits else "del", "dev", f"v{node}", "root"]
        if megabits:
            command += ["tbf", "rate", f"{megabits}mbit", "burst", "64kb", "latency", "300ms"]
        _run(command)

    def delay(self, node, seconds, seed):
        """Packets from and to a daemon wait up to so long, in each direction. REQUIRES: it is not delayed yet."""
        link = f"v{node}"
        _run(["ip", "-batch", "-"], f"link set {link} nomaster\nlink add l{node} type veth peer name r{node}\n"
             f"link set l{node} up\nlink set r{node} master br0 up\n")
        self._late[node] = LateLink(link, f"l{node}", seconds, seed)

    def end_delay(self, node):
        self._late.pop(node).close()
        _run(["ip", "-batch", "-"], f"link del l{node}\nlink set v{node} master br0\n")

    def is_delayed(self, node):
        return node in self._late


class Loopback:
    can_break = False
    flags = []

    def __init__(self, base_port):
        self._base_port = base_port

    def add(self, node):
        pass

    def host(self, _node):
        return "127.0.0.1"

    def ports(self, node):
        return Ports(*(self._base_port + offset + node - 1 for offset in (0, 100, 200)))

    def launcher(self, _node):
        return []
