# Mastergate in two stages: the program is built with the Swift toolchain, and runs without it.
#
#   docker build -f docker/Dockerfile -t mastergate .
#
# Both bases are arguments, so that a mirror's or one's own can be used.
ARG BUILD_IMAGE=swift:6.3-bookworm
ARG RUN_IMAGE=debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
# Versions are not pinned: Debian keeps only the newest of each, and that is the one with its security fixes.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        libdeflate-dev libevent-dev libnghttp2-dev libssl-dev libyaml-dev pkg-config zlib1g-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /src
# A layer of its own: the packages are fetched anew only when the manifest changes.
COPY Package.swift ./
RUN swift package resolve
COPY Sources Sources
# The manifest names the test targets as well, and the package manager wants to see them.
COPY Tests Tests
# Swift's own libraries and the C++ library go into the program. Its debug information goes (-S); its symbols resolve the backtrace of a crash.
RUN install -D -t .build/static "$(clang -print-file-name=libstdc++.a)" \
    && swift build -c release --product mastergate --static-swift-stdlib --experimental-lto-mode full -Xswiftc -use-ld=lld \
        -Xswiftc -L.build/static -Xswiftc -Xclang-linker -Xswiftc -static-libgcc -Xlinker --no-export-dynamic -Xlinker -S \
    && install -D "$(swift build -c release --static-swift-stdlib --show-bin-path)/mastergate" /out/mastergate

FROM ${RUN_IMAGE}
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates libdeflate0 libevent-2.1-7 libnghttp2-14 libssl3 libyaml-0-2 zlib1g \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/apt /var/log/dpkg.log \
    && groupadd --system --gid 10001 mastergate \
    && useradd --system --uid 10001 --gid 10001 --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin mastergate
COPY --from=build /out/mastergate /usr/local/bin/mastergate

ARG VERSION=0.10.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="mastergate" \
      org.opencontainers.image.description="One address that always leads to the Redis master that Sentinel names, over RESP and HTTP" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# By number, so that Kubernetes can see that it is not root.
USER 10001:10001
EXPOSE 6379 7379 9379
# The program drains on SIGTERM; nothing is written to the file system.
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 CMD ["mastergate", "health", "--holding-ok"]
ENTRYPOINT ["mastergate"]
CMD ["run"]
