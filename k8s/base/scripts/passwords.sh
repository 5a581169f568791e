# Passwords and certificates that change while servers and sentinels run; sourced by the scripts beside it.
#
# Kubernetes writes a changed Secret into the pods' files within about two minutes, into each at another moment. So everybody
# accepts the former password as well for PASSWORD_OVERLAP seconds, and shows the new one to the others once none of them
# refuses it.
#
# Where TLS_DIR names a folder with tls.crt, tls.key and ca.crt, everybody speaks TLS alone.
# shellcheck shell=sh

say() { echo "$(date -u +%FT%TZ) $SELF: $*"; }

PASSWORD_OVERLAP=${PASSWORD_OVERLAP:-600}
PASSWORD_PAUSE=${PASSWORD_PAUSE:-5}

# cli SECONDS PASSWORD ARGUMENT...: redis-cli with a time limit. The password goes by the environment, where no list of processes shows it.
# This does without timeout(1): that of BusyBox leaves an orphan, which Redis, as the container's first process, never reaps.
cli() (
    sleep "$1" >/dev/null 2>&1 &
    alarm=$!
    secret=$2
    shift 2
    exec 3<&0
    (
        REDISCLI_AUTH=$secret redis-cli ${TLS_DIR:+--tls --cacert "$TLS_DIR/ca.crt"} "$@" <&3 &
        trap 'kill -KILL $! 2>/dev/null' TERM
        status=0
        wait $! 2>/dev/null || status=$?
        wait 2>/dev/null
        kill -KILL "$alarm" 2>/dev/null || :
        exit "$status"
    ) &
    if wait "$alarm" 2>/dev/null; then kill $! 2>/dev/null || :; fi
    wait $! 2>/dev/null
)

# passwords_of NAME FILE: prints the password in FILE, and after it the one before while that still counts.
passwords_of() {
    memory=$DATA/password-$1
    new=$(cat "$2")
    # Servers and sentinels write their files anew by themselves, and sentinels put no quotes around a password.
    case $new in
    '' | *[!A-Za-z0-9._~@%^+=:,/-]*)
        echo "$2: a password may hold letters, digits and . _ ~ @ % ^ + = : , / - alone, and must not be empty" >&2
        return 1
        ;;
    esac
    current=-
    former=-
    since=0
    if [ -f "$memory" ]; then read -r current former since <"$memory" || :; fi
    now=$(date +%s)
    if [ "$new" != "$current" ]; then
        former=$current
        current=$new
        since=$now
        (umask 077 && echo "$current $former $since" >"$memory.new") && mv "$memory.new" "$memory"
    fi
    if [ "$former" != - ] && [ $((now - since)) -lt "$PASSWORD_OVERLAP" ]; then current="$current $former"; fi
    # echo would take the password -n for an option.
    printf '%s\n' "$current"
}

# is_refused PASSWORD PORT HOST...: whether any of them knows the password not yet. Who does not answer learns it at its start.
is_refused() {
    candidate=$1
    port=$2
    shift 2
    for host; do
        case $(cli 1 "$candidate" -h "$host" -p "$port" PING 2>&1) in *NOAUTH* | *WRONGPASS*) return 0 ;; esac
    done
    return 1
}

# password_for_others "PASSWORD..." PORT HOST...: prints the newest password that none of them refuses.
password_for_others() {
    candidates=$1
    shift
    for password in $candidates; do
        if [ "$password" = "${candidates##* }" ] || ! is_refused "$password" "$@"; then
            printf '%s\n' "$password"
            return
        fi
    done
}

# accepting "PASSWORD..." [USER RIGHT...]: the line of a configuration by which all of these passwords are accepted.
accepting() {
    accepted=$1
    shift
    [ $# -gt 0 ] || set -- default '~*' '&*' +@all
    printf 'user %s on' "$1"
    shift
    printf ' %s' "$@"
    for password in $accepted; do printf ' >%s' "$password"; done
    echo
}

# listening PORT: the lines of a configuration by which a server or a sentinel listens there, with TLS or without.
listening() {
    if [ -z "${TLS_DIR:-}" ]; then
        echo "port $1"
        return
    fi
    echo "port 0"
    echo "tls-port $1"
    echo "tls-cert-file $TLS_DIR/tls.crt"
    echo "tls-key-file $TLS_DIR/tls.key"
    echo "tls-ca-cert-file $TLS_DIR/ca.crt"
    # Towards the master, the servers and the other sentinels too.
    echo "tls-replication yes"
}

# What tells one certificate from the next.
certificate() { [ -z "${TLS_DIR:-}" ] || cat "$TLS_DIR/tls.crt" "$TLS_DIR/ca.crt" | cksum; }

# tell PORT "PASSWORD..." WORD...: has the own server run a command, which no list of processes shows.
tell() {
    port=$1
    known=$2
    shift 2
    for password in $known; do
        case $(echo "$*" | cli 2 "$password" -p "$port" 2>&1) in OK) return 0 ;; esac
    done
    return 1
}

# accept_changes PORT "PASSWORD..." NAME FILE: accepts what has changed since, and sets $passwords. Fails if nothing has.
accept_changes() {
    passwords=$(passwords_of "$3" "$4") && [ "$passwords" != "$2" ] || return 1
    rules=
    for password in $passwords; do rules="$rules >$password"; done
    tell "$1" "$2 $passwords" "ACL SETUSER default resetpass$rules"
}

# follow_server "ACCEPTED..." SHOWN HOST...: keeps the passwords of this server up to date, as long as it runs.
follow_server() {
    accepted=$1
    shown=$2
    served=$(certificate)
    shift 2
    while sleep "$PASSWORD_PAUSE" && kill -0 $$ 2>/dev/null; do
        if accept_changes 6379 "$accepted" redis "$REDIS_PASSWORD_FILE"; then
            accepted=$passwords
            [ -z "${READER:-}" ] || tell 6379 "$accepted" "ACL SETUSER $READER resetpass$rules" || :
            say "accepts $(echo "$accepted" | wc -w) password(s)"
        fi
        wanted=${accepted%% *}
        if [ "$wanted" != "$shown" ] && ! is_refused "$wanted" 6379 "$@" && tell 6379 "$accepted" "CONFIG SET masterauth $wanted"; then
            shown=$wanted
            say "shows the new password to its master"
        fi
        present=$(certificate)
        # The name of the file is the same; Redis reads it again, and the key and the CA with it.
        if [ "$present" != "$served" ] && tell 6379 "$accepted" "CONFIG SET tls-cert-file $TLS_DIR/tls.crt"; then
            served=$present
            say "uses the new certificate"
        fi
    done
}
