"""The server answers each request on a shared link exactly once. Otherwise clients would get each other's replies.

A plain server gets many drawn requests. Those that it does not answer exactly once then go through Mastergate, and a relay shows which link
they take. REQUEST_DRAWS=200 draws more than 40 requests for each argument of a command.
"""

import collections
import contextlib
import os
import random
import select

from clients import RESP2, RESP3
from drawn_requests import descriptions, draw_requests, filling
from matrix import expect, promise
from processes import wait_until
from reply_counts import ONCE, UNANSWERED, ReplyCounter
from selection import thorough
from servers import Server
from stages import JUDGED

DRAWS = int(os.environ.get("REQUEST_DRAWS", "40"))
# Of the requests with the same command, options and outcome.
EXAMPLES = 2


def irregular_requests(server, prefix):
    """The protocol, the words and the outcome of requests that the server does not answer exactly once."""
    chance = random.Random(0)
    with contextlib.closing(server.connect()) as client:
        commands = descriptions(client)
    forms = collections.defaultdict(list)
    with contextlib.closing(ReplyCounter(server)) as counter:
        for number, (name, request) in enumerate(draw_requests(chance, commands, prefix, DRAWS)):
            protocol = chance.choice([RESP2, RESP3])
            preparation = filling(prefix) if number % 20 == 0 else []
            if protocol == RESP3:
                preparation.append(["HELLO", 3])
            if (outcome := counter.outcome(preparation, request)) != ONCE:
                forms[name, outcome, *filter(str.isupper, request)].append((protocol, request, outcome))
    return [example for examples in forms.values() for example in examples[:EXAMPLES]]


def is_shared(cell, gate, protocol, request, outcome):
    """Whether the request takes the link of another client's reads, or another client gets its link without a RESET."""
    key = cell.key("bystander")
    name = f"\r\n{request[0]}\r\n".encode()
    with contextlib.closing(cell.connect(gate, protocol)) as bystander, contextlib.closing(cell.connect(gate, protocol)) as sender:
        # A new client can be kept apart until it has had a reply.
        for client in (bystander, sender):
            client.must("STRLEN", key)
        for link in list(cell.relays.connections):
            link.requests.clear()
        bystander.must("DEL", key)
        sender.send(*request)

        def carriers():
            return [link for link in list(cell.relays.connections) if name in link.requests]

        if request[:2] == ("CLIENT", "REPLY"):
            # Behind routes, it is neither forwarded nor answered.
            sender.send("CLIENT", "REPLY", "ON")
        wait_until(lambda: carriers() or select.select([sender.socket], [], [], 0)[0], f"{request} is forwarded or answered")
        if any(key.encode() in link.requests for link in carriers()):
            return True
        # Mastergate waits for a missing reply before it lends the link again. It cannot wait for a surplus one.
        if outcome == UNANSWERED:
            return False
        sender.close()
        gate.catch_up()
        bystander.call("DEL", key)
        bystander.call("WATCH", key)
        return any(key.encode() in link.requests.partition(name)[2].lower().partition(b"\r\nreset\r\n")[0] for link in carriers())


@promise(JUDGED, [RESP2], without=["single", "cache"])
@thorough
def test_request_on_a_shared_link_is_answered_once(cell):
    server = Server(cell.scene.workspace)
    server.start()
    try:
        irregular = irregular_requests(server, cell.key(""))
    finally:
        server.kill()
    assert {"2 replies", UNANSWERED} <= {outcome for _, _, outcome in irregular}, "the count misses what is known to be irregular"
    gate = cell.relayed_gate()
    gate.keep_one_login()
    assert is_shared(cell, gate, RESP2, ("SET", cell.key(), "1"), ONCE), "the relay misses what is known to be shared"
    shared = []
    for protocol, request, outcome in irregular:
        print(f"{request} in {protocol} gets {outcome}")
        cell.home.master.direct.pipeline(*filling(cell.key("")))
        if is_shared(cell, gate, protocol, request, outcome):
            shared.append(f"{request} in {protocol} gets {outcome}")
    expect(not shared, "\n".join(["these requests share a link:", *shared]))
