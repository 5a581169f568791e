#!/bin/sh
# Before a server is stopped on purpose: if it is the master, the sentinels move the master first. Commands wait in
# Mastergate meanwhile, and none is lost.
#
# Where all servers are stopped at once, as when a namespace is emptied, the master stays what it is: one that is about to end
# too would take the newest data with it, and the next start would begin without them.
set -eu

HERE=$(dirname "$0")
# shellcheck source=k8s/base/scripts/ask.sh
. "$HERE/ask.sh"

# By its address, because the cluster's DNS may be ending too.
ask_self() { ask_redis 127.0.0.1 "$@"; }

# Tells the sentinels, and those who ask below, that this server is nobody's successor any more. The start script forgets it.
ask_self CONFIG SET replica-priority 0 >/dev/null || true
WITHOUT_HANDOVER="commands wait until the sentinels have noticed the loss, and the last writes may be lost"
case $(ask_self ROLE | head -n 1) in
master) ;;
slave) exit 0 ;;
*)
    say "this server does not tell its role, so it stops without a handover. If it is the master, $WITHOUT_HANDOVER"
    exit 0
    ;;
esac
# Whoever is stopped in the same moment has said so by then, and the sentinels, which look when a failover begins, know it.
sleep 2

offset() { tr -d '\r' | sed -n "s/^$1:\([0-9]*\)$/\1/p"; }

# While writes wait, only the servers that have just answered are asked. For half a minute the DNS may tell the former address of a new pod, and
# each question to that address takes a second. Mastergate would follow the sentinels before this server has refused the waiting writes.
name_if_answering() { [ -z "$(ask_redis "$1" PING)" ] || echo "$1"; }

# Prints "yes" if another server could take over now, "no" if there is none that stays, "late" if one lacks data: the sentinels do not
# wait for it.
successor_is_ready() {
    written=$(ask_self INFO replication | offset master_repl_offset)
    ready=no
    for server in $answering; do
        priority=$(ask_redis "$server" CONFIG GET replica-priority | tail -n 1)
        [ "${priority:-0}" != 0 ] || continue
        copied=$(ask_redis "$server" INFO replication | offset slave_repl_offset)
        if [ "${copied:-0}" -lt "${written:-0}" ]; then
            echo late
            return
        fi
        ready=yes
    done
    echo "$ready"
}

# The master that there is beside this one, if any.
other_master() {
    for server in $answering; do
        if [ "$(ask_redis "$server" ROLE | head -n 1)" = master ]; then
            echo "$server"
            return
        fi
    done
}

# Writes wait from before the successor is chosen until this server is its replica, and are refused then. So a client that has not heard
# of the change is told nothing false. The pause ends by itself if this script does.
hold_writes() { ask_self CLIENT PAUSE 5000 WRITE >/dev/null || true; }
release_writes() { ask_self CLIENT UNPAUSE >/dev/null || true; }

is_failing_over() { ask_sentinel "$1" SENTINEL MASTER "$MASTER_NAME" | grep -A 1 '^flags$' | grep -q failover_in_progress; }

# Prints what the first answering sentinel knows of the replicas.
listed_replicas() {
    for sentinel in $SENTINELS; do
        if ask_sentinel "$sentinel" SENTINEL REPLICAS "$MASTER_NAME"; then return; fi
    done
}

# Prints a replica of this server that the sentinel does not reach, as while the DNS tells a new pod's former address.
# Other replicas than these pods, such as a copy at another site, may be out of reach for good. So may one whose node has died: a living
# replica acknowledges every second, and its lag is the time since it has done so.
unreached_replica() {
    linked=$(ask_self INFO replication | sed -n 's/^slave[0-9]*:ip=\([^,]*\),.*,lag=[0-2][^0-9].*/\1/p' | tr '\n' ' ')
    listed_replicas | awk -v linked=" $linked" -v servers=" $SERVERS" '
        field == "ip" { name = $0 }
        field == "flags" && /s_down|disconnected/ && index(linked, " " name " ") && index(servers, " " name " ") { print name; exit }
        { field = $0 }'
}

# In a failover, the sentinel asks each replica for its role a second after its last question. If that question was recent, the sentinel would
# announce the successor before this server has refused the waiting writes, and their outcome would be unknown to Mastergate.
# A replica without a link is asked every second anyway.
# The input is an answer to SENTINEL REPLICAS. After waiting_end the result is always false, so that the handover is still tried in time.
was_replica_just_asked() {
    awk '
        field == "info-refresh" { age = $0 }
        field == "master-link-status" && $0 == "ok" && age < 1000 { found = 1 }
        { field = $0 }
        END { exit !found }' && [ "$(date +%s)" -lt "$waiting_end" ]
}

# Both long before Kubernetes loses its patience (terminationGracePeriodSeconds).
waiting_end=$(($(date +%s) + 30))
end=$((waiting_end + 10))

# The sentinels could not tell such a replica of its new master. It would fall behind, and could still be promoted in the next failover.
waited=0
while unreached=$(unreached_replica) && [ -n "$unreached" ]; do
    if [ "$(date +%s)" -ge "$waiting_end" ]; then
        say "giving up the wait for $unreached. That replica may fall behind, and writes are lost if a failover promotes it before it has caught up"
        break
    fi
    report_wait "the sentinels do not reach $unreached yet" "Writes go on, and the master is handed over after 30 s at the latest."
    sleep 1
    waited=$((waited + 1))
done

chosen=
while :; do
    if [ "$(date +%s)" -ge "$end" ]; then
        say "giving up, because no other server has taken over in time. This master stops without a handover, so $WITHOUT_HANDOVER"
        break
    fi
    if [ -n "$chosen" ]; then
        hold_writes
        successor=$(other_master)
        if [ -z "$successor" ] && is_failing_over "$chosen"; then
            sleep 0.1
            continue
        fi
    else
        successor=$(master_by_majority) || successor=$SELF
        [ "$successor" != "$SELF" ] || successor=
    fi
    if [ -n "$successor" ]; then
        ask_self REPLICAOF "$successor" 6379 >/dev/null || true
        say "$successor has taken over"
        break
    fi
    chosen=
    answering=$(answers name_if_answering)
    # A former master that the sentinels have not made a replica yet could be taken for the successor.
    if [ -n "$(other_master)" ]; then
        release_writes
        sleep 1
        continue
    fi
    if listed_replicas | was_replica_just_asked; then
        release_writes
        sleep 1
        continue
    fi
    hold_writes
    tried=0
    while answer=$(successor_is_ready) && [ "$answer" = late ] && [ "$tried" -lt 10 ]; do
        tried=$((tried + 1))
        sleep 0.1
    done
    if [ "$answer" = no ]; then
        say "no other server can take over, so this one stops as the master"
        break
    elif [ "$answer" = yes ]; then
        # One of them is enough: a second failover that begins while one is under way is refused.
        for sentinel in $SENTINELS; do
            replicas=$(ask_sentinel "$sentinel" SENTINEL REPLICAS "$MASTER_NAME") || continue
            # The sentinel may have asked a replica for its role since the check above. That check only spares the clients a needless pause.
            if echo "$replicas" | was_replica_just_asked; then break; fi
            if [ "$(ask_sentinel "$sentinel" SENTINEL FAILOVER "$MASTER_NAME")" = OK ]; then
                chosen=$sentinel
                break
            fi
        done
    fi
    if [ -z "$chosen" ]; then
        release_writes
        sleep 1
    fi
done
release_writes
