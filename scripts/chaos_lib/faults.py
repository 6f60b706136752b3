"""Faults: what can go wrong in a run. A fault is a generator: it breaks something, yields the seconds until it wants to
go on, and repairs what it broke before it ends. At least one daemon is up when it begins.

`run` is the Scene it belongs to, `draw` its own random numbers, `seconds` how long it should last. What it does it reports
by `run.note(text)`. A fault that cannot happen now just ends.
"""

from . import data_faults, disk_faults, network_faults, process_faults, topology_faults, zone_faults

# In the order in which `--help` and the page show them: (name, function, what it needs, what it does).
_TABLE = [
    *process_faults.TABLE,
    *network_faults.TABLE,
    *disk_faults.TABLE,
    *topology_faults.TABLE,
    *data_faults.TABLE,
    *zone_faults.TABLE,
]

FAULTS = {name: function for name, function, _, _ in _TABLE}
NEEDS = {name: needs for name, _, needs, _ in _TABLE}
HELP = {name: text for name, _, _, text in _TABLE}
DEFAULT = ["kill", "pause", "partition"]
# With racks, less data moves at a change of the topology.
ALL = [name for name in FAULTS if name != zone_faults.NAME]


def begin(name, run, draw, seconds):
    """The fault. Nothing happens while no daemon is up."""
    if run.cluster.up():
        yield from FAULTS[name](run, draw, seconds)


def parse(text):
    """The names in a list like `kill,pause` or `all,zone`. Raises ValueError."""
    names = [name for word in text.split(",") if word for name in (ALL if word == "all" else [word])]
    for name in names:
        if name not in FAULTS:
            raise ValueError(f"there is no fault '{name}': {', '.join(FAULTS)} or all")
    if not names:
        raise ValueError("no fault is named")
    return names
