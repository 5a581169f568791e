"""Starts the servers of a topology of the promise matrix, for a tool that starts Mastergate itself."""

import json
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Promises"))

from processes import Ports, Workspace  # noqa: E402
from topologies import TOPOLOGIES, Layout, OneServer  # noqa: E402

NAMES = [topology.name for topology in TOPOLOGIES if topology.name != "fleet"]


class Backend:
    def __init__(self, name: str, folder: str, replicas: int, configuration: tuple[str, ...] = (), has_sentinels: bool = True) -> None:
        topology = next(topology for topology in TOPOLOGIES if topology.name == name)
        self.workspace = Workspace(Path(folder), Ports())
        layout = OneServer if topology.layout is Layout and not has_sentinels else topology.layout
        self.layout = layout(self.workspace, replicas, configuration=configuration)
        for shard in self.layout.shards:
            shard.settle()
            shard.master.direct.must("FLUSHALL")
        self.file = Path(folder) / "mastergate.yaml"
        self.file.write_text(json.dumps(self.layout.settings() | topology.settings))

    @property
    def flags(self) -> list[str]:
        return ["--config", str(self.file)]

    @property
    def ports(self) -> list[int]:
        """Of all masters and replicas."""
        return [server.port for shard in self.layout.shards for server in shard.servers]

    def close(self) -> None:
        self.workspace.close()
