"""Sends the same random commands to a Valkey 9.1 and to torc, and compares every reply. Exit 1 if any differ."""

import argparse
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import gaps
import scripts
import seed
from call import Call
from pair import Difference, Pair

SEEDS_AT_ONCE = 4
SEEDS_SHOWN = 5  # in full, as they fail


def seed_range(text):
    first, _, last = text.partition("..")
    return range(int(first), int(last or first) + 1)


def compare_fixed_scripts(options, examples):
    for protocol in (2, 3):
        with closing(Pair(options.redis_port, options.torc_ports, protocol)) as pair:
            for session, call in enumerate(scripts.fixed_calls()):
                try:
                    list(pair.exchange(session, [Call(["DEL", *scripts.FIXED_KEYS])]))
                    pair.compare(session, [call])
                except Difference as difference:
                    examples.setdefault(difference.topic, f"RESP{protocol}\n{difference}")
                    if difference.__cause__:  # the connection is lost
                        return


def compare_seeds(options, examples):
    def outcome_of(number):
        try:
            return seed.run(number, options.commands, options.redis_port, options.torc_ports)
        except Difference as difference:
            return difference
        except OSError as error:
            return Difference("a connection", f"  {error}")

    with ThreadPoolExecutor(SEEDS_AT_ONCE) as pool:
        outcomes = list(pool.map(outcome_of, options.seeds))
    compared, failed = 0, 0
    for number, outcome in zip(options.seeds, outcomes, strict=True):
        if not isinstance(outcome, Difference):
            compared += outcome
            continue
        failed += 1
        text = f"seed {number}, RESP{seed.protocol_of(number)}\n{outcome}"
        examples.setdefault(outcome.topic, text)
        print(text if failed <= SEEDS_SHOWN else f"seed {number}: {outcome.topic}", flush=True)
    return f"{len(options.seeds) - failed} seeds with {compared} commands agree, {failed} differ"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("redis_port", type=int)
    parser.add_argument("torc_ports", type=int, nargs="+")
    parser.add_argument("--seeds", type=seed_range, default="1..100", metavar="A..B", help="both included [1..100]")
    parser.add_argument("--commands", type=int, default=200, metavar="N", help="for each seed [200]")
    options = parser.parse_args()

    problems = [f"docs/COMMANDS.md does not say: {sentence}" for sentence in gaps.sentences_not_in_manual()]
    if names := gaps.commands_never_sent(options.torc_ports[0]):
        problems.append(f"never sent, and not exempt: {' '.join(names)}")
    examples = {}
    summary = compare_seeds(options, examples)
    compare_fixed_scripts(options, examples)
    for topic, text in examples.items():
        print(f"\n=== {topic}: {text}")
    if examples:
        problems.append(f"differ: {', '.join(examples)}")
    print(*problems, summary, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
