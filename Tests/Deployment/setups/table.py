"""The set-ups. Unless one says otherwise, it has three machines with a server and a sentinel each, and loses the master's machine."""

from .rig import MASTER_NAME, Logins, Rig, Setup

PASSWORDS = Logins(
    server_lines=["requirepass secret", "masterauth secret"],
    sentinel_lines=["requirepass secret", f"sentinel auth-pass {MASTER_NAME} secret"],
    settings={"redis.password": "secret", "sentinel.password": "secret"},
    judge=["secret"],
)
SENTINEL_RIGHTS = "+multi +exec +slaveof +ping +info +role +subscribe +publish +config|rewrite +client|setname +client|kill +script|kill"
USERS = Logins(
    server_lines=[
        "requirepass secret",
        "user follower on >follower-secret +psync +replconf +ping",
        f"user sentinel on >sentinel-secret &* {SENTINEL_RIGHTS}",
        "user watcher on >watcher-secret ~* &* +@all",
        "user shop on >shop-secret ~* &* +@all -@admin",
        "masteruser follower",
        "masterauth follower-secret",
    ],
    sentinel_lines=["requirepass secret", f"sentinel auth-user {MASTER_NAME} sentinel", f"sentinel auth-pass {MASTER_NAME} sentinel-secret"],
    settings={"redis.watch_user": "watcher", "redis.watch_password": "watcher-secret", "sentinel.password": "secret"},
    judge=["secret"],
    application=["shop", "shop-secret"],
)
# Each master's replica is on the next machine.
CROSSED = [(1, 2), (2, 3), (3, 1)]


def bar_last_replica(rig: Rig) -> None:
    rig.replicas[-1].must("CONFIG", "SET", "replica-priority", 0)
    # Otherwise the sentinels learn of it up to 10 s later.
    for sentinel in rig.sentinels:
        sentinel.restart()


def stop_last_sentinel(rig: Rig) -> None:
    rig.sentinels[-1].process.kill()


def copy_sentinel_id(rig: Rig) -> None:
    identity = rig.sentinels[0].must("SENTINEL", "MYID")
    for sentinel in rig.sentinels:
        sentinel.restart(adding=[f"sentinel myid {identity}"])


def forget_auth_pass(rig: Rig) -> None:
    for sentinel in rig.sentinels[1:]:
        sentinel.restart(without="auth-pass")


def forget_masterauth(rig: Rig) -> None:
    for replica in rig.replicas:
        replica.restart(without="masterauth")


def forget_user(rig: Rig) -> None:
    for replica in rig.replicas:
        replica.must("ACL", "DELUSER", "shop")


def forbid_promotion(rig: Rig) -> None:
    for server in rig.servers:
        server.must("ACL", "SETUSER", "sentinel", "-slaveof")


def block_sentinels_from_each_other(rig: Rig) -> None:
    for sentinel in rig.sentinels:
        rig.block([sentinel], rig.sentinels)


def block_sentinels_from_replicas(rig: Rig) -> None:
    rig.block(rig.sentinels, rig.replicas)


def block_mastergate_from_replicas(rig: Rig) -> None:
    rig.block([rig.proxy], rig.replicas)


SOUND = {
    "three-machines": Setup(),
    "six-machines": Setup(sentinels=(4, 5, 6), loses_machine=False),
    "five-sentinels": Setup(sentinels=(1, 1, 2, 2, 3), quorum=3),
    "one-replica": Setup(shards=[(1, 2)]),
    "passwords": Setup(logins=PASSWORDS),
    "acl-users": Setup(logins=USERS),
    "min-replicas-of-two": Setup(server_lines=["min-replicas-to-write 1"]),
    "one-machine": Setup(shards=[(1, 1, 1)], sentinels=(1, 1, 1), loses_machine=False),
    "cluster": Setup(shards=CROSSED, sentinels=()),
}

BROKEN = {
    # Machines
    "two-sentinels-at-master": Setup(shards=[(1, 2)], sentinels=(1, 1, 2)),
    "only-replica-at-master": Setup(shards=[(1, 1)]),
    "only-candidate-at-master": Setup(shards=[(1, 1, 2)], damage=bar_last_replica),
    "quorum-of-all": Setup(quorum=3),
    "one-sentinel": Setup(sentinels=(1,), quorum=1),
    "two-sentinels": Setup(sentinels=(1, 2), quorum=1),
    "stopped-sentinel": Setup(damage=stop_last_sentinel),
    "cluster-masters-together": Setup(shards=[(1, 2), (1, 3), (2, 3)], sentinels=()),
    "cluster-replica-at-master": Setup(shards=[(1, 1), (2, 3), (3, 2)], sentinels=()),
    # Who knows and reaches whom
    "copied-sentinel-id": Setup(damage=copy_sentinel_id, loses_machine=False),
    "firewall-between-sentinels": Setup(sentinels=(4, 5, 6), damage=block_sentinels_from_each_other, loses_machine=False),
    "firewall-before-sentinels": Setup(sentinels=(4, 5, 6), damage=block_sentinels_from_replicas, loses_machine=False),
    "firewall-before-mastergate": Setup(sentinels=(4, 5, 6), damage=block_mastergate_from_replicas, loses_machine=False),
    # Promotion
    "priority-zero": Setup(replica_lines=["replica-priority 0"], loses_machine=False),
    "disabled-commands": Setup(server_lines=['rename-command SLAVEOF ""', 'rename-command REPLICAOF ""'], loses_machine=False),
    "sentinel-lacks-right": Setup(logins=USERS, damage=forbid_promotion, loses_machine=False),
    "no-auth-pass": Setup(logins=PASSWORDS, damage=forget_auth_pass),
    "no-masterauth": Setup(logins=PASSWORDS, damage=forget_masterauth, loses_machine=False),
    "cluster-no-failover": Setup(shards=CROSSED, sentinels=(), replica_lines=["cluster-replica-no-failover yes"], loses_machine=False),
    # After the failover
    "user-only-at-master": Setup(logins=USERS, damage=forget_user, loses_machine=False),
    "min-replicas-of-one": Setup(shards=[(1, 2)], server_lines=["min-replicas-to-write 1"], loses_machine=False),
    "full-replica": Setup(replica_lines=["maxmemory 3mb", "maxmemory-policy volatile-lru"], loses_machine=False),
    "evicting-replica": Setup(replica_lines=["maxmemory 3mb", "maxmemory-policy allkeys-lru"], loses_machine=False),
}

SETUPS = SOUND | BROKEN
