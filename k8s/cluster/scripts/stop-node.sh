#!/bin/sh
# Before a node is stopped on purpose: if it is a master, one of its replicas takes over first, with all of its data. Clients wait for some
# milliseconds, instead of until the others have noticed the loss.
set -eu

# shellcheck source=k8s/cluster/scripts/nodes.sh
. "$(dirname "$0")/nodes.sh"

is_master() { [ "$(ask "$POD_IP" ROLE | head -n 1)" = master ]; }

# Tells those who ask below that this node ends. The start script forgets it.
ask "$POD_IP" CONFIG SET cluster-replica-no-failover yes >/dev/null || true
is_master || exit 0
# Whoever is stopped in the same moment has said so by then.
sleep 1

# A replica that stays.
replica() {
    id=$(ask "$POD_IP" CLUSTER MYID)
    # Fields: id, address, flags, master, ..., state of the link.
    for address in $(ask "$POD_IP" CLUSTER NODES |
        awk -v id="$id" '$4 == id && $3 !~ /fail|noaddr|handshake/ && $8 == "connected" { sub(/:[0-9]*@.*/, "", $2); print $2 }'); do
        if [ "$(ask "$address" CONFIG GET cluster-replica-no-failover | tail -n 1)" = no ]; then
            echo "$address"
            return
        fi
    done
}

await_successor() {
    tried=0
    while [ "$tried" -lt 20 ] && is_master; do
        sleep 0.1
        tried=$((tried + 1))
    done
}

offset() { ask "$1" INFO replication | sed -n 's/^master_repl_offset://p'; }

# Whether the successor has everything, in a cluster that works.
lacks_only_votes() {
    is_master && ask "$successor" CLUSTER INFO | grep -q ^cluster_state:ok || return 1
    # Its request may have been lost as well, so that this node still takes writes.
    [ "$(ask "$POD_IP" CLIENT PAUSE 10000 WRITE)" = OK ] || return 1
    copied=$(offset "$successor")
    [ -n "$copied" ] && [ "$copied" = "$(offset "$POD_IP")" ]
}

end=$(($(date +%s) + 15))
while is_master && [ "$(date +%s)" -lt "$end" ]; do
    successor=$(replica)
    # Where all nodes are stopped at once, each keeps its role.
    [ -n "$successor" ] || break
    answer=$(ask "$successor" CLUSTER FAILOVER) || true
    await_successor
    # After an election whose votes were lost, Redis holds no other for four node timeouts.
    if [ "$answer" = OK ] && lacks_only_votes; then
        ask "$successor" CLUSTER FAILOVER TAKEOVER >/dev/null || true
        await_successor
        # Until it has heard of its successor, it must take no writes.
        is_master && continue
    fi
    ask "$POD_IP" CLIENT UNPAUSE >/dev/null || true
done
