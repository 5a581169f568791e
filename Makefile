# make demo         a whole Redis with sentinels behind Mastergate on this machine, to try it out
# make test         every unit test, and every promise on one topology; needs only a Swift toolchain and apt (ONLY='Promises Unseen' for some)
# make test-integration   the tests in Swift that run the whole program with real servers
# make test-matrix  every promise on every topology (CELLS=rest for those that make test leaves out)
# make test-servers the promise matrix on Redis 6.2, 7.4, the newest Redis and the newest Valkey (micromamba; SERVERS='redis valkey' for some)
# make format       lays Swift and new Python code out; make lint says what it would change, and checks the types of new tools
# make build        the optimised program, .build/release/mastergate
# make install      the program, its manual page and completions below PREFIX (/usr/local) and DESTDIR; make uninstall removes them
# make dist         an archive that runs without Swift, and its checksum, in .build/dist
# make deb          a Debian package of it, .build/debian/mastergate_….deb (PROGRAM=/path/to/mastergate packs that one); make check-deb installs,
#                   runs, upgrades and purges it in a Debian of its own (root)
# make image        the container image, by docker or podman (IMAGE=name:tag)
# make bench        time and allocations of the hot paths, allocations of the running program, then a table beside other proxies (FILTER=scan, BENCH=--quick)
# make allocations  the first part of that
# make round-trips  a table of round trips and connections at Redis, beside those of a direct client (PROGRAM=/path/to/mastergate measures that one)
# make migration-rate   how fast and in how much memory a million keys move to a cluster, beside redis-cli --cluster import
# make sanitize     every Swift test with the address sanitizer, then with the thread sanitizer (SANITIZE=thread for one)
# make fuzz         the parsers against made-up bytes, SECONDS (60) for each target (FUZZ=http for one)
# make soak         failovers every 20 s for 10 minutes under load: nothing twice, nothing closed, no growth (SOAK='--seconds 120');
#                   then vandals among clients for twice 5 minutes: nothing that one leaves behind reaches another (ISOLATION=60);
#                   then make write-histories;
#                   then the random tests at full length, with new seeds and 20,000 fixed ones (SCHEDULES=100000)
# make write-histories   confirmed writes through crashes, freezes and partitions, behind sentinels and in a cluster: none is lost, doubled or
#                   reordered (root, or user namespaces; HISTORIES='--seed 7 --repeat 3', PROGRAM=/path/to/mastergate, REDIS_SERVER)
# make http-clients the gateway used by requests, websockets, msgpack, upstash-redis, curl, httpx over HTTP/2, read by h11 (PyPI); then behind
#                   nginx, Caddy, Varnish and Apache, those that are installed
# make check-deploy docker/ and k8s/ by the tools of their trades: hadolint, kubernetes-validate, checkov, systemd-analyze and more
# make pods         the start scripts of k8s/ with real servers and sentinels in network namespaces: what survives what; hit-counter too (root)
# make pods-tls     the same scripts with TLS on every leg, and a certificate that is renewed (root)
# make kubernetes   all of k8s/ on a real Kubernetes of three nodes on this machine, with faults while clients write (root, micromamba)
# make hit-counter  the application of k8s/cluster behind Mastergate and on a Redis Cluster, through failovers (root)
# make sentinel-clients   redis-py, Celery, Sidekiq and node-redis, which ask listen.sentinel for the master
# make job-queues   workers of rq, celery, huey, dramatiq, BullMQ, Channels (PyPI) and, where it is installed, sidekiq behind Mastergate while the master is moved and killed; then applications on a cluster, and a migration
# make containers   the image and compose.yaml, really built and started by podman, and mistreated (root, micromamba)
# make status-page  the status page in Chromium and the metrics by promtool, before, during and after a failover under load
# make browser      web pages of other origins in Chromium, which try to read, write, script, frame and rebind; then one that speaks
#                   to the gateway as the JavaScript SDK of Upstash does (root, or sudo: installs it)
# make guides       every command in README.md and the guides, run as it is written; links, and words that the program says (root, or user namespaces)
# make conformance  Redis's own test suite through Mastergate (CONFORMANCE='--single unit/type/list', THREADS=4; REDIS_SERVER and REDIS_SUITE for another server)
# make release-check   the long checks that CI leaves out: conformance, fuzz, sanitize, job-queues, browser and kubernetes

.PHONY: release-check install uninstall dist packaging-tools help demo test test-integration test-matrix test-servers round-trips migration-rate format lint build deb check-deb image allocations bench sanitize fuzz soak write-histories http-clients check-deploy pods hit-counter job-queues sentinel-clients containers status-page browser guides conformance dependencies clean pods-tls kubernetes

LIBRARIES = libevent openssl yaml-0.1 zlib libnghttp2
PROGRAMS  = python3 pkg-config redis-server redis-sentinel redis-cli curl openssl pgrep unshare pytest-3
PACKAGES  = python3 libevent-dev libssl-dev libyaml-dev zlib1g-dev libnghttp2-dev pkg-config redis-server redis-sentinel redis-tools curl openssl procps util-linux \
    python3-pytest python3-pytest-xdist python3-yaml python3-venv

# Swift's own libraries become part of the program: calls into them take no jump table, and it runs without the toolchain.
# Optimising across modules at link time saves 2 to 14 % of the CPU time. `make build LTO=` builds faster without it.
LTO ?= --experimental-lto-mode full -Xswiftc -use-ld=lld -Xlinker --no-export-dynamic $(PACKED)
# Packed relocations save a megabyte and a fifteenth of the start. They need glibc 2.36.
PACKED = $(shell grep -qs GLIBC_ABI_DT_RELR "$$(clang -print-file-name=libc.so.6)" && echo -Xlinker -zpack-relative-relocs)
# Loading the C++ library, which Swift's runtime needs, would be a sixth of the start. The linker finds its archive first in .build/static.
RELEASE = mkdir -p .build/static && ln -sf "$$(clang -print-file-name=libstdc++.a)" .build/static/ \
    && swift build -c release --static-swift-stdlib -Xswiftc -L.build/static -Xswiftc -Xclang-linker -Xswiftc -static-libgcc $(LTO)

# $(call provide,PROGRAMS,PACKAGES) installs the packages by apt if one of the programs is missing.
provide = $(foreach program,$(1),command -v $(program) >/dev/null 2>&1 &&) true || { \
    root=; [ "$$(id -u)" = 0 ] || root=sudo; \
    $$root apt-get update -q && $$root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends $(2); \
}

help:
	@sed -n '1,/^$$/s/^# //p' Makefile

# Not optimised, which would take most of the time.
demo: dependencies
	swift build --product mastergate
	@.build/debug/mastergate demo $(DEMO)

build: dependencies
	$(RELEASE) --product mastergate
	@touch .build/release/mastergate

PREFIX ?= /usr/local
BUILT = $(or $(PROGRAM),.build/release/mastergate)

# A program that is newer than its sources is not built again, so that sudo needs no Swift.
.build/release/mastergate: Package.swift $(shell find Sources -type f -not -path '*.docc/*')
	$(MAKE) build

install: $(BUILT) packaging-tools
	docker/install.sh '$(BUILT)' '$(DESTDIR)$(PREFIX)'

uninstall:
	docker/install.sh --remove '$(DESTDIR)$(PREFIX)'

dist: $(BUILT) packaging-tools
	docker/dist.sh '$(BUILT)' .build/dist

packaging-tools:
	@$(call provide,help2man patchelf,help2man patchelf)

# Built in a folder with nothing but debian/ in it, so that no file of it lands in the source tree.
deb:
	@dpkg-checkbuilddeps docker/debian/control 2>/dev/null || { \
	    root=; [ "$$(id -u)" = 0 ] || root=sudo; \
	    $$root apt-get update -q && $$root env DEBIAN_FRONTEND=noninteractive apt-get build-dep -q -y --no-install-recommends ./docker; \
	}
	rm -rf .build/debian
	mkdir -p .build/debian/mastergate
	cp -R docker/debian .build/debian/mastergate/
	cd .build/debian/mastergate && SOURCE='$(CURDIR)' dpkg-buildpackage --build=binary --no-sign
	@ls .build/debian/*.deb

check-deb: deb dist
	python3 Tests/Tools/check-deb.py

image:
	@for engine in docker podman; do \
	    if $$engine info >/dev/null 2>&1; then \
	        BUILDAH_FORMAT=docker exec $$engine build -f docker/Dockerfile --build-arg REVISION="$$(git rev-parse HEAD 2>/dev/null || echo unknown)" \
	            -t '$(or $(IMAGE),mastergate)' .; \
	    fi; \
	done; \
	echo 'no container engine answers: start docker, or install podman (apt-get install podman)' >&2; \
	exit 1

test: dependencies
	swift build --build-tests
	python3 Tests/Tools/run-tests.py $(ONLY)

test-integration: dependencies
	swift build --build-tests
	python3 Tests/Tools/run-tests.py --integration $(ONLY)

test-matrix: dependencies
	swift build --product mastergate
	pytest-3 Tests/Promises -q -n 4 --cells=$(or $(CELLS),all)

test-servers: dependencies
	swift build --product mastergate
	python3 Tests/Tools/test-servers.py $(SERVERS)

SWIFT_FILES = Package.swift Sources Tests

format: dependencies
	swift format format --in-place --recursive --parallel $(SWIFT_FILES)
	Tests/Tools/lint-python.sh --fix

lint: dependencies
	swift format lint --strict --recursive --parallel $(SWIFT_FILES)
	Tests/Tools/lint-python.sh

# Fails when a hot path allocates.
allocations: build
	$(RELEASE) --product benchmarks
	.build/release/benchmarks $(if $(FILTER),--filter '$(FILTER)')

# The same, after the rest has been measured too; FILTER chooses among the hot paths alone.
bench: build
	$(RELEASE) --product benchmarks
	@status=0; \
	.build/release/benchmarks $(if $(FILTER),--filter '$(FILTER)') || status=$$?; \
	[ -n '$(FILTER)' ] || python3 Tests/Tools/allocations.py || status=$$?; \
	[ -n '$(FILTER)' ] || python3 Tests/Tools/end-to-end.py $(BENCH) || status=$$?; \
	exit $$status

round-trips: dependencies $(BUILT)
	@python3 -B Tests/Tools/round-trips.py --program '$(BUILT)'

migration-rate: build
	@python3 -B Tests/Tools/migration-rate.py

sanitize: dependencies
	Tests/Tools/sanitize.sh $(SANITIZE)

fuzz: dependencies
	python3 Tests/Fuzz/fuzz.py --seconds $(or $(SECONDS),60) $(FUZZ)

soak: build
	python3 Tests/Tools/soak.py $(SOAK)
	python3 Tests/Tools/isolation.py --seconds $(or $(ISOLATION),300)
	python3 Tests/Tools/isolation.py --seconds $(or $(ISOLATION),300) --losses
	$(MAKE) write-histories
	swift build --build-tests
	LONG_TESTS=1 SCHEDULES=$(or $(SCHEDULES),20000) swift test --skip-build --filter SimulationTests --filter RandomReply

write-histories: dependencies $(BUILT)
	@$(call provide,ip,iproute2)
	python3 -B Tests/Tools/write-histories.py --program '$(BUILT)' --topology sentinels $(HISTORIES)
	python3 -B Tests/Tools/write-histories.py --program '$(BUILT)' --topology cluster $(HISTORIES)

http-clients: build
	python3 Tests/Tools/http-clients.py
	python3 Tests/Tools/front-ends.py

check-deploy: build
	python3 Tests/Tools/check-deploy.py

pods: build hit-counter
	python3 Tests/Tools/pods.py

kubernetes: build
	@$(call provide,containerd runc conntrack podman buildah debootstrap nft ip,containerd runc conntrack podman buildah debootstrap nftables iproute2 netavark)
	python3 Tests/Tools/kubernetes.py $(KUBERNETES)

pods-tls: build
	python3 Tests/Tools/pods-tls.py

hit-counter: build
	python3 Tests/Tools/hit-counter.py

sentinel-clients: build
	python3 Tests/Tools/sentinel-clients.py

job-queues: build
	python3 Tests/Tools/job-queues.py
	python3 Tests/Tools/cluster-applications.py

containers:
	python3 Tests/Tools/containers.py

status-page: build
	python3 Tests/Tools/status-page.py

browser: build
	@$(call provide,chromium,chromium)
	python3 Tests/Tools/browser.py
	python3 Tests/Tools/browser-upstash.py

guides: build
	python3 Tests/Tools/guides.py $(GUIDES)

conformance: build
	python3 Tests/Tools/conformance.py $(CONFORMANCE)

# One after the other, also with -j: they share the build folder, and some depend on timing.
release-check:
	$(MAKE) conformance
	$(MAKE) fuzz
	$(MAKE) sanitize
	$(MAKE) job-queues
	$(MAKE) browser
	$(MAKE) kubernetes

# Installs by apt what is not there; says nothing when all is.
dependencies:
	@missing=; \
	for program in $(PROGRAMS); do command -v $$program >/dev/null 2>&1 || missing="$$missing $$program"; done; \
	if [ -z "$$missing" ]; then \
	    for library in $(LIBRARIES); do pkg-config --exists $$library || missing="$$missing $$library"; done; \
	    /usr/bin/python3 -c 'import ensurepip, xdist, yaml' 2>/dev/null || missing="$$missing python3-modules"; \
	fi; \
	if [ -n "$$missing" ]; then \
	    echo "installing what is missing:$$missing"; \
	    root=; [ "$$(id -u)" = 0 ] || root=sudo; \
	    $$root apt-get update -q && \
	    $$root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends $(PACKAGES); \
	fi

clean:
	rm -rf .build
