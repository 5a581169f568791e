# Decides from when the sentinels may promote a server that has just started; sourced by redis.sh.
#
# A replica lacks what was written while it was away, so it starts with replica-priority 0. It gets its priority once it has caught up.
# After START_WAIT seconds without a master, older data is better than none. But a replica that has never had the data is not promoted, and
# neither is one whose append-only file was written earlier than that of another replica.
# shellcheck shell=sh

# Says that the volume has once had a master's data.
HAS_BEEN_IN_SYNC=$DATA/has-been-in-sync
PRIORITY=$(setting '(replica|slave)-priority' 100)
# Every replica needs a moment to connect, which is not worth a line in the log.
CONNECTING_SECONDS=5

# Prints the time by which restarted replicas compare their data; nothing if this server takes no part. Offsets cannot tell, because they
# restart at 0. Neither can a snapshot's time, because old data is saved anew at each stop.
time_of_data() {
    if keeps_append_only_file && [ -f "$HAS_BEEN_IN_SYNC" ] && [ "$PRIORITY" != 0 ]; then append_only_time; fi
}

# The lines of a starting replica's configuration. The others read the time from a setting, because settings are not replicated.
not_yet_successor() {
    echo "replica-priority 0"
    echo "proc-title-template '{title} {listen-addr} written ${written:-0}'"
}

# newer_replica SERVER: prints that server if it has restarted with later data, and can become the master.
newer_replica() {
    theirs=$(ask_redis "$1" CONFIG GET proc-title-template | sed -n 's/.* written \([0-9]*\)$/\1/p')
    [ "${theirs:-0}" -gt "$written" ] || return 0
    # The sentinels promote neither the server that they name, nor one that has had a link and lost it long ago.
    [ "$1" != "$(master_by_majority)" ] || return 0
    case $(ask_redis "$1" INFO replication) in *master_link_down_since_seconds:-1*) echo "$1" ;; esac
}

may_succeed_without_sync() {
    [ "$waited" -ge "$CONNECTING_SECONDS" ] || [ "$waited" -ge "$START_WAIT" ] || return 1
    if [ ! -f "$HAS_BEEN_IN_SYNC" ]; then
        keeps_waiting and-erase-data "this replica has no data, and its master is away" \
            "The wait ends when a master runs. To let the sentinels promote this replica, which erases the data of all other servers" && return 1
        touch "$HAS_BEEN_IN_SYNC" || :
        waited=$START_WAIT
    fi
    if [ "$waited" -lt "$START_WAIT" ]; then
        keeps_waiting without-master "the master is away, and may have newer data" \
            "The sentinels may promote this replica after $START_WAIT s. To allow that now" && return 1
        waited=$START_WAIT
    fi
    [ -n "$written" ] || return 0
    newer=$(first_answer newer_replica)
    [ -n "$newer" ] || return 0
    keeps_waiting and-erase-data "the data of $newer was written later" \
        "The wait ends when the sentinels promote that replica. To let them promote this one, which erases the later writes" && return 1
    written=
}

# set_priority NUMBER: changes only what this script has set last, because the stop script sets the priority too.
set_priority() {
    [ "$1" != "$given" ] || return 0
    # A replica whose volume is full goes on in memory, so that the master keeps a successor. Redis before 7.0 does not know this.
    ask_redis 127.0.0.1 CONFIG SET replica-ignore-disk-write-errors yes >/dev/null || :
    [ "$(ask_redis 127.0.0.1 CONFIG SET replica-priority "$1")" = OK ] && given=$1
}

# Runs beside the server, until that has the master's data. A priority that is given without that data is taken back if a newer replica starts.
become_successor() {
    waited=0
    given=
    while sleep 1 && kill -0 $$ 2>/dev/null; do
        refresh_passwords
        case $(ask_redis 127.0.0.1 INFO) in
        *loading:1*) waited=0 ;;
        *role:master* | *master_link_status:up*)
            touch "$HAS_BEEN_IN_SYNC" || :
            if set_priority "$PRIORITY"; then return; fi
            ;;
        *master_sync_in_progress:0*)
            waited=$((waited + 1))
            if may_succeed_without_sync; then set_priority "$PRIORITY" || :; else set_priority 0 || :; fi
            ;;
        # One unanswered question must not cost a replica its priority.
        *) [ "$given" = "$PRIORITY" ] || waited=0 ;;
        esac
    done
}
