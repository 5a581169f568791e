"""The names under which Redis has the keys of routes that rename them. If they change, an upgrade loses the data."""

from pathlib import Path

from lab import Lab, ask

ROUTES = [
    {"prefix": "kept:", "pool": "main", "hash_tag": "one"},
    {"prefix": "removed:", "remove_prefix": True, "pool": "main", "hash_tag": "two"},
    {"prefix": "untagged:", "remove_prefix": True, "pool": "main"},
    {"pool": "main", "hash_tag": "jobs"},
]
STANDALONE = [{"pool": "main", "hash_tag": "jobs", "standalone": True}]
KEYS = [prefix + name for prefix in ("", "kept:", "removed:", "untagged:") for name in ("queue", "{own}queue", "{jobs}queue", "a{}b")]


def take_only_key(server: int) -> str:
    count, _, name, *_ = ask(server, "KEYS *", "FLUSHALL").splitlines()
    assert count == "*1"
    return name


def observe(program: Path) -> dict[str, str]:
    names = {}
    with Lab(program) as lab:
        server = lab.redis()
        gate = lab.mastergate({"pools": {"main": {"servers": [f"127.0.0.1:{server}"]}}, "routes": ROUTES})
        for key in KEYS:
            assert ask(gate.resp, f"SET {key} 1").startswith("+OK")
            names[key] = take_only_key(server)
        gate = lab.mastergate({"pools": {"main": {"servers": [f"127.0.0.1:{server}"]}}, "routes": STANDALONE})
        for database in (0, 1, 15):
            for key in ("queue", "{own}queue"):
                assert ask(gate.resp, f"SELECT {database}", f"SET {key} 1").startswith("+OK\r\n+OK")
                names[f"standalone, database {database}: {key}"] = take_only_key(server)
    return names
