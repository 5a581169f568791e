"""The dimensions of the settings. Each row reads N items by a reload, and then uses each of them once, or the last one N times.

So a search through all items for each request shows as quadratic.
"""

import base64
import json
import time
from pathlib import Path
from typing import Any

from processes import HOST, Workspace, wait_until
from servers import Sentinel

from dimensions.trial import SINGLE, Dimension, Trial, expect
from dimensions.web_requests import fetch

# A list in the settings may have 1,024.
ITEMS = 100
# The period of the checkups, so that each size has as many of them.
IDLE_SECONDS = 10
NO_SERVERS = {"upstream": None, "cluster": None}


def secrets(trial: Trial) -> list[str]:
    return [f"secret-of-some-length-{number:07}" for number in range(trial.size)]


def basic(login: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}


def read_with(trial: Trial, settings: dict[str, Any], requests: list[dict[str, str]], refused: tuple[str, dict[str, str], int] | None = None) -> None:
    """Each request is given by its header fields. The refusal shows that the settings are in force."""
    trial.store(["SET", "key", "value"])
    with trial.measured():
        trial.reload(settings)
        client = trial.http()
        for fields in requests:
            expect(fetch(client, "/GET/key.txt", fields=fields), b"value")
        if refused:
            fetch(client, refused[0], fields=refused[1], status=refused[2])


def write_file(trial: Trial, name: str, text: str) -> str:
    file: Path = trial.gate.file.with_name(f"{trial.size}-{name}")
    file.touch(0o600)
    file.write_text(text)
    return str(file)


def pool_of(trial: Trial) -> dict[str, Any]:
    return {"servers" if trial.topology == SINGLE else "cluster": [master.address for master in trial.masters]}


@Dimension(200, counts_main_thread=True)
def tokens(trial: Trial) -> None:
    names = secrets(trial)
    file = write_file(trial, "tokens.json", json.dumps(dict.fromkeys(names, "+get ~key")))
    trial.store(["SET", "key", "value"])
    with trial.measured():
        trial.reload({"http.tokens": file})
        client = trial.http()
        for name in names:
            expect(json.loads(fetch(client, "/GET/key", fields={"Authorization": f"Bearer {name}"})), {"result": "value"})
        client.headers = {"Authorization": f"Bearer {names[-1]}"}
        expect(client.pipeline(*[["GET", "key"]] * trial.size), ["value"] * trial.size)
        fetch(client, "/GET/key", fields={"Authorization": "Bearer unknown"}, status=401)


@Dimension(ITEMS, counts_main_thread=True)
def login_rules(trial: Trial) -> None:
    logins = [f"user{number:07}:{secret}" for number, secret in enumerate(secrets(trial))]
    settings = {"http.acl": [f"auth={login} +get ~key" for login in logins], "http.acl_default": "deny"}
    read_with(trial, settings, [basic(login) for login in logins], ("/GET/other", basic(logins[0]), 403))


def networks(trial: Trial) -> list[str]:
    """The last one is the clients'. No two are neighbours, so they cannot be merged."""
    return [f"10.{number // 100}.{2 * (number % 100)}.0/24" for number in range(trial.size - 1)] + [f"{HOST}/32"]


@Dimension(ITEMS, (SINGLE,), counts_main_thread=True)
def address_rules(trial: Trial) -> None:
    settings = {"http.acl": [f"ip={network} +get ~key" for network in networks(trial)], "http.acl_default": "deny"}
    read_with(trial, settings, [{}] * trial.size, ("/GET/other", {}, 403))


@Dimension(ITEMS, (SINGLE,), counts_main_thread=True)
def allowlist(trial: Trial) -> None:
    with trial.measured():
        trial.reload({"client.allow": networks(trial)})
        for _ in range(trial.size):
            expect(trial.resp().call("PING"), "PONG")


@Dimension(ITEMS, (SINGLE,), counts_main_thread=True)
def passwords(trial: Trial) -> None:
    words = secrets(trial)
    with trial.measured():
        trial.reload({"client.password": "the-first-secret-of-all", "client.passwords": words})
        client = trial.resp()
        expect(client.pipeline(*(["AUTH", word] for word in words)), ["OK"] * trial.size)


@Dimension(ITEMS, counts_main_thread=True)
def cached_keys(trial: Trial) -> None:
    keys = trial.names()
    trial.store(*(["SET", key, "value"] for key in keys))
    client = trial.resp()

    def reads_at_servers() -> int:
        return sum(master.calls().get("get", 0) for master in trial.masters)

    def is_cached(key: str) -> bool:
        before = reads_at_servers()
        expect(client.call("GET", key), "value")
        return reads_at_servers() == before

    with trial.measured():
        trial.reload({"cache.keys": [f"{key}*" for key in keys]})
        wait_until(lambda: is_cached(keys[-1]), "the cache answers")
        for key in keys:
            expect([client.call("GET", key), client.call("GET", key)], ["value"] * 2)


@Dimension(ITEMS, counts_main_thread=True, leaves_traces=True)
def routes(trial: Trial) -> None:
    prefixes = trial.names()
    entries = [{"prefix": prefix, "remove_prefix": True, "pool": "main"} for prefix in prefixes]
    with trial.measured():
        trial.reload(NO_SERVERS | {"pools": {"main": pool_of(trial)}, "routes": entries})
        expect(trial.resp().pipeline(*(["INCR", f"{prefix}key"] for prefix in prefixes)), list(range(1, trial.size + 1)))


def host_names(trial: Trial) -> list[str]:
    return [f"name{number:07}" for number in range(trial.size)]


@Dimension(30, counts_main_thread=True, leaves_traces=True)
def services(trial: Trial) -> None:
    names = host_names(trial)
    settings = {"pools": {"main": pool_of(trial)}, "services": {name: {"routes": [{"pool": "main"}]} for name in names}}
    read_with(trial, NO_SERVERS | settings, [{"Host": name} for name in names])


# The watching of a cluster cannot be slowed, and would be most of the count.
@Dimension(3, (SINGLE,), counts_main_thread=True, leaves_traces=True)
def pools(trial: Trial) -> None:
    names = host_names(trial)
    # The watching of each pool would grow with the time as well as with their number.
    settings = {"pools": {name: pool_of(trial) | {"probe_interval": "10s"} for name in names}}
    read_with(trial, NO_SERVERS | settings, [{"Host": name} for name in names])


@Dimension(10, (SINGLE,), counts_main_thread=True, leaves_traces=True)
def kubernetes_documents(trial: Trial) -> None:
    names = host_names(trial)
    pool = pool_of(trial) | {"hosts": ["main.shop.svc.cluster.local"]}
    documents = [
        {
            "apiVersion": "redis.aeraki.io/v1alpha1",
            "kind": "RedisService",
            "metadata": {"name": name, "namespace": "shop"},
            "spec": {"host": [f"{name}.shop.svc.cluster.local"], "redis": [{"route": {"host": "main"}}]},
        }
        for name in names
    ]
    file = write_file(trial, "documents.yaml", "\n---\n".join(map(json.dumps, documents)))
    read_with(trial, NO_SERVERS | {"pools": {"main": pool}, "rules": file}, [{"Host": name} for name in names])


@Dimension(2, (SINGLE,), counts_main_thread=True, leaves_traces=True)
def idle_sentinel_masters(trial: Trial) -> None:
    """Here the watching is the work, for a fixed time. All names stand for one server."""
    first, *others = names = host_names(trial)
    master = trial.masters[0]
    workspace = Workspace(trial.layout.home.workspace.subfolder(f"sentinel-{time.monotonic_ns()}"), trial.layout.home.workspace.ports)
    trial.callback(workspace.close)
    sentinel = Sentinel(workspace, first, master, [])
    sentinel.configuration += [f"sentinel monitor {name} {HOST} {master.port} 1" for name in others]
    sentinel.start()
    sentinel.connect().close()
    trial.reload(NO_SERVERS | {"sentinel.addresses": [sentinel.address], "sentinel.master_names": names})
    client = trial.http()
    for name in names:
        expect(fetch(client, "/EXISTS/key.txt", fields={"Host": name}), b"0")
    with trial.measured():
        time.sleep(IDLE_SECONDS)
