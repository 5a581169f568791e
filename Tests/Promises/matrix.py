"""Turns a promise into one test for each topology and protocol, and runs these cells on shared servers."""

import contextlib
import inspect
import itertools
import json
from dataclasses import dataclass

import pytest
import servers
from clients import HTTP, PROTOCOLS, RESP2, RESP3, Error, HTTPClient, NoReply
from gate import Gate
from network import Network
from processes import backed_up, wait_until
from selection import has_own_servers
from sides import ProxiedSide, Side
from stages import Stage
from topologies import TOPOLOGIES, Topology

# A key this long stands out from Mastergate's own questions among the bytes that a frozen server has not read.
PADDING = 4000
# How the reason of a skip begins if the server explains it. CI fails on any other skip.
SERVER_LACKS = "the server lacks "
OWN_LOGINS = {"redis.password", "redis.watch_password"}


class Broken(Exception):
    """The promise is not kept. A failed `assert` is a fault of the set-up."""


def expect(condition, complaint):
    __tracebackhide__ = True
    if not condition:
        raise Broken(complaint)


def expect_equal(actual, expected, what):
    __tracebackhide__ = True
    expect(actual == expected, f"{what}: {str(actual)[:500]}, expected {expected}")


def expect_as_direct(replies, direct):
    __tracebackhide__ = True
    assert not any(isinstance(reply, Error | NoReply) for reply in direct), f"the direct client has failed: {str(direct)[:500]}"
    wrong = [(reply, wanted) for reply, wanted in itertools.zip_longest(replies, direct, fillvalue="nothing") if reply != wanted]
    if wrong:
        raise Broken(f"{len(wrong)} of {len(direct)} replies differ: {str(wrong[0][0])[:300]}, directly {str(wrong[0][1])[:100]}")


def server_lacks(feature):
    pytest.skip(SERVER_LACKS + feature)


def needs_version(*version, feature):
    if servers.version() < version:
        server_lacks(f"{feature}, which needs Redis {'.'.join(map(str, version))}")


@dataclass(eq=False)
class Case:
    """What is known of a cell before it runs."""

    function: object
    stage: Stage
    topology: Topology
    protocol: str
    variant: dict

    @property
    def name(self):
        return "-".join([self.topology.name, self.protocol, *self.variant.values()])

    @property
    def group(self):
        return "alone" if has_own_servers(self.function) else f"{self.stage.cast}.{self.topology.name}"


def promise(stage, protocols=PROTOCOLS, where=lambda layout: True, without=(), **variants):
    """Makes a test of `function(cell, **variant)`.

    `where` gets the class of a layout, and says whether the promise applies to it. `without` names topologies to which it does not.
    """

    def decorate(function):
        assert inspect.isgeneratorfunction(function) == bool(stage.plot), "a promise yields if and only if its stage has a plot"
        parameters = []
        for topology, protocol, *values in itertools.product(TOPOLOGIES, protocols, *variants.values()):
            # A stage with a password tests the logins themselves.
            has_two_passwords = "password" in stage.options and "password" in topology.server_options
            if topology.takes(function, {protocol, *values}) and where(topology.layout) and topology.name not in without and not has_two_passwords:
                case = Case(function, stage, topology, protocol, dict(zip(variants, values, strict=True)))
                # Any worker may take a cell that starts its own servers.
                marks = [] if has_own_servers(function) else [pytest.mark.xdist_group(case.group)]
                parameters.append(pytest.param(case, id=case.name, marks=marks))

        @pytest.mark.parametrize("case", parameters)
        def test(case, theatre):
            theatre.judge(case)

        return test

    return decorate


class Cell:
    """What a promise works with."""

    numbers = itertools.count()

    def __init__(self, scene, case):
        self.scene = scene
        self.layout = scene.layout
        self.home = scene.layout.home
        self.protocol = case.protocol
        self.name = f"cell{next(self.numbers)}"
        self.clients = []
        self.own_sides = []
        self.relays = None

    def key(self, name="key", shard=None):
        return f"{self.layout.client_prefix(shard or self.home)}{self.name}:{name}"

    def long_key(self):
        return self.key("x" * PADDING)

    @contextlib.contextmanager
    def delivery(self):
        """Waits until the command with a long key that is sent in this block has reached the frozen master."""
        port = self.home.master.port
        # The kernel's table can miss a socket while others come and go.
        before = backed_up(port, PADDING) | backed_up(port, PADDING)
        yield
        wait_until(lambda: backed_up(port, PADDING) - before, "the command has reached the frozen master")

    def relayed_gate(self, settings=None):
        """A Mastergate of its own, whose replies `lost_replies` can lose."""
        self.relays = Network([server for shard in self.layout.shards for server in shard.servers])
        return self.own_gate((settings or {}) | {"redis.address_map": self.relays.address_map()})

    @contextlib.contextmanager
    def lost_replies(self, until):
        """The master runs what is sent in this block, but the replies about this cell's keys are lost.

        Once `until` holds, its connections are cut.
        """
        # A link that is opened for the command must get the replies to its greeting.
        self.relays.muting_text = f"{self.name}:".encode()
        yield
        wait_until(until, "the command has reached the master")
        self.relays.run(self.relays.cut(self.home.master))

    def sides(self, settings=None, relayed=True, latency_seconds=0):
        """The direct side, and one with a Mastergate of its own."""
        name = f"{self.name}.{len(self.own_sides)}"
        direct = Side(self.layout, f"{name}.direct", RESP2 if self.protocol == HTTP else self.protocol, self.scene.topology.logins)
        proxied = ProxiedSide(self.layout, f"{name}.proxied", self.protocol)
        proxied.network.latency_seconds = latency_seconds
        self.own_sides += [direct, proxied]
        self.scene.sides += [direct, proxied]
        self.last_gate = self.own_gate((settings or {}) | ({"redis.address_map": proxied.network.address_map()} if relayed else {}))
        proxied.use(self.last_gate)
        return direct, proxied

    def stored(self, key, shard=None):
        """The value that the master really has."""
        return (shard or self.home).master.direct.must("GET", self.layout.stored_name(key))

    def gate(self, settings=None, purpose=None, ready=True):
        """A Mastergate that is shared with the cells that name the same settings and purpose."""
        return self.scene.gate(settings or {}, purpose, ready)

    def own_gate(self, settings=None):
        """A Mastergate that ends with this cell."""
        return self.gate(settings, purpose=self.name)

    def open(self, gate=None, protocol=None, login=None):
        """A connection on which nothing has been sent, except for a login that the topology needs. The given login is for HTTP."""
        gate = self.last_gate = gate or self.gate()
        self.clients.append(HTTPClient(gate.http_port, login) if (protocol or self.protocol) == HTTP else gate.client())
        return self.clients[-1]

    def connect(self, gate=None, protocol=None, login=None):
        protocol = protocol or self.protocol
        client = self.open(gate, protocol, login)
        if protocol == RESP3:
            client.must("HELLO", 3, *(["AUTH", *login] if login else []))
        elif protocol != HTTP and login:
            client.must("AUTH", *login)
        return client

    def close(self):
        for client in self.clients:
            client.close()
        self.scene.stop_gates(self.name)
        for side in self.own_sides:
            self.scene.sides.remove(side)
            side.close()
        if self.relays:
            self.relays.close()


class Scene:
    """The running servers of one topology."""

    def __init__(self, workspace, program, case, cases):
        self.workspace = workspace
        self.program = program
        self.topology = case.topology
        self.cases = list(cases)
        self.gates = {}
        self.sides = []
        self.outcomes = {}
        self.layout = case.topology.layout(workspace, case.stage.replicas, **case.topology.server_options | case.stage.options)
        for shard in self.layout.shards:
            shard.settle()

    def gate(self, settings, purpose, ready):
        identity = (json.dumps(settings), purpose)
        if identity not in self.gates:
            complete = self.layout.settings() | self.topology.settings | settings
            assert not self.topology.logins or OWN_LOGINS.isdisjoint(complete), "the promise belongs in WITH_OWN_LOGIN"
            self.gates[identity] = Gate(self.workspace, self.program, complete, self.topology.logins)
            if ready:
                self.gates[identity].await_ready()
        return self.gates[identity]

    def stop_gates(self, purpose):
        for identity in [identity for identity in self.gates if identity[1] == purpose]:
            gate = self.gates.pop(identity)
            gate.process.assert_alive()
            gate.process.kill()
            for port in (gate.resp_port, gate.http_port, gate.admin_port):
                self.workspace.taken.remove(port)
                self.workspace.ports.free.append(port)

    def judge(self, case):
        try:
            if not case.stage.plot:
                return self.run_alone(case)
            if case not in self.outcomes:
                self.play(case.stage)
            if self.outcomes[case]:
                raise self.outcomes[case]
        finally:
            for gate in self.gates.values():
                gate.process.assert_alive()

    def run_alone(self, case):
        cell = Cell(self, case)
        try:
            case.function(cell, **case.variant)
        finally:
            cell.close()

    def play(self, stage):
        """Takes all selected cells of the stage through its plot, and keeps how each one has ended."""
        cells = {case: Cell(self, case) for case in self.cases if case.stage == stage}
        runs = {case: case.function(cell, **case.variant) for case, cell in cells.items()}
        awaited = dict.fromkeys(runs)
        try:
            for moment in itertools.chain([None], stage.plot(self)):
                # A promise that yields the present moment again lets the others take their turn first.
                while due := [case for case in awaited if awaited[case] == moment]:
                    for case in due:
                        del awaited[case]
                        try:
                            awaited[case] = next(runs[case])
                        except StopIteration:
                            self.outcomes[case] = None
                        except (Exception, pytest.skip.Exception) as error:
                            self.outcomes[case] = error
            assert not awaited, f"the plot has no {set(awaited.values())}"
        except Exception as error:
            self.outcomes |= dict.fromkeys(awaited, error)
        finally:
            for cell in cells.values():
                cell.close()
