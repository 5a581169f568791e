"""No request ends the process, and no client that has gone stays in it."""

import contextlib
import re
import shutil
import signal
import socket
import subprocess
import threading

from clients import CLOSED, RESP2
from clinic import alone
from gate import Gate
from matrix import expect, expect_equal, promise
from processes import HOST, eventually
from stages import CALM
from topologies import Routed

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


BLACKHOLE = {"faults": [{"type": "blackhole", "percentage": 100, "commands": ["STRLEN"]}]}


def client_count(gate):
    return sum(map(int, re.findall(r"^mastergate_client_connections{.*} (\d+)$", gate.admin("GET", "/metrics"), re.MULTILINE)))


@promise(CALM, where=lambda layout: layout is Routed)
def test_client_that_gives_up_at_a_blackhole_is_released(cell):
    gate = cell.own_gate(BLACKHOLE)
    leaving, staying = cell.connect(gate), cell.connect(gate)
    for client in (leaving, staying):
        client.send("STRLEN", cell.key())
    leaving.close()
    expect(eventually(lambda: client_count(gate) == 1, patience=20), f"{client_count(gate)} clients are counted, expected 1")


@promise(CALM, [RESP2], where=lambda layout: layout is Routed)
def test_half_closed_client_gets_the_replies_before_a_blackhole(cell):
    delay = {"type": "delay", "delay": "600ms", "percentage": 100, "commands": ["INCR"]}
    client = cell.connect(cell.own_gate({"faults": [*BLACKHOLE["faults"], delay]}))
    client.send_all([["INCR", cell.key()], ["STRLEN", cell.key()]])
    client.socket.shutdown(socket.SHUT_WR)
    expect_equal([client.receive(), client.receive()], [1, CLOSED], "the replies")


@alone(name=["SIGSEGV", "SIGILL", "SIGABRT"])
def test_crash_is_reported_and_stays_a_crash(cell, name):
    gate = Gate(cell.scene.workspace, cell.scene.program, cell.layout.settings())
    gate.await_ready()
    cell.connect(gate).must("SET", cell.key(), "secret")
    gate.process.child.send_signal(signal.Signals[name])
    expect_equal(gate.process.child.wait(30), -signal.Signals[name], "the exit status")
    program = cell.scene.program
    version = subprocess.check_output([program, "--version"], text=True).split()[1]
    report = gate.log().partition(f"mastergate {version} has crashed with {name}")[2]
    expect(report and cell.name not in report and "secret" not in report.replace("secrets", ""), gate.log())
    offsets = re.findall(re.escape(program.name) + r"\(\+(0x\w+)\)", report)
    functions = subprocess.check_output([shutil.which("llvm-addr2line") or "addr2line", "-f", "-e", program, *offsets], text=True, input="")
    expect(re.search("EventLoop|Server", functions), f"the backtrace resolves to {functions}")
