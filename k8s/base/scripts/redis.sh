#!/bin/sh
# Starts a Redis server. Replicas copy their master whatever it holds, so a server that may lack data waits, and the sentinels promote another.
#
#   role.sh         whom this server follows, or whether it may be the master
#   succession.sh   from when the sentinels may promote it
#   volume.sh       what its volume holds
set -eu

HERE=$(dirname "$0")
CONFIG=${CONFIG:-/config/redis.conf}
# shellcheck source=k8s/base/scripts/ask.sh
. "$HERE/ask.sh"
# shellcheck source=k8s/base/scripts/modules.sh
. "$HERE/modules.sh"
# shellcheck source=k8s/base/scripts/volume.sh
. "$HERE/volume.sh"
# shellcheck source=k8s/base/scripts/role.sh
. "$HERE/role.sh"
# shellcheck source=k8s/base/scripts/succession.sh
. "$HERE/succession.sh"

# The first process of a container ignores this signal otherwise, and a pod that waits could not be deleted in time.
trap 'exit 143' TERM
rm -f "$GO_AHEAD"-*
if volume_is_empty; then rm -f "$HAS_BEEN_IN_SYNC"; fi
warn_of_small_volume

choose_master

# Knows the same passwords, and may only read. Mastergate uses it for those who shall not write.
READER=mastergate-reader
# shellcheck disable=SC2086 # a list of words
shown=$(password_for_others "$REDIS_PASSWORDS" 6379 $SERVERS)
# shellcheck disable=SC2086
follow_server "$REDIS_PASSWORDS" "$shown" $SERVERS &

written=$(time_of_data)
become_successor &

# Written anew each time: passwords may have changed. Sentinels have the server rewrite it when its role changes.
configuration() {
    # A maxmemory of the configuration counts instead.
    if [ "$DEFAULT_MAXMEMORY" -gt 0 ]; then echo "maxmemory $DEFAULT_MAXMEMORY"; fi
    # Passwords say who may connect. A line of the configuration counts instead.
    if [ -n "${TLS_DIR:-}" ]; then echo "tls-auth-clients no"; fi
    echo "include $CONFIG"
    modules_beside "$CONFIG"
    listening 6379
    echo "dir $DATA"
    echo "replica-announce-ip $SELF"
    accepting "$REDIS_PASSWORDS"
    accepting "$REDIS_PASSWORDS" "$READER" '~*' '&*' +@read +@connection +@transaction +subscribe +psubscribe +unsubscribe +punsubscribe -@dangerous +info +role
    echo "masterauth $shown"
    if [ -n "$master" ]; then
        echo "replicaof $master 6379"
        not_yet_successor
    fi
}
umask 077
configured=$(configuration)
# Where the volume is full, ending would only make Kubernetes wait longer and longer between two attempts.
until printf '%s\n' "$configured" >"$OWN_CONFIG.new"; do
    say "waiting, because the volume takes no more data. Expand it, as k8s/README.md describes."
    sleep 5
done
mv "$OWN_CONFIG.new" "$OWN_CONFIG"

role=master
[ -z "$master" ] || role="a replica of $master"
say "starting as $role"
exec redis-server "$OWN_CONFIG"
