"""Summary: the figures of a run, as `summary.json` holds them, and the sums over several runs."""

from .outages import Outages


def of(run, verdicts, operations, command):
    outages = Outages(run, operations)
    seconds, since = outages.longest()
    return {
        "seed": run.options.seed,
        "command": command,
        "broken": {each.promise: each.problems for each in verdicts if each.problems},
        "operations": len(operations),
        "workloads": run.workload_figures,
        "cluster_ports": dict(run.redirects),
        "faults": outages.by_fault(),
        "kills": sum(each.kills for each in run.cluster.daemons.values()),
        "unavailable": {"seconds": round(seconds, 2), "since": round(since, 2),
                        "during": outages.causes(since, since + seconds)},
        # Copies that were old after the last fault, of all that were compared.
        "stale_copies": run.stale_copies,
        # How long the clients themselves were kept from running.
        "stalled_s": round(sum(end - begin for begin, end in run.stalls) / 1e9, 2),
    }


def notes(summary):
    """What else is worth a line; it breaks no promise."""
    outage = summary["unavailable"]
    yield (f"no client had an answer for {outage['seconds']:.1f} s at most, from {outage['since']:.0f} s on: "
           + (", ".join(outage["during"]) or "no fault was at work"))
    for name, counts in summary["workloads"].items():
        yield f"{name}: " + (", ".join(f"{count} {what}" for what, count in counts.items()) or "nothing")
    if counts := summary["cluster_ports"]:
        yield "at the cluster ports: " + ", ".join(f"{count} {what}" for what, count in counts.items())
    if summary["kills"]:
        yield f"daemons were killed {summary['kills']} times"
    if times := summary.get("healed_after_s"):
        yield f"from each death back to three copies: {', '.join(f'{each:.1f} s' for each in times)}"
    if summary["stalled_s"] >= 1:
        yield f"this machine kept the clients from running for {summary['stalled_s']:.1f} s"


def injected(summary):
    return sum(each["count"] for each in summary["faults"].values())


def verdict(summary):
    """One run in one line."""
    words = "BROKEN: " + "; ".join(summary["broken"]) if summary["broken"] else "all promises hold"
    return (f"seed {summary['seed']}: {words}; {summary['operations']} operations, {injected(summary)} faults, "
            f"no answer for {summary['unavailable']['seconds']:.1f} s at most")


def table(summaries):
    """The sums, and a line for each fault."""
    faults = {}
    for summary in summaries:
        for name, fault in summary["faults"].items():
            count, longest = faults.get(name, (0, 0.0))
            faults[name] = (count + fault["count"], max(longest, fault["unavailable_s"]))
    lines = [f"{'fault':12}{'times':>7}{'longest time without an answer':>33}"]
    lines += [f"{name:12}{count:7}{longest:31.1f} s" for name, (count, longest) in sorted(faults.items())]
    broken = sum(bool(each["broken"]) for each in summaries)
    lines.append(f"daemons were killed {sum(each['kills'] for each in summaries)} times")
    lines.append(f"{len(summaries)} runs, {broken} with a broken promise; {sum(each['operations'] for each in summaries)} "
                 f"operations checked, {sum(map(injected, summaries))} faults")
    return "\n".join(lines)
