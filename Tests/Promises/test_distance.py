"""A Redis that is far away costs about as many round trips, connections and commands as on a direct connection."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import workloads
from clients import HTTP, RESP2, RESP3, Error, NoReply
from matrix import expect, expect_as_direct, promise, server_lacks
from servers import WRITER
from stages import FAR
from topologies import Cluster, OneServer
from workloads import SHORT_SCRIPT, all_at_once, replies_of

RUNS = 3


def expect_cost_as_direct(cell, workload):
    direct, proxied = cell.sides()
    wanted, limit = direct.measure(workload(direct))
    assert limit.round_trips and limit.commands, f"the network has missed something: {limit}"
    operation = workload(proxied)
    # Links that are opened once are no cost of the workload. In lock step, it can need more of them than without.
    expect_as_direct(operation(), wanted)
    proxied.settle()
    expect_as_direct(proxied.measure(operation)[0], wanted)
    proxied.settle()
    used = proxied.network.carriers_of(proxied.name)
    opened = proxied.opened()
    replies, cost = proxied.measure(operation)
    expect_as_direct(replies, wanted)
    # The pool grows by a link or two at times of its own, and keeps them. The workload's cost is what each run opens and uses.
    for _ in range(RUNS - 1):
        proxied.settle()
        expect_as_direct(operation(), wanted)
    proxied.settle()
    connections = min(proxied.opened() - opened, proxied.network.carriers_of(proxied.name) - used) // RUNS
    # The cache asks for the lifetime of each key that it fetches.
    commands_max = limit.commands * (2 if "cache.keys" in proxied.gate.settings else 1)
    is_cheap = cost.round_trips <= 2 * limit.round_trips and connections <= limit.connections and cost.commands <= commands_max
    expect(is_cheap, f"{cost} and {connections} new links for each run, directly {limit}")


@promise(FAR, [RESP2, HTTP], workload=["reads_and_writes", "large_replies", "scans"])
def test_far_pipeline_stays_a_pipeline(cell, workload):
    expect_cost_as_direct(cell, getattr(workloads, workload))


@promise(FAR, [RESP3])
def test_far_tracked_reads_stay_a_pipeline(cell):
    expect_cost_as_direct(cell, workloads.tracked_reads)


@promise(FAR, [RESP2], workload=["own_user", "own_user_and_database"])
def test_far_handshake_takes_one_connection(cell, workload):
    expect_cost_as_direct(cell, getattr(workloads, workload))


def needs_shared_scripts(cell):
    with contextlib.closing(cell.home.master.connect()) as server:
        if "second line" not in server.call("EVAL", r"error('first line\r\n+second line')", 0).text:
            server_lacks("the fix of CVE-2025-67733, without which no script may share a link")


@promise(FAR, [RESP2, HTTP])
def test_far_short_script_shares_links(cell):
    needs_shared_scripts(cell)
    # The limit is below the distance, and far above what a busy machine adds to a call.
    direct, proxied = cell.sides({"scripts.shared_below": "250ms"}, latency_seconds=0.27)
    wanted = direct.open().must("EVAL", SHORT_SCRIPT, 1, direct.key())
    # A login takes a round trip. Many at once would leave enough idle links for all scripts.
    with ThreadPoolExecutor(5) as pool:
        clients = list(pool.map(lambda _: proxied.open(), range(100)))
    all_at_once(clients, lambda _: ["EXISTS", proxied.key()])
    call = ["EVAL", SHORT_SCRIPT, 1, proxied.key()]
    for _ in range(16):
        clients[0].must(*call)
    proxied.settle()
    before = proxied.network.opened
    expect_as_direct(all_at_once(clients, lambda _: call), [wanted] * len(clients))
    opened = proxied.network.opened - before
    expect(opened <= 10, f"{opened} connections were opened for 100 clients")


@promise(FAR, [RESP2, HTTP])
def test_wait_for_a_link_does_not_make_a_script_slow(cell):
    needs_shared_scripts(cell)
    _, proxied = cell.sides({"scripts.shared_below": "400ms", "redis.warm_links": 0})
    network = proxied.network
    clients = [proxied.connect() for _ in range(30)]
    network.handshake_seconds = 0.5
    for number in range(8):
        key = proxied.key(f"call{number}")
        clients[0].must("EVAL", SHORT_SCRIPT, 1, key)
        # The next call must wait for a new link.
        network.run(network.cut_carriers_of(key))
        proxied.gate.catch_up()
    network.handshake_seconds = 0
    # These calls are too few to make the script short, and let Mastergate check the server.
    for _ in range(6):
        clients[0].must("EVAL", SHORT_SCRIPT, 1, proxied.key())
    proxied.settle()
    network.latency_seconds = 0.1
    key = proxied.key("crowd")
    expect_as_direct(all_at_once(clients, lambda _: ["EVAL", SHORT_SCRIPT, 1, key]), [0] * len(clients))
    expect(network.carriers_of(key) <= 10, f"{network.carriers_of(key)} links carried the calls of {len(clients)} clients")


@promise(FAR, [RESP2])
def test_far_300_users_are_served(cell):
    direct, proxied = cell.sides()
    names = [f"tenant{number}" for number in range(300)]
    for server in direct.servers:
        assert set(server.direct.pipeline(*(["ACL", "SETUSER", name, "on", ">secret", "~*", "+@all"] for name in names))) == {"OK"}

    def serve(side):
        clients = [side.open() for _ in names]
        logins = all_at_once(clients, lambda number: ["AUTH", names[number], "secret"])
        return logins + all_at_once(clients, lambda number: ["INCR", side.key(number)])

    for side in (direct, proxied):
        side.network.latency_seconds = 0.002
    expect_as_direct(serve(proxied), serve(direct))
    held = proxied.network.open_at(cell.home.master)
    expect(held <= 2 * direct.network.opened, f"{held} connections, directly {direct.network.opened}")


@promise(FAR, [RESP2], where=lambda layout: layout is Cluster)
def test_far_clients_wait_for_links_without_work(cell):
    """A script needs a link of its own at first. Clients must not try again whenever the link of another client is ready."""

    def cpu_seconds_per_client(count):
        _, proxied = cell.sides()
        keys = [f"{proxied.name}:{number}" for number in range(30)]
        commands = [["EVAL", SHORT_SCRIPT, 1, proxied.key()], ["MGET", *keys]]
        clients = [proxied.connect() for _ in range(count)]
        proxied.network.handshake_seconds = 0.002
        before = proxied.gate.process.cpu_seconds()
        for client in clients:
            client.send_all(commands)
        expect_as_direct(replies_of(client for client in clients for _ in commands), [0, [None] * len(keys)] * len(clients))
        return (proxied.gate.process.cpu_seconds() - before) / count

    # Such retries would make each client's cost grow with the crowd, up to twentyfold.
    ratio = cpu_seconds_per_client(200) / cpu_seconds_per_client(10)
    expect(ratio <= 3, f"a client among 200 takes {ratio:.1f} times the CPU time of one among 10")


@promise(FAR, [RESP2], where=lambda layout: layout is Cluster)
def test_far_idle_master_gets_no_spare_links(cell):
    threads = 8
    _, proxied = cell.sides({"threads": threads})
    for _ in range(threads):
        # Redis 6.2 rounds 0.001 down to 0, which means for ever.
        proxied.connect().must("BLPOP", proxied.key(), 0.002)
    proxied.settle()
    held = proxied.network.open_at(cell.layout.bare.master)
    # One shared link for each thread, and the connections that watch the server.
    expect(held <= threads + 3, f"{held} connections at a master that no client uses")


@promise(FAR, [RESP2], where=lambda layout: layout.has_databases)
def test_far_pipeline_may_change_its_database(cell):
    """Behind a router, its links are closed afterwards, so only round trips are compared."""
    costs = []
    for side in cell.sides():
        commands = [command for number in range(20) for command in (["INCR", side.key()], ["SELECT", (number + 1) % 2])]
        operation = workloads.pipelined(side, commands)
        expect_as_direct(operation()[::2], [number // 2 + 1 for number in range(20)])
        side.settle()
        replies, cost = side.measure(operation)
        expect_as_direct(replies[::2], [10 + number // 2 + 1 for number in range(20)])
        costs.append(cost.round_trips)
    expect(costs[1] <= costs[0] + 3, f"{costs[1]} round trips, directly {costs[0]}")


def expect_few_round_trips(sides, batch):
    """`batch(side, number)` returns commands that each have one reply or one push."""
    costs = []
    for side in sides:
        client = side.connect()

        def run(number, side=side, client=client):
            commands = batch(side, number)
            client.send_all(commands)
            replies = [client.message() for _ in commands]
            expect(not any(isinstance(reply, Error | NoReply) for reply in replies), f"the replies: {replies}")

        # The first ones open links, and show that the replies are small.
        for number in range(3):
            run(number)
        side.settle()
        costs.append(side.measure(lambda run=run: run(3))[1].round_trips)
    # On a slow machine, a lingering link has been closed and must be opened again. A wait for each command would cost 20.
    expect(costs[1] <= costs[0] + 8, f"{costs[1]} round trips, directly {costs[0]}")


@promise(FAR, [RESP3], where=lambda layout: not layout.has_shards and not layout.has_mirror, without=["standalone"])
def test_far_subscriptions_stay_in_the_pipeline(cell):
    def batch(side, number):
        return [command for index in range(20) for command in (["SUBSCRIBE", f"{side.name}:{number}:{index}"], ["GET", side.key()])]

    expect_few_round_trips(cell.sides(), batch)


@promise(FAR, [RESP2, RESP3], client=["plain", "user"])
def test_far_select_of_the_present_database_stays_in_the_pipeline(cell, client):
    def batch(side, number):
        login = [["AUTH", *WRITER]] if client == "user" and number == 0 else []
        return login + [["SELECT", 0], ["MULTI"], ["INCR", side.key()], ["EXEC"]] * 20

    expect_few_round_trips(cell.sides(), batch)


@promise(FAR, [RESP2])
def test_far_subscriber_keeps_its_links_between_subscriptions(cell):
    direct, proxied = cell.sides()
    commands = [["SUBSCRIBE", cell.name], ["UNSUBSCRIBE", cell.name]] * 5
    judge, client = direct.connect(), proxied.connect()
    wanted = [judge.call(*command) for command in commands]
    # Spare links are opened for the first one.
    for command in commands[:2]:
        client.call(*command)
    proxied.settle()
    replies, cost = proxied.measure(lambda: [client.call(*command) for command in commands * 4])
    expect_as_direct(replies, wanted * 4)
    expect(cost.connections < 10, f"{cost.connections} connections for 20 subscriptions")


@promise(FAR, [RESP2], where=lambda layout: layout is OneServer)
def test_far_read_overtakes_the_megabytes_of_another_client(cell):
    """No single reply is large. The relay needs a minute for all of them, which is longer than a client waits."""
    replies = []
    for side in cell.sides():
        side.store("SET", side.key(), "x" * 50_000)
        greedy, modest = side.connect(), side.connect()
        greedy.pipeline(*workloads.reads(side, 100))
        side.network.bytes_per_second = 500_000
        greedy.send_all([["GET", side.key()]] * 600)
        greedy.receive()
        modest.patience = 20
        replies.append(modest.call("STRLEN", side.key()))
    expect_as_direct(replies[1:], replies[:1])
