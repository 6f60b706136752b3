"""The suites of scripts/bench: lists of rows."""
