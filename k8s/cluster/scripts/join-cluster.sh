#!/bin/sh
# Run by an operator in a node with a new volume: makes it a replica of the master that has the fewest, in place of the node that it has been.
set -eu

# shellcheck source=k8s/cluster/scripts/nodes.sh
. "$(dirname "$0")/nodes.sh"

refuse() {
    echo "$*" >&2
    exit 1
}

if is_member "$POD_IP"; then refuse "$SELF is in a cluster already."; fi
member=$(some_member)
[ -n "$member" ] || refuse "No other node answers that it is in a cluster. Start the other nodes, or let the Job create-cluster make a cluster."

# Fields: id, address with the name, flags, ..., and from the ninth on the slots.
former=$(ask "$member" CLUSTER NODES | awk -v self=",$SELF" 'index($2, self)')
if echo "$former" | awk 'NF > 8 { found = 1 } END { exit !found }'; then
    refuse "The former node of $SELF still has slots. Wait until its replica has taken over, and run this again."
fi
for id in $(echo "$former" | cut -d ' ' -f 1); do
    for address in $(others); do ask "$address" CLUSTER FORGET "$id" >/dev/null || :; done
done
REDISCLI_AUTH=${PASSWORDS%% *} exec redis-cli --cluster add-node "$POD_IP:6379" "$member:6379" --cluster-slave
