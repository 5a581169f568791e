# Questions to the other servers and sentinels; sourced by the scripts beside it.
#
# A name that does not resolve, a connection that is refused and an answer that does not come within a second are all the
# same: no answer.
# shellcheck shell=sh

# named SERVICE NAMES: the names; a number stands for as many pods of the StatefulSet and the service SERVICE.
named() {
    case $2 in *[!0-9]*) echo "$2" && return ;; esac
    number=0
    while [ "$number" -lt "$2" ]; do
        echo "$1-$number.$1"
        number=$((number + 1))
    done
}
# What completes every name, where that is needed.
completed() { for name in $1; do printf '%s ' "$name${DOMAIN:-}"; done; }
# A filter that completes names anew, because a volume may come from another namespace.
# The pod and its service are matched too, because the namespace may be called svc.
in_this_domain() { sed "s/\([^. \"]*\.[^. ]*\)\.[^. ]*\.svc\.[^ \"]*/${DOMAIN:+\\1}${DOMAIN:-&}/"; }
SELF=$SELF${DOMAIN:-}
SERVERS=$(completed "$(named redis "$SERVERS")")
SENTINELS=$(completed "$(named sentinel "$SENTINELS")")
# The master when nothing has ever run; afterwards the sentinels say who it is.
# shellcheck disable=SC2034 # role.sh uses it
FIRST_MASTER=${SERVERS%% *}

DATA=${DATA:-/data}
REDIS_PASSWORD_FILE=${REDIS_PASSWORD_FILE:-/secrets/redis}
SENTINEL_PASSWORD_FILE=${SENTINEL_PASSWORD_FILE:-/secrets/sentinel}
# shellcheck source=k8s/base/scripts/passwords.sh
. "$HERE/passwords.sh"
# shellcheck source=k8s/base/scripts/waits.sh
. "$HERE/waits.sh"
# Each with the former one after it, while that still counts.
REDIS_PASSWORDS=$(passwords_of redis "$REDIS_PASSWORD_FILE")
SENTINEL_PASSWORDS=$(passwords_of sentinel "$SENTINEL_PASSWORD_FILE")

# A password may change during a long wait.
refresh_passwords() {
    if known=$(passwords_of redis "$REDIS_PASSWORD_FILE"); then REDIS_PASSWORDS=$known; fi
    if known=$(passwords_of sentinel "$SENTINEL_PASSWORD_FILE"); then SENTINEL_PASSWORDS=$known; fi
}

# ask PORT "PASSWORD..." HOST WORD...: the answer, one line for each string.
ask() {
    port=$1
    known=$2
    host=$3
    shift 3
    for password in $known; do
        answer=$(cli 1 "$password" -h "$host" -p "$port" --raw "$@" 2>/dev/null) || return
        case $answer in NOAUTH*) continue ;; esac
        printf '%s\n' "$answer"
        return
    done
    return 1
}

ask_redis() { ask 6379 "$REDIS_PASSWORDS" "$@"; }
ask_sentinel() { ask 26379 "$SENTINEL_PASSWORDS" "$@"; }

# The name of the master that a majority of all sentinels gives, those that do not answer counted; fails where there is none.
master_by_majority() {
    all=0
    claims=
    for sentinel in $SENTINELS; do
        all=$((all + 1))
        [ "$sentinel" = "$SELF" ] && continue
        claim=$(ask_sentinel "$sentinel" SENTINEL GET-MASTER-ADDR-BY-NAME "$MASTER_NAME" | head -n 1)
        case $claim in
        '' | *' '*) ;; # nothing known there, or an error's text
        *) claims="$claims$claim
" ;;
        esac
    done
    for claim in $(printf '%s' "$claims" | sort -u); do
        if [ "$(printf '%s' "$claims" | grep -cFx -- "$claim")" -gt $((all / 2)) ]; then
            echo "$claim"
            return 0
        fi
    done
    return 1
}

# answers FUNCTION: what the function prints for each other server. All are asked at once, because each that is gone takes a second.
answers() {
    for server in $SERVERS; do
        if [ "$server" != "$SELF" ]; then "$1" "$server" & fi
    done
    wait
}

first_answer() { answers "$1" | sort | head -n 1; }

name_if_master() { [ "$(ask_redis "$1" ROLE | head -n 1)" != master ] || echo "$1"; }

# The names of the other servers that say of themselves that they are the master.
masters_among_servers() { answers name_if_master | sort; }

how_to_demote() {
    echo "Compare them with 'sh /scripts/cli.sh INFO keyspace', and choose one. Each other master must follow it, and so loses its data." \
        "With the other's name in place of OTHER, and the chosen one's full name in place of CHOSEN, run:" \
        "$(entering OTHER) sh /scripts/cli.sh REPLICAOF CHOSEN 6379"
}
