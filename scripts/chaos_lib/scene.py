"""Scene: what a fault sees of the run that it belongs to."""

import argparse
from typing import Protocol

from .cluster import Cluster
from .observer import Observer


class Scene(Protocol):
    options: argparse.Namespace
    cluster: Cluster
    observer: Observer | None
    problems: list[tuple[str, str]]  # (promise, what is wrong)

    def now(self) -> float: ...

    def note(self, text: str) -> None: ...
