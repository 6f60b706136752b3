"""The cases of tracking_test: tracking.py CASE BASE_PORT VALKEY_PORT."""

import sys

from checks import expect
from connection import Connection

CASE, BASE_PORT, VALKEY_PORT = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])

# Each line is a command of `a`, which tracks, of `t`, the target of its redirection, or of `w`, which writes at another daemon.
# A name alone reads a message.
OPTIONS = """
a CLIENT TRACKINGINFO | a CLIENT GETREDIR | a CLIENT GETREDIR x | a CLIENT TRACKINGINFO x | a CLIENT TRACKING | a CLIENT TRACKING x
a CLIENT CACHING | a CLIENT CACHING yes | a CLIENT TRACKING on x | a CLIENT TRACKING on redirect | a CLIENT TRACKING on redirect x
a CLIENT TRACKING on redirect 99999 | a CLIENT TRACKING on redirect 0 | a CLIENT TRACKING on redirect ID redirect ID
a CLIENT TRACKING on prefix a | a CLIENT TRACKING off prefix a | a CLIENT TRACKING on bcast optin | a CLIENT TRACKING on optin optout
a CLIENT TRACKING on bcast prefix ab prefix a | a CLIENT TRACKING on | a CLIENT GETREDIR | a CLIENT CACHING yes | a CLIENT CACHING no
a CLIENT CACHING x | a CLIENT TRACKING on bcast | a CLIENT TRACKING on optin noloop | a CLIENT TRACKING on optout
a CLIENT CACHING yes | a CLIENT TRACKINGINFO | a CLIENT TRACKINGINFO | a PING | a CLIENT TRACKINGINFO | a CLIENT TRACKING off
a CLIENT TRACKING on bcast prefix b prefix a redirect ID | a CLIENT GETREDIR | a CLIENT TRACKING on bcast prefix ax
a CLIENT TRACKING on bcast prefix c | a CLIENT TRACKINGINFO | a CLIENT TRACKING on | a RESET | a CLIENT TRACKINGINFO
a MULTI | a CLIENT TRACKING on | a DISCARD | a CLIENT GETREDIR
"""
READS = """
a MULTI | a CLIENT TRACKING on | a GET k | a EXEC | w SET k 1 | a | w SET k 2
a MGET k j | w SET j 1 | a | w DEL k | a | a EXISTS k | w HSET k f v | a | a HGETALL k | a HSET k f w | a
a GETEX j PERSIST | a WATCH j | a UNWATCH | w SET j 2 | a EVAL return(redis.call('GET','i')) 1 h | w SET h 1 | w SET i 1 | a
w SET e 1 PX 1000 | a STRLEN e | a | a SELECT 1 | a GET k | w SELECT 1 | w SET k 1 | a | w FLUSHALL | a | a PING
"""
OPT = """
a CLIENT TRACKING on optin | a GET k | a CLIENT CACHING yes | a GET j | a GET i | w MSET k 1 i 1 | w SET j 1 | a
a CLIENT CACHING yes | a MULTI | a PTTL x | a GET y | a EXEC | a GET z | w SET z 1 | w SET y 1 | a | w SET x 1 | a
a CLIENT TRACKING off | a CLIENT TRACKING on optout | a CLIENT CACHING no | a GET m | a GET n | w SET m 1 | w SET n 1 | a | a PING
"""
BROADCAST = """
a CLIENT TRACKING on bcast prefix a: prefix b: | w SET c:1 1 | w SET a:1 1 | a | w SADD b:1 1 | a | a CLIENT TRACKING off | w SET a:2 1 | a PING
"""
REDIRECT = """
t SUBSCRIBE __redis__:invalidate | a CLIENT TRACKING on redirect ID | a GET k | w SET k 1 | t | w FLUSHALL | t | t PING
"""
BROKEN = """
a CLIENT TRACKING on redirect ID | a GET k | t QUIT | w SET k 1 | a | a CLIENT TRACKINGINFO
"""


def logged_in(port, protocol=2, user="app"):
    connection = Connection(port)
    if port != VALKEY_PORT:
        connection.ask("AUTH", user, "secret")
    connection.ask("HELLO", str(protocol))
    return connection


def transcript(text, protocol, port, writer_port):
    clients = {"a": logged_in(port, protocol), "t": logged_in(port), "w": logged_in(writer_port)}
    clients["w"].ask("FLUSHALL")
    clients["a"].ask("GET", "k")  # its daemon knows of the flush
    target = clients["t"].ask("CLIENT", "ID").value.decode()
    early = []
    for line in text.strip().replace("\n", "|").split("|"):
        name, *words = line.split()
        words = [target if word == "ID" else word for word in words]
        if words:
            reply = clients[name].ask(*words)
            while reply.kind == ">":  # the news of its own write can overtake the reply
                early.append(reply)
                reply = clients[name].read()
        else:
            try:
                reply = early.pop(0) if early else clients[name].read()
            except TimeoutError:
                reply = "no message"
        if words == ["QUIT"]:
            clients[name].stream.read()
        if words == ["RESET"] and port != VALKEY_PORT:
            clients[name].ask("AUTH", "app", "secret")
        shown = str(reply)
        yield line, shown.replace(f":{target}", ":ID") if "REDIR" in line or "redir" in shown else shown
    yield "messages that are left", early
    for client in clients.values():
        client.close()


def as_valkey():
    for text, protocol in [(OPTIONS, 2), (OPTIONS, 3), (READS, 3), (OPT, 3), (BROADCAST, 3), (REDIRECT, 2), (BROKEN, 3)]:
        wanted = list(transcript(text, protocol, VALKEY_PORT, VALKEY_PORT))
        for i, (got, line) in enumerate(zip(transcript(text, protocol, BASE_PORT + 1, BASE_PORT), wanted, strict=True)):
            expect(f"behind {wanted[max(i - 3, 0):i]}", got, line)


def rights():
    writer, tenant = logged_in(BASE_PORT + 1), logged_in(BASE_PORT + 1, 3, "tenant")
    other = writer.ask("CLIENT", "ID").value.decode()
    expect("a redirection to another user", tenant.ask("CLIENT", "TRACKING", "ON", "REDIRECT", other).is_error(), True)
    tenant.ask("CLIENT", "TRACKING", "ON", "BCAST")
    expect("its flags", b" flags=tB " in tenant.ask("CLIENT", "INFO").value, True)
    expect("INFO", b"tracking_clients:0" in writer.ask("INFO", "clients").value, False)
    writer.ask("SET", "secret", "1")
    writer.ask("SET", "tenant:1", "1")
    while (keys := tenant.read().value[1]).is_null():
        writer.ask("MSET", "secret", "1", "tenant:1", "1")
    expect("the keys that it is told of", keys.texts(), [b"tenant:1"])


{"as_valkey": as_valkey, "rights": rights}[CASE]()
