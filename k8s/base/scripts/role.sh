# Chooses the role in which a server starts; sourced by redis.sh.
#
#   most sentinels name another server    it follows that server
#   most sentinels name this server       it wants to be the master again
#   they give no word, the volume is new  it follows the server that is a master; if there is none, FIRST_MASTER wants to be the master
#   they give no word, this is a restart  after START_WAIT seconds it follows the server that is a master, or else wants its former role
#
# A server that wants to be the master waits as long as that could erase the data of others; see may_be_master.
# shellcheck shell=sh

# Sentinels that have just begun may not know of the last failover yet. What they are told takes two seconds.
AGREEMENT_SECONDS=10
ERASING="To make this server the master instead, which erases the data of all other servers"
# Sentinels that have restarted promote no replica that lost its master long before.
FORCING="If they promote none, 'mastergate failover --force' promotes the best replica."

# Sets $master to the server to follow, or to nothing if this server is the master.
choose_master() {
    waited=0
    until has_role; do
        sleep 1
        waited=$((waited + 1))
        refresh_passwords
    done
    stop_stand_in
}

has_role() {
    master=
    if ! named=$(master_by_majority); then
        if volume_is_empty; then begins_without_sentinels; else resumes_without_sentinels; fi
    elif [ "$named" = "$SELF" ]; then
        resumes_as_master
    else
        say "the sentinels name $named"
        master=$named
    fi
}

resumes_as_master() {
    rival=$(masters_among_servers | head -n 1)
    if [ -n "$rival" ] && [ "$waited" -lt "$AGREEMENT_SECONDS" ]; then
        report_wait "$rival is a master too" "The wait ends when the sentinels agree, or after $AGREEMENT_SECONDS s."
        return 1
    fi
    may_be_master
}

resumes_without_sentinels() {
    if [ "$waited" -lt "$START_WAIT" ]; then
        keeps_waiting without-sentinels "no majority of the sentinels names a master" \
            "The wait ends after $START_WAIT s. To go on without the sentinels now" && return 1
        waited=$START_WAIT
    fi
    master=$(masters_among_servers | head -n 1)
    # What the sentinels or the start script have last made of this server.
    [ -n "$master" ] || master=$(sed -n 's/^replicaof \([^ ]*\) .*/\1/p' "$OWN_CONFIG" | tail -n 1 | in_this_domain)
    [ -n "$master" ] || may_be_master
}

begins_without_sentinels() {
    master=$(masters_among_servers)
    case $master in
    '') ;;
    *[![:graph:]]*)
        report_wait "several servers are masters, and no majority of the sentinels names one" "$(how_to_demote)"
        return 1
        ;;
    *) return 0 ;;
    esac
    if [ "$SELF" = "$FIRST_MASTER" ]; then
        may_be_master
    else
        keep_stand_in
        ! keeps_waiting and-erase-data "this volume is empty, and no server is a master" \
            "At a first start, $FIRST_MASTER becomes the master. $ERASING"
    fi
}

# A server that waits here stays silent: the sentinels replace a silent master within seconds, but one that answers as a replica after half a minute.
may_be_master() {
    if volume_is_empty; then
        doubt=$(first_answer doubt_of_emptiness)
        reason="this volume is empty, and $doubt"
        outlook="The wait ends when all servers answer that they are empty, or when the sentinels promote one with data."
    elif keeps_append_only_file; then
        return 0
    else
        doubt=$(first_answer better_master)
        reason="this server may have lost its latest writes (appendonly no), and $doubt"
        outlook="The wait ends when the sentinels promote a replica."
    fi
    [ -z "$doubt" ] || ! keeps_waiting and-erase-data "$reason" "$outlook $FORCING $ERASING"
}

# doubt_of_emptiness SERVER: prints nothing only for a replica that answers that it is empty. Silence proves nothing.
doubt_of_emptiness() {
    case $(ask_redis "$1" INFO) in
    *loading:1* | *:keys=* | *number_of_functions:[1-9]*) echo "$1 has data" ;;
    *role:slave*) ;;
    *role:master*) echo "$1 is a master" ;;
    *) echo "$1 does not answer" ;;
    esac
}

# better_master SERVER: prints something if that server has keys, and may be promoted or has just been.
better_master() {
    case $(ask_redis "$1" INFO) in
    *slave_priority:[1-9]*:keys=* | *role:master*:keys=*)
        # After `mastergate allow-restore`, the operator wants the master's snapshot.
        [ "$(ask_redis "$1" EXISTS __mastergate:restore)" = 1 ] || echo "$1 has kept its data"
        ;;
    esac
}

# FIRST_MASTER waits until all others answer that they are empty, but a waiting script does not listen. So a temporary Redis answers for it.
# That Redis loads and stores nothing, is never ready, and is never promoted.
stand_in=
stand_in_passwords=
keep_stand_in() {
    if [ "$stand_in_passwords" = "$REDIS_PASSWORDS" ]; then
        [ "$(ask_redis 127.0.0.1 PING)" != PONG ] || return 0
        # The Secret with the certificate may come later than the pod.
        [ $((waited % REMINDER_SECONDS)) != 1 ] || say "Redis does not start.${TLS_DIR:+ Check tls.crt, tls.key and ca.crt in $TLS_DIR.}"
    fi
    stop_stand_in
    stand_in_passwords=$REDIS_PASSWORDS
    printf '%s\n' "$(listening 6379)" "${TLS_DIR:+tls-auth-clients no}" "$(accepting "$REDIS_PASSWORDS")" \
        "dir $DATA" 'dbfilename never-written.rdb' 'save ""' 'replicaof 127.0.0.1 1' 'replica-priority 0' | redis-server - >/dev/null &
    stand_in=$!
}

stop_stand_in() {
    [ -n "$stand_in" ] || return 0
    kill "$stand_in" 2>/dev/null || :
    wait "$stand_in" || :
    stand_in=
}
