"""Relays in front of the servers: they delay, lose and count what passes."""

import asyncio
import collections
import contextlib
import ctypes
import re
import socket
import struct
import threading
import time

from processes import HOST, PATIENCE, is_asleep, threads_of

SO_ATTACH_FILTER = 26
SO_DETACH_FILTER = 27
# A socket filter of one instruction: "return 0".
DROP_EVERY_PACKET = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
# Mastergate spells its own commands in mixed case.
AUDIT = re.compile(rb"(?i)(\*\d\r\n\$4\r\nAUTH\r\n[^*]*)?\*\d+\r\n\$\d\r\n(ACL\r\n\$\d\r\n(LIST|GETUSER|DRYRUN)|COMMAND\r\n\$4\r\nLIST)\r\n")
# In lock step, a round trip ends when so many looks in a row have found nothing going on.
QUIET_LOOKS = 4
LOOK_SECONDS = 0.002
ROUND_TRIP_SECONDS_MAX = 5


def drop_packets(receiver):
    receiver.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(DROP_EVERY_PACKET)))


def can_drop_packets():
    with socket.socket() as probe:
        try:
            drop_packets(probe)
        except PermissionError:
            return False
    return True


class Network:
    """One relay for each server. They run in a thread of their own."""

    def __init__(self, servers, source=None, tls=None):
        # The ssl.SSLContext with which the relays answer; None for plain TCP. The servers always get plain TCP.
        self.tls = tls
        # The address from which the servers are reached; None for the usual one.
        self.source = source and (source, 0)
        self.latency_seconds = 0
        # By server: the latency of all connections from the next request to it on.
        self.latency_from_request_to = {}
        # A connection that carries these bytes loses all further replies.
        self.muting_text = None
        # For the replies on each connection; None for no limit.
        self.bytes_per_second = None
        # Connections are set up one after the other, and each takes this long.
        self.handshake_seconds = 0
        self.last_handshake_end = 0
        self.connections = []
        self.round_trips = 0
        self.has_moved = False
        # In lock step, the actions that wait for the end of the round trip.
        self.held = None
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        self.listeners = {server: self.listen(server) for server in servers}

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(PATIENCE)

    def listen(self, server):
        return self.run(self.loop.create_server(lambda: Connection(self, server), HOST, 0, backlog=1024, ssl=self.tls))

    def port_of(self, server):
        return self.listeners[server].sockets[0].getsockname()[1]

    def address_map(self):
        return [f"{server.address}={HOST}:{self.port_of(server)}" for server in self.listeners]

    @property
    def opened(self):
        return sum(not each.is_audit for each in self.connections)

    def open_at(self, server):
        return sum(each.server is server and not each.client.is_closing() and not each.is_audit for each in self.connections)

    def mentions(self, text):
        """How often the servers have been sent this text."""
        return sum(each.requests.count(text.encode()) for each in self.connections)

    def carriers_of(self, text):
        """How many connections have carried this text."""
        return sum(text.encode() in each.requests for each in self.connections)

    @property
    def closed(self):
        return sum(each.client.is_closing() and not each.is_audit and not each.lacks_login for each in self.connections)

    @property
    def opened_for_clients(self):
        """Mastergate greets those with HELLO, and not the ones that watch a server."""
        return sum(b"HELLO" in each.requests[:100] and not each.lacks_login for each in self.connections)

    async def cut(self, server):
        """Ends the connections to that server and the muted ones, and mutes no more."""
        for connection in self.connections:
            if connection.server is server or connection.is_muted:
                connection.client.close()
        self.muting_text = None

    async def cut_carriers_of(self, text):
        for connection in self.connections:
            if text.encode() in connection.requests:
                connection.client.abort()

    def carry(self, action):
        self.has_moved = True
        if self.held is None:
            self.loop.call_later(self.latency_seconds, action)
        else:
            self.held.append(action)

    @contextlib.contextmanager
    def lock_step(self, processes):
        """Counts the round trips that the calling thread waits for. Opening a connection takes one.

        Replies are held until the caller and all these processes sleep, and are then let through together. A thread that waits
        for the CPU does not sleep, so a busy machine makes round trips longer, but does not add any.
        """
        threads = [threading.get_native_id(), *(thread for process in processes for thread in threads_of(process))]
        ended = threading.Event()
        self.held = []
        stepping = asyncio.run_coroutine_threadsafe(self.step(threads, ended), self.loop)
        try:
            yield
        finally:
            ended.set()
            stepping.result(PATIENCE)

    async def step(self, threads, ended):
        while not ended.is_set():
            await self.quiet(threads, ended)
            if self.held:
                self.round_trips += 1
                self.release()
        self.release()
        self.held = None

    async def quiet(self, threads, ended):
        """Waits until each thread has been seen asleep several times while no byte has moved."""
        deadline = time.monotonic() + ROUND_TRIP_SECONDS_MAX
        looks = 0
        awake = threads
        while looks < QUIET_LOOKS and time.monotonic() < deadline and not ended.is_set():
            self.has_moved = False
            awake = [thread for thread in awake if not is_asleep(thread)]
            await asyncio.sleep(LOOK_SECONDS)
            if self.has_moved or not awake:
                looks = 0 if self.has_moved else looks + 1
                awake = threads

    def release(self):
        for action in self.held:
            action()
        self.held.clear()

    @contextlib.contextmanager
    def gap(self):
        """The kernel drops every packet on its way to the servers, so that none is acknowledged."""
        receivers = self.run(self.duplicate_sockets())
        for receiver in receivers:
            drop_packets(receiver)
        try:
            yield
        finally:
            for receiver in receivers:
                receiver.setsockopt(socket.SOL_SOCKET, SO_DETACH_FILTER, 0)
                receiver.close()

    async def duplicate_sockets(self):
        listening = [listener.sockets[0] for listener in self.listeners.values()]
        connected = [each.client.get_extra_info("socket") for each in self.connections if not each.client.is_closing()]
        return [each.dup() for each in listening + connected]

    def close(self):
        self.run(self.close_sockets())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join(PATIENCE)
        self.loop.close()

    async def close_sockets(self):
        for listener in self.listeners.values():
            listener.close()
        for connection in self.connections:
            # A TLS transport that has closed has nothing left to abort.
            with contextlib.suppress(AttributeError):
                connection.client.abort()
        await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}), return_exceptions=True)
        for connection in self.connections:
            if connection.upstream:
                connection.upstream.abort()


class Connection(asyncio.Protocol):
    """A relayed connection. Requests pass at once when it is set up; replies take the time of both ways."""

    def __init__(self, network, server):
        self.network = network
        self.server = server
        self.upstream = None
        self.requests = bytearray()
        self.replies = collections.deque()
        self.is_muted = False

    @property
    def is_audit(self):
        """The watch checks rights on short connections of its own, by the clock and whatever the clients do."""
        return AUDIT.match(self.requests) is not None

    @property
    def lacks_login(self):
        """Without a login of its own, Mastergate asks by the clock whether the server still wants one. No client uses such a connection."""
        return bool(getattr(self.server, "password", None)) and b"AUTH" not in self.requests

    def connection_made(self, transport):
        network = self.network
        self.client = transport
        network.connections.append(self)
        network.last_handshake_end = max(time.monotonic(), network.last_handshake_end) + network.handshake_seconds
        network.loop.call_at(network.last_handshake_end, network.carry, self.handshake_ended)

    def handshake_ended(self):
        if not self.client.is_closing():
            self.connecting = self.network.loop.create_task(self.connect())

    async def connect(self):
        try:
            self.upstream, _ = await self.network.loop.create_connection(
                lambda: Replies(self), HOST, self.server.port, local_addr=self.network.source
            )
        except OSError:
            self.client.close()
            return
        self.network.has_moved = True
        self.upstream.write(bytes(self.requests))
        if self.client.is_closing():
            self.upstream.close()

    def data_received(self, data):
        self.network.has_moved = True
        if self.server in self.network.latency_from_request_to:
            self.network.latency_seconds = self.network.latency_from_request_to.pop(self.server)
        if self.network.muting_text and self.network.muting_text in data:
            self.is_muted = True
        self.requests += data
        if self.upstream and not self.upstream.is_closing():
            self.upstream.write(data)

    def connection_lost(self, error):
        if self.upstream:
            self.upstream.close()

    def deliver_reply(self):
        data = self.replies.popleft()
        if not data:
            self.client.close()
        elif not self.client.is_closing():
            self.client.write(data)


class Replies(asyncio.Protocol):
    def __init__(self, connection):
        self.connection = connection

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        network = self.connection.network
        if self.connection.is_muted:
            return
        if network.bytes_per_second and data:
            self.transport.pause_reading()
            network.loop.call_later(len(data) / network.bytes_per_second, self.transport.resume_reading)
        self.connection.replies.append(data)
        self.connection.network.carry(self.connection.deliver_reply)

    def connection_lost(self, error):
        self.data_received(b"")
