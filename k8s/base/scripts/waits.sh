# How a script tells an operator what it waits for; sourced by the scripts beside it. Each loop counts its seconds in $waited.
# shellcheck shell=sh

# An operator ends a wait by making a file that begins so. Each kind of wait has a file of its own, so that a late command ends no other wait.
GO_AHEAD=$DATA/go-ahead
REMINDER_SECONDS=30

# entering SERVER: the beginning of a command that runs in that server's container.
entering() {
    if [ -n "${POD_NAME:-}" ]; then
        echo "kubectl -n $(echo "${DOMAIN:-}" | cut -d . -f 2) exec ${1%%.*} -c redis --"
    else
        echo "docker compose exec $1"
    fi
}

# report_wait REASON ADVICE...: logs a new reason at once, and repeats it from time to time.
reported_reason=
report_wait() {
    [ "$1" != "$reported_reason" ] || [ $((${waited:-0} % REMINDER_SECONDS)) = 0 ] || return 0
    reported_reason=$1
    shift
    say "waiting, because $reported_reason. $*"
}

# keeps_waiting KIND REASON ADVICE: reports a wait, and the command that ends it. Fails once an operator has run that command.
keeps_waiting() {
    if [ -f "$GO_AHEAD-$1" ]; then
        rm -f "$GO_AHEAD-$1"
        say "an operator has ended the wait, although $2"
        return 1
    fi
    report_wait "$2" "$3, run: $(entering "$SELF") touch $GO_AHEAD-$1"
}
