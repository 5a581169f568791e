name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/ci.yml

  files:
    needs: tests
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container: swift:6.3-bookworm
    steps:
      - name: Install make and Python
        run: apt-get update -q && apt-get install -q -y --no-install-recommends make python3
      - uses: actions/checkout@v7
      - name: Compare the tag with the version
        run: Tests/Tools/set-version.py --check "${GITHUB_REF_NAME#v}"
      - name: Build the archive and the package
        run: |
          make dist
          make deb PROGRAM="$PWD/.build/release/mastergate"
          mkdir files
          cp .build/dist/* .build/debian/mastergate_*.deb files/
      - uses: actions/upload-artifact@v7
        with:
          name: files-${{ matrix.runner }}
          path: files

  image:
    needs: files
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, architecture: amd64}
          - {runner: ubuntu-24.04-arm, architecture: arm64}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - name: Build the image
        env:
          ARCHITECTURE: ${{ matrix.architecture }}
        run: |
          version=${GITHUB_REF_NAME#v}
          make image IMAGE="mastergate:$version"
          docker run --rm "mastergate:$version" --version
          mkdir files
          docker save --output "files/mastergate-$version-image-$ARCHITECTURE.tar" "mastergate:$version"
          gzip files/*.tar
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.architecture }}
          path: files

  draft:
    needs: [files, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: files
          merge-multiple: true
      - name: Make a draft of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          awk -v head="## [$version]" '/^## / { on = index($0, head) == 1; next } on' .github/CHANGELOG.md > notes.md
          sed -i "s,](\.\./,]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/,g" notes.md
          gh release create "$GITHUB_REF_NAME" --draft --title "Mastergate $version" --notes-file notes.md files/*
