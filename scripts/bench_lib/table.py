"""Prints results. Rows with the same servers and the same unit share a table."""

import json
import os

from .rounds import Result
from .rows import ERRORS

LATENCY = "p99 ms"  # the only detail that is shown of the other servers

Cells = dict[tuple[str, str], str]  # by the server and the heading of the column


def number(figure: float) -> str:
    decimals = 0 if figure >= 100 or figure == int(figure) else 1 if figure >= 10 else 2 if figure >= 0.1 else 3
    return f"{figure:,.{decimals}f}"


def compared(result: Result, beside: str) -> float | None:
    """The figure of the first server; with `beside`, its ratio to that server's."""
    own = result.medians(result.row.servers[0].name).get(result.row.unit)
    other = result.medians(beside).get(result.row.unit) if beside else 1
    return own / other if own is not None and other else None


def is_missed(result: Result) -> bool:
    goal = result.row.goal
    figure = compared(result, goal.beside) if goal else None
    return goal is not None and figure is not None and not goal.is_met(figure)


def cells_of(result: Result) -> Cells:
    row, goal = result.row, result.row.goal
    cells = {}

    def judged(beside: str) -> str:
        figure = compared(result, beside)
        text = "" if figure is None else number(figure)
        return f"**{text}**" if goal and goal.beside == beside and is_missed(result) else text

    for server in row.servers:
        name, is_first = server.name, server is row.servers[0]
        figures = result.medians(name)
        if is_first:
            cells[name, f"{name}, {row.unit}"] = judged("") if figures else "failed"
        else:
            cells[name, name] = number(figures[row.unit]) if figures else "failed"
        for heading, figure in figures.items():
            is_shown = figure > 0 if heading == ERRORS else is_first or heading == LATENCY
            if is_shown and heading != row.unit:
                cells[name, heading] = number(figure)
        if not is_first:
            cells[name, "ratio"] = judged(name)
        if goal and goal.beside == ("" if is_first else name):
            cells[name, "goal"] = f"{'≤' if goal.is_ceiling else '≥'} {goal.bound:g}"
    return cells


def table_of(results: list[Result]) -> str:
    rows = [cells_of(result) for result in results]
    names = [server.name for server in results[0].row.servers]

    def place(column: tuple[str, str]) -> tuple[int, int]:
        """A goal follows what it judges: the figure of the first server, or the ratio to another."""
        name, heading = column
        order = {f"{name}, {results[0].row.unit}": -2, "goal": -1} if name == names[0] else {"ratio": 1, "goal": 2}
        return names.index(name), order.get(heading, 0)

    columns = sorted({column: None for cells in rows for column in cells}, key=place)
    lines = [" | ".join(["|", *(heading for _, heading in columns)]) + " |", "|---|" + "--:|" * len(columns)]
    for result, cells in zip(results, rows, strict=True):
        lines.append(f"| {' | '.join([result.row.title, *(cells.get(column, '') for column in columns)])} |")
    return "\n".join(lines)


def as_markdown(results: list[Result]) -> str:
    tables: dict[tuple[str, ...], list[Result]] = {}
    for result in results:
        tables.setdefault((result.row.unit, *(server.name for server in result.row.servers)), []).append(result)
    failures = [f"{result.row.title}: {name} failed: {why}" for result in results for name, why in result.failures.items()]
    return "\n\n".join([*map(table_of, tables.values()), *failures])


def as_json(results: list[Result]) -> str:
    return json.dumps({"cores": len(os.sched_getaffinity(0)), "results": [
        {"row": result.row.title, "unit": result.row.unit, "medians": {name: result.medians(name) for name in result.rounds},
         "ratios": {server.name: compared(result, server.name) for server in result.row.servers[1:]},
         "goal": result.row.goal and vars(result.row.goal), "missed": is_missed(result),
         "rounds": result.rounds, "failures": result.failures} for result in results]}, indent=1)
