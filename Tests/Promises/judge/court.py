"""The servers on which sequences run: a plain Redis, and a topology behind Mastergate."""

import re

from servers import Server

from judge.names import Names
from judge.sequences import LIMITS


class Court:
    def __init__(self, cell, settings=None):
        self.layout = cell.layout
        self.reads_replicas = cell.scene.topology.settings.get("redis.read_policy") == "prefer_replica"
        # Both sides have the same user, which their replies can name.
        self.login = next(iter(cell.scene.topology.logins), None)
        self.reference = Server(cell.scene.workspace, **cell.scene.topology.server_options)
        self.reference.start()
        self.shards = self.layout.shards + ([self.layout.mirror] if self.layout.has_mirror else [])
        self.prefixes = {"h:": self.layout.client_prefix(cell.home) + "h:", "o:": "o:"}
        if self.layout.has_shards:
            self.prefixes["o:"] = self.layout.client_prefix(self.layout.other) + "o:"
        for server in [self.reference, *(server for shard in self.shards for server in shard.servers)]:
            server.direct.must("ACL", "SETUSER", "limited", "reset", "on", ">secret", *LIMITS)
            server.direct.must("SCRIPT", "LOAD", "return 1")
        # An idle server ends a blocking command only at a tick.
        cell.home.master.direct.must("CONFIG", "SET", "hz", 100)
        # How the names of Mastergate's own keys begin.
        self.own_keys = ("mastergate:scripts:", "__mastergate:") if "writes.confirm" in (settings or {}) else ("mastergate:scripts:",)
        self.gate = cell.own_gate(settings)
        cell.connect(self.gate).must("SCRIPT", "LOAD", "return 1")

    def close(self):
        self.reference.kill()

    def names(self, infix=""):
        """Sequences that run side by side differ in the infix."""
        return Names({short: prefix + infix for short, prefix in self.prefixes.items()})

    def empty(self):
        for shard in self.shards:
            shard.master.direct.must("FLUSHALL")
        self.replicate()

    def replicate(self):
        if self.reads_replicas:
            # WAIT needs a replicated command of its own connection.
            self.layout.home.master.direct.pipeline(["PUBLISH", "replicated", ""], ["WAIT", 1, 10_000])

    def let_masters_see_closes(self):
        """Redis forgets a closed connection only at the end of a turn of its loop, so a PUBLISH in that turn still counts a subscriber."""
        for shard in self.shards:
            shard.master.direct.must("PING")

    def stored(self):
        entries = {(shard.prefix, *entry) for shard in self.layout.shards for entry in contents(shard.master)}
        return {entry for entry in entries if not entry[2].startswith(self.own_keys)}

    def placed(self, entries):
        """What `stored` should return for the contents of the plain Redis."""
        placed = set()
        for database, key, *rest in entries:
            shard = self.layout.other if self.layout.has_shards and key.startswith(self.prefixes["o:"]) else self.layout.home
            placed.add((shard.prefix, *self.layout.stored_place(database, key), *rest))
        return placed


def contents(server):
    """For each key: its database, name and value, and whether it expires."""
    entries = set()
    for database in re.findall(r"db(\d+):", server.direct.must("INFO", "keyspace")):
        _, keys = server.direct.pipeline(["SELECT", database], ["KEYS", "*"])
        replies = server.direct.pipeline(*([command, key] for key in keys for command in ("DUMP", "TTL")), ["SELECT", 0])
        entries |= {(database, key, replies[2 * index], replies[2 * index + 1] > 0) for index, key in enumerate(keys)}
    return entries
