name: Long check

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: echo "names=$(Tests/Tools/check.py --list | awk '$1 == "long" { print $2 }' | jq -cRn '[inputs]')" >> "$GITHUB_OUTPUT"

  # Together the stages would take longer than one job may.
  check:
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3-bookworm
      # The tests make network namespaces of their own.
      options: --privileged --init
    steps:
      - name: Install make and Python
        run: apt-get update -q && apt-get install -q -y --no-install-recommends make python3
      - uses: actions/checkout@v7
      - name: Let git read the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The table of one job is incomplete, so its stage's own row decides.
      - name: Run one stage
        env:
          STAGE: ${{ matrix.stage }}
        run: |
          make long-check STAGE="$STAGE" 2>&1 | tee /tmp/table
          grep -Eq "^== passed +[0-9]+ s  $STAGE( |$)" /tmp/table
