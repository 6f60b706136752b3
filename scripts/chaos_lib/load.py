"""Load: a process with some clients that read and write through any daemon, and record what they were told.

A client whose daemon is silent goes on with another one, as real clients do. The silent connection is kept until the
daemon's deadline has passed: a late answer still counts, and no answer at all is a broken promise.

A routed client uses the cluster ports. After MOVED it sends the same kind of command for the same keys to the named daemon. A write
gets a new value then, and the first one counts as refused, so the checker notices a daemon that has run it all the same.
"""

import gc
import random
import selectors
import socket
import time
from collections import Counter

from . import history, redirects
from .history import OK, READ, REFUSED, UNKNOWN, WRITE
from .resp import Parser, ReplyError, encode

SECOND = 1_000_000_000
PATIENCE = 1 * SECOND        # then the client asks another daemon
AVOID_TIME = 5 * SECOND      # and asks the silent one no more for so long
ANSWER_TIME = 12 * SECOND    # then the connection is given up
REPORT_EVERY = SECOND // 4
REDIAL_AFTER = SECOND // 10
LOOK_EVERY = SECOND // 20
STALL_MIN = SECOND // 4      # of a turn: this process was kept from running

FEW_KEYS = 20                # half of all operations
BRIEF_KEYS = 200             # their values may expire
BRIEF_FIRST = 1_000_000      # the number of the first of them
NOTHING_WRITTEN = ("LOADING", "UNAVAILABLE", "TOOBIG")


class Client:
    """One connection and the request that runs on it."""

    def __init__(self, is_routed):
        self.is_routed = is_routed
        self.hops = 0         # how often its request has been redirected
        self.command = None
        self.socket = None
        self.node = 0
        self.parser = None
        self.strong = True    # its level is a quorum or more
        self.sent_at = 0
        self.request = None   # [(key, kind, value, ttl)], which ask for one command
        self.moved_on = False
        self.dial_at = 0


class Load:
    """`pipe` brings the daemons to talk to, {number: address}, or None to end; reports go back through it."""

    def __init__(self, number, clients, keys, seed, levels, routes, pipe):
        self._random = random.Random(f"{seed} load {number}")
        self._keys = keys
        self._levels = levels
        self._pipe = pipe
        self._next_value = number * 1_000_000_000 + 1
        self._selector = selectors.DefaultSelector()
        self._clients = [Client(routes and number % 2 == 1) for number in range(clients)]
        self._waiting = set()     # connections with a request, those that were moved on from included
        self._targets = {}
        self._avoided = {}        # until when, by daemon
        self._done = []           # the history
        self._latencies = []      # since the last report, of answered requests
        self._errors = {}
        self._redirects = Counter()
        self._stalls = []         # (from, to) of turns that took too long

    def run(self, path):
        gc.disable()  # tuples of numbers make no cycles, and collecting them stops all clients
        self._selector.register(self._pipe, selectors.EVENT_READ)
        running, report_at, turn_began = True, 0, time.monotonic_ns()
        while running or self._waiting:
            for key, _ in self._selector.select(LOOK_EVERY / SECOND):
                if key.fileobj is self._pipe:
                    order = self._pipe.recv()
                    running = order is not None
                    self._targets = order or {}
                else:
                    self._receive(key.data)
            now = time.monotonic_ns()
            if running:
                self._begin(now)
            self._look_at_waiting(now)
            if now - turn_began > STALL_MIN:
                self._stalls.append((turn_began, now))
            turn_began = now
            if now >= report_at:
                report_at = now + REPORT_EVERY
                self._pipe.send((self._latencies, self._errors, self._stalls, self._redirects))
                self._latencies, self._errors, self._stalls, self._redirects = [], {}, [], Counter()
        history.save(self._done, path)
        self._pipe.send(None)

    # --- Requests ------------------------------------------------------------------------------

    def _key(self):
        draw = self._random.random()
        if draw < 0.5:
            return self._random.randrange(FEW_KEYS)
        if draw < 0.95:
            return FEW_KEYS + self._random.randrange(self._keys)
        return BRIEF_FIRST + self._random.randrange(BRIEF_KEYS)

    def _value(self):
        self._next_value += 1
        return self._next_value

    def _choose(self):
        """A command, and what it does to each key."""
        draw, key = self._random.random(), self._key()
        name = history.key_name(key)
        if draw < 0.5:
            return ("GET", name), [(key, READ, 0, 0)]
        if draw < 0.55:
            return ("DEL", name), [(key, WRITE, 0, 0)]
        if draw < 0.65:
            keys = sorted({key, self._key(), self._key()})
            if draw < 0.6:
                return ("MGET", *map(history.key_name, keys)), [(each, READ, 0, 0) for each in keys]
            writes = [(each, WRITE, self._value(), 0) for each in keys]
            pairs = [text for each, _, value, _ in writes for text in (history.key_name(each), history.text_of(value))]
            return ("MSET", *pairs), writes
        value = self._value()
        if key >= BRIEF_FIRST and draw < 0.9:
            ms = self._random.randrange(200, 5000)
            return ("SET", name, history.text_of(value), "PX", str(ms)), [(key, WRITE, value, ms * 1_000_000)]
        return ("SET", name, history.text_of(value)), [(key, WRITE, value, 0)]

    def _begin(self, now):
        for client in self._clients:
            if client.request is not None or now < client.dial_at:
                continue
            if client.node not in self._targets:
                self._close(client)  # it is no member any more
            if client.socket is None and not self._dial(client, now):
                continue
            client.hops = 0
            self._send(client, *self._choose())

    def _send(self, client, command, request):
        client.command, client.request = command, request
        client.sent_at = time.monotonic_ns()
        self._waiting.add(client)
        try:
            client.socket.sendall(encode(*command))
        except OSError:
            self._lose(client)

    def _dial(self, client, now, node=0):
        """Connects to this daemon, or to any. Short: a daemon that does not accept is left for another one."""
        if not self._targets:
            return False
        answering = [each for each in self._targets if self._avoided.get(each, 0) < now]
        node = node or self._random.choice(sorted(answering or self._targets))
        address = redirects.cluster_address(self._targets[node]) if client.is_routed else self._targets[node]
        try:
            client.socket = socket.create_connection(address, 0.2)
            self._selector.register(client.socket, selectors.EVENT_READ, client)
            client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client.node, client.parser = node, Parser()
            level = self._random.choice(self._levels)
            client.strong = level != "one"
            if level != "quorum":  # the default
                client.socket.sendall(encode("TORC.CONSISTENCY", "READ", level, "WRITE", level))
                client.socket.recv(100)
        except OSError:
            self._close(client)
            client.dial_at = now + REDIAL_AFTER
            self._avoided[node] = now + REDIAL_AFTER
            return False
        return True

    def _close(self, client):
        if client.socket is not None:
            self._selector.unregister(client.socket)
            client.socket.close()
        client.socket = None

    # --- Answers -------------------------------------------------------------------------------

    def _receive(self, client):
        try:
            data = client.socket.recv(1 << 16)
        except OSError:
            data = b""
        if not data:
            self._lose(client)
            return
        for reply in client.parser.feed(data):
            self._answer(client, reply)

    def _answer(self, client, reply):
        end = time.monotonic_ns()
        request, client.request = client.request, None
        self._waiting.discard(client)
        if redirects.is_moved(reply):
            self._obey(client, request, reply, end)
            return
        self._redirects[redirects.SERVED] += client.is_routed and not isinstance(reply, ReplyError)
        self._latencies.append(end - client.sent_at)
        replies = reply if isinstance(reply, list) else [reply] * len(request)
        for (key, kind, value, ttl), each in zip(request, replies):
            outcome = OK
            if isinstance(each, ReplyError):
                outcome = REFUSED if each.word in NOTHING_WRITTEN and len(request) == 1 else UNKNOWN
                self._count(each.word)
            elif kind == READ:
                value = history.value_of(each)
            self._record(client, end, key, kind, value, outcome, ttl)
        if client.moved_on or (isinstance(reply, ReplyError) and reply.word == "LOADING"):
            self._close(client)

    def _obey(self, client, request, moved, now):
        again, new_texts = [], {}
        for key, kind, value, ttl in request:
            if kind == WRITE:
                self._record(client, now, key, kind, value, REFUSED, ttl)
            again.append((key, kind, value and self._value(), ttl))
            if value:
                new_texts[history.text_of(value)] = history.text_of(again[-1][2])
        self._close(client)
        client.hops += 1
        self._redirects[redirects.LOOPS if client.hops > redirects.HOPS_MAX else redirects.MOVED] += 1
        node = redirects.named_daemon(moved, self._targets)
        if not node:
            client.dial_at = now + REDIAL_AFTER
        elif client.hops <= redirects.HOPS_MAX and not client.moved_on and self._dial(client, now, node):
            self._send(client, [new_texts.get(word, word) for word in client.command], again)

    def _record(self, client, end, key, kind, value, outcome, ttl):
        self._done.append((client.sent_at, end, key, kind, value, outcome, client.node, ttl, client.strong))

    def _lose(self, client, word="closed"):
        """The connection broke, or was given up: the outcome of what ran on it is unknown."""
        self._close(client)
        self._waiting.discard(client)
        if client.request is not None:
            self._count(word)
            end = time.monotonic_ns()
            for key, kind, value, ttl in client.request:
                self._record(client, end, key, kind, value, UNKNOWN, ttl)
        client.request = None

    def _count(self, word):
        self._errors[word] = self._errors.get(word, 0) + 1

    def _look_at_waiting(self, now):
        for client in list(self._waiting):
            silent = now - client.sent_at
            if silent > ANSWER_TIME:
                self._lose(client, "silent")
            elif silent > PATIENCE and not client.moved_on:
                client.moved_on = True
                self._avoided[client.node] = now + AVOID_TIME
                self._clients[self._clients.index(client)] = Client(client.is_routed)


def run(number, clients, keys, seed, levels, routes, pipe, path):
    """The body of a load process. It ends early when the run is gone."""
    try:
        Load(number, clients, keys, seed, levels, routes, pipe).run(path)
    except (EOFError, BrokenPipeError):
        pass
