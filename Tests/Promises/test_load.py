"""Under load, sharing makes no more work for Redis than direct connections. Counts decide, never times."""

import concurrent.futures
import re
import time
from pathlib import Path

from clients import HTTP, RESP, RESP2, is_error
from matrix import expect, expect_equal, promise
from processes import eventually, wait_until
from servers import READER, WRITER
from stages import CALM

KILOBYTE = 1 << 10
MEGABYTE = 1 << 20
TIME_WAIT = "06"


def known_clients(cell, gate, count):
    """Clients that have had small replies, as those in an application's pool have."""
    gate.keep_one_login()
    clients = [cell.connect(gate) for _ in range(count)]
    for client in clients:
        client.pipeline(*[["EXISTS", cell.key("nothing")]] * 20)
    return clients


def await_cache(cell, gate):
    """A cache that starts within a burst makes the first moved read its own. The size of that reply is then missed, and four more reads move."""
    client = cell.connect(gate)

    def is_filled():
        client.call("GET", cell.key("small"))
        return re.search(r"^mastergate_cache_bytes\S* [1-9]", gate.admin("GET", "/metrics"), re.M)

    wait_until(is_filled, "the cache holds a reply")


def together(clients, *command):
    for client in clients:
        client.send(*command)
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        return list(pool.map(lambda client: client.receive(), clients))


def resident_bytes(gate):
    return int(gate.process.status("RssAnon")) * KILOBYTE


def page_faults(gate):
    return int(Path(f"/proc/{gate.process.status('Pid')}/stat").read_text().rsplit(")")[1].split()[7])


@promise(CALM, [RESP2, HTTP])
def test_burst_of_large_reads_runs_about_once(cell):
    value = "x" * 600 * KILOBYTE
    stored = cell.layout.stored_name(cell.key("large"))
    cell.home.master.direct.must("SET", stored, value)
    cell.home.settle()
    gate = cell.relayed_gate()
    if "cache.keys" in cell.scene.topology.settings:
        await_cache(cell, gate)
    clients = known_clients(cell, gate, 20)
    # Each reply then heads its link for longer than reads wait.
    cell.relays.bytes_per_second = 6 * MEGABYTE
    replies = together(clients, "GET", cell.key("large"))
    expect(all(reply == value for reply in replies), "a reply is not the value")
    reads = cell.relays.mentions(f"GET\r\n${len(stored)}\r\n{stored}")
    expect(20 <= reads <= 30, f"Redis has run {reads} reads for 20 clients")


@promise(CALM, [RESP2, HTTP])
def test_clients_spread_while_bytes_back_up_and_return_afterwards(cell):
    clients = known_clients(cell, cell.relayed_gate(), 12)
    cell.relays.latency_seconds = 0.02

    def have_spread():
        together(clients, "SET", cell.key("large"), "x" * 20 * KILOBYTE)
        return cell.relays.carriers_of(f"{cell.name}:large") >= 6

    expect(eventually(have_spread), "the writes have used fewer than six links")
    together(clients, "SET", cell.key("small"), "x")
    expect_equal(cell.relays.carriers_of(f"{cell.name}:small"), 1, "the links of the small writes")


@promise(CALM, [RESP2])
def test_steady_large_writes_reuse_their_memory(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)
    client.must("PING")
    # The heap begins to keep freed memory with the loop's first sweep, which is due 50 ms after the first client has come.
    time.sleep(0.1)
    before = page_faults(gate)
    for _ in range(200):
        client.must("SET", cell.key(), "x" * 400 * KILOBYTE)
    faults = page_faults(gate) - before
    expect(faults < 200 * 50, f"{faults} page faults for 200 writes of 100 pages")


@promise(CALM, [HTTP])
def test_memory_of_all_threads_returns_after_a_burst(cell):
    gate = cell.own_gate({"threads": 3})
    cell.home.master.direct.must("SET", cell.layout.stored_name(cell.key()), "x" * 4 * MEGABYTE)
    cell.home.settle()
    clients = known_clients(cell, gate, 6)
    before = resident_bytes(gate)
    together(clients, "GET", cell.key())
    expect(eventually(lambda: resident_bytes(gate) < before + 6 * MEGABYTE), f"{(resident_bytes(gate) - before) // MEGABYTE} MB have stayed")


@promise(CALM, RESP)
def test_short_connections_of_users_reuse_links_and_keep_their_own_rights(cell):
    gate = cell.relayed_gate()

    def visit(login):
        client = cell.connect(gate, login=login)
        client.call("CLIENT", "SETINFO", "LIB-NAME", "shop")
        client.call("SELECT", int(cell.layout.has_databases))
        reply = client.call("SET", cell.key(), "value")
        client.close()
        return "refused" if is_error(reply, "NOPERM") else reply

    outcomes = [visit(login) for login in [WRITER, READER] * 3]
    before = cell.relays.opened_for_clients
    outcomes += [visit(login) for login in [WRITER, READER] * 20]
    opened = cell.relays.opened_for_clients - before
    expect_equal(outcomes, ["OK", "refused"] * 23, "the replies to SET")
    expect(opened <= 15, f"{opened} links for 40 clients")
    expect(cell.relays.mentions(WRITER[1]) >= 23, "Redis has not seen every login")
    reader = cell.connect(gate, login=READER)
    visit(WRITER)
    expect(is_error(reader.call("AUTH", WRITER[0], "wrong"), "WRONGPASS"), "a wrong password is accepted")
    expect(is_error(reader.call("BLPOP", cell.key("list"), 0.01), "NOPERM"), "a refused login has changed the client's rights")


@promise(CALM, [RESP2])
def test_malformed_login_gives_no_rights(cell):
    gate = cell.relayed_gate()
    for options in (["SETNAME", "two words"], ["NOSUCH"], ["SETNAME"]):
        for hello in ([*options, "AUTH", *READER], ["AUTH", *READER, *options]):
            reader = cell.connect(gate, login=READER)
            expect(is_error(reader.call("HELLO", 2, *hello), "ERR"), f"HELLO with {options} is accepted")
            expect(is_error(reader.call("SET", cell.key(), 1), "NOPERM"), f"HELLO with {options} has given a right")


@promise(CALM, [RESP2])
def test_client_that_leaves_after_a_large_reply_costs_no_link(cell):
    _, proxied = cell.sides()
    key = proxied.key("large")
    proxied.open().must("SET", key, "x" * 600 * KILOBYTE)
    # The spare links of a new Mastergate are opened in the background, and are no cost of the clients below.
    proxied.settle()
    before = proxied.network.opened_for_clients
    for _ in range(30):
        client = proxied.open()
        client.must("GET", key)
        client.must("EXISTS", key)
        client.close()
    opened = proxied.network.opened_for_clients - before
    expect(opened <= 15, f"{opened} links for 30 clients")


def waiting_source_ports(server_ports):
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return {(row[1], row[2]) for row in rows if row[3] == TIME_WAIT and int(row[2].split(":")[1], 16) in server_ports}


@promise(CALM, [RESP2])
def test_short_subscriptions_leave_no_port_waiting(cell):
    gate = cell.relayed_gate()
    ports = {cell.relays.port_of(server) for server in cell.relays.listeners}
    # A relay may have got the port of another test's server, whose closed connections wait for a minute.
    waiting_before = waiting_source_ports(ports)
    for _ in range(30):
        client = cell.connect(gate)
        client.send("SUBSCRIBE", cell.key())
        client.message()
        client.close()
    gate.catch_up()
    waiting = len(waiting_source_ports(ports) - waiting_before)
    # The watch closes a few connections of its own.
    expect(waiting < 15, f"{waiting} source ports wait after 30 clients")
