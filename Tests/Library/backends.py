"""The servers of the promise matrix, for a tool that starts Mastergate itself. They end with the tool."""

import functools
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from processes import HOST, Ports, Workspace, wait_until
from servers import Sentinel, Server, await_meeting
from shards import ClusterShard, form_cluster
from topologies import TOPOLOGIES, Layout, OneServer

NAMES = [topology.name for topology in TOPOLOGIES if topology.name != "fleet" and not topology.logins]
WORKSPACES: list[Workspace] = []
shared_ports = functools.cache(Ports)


def open_workspace(folder: str | Path) -> Workspace:
    WORKSPACES.append(Workspace(Path(folder), shared_ports()))
    return WORKSPACES[-1]


def end_servers() -> None:
    while WORKSPACES:
        WORKSPACES.pop().close()


def start_server(folder: str | Path, *configuration: str, is_clustered: bool = False) -> Server:
    """Returns when the server answers."""
    server = Server(open_workspace(folder), clustered=is_clustered, configuration=configuration)
    server.start()
    server.connect().close()
    return server


def start_cluster(folder: str | Path, replica_counts: Sequence[int], node_timeout_milliseconds: int) -> list[Server]:
    """Returns the masters, and then the replicas. The nodes replace a dead master by themselves."""
    workspace = open_workspace(folder)
    shards = [ClusterShard(workspace, "", count) for count in replica_counts]
    form_cluster(shards)
    for shard in shards:
        for server in shard.servers:
            server.configuration.append(f"cluster-node-timeout {node_timeout_milliseconds}")
        shard.start()
    servers = [shard.master for shard in shards] + [replica for shard in shards for replica in shard.replicas]
    wait_until(lambda: all("cluster_state:ok" in server.direct.must("CLUSTER", "INFO") for server in servers), "the cluster is up")
    wait_until(lambda: all(replica.follows(shard.master) for shard in shards for replica in shard.replicas), "the replicas follow")
    return servers


class SentinelGroup:
    """A master, two replicas and three sentinels, which replace a dead master by themselves. Members are named by their ports."""

    def __init__(self, folder: str | Path, down_after_milliseconds: int = 1200, failover_timeout_milliseconds: int = 5000) -> None:
        workspace = open_workspace(folder)
        master, *replicas = (Server(workspace) for _ in range(3))
        self.servers: dict[int, Server] = {server.port: server for server in [master, *replicas]}
        master.start()
        master.direct.must("PING")
        for replica in replicas:
            self.start_replica(replica.port, master.port)
        wait_until(lambda: all(replica.follows(master) for replica in replicas), "the replicas follow their master")
        self.monitors = [Sentinel(workspace, "mymaster", master, replicas, 2, down_after_milliseconds) for _ in range(3)]
        self.sentinels: list[int] = [sentinel.port for sentinel in self.monitors]
        self.flag = "--sentinel=" + ",".join(f"{HOST}:{port}" for port in self.sentinels)
        for sentinel in self.monitors:
            sentinel.configuration.append(f"sentinel failover-timeout mymaster {failover_timeout_milliseconds}")
            sentinel.start()
        await_meeting(self.monitors)

    def start_replica(self, port: int, master: int) -> None:
        self.servers[port].configuration.append(f"replicaof {HOST} {master}")
        self.servers[port].start()

    def ask(self, sentinel: Sentinel, question: str) -> Any:
        """Uses a new connection, because tools ask from several threads."""
        client = sentinel.connect()
        try:
            return client.must("SENTINEL", question, "mymaster")
        finally:
            client.close()

    def master(self) -> int:
        return int(self.ask(self.monitors[0], "GET-MASTER-ADDR-BY-NAME")[1])

    def is_in_sync(self) -> bool:
        """Whether every sentinel names one master with two online replicas, and knows them as such."""
        named = {int(self.ask(sentinel, "GET-MASTER-ADDR-BY-NAME")[1]) for sentinel in self.monitors}
        rows = [dict(zip(row[::2], row[1::2], strict=True)) for sentinel in self.monitors for row in self.ask(sentinel, "REPLICAS")]
        if len(named) > 1 or sum(row["master-link-status"] == "ok" and row["flags"] == "slave" for row in rows) < 2 * len(self.monitors):
            return False
        return str(self.servers[named.pop()].info("replication")).count("state=online") == 2


class Backend:
    def __init__(self, name: str, folder: str, replicas: int, configuration: tuple[str, ...] = (), has_sentinels: bool = True) -> None:
        topology = next(topology for topology in TOPOLOGIES if topology.name == name)
        self.workspace = open_workspace(folder)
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
