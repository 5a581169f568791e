"""Observes what users and their scripts rely on in a program, and compares it with a record.

A surface is {part: {name: value}}, all of it text. What a running program shows depends on what is behind it, so it is observed in several
scenes, and the names of metrics and status fields begin with their scene.
"""

import json
import re
import subprocess
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab import ENVIRONMENT, PATIENCE, Gate, Lab, Unsupported, ask, connect, request, wait
from records import Change

Surface = dict[str, dict[str, str]]

# Those that the admin port does not name in its answer to an unknown path are known from here alone.
PAGES = ["/", "/?format=json", "/?part=body", "/events", "/status?format=text"]
# The values of these labels differ from run to run, or from release to release.
OPEN_LABELS = {"addr", "node", "replica", "version", "libevent"}
JSON_TYPES = {dict: "object", list: "list", str: "text", bool: "boolean", int: "number", float: "number", type(None): "null"}


def changes(recorded: Surface, now: Surface) -> list[Change]:
    """Returns what is gone or different. What is new is no change."""
    found = []
    for part, items in sorted(recorded.items()):
        for name, before in sorted(items.items()):
            after = now.get(part, {}).get(name)
            # A field that was only seen as null has no known type.
            if after != before and not (part == "status fields" and before == "null" and after is not None):
                found.append(Change(part, name, before, after))
    return found


def observe(program: Path) -> Surface:
    def play(scene: Callable[[Lab], Surface]) -> Surface:
        with Lab(program) as lab:
            try:
                return merge(_without_late_findings(scene(lab)), {"scenes": {scene.__name__: "runs"}})
            except Unsupported as refusal:
                return {"scenes": {scene.__name__: f"refused: {refusal}".replace(f"{lab.folder}/", "")}}

    with ThreadPoolExecutor(len(SCENES)) as pool:
        return merge(*pool.map(play, SCENES))


def merge(*surfaces: Surface) -> Surface:
    merged: Surface = defaultdict(dict)
    for surface in surfaces:
        for part, items in surface.items():
            for name, value in items.items():
                if value != "null" or name not in merged[part]:
                    merged[part][name] = value
    return dict(merged)


# What the program prints


def read_help(command: dict[str, Any], path: tuple[str, ...] = ()) -> Surface:
    """Reads the argument parser's own description of a command and its subcommands."""
    name = " ".join(path) or "mastergate"
    surface: Surface = {"commands": {}, "flags": {}, "repeatable flags": {}, "flag defaults": {}, "variables": {}}
    required, position = [], 0
    for argument in command.get("arguments", []):
        if argument["kind"] == "positional":
            position += 1
            spellings = [f"argument {position}"]
        else:
            spellings = [("--" if spelling["kind"] == "long" else "-") + spelling["name"] for spelling in argument["names"]]
        if not argument["isOptional"]:
            required.append(spellings[0])
        for spelling in spellings:
            surface["flags"][f"{name} {spelling}"] = argument["kind"]
            if argument["isRepeating"]:
                surface["repeatable flags"][f"{name} {spelling}"] = "yes"
            if "defaultValue" in argument:
                surface["flag defaults"][f"{name} {spelling}"] = argument["defaultValue"]
        for variable in re.findall(r"MASTERGATE_[A-Z0-9_]+", argument.get("abstract", "")):
            surface["variables"][f"{name} {variable}"] = "yes"
    surface["commands"][name] = f"requires {', '.join(required) or 'nothing'}"
    if "defaultSubcommand" in command:
        surface["commands"][f"{name} without a command"] = command["defaultSubcommand"]
    return merge(surface, *(read_help(inner, (*path, inner["commandName"])) for inner in command.get("subcommands", [])))


def read_settings(reference: str) -> Surface:
    rows = re.findall(r"^\| `([^`]+)` \| (?:`([^`]*)`)? *\|(.*)$", reference, re.M)
    return {
        "settings": {key: default for key, default, _ in rows},
        "reloadable settings": {key: "yes" for key, _, meaning in rows if "↻" in meaning},
    }


def read_metrics(scene: str, page: str) -> Surface:
    types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", page, re.M))
    labels: dict[str, set[str]] = defaultdict(set)
    values = {}
    for sample, pairs in re.findall(r"^(\w+)(?:\{(.*)\})? \S+$", page, re.M):
        name = sample if sample in types else re.sub("_(bucket|sum|count)$", "", sample)
        found = re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', pairs)
        labels[name].update(label for label, _ in found)
        values.update({f"{scene}: {name} {label}={value}": "yes" for label, value in found if label not in OPEN_LABELS})
    # A type without a sample is nothing that a query could find.
    metrics = {f"{scene}: {name}": f"{types.get(name, 'untyped')} {{{','.join(sorted(names))}}}" for name, names in labels.items()}
    return {"metrics": metrics, "label values": values}


def read_status(name: str, document: object) -> Surface:
    def fields(path: str, value: object) -> Iterator[tuple[str, str]]:
        yield path, JSON_TYPES[type(value)]
        if isinstance(value, dict):
            for key, inner in value.items():
                yield from fields(f"{path}.{key}", inner)
        elif isinstance(value, list):
            for inner in value:
                yield from fields(f"{path}[]", inner)

    return merge(*({"status fields": {f"{name} {path or '.'}": kind}} for path, kind in fields("", document)))


def look(scene: str, gate: Gate) -> Surface:
    pages = (read_status(f"{scene}: {page}", gate.status(page)) for page in ("/status", "/?format=json"))
    return merge(read_metrics(scene, gate.metrics()), *pages)


def routes(gate: Gate, method: str, paths: list[str]) -> Surface:
    responses = {path: request(gate.admin, path, method) for path in paths}
    found = {f"{method} {path}": f"{response.status} {response.media_type}" for path, response in responses.items() if response.status != 404}
    return {"admin routes": found}


def wait_for_metric(gate: Gate, name: str) -> None:
    wait(f"the metric {name}", lambda: f"\n{name}{{" in gate.metrics())


def crash_while_blocked(lab: Lab, gate: Gate, server: int) -> str:
    """Kills the server, and returns what a client in BLPOP gets."""
    with connect(gate.resp) as client:
        client.sendall(b"BLPOP queue 0\r\n")
        wait("the client to block", lambda: "blocked_clients:1" in ask(server, "INFO clients"))
        lab.servers[server].kill()
        return client.recv(1000).decode().partition(" ")[0] or "closed"


# The scenes. Each waits for the state that it observes, so that a slow machine sees the same as a fast one.


def command_line(lab: Lab) -> Surface:
    def run(*words: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([lab.program, *words], capture_output=True, text=True, env=ENVIRONMENT, timeout=PATIENCE)

    # The program takes this flag before the parser sees it.
    own = {"mastergate --help-all": "flag"} if run("--help-all").returncode == 0 else {}
    described = json.loads(run("--experimental-dump-help").stdout)["command"]
    return merge(read_help(described), read_settings(run("config-reference").stdout), {"flags": own})


def sentinels(lab: Lab) -> Surface:
    master = lab.redis()
    lab.replica(master)
    sentinel = lab.sentinel(mymaster=master)
    wait("the sentinel to know the replica", lambda: "master-link-status\r\n$2\r\nok" in ask(sentinel, "SENTINEL REPLICAS mymaster"))
    gate = lab.mastergate({"sentinel": {"addresses": [f"127.0.0.1:{sentinel}"]}})
    wait_for_metric(gate, "mastergate_replica_lag_bytes")
    before = look("sentinels", gate)
    # Under load it can be refused because the replica lags.
    wait("PUT /failover", lambda: request(gate.admin, "/failover", "PUT").status == 200 or gate.status()["masters"][0]["epoch"])
    wait_for_metric(gate, "mastergate_last_failover_timestamp_seconds")
    wait("an event of the sentinel", lambda: gate.status()["masters"][0]["sentinels"][0]["last_event"])
    # A refused reload is a problem for the status to list.
    with gate.configuration.open("a") as file:
        file.write("no_such_key: 1\n")
    request(gate.admin, "/reload", "PUT")
    return _without_history(merge(before, look("sentinels", gate)), "problems", "failovers")


def two_masters(lab: Lab) -> Surface:
    first, second = lab.redis(), lab.redis()
    sentinel = lab.sentinel(first=first, second=second)
    gate = lab.mastergate({"sentinel": {"addresses": [f"127.0.0.1:{sentinel}"], "master_names": ["first", "second"]}})
    wait("both masters", lambda: all(master["answering"] for master in gate.status()["masters"]))
    metrics = read_metrics("two_masters", gate.metrics())
    return merge(metrics, {"answers": {"BLPOP when the sentinels' master dies": crash_while_blocked(lab, gate, first)}})


def one_server(lab: Lab) -> Surface:
    certificate, key = lab.folder / "tls.crt", lab.folder / "tls.key"
    options = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost"]
    subprocess.run(["openssl", "req", "-x509", *options, "-keyout", key, "-out", certificate], check=True, capture_output=True, timeout=PATIENCE)
    tls = {"tls_address": f"127.0.0.1:{lab.port()}", "tls_cert": str(certificate), "tls_key": str(key)}
    server = lab.redis()
    gate = lab.mastergate({"upstream": f"127.0.0.1:{server}", "listen": tls})

    ask(gate.resp, "SET a 1")
    answers = {"GET /ECHO/a+b": request(gate.http, "/ECHO/a+b").text}

    def has_latency() -> bool:
        ask(gate.resp, *["GET a"] * 50)
        return any(step["latency_us"] is not None for step in gate.status()["traffic"])

    wait("a step of traffic with a latency", has_latency)
    seen = _without_history(look("one_server", gate), "traffic")
    paths = request(gate.admin, "/openapi.json").text
    gateway = {f"{method.upper()} {path}": "yes" for path, item in json.loads(paths)["paths"].items() for method in item if method != "parameters"}
    console = re.findall(r"[A-Z]{4,}", " ".join(re.findall(r"^\+MASTERGATE ([^:\n]*)", _console_help(gate), re.M)))
    named = re.findall(r"(?<= )/\S*", request(gate.admin, "/no-such-page").text)
    # A GET of a command is answered with 405, which shows that it exists without carrying it out.
    commands = ["/drain", "/failover", "/faults", "/log_level", "/pause", "/reload", "/resume", "/upgrade"]
    return merge(
        seen,
        {"answers": answers, "gateway routes": gateway, "admin console": dict.fromkeys(console, "yes")},
        routes(gate, "GET", PAGES + named + commands),
        routes(gate, "PUT", ["/log_level?level=info", "/pause", "/resume", "/reload"]),
        {"answers": {"BLPOP when a single server dies": crash_while_blocked(lab, gate, server)}},
        routes(gate, "PUT", ["/drain"]),
    )


def no_master(lab: Lab) -> Surface:
    gate = lab.mastergate({"sentinel": {"addresses": [f"127.0.0.1:{lab.port()}"]}}, is_ready=False)
    probes = {f"GET {path} without a master": str(request(gate.admin, path).status) for path in ("/livez", "/readyz", "/healthz")}
    return merge(_without_history(read_status("no_master: /status", gate.status("/status"))), {"admin routes": probes})


def cache(lab: Lab) -> Surface:
    gate = lab.mastergate({"upstream": f"127.0.0.1:{lab.redis()}", "cache": {"keys": ["hot"]}})
    ask(gate.resp, "SET hot 1", "GET hot")
    return read_metrics("cache", gate.metrics())


def replica_reads(lab: Lab) -> Surface:
    master = lab.redis()
    gate = lab.mastergate({"upstream": [f"127.0.0.1:{master}", f"127.0.0.1:{lab.replica(master)}"], "redis": {"read_policy": "replica"}})
    wait("a read at the replica", lambda: ask(gate.resp, "GET a") and re.search(r"^mastergate_replica_reads_total\S+ [1-9]", gate.metrics(), re.M))
    return read_metrics("replica_reads", gate.metrics())


def confirmed_writes(lab: Lab) -> Surface:
    master = lab.redis()
    lab.replica(master)
    gate = lab.mastergate({"upstream": f"127.0.0.1:{master}", "writes": {"confirm": "replicas"}})
    wait("a replica in step", lambda: re.search(r"^mastergate_replicas_in_step\S* 1", gate.metrics(), re.M))
    return read_metrics("confirmed_writes", gate.metrics())


def routes_and_mirror(lab: Lab) -> Surface:
    gate = lab.mastergate(
        {
            "pools": {name: {"servers": [f"127.0.0.1:{lab.redis()}"]} for name in ("a", "b")},
            "routes": [{"prefix": "b:", "pool": "b"}, {"pool": "a", "mirrors": [{"pool": "b", "compare": True}]}],
            "faults": [{"type": "error", "commands": ["ECHO"]}],
        }
    )
    wait("both pools", lambda: all(request(gate.admin, f"/readyz?pool={name}").status == 200 for name in ("a", "b")))
    ask(gate.resp, "SET b:1 1", "SET a 1", "GET a", "ECHO a")
    seen = _without_history(look("routes_and_mirror", gate))
    return merge(
        seen,
        routes(gate, "GET", ["/readyz?pool=a"]),
        routes(gate, "PUT", ["/faults?state=off", "/pause?pool=a", "/pause?master=a", "/resume?master=a"]),
    )


def cluster(lab: Lab) -> Surface:
    node = lab.redis("cluster-announce-ip 127.0.0.1", is_clustered=True)
    ask(node, "CLUSTER ADDSLOTSRANGE 0 16383")
    wait("the cluster", lambda: "cluster_state:ok" in ask(node, "CLUSTER INFO"))
    gate = lab.mastergate({"cluster": [f"127.0.0.1:{node}"]})
    ask(gate.resp, "SET a 1")
    return _without_history(look("cluster", gate))


SCENES = [command_line, sentinels, two_masters, one_server, no_master, cache, replica_reads, confirmed_writes, routes_and_mirror, cluster]


def _console_help(gate: Gate) -> str:
    """The admin port tells Redis's protocol from HTTP by the first byte, and a release without a console answers in HTTP."""
    with connect(gate.admin) as link:
        link.sendall(b"*2\r\n$10\r\nMASTERGATE\r\n$4\r\nHELP\r\n*1\r\n$4\r\nQUIT\r\n")
        return link.makefile().read()


def _without_late_findings(surface: Surface) -> Surface:
    """Most findings come with the first checkup, which a scene may not live to see. Two scenes have a finding from their start."""

    def is_certain(name: str) -> bool:
        is_finding = "findings[]" in name or "mastergate_findings" in name
        return not is_finding or name.startswith("no_master: /status") or name == "two_masters: mastergate_findings"

    return {part: {name: value for name, value in items.items() if is_certain(name)} for part, items in surface.items()}


def _without_history(surface: Surface, *awaited: str) -> Surface:
    """Leaves out the entries of the lists that fill by themselves as time passes, where the scene has not waited for them."""
    lists = {"traffic", "problems", "failovers"} - set(awaited)
    fields = {name: kind for name, kind in surface["status fields"].items() if not any(f".{key}[]" in name for key in lists)}
    return {**surface, "status fields": fields}
