"""Replies arrive whole and in order, whether they leave by io_uring or by send."""

import contextlib
import json
import socket
import struct
import sys

import without_io_uring
from clients import HTTP, RESP2
from gate import Gate
from matrix import expect, expect_equal, promise
from processes import HOST, eventually
from stages import CALM
from topologies import OneServer

USUAL = "io_uring" if without_io_uring.is_available() else "send"
VALUE_BYTES = 1500


def one_server(layout):
    return layout is OneServer


def send_method(gate):
    return json.loads(gate.admin("GET", "/status"))["send_method"]


class Reader:
    """A client with a small receive buffer and a value of its own."""

    def __init__(self, cell, gate, number):
        key = cell.key(number)
        self.value = f"<{number}>".ljust(VALUE_BYTES, ".").encode()
        cell.home.master.direct.must("SET", key, self.value.decode())
        is_http = cell.protocol == HTTP
        self.request = (f"GET /GET/{key} HTTP/1.1\r\nHost: localhost\r\n\r\n" if is_http else f"*2\r\n$3\r\nGET\r\n${len(key)}\r\n{key}\r\n").encode()
        self.socket = socket.socket()
        cell.clients.append(self.socket)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        # The sender's buffer is sized by the segments.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(cell.patience)
        self.socket.connect((HOST, gate.http_port if is_http else gate.resp_port))

    def ask(self):
        self.socket.sendall(self.request)

    def read(self, count):
        """Returns whether so many replies with its value come, all of one length. Two bytes follow the value in both protocols."""
        received = b""
        while received[:-2].count(self.value) < count and (part := self.socket.recv(1 << 16)):
            received += part
        *heads, end = received.split(self.value)
        return len(heads) == count and len(end) == 2 and all(len(head) == len(heads[0]) + 2 for head in heads[1:])

    def reset(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.close()


@contextlib.contextmanager
def in_one_turn(gate):
    gate.process.freeze()
    try:
        yield
    finally:
        gate.process.thaw()


@promise(CALM, [RESP2, HTTP], where=one_server, way=["default", "off", "setup", "enter"])
def test_slow_readers_and_resets_disturb_no_reply(cell, way):
    launcher = [sys.executable, without_io_uring.__file__, way] if way in without_io_uring.CALLS else []
    gate = Gate(cell.scene.workspace, cell.scene.program, cell.layout.settings() | {"io_uring": way != "off"}, launcher)
    cell.scene.gates[way, cell.name] = gate
    gate.await_ready()
    crowd = [Reader(cell, gate, number) for number in range(300)]
    with in_one_turn(gate):
        for reader in crowd:
            reader.ask()
    expect(all(reader.read(1) for reader in crowd), "a client of a crowd has a wrong reply")
    quick, slow, leaving = crowd[:3], crowd[3:6], crowd[6:206]
    for leaver in leaving:
        with in_one_turn(gate):
            for reader in [leaver, *slow, *quick]:
                reader.ask()
        leaver.reset()
        expect(all(reader.read(1) for reader in quick), "a quick reader has a wrong reply")
    expect(all(reader.read(len(leaving)) for reader in slow), "a slow reader has a wrong reply")
    expect_equal(send_method(gate), USUAL if way == "default" else "send", "the status")
    expect("uring" not in gate.log(), "the log speaks of io_uring")


@promise(CALM, [RESP2], where=one_server)
def test_reload_turns_io_uring_off_and_on(cell):
    gate = cell.own_gate()
    gate.reload({"io_uring": False})
    expect(eventually(lambda: send_method(gate) == "send"), "io_uring stays on")
    gate.reload({"io_uring": True})
    expect(eventually(lambda: f"sent with {USUAL}" in gate.command("STATUS")), "io_uring stays off")
