"""Redis and torc side by side: what is sent to one is sent to the other, and the replies are compared."""

import judge
from connection import Connection

_HISTORY_SHOWN = 12


class Difference(Exception):
    def __init__(self, topic, text):
        super().__init__(text)
        self.topic = topic


class Pair:
    """A session is a number: a connection to each server, that to torc at the daemon of that number."""

    def __init__(self, redis_port, torc_ports, protocol, keys=(), database=0):
        # At least two, so that one can change what the other watches.
        ports = torc_ports if len(torc_ports) > 1 else torc_ports * 2
        self.sessions = [(Connection(redis_port, protocol, database), Connection(port, protocol, database)) for port in ports]
        self.keys = keys
        self.history = []

    def close(self):
        for session in self.sessions:
            for connection in session:
                connection.close()

    def exchange(self, session, calls):
        """Sends the calls as a pipeline. Yields each with the reply of Redis and that of torc."""
        redis, torc = self._connections(session)
        for connection in (torc, redis):
            connection.send([call.words for call in calls])
        for call in calls:
            wanted = redis.read()
            self.history.append((session, call, wanted))
            try:
                got = torc.read()
            except (OSError, ValueError) as error:
                raise self.difference(call, wanted, f"no reply: {error}") from error
            yield call, wanted, got

    def compare(self, session, calls):
        for call, wanted, got in self.exchange(session, calls):
            self._judge(call, wanted, got)

    def compare_unless_null(self, session, calls):
        """A transaction whose EXEC may answer null at torc alone. Redis then discards it."""
        *opening, last = calls
        is_aborted = False
        for call, wanted, got in self.exchange(session, opening):
            self._judge(call, wanted, got)
            is_aborted |= wanted.is_error()
        redis, torc = self._connections(session)
        got = torc.ask(*last.words)
        if last.name == "EXEC" and got.is_null() and not is_aborted:
            redis.ask("DISCARD")
            wanted = got
        else:
            wanted = redis.ask(*last.words)
        self.history.append((session, last, wanted))
        self._judge(last, wanted, got)

    def tell_redis(self, session, *words):
        self._connections(session)[0].ask(*words)

    def compare_scan(self, session, call, cursor_at):
        before, after = call.words[:cursor_at], call.words[cursor_at + 1:]
        wanted, got = (connection.scan(before, after) for connection in self._connections(session))
        self.history.append((session, call, wanted))
        self._judge(call, wanted, got)

    def difference(self, blamed, wanted, got):
        """About the call that was answered last."""
        *earlier, (session, call, _) = self.history
        keys = {word for word in blamed.words if word in self.keys}
        if blamed.name == "EXEC" or blamed.name in ("SCAN", "KEYS"):
            keys = set(self.keys)
        framing = ("MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH") if call.name == "EXEC" else ()
        related = [entry for entry in earlier if keys.intersection(entry[1].words) or entry[1].name in framing]
        lines = [f"    {self._label(at)} {str(one)[:300]}  ->  {str(reply)[:100]}" for at, one, reply in related[-_HISTORY_SHOWN:]]
        lines.append(f"  > {self._label(session)} {call}" + ("" if blamed is call else f", in the reply to {blamed}"))
        lines += [f"  redis {wanted}", f"  torc  {got}"]
        topic = blamed.topic or (f"{blamed.core.name} in a script" if blamed.inner else blamed.name)
        return Difference(topic, "\n".join(lines))

    def _judge(self, call, wanted, got):
        if blamed := judge.culprit(call, wanted, got):
            raise self.difference(blamed, wanted, got)

    def _connections(self, session):
        return self.sessions[session % len(self.sessions)]

    def _label(self, session):
        return f"c{session % len(self.sessions) + 1}"
