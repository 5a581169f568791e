"""The two ways to the same servers: a direct connection, and Mastergate."""

import functools
import itertools
import time
from dataclasses import dataclass

from clients import HTTP, RESP2, RESP3, HTTPClient, RESPClient
from network import Network
from processes import eventually, is_asleep, threads_of, wait_until


@dataclass(frozen=True)
class Cost:
    round_trips: int
    # Those that were opened at the servers.
    connections: int
    # Those with a key of the client that reached the servers.
    commands: int


class Side:
    """Direct clients of the home master, with keys and a network of their own."""

    def __init__(self, layout, name, protocol=RESP2, logins=()):
        self.logins = itertools.cycle(logins or [None])
        self.layout = layout
        self.name = name
        self.protocol = protocol
        self.servers = [server for shard in layout.shards for server in shard.servers]
        self.processes = [server.process for server in layout.home.servers]
        self.network = Network(self.servers)
        self.clients = []

    def key(self, name="key", shard=None):
        return f"{(shard or self.layout.home).prefix}{self.name}:{name}"

    def store(self, *command):
        """Runs a command of the set-up at the master, and waits for the replicas."""
        self.layout.home.master.direct.must(*command)
        self.layout.home.settle()

    def new_client(self, login, shard):
        return RESPClient(self.network.port_of(shard.master)).logged_in(next(self.logins))

    def open(self, login=None, shard=None):
        """A connection on which nothing has been sent, except for a login that the topology needs. The given login is for HTTP."""
        self.clients.append(self.new_client(login, shard or self.layout.home))
        return self.clients[-1]

    def connect(self):
        """A connection that has been used."""
        client = self.open()
        if self.protocol == RESP3:
            client.must("HELLO", 3)
        client.must("EXISTS", self.key("first"))
        return client

    def settle(self):
        """Waits until no more connections are being opened."""
        threads = [self.network.thread.native_id, *(thread for process in self.processes for thread in threads_of(process))]

        def is_settled():
            before = self.network.opened
            for thread in threads * 3:
                eventually(functools.partial(is_asleep, thread), patience=1)
            # Mastergate looks after its spare links every 50 ms, and opens one after the other.
            time.sleep(0.12 + 2 * self.network.latency_seconds)
            return self.network.opened == before

        wait_until(is_settled, "no more connections are opened")

    def opened(self):
        return self.network.opened

    def measure(self, operation):
        """Returns the result of the operation, and its cost."""
        network = self.network
        round_trips = network.round_trips
        opened = self.opened()
        commands = network.mentions(self.name)
        with network.lock_step(self.processes):
            result = operation()
            round_trips = network.round_trips - round_trips
        return result, Cost(round_trips, self.opened() - opened, network.mentions(self.name) - commands)

    def close(self):
        for client in self.clients:
            client.close()
        self.network.close()


class ProxiedSide(Side):
    """Clients of a Mastergate."""

    def use(self, gate):
        self.gate = gate
        self.processes.append(gate.process)

    def opened(self):
        """The watch connects at times of its own, whatever the clients do."""
        return self.network.opened_for_clients

    def store(self, name, key, *rest):
        super().store(name, self.layout.stored_name(key), *rest)

    def new_client(self, login, shard):
        return HTTPClient(self.gate.http_port, login) if self.protocol == HTTP else self.gate.client()
