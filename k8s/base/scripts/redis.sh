#!/bin/sh
# Starts a Redis server in the role that it has now, which it learns from the sentinels.
#
#   a majority of the sentinels names another   a replica of that one
#   a majority names this one                   the master again, with the data of its volume; but where the volume is
#                                               new, the replicas know more: it waits until one of them is the master.
#                                               If another server is a master, it waits until the sentinels agree
#   no majority, nothing has ever run here      FIRST_MASTER is the master and the others are its replicas, unless some
#                                               server is a master already: then its replica
#   no majority, and this is a restart          it waits START_WAIT seconds for one, then looks for a master among the
#                                               servers, and at last goes on as what it was
#
# FIRST_MASTER does not begin with a new volume while another server shows data: its replicas would copy the empty server.
#
# A replica succeeds the master only once it has caught up with it: one that has just begun lacks what was written since it ended.
#
# So a server never makes itself the master beside another that it can see, and one that sees nobody is no danger either:
# clients go where the sentinels point, and these make it a replica as soon as they see it.
set -eu

HERE=$(dirname "$0")
CONFIG=${CONFIG:-/config/redis.conf}
# shellcheck source=k8s/base/scripts/ask.sh
. "$HERE/ask.sh"
# shellcheck source=k8s/base/scripts/modules.sh
. "$HERE/modules.sh"

FILE=$DATA/redis.conf
was_here=no
[ -f "$FILE" ] && was_here=yes
# What the sentinels or this script have made of this server last.
was_replica_of=$(sed -n 's/^replicaof \([^ ]*\) .*/\1/p' "$FILE" 2>/dev/null | tail -n 1)

# Whether this server may be the master although its volume is new.
may_begin_empty() {
    [ "$SELF" = "$FIRST_MASTER" ] || return 1
    holder=$(servers_with_data | head -n 1)
    [ -n "$holder" ] || return 0
    if [ $((waited % 30)) = 0 ]; then
        say "$holder has data, and this volume is new: waiting until a replica is promoted" >&2
    fi
    return 1
}

# Prints whom to follow; nothing for nobody.
find_master() {
    waited=0
    while :; do
        if named=$(master_by_majority); then
            if [ "$named" != "$SELF" ]; then
                say "the sentinels name $named" >&2
                echo "$named"
                return
            elif [ "$was_here" = yes ]; then
                # Sentinels that have just begun may not know of the last failover yet. What they are told takes two seconds.
                others=$(masters_among_servers)
                if [ -z "$others" ] || [ "$waited" -ge 10 ]; then
                    say "the sentinels name this server" >&2
                    return
                fi
                say "the sentinels name this server, but $others is a master: waiting until they agree" >&2
            elif [ "$waited" = 0 ]; then
                say "the sentinels name this server, whose volume is new: waiting until they choose a replica" >&2
            fi
        elif [ "$was_here" = no ]; then
            masters=$(masters_among_servers)
            case $masters in
            '')
                # Whoever is not the first waits for the first one.
                if may_begin_empty; then
                    say "nobody knows of a master: this is the first start" >&2
                    return
                fi
                [ "$waited" -gt 0 ] || [ "$SELF" = "$FIRST_MASTER" ] || say "waiting for $FIRST_MASTER" >&2
                ;;
            *[![:graph:]]*) say "several servers are masters: $masters; waiting for the sentinels" >&2 ;;
            *)
                say "$masters is a master" >&2
                echo "$masters"
                return
                ;;
            esac
        else
            [ "$waited" -gt 0 ] || say "waiting for a majority of the sentinels" >&2
        fi
        if [ "$waited" -ge "$START_WAIT" ] && { [ "$was_here" = yes ] || [ "$SELF" = "$FIRST_MASTER" ]; }; then
            masters=$(masters_among_servers | head -n 1)
            if [ -n "$masters" ] || [ "$was_here" = yes ] || may_begin_empty; then
                say "no word from the sentinels for $waited s; a master among the servers: ${masters:-none, so this server goes on as it was}" >&2
                echo "${masters:-$was_replica_of}"
                return
            fi
        fi
        sleep 1
        waited=$((waited + 1))
    done
}

master=$(find_master)

# Knows the same passwords, and may only read. Mastergate uses it for those who shall not write.
READER=mastergate-reader
# shellcheck disable=SC2086 # a list of words
shown=$(password_for_others "$REDIS_PASSWORDS" 6379 $SERVERS)
# shellcheck disable=SC2086
follow_server "$REDIS_PASSWORDS" "$shown" $SERVERS &

# What the configuration says, or what Redis does without a word.
priority=$(awk 'tolower($1) ~ /^"?(replica|slave)-priority"?$/ { last = $2 } END { gsub(/"/, "", last); print last == "" ? 100 : last }' "$CONFIG")
# Says that the volume has once had a master's data.
COPIED=$DATA/has-been-in-sync

# Gives this server its priority when it has the master's data. Where no master has been there for START_WAIT seconds, older data is better
# than none, but an empty server stays what it is.
succeed_when_ready() {
    alone=0
    while sleep 1 && kill -0 $$ 2>/dev/null; do
        if known=$(passwords_of redis "$REDIS_PASSWORD_FILE"); then REDIS_PASSWORDS=$known; fi
        case $(ask_redis 127.0.0.1 INFO) in
        *loading:1*) alone=0 && continue ;;
        *role:master* | *master_link_status:up*) touch "$COPIED" || true ;;
        *master_sync_in_progress:0*)
            alone=$((alone + 1))
            if [ "$alone" -lt "$START_WAIT" ] || [ ! -f "$COPIED" ]; then continue; fi
            ;;
        *) alone=0 && continue ;;
        esac
        # A replica whose volume is full goes on in memory, so that the master keeps a successor. Redis before 7.0 does not know this.
        ask_redis 127.0.0.1 CONFIG SET replica-ignore-disk-write-errors yes >/dev/null || true
        if [ "$(ask_redis 127.0.0.1 CONFIG SET replica-priority "$priority")" = OK ]; then return; fi
    done
}
succeed_when_ready &

# Written anew each time: passwords may have changed. Sentinels have the server rewrite it when its role changes.
configuration() {
    # Without a bound the kernel kills the server, and then each one that takes over. The rest is for copies while it saves, buffers
    # and fragmentation. A maxmemory of the configuration counts instead.
    if [ "${MEMORY_LIMIT:-0}" -gt 0 ]; then echo "maxmemory $((MEMORY_LIMIT * 60 / 100))"; fi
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
        echo "replica-priority 0"
    fi
}
umask 077
configured=$(configuration)
# Where the volume is full, ending would only make Kubernetes wait longer and longer between two attempts.
until printf '%s\n' "$configured" >"$FILE.new"; do
    say "cannot write to the volume"
    sleep 5
done
mv "$FILE.new" "$FILE"

role=master
[ -z "$master" ] || role="a replica of $master"
say "starting as $role"
exec redis-server "$FILE"
