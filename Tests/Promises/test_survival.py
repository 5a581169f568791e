"""No request ends the process, and no client that has gone stays in it."""

import contextlib
import socket
import threading

from clinic import alone
from matrix import expect_equal
from processes import HOST

# A request, and a text that occurs once in its answer.
ADMIN_REQUESTS = {"page": (b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n", b"\nok\n"), "console": (b"*1\r\n$4\r\nPING\r\n", b"+PONG")}


@alone(kind=list(ADMIN_REQUESTS))
def test_admin_port_answers_a_long_pipeline(cell, kind):
    request, answer = ADMIN_REQUESTS[kind]
    count = 12_000
    with contextlib.closing(socket.create_connection((HOST, cell.own_gate({}).admin_port), 60)) as connection:

        def send():
            connection.sendall(request * count)
            connection.shutdown(socket.SHUT_WR)

        threading.Thread(target=send, daemon=True).start()
        with connection.makefile("rb") as answers:
            expect_equal(answers.read().count(answer), count, "the number of answers")
