"""The configurations between which a reload can change, on the servers of a Fleet."""

from dataclasses import dataclass

from shards import Shard


@dataclass(frozen=True)
class Configuration:
    settings: dict
    # Where the keys of a cell are stored, and what is put before their names.
    shard: Shard
    tag: str = ""

    def elements(self, key):
        return self.shard.master.direct.must("LRANGE", self.tag + key, 0, -1)


def configurations(fleet):
    nodes = {"cluster": [shard.master.address for shard in fleet.cluster]}
    sentinel = {"sentinel.addresses": [fleet.watched.sentinel.address]}
    pools = {"old": fleet.old.pool(), "new": fleet.new.pool(), "copy": fleet.mirror.pool(), "nodes": nodes}

    def routed(*routes):
        return {"pools": pools, "routes": list(routes)}

    def by_prefix(pool):
        return routed({"prefix": fleet.home.prefix, "pool": pool}, {"prefix": "log:", "pool": "copy"}, {"pool": "old"})

    def mirrored(pool, mirror):
        return routed({"pool": pool, "mirrors": [{"pool": mirror}]})

    return {
        "upstream": Configuration({"upstream": fleet.old.master.address}, fleet.old),
        "new_upstream": Configuration({"upstream": fleet.new.master.address}, fleet.new),
        "sentinel": Configuration(sentinel, fleet.watched),
        "read_policy": Configuration(sentinel | {"redis.read_policy": "prefer_replica"}, fleet.watched),
        "cluster": Configuration(nodes, fleet.home),
        "pool": Configuration({"pools": {"old": fleet.old.pool()}}, fleet.old),
        "moved_pool": Configuration({"pools": {"old": fleet.new.pool()}}, fleet.new),
        "clustered_pool": Configuration({"pools": {"old": nodes}}, fleet.home),
        "routes": Configuration(by_prefix("old"), fleet.old),
        "new_routes": Configuration(by_prefix("new"), fleet.new),
        "one_route": Configuration(routed({"pool": "new"}), fleet.new),
        "mirror": Configuration(mirrored("old", "copy"), fleet.old),
        "swapped_mirror": Configuration(mirrored("copy", "old"), fleet.mirror),
        "standalone": Configuration(routed({"pool": "nodes", "hash_tag": "a", "standalone": True}), fleet.cluster[2], "{a}"),
        "hash_tag": Configuration(routed({"pool": "nodes", "hash_tag": "c"}), fleet.cluster[1], "{c}"),
    }
