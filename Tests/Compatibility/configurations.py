"""What configuration files mean to the program: the values in force, as `--print-config` shows them."""

import json
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import yaml
from lab import ENVIRONMENT, PATIENCE

ONE = {"servers": ["127.0.0.1:7001"]}
TWO = {"servers": ["127.0.0.1:7002", "127.0.0.1:7003"]}
SENTINELS = ["127.0.0.1:26379", "127.0.0.1:26380"]
# A record keeps its own copy of these.
EXAMPLES: dict[str, dict[str, Any]] = {
    "timeouts": {
        "upstream": "127.0.0.1:7001",
        "redis": {"connect_timeout": "2s", "probe_timeout": "3s", "command_timeout": "0", "tcp_user_timeout": "2500ms", "warm_links": 4},
        "failover": {"hold": "20s"},
    },
    "url": {"upstream": "redis://app:secret@127.0.0.1:7001"},
    "confirmed writes": {"sentinel": {"addresses": SENTINELS}, "writes": {"confirm": "replicas"}, "failover": {"empty_master": "replace"}},
    "cluster": {"cluster": TWO["servers"], "listen": {"presents": "cluster"}, "redis": {"address_map": ["127.0.0.1:7002=127.0.0.1:8002"]}},
    "cache": {"upstream": "127.0.0.1:7001", "cache": {"keys": ["config:*"], "age_max": "10s"}, "scripts": {"shared_below": "500us"}},
    "pools": {
        "pools": {
            "orders": {"sentinel": {"addresses": SENTINELS, "master_name": "orders"}, "command_timeout": "5s"},
            "catalog": TWO | {"read_policy": "prefer_replica", "read_max_lag": "5s"},
        },
        "listen": {"address": ["orders=127.0.0.1:6379", "catalog=127.0.0.1:6380"]},
    },
    "routes": {
        "pools": {"main": ONE, "copy": TWO},
        "routes": [
            {"prefix": "old:", "remove_prefix": True, "ignore_case": True, "pool": "copy"},
            {"pool": "main", "mirrors": [{"pool": "copy", "percentage": 25, "exclude_read_commands": True}]},
        ],
        "faults": [{"type": "error", "percentage": 5, "commands": ["GET"]}, {"type": "delay", "percentage": 0.5, "delay": "100ms"}],
    },
    "services": {
        "pools": {"main": {"cluster": TWO["servers"]}},
        "services": {
            "jobs": {"routes": [{"pool": "main", "hash_tag": "jobs"}]},
            "pages": {"routes": [{"pool": "main"}], "cross_slot_transactions": "split"},
        },
        "listen": {"address": ["jobs=127.0.0.1:6379", "pages=127.0.0.1:6380"]},
    },
}


def values(program: Path, configuration: dict[str, Any]) -> dict[str, str]:
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump(configuration, file)
        file.flush()
        result = subprocess.run([program, "--config", file.name, "--print-config"], env=ENVIRONMENT, capture_output=True, text=True, timeout=PATIENCE)
    assert result.returncode == 0, f"the configuration is refused: {result.stderr}"
    return _flat("", yaml.load(result.stdout, yaml.BaseLoader))


def observe(program: Path) -> dict[str, Any]:
    """Defaults are left out: the record of the surface has them."""
    defaults = values(program, {"upstream": "127.0.0.1:1"}).items()
    return {name: {"file": file, "values": dict(values(program, file).items() - defaults)} for name, file in EXAMPLES.items()}


def _flat(path: str, value: Any) -> dict[str, str]:
    if isinstance(value, str) or not value:
        return {path.removeprefix("."): value or ""}
    members = value.items() if isinstance(value, dict) else enumerate(value)
    return {key: text for name, member in members for key, text in _flat(f"{path}.{name}", member).items()}
