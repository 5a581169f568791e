#!/bin/sh
# Run by an operator in a node with a new volume: makes it a replica of the master that has the fewest, in place of the node that it has been.
set -eu

# shellcheck source=k8s/cluster/scripts/nodes.sh
. "$(dirname "$0")/nodes.sh"

export REDISCLI_AUTH="${PASSWORDS%% *}"

refuse() {
    echo "$*" >&2
    exit 1
}

if is_member "$POD_IP"; then refuse "$SELF is in a cluster already."; fi
member=$(some_member)
[ -n "$member" ] || refuse "No other node answers that it is in a cluster. Start the other nodes, or let the Job create-cluster make a cluster."

# Fields: id, address with the name, flags, ..., and from the ninth on the slots.
view=$(ask "$member" CLUSTER NODES)
if echo "$view" | awk -v self=",$SELF" 'NF > 8 && (index($2, self) || $3 ~ /fail|noaddr/) { found = 1 } END { exit !found }'; then
    [ "${1:-}" = --give-up-slots ] || refuse "A master with slots is gone. Wait until its replica has taken over, and run this again." \
        "If it has no replica left, the data of its slots is lost. Then run this with --give-up-slots, which gives them to the other masters."
    echo yes | redis-cli --cluster fix "$member:6379" --cluster-fix-with-unreachable-masters >/dev/null
    # The nodes need a moment to agree on the new owners.
    sleep 5
fi
for id in $(echo "$view" | awk -v self=",$SELF" 'index($2, self) { print $1 }'); do
    for address in $(others); do ask "$address" CLUSTER FORGET "$id" >/dev/null || :; done
done
exec redis-cli --cluster add-node "$POD_IP:6379" "$member:6379" --cluster-slave
