"""What can stand behind Mastergate. A new topology is one more line in TOPOLOGIES."""

from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from clients import HTTP
from servers import APPLICATIONS, PASSWORD
from shards import ClusterShard, SentinelShard, Shard, form_cluster


class Layout:
    """One master, called `home`: promises keep their keys there."""

    kind = SentinelShard
    has_databases = True
    has_shards = False
    has_mirror = False

    def __init__(self, workspace, replicas, **options):
        self.shards = self.arrange(workspace, replicas, options)
        self.home = self.shards[0]
        for shard in self.shards:
            shard.start()

    def arrange(self, workspace, replicas, options):
        return [self.kind(workspace, "home:", replicas, **options)]

    @property
    def victims(self):
        """The shards whose masters a failover replaces: those with the keys and with the channels of the promises."""
        return [self.home]

    def settings(self):
        return self.home.pool()

    def client_prefix(self, shard):
        """How a client's keys must begin to reach that shard."""
        return shard.prefix

    def stored_name(self, key):
        """The server's name for a client's key."""
        return key

    def stored_place(self, database, key):
        return database, self.stored_name(key)


class OneServer(Layout):
    kind = Shard

    def settings(self):
        return {"upstream": self.home.master.address}


class Mirrored(Layout):
    has_mirror = True

    def arrange(self, workspace, replicas, options):
        # Without a password, so that it would run whatever it is sent.
        self.mirror = Shard(workspace, "", 0)
        self.mirror.start()
        return super().arrange(workspace, replicas, options)

    def settings(self):
        return {"pools": {"home": self.home.pool(), "copy": self.mirror.pool()}, "routes": [{"pool": "home", "mirrors": [{"pool": "copy"}]}]}


class Sharded(Layout):
    """Three masters: `home` and `other` have replicas, `bare` has none."""

    has_shards = True

    @property
    def other(self):
        return self.shards[1]

    @property
    def bare(self):
        return self.shards[2]


class Routed(Sharded):
    def arrange(self, workspace, replicas, options):
        return [
            SentinelShard(workspace, "home:", replicas, **options),
            SentinelShard(workspace, "other:", 1, **options),
            Shard(workspace, "bare:", 0, **options),
        ]

    @property
    def victims(self):
        return [self.home, self.other]

    def settings(self):
        # Home is not the default pool, so a command that goes there by default goes wrong.
        return {
            "pools": {"other": self.other.pool(), "home": self.home.pool(), "bare": self.bare.pool()},
            "routes": [{"prefix": "home:", "pool": "home"}, {"prefix": "bare:", "pool": "bare"}, {"pool": "other"}],
        }


class Cluster(Sharded):
    has_databases = False

    def arrange(self, workspace, replicas, options):
        # The slots of these tags are 3300, 7365 and 15495.
        shards = [ClusterShard(workspace, tag, count, **options) for tag, count in [("{b}", replicas), ("{c}", 1), ("{a}", 0)]]
        form_cluster(shards)
        return shards

    def settings(self):
        return {"cluster": [shard.master.address for shard in self.shards]}


class Unprefixed(Routed):
    """The home pool knows its keys without their prefix."""

    def settings(self):
        settings = super().settings()
        settings["routes"][0]["remove_prefix"] = True
        return settings

    def stored_name(self, key):
        return key.removeprefix(self.home.prefix)


class Tagged(Cluster):
    """A cluster in which `hash_tag` leads every key to `home`."""

    has_shards = False

    def settings(self):
        return {"pools": {"home": super().settings()}, "routes": [{"pool": "home", "hash_tag": self.home.prefix.strip("{}")}]}

    def client_prefix(self, shard):
        return "home:"

    def stored_name(self, key):
        return self.home.prefix + key


class Standalone(Tagged):
    """The same, presented as a server of its own."""

    def settings(self):
        settings = super().settings()
        settings["routes"][0]["standalone"] = True
        return settings

    def stored_place(self, database, key):
        return "0", ("" if database == "0" else f"db{database}:") + self.stored_name(key)


class Fleet(Cluster):
    """Servers of every kind, for promises that bring their own configurations."""

    def arrange(self, workspace, replicas, options):
        self.cluster = super().arrange(workspace, replicas, options)
        self.watched = SentinelShard(workspace, "", replicas, **options)
        self.old = Shard(workspace, "", 0, **options)
        self.new = Shard(workspace, "", 0, **options)
        self.mirror = Shard(workspace, "", 0, **options)
        return [*self.cluster, self.watched, self.old, self.new, self.mirror]

    def settings(self):
        return {}


def promise_name(function):
    """Returns "file.promise", both without "test_"."""
    return ".".join(part.removeprefix("test_") for part in (function.__module__, function.__name__))


@dataclass(frozen=True)
class Topology:
    name: str
    layout: type
    settings: dict = field(default_factory=dict)
    # Patterns for "file.promise", both without "test_". A variant of another topology takes only the promises in which it may differ.
    promises: tuple = ("*",)
    # If there are any, Redis has a password that Mastergate does not know. Clients take these logins in turn.
    logins: tuple = ()

    @property
    def server_options(self):
        return {"password": PASSWORD} if self.logins else {}

    def takes(self, function, choices):
        """The choices are a cell's protocol and the values of its variant."""
        name = promise_name(function)
        needs_own_login = not HTTP_PORT.isdisjoint(choices) or any(fnmatchcase(name, pattern) for pattern in WITH_OWN_LOGIN)
        if self.logins and needs_own_login:
            return False
        return any(fnmatchcase(name, pattern) for pattern in self.promises)


TAGGED_PROMISES = ("judge.*", "patterns.*", "restoration.*", "libraries.*", "pipelines.*", "transactions.*", "blocking.*", "*.subscription_is_*")
TAGGED_PROMISES += ("replica_reads.*", "busy_clients.retried_*")

HTTP_PORT = {HTTP, "http2", "websocket"}
# The promises that need a login of Mastergate's own. ComingFrom.md lists what a set-up without one lacks.
WITH_OWN_LOGIN = ("confirmed_writes.*", "confirmation_rounds.*", "markers.*", "*confirmed*", "client_state.*_of_a_marker", "replica_reads.*")
WITH_OWN_LOGIN += ("operator.each_server_is_listed_*", "operator.slow_part_of_*")
# These are about that login itself.
WITH_OWN_LOGIN += ("tokens.*", "restoration.refused_resubscription_*", "restoration.*_at_the_same_master_*", "learned_commands.*_never_guessed")

TOPOLOGIES = [
    Topology("single", OneServer),
    Topology("sentinels", Layout),
    Topology("cluster", Cluster),
    Topology("routes", Routed),
    Topology("client_password", Layout, logins=((PASSWORD,),)),
    Topology("client_users", Layout, logins=APPLICATIONS),
    Topology("replica_reads", Layout, {"redis.read_policy": "prefer_replica"}),
    Topology("mirror", Mirrored, {"mirror_buffer": "1mb"}),
    Topology("cache", Layout, {"cache.keys": ["home:*"]}),
    Topology("master_reads", Layout, {"redis.read_policy": "prefer_master"}, promises=("judge.*",)),
    Topology("removed_prefix", Unprefixed, promises=("judge.*", "patterns.*")),
    Topology("hash_tag", Tagged, promises=TAGGED_PROMISES),
    Topology("standalone", Standalone, promises=(*TAGGED_PROMISES, "distance.*", "slowness.*")),
    Topology("fleet", Fleet, promises=("reloads.*", "standalone.*")),
]
