"""What happens to Mastergate and the home shard between two steps. No request is in flight when a disturbance begins.

!pause        an operator pauses Mastergate, and resumes it
!reload       a reload changes a setting
!move         a reload names the same servers by other addresses, so Mastergate leaves its links as for other servers
!lost-links   the servers close their connections
!failover     a planned failover; SENTINEL FAILOVER where Mastergate has no login
!crash        the master is killed when its replica has all writes. A single server starts again with its data
"""

import contextlib
import json
import time

from clients import is_error
from gate import USES_DEFAULTS
from processes import HOST, wait_until
from shards import PromotingShard

# No timer may run out because the machine is busy.
SETTINGS = {} if USES_DEFAULTS else {"failover.pause_hold": "20m", "failover.early_hold": "30s", "mirror_buffer": "64mb"}
# RareDifferences.md: behind a cluster or routes, the command of a departed client can still run during its first 200 ms of waiting.
HOLD_SECONDS_MIN = 0.35


class Disturbances:
    def __init__(self, court):
        self.gate = court.gate
        self.layout = court.layout
        self.home = court.layout.home
        self.has_login = not court.login

    def during(self, step):
        """Commands that are sent in the block of a pause or a crash have to wait."""
        return contextlib.contextmanager(getattr(self, step.removeprefix("!").replace("-", "_")))()

    def pause(self):
        self.order("PAUSE")
        yield
        self.let_commands_wait()
        self.order("RESUME")

    def reload(self):
        self.gate.rewrite({"listen.max_clients": self.gate.settings.get("listen.max_clients", 10_000) + 1})
        self.order("RELOAD")
        yield

    def move(self):
        servers = self.layout.settings()
        if all(self.gate.settings[name] == value for name, value in servers.items()):
            servers = json.loads(json.dumps(servers).replace(HOST, "localhost"))
        self.gate.rewrite(servers)
        self.order("RELOAD")
        self.gate.await_ready()
        yield

    def lost_links(self):
        for server in self.home.servers:
            server.direct.transaction(["CLIENT", "KILL", "TYPE", "normal"], ["CLIENT", "KILL", "TYPE", "pubsub"])
        # A channel can have its place at another shard.
        for shard in self.layout.shards[1:]:
            shard.master.direct.must("CLIENT", "KILL", "TYPE", "pubsub")
        self.gate.catch_up()
        yield

    def failover(self):
        self.await_replica()
        if self.home.clustered:
            self.home.hand_over()
        elif not self.has_login:
            self.fail_over_by_sentinel()
        else:
            pool = ["home"] if "pools" in self.gate.settings else []
            # It refuses until the sentinel knows the replica.
            wait_until(lambda: not is_error(self.gate.command("FAILOVER", *pool)), "the failover has succeeded")
            self.swap_roles()
        self.await_switch()
        self.await_replica()
        yield

    def fail_over_by_sentinel(self):
        """The sentinel itself would demote the former master only after 10 s."""
        self.home.replace_master()
        self.swap_roles()
        self.await_switch()
        self.home.replicas[0].direct.must("REPLICAOF", HOST, self.home.master.port)

    def crash(self):
        self.await_replica()
        former = self.home.master
        self.home.keep_data()
        # A dying process can still accept a connection, which would be a second loss.
        self.gate.process.freeze()
        former.kill()
        self.gate.process.thaw()
        self.gate.catch_up()
        yield
        self.let_commands_wait()
        self.home.replace_master()
        if isinstance(self.home, PromotingShard):
            self.swap_roles()
            self.await_switch()
            if not self.home.clustered:
                former.configuration.append(f"replicaof {HOST} {self.home.master.port}")
            former.start()
            self.await_replica()

    def order(self, command):
        reply = self.gate.command(command)
        assert isinstance(reply, str), f"{command}: {reply}"

    def let_commands_wait(self):
        self.gate.catch_up()
        time.sleep(HOLD_SECONDS_MIN)
        self.gate.catch_up()

    def swap_roles(self):
        self.home.master, self.home.replicas[0] = self.home.replicas[0], self.home.master

    def await_switch(self):
        def is_adopted():
            lines = self.gate.admin("GET", "/metrics").splitlines()
            return any(
                line.startswith(("mastergate_master_info", "mastergate_cluster_slots{")) and f':{self.home.master.port}"' in line for line in lines
            )

        wait_until(is_adopted, "Mastergate has the new master")
        self.gate.catch_up()

    def await_replica(self):
        """Writes no key, unlike `settle`."""
        if isinstance(self.home, PromotingShard):
            (replica,) = self.home.replicas
            offset = int(self.home.master.info("replication")["master_repl_offset"])
            wait_until(lambda: replica.follows(self.home.master), "the replica follows its master")
            wait_until(lambda: int(replica.info("replication")["slave_repl_offset"]) >= offset, "the replica has all writes")
