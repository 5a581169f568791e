"""The dimensions of a failover: what must be held, repeated or restored at the new master."""

from clients import Error, NoReply, RESPClient
from processes import wait_until

from dimensions.commands import load_scripts
from dimensions.trial import CLUSTER, Dimension, Trial, expect, expect_confirmations

CLIENTS = 50


def fail_over(trial: Trial) -> None:
    """The home master and its replica change roles. Returns when Mastergate has noticed."""
    shard = trial.layout.home
    shard.settle()
    former = shard.master
    logged = len(trial.gate.log())
    if trial.topology == CLUSTER:
        shard.hand_over(by_vote=False)
    else:
        former.direct.must("FAILOVER")
        wait_until(lambda: former.follows(shard.replicas[0]), "the replica has taken over")
        shard.master, shard.replicas[0] = shard.replicas[0], former
    wait_until(lambda: shard.master.address in trial.gate.log()[logged:], "Mastergate names the new master")


def command_gate(trial: Trial, word: str) -> None:
    reply = trial.gate.command(word)
    assert not isinstance(reply, Error | NoReply), f"{word} has failed: {reply}"


def hold_through_failover(trial: Trial, clients: list[RESPClient], depth: int) -> None:
    key = trial.home_names()[0]
    with trial.measured():
        command_gate(trial, "PAUSE")
        for client in clients:
            client.send_all([["INCR", key]] * depth)
        fail_over(trial)
        # Otherwise the new master's link would be ready in time for few clients, but not for many, whose requests are still being read.
        trial.gate.catch_up()
        command_gate(trial, "RESUME")
        counts = {client.receive() for client in clients for _ in range(depth)}
        expect(counts, set(range(1, len(clients) * depth + 1)))


@Dimension(200, depends_on_timing=True)
def failover_held_clients(trial: Trial) -> None:
    clients = [trial.resp() for _ in range(trial.size)]
    expect({client.call("PING") for client in clients}, {"PONG"})
    hold_through_failover(trial, clients, 1)


@Dimension(4000, depends_on_timing=True)
def failover_held_pipeline(trial: Trial) -> None:
    hold_through_failover(trial, [trial.resp()], trial.size)


def restore_subscriptions(trial: Trial, groups: list[list[str]]) -> None:
    """Each group of channels has a client. Those of a cluster are shard channels, because others need not be at the master that goes."""
    kind = "s" if trial.topology == CLUSTER else ""
    clients = [trial.resp() for _ in groups]
    for client, names in zip(clients, groups, strict=True):
        client.send(f"{kind}subscribe", *names)
        expect_confirmations(client, f"{kind}subscribe", names)
    listing = "SHARDCHANNELS" if kind else "CHANNELS"
    with trial.measured():
        fail_over(trial)
        if kind:
            # A replica serves shard channels too, so the subscribers could stay there.
            trial.layout.home.replicas[0].direct.must("CLIENT", "KILL", "TYPE", "pubsub")
        direct = trial.layout.home.master.direct
        wait_until(lambda: len(direct.must("PUBSUB", listing, f"{trial.layout.home.prefix}*")) == trial.size, "the subscriptions are restored")
        direct.pipeline(*([f"{kind}publish", names[-1], "news"] for names in groups))
        for client, names in zip(clients, groups, strict=True):
            expect(client.message(), [f"{kind}message", names[-1], "news"])


@Dimension(300, single_size=1000, depends_on_timing=True)
def failover_subscriptions(trial: Trial) -> None:
    restore_subscriptions(trial, [trial.home_names()])


@Dimension(CLIENTS, leaves_traces=True, depends_on_timing=True)
def failover_subscribers(trial: Trial) -> None:
    restore_subscriptions(trial, [[name] for name in trial.home_names()])


@Dimension(CLIENTS, leaves_traces=True, depends_on_timing=True)
def failover_blocked_clients(trial: Trial) -> None:
    key = trial.home_names()[0]

    def await_blocked() -> None:
        wait_until(lambda: int(trial.layout.home.master.info("clients")["blocked_clients"]) == trial.size, "all clients are blocked")

    clients = [trial.resp() for _ in range(trial.size)]
    for client in clients:
        client.send("BLPOP", key, 0)
    await_blocked()
    with trial.measured():
        fail_over(trial)
        await_blocked()
        trial.layout.home.master.direct.must("RPUSH", key, *["job"] * trial.size)
        expect([client.receive() for client in clients], [[key, "job"]] * trial.size)


@Dimension(500, leaves_traces=True, depends_on_timing=True)
def failover_scripts(trial: Trial) -> None:
    client = trial.resp()
    # Mastergate would otherwise load those of the smaller sizes too.
    client.must("SCRIPT", "FLUSH")
    digests = load_scripts(trial, client)
    key = trial.home_names()[0]
    trial.layout.home.settle()
    trial.layout.home.replicas[0].direct.must("SCRIPT", "FLUSH")
    with trial.measured():
        fail_over(trial)
        expect(client.call("INCR", key), 1)
        expect(client.pipeline(*(["EVALSHA", digest, 1, key] for digest in digests)), list(range(trial.size)))
