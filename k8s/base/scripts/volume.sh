# What a server's volume holds, and whether it is large enough; sourced by the start scripts of servers and of cluster nodes.
# shellcheck shell=sh

# The start script writes this file, and Redis notes its role there.
OWN_CONFIG=$DATA/redis.conf
# Without a bound the kernel kills the server, and then each one that takes over. The rest is for copies while it saves, buffers and fragmentation.
DEFAULT_MAXMEMORY=$((${MEMORY_LIMIT:-0} * 60 / 100))

# lines_of FILE DEPTH: the lines of a configuration without quotes, and in place of each include the lines of its files.
lines_of() {
    [ -f "$1" ] && [ "$2" -lt 8 ] || return 0
    awk 'NF { gsub(/["\047\r]/, ""); print tolower($1), $2 }' "$1" | while read -r name value; do
        if [ "$name" = include ]; then
            for included in $value; do lines_of "$included" $(($2 + 1)); done
        else
            printf '%s %s\n' "$name" "$value"
        fi
    done
}
SETTINGS=$(lines_of "$CONFIG" 0)

# setting PATTERN DEFAULT: the value that the shared configuration gives.
setting() { printf '%s\n' "$SETTINGS" | awk -v name="^$1\$" -v value="$2" '$1 ~ name { value = $2 } END { print value }'; }

keeps_append_only_file() { [ "$(setting appendonly no | tr '[:upper:]' '[:lower:]')" = yes ]; }

# Prints when the append-only file was last written, in digits from the year to the millisecond; nothing if there is none.
# The manifest does not count, because Redis 8 writes it at each stop.
append_only_time() {
    TZ=UTC find "$DATA" -maxdepth 2 -type f -name "$(setting appendfilename appendonly.aof)*" ! -name '*.manifest' -size +0 \
        -exec stat -c %y {} + 2>/dev/null | sort | tail -n 1 | tr -dc 0-9 | cut -c 1-17
}

volume_is_empty() {
    [ -f "$OWN_CONFIG" ] || return 0
    keeps_append_only_file && [ -z "$(append_only_time)" ]
}

maxmemory_megabytes() {
    setting maxmemory "$DEFAULT_MAXMEMORY" | awk '{
        unit = tolower($0)
        sub(/^[0-9]+/, "", unit)
        base = unit ~ /b$/ ? 1024 : 1000
        factor = unit ~ /^k/ ? base : unit ~ /^m/ ? base * base : unit ~ /^g/ ? base * base * base : 1
        printf "%d\n", $0 * factor / 1048576
    }'
}

# The append-only file grows to twice the data, and a rewrite and a snapshot each hold the data once more.
warn_of_small_volume() {
    needed=$((4 * $(maxmemory_megabytes)))
    size=$(df -Pk "$DATA" 2>/dev/null | awk 'NR == 2 { printf "%d\n", $2 / 1024 }')
    [ "${size:-$needed}" -lt "$needed" ] || return 0
    say "the volume has $size MiB, which is less than four times maxmemory ($needed MiB). If values do not compress, the volume can fill up," \
        "and writes then fail. Expand it, as k8s/README.md describes, or lower maxmemory."
}
