#!/bin/sh
# Puts the program, its manual, its alerts and its completions below a folder, for `make install`, `make dist` and the Debian package.
#
#   install.sh PROGRAM FOLDER
#   install.sh --remove FOLDER
set -eu
[ $# = 2 ] || { echo "usage: $0 PROGRAM|--remove FOLDER" >&2; exit 2; }
program=$1
debian=$(dirname "$0")/debian
binary=$2/bin/mastergate
manual=$2/share/man/man1/mastergate.1
guides=$2/share/doc/mastergate/manual
changelog=$2/share/doc/mastergate/CHANGELOG.md
alerts=$2/share/mastergate/rules.yaml
bash=$2/share/bash-completion/completions/mastergate
zsh=$2/share/zsh/${ZSH_FOLDER:-site-functions}/_mastergate
fish=$2/share/fish/vendor_completions.d/mastergate.fish

if [ "$program" = --remove ]; then
    rm -rf "$guides"
    exec rm -f "$binary" "$manual" "$changelog" "$alerts" "$bash" "$zsh" "$fish"
fi
[ -x "$program" ] || { echo "there is no program at $program: run make build" >&2; exit 1; }

made=$(mktemp -d)
trap 'rm -rf "$made"' EXIT
# The manual page takes the program's name from its file.
ln -s "$(realpath "$program")" "$made/mastergate"
for shell in bash zsh fish; do "$made/mastergate" --generate-completion-script $shell >"$made/$shell"; done
sed -i '1{/^#!/d}' "$made/bash"
# Flags without a command are those of run, which the generated script does not know.
# shellcheck disable=SC2016 # the variables are those of the generated script
sed -i '/^    local -a unparsed_words=/a\    [[ ${COMP_WORDS[1]} != -* ]] || unparsed_words=(run "${unparsed_words[@]}")' "$made/bash"
help2man --no-info --include="$debian/mastergate.h2m" --version-string="$("$made/mastergate" --version | cut -d' ' -f2)" \
    --output="$made/manual" "$made/mastergate"
sed -i -f "$debian/man.sed" "$made/manual"

install -D -m 0755 "$program" "$binary"
install -D -m 0644 "$made/manual" "$manual"
install -D -m 0644 "$(dirname "$0")/../k8s/monitoring/rules.yaml" "$alerts"
install -D -m 0644 "$made/bash" "$bash"
install -D -m 0644 "$made/zsh" "$zsh"
install -D -m 0644 "$made/fish" "$fish"

"$(dirname "$0")/manual.sh" "$guides"
ln -sf manual/CHANGELOG.md "$changelog"
