"""The names under which Redis has the keys of routes that rename them. If they change, an upgrade loses the data."""

from pathlib import Path

from servers import Lab, ask

ROUTES = [
    {"prefix": "kept:", "pool": "main", "hash_tag": "one"},
    {"prefix": "removed:", "remove_prefix": True, "pool": "main", "hash_tag": "two"},
    {"prefix": "untagged:", "remove_prefix": True, "pool": "main"},
    {"pool": "main", "hash_tag": "jobs"},
]
KEYS = [prefix + name for prefix in ("", "kept:", "removed:", "untagged:") for name in ("queue", "{own}queue", "{jobs}queue", "a{}b")]


def observe(program: Path) -> dict[str, str]:
    names = {}
    with Lab(program) as lab:
        server = lab.redis()
        gate = lab.mastergate({"pools": {"main": {"servers": [f"127.0.0.1:{server}"]}}, "routes": ROUTES})
        for key in KEYS:
            assert ask(gate.resp, f"SET {key} 1").startswith("+OK")
            count, _, name, *_ = ask(server, "KEYS *", "FLUSHALL").splitlines()
            assert count == "*1"
            names[key] = name
    return names
