"""The admin port answers an operator's questions, and names the cause of a mistake."""

import contextlib
import http.client
import json
import select
import socket
import subprocess
import threading
import time

from clients import HTTP, RESP, RESP2, RESPClient, verdict
from matrix import expect, expect_equal, promise
from processes import HOST, PATIENCE, eventually, wait_until
from stages import CALM, CONFIRMED, CRASH, HALTED, Moment
from topologies import TOPOLOGIES, Cluster, OneServer, Routed

BUSY = "for i = 1, 1.5e7 do end"
# Among other replies, a script is named only if Mastergate is without a core for less than a quarter of its time.
LONG_BUSY = "for i = 1, 7.5e7 do end"


def report(gate, table):
    return json.loads(gate.admin("GET", "/?format=json"))[table]


def slowest(gate, key, awaited):
    """A report does not wait for the SLOWLOG of a server that is starved."""

    def listed():
        return [(entry["command"], entry["client"]) for entry in report(gate, "slowest") if entry["key"] == key]

    eventually(lambda: awaited in listed())
    return listed()


def address_of(client):
    return "{}:{}".format(*client.socket.getsockname())


def shown_everywhere(gate, subcommand, words):
    with contextlib.closing(RESPClient(gate.admin_port)) as console:
        texts = [gate.admin("GET", "/"), gate.admin("GET", "/status?format=text"), console.must("MASTERGATE", subcommand)]
    return all(words in text for text in texts)


@promise(CALM)
def test_noisy_client_is_named_with_its_errors(cell):
    gate, key = cell.own_gate(), cell.key()
    quiet, noisy = cell.connect(gate), cell.connect(gate)
    quiet.must("SET", key, "text")
    for _ in range(100):
        noisy.call("LPUSH", key, 1)
    first = report(gate, "noisy_clients")[0]
    expect_equal([first["client"], first["errors"]], [address_of(noisy), 100], "the first client and its errors")
    expect(100 <= first["commands"] <= 103 and first["bytes"] > 100 * len(key), f"its figures: {first}")
    expect_equal(report(gate, "error_kinds"), [{"kind": "WRONGTYPE", "count": 100}], "the kinds of error")
    expect(shown_everywhere(gate, "TOP", address_of(noisy)), "it is missing somewhere")
    noisy.close()
    expect(eventually(lambda: report(gate, "noisy_clients")[0]["closed_connections"] == 1), "it is forgotten once it has left")
    expect_equal(report(gate, "noisy_users")[0]["errors"], 100, "the errors of the default user")


@promise(CALM, way=["alone", "transaction", "pipeline"])
def test_slow_script_is_named_and_not_the_reads_behind_it(cell, way):
    gate, key = cell.own_gate(), cell.key()
    culprit, reader, script = cell.connect(gate), cell.connect(gate), ["EVAL", LONG_BUSY, 1, key, "secret-value"]
    sender = {"alone": culprit.call, "transaction": lambda *c: culprit.transaction(c), "pipeline": lambda *c: culprit.pipeline(["GET", key], c)}[way]
    thread = threading.Thread(target=sender, args=script)
    thread.start()
    for _ in range(100_000):
        reader.must("GET", key)
        if not thread.is_alive():
            break
    thread.join()
    listed = slowest(gate, key, ("EVAL", address_of(culprit)))
    expect(("EVAL", address_of(culprit)) in listed, f"the slowest: {listed}")
    logged = str(cell.home.master.direct.must("SLOWLOG", "GET", 128))
    expect(("GET", address_of(reader)) not in listed or "'GET'" in logged, f"a read is blamed: {listed}")
    expect("secret-value" not in gate.admin("GET", "/"), "a value is shown")


@promise(CALM, [RESP2], without=[topology.name for topology in TOPOLOGIES if not topology.logins])
def test_planned_failover_names_the_login_that_it_lacks(cell):
    command = [cell.scene.program, "failover", "--admin", f"{HOST}:{cell.own_gate().admin_port}"]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    expect(result.returncode != 0 and "set redis.watch_password" in result.stdout + result.stderr, f"the command: {result}")


@promise(CALM, [RESP2])
def test_slow_part_of_a_transaction_in_steps_is_named(cell):
    gate, key = cell.own_gate(), cell.key()
    client = cell.connect(gate)
    for command in (["MULTI"], ["EVAL", BUSY, 1, key], ["EXEC"]):
        client.must(*command)
    listed = slowest(gate, key, ("EVAL", address_of(client)))
    expect(("EVAL", address_of(client)) in listed, f"the slowest: {listed}")


@promise(CALM)
def test_largest_reply_is_named_as_text(cell):
    gate, key = cell.own_gate(), cell.key("<b>\x1b")
    client = cell.connect(gate)
    client.must("SET", key, "x" * 300_000)
    client.must("GET", key)
    first = report(gate, "largest_replies")[0]
    expect_equal([first["command"], first["key"], first["bytes"] // 1000, first["client"]], ["GET", key, 300, address_of(client)], "the entry")
    expect("<b>" not in gate.admin("GET", "/") and "\x1b" not in gate.admin("GET", "/status?format=text"), "the key is not escaped")


@promise(CALM, [RESP2, HTTP], keys=["masked", "hidden"])
def test_secret_part_of_a_key_is_shown_nowhere(cell, keys):
    # Answers from the cache are not sampled.
    gate = cell.own_gate({"admin.hide_keys": keys == "hidden", "log.access": 100, "cache.keys": None})
    key = cell.layout.client_prefix(cell.home) + "cart:QmxTpLwZkRv_bNcYsHdFgJaE"
    client = cell.connect(gate)
    client.must("SET", key, "x" * 2000)
    client.must("EVAL", BUSY, 1, key)
    wait_until(lambda: client.pipeline(*[["GET", key]] * 200) and report(gate, "hot_keys"), "the key is hot")
    assert report(gate, "largest_replies") and eventually(lambda: report(gate, "slowest"))
    with contextlib.closing(RESPClient(gate.admin_port)) as console:
        texts = [console.must("MASTERGATE", "SLOWLOG")] + [gate.admin("GET", path) for path in ("/", "/?format=json", "/status?format=text")]
    expect(all(("(hidden)" if keys == "hidden" else "cart:QmxT") in text for text in texts), "the key's row is missing somewhere")
    expect(("cart:" if keys == "hidden" else "QmxTp") not in "".join([*texts, gate.log()]), "the secret is shown")


@promise(CRASH, [RESP2], log=["read", "unread"])
def test_slow_command_outlives_its_master(cell, log):
    gate, key = cell.own_gate(), cell.key()
    client = cell.connect(gate)
    client.must("EVAL", BUSY, 1, key)
    entry = ("EVAL", address_of(client))
    assert log == "unread" or entry in slowest(gate, key, entry)
    yield Moment.REPLACED
    client.must("GET", key)
    expect(entry in slowest(gate, key, entry), "the command is forgotten")


@promise(CALM, [RESP2])
def test_password_in_place_of_a_command_is_not_shown(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)
    for _ in range(5):
        client.call("hunter2")
    expect("hunter2" not in gate.admin("GET", "/?format=json").lower(), "it is shown")


@promise(CALM, RESP)
def test_commands_after_a_pause_count_no_more_than_others(cell):
    gate, keys = cell.own_gate(), [cell.key("first"), cell.key("second")]
    client = cell.connect(gate)
    for _ in range(1000):
        client.pipeline(["GET", keys[0]], ["SET", keys[0], 1], ["GET", keys[1]], ["SET", keys[1], 1])
    shares = {entry["command"]: entry["percent"] for entry in report(gate, "command_shares")}
    expect(30 <= shares["GET"] <= 70 and 30 <= shares["SET"] <= 70, f"the shares: {shares}")


@promise(CALM, [HTTP], version=["--http1.1", "--http2-prior-knowledge"])
def test_errors_count_for_the_user_of_a_request_with_a_body(cell, version):
    gate = cell.own_gate({"http.user": "web", "http.password": "secret"})
    cell.home.master.direct.must("SET", cell.key(), 1)
    # With Expect, the body comes after the head has been read.
    options = ["-sS", "--noproxy", "*", version, "-u", "web:secret", "-H", "Expect: 100-continue", "-H", "Content-Type: application/json"]
    command = ["curl", *options, "-d", json.dumps(["LPUSH", cell.key(), "x"]), f"http://{HOST}:{gate.http_port}/"]
    assert "WRONGTYPE" in subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stdout
    users = eventually(lambda: [(user["user"], user["commands"], user["errors"]) for user in report(gate, "noisy_users")])
    expect_equal([users, report(gate, "error_kinds")], [[("web", 1, 1)], [{"kind": "WRONGTYPE", "count": 1}]], "the users and the kinds of error")


@promise(CONFIRMED, [RESP2])
def test_each_server_is_listed_with_its_load(cell):
    gate = cell.own_gate()
    wait_until(lambda: any(node["address"] == cell.home.master.address and node["memory_bytes"] for node in report(gate, "nodes")), "it answers")
    expect(shown_everywhere(gate, "NODES", cell.home.master.address), "the master is missing somewhere")
    if cell.layout.has_shards:
        replica = cell.home.replicas[0].address
        expect(eventually(lambda: any(n["address"] == replica and n["lag_bytes"] is not None for n in report(gate, "nodes"))), "no lag is shown")


@promise(CALM)
def test_write_of_unknown_outcome_is_logged_with_its_client(cell):
    gate, key = cell.relayed_gate(), cell.key()
    client = cell.connect(gate)
    client.must("SET", key, 1)
    with cell.lost_replies(until=lambda: cell.stored(key) != "1"):
        client.send("MSET", key, "secret-value", cell.key("other"), 1)
    assert verdict(client.receive()) == "UNKNOWN"
    failed = [(e["command"], e["key"], e["outcome"], e["client"]) for e in report(gate, "incidents") if e["outcome"] != "slow"]
    expect_equal(failed, [("MSET", key, "UNKNOWN", address_of(client))], "the log")
    expect_equal(report(gate, "error_kinds"), [{"kind": "UNKNOWN", "count": 1}], "the kinds of error")


@promise(CRASH, [RESP2, HTTP])
def test_outage_is_shown_as_it_is(cell):
    gate, key = cell.own_gate({"failover.hold": "300ms", "redis.read_policy": "master"}), cell.key()
    client = cell.connect(gate)
    yield Moment.DEAD
    gate.catch_up()
    assert verdict(client.call("SET", key, "secret-value")) == "NOMASTER"
    failed = [(e["command"], e["key"], e["outcome"], e["client"]) for e in report(gate, "incidents") if e["outcome"] != "slow"]
    expect_equal(failed, [("SET", key, "NOMASTER", address_of(client))], "the log")
    expect(shown_everywhere(gate, "SLOWLOG", "NOMASTER"), "it is missing somewhere")
    expect(eventually(lambda: '<header class="unavailable">' in gate.admin("GET", "/")), "the page is not red")
    if cell.layout.has_shards:
        expect(eventually(lambda: "they are due to act" in gate.admin("GET", "/")), "the page does not say when a failover is due")
        expect("is in trouble" in gate.admin("GET", "/status?format=text"), "a master that is dead has stayed")
        expect("offline" not in gate.admin("GET", "/status?format=text"), "a replica that answers is offline")
    yield Moment.REPLACED
    for pool in report(gate, "masters"):
        expect(pool["master"] not in [replica["address"] for replica in pool["replicas"]], "a master is its own replica")
    if cell.layout.has_shards:
        counts = lambda: [record["refused"] for pool in report(gate, "masters") for record in pool["failovers"]]  # noqa: E731
        expect(eventually(lambda: 1 in counts()), "no failover counts the refused command")


@promise(CALM, [RESP2], where=lambda layout: layout is Routed)
def test_client_that_waits_for_one_pool_is_counted(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)

    def held():
        return int(gate.admin("GET", "/metrics").partition('mastergate_held_clients_total{pool="home"} ')[2].split()[0])

    gate.admin("PUT", "/pause?master=home")
    gate.catch_up()
    before = held()
    client.send("INCR", cell.key())
    gate.catch_up()
    gate.admin("PUT", "/resume?master=home")
    assert client.receive() == 1
    expect(held() > before, "no client has waited")


@promise(CRASH, [RESP2])
def test_client_that_waits_for_a_dead_master_is_counted(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)

    def held():
        lines = gate.admin("GET", "/metrics").splitlines()
        return sum(int(line.split()[-1]) for line in lines if line.startswith("mastergate_held_clients_total"))

    client.must("INCR", cell.key())
    before = held()
    yield Moment.DEAD
    gate.catch_up()
    client.send("INCR", cell.key())
    expect(eventually(lambda: held() > before), "no client has waited")


@promise(CRASH, [RESP2], where=lambda layout: layout.has_shards)
def test_replicas_that_are_cut_off_are_missed(cell):
    gate = cell.own_gate()
    yield Moment.UNREPLICATED
    expect(eventually(lambda: f"{cell.home.master.address} has no replica left" in report(gate, "state_text")), "the page is green")
    # A report does not wait for a server that is starved, and calls it slow.
    expect(eventually(lambda: shown_everywhere(gate, "NODES", "is not connected to its master")), "the cause is missing somewhere")


@promise(CALM, [RESP2], where=lambda layout: not layout.has_shards and not layout.has_mirror)
def test_only_master_needs_no_name(cell):
    gate = cell.own_gate()
    answers = [gate.admin("PUT", path) for path in ("/pause", "/resume")]
    expect("paused" in answers[0] and "resumed" in answers[1], f"the answers: {answers}")


@promise(CALM, [RESP2], where=lambda layout: layout is Routed)
def test_headline_names_every_pool_in_trouble(cell):
    gate = cell.own_gate({"writes.confirm": "replicas"})
    gate.admin("PUT", "/pause?master=home")
    troubles = ["home: paused", f"bare: no replica of {cell.layout.bare.master.address} is in sync"]
    expect(eventually(lambda: all(words in report(gate, "state_text") for words in troubles)), report(gate, "state_text"))


@promise(CALM, [HTTP], where=lambda layout: layout is OneServer)
def test_openapi_has_the_streams_and_formats_of_the_upstash_dialect(cell):
    gate = cell.own_gate({"http.token": "secret"})
    document = json.loads(gate.admin("GET", "/openapi.json"))
    resp2 = {document["components"]["parameters"]["responseFormat"]["name"]: "resp2"}
    streams = [(path, {}, "text/event-stream") for path in ("/monitor", "/subscribe/{channels}", "/psubscribe/{channels}")]
    for path, headers, kind in [*streams, ("/pipeline", resp2, "application/octet-stream")]:
        expect(kind in document["paths"][path]["post"]["responses"]["200"]["content"], f"{path} lacks {kind}")
        with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=60)) as connection:
            connection.request("POST", path.format(channels="news"), '[["PING"]]', headers | {"Authorization": "Bearer secret"})
            expect_equal(connection.getresponse().headers.get_content_type(), kind, path)


@contextlib.contextmanager
def relay(target):
    """Yields the port of a relay to `target`, and the bytes that it has passed there."""
    listener, seen, partners, is_over = socket.create_server((HOST, 0)), bytearray(), {}, threading.Event()

    def serve():
        while not is_over.is_set():
            for ready in select.select([listener, *partners], [], [], 0.05)[0]:
                if ready is listener:
                    near, far = listener.accept()[0], socket.create_connection((HOST, target))
                    partners.update({near: far, far: near})
                elif ready in partners:
                    with contextlib.suppress(OSError):
                        if chunk := ready.recv(65536):
                            seen.extend(chunk)
                            partners[ready].sendall(chunk)
                            continue
                    for end in (partners.pop(ready), ready):
                        partners.pop(end, None)
                        end.close()

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield listener.getsockname()[1], seen
    finally:
        is_over.set()
        thread.join()
        for end in [listener, *partners]:
            end.close()


@promise(CALM, [RESP2])
def test_master_is_reached_at_its_mapped_address(cell):
    key, master = cell.key(), cell.home.master
    with relay(master.port) as (port, seen):
        gate = cell.own_gate({"redis.address_map": [f"{master.address}={HOST}:{port}"]})
        expect_equal(cell.connect(gate).call("SET", key, "by the relay"), "OK", "SET")
        expect(b"by the relay" in seen, "the command took another way")


def leading_nowhere(cell, server):
    return {"redis.address_map": [f"{server.address}={HOST}:{cell.home.workspace.port()}"]}


@promise(CONFIRMED, [RESP2], where=lambda layout: layout.has_shards)
def test_replica_that_cannot_be_reached_is_shown_with_the_cure(cell):
    replica = cell.home.replicas[0]
    gate = cell.own_gate(leading_nowhere(cell, replica) | {"redis.read_policy": "prefer_replica"})
    expect(eventually(lambda: any(replica.address in line and "announce-ip" in line for line in gate.log().splitlines())), "it is not logged")
    if isinstance(cell.layout, Routed):
        hinted = lambda: [node["address"] for node in report(gate, "nodes") if "redis.address_map" in (node["problem"] or "")]  # noqa: E731
        expect(eventually(lambda: hinted() == [replica.address]), f"the servers with the cure: {hinted()}")


@promise(CALM, [RESP2], where=lambda layout: layout is Cluster)
def test_readiness_names_the_cure_for_a_node_that_cannot_be_reached(cell):
    master = cell.layout.bare.master
    gate = cell.own_gate(leading_nowhere(cell, master) | {"cluster": [cell.home.master.address]})
    parts = [f"no master for slots 10922-16383; {master.address}", "set redis.address_map", "announce-ip"]
    expect(eventually(lambda: all(words in gate.admin("GET", "/readyz") for words in parts)), gate.admin("GET", "/readyz"))


@promise(CALM, [HTTP], version=["--http1.1", "--http2-prior-knowledge"], path=["", "pipeline", "multi-exec"], megabytes=["3", "20"])
def test_reply_above_the_memory_limit_invites_no_retry(cell, version, path, megabytes):
    """The smaller reply fits into memory, but not as JSON."""
    gate, key = cell.own_gate({"memory.max": "8mb"}), cell.key()
    script = ["EVAL", "redis.call('INCR', KEYS[1]) return string.rep(string.char(1), ARGV[1])", 1, key, int(megabytes) << 20]
    options = ["-sSi", "--noproxy", "*", version, "-H", "Content-Type: application/json", "-d", json.dumps([script] if path else script)]
    answer = subprocess.run(
        ["curl", *options, f"http://{HOST}:{gate.http_port}/{path}"], capture_output=True, text=True, timeout=60, check=True
    ).stdout
    expect(answer.split()[1] in (["200", "502"] if path else ["502"]) and "the command was run" in answer, answer[:400])
    expect_equal(cell.connect(gate).call("GET", key), "1", "how often the script ran")


@promise(HALTED, [HTTP, RESP2])
def test_long_pause_does_not_use_up_the_hold(cell):
    """The transactions need links of their own, which the master is slow to give."""
    gate = cell.own_gate({"failover.hold": "2s", "failover.pause_hold": "20m"})
    clients = [cell.connect(gate) for _ in range(10)]
    for client in clients:
        client.must("SET", cell.key(), 0)
    gate.command("PAUSE")
    for client in clients:
        client.send_transaction(["INCR", cell.key()])
    time.sleep(2.2)
    cell.home.master.process.freeze()
    try:
        gate.command("RESUME")
        time.sleep(0.3)
    finally:
        cell.home.master.process.thaw()
    replies = [str(client.receive_transaction()) for client in clients]
    expect_equal(sorted(replies), sorted(str([count]) for count in range(1, 11)), "the replies")
