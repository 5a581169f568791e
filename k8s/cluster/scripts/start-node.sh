#!/bin/sh
# Starts a node of the Redis Cluster. What it was is in nodes.conf on its volume; its address, and perhaps everybody else's,
# is a new one whenever the pod is made anew.
#
# The node tells the others its own new address by itself, as long as one of those that it knows is where it was. When all
# were made anew at once none is: so it introduces itself to every name until each of them is connected.
set -eu

CONFIG=${CONFIG:-/config/redis.conf}
# shellcheck source=k8s/cluster/scripts/nodes.sh
. "$(dirname "$0")/nodes.sh"
# shellcheck source=k8s/base/scripts/modules.sh
. "$COMMON/modules.sh"
# shellcheck source=k8s/base/scripts/volume.sh
. "$COMMON/volume.sh"
# shellcheck source=k8s/base/scripts/waits.sh
. "$COMMON/waits.sh"

node() { ask "$POD_IP" "$@"; }

# Whether this node is connected with every other one where that is now.
is_whole() {
    view=$(node CLUSTER NODES) || return 1
    # Fields: id, address, flags, ..., state of the link.
    echo "$view" | awk '$3 !~ /myself/ && ($3 ~ /fail|noaddr|handshake/ || $8 != "connected") { exit 1 }' || return 1
    [ "$(echo "$addresses" | grep -c .)" -ge "$(($(echo "$NODES" | wc -w) - 1))" ] || return 1
    for address in $addresses; do
        case $view in *" $address:6379@"*) ;; *) return 1 ;; esac
    done
}

introduce() {
    tried=0
    whole=0
    # A lost node counts as connected until the node timeout has passed, and the DNS may tell old addresses for half a minute: so all must be
    # well for a while.
    while [ "$tried" -lt 200 ] && [ "$whole" -lt 4 ]; do
        sleep 3
        tried=$((tried + 1))
        addresses=$(others)
        if is_whole; then
            whole=$((whole + 1))
            continue
        fi
        whole=0
        for address in $addresses; do
            # A node with a new volume would join as a master without slots, and then count as ready.
            is_member "$address" || continue
            # Meeting a node that is connected replaces the link to it, and a vote that is on its way gets lost.
            echo "$view" | grep -F " $address:6379@" | grep -v -e fail -e noaddr | grep -q " connected" || node CLUSTER MEET "$address" 6379 >/dev/null || true
        done
    done
}

# A replica that learns its master's new address from the others goes on looking for it at the old one, for ever. Told again whose replica
# it is, it looks at the new one.
keep_replicating() {
    while sleep 5 && kill -0 $$ 2>/dev/null; do
        if known=$(passwords_of redis "$REDIS_PASSWORD_FILE"); then PASSWORDS=$known; fi
        replication=$(node INFO replication | tr -d '\r')
        case $replication in *master_link_status:down*) ;; *) continue ;; esac
        sought=$(echo "$replication" | sed -n 's/^master_host://p')
        # Fields: id, address, flags, master, ...
        master=$(node CLUSTER NODES | awk -v sought="$sought" '
            { address = $2; sub(/:[0-9]*@.*/, "", address); addresses[$1] = address }
            $3 ~ /myself/ { master = $4 }
            END { if (addresses[master] != "" && addresses[master] != sought) print master }')
        [ -z "$master" ] || node CLUSTER REPLICATE "$master" >/dev/null || true
    done
}
keep_replicating &

# A node that has never been in a cluster waits for the Job that makes one. If the cluster exists already, an operator adds the node.
await_cluster() {
    waited=0
    while sleep 5 && kill -0 $$ 2>/dev/null; do
        if known=$(passwords_of redis "$REDIS_PASSWORD_FILE"); then PASSWORDS=$known; fi
        waited=$((waited + 5))
        member=$(some_member)
        if is_member "$POD_IP"; then return; fi
        if [ -n "$member" ]; then
            report_wait "this volume is new, and the cluster of $member does not know this node" \
                "To join it as a replica, for one node at a time, run: $(entering "$SELF") sh /scripts/join-cluster.sh"
        else
            report_wait "this volume is new, and no other node answers that it is in a cluster" "Start the nodes that are down." \
                "At a first start, the Job create-cluster then makes the cluster. If that Job is gone, apply the manifests again."
        fi
    done
}

if [ -f "$DATA/nodes.conf" ] && [ "$(grep -c connected "$DATA/nodes.conf")" -gt 1 ]; then introduce & else await_cluster & fi
warn_of_small_volume

names=
for name in $NODES; do names="$names $name${DOMAIN:-}"; done
# shellcheck disable=SC2086 # a list of words
shown=$(password_for_others "$PASSWORDS" 6379 $names)
# shellcheck disable=SC2086
follow_server "$PASSWORDS" "$shown" $names &

umask 077
{
    if [ "$DEFAULT_MAXMEMORY" -gt 0 ]; then echo "maxmemory $DEFAULT_MAXMEMORY"; fi
    echo "include $CONFIG"
    modules_beside "$CONFIG"
    echo "dir $DATA"
    echo "cluster-announce-ip $POD_IP"
    echo "cluster-announce-hostname $SELF"
    accepting "$PASSWORDS"
    echo "masterauth $shown"
} >"$OWN_CONFIG"
exec redis-server "$OWN_CONFIG"
