#!/bin/sh
# Copies the manual and the other documents into one folder, without the comments for tests, and adapts their links to that.
# A link to a file that is not copied becomes text.
#
#   manual.sh FOLDER
set -eu
[ $# = 1 ] || { echo "usage: $0 FOLDER" >&2; exit 2; }
rm -rf "$1"
install -d -m 0755 "$1"
folder=$(realpath "$1")
cd "$(dirname "$0")/.."

# Each line is a file and its new name. k8s/README.md becomes k8s.md. The README.md of the manual is only for GitHub.
names=$(find README.md docker/README.md k8s/README.md k8s/helm/*/README.md Tests/Benchmarks/README.md .github/*.md Sources/*/*.docc -type f ! -path '*.docc/README.md' | awk '{
    name = $0
    if (sub(/\/README\.md$/, ".md", name)) gsub(/\//, "-", name); else sub(/.*\//, "", name)
    if (taken[name]++) { print "two documents are called " name > "/dev/stderr"; exit 1 }
    print $0, name
}')

echo "$names" | while read -r file name; do
    install -m 0644 "$file" "$folder/$name"
    [ "${name%.md}" != "$name" ] || continue
    NAMES=$names awk -f docker/manual-links.awk "$file" >"$folder/$name"
done
