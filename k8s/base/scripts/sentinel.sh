#!/bin/sh
# Starts a sentinel. It keeps its file on its volume, and with that its id, its epochs and who the master is.
#
# A sentinel with a new volume asks the others; where no majority of them knows, it asks the servers, and begins once
# exactly one of them is a master.
set -eu

HERE=$(dirname "$0")
# shellcheck source=k8s/base/scripts/ask.sh
. "$HERE/ask.sh"

FILE=$DATA/sentinel.conf
umask 077

# The first process of a container ignores this signal otherwise, and a pod that waits could not be deleted in time.
trap 'exit 143' TERM

sentinel_count=$(echo "$SENTINELS" | wc -w)
quorum=$((sentinel_count / 2 + 1))

# Prints the file without what may have changed outside: passwords, times, TLS, the domain, and the members. A sentinel that is no longer there
# would count for a majority for ever.
former_state() {
    grep -v -e "^sentinel auth-pass " -e "^sentinel sentinel-pass " -e "^requirepass " -e "^user default " -e "^port " -e "^tls-" \
        -e "^sentinel down-after-milliseconds " -e "^sentinel failover-timeout " "$FILE" | in_this_domain |
        awk -v all=" $SENTINELS" -v quorum="$quorum" '
            $2 ~ /^known-(replica|slave)$/ { next }
            $2 == "known-sentinel" && !index(all, " " $4 " ") { next }
            $2 == "monitor" { $6 = quorum }
            { print }'
}

first_state() {
    echo "dir $DATA"
    # Names outlive addresses. Both must stand before the master's name does.
    echo "sentinel resolve-hostnames yes"
    echo "sentinel announce-hostnames yes"
    echo "sentinel announce-ip $SELF"
    echo "sentinel monitor $MASTER_NAME $master 6379 $quorum"
}

# Sets $master, if the other sentinels or the servers leave no doubt.
knows_master() {
    master=$(master_by_majority) && return 0
    master=$(masters_among_servers)
    case $master in
    '')
        report_wait "this volume is empty, and no server is a master" "The servers' logs say why. If the master is lost for good," \
            "compare the replicas with 'sh /scripts/cli.sh INFO keyspace'. With the best one's name in place of CHOSEN," \
            "run: $(entering CHOSEN) sh /scripts/cli.sh REPLICAOF NO ONE"
        ;;
    *[![:graph:]]*) report_wait "several servers are masters: $(echo "$master" | tr '\n' ' ')" "$(how_to_demote)" ;;
    *) return 0 ;;
    esac
    return 1
}

# The list is made anew at each start. While names do not resolve, a sentinel writes the master's name in place of each replica's, and it
# would refuse that file.
list_replicas() {
    # A master that an operator has given by its address must not be listed as its own replica.
    case " $SERVERS" in
    *" $master "*) listed=$SERVERS ;;
    *) listed=$(in_this_domain <"$FILE" 2>/dev/null | awk '$2 ~ /^known-(replica|slave)$/ { printf "%s ", $4 }') ;;
    esac
    for server in $SERVERS; do
        case " $listed" in *" $server "*) [ "$server" = "$master" ] || echo "sentinel known-replica $MASTER_NAME $server 6379" ;; esac
    done
}

if grep -q "^sentinel monitor $MASTER_NAME " "$FILE" 2>/dev/null; then
    former_state >"$FILE.new"
    master=$(awk -v name="$MASTER_NAME" '$2 == "monitor" && $3 == name { print $4 }' "$FILE.new")
else
    waited=0
    until knows_master; do
        sleep 1
        waited=$((waited + 1))
        refresh_passwords
    done
    first_state >"$FILE.new"
fi
list_replicas >>"$FILE.new"
say "watching the master $master, with a quorum of $quorum among $sentinel_count sentinels"

# shellcheck disable=SC2086 # a list of words
shown=$(password_for_others "$SENTINEL_PASSWORDS" 26379 $SENTINELS)
# shellcheck disable=SC2086
shown_to_redis=$(password_for_others "$REDIS_PASSWORDS" 6379 $SERVERS)

# Keeps the passwords of this sentinel up to date, as long as it runs.
follow_sentinel() {
    accepted=$SENTINEL_PASSWORDS
    served=$(certificate)
    while sleep "$PASSWORD_PAUSE" && kill -0 $$ 2>/dev/null; do
        if accept_changes 26379 "$accepted" sentinel "$SENTINEL_PASSWORD_FILE"; then accepted=$passwords; fi
        wanted=${accepted%% *}
        # shellcheck disable=SC2086
        if [ "$wanted" != "$shown" ] && ! is_refused "$wanted" 26379 $SENTINELS && tell 26379 "$accepted" "SENTINEL CONFIG SET sentinel-pass $wanted"; then
            shown=$wanted
            say "shows the new password to the other sentinels"
        fi
        wanted=$(passwords_of redis "$REDIS_PASSWORD_FILE") || continue
        wanted=${wanted%% *}
        # shellcheck disable=SC2086
        if [ "$wanted" != "$shown_to_redis" ] && ! is_refused "$wanted" 6379 $SERVERS && tell 26379 "$accepted" "SENTINEL SET $MASTER_NAME auth-pass $wanted"; then
            shown_to_redis=$wanted
            say "shows the new password to the servers"
        fi
        # A sentinel reads its certificate when it starts. This one ends, and Kubernetes starts it again.
        # shellcheck disable=SC2086
        if [ "$(certificate)" != "$served" ] && is_turn $SENTINELS && all_answer; then
            say "starts again with the new certificate"
            kill $$
        fi
    done
}

# One after the other: each has ten seconds for itself, by the clock.
is_turn() {
    shift $(($(date +%s) / 10 % $#))
    [ "$1" = "$SELF" ]
}

all_answer() {
    for sentinel in $SENTINELS; do [ "$(ask_sentinel "$sentinel" PING)" = PONG ] || return 1; done
}
follow_sentinel &

{
    listening 26379
    if [ -n "${TLS_DIR:-}" ]; then echo "tls-auth-clients no"; fi
    accepting "$SENTINEL_PASSWORDS"
    echo "sentinel sentinel-pass $shown"
    echo "sentinel auth-pass $MASTER_NAME $shown_to_redis"
    echo "sentinel down-after-milliseconds $MASTER_NAME $DOWN_AFTER"
    echo "sentinel failover-timeout $MASTER_NAME $FAILOVER_TIMEOUT"
} >>"$FILE.new"
mv "$FILE.new" "$FILE"
exec redis-server "$FILE" --sentinel
