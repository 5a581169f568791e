"""The dimensions of the Redis port."""

import hashlib

from clients import RESPClient

from dimensions.trial import SINGLE, WITH_ROUTES, Command, Dimension, Trial, expect, expect_confirmations

CLIENTS = 4
# Redis's Lua allows too few levels for one reply to be worth counting.
NESTED_REPLIES = 20
NESTING_SCRIPT = "local reply = 1 for level = 1, tonumber(ARGV[1]) do reply = {reply} end return reply"


def ask(trial: Trial, command: Command, wanted: object) -> None:
    client = trial.resp()
    with trial.measured():
        expect(client.call(*command), wanted)


@Dimension(5000, WITH_ROUTES, single_size=20_000)
def del_arguments(trial: Trial) -> None:
    keys = trial.names()
    trial.store(["SET", keys[0], "value"])
    ask(trial, ["DEL", *keys], 1)


@Dimension(5000, WITH_ROUTES, single_size=20_000)
def mget_arguments(trial: Trial) -> None:
    keys = trial.names()
    trial.store(["SET", keys[-1], "value"])
    ask(trial, ["MGET", *keys], [None] * (trial.size - 1) + ["value"])


@Dimension(1_000_000, may_be_flat=True)
def key_length(trial: Trial) -> None:
    key = "k" * trial.size
    trial.store(["SET", key, "value"])
    ask(trial, ["GET", key], "value")


@Dimension(300)
def reply_nesting(trial: Trial) -> None:
    client = trial.resp()
    # As text, because Python's lists cannot be compared at this depth.
    wanted = "*1\r\n" * trial.size + ":1"
    with trial.measured():
        for _ in range(NESTED_REPLIES):
            client.send("EVAL", NESTING_SCRIPT, 0, trial.size)
            expect(client.take(len(wanted)), wanted)


@Dimension(2000, WITH_ROUTES)
def transaction(trial: Trial) -> None:
    client = trial.resp()
    with trial.measured():
        expect(client.transaction(*(["INCR", key] for key in trial.home_names())), [1] * trial.size)


@Dimension(500)
def watched_keys(trial: Trial) -> None:
    client = trial.resp()
    keys = trial.home_names()
    with trial.measured():
        expect(client.pipeline(*(["WATCH", key] for key in keys)), ["OK"] * trial.size)
        expect(client.transaction(["INCR", keys[0]]), [1])


def resp3(trial: Trial) -> RESPClient:
    client = trial.resp()
    client.must("HELLO", 3)
    return client


@Dimension(500, single_size=1500)
def tracked_keys(trial: Trial) -> None:
    client = resp3(trial)
    client.must("CLIENT", "TRACKING", "ON")
    keys = trial.names()
    with trial.measured():
        expect(client.pipeline(*(["GET", key] for key in keys)), [None] * trial.size)
        trial.store(*(["SET", key, "value"] for key in keys))
        expect(sorted((client.message() for _ in keys), key=str), [["invalidate", [key]] for key in keys])


@Dimension(50)
def tracking_prefixes(trial: Trial) -> None:
    client = resp3(trial)
    prefixes = trial.names()
    with trial.measured():
        expect(client.pipeline(*(["CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", prefix] for prefix in prefixes)), ["OK"] * trial.size)
        trial.store(["SET", prefixes[-1], "value"])
        expect(client.message(), ["invalidate", [prefixes[-1]]])


def subscribe(trial: Trial, kind: str, groups: list[list[str]]) -> None:
    """Each group of names is one command."""
    client = trial.resp()
    names = [name for group in groups for name in group]
    with trial.measured():
        for command in (f"{kind}subscribe", f"{kind}unsubscribe"):
            client.send_all([command, *group] for group in groups)
            expect_confirmations(client, command, names)


@Dimension(200, WITH_ROUTES, single_size=500)
def channels_at_once(trial: Trial) -> None:
    subscribe(trial, "", [trial.names()])


@Dimension(80, WITH_ROUTES, single_size=200)
def channels_one_by_one(trial: Trial) -> None:
    subscribe(trial, "", [[name] for name in trial.names()])


@Dimension(80, single_size=200)
def patterns_one_by_one(trial: Trial) -> None:
    subscribe(trial, "p", [[f"{name}*"] for name in trial.names()])


def load_scripts(trial: Trial, client: RESPClient) -> list[str]:
    """Returns their digests. Each script returns its number, and is new to the process."""
    scripts = [f"return {number} -- {trial.size:07}" for number in range(trial.size)]
    digests = [hashlib.sha1(script.encode()).hexdigest() for script in scripts]
    expect(client.pipeline(*(["SCRIPT", "LOAD", script] for script in scripts)), digests)
    return digests


@Dimension(200, leaves_traces=True)
def scripts(trial: Trial) -> None:
    client = trial.resp()
    with trial.measured():
        digests = load_scripts(trial, client)
        expect(client.pipeline(*(["EVALSHA", digest, 0] for digest in digests)), list(range(trial.size)))


@Dimension(1000, single_size=20_000)
def sunion_keys(trial: Trial) -> None:
    keys = trial.names()
    trial.store(*(["SADD", key, key] for key in keys[::10]))
    client = trial.resp()
    with trial.measured():
        expect(sorted(client.must("SUNION", *keys)), keys[::10])


@Dimension(1000, single_size=20_000)
def pfcount_keys(trial: Trial) -> None:
    keys = trial.names()
    trial.store(*(["PFADD", key, "same"] for key in keys[::10]))
    ask(trial, ["PFCOUNT", *keys], 1)


@Dimension(500)
def xread_keys(trial: Trial) -> None:
    keys = trial.names()
    trial.store(*(["XADD", key, "1-1", "field", "value"] for key in keys))
    ask(trial, ["XREAD", "STREAMS", *keys, *["0"] * trial.size], [[key, [["1-1", ["field", "value"]]]] for key in keys])


@Dimension(5000, single_size=20_000)
def blpop_keys(trial: Trial) -> None:
    keys = trial.home_names()
    trial.store(["RPUSH", keys[-1], "job"])
    ask(trial, ["BLPOP", *keys, 0], [keys[-1], "job"])


@Dimension(1500, WITH_ROUTES)
def cold_pipelines(trial: Trial) -> None:
    """The pipeline is each client's first word, so it arrives while the client's links are being opened."""
    clients = [trial.resp() for _ in range(CLIENTS)]
    commands = [["SET", key, "value"] for key in trial.names()]
    with trial.measured():
        for client in clients:
            client.send_all(commands)
        for client in clients:
            expect([client.receive() for _ in commands], ["OK"] * trial.size)


@Dimension(2000, WITH_ROUTES)
def commands_for_all_masters(trial: Trial) -> None:
    """Both sizes exceed the 1,024 commands that may wait, because each command costs a little more behind a full queue."""
    key = trial.home_names()[0]
    trial.layout.home.master.direct.must("SET", key, "value")
    client = trial.resp()
    with trial.measured():
        expect(client.pipeline(*[["KEYS", key], ["EXISTS", key]] * trial.size), [[key], 1] * trial.size)


@Dimension(2000)
def dbsize_and_randomkey(trial: Trial) -> None:
    trial.store(["SET", "key", "value"])
    client = trial.resp()
    with trial.measured():
        expect(client.pipeline(*[["DBSIZE"], ["RANDOMKEY"]] * trial.size), [1, "key"] * trial.size)


@Dimension(25, leaves_traces=True)
def users(trial: Trial) -> None:
    names = [f"user-{trial.size:07}-{number:07}" for number in range(trial.size)]
    trial.store(*(["ACL", "SETUSER", name, "on", ">secret", "~*", "+@all"] for name in names))
    with trial.measured():
        for name in names:
            expect(trial.resp().pipeline(["AUTH", name, "secret"], ["GET", "key"], ["ACL", "WHOAMI"]), ["OK", None, name])


@Dimension(25, (SINGLE,), leaves_traces=True)
def databases(trial: Trial) -> None:
    with trial.measured():
        # No size finds the links of a smaller one.
        for database in range(trial.size, 2 * trial.size):
            expect(trial.resp().pipeline(["SELECT", database], ["INCR", "key"]), ["OK", 1])
