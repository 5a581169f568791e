#!/bin/sh
# Checks every Python file that .ruff.toml does not exclude: rules and layout by ruff, and the types of the tools among them by mypy.
#
#   Tests/Tools/lint-python.sh            # says what is wrong
#   Tests/Tools/lint-python.sh --fix      # first mends what ruff can mend
set -eu
cd "$(dirname "$0")/../.."

tools=$(python3 -B Tests/Library/environments.py lint ruff==0.17.8 mypy==2.5.0)
export RUFF_NO_CACHE=true
export MYPYPATH=Tests/Library:Tests/Promises:Tests/Applications:Tests/Deployment:Tests/Benchmarks

if [ "${1:-}" = --fix ]; then
    "$tools/bin/ruff" check --fix-only --quiet
    "$tools/bin/ruff" format --quiet
fi

status=0
"$tools/bin/ruff" check || status=1
"$tools/bin/ruff" format --check || status=1
# The older files have no annotations. They are read for what the newer ones import, and not judged.
typed="Tests/Tools Tests/Applications Tests/Deployment Tests/Benchmarks Tests/Promises/*-*.py Tests/Promises/histories"
typed="$typed Tests/Library/backends.py Tests/Library/conda_servers.py Tests/Library/environments.py Tests/Library/namespaces.py Tests/Library/programs.py Tests/Library/waiting.py"
# shellcheck disable=SC2086
"$tools/bin/ruff" check --show-files $typed | grep -v -e '/test_[^/]*$' -e '/conftest\.py$' >"$tools/files"
"$tools/bin/mypy" --strict --allow-untyped-calls --follow-imports=silent --scripts-are-modules --cache-dir="$tools/cache" "@$tools/files" || status=1
exit $status
