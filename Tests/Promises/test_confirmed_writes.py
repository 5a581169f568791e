"""With writes.confirm, no acknowledged write is lost. Without it, a loss is reported."""

import contextlib
import json
import re
import select
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from clients import CLOSED, HTTP, RESP, RESP2, RESP3, NoReply, is_error, verdict
from matrix import expect, expect_equal, needs_version, promise
from processes import HOST, eventually, wait_until
from servers import SETTER, WATCHER, Server
from shards import Shard
from stages import CONFIRMED, CONFIRMED_CRASH, EMPTY_RESTART, FAILBACK, HANDOVER, MOVED_RESTART, STRICT_MASTER, Moment
from topologies import Cluster, Layout, OneServer, Routed

CONFIRM = {"writes.confirm": "replicas", "threads": 2}
INCREMENT = "return redis.call('INCR', KEYS[1])"


def has_shards(layout):
    return layout.has_shards


def has_sentinels(layout):
    return layout is Routed


def is_silent(client):
    return not select.select([client.socket], [], [], 0.2)[0]


def replicated(cell, key):
    """The value at each replica, without a wait."""
    values = []
    for replica in cell.home.replicas:
        replica.direct.call("READONLY")
        values.append(replica.direct.must("GET", key))
    return values


def status(gate):
    return json.loads(gate.admin("GET", "/?format=json"))["masters"]


def await_replicas(cell, gate):
    def is_in_step():
        masters = [master for pool in status(gate) for master in pool["confirmed_writes"]]
        return any(master["master"] == cell.home.master.address and len(master["replicas_in_step"]) == 2 for master in masters)

    wait_until(is_in_step, "both replicas are in step")


def concerns(cell, gate):
    masters = [master for pool in status(gate) for master in pool["confirmed_writes"]]
    return "; ".join(words for master in masters if master["master"] == cell.home.master.address for words in master["concerns"])


def confirming(cell, settings=None, **options):
    gate = cell.gate(CONFIRM | (settings or {}))
    await_replicas(cell, gate)
    return cell.connect(gate, **options)


@promise(CONFIRMED_CRASH, [RESP2], where=lambda layout: layout.has_databases)
def test_writes_to_several_databases_run_once(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    client = confirming(cell)
    commands = [command for database in (1, 2, 0) for command in (["INCR", cell.key()], ["SELECT", database])]
    # A tracking client stays on one link, whichever database it selects.
    client.must("HELLO", 3)
    client.must("CLIENT", "TRACKING", "ON")
    for count in (1, 2):
        expect_equal(client.pipeline(*commands), [count, "OK"] * 3, "the replies")
    yield Moment.FROZEN
    client.send_all(commands)
    yield Moment.REPLACED
    replies = []
    for _ in range(20):
        if len(replies) < len(commands) and "invalidate" not in str(reply := client.receive()):
            replies.append(reply)
    expect_equal(replies, [3, "OK"] * 3, "the replies after the crash")


@promise(CONFIRMED)
def test_replicas_have_what_is_acknowledged(cell):
    client, key = confirming(cell), cell.key()
    for count in range(1, 60, 3):
        expect_equal(client.call("INCR", key), count, "INCR")
        expect_equal(client.transaction(["INCR", key], ["GET", key]), [count + 1, str(count + 1)], "the transaction")
        expect_equal(client.call("EVAL", INCREMENT, 1, key), count + 2, "the script")
        expect_equal(replicated(cell, key), [str(count + 2)] * 2, "the replicas' values")


@promise(CONFIRMED, RESP, reads=["free", "held"])
def test_reply_waits_for_frozen_replicas(cell, reads):
    settings = {"writes.hold_reads": reads == "held", "redis.read_policy": "master"}
    writer, reader, key = confirming(cell, settings), confirming(cell, settings), cell.key()
    writer.must("DEL", key)
    with cell.home.frozen_replicas():
        writer.send("INCR", key)
        expect(is_silent(writer), "the write is answered")
        reader.send("STRLEN", key)
        if reads == "held":
            expect(is_silent(reader), "the read is answered")
        else:
            expect(reader.receive() in (0, 1), "the read is not answered")
    expect_equal(writer.receive(), 1, "INCR")
    expect(reads == "free" or reader.receive() in (0, 1), "the held read is not answered")


@promise(CONFIRMED, [RESP2], where=lambda layout: layout is not Cluster)
def test_writes_go_on_without_a_frozen_replica(cell):
    gate = cell.own_gate(CONFIRM)
    await_replicas(cell, gate)
    client, key = cell.connect(gate), cell.key()
    cell.home.replicas[1].process.freeze()
    try:
        expect_equal([client.call("INCR", key) for _ in range(50)][-1], 50, "the last INCR")
    finally:
        cell.home.replicas[1].process.thaw()
    await_replicas(cell, cell.last_gate)


@promise(CONFIRMED, where=has_shards, policy=["refuse", "accept"])
def test_master_without_a_replica_takes_writes_only_if_told_to(cell, policy):
    # On a busy machine, a short hold could end before the master's replicas are known.
    hold = {} if policy == "accept" else {"failover.hold": "1s"}
    client = confirming(cell, {"writes.without_replica": policy} | hold)
    key = cell.key(shard=cell.layout.bare)
    reply = client.call("INCR", key)
    expect(reply == 1 if policy == "accept" else is_error(reply, "NOREPLICAS"), f"INCR: {reply}")
    expect_equal(client.call("GET", key), "1" if policy == "accept" else None, "the value")
    expect(eventually(lambda: '"no replica is in sync"' in json.dumps(status(cell.last_gate))), "the status does not say that there is no replica")


@promise(CONFIRMED, [RESP2], where=has_shards, way=["write", "transaction"])
def test_impatient_library_is_refused_long_before_the_hold_ends(cell, way):
    client, key = confirming(cell, {"failover.hold": None}), cell.key(shard=cell.layout.bare)
    # Redis 7.0 would refuse the name, but Mastergate takes note of it.
    client.call("CLIENT", "SETINFO", "LIB-NAME", "redis-rs")
    began = time.monotonic()
    reply = client.pipeline(["MULTI"], ["INCR", key], ["EXEC"])[-1] if way == "transaction" else client.call("INCR", key)
    expect("NOREPLICAS" in str(reply) and time.monotonic() - began < 10, f"after {time.monotonic() - began:.1f} s: {reply}")
    expect_equal(client.call("GET", key), None, "the value")


@promise(CONFIRMED, where=has_shards, way=["large value", "transaction"])
def test_whatever_writes_is_refused_without_a_replica(cell, way):
    client, key = confirming(cell, {"failover.hold": "1s"}), cell.key(shard=cell.layout.bare)
    reply = client.transaction(["INCR", key]) if way == "transaction" else client.call("SET", key, "x" * (3 << 20))
    expect("NOREPLICAS" in str(reply), f"the reply: {reply}")
    expect_equal(client.call("GET", key), None, "the value")


@promise(CONFIRMED, [RESP2], where=lambda layout: not layout.has_shards and not layout.has_mirror, way=["command", "transaction", "script"])
def test_direct_connection_ends_without_a_replica(cell, way):
    gate = cell.gate(CONFIRM | {"failover.hold": "500ms", "failover.connections": "direct"})
    await_replicas(cell, gate)
    client, bystander, key = cell.connect(gate), cell.connect(gate), cell.key()
    writes = {
        "command": [["INCR", key]],
        "transaction": [["MULTI"], ["INCR", key], ["EXEC"]],
        "script": [["EVAL", "return redis.call('INCR', KEYS[1])", 1, key]],
    }
    bystander.must("GET", key)
    cell.home.stop_replication()
    try:
        wait_until(lambda: '"no replica is in sync"' in json.dumps(status(gate)), "no replica is in step")
        replies = client.pipeline(["GET", key], *writes[way], ["GET", key])
        expect(replies[0] is None and replies[-2:] == [CLOSED, CLOSED] and not any(map(is_error, replies)), f"the replies: {replies}")
        expect_equal(bystander.call("GET", key), None, "the read of another client")
    finally:
        cell.home.allow_replication()
        cell.home.settle()


@promise(CONFIRMED, RESP, where=has_shards)
def test_transaction_that_is_sent_in_steps_is_refused_without_a_replica(cell):
    client, key = confirming(cell, {"failover.hold": "1s"}), cell.key(shard=cell.layout.bare)
    expect_equal([client.call("MULTI"), client.call("INCR", key)], ["OK", "QUEUED"], "MULTI and INCR")
    expect("NOREPLICAS" in str(client.call("EXEC")), "EXEC is not refused")
    expect_equal(client.call("GET", key), None, "the value")


@promise(CONFIRMED, [RESP2])
def test_reload_that_ends_confirmation_answers_the_writes_on_their_way(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    gate, key = cell.own_gate(CONFIRM), cell.key()
    await_replicas(cell, gate)
    client = cell.connect(gate)
    client.must("SET", key, 0)
    with ThreadPoolExecutor() as pool:
        replies = pool.submit(lambda: [client.call("INCR", key) for _ in range(500)])
        gate.reload({"writes.confirm": "none"})
        replies = replies.result()
    expect(sum(is_error(reply, "UNKNOWN") for reply in replies) <= 1 and replies[-1] in (499, 500), f"the last reply: {replies[-1]}")


@promise(CONFIRMED)
def test_large_values_pass_the_journal(cell):
    client, key, value = confirming(cell), cell.key(), "x" * (3 << 20)
    expect_equal(client.call("SET", key, value), "OK", "SET")
    expect_equal(replicated(cell, key) == [value] * 2, True, "whether the replicas have it")
    expect_equal(client.call("GETDEL", key) == value, True, "whether it comes back whole")


@promise(CONFIRMED, [RESP2])
def test_user_without_rights_for_markers_is_protected(cell):
    client, key = confirming(cell, login=SETTER), cell.key()
    for value in range(5):
        expect_equal(client.call("SET", key, value), "OK", "SET")
        expect_equal(replicated(cell, key), [str(value)] * 2, "the replicas' values")


@promise(CONFIRMED, [RESP2], where=lambda layout: layout in (OneServer, Routed, Cluster))
def test_rights_that_the_watch_lacks_are_named_until_they_are_granted(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    master = cell.home.master.direct
    master.must("ACL", "SETUSER", WATCHER[0], "-pexpiretime", "-select", "-client|kill")
    try:
        gate = cell.own_gate(CONFIRM | {"redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]})
        expect(eventually(lambda: "Redis refuses PEXPIRETIME" in gate.log()), "the log has no word of it")
        expect_equal(
            re.findall(r"refuses ([A-Z ]+) to Mastergate's user", concerns(cell, gate)), ["CLIENT KILL", "PEXPIRETIME", "SELECT"], "the refusals"
        )
    finally:
        master.must("ACL", "SETUSER", WATCHER[0], "+@all")
    expect(eventually(lambda: "refuses" not in concerns(cell, gate)), "a right that is granted is still missed")


@promise(CONFIRMED, [RESP2])
def test_risk_of_an_empty_restart_is_named_with_a_cure_that_applies(cell):
    gate = cell.own_gate(CONFIRM | {"failover.empty_master": "serve"})
    cure = "use appendonly" if isinstance(cell.layout, OneServer) else "see failover.empty_master"
    expect(eventually(lambda: f"restarts empty loses everything: {cure}" in concerns(cell, gate)), f"the concerns: {concerns(cell, gate)}")


@promise(CONFIRMED, [RESP3])
def test_subscriber_that_writes_is_protected(cell):
    client, key = confirming(cell), cell.key()
    client.send("SUBSCRIBE", cell.key("channel"))
    client.message()
    expect_equal(client.call("INCR", key), 1, "INCR")
    expect_equal(replicated(cell, key), ["1", "1"], "the replicas' values")


@promise(CONFIRMED, [RESP3], where=lambda layout: not layout.has_shards and not layout.has_mirror)
def test_subscriber_is_refused_without_a_replica(cell):
    gate = cell.own_gate(CONFIRM | {"failover.hold": "500ms"})
    await_replicas(cell, gate)
    client, key = cell.connect(gate), cell.key()
    client.send("SUBSCRIBE", key)
    assert client.message()[0] == "subscribe"
    cell.home.stop_replication()
    try:
        wait_until(lambda: '"no replica is in sync"' in json.dumps(status(gate)), "no replica is in step")
        replies = client.pipeline(["INCR", key], ["MULTI"], ["INCR", key], ["EXEC"], ["PING"])
    finally:
        cell.home.allow_replication()
        cell.home.settle()
    expect(is_error(replies[0], "NOREPLICAS") and is_error(replies[3], "EXECABORT") and replies[4] == "PONG", f"the replies: {replies}")
    expect_equal(cell.stored(key), None, "the value")


@promise(CONFIRMED_CRASH, way=["command", "transaction", "script", "pop"])
def test_write_that_no_replica_has_runs_once_on_the_next_master(cell, way):
    needs_version(7, 0, feature="PEXPIRETIME")
    client, key, queue = confirming(cell), cell.key(), cell.key("queue")
    send, receive, first, second = {
        "command": (lambda: client.send("INCR", key), client.receive, 1, 2),
        "transaction": (lambda: client.send_transaction(["INCR", key]), client.receive_transaction, [1], [2]),
        "script": (lambda: client.send("EVAL", INCREMENT, 1, key), client.receive, 1, 2),
        "pop": (lambda: client.send("BLPOP", queue, 500), client.receive, [queue, "a"], [queue, "b"]),
    }[way]
    client.must("RPUSH", queue, "a", "b", "c")
    send()
    assert receive() == first
    yield Moment.UNREPLICATED
    send()
    # A new link sends it only once the replicas have its marker. So it may not get here, and must run all the same.
    eventually(lambda: cell.stored(key) == "2" or cell.home.master.direct.must("LLEN", queue) == 1, patience=0.1)
    yield Moment.REPLACED
    expect_equal(receive(), second, "the reply")
    expect_equal([cell.stored(key), cell.home.master.direct.must("LLEN", queue)], [None, 1] if way == "pop" else ["2", 3], "the data")
    expect("were lost" not in cell.last_gate.log(), "a loss is reported")


@promise(CONFIRMED_CRASH, RESP)
def test_watched_transaction_that_no_replica_has_is_null(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    client, key = confirming(cell), cell.key()
    client.must("WATCH", key)
    client.must("SET", cell.key("other"), 1)
    yield Moment.UNREPLICATED
    client.send_transaction(["INCR", key])
    eventually(lambda: cell.stored(key), patience=0.1)
    yield Moment.REPLACED
    expect_equal([client.receive_transaction(), cell.stored(key)], [None, None], "EXEC and the value")


@promise(CONFIRMED_CRASH, [RESP2, HTTP])
def test_loss_is_reported_without_the_option(cell):
    needs_version(7, 0, feature="an offset in the master's dump")
    gate = cell.own_gate()
    client = cell.connect(gate)
    # The loops sample offsets once the watch has seen the master's stream.
    wait_until(lambda: client.must("INCR", cell.key()) and "info" in cell.home.master.calls(), "the master is watched")
    yield Moment.UNREPLICATED
    for _ in range(3):
        client.must("INCR", cell.key())
    yield Moment.REPLACED
    expect(eventually(lambda: "acknowledged writes were lost" in gate.log()), "the log has no word of it")
    expect(re.search(r"^mastergate_write_losses_total\S* 1$", gate.admin("GET", "/metrics"), re.M), "the metric is not 1")
    expect(any(pool["lost_writes"] for pool in status(gate)), "the status has no loss")


@promise(HANDOVER, [RESP2], where=has_sentinels)
def test_planned_failover_stops_writers_that_bypass_the_proxy(cell):
    # The master's pause must outlast the failover on a busy machine too.
    gate, key, former = cell.own_gate({"failover.early_hold": "30s"}), cell.key(), cell.home.master
    bypass = former.connect()
    wait_until(lambda: all(len(pool["replicas"]) != 2 or all(r["online"] for r in pool["replicas"]) for pool in status(gate)), "replicas are known")
    is_over = threading.Event()
    with ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        # After a failure, the pool would wait for all the writes.
        stack.callback(is_over.set)
        count = pool.submit(lambda: next(n for n in range(1_000_000) if is_over.is_set() or bypass.call("INCR", key) != n + 1))
        wait_until(lambda: "->" in gate.admin("PUT", "/failover?master=home"), "the failover has succeeded")
        cell.home.await_master()
        expect_equal(cell.stored(key), str(count.result()), "the value")
    expect_equal(former.info("replication")["role"], "slave", "the former master's role")
    expect("were lost" not in gate.log(), "a loss is reported")


@promise(HANDOVER, [RESP2], where=lambda layout: layout is Layout)
def test_pipeline_that_meets_a_demoted_master_runs_at_the_next(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    client, key, former = confirming(cell), cell.key(), cell.home.master
    # The client keeps a link of its own.
    assert client.pipeline(["WATCH", cell.key("other")], ["INCR", key]) == ["OK", 1]
    former.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
    client.send_all([["INCR", key]] * 3)
    wait_until(lambda: re.search(r"flags=\w*b.* cmd=(pexpireat|incr) ", former.direct.must("CLIENT", "LIST")), "the writes wait at the master")
    former.direct.pipeline(["REPLICAOF", HOST, 1], ["CLIENT", "UNPAUSE"])
    wait_until(lambda: "nothing is sent before the master is confirmed" in cell.last_gate.log(), "Mastergate has noticed")
    cell.home.replace_master()
    cell.home.await_master()
    expect_equal([client.receive() for _ in range(3)], [2, 3, 4], "the replies")


@promise(HANDOVER, [RESP2], where=lambda layout: layout is Cluster)
def test_script_runs_once_through_a_planned_failover_of_a_shard(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    client, key, former = confirming(cell), cell.key(), cell.home.master
    digest = client.must("SCRIPT", "LOAD", INCREMENT)
    assert client.call("EVALSHA", digest, 1, key) == 1
    former.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
    client.send("EVALSHA", digest, 1, key)
    wait_until(lambda: former.info("clients")["blocked_clients"] != "0", "the script waits at the master")
    cell.home.hand_over()
    former.direct.must("CLIENT", "UNPAUSE")
    expect_equal(client.receive(), 2, "the script")
    cell.home.settle()
    # The former master knows only the first script.
    digest = client.must("SCRIPT", "LOAD", INCREMENT + " + 10")
    cell.home.hand_over(by_vote=False)
    expect_equal(client.call("EVALSHA", digest, 1, key), 13, "a script at a master that is back")


@contextlib.contextmanager
def steady_writes(cell, gate, master):
    """Clients count while the block runs. Afterwards each must be answered, with a number that `master()` has."""
    clients, is_over = {cell.key(str(number)): cell.connect(gate) for number in range(4)}, threading.Event()

    def count(key, client):
        replies = []
        while len(replies) < 1_000_000 and not is_over.is_set() and not (replies and isinstance(replies[-1], NoReply)):
            replies.append(client.call("INCR", key))
        return replies

    with ThreadPoolExecutor(len(clients)) as pool:
        runs = {key: pool.submit(count, key, client) for key, client in clients.items()}
        try:
            wait_until(lambda: all(master().direct.must("EXISTS", key) for key in clients), "all clients write")
            yield
        finally:
            is_over.set()
    for key, run in runs.items():
        failures = [reply for reply in run.result() if not isinstance(reply, int)]
        expect(all(verdict(reply) == "UNKNOWN" for reply in failures), f"the failures: {failures}")
        numbers = [reply for reply in run.result() if isinstance(reply, int)] + [clients[key].call("INCR", key)]
        expect(numbers == sorted(set(numbers)), "an acknowledged write is lost")
        expect_equal(master().direct.must("GET", key), str(numbers[-1]), "the counter")


@promise(FAILBACK, [RESP2], where=lambda layout: layout is Cluster)
def test_writes_go_on_at_a_master_that_is_back_at_once(cell):
    gate, home = cell.own_gate(CONFIRM), cell.home
    await_replicas(cell, gate)
    with steady_writes(cell, gate, lambda: home.master):
        home.hand_over()
        former = home.replicas[0]
        # It must have what was confirmed without it.
        wait_until(lambda: any(former.address in shard["replicas_in_step"] for shard in status(gate)[0]["confirmed_writes"]), "it is in step")
        offset = int(home.master.info("replication")["master_repl_offset"])
        wait_until(lambda: int(former.info("replication")["master_repl_offset"]) >= offset, "it has caught up")
        home.hand_over(by_vote=False)


@promise(CONFIRMED, [RESP2], where=lambda layout: layout is OneServer)
def test_writes_go_on_when_the_first_replica_comes(cell):
    shard = Shard(cell.home.workspace, "", 0)
    shard.start()
    gate, replica = cell.own_gate(CONFIRM | {"upstream": shard.master.address, "writes.without_replica": "accept"}), Server(shard.workspace)
    replica.configuration.append(f"replicaof {HOST} {shard.master.port}")
    try:
        with steady_writes(cell, gate, lambda: shard.master):
            replica.start()
            wait_until(lambda: status(gate)[0]["confirmed_writes"][0]["replicas_in_step"], "the replica is in step")
            # The watch of the master finds the replica with its next probe.
            time.sleep(1)
    finally:
        replica.kill()
        shard.master.kill()


@promise(CONFIRMED, [RESP2], where=lambda layout: layout is OneServer)
def test_write_that_the_master_dropped_as_a_replica_is_not_acknowledged(cell):
    shard = Shard(cell.home.workspace, "", 2)
    shard.start()
    master, other = shard.master, shard.replicas[0]
    try:
        shard.settle()
        gate = cell.own_gate(CONFIRM | {"upstream": master.address})
        wait_until(lambda: len(status(gate)[0]["confirmed_writes"][0]["replicas_in_step"]) == 2, "both replicas are in step")
        client = cell.connect(gate)
        # The client keeps a link of its own. A shared link is replaced after a slow write, and the next link's marker would wait for `other`.
        client.must("WATCH", "unchanged")
        client.must("SET", "key", 0)
        other.direct.must("REPLICAOF", "NO", "ONE")
        client.send("INCR", "key")
        wait_until(lambda: cell.stored("key", shard) == "1", "the write has run")
        master.direct.must("REPLICAOF", HOST, other.port)
        wait_until(lambda: master.follows(other), "the master has copied the other data")
        master.direct.must("REPLICAOF", "NO", "ONE")
        other.direct.must("REPLICAOF", HOST, master.port)
        reply = client.receive()
        expect(verdict(reply) == "UNKNOWN" or [reply, cell.stored("key", shard)] == [1, "1"], f"INCR: {reply}; stored: {cell.stored('key', shard)}")
    finally:
        for server in shard.servers:
            server.kill()


@promise(CONFIRMED, [RESP2], where=lambda layout: layout is OneServer)
def test_reload_to_other_servers_is_no_loss(cell):
    other, key = Shard(cell.home.workspace, "", 0), cell.key()
    other.start()
    settings = {"upstream": [], "pools": {"main": cell.home.pool()}, "routes": [{"pool": "main"}], "writes.without_replica": "accept"}
    gate = cell.own_gate(CONFIRM | settings)
    await_replicas(cell, gate)
    is_over = threading.Event()

    def write(client):
        return any(isinstance(client.call("INCR", key), NoReply) or is_over.is_set() for _ in range(1_000_000))

    with ThreadPoolExecutor(4) as pool:
        try:
            pool.map(write, [cell.connect(gate) for _ in range(4)])
            wait_until(lambda: cell.stored(key), "the clients write")
            gate.reload({"pools": {"main": other.pool()}})
            wait_until(lambda: "role" in other.master.calls() and cell.stored(key, other), "the other server is used")
        finally:
            is_over.set()
    expect(isinstance(cell.connect(gate).call("INCR", key), int), "the next write fails")
    other.master.kill()
    expect("were lost" not in gate.log(), "a loss is reported")


@promise(FAILBACK, [RESP2], where=lambda layout: layout is Cluster)
def test_writes_go_on_without_a_replica_that_has_left_the_cluster(cell):
    cell.home.settle()
    client, key = confirming(cell), cell.key()
    client.must("SET", key, 0)
    cell.home.replicas.pop().direct.must("CLUSTER", "RESET", "SOFT")
    expect_equal(client.call("INCR", key), 1, "INCR")


@promise(EMPTY_RESTART, [RESP2], where=has_shards)
def test_master_that_is_back_empty_is_replaced(cell):
    client, key, home = confirming(cell), cell.key(), cell.home
    client.must("SET", key, 1)
    # As with Redis's default, the replicas do not copy the empty master at once.
    home.master.configuration += ["repl-diskless-sync yes", "repl-diskless-sync-delay 600"]
    home.master.kill()
    for dump in home.master.folder.glob("*.rdb"):
        dump.unlink()
    home.master.start()
    expect_equal(client.call("INCR", key), 2, "INCR")
    expect("were lost" not in cell.last_gate.log(), "a loss is reported")


@promise(MOVED_RESTART, [RESP2], where=lambda layout: layout is Cluster)
def test_master_that_is_back_empty_at_another_address_is_replaced(cell):
    needs_version(7, 0, feature="cluster-port")
    client, key, master = confirming(cell), cell.key(), cell.home.master
    client.must("SET", key, 1)
    master.configuration += ["repl-diskless-sync yes", "repl-diskless-sync-delay 600", "dbfilename none.rdb"]
    master.configuration += [f"port {master.workspace.port()}", f"cluster-port {master.workspace.port()}"]
    master.kill()
    master.start()
    expect_equal(client.call("INCR", key), 2, "INCR")


@promise(STRICT_MASTER, [RESP2], where=lambda layout: layout in (Routed, Cluster))
def test_scripts_and_pipelines_wait_for_the_replica_that_a_new_master_needs(cell):
    key, home = cell.key(), cell.home
    for server in home.servers:
        server.direct.must("CONFIG", "SET", "min-replicas-to-write", 1)
    asked = home.master.calls().get("config|get", 0) + home.master.calls().get("config", 0)
    script, pipeline, reader = cell.connect(), cell.connect(), cell.connect()
    wait_until(
        lambda: home.master.calls().get("config|get", 0) + home.master.calls().get("config", 0) > asked + isinstance(cell.layout, Cluster),
        "it is known",
    )
    home.replicas[1].process.freeze()
    home.master.kill()
    home.replace_master()
    expect_equal(reader.call("GET", key), None, "GET")
    script.send("EVAL", INCREMENT, 1, key)
    pipeline.send_all([["INCR", key]] * 2)
    expect(is_silent(script) and is_silent(pipeline), "a write is answered")
    home.replicas[1].process.thaw()
    if not isinstance(cell.layout, Cluster):
        home.replicas[1].direct.call("REPLICAOF", *home.replicas[0].address.split(":"))
    expect_equal(sorted(map(str, [script.receive(), pipeline.receive(), pipeline.receive()])), ["1", "2", "3"], "the replies")
