#!/bin/sh
# Builds the tests, and beside them the optimised program and the benchmarks. Each build takes the core that the other leaves idle.
set -u
cd "$(dirname "$0")/../.." || exit 1
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# SwiftPM locks its folder, so the optimised build has one of its own.
make benchmarks OPTIMISED="${OPTIMISED:-.build/optimised}" >"$log" 2>&1 &
optimised=$!
status=0
make test-programs || status=1
if ! wait "$optimised"; then
    cat "$log"
    exit 1
fi
if grep -E '(Sources|Tests)/.*warning:' "$log"; then
    echo "The optimised build has warnings."
    exit 1
fi
exit "$status"
