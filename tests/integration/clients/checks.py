"""What the Python programs of libraries_test share."""

# One daemon at each, all on the same port.
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]


def expect(what, got, wanted):
    if got != wanted:
        raise SystemExit(f"{what}: wanted {wanted!r}, got {got!r}")
