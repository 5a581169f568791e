# Questions to the nodes of the cluster; sourced by the scripts that run in a node's container.
# shellcheck shell=sh

DATA=${DATA:-/data}
COMMON=${COMMON:-/common}
SELF=$SELF${DOMAIN:-}
REDIS_PASSWORD_FILE=${PASSWORD_FILE:-/run/secrets/redis/password}
# shellcheck source=k8s/base/scripts/passwords.sh
. "$COMMON/passwords.sh"
PASSWORDS=$(passwords_of redis "$REDIS_PASSWORD_FILE")

# ask ADDRESS WORD...: the answer, if it comes within a second.
ask() {
    host=$1
    shift
    cli 1 "${PASSWORDS%% *}" -h "$host" --raw "$@" 2>/dev/null
}

# Prints the present addresses of the other nodes, by IPv6 only if they have no other.
others() {
    for name in $NODES; do
        name=$name${DOMAIN:-}
        [ "$name" = "$SELF" ] || { getent ahostsv4 "$name" || getent ahosts "$name"; } | head -n 1 | cut -d ' ' -f 1
    done
}

# is_member ADDRESS: whether that node answers that it knows another.
is_member() { ask "$1" CLUSTER INFO | grep -qE '^cluster_known_nodes:([2-9]|1[0-9])'; }

# Prints the address of another node that is in a cluster; nothing if none is.
some_member() {
    for address in $(others); do
        if is_member "$address"; then
            echo "$address"
            return
        fi
    done
}
