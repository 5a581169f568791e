#!/bin/sh
# Runs one command at this container's server, with its password and TLS: sh /scripts/cli.sh INFO replication
set -eu

HERE=$(dirname "$0")
# shellcheck source=k8s/base/scripts/ask.sh
. "$HERE/ask.sh"

ask_redis 127.0.0.1 "$@" || {
    echo "the server of this container does not answer; its log says what it waits for" >&2
    exit 1
}
