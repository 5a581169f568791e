"""Masters with two replicas each, behind sentinels or in a cluster, and two instances of Mastergate."""

import json
import random
import re
from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Any

from clients import Error, NoReply
from namespaces import SUBNET, Host, RigError, Router, run, wait_for
from servers import fields
from shards import form_cluster

HTTP_PORT = 7379
DOWN_AFTER_SECONDS = 2
MASTER_NAME = "mymaster"
# Faults change these, and sentinels make a server save its settings. Arguments outrank the saved ones.
USUAL_SETTINGS = ["--key-load-delay", "0", "--repl-diskless-sync", "yes", "--appendonly", "no"]


def must(host: Host, *command: object) -> Any:
    reply = host.call(*command)
    if isinstance(reply, Error | NoReply):
        raise RigError(f"{host.name} answers {command[0]} with {reply}")
    return reply


def replication(server: Host) -> dict[str, str]:
    return dict(fields(str(server.call("INFO", "replication"))))


@dataclass
class Shard:
    # Keys with this hash tag belong here.
    tag: str
    servers: list[Host]
    # As of the last time that the shard had exactly one.
    master: Host

    @property
    def replicas(self) -> list[Host]:
        return [server for server in self.servers if server is not self.master]

    def find_master(self) -> bool:
        masters = [server for server in self.servers if replication(server).get("role") == "master"]
        if len(masters) == 1:
            self.master = masters[0]
        return len(masters) == 1

    def is_whole(self) -> bool:
        if not self.find_master():
            return False
        # After a full synchronisation, a replica is online before it gets the stream.
        followers = re.findall(r"state=online,offset=[1-9]\d*,lag=[01]\b", str(replication(self.master)))
        return len(followers) == 2 and all(replication(replica).get("master_link_status") == "up" for replica in self.replicas)


class Topology(ABC):
    def __init__(self, router: Router, tags: list[str]) -> None:
        self.router = router
        groups = {tag: router.add("server", 3) for tag in tags}
        self.shards = [Shard(tag, servers, servers[0]) for tag, servers in groups.items()]
        self.servers = [server for shard in self.shards for server in shard.servers]
        self.sentinels: list[Host] = []
        self.proxies = router.add("mastergate", 2)

    @abstractmethod
    def start_servers(self, program: str) -> dict[str, object]:
        """Returns the settings that lead Mastergate to them."""

    @abstractmethod
    def is_agreed(self) -> bool:
        """Whether all who decide on failovers know the masters, and see no trouble."""

    @abstractmethod
    def plan_failover(self, replica: Host, proxy: Host) -> None: ...

    @abstractmethod
    def force_failover(self, replica: Host, chance: random.Random) -> None: ...

    def start(self, server: str, program: str, confirm: str) -> None:
        settings = self.start_servers(server) | {"writes.confirm": confirm, "threads": 2, "client.allow": [SUBNET]}
        self.settle()
        for proxy in self.proxies:
            addresses = {"listen.address": proxy.address, "http.address": f"{proxy.ip}:{HTTP_PORT}"}
            (proxy.folder / "mastergate.yaml").write_text(json.dumps(settings | addresses, indent=2))
            proxy.command = [program, "--config", "mastergate.yaml"]
            proxy.start()

    def settle(self) -> None:
        """A fault that came before the end of this would be a second one."""
        wait_for("one master and two replicas in each shard", lambda: self.is_agreed() and all(shard.is_whole() for shard in self.shards))

    def zone(self, server: Host) -> list[Host]:
        """The server and the sentinels that fail with it, which are a minority."""
        return [server, *self.sentinels[self.servers.index(server) :: 3]]

    def promotions(self) -> int:
        return sum(len(re.findall("(?:MASTER|PRIMARY) MODE enabled|Failover election won", server.log())) for server in self.servers)


def launch(host: Host, program: str, lines: list[str], arguments: list[str]) -> None:
    file = host.folder / "conf"
    file.write_text("\n".join([f"port {host.port}", "protected-mode no", *lines, ""]))
    host.command = [program, str(file), *arguments]
    host.start()


class Sentinels(Topology):
    def __init__(self, router: Router, count: int) -> None:
        super().__init__(router, ["{b}"])
        self.sentinels = router.add("sentinel", count)

    def start_servers(self, program: str) -> dict[str, object]:
        shard = self.shards[0]
        master = f"{shard.master.ip} {shard.master.port}"
        launch(shard.master, program, [], USUAL_SETTINGS)
        lines = [f"monitor {MASTER_NAME} {master} 2", f"down-after-milliseconds {MASTER_NAME} {DOWN_AFTER_SECONDS * 1000}"]
        lines.append(f"failover-timeout {MASTER_NAME} 8000")
        for replica in shard.replicas:
            launch(replica, program, [f"replicaof {master}"], USUAL_SETTINGS)
            lines.append(f"known-replica {MASTER_NAME} {replica.ip} {replica.port}")
        for sentinel in self.sentinels:
            launch(sentinel, program, [f"sentinel {line}" for line in lines], ["--sentinel"])
        return {"sentinel.addresses": [sentinel.address for sentinel in self.sentinels]}

    def is_agreed(self) -> bool:
        return self.shards[0].find_master() and all(self.is_calm(sentinel) for sentinel in self.sentinels)

    def is_calm(self, sentinel: Host) -> bool:
        rows = [must(sentinel, "SENTINEL", "MASTER", MASTER_NAME)]
        rows += must(sentinel, "SENTINEL", "REPLICAS", MASTER_NAME) + must(sentinel, "SENTINEL", "SENTINELS", MASTER_NAME)
        peers = [dict(zip(row[::2], row[1::2], strict=True)) for row in rows]
        return (
            len(peers) == len(self.servers) + len(self.sentinels) - 1
            and peers[0]["ip"] == self.shards[0].master.ip
            and not any(re.search("[so]_down|disconnected|failover", peer["flags"]) or peer.get("master-link-status") == "err" for peer in peers)
            and fields(must(sentinel, "INFO", "sentinel"))["sentinel_tilt"] == "0"
        )

    def plan_failover(self, replica: Host, proxy: Host) -> None:
        run(*proxy.enter, proxy.command[0], "failover", "--admin", "127.0.0.1:9379")

    def force_failover(self, replica: Host, chance: random.Random) -> None:
        must(chance.choice(self.sentinels), "SENTINEL", "FAILOVER", MASTER_NAME)


class Cluster(Topology):
    def __init__(self, router: Router) -> None:
        # The slots of these tags are 3300, 7365 and 15495.
        super().__init__(router, ["{b}", "{c}", "{a}"])

    def start_servers(self, program: str) -> dict[str, object]:
        form_cluster(self.shards)
        lines = ["cluster-enabled yes", f"cluster-node-timeout {DOWN_AFTER_SECONDS * 1000}", "cluster-allow-replica-migration no"]
        # Masters first, so that none is replaced before it has started.
        for server in self.servers[::3] + self.servers[1::3] + self.servers[2::3]:
            launch(server, program, lines, USUAL_SETTINGS)
        return {"cluster": [server.address for server in self.servers]}

    def is_agreed(self) -> bool:
        if not all(shard.find_master() for shard in self.shards):
            return False
        self.attach_chained_replicas()
        return all(self.is_calm(server) for server in self.servers)

    def is_calm(self, server: Host) -> bool:
        nodes = str(server.call("CLUSTER", "NODES"))
        masters = set(re.findall(r" (\S+)@\S+ (?:myself,)?master ", nodes))
        is_up = "cluster_state:ok" in str(server.call("CLUSTER", "INFO"))
        return is_up and "fail" not in nodes and masters == {shard.master.address for shard in self.shards}

    def attach_chained_replicas(self) -> None:
        """A replica that hears of a failover from the former master first stays behind that one for good."""
        for shard in self.shards:
            for replica in shard.replicas:
                state = replication(replica)
                if state.get("master_link_status") == "up" and state["master_host"] != shard.master.ip:
                    replica.call("CLUSTER", "REPLICATE", shard.master.call("CLUSTER", "MYID"))

    def plan_failover(self, replica: Host, proxy: Host) -> None:
        must(replica, "CLUSTER", "FAILOVER")

    def force_failover(self, replica: Host, chance: random.Random) -> None:
        must(replica, "CLUSTER", "FAILOVER", "FORCE")
