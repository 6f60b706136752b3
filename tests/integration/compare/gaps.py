"""What the comparison would leave out without saying so."""

from contextlib import closing
from pathlib import Path

import generator
import known_differences
import newer_commands
import seed
from connection import Connection

# Commands about the connection, the server or all keys at once, and those of publish and subscribe. TORC.* are exempt too.
EXEMPT = {
    "ACL", "AUTH", "CLIENT", "ECHO", "HELLO", "PING", "QUIT", "RESET", "SELECT",
    "CLUSTER", "COMMANDLOG", "LASTSAVE", "READONLY", "READWRITE", "ROLE", "SENTINEL", "WAIT", "WAITAOF",
    "COMMAND", "CONFIG", "DBSIZE", "FLUSHALL", "FLUSHDB", "INFO", "MEMORY", "MOVE", "SLOWLOG", "TIME",
    "DUMP", "RESTORE", "RESTORE-ASKING",  # each server has payloads of its own; rdb_test exchanges them
    "ASKING", "MONITOR", "RANDOMKEY",
    "FCALL", "FCALL_RO", "FUNCTION",  # a change takes a second; functions_test compares them
    "PSUBSCRIBE", "PUBLISH", "PUBSUB", "PUNSUBSCRIBE", "SPUBLISH", "SSUBSCRIBE", "SUBSCRIBE", "SUNSUBSCRIBE", "UNSUBSCRIBE",
}
MANUAL = Path(__file__).resolve().parents[3] / "docs" / "COMMANDS.md"


def commands_never_sent(torc_port):
    with closing(Connection(torc_port)) as torc:
        names = {name.decode().upper().partition("|")[0] for name in torc.ask("COMMAND", "LIST").texts()}
    return sorted(name for name in names - generator.NAMES - seed.NAMES - newer_commands.NAMES - EXEMPT if not name.startswith("TORC."))


def sentences_not_in_manual():
    text = "".join(MANUAL.read_text(encoding="utf-8").split()) if MANUAL.exists() else ""
    return [sentence for sentence in known_differences.SENTENCES if "".join(sentence.split()) not in text]
