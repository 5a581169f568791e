#!/bin/sh
# Starts a node of the Redis Cluster. What it was is in nodes.conf on its volume; its address, and perhaps everybody else's,
# is a new one whenever the pod is made anew.
#
# The node tells the others its own new address by itself, as long as one of those that it knows is where it was. When all
# were made anew at once none is: so it introduces itself to every name until each of them is connected.
set -eu

DATA=${DATA:-/data}
CONFIG=${CONFIG:-/config/redis.conf}
SELF=$SELF${DOMAIN:-}
REDIS_PASSWORD_FILE=${PASSWORD_FILE:-/run/secrets/redis/password}
# shellcheck source=k8s/base/scripts/passwords.sh
. "${COMMON:-/common}/passwords.sh"
PASSWORDS=$(passwords_of redis "$REDIS_PASSWORD_FILE")

node() { REDISCLI_AUTH=${PASSWORDS%% *} timeout 1 redis-cli -h "$POD_IP" --raw "$@" 2>/dev/null; }

# Prints the present addresses of the others.
others() {
    for name in $NODES; do
        name=$name${DOMAIN:-}
        [ "$name" = "$SELF" ] || getent ahostsv4 "$name" | head -n 1 | cut -d ' ' -f 1
    done
}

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

# A node that has never been in a cluster waits for the Job that makes one.
if [ -f "$DATA/nodes.conf" ] && [ "$(grep -c connected "$DATA/nodes.conf")" -gt 1 ]; then introduce & fi

names=
for name in $NODES; do names="$names $name${DOMAIN:-}"; done
# shellcheck disable=SC2086 # a list of words
shown=$(password_for_others "$PASSWORDS" 6379 $names)
# shellcheck disable=SC2086
follow_server "$PASSWORDS" "$shown" $names &

umask 077
{
    # Without a bound the kernel kills the server. The rest is for copies while it saves, buffers and fragmentation.
    if [ "${MEMORY_LIMIT:-0}" -gt 0 ]; then echo "maxmemory $((MEMORY_LIMIT * 60 / 100))"; fi
    echo "include $CONFIG"
    echo "dir $DATA"
    echo "cluster-announce-ip $POD_IP"
    echo "cluster-announce-hostname $SELF"
    accepting "$PASSWORDS"
    echo "masterauth $shown"
} >"$DATA/redis.conf"
exec redis-server "$DATA/redis.conf"
