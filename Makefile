# make demo         a whole Redis with sentinels behind Mastergate on this machine, to try it out
# make test         every unit test, and each promise on one topology; needs only a Swift toolchain and apt
#                   (ONLY=Sentinel builds and runs only that module's tests; ONLY='Promises Unseen' runs the suites with those words)
# make test-integration   the tests in Swift that run the whole program with real servers
# make test-matrix  every promise on every topology, by every protocol (CELLS=wide: the part that CI adds to make test; PROGRAM=/path/to/mastergate)
# make test-servers the same on Redis 6.2, 7.4, the newest Redis and the newest Valkey (micromamba; SERVERS='redis valkey', CELLS=newer)
# make isolation    half a minute of vandals among clients of the debug build
# make format       lays Swift and new Python code out; make lint says what it would change, and checks the types of new tools
# make build        the optimised program, .build/release/mastergate
# make install      the program, its manual page and completions below PREFIX (/usr/local) and DESTDIR; make uninstall removes them
# make dist         an archive that runs without Swift, and its checksum, in .build/dist
# make deb          a Debian package of it, .build/debian/mastergate_….deb (PROGRAM=/path/to/mastergate packs that one); make check-deb installs,
#                   runs, upgrades and purges it in a Debian of its own (root)
# make image        the container image, by docker or podman (IMAGE=name:tag)
# make bench        time and allocations of the hot paths, allocations and instructions of the running program, then tables beside other proxies (FILTER=scan, BENCH=--quick)
# make allocations  the first part of that
# make instructions instructions for each request, by valgrind; fails if a count is 5 % above the recorded one (INSTRUCTIONS=--record, PROGRAM)
# make round-trips  a table of round trips and connections at Redis, beside those of a direct client (PROGRAM=/path/to/mastergate measures that one)
# make failover-waits   how long a client waits when the master goes, with and without failover.leader, beside redis-py alone (PyPI)
# make migration-rate   how fast and in how much memory a million keys move to a cluster, beside redis-cli --cluster import
# make sanitize     the Swift tests with the address sanitizer, then with the thread sanitizer (SANITIZE=thread for one)
# make fuzz         the parsers against made-up bytes, SECONDS (60) for each target (FUZZ=http for one)
# make soak         failovers every 20 s for 10 minutes under load: nothing twice, nothing closed, no growth (SOAK='--seconds 120');
#                   then vandals among clients for twice 5 minutes: nothing that one leaves behind reaches another (ISOLATION=60);
#                   then make write-histories and make storms;
#                   then the random tests at full length, with new seeds and 20,000 fixed ones (SCHEDULES=100000)
# make storms       the seeded simulations of the real proxy with 400 seeds, in batches of 50 (STORMS=1000, STORM_FIRST=5000, ONLY=Twin)
# make write-histories   confirmed writes through crashes, freezes and partitions, behind sentinels and in a cluster: none is lost, doubled or
#                   reordered (root, or user namespaces; HISTORIES='--seed 7 --repeat 3', PROGRAM=/path/to/mastergate, REDIS_SERVER)
# make doctor-judge the verdict of mastergate doctor on sound and broken set-ups, compared with what happens when the master or its machine
#                   dies (root, or user namespaces; SETUPS='quorum-of-all cluster', PROGRAM=/path/to/mastergate, REDIS_SERVER)
# make http-clients the gateway used by requests, websockets, msgpack, upstash-redis, curl, httpx over HTTP/2, read by h11 (PyPI); then behind
#                   nginx, Caddy, Varnish and Apache, those that are installed
# make check-deploy docker/ and k8s/ by the tools of their trades: hadolint, kubernetes-validate, checkov, systemd-analyze and more
# make pods         the start scripts of k8s/ with real servers and sentinels in network namespaces: what survives what; then cold starts
#                   in random order (root; STARTS='--seeds 30')
# make pods-tls     the same scripts with TLS on every leg, and a certificate that is renewed (root)
# make kubernetes   all of k8s/ on a real Kubernetes of three nodes on this machine, with faults while clients write (root, micromamba, containerd, podman)
# make hit-counter  the application of k8s/cluster behind Mastergate and on a Redis Cluster, through failovers (root)
# make sentinel-clients   redis-py, Celery, Sidekiq and node-redis, which ask listen.sentinel for the master
# make steady-libraries   node-redis (Debian) and valkey-glide (PyPI) write without pause through a crash and a planned failover (PROGRAM)
# make job-queues   workers of rq, celery, huey, dramatiq, BullMQ, Channels (PyPI) and, where it is installed, sidekiq behind Mastergate while the master is moved and killed;
#                   then through outages, beside the same workers without Mastergate; 9,000 subscribers and workers; applications on a cluster, and a migration
# make containers   the image and compose.yaml, really built and started by podman, and mistreated (root, micromamba)
# make status-page  the status page in Chromium and the metrics by promtool, before, during and after a failover under load
# make browser      web pages of other origins in Chromium, which try to read, write, script, frame and rebind; then one that speaks
#                   to the gateway as the JavaScript SDK of Upstash does; then the manual's pages through an outage (needs chromium)
# make settings-page   writes the manual's list of all settings
# make guides       every command in README.md and the guides, run as it is written; links, and words that the program says (root, or user namespaces)
# make conformance  Redis's own test suite through Mastergate (CONFORMANCE='--single unit/type/list', THREADS=4; REDIS_SERVER and REDIS_SUITE for another server)
# make release-check   the long checks that CI leaves out: instructions, the whole promise matrix on every server, conformance, fuzz, sanitize, job-queues,
#                   sentinel-clients, steady-libraries, http-clients, doctor-judge, browser, status-page, hit-counter, pods, pods-tls and kubernetes

.PHONY: instructions release-check install uninstall dist packaging-tools help demo test test-integration test-matrix test-servers round-trips failover-waits migration-rate format lint build deb check-deb image allocations bench sanitize fuzz soak storms write-histories doctor-judge http-clients check-deploy pods hit-counter job-queues sentinel-clients steady-libraries containers status-page browser guides conformance dependencies clean pods-tls kubernetes libraries redis python debug-program test-programs benchmarks isolation settings-page

# apt and the build folder each take one user at a time.
.NOTPARALLEL:

LIBRARIES = libevent openssl yaml-0.1 zlib libnghttp2
LIBRARY_PACKAGES = pkg-config libevent-dev libssl-dev libyaml-dev zlib1g-dev libnghttp2-dev

# Debian's redis-server and redis-sentinel start and enable services. They only add links to a program of redis-tools, which acts by the
# name that it is called by. So a machine without them gets such links here.
REDIS_LINKS = $(CURDIR)/.build/redis
ifeq ($(shell command -v redis-server >/dev/null && command -v redis-sentinel),)
export PATH := $(PATH):$(REDIS_LINKS)
endif

# Swift's own libraries become part of the program: calls into them take no jump table, and it runs without the toolchain.
# Optimising across modules at link time saves 2 to 14 % of the CPU time. `make build LTO=` builds faster without it.
LTO ?= --experimental-lto-mode full -Xswiftc -use-ld=lld -Xlinker --no-export-dynamic $(PACKED)
# Packed relocations save a megabyte and a fifteenth of the start. They need glibc 2.36.
PACKED = $(shell grep -qs GLIBC_ABI_DT_RELR "$$(clang -print-file-name=libc.so.6)" && echo -Xlinker -zpack-relative-relocs)
# SwiftPM locks its folder, so CI gives the optimised build one of its own, beside the debug build.
OPTIMISED = .build
# Loading the C++ library, which Swift's runtime needs, would be a sixth of the start. The linker finds its archive first in .build/static.
RELEASE = mkdir -p .build/static && ln -sf "$$(clang -print-file-name=libstdc++.a)" .build/static/ \
    && swift build $(SWIFT_FLAGS) -c release --scratch-path $(OPTIMISED) --static-swift-stdlib -Xswiftc -L.build/static -Xswiftc -Xclang-linker -Xswiftc -static-libgcc $(LTO)

USE_DOCKER = Or use Docker, also on a Mac: docker compose -f docker/compose.yaml up --build
# $(call has,PROGRAMS) succeeds if all of them are there.
has = $(foreach program,$(1),command -v $(program) >/dev/null 2>&1 &&) true
# $(call install,PACKAGES) is only for packages that bring no service.
install = { \
    $(call has,apt-get) || { echo "This machine has no apt-get. Install what Debian calls $(strip $(1)). $(USE_DOCKER)" >&2; exit 1; }; \
    echo "installing $(strip $(1))"; \
    root=; [ "$$(id -u)" = 0 ] || root=sudo; \
    $$root apt-get update -q && $$root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends $(1); \
}
# $(call provide,PROGRAMS,PACKAGES) installs the packages if one of the programs is missing.
provide = $(call has,$(1)) || $(call install,$(2))
# $(call require,PROGRAMS,PACKAGES) leaves that to the user, for packages that bring services.
require = $(call has,$(1)) || { echo "make $@ needs packages that can start services. To install them: apt-get install $(2)" >&2; exit 1; }

help:
	@sed -n '1,/^$$/s/^# //p' Makefile

# Not optimised, which would take most of the time.
debug-program: libraries
	swift build $(SWIFT_FLAGS) --product mastergate

demo: libraries redis debug-program
	@.build/debug/mastergate demo $(DEMO)

build: libraries
	$(RELEASE) --product mastergate
	@touch $(OPTIMISED)/release/mastergate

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

check-deb: dependencies deb dist
	python3 Tests/Deployment/check-deb.py

image: CHART_TAG = $(shell sed -n 's/^appVersion: "*\([^"]*\)"*/\1/p' k8s/helm/mastergate/Chart.yaml)
image:
	@for engine in docker podman; do \
	    if $$engine info >/dev/null 2>&1; then \
	        BUILDAH_FORMAT=docker exec $$engine build -f docker/Dockerfile --build-arg REVISION="$$(git rev-parse HEAD 2>/dev/null || echo unknown)" \
	            $(addprefix -t ,$(or $(IMAGE),mastergate mastergate:$(CHART_TAG))) .; \
	    fi; \
	done; \
	echo 'no container engine answers: start docker, or install podman (apt-get install podman)' >&2; \
	exit 1

UNIT_MODULES = $(filter-out Integration,$(patsubst Tests/%Tests,%,$(wildcard Tests/*Tests)))
# The words of ONLY, if each names a module with unit tests. Package.swift then declares only their tests.
MODULES = $(if $(filter-out $(UNIT_MODULES),$(ONLY:Tests=)),,$(ONLY:Tests=))
# The words of ONLY, quoted for the shell.
ONLY_WORDS = $(foreach name,$(ONLY),'$(subst ','\'',$(name))')

# $(call build-tests,MODULES) builds the tests of those modules, or all.
build-tests = began=$$(date +%s) \
    && env $(if $(1),MASTERGATE_TESTS='$(1)',-u MASTERGATE_TESTS) swift build $(SWIFT_FLAGS) --build-tests \
    && echo "the build took $$(($$(date +%s) - began)) s"

test: $(if $(MODULES),libraries python,dependencies) $(if $(filter Simulation,$(MODULES)),dependencies)
	@python3 Tests/Tools/run-tests.py --check $(ONLY_WORDS)
	@$(call build-tests,$(MODULES))
	python3 Tests/Tools/run-tests.py $(if $(MODULES),--swift $(MODULES:=Tests),$(ONLY_WORDS))

test-programs: libraries
	@$(call build-tests)

test-integration: dependencies
	@python3 Tests/Tools/run-tests.py --check $(ONLY_WORDS)
	@$(call build-tests)
	python3 Tests/Tools/run-tests.py --integration $(ONLY_WORDS)

TESTED = $(abspath $(or $(PROGRAM),.build/debug/mastergate))

test-matrix: dependencies $(if $(PROGRAM),,debug-program)
	pytest-3 Tests/Promises -q -n auto --cells=$(or $(CELLS),all) --program='$(TESTED)'

test-servers: dependencies $(if $(PROGRAM),,debug-program)
	python3 Tests/Tools/test-servers.py --cells=$(or $(CELLS),all) --program='$(TESTED)' $(SERVERS)

# The debug build checks every link that it lends again.
isolation: dependencies debug-program
	python3 Tests/Promises/isolation.py --seconds 30 --program .build/debug/mastergate

SWIFT_FILES = Package.swift Sources Tests

format: python
	swift format format --in-place --recursive --parallel $(SWIFT_FILES)
	Tests/Tools/lint-python.sh --fix

lint: python
	swift format lint --strict --recursive --parallel $(SWIFT_FILES)
	Tests/Tools/lint-python.sh

benchmarks: build
	$(RELEASE) --product benchmarks

# Fails when a hot path allocates.
allocations: benchmarks
	$(OPTIMISED)/release/benchmarks $(if $(FILTER),--filter '$(FILTER)')

# The same, after the rest has been measured too; FILTER chooses among the hot paths alone.
bench: dependencies benchmarks
	@status=0; \
	.build/release/benchmarks $(if $(FILTER),--filter '$(FILTER)') || status=$$?; \
	[ -n '$(FILTER)' ] || python3 Tests/Benchmarks/allocations.py || status=$$?; \
	[ -n '$(FILTER)' ] || $(MAKE) instructions || status=$$?; \
	[ -n '$(FILTER)' ] || python3 Tests/Benchmarks/end-to-end.py $(BENCH) || status=$$?; \
	[ -n '$(FILTER)' ] || python3 Tests/Benchmarks/heavy-loads.py || status=$$?; \
	exit $$status

instructions: dependencies $(BUILT)
	@$(call provide,valgrind callgrind_control,valgrind)
	@python3 -B Tests/Benchmarks/instructions.py --program '$(BUILT)' $(INSTRUCTIONS)

round-trips: dependencies $(BUILT)
	@python3 -B Tests/Benchmarks/round-trips.py --program '$(BUILT)'

failover-waits: dependencies $(BUILT)
	@python3 -B Tests/Benchmarks/failover-waits.py --program '$(BUILT)'

migration-rate: dependencies build
	@python3 -B Tests/Benchmarks/migration-rate.py

sanitize: dependencies
	Tests/Tools/sanitize.sh $(SANITIZE)

fuzz: dependencies
	python3 Tests/Fuzz/fuzz.py --seconds $(or $(SECONDS),60) $(FUZZ)

soak: dependencies build
	python3 Tests/Promises/soak.py $(SOAK)
	python3 Tests/Promises/isolation.py --seconds $(or $(ISOLATION),300)
	python3 Tests/Promises/isolation.py --seconds $(or $(ISOLATION),300) --losses
	$(MAKE) write-histories
	$(MAKE) storms
	env -u STORMS LONG_TESTS=1 SWIFT_DETERMINISTIC_HASHING=1 SCHEDULES=$(or $(SCHEDULES),20000) swift test --skip-build --filter SimulationTests --filter RandomReply

STORM_SUITES = StormTests TwinTests LedFailoverTests HarmlessRescueTests SurvivalTests
# A simulated instance keeps nine descriptors until its process ends, so one process cannot run all seeds.
SEEDS_PER_PROCESS = 50

storms: python test-programs
	@status=0; first=$(or $(STORM_FIRST),0); \
	seeds=$$(seq $$first $(SEEDS_PER_PROCESS) $$((first + $(or $(STORMS),400) - 1))); \
	[ -n "$$seeds" ] || { echo 'STORMS must be a number from 1 on, and STORM_FIRST a number.' >&2; exit 2; }; \
	for seed in $$seeds; do \
	    echo "$(SEEDS_PER_PROCESS) seeds from $$seed on"; \
	    STORM_FIRST=$$seed STORMS=$(SEEDS_PER_PROCESS) python3 Tests/Tools/run-tests.py --swift $(or $(ONLY_WORDS),$(STORM_SUITES)) || status=1; \
	done; \
	exit $$status

write-histories: dependencies $(BUILT)
	@$(call provide,ip,iproute2)
	python3 -B Tests/Promises/write-histories.py --program '$(BUILT)' --topology sentinels $(HISTORIES)
	python3 -B Tests/Promises/write-histories.py --program '$(BUILT)' --topology cluster $(HISTORIES)

doctor-judge: dependencies $(BUILT)
	@$(call provide,ip,iproute2)
	python3 -B Tests/Promises/doctor-judge.py --program '$(BUILT)' $(SETUPS)

http-clients: dependencies build
	python3 Tests/Applications/http-clients.py
	python3 Tests/Applications/front-ends.py

check-deploy: dependencies build
	python3 Tests/Deployment/check-deploy.py

pods: dependencies build
	@$(call provide,busybox,busybox)
	python3 Tests/Deployment/pods.py
	python3 -B Tests/Deployment/cold-starts.py $(STARTS)

kubernetes: dependencies build
	@$(call require,containerd runc conntrack podman buildah debootstrap nft ip curl,containerd runc conntrack podman buildah debootstrap nftables iproute2 netavark curl)
	python3 Tests/Deployment/kubernetes.py $(KUBERNETES)

pods-tls: dependencies build
	python3 Tests/Deployment/pods-tls.py

hit-counter: dependencies build
	python3 Tests/Deployment/hit-counter.py

sentinel-clients: dependencies build
	python3 Tests/Applications/sentinel-clients.py

steady-libraries: dependencies $(BUILT)
	@test -d /usr/share/nodejs/redis && $(call has,node) || $(call install,nodejs node-redis)
	@python3 -B Tests/Applications/steady-libraries.py --program '$(BUILT)'

job-queues: dependencies build
	python3 Tests/Applications/job-queues.py
	python3 -B Tests/Applications/queue-outages.py
	python3 -B Tests/Benchmarks/crowd.py
	python3 Tests/Applications/cluster-applications.py

containers:
	python3 Tests/Deployment/containers.py

status-page: dependencies build
	python3 Tests/Applications/status-page.py

browser: dependencies build
	@$(call require,chromium,chromium)
	python3 Tests/Applications/browser.py
	python3 Tests/Applications/browser-upstash.py
	python3 Tests/Applications/browser-outage.py

SETTINGS_PAGE = Sources/mastergate/Documentation.docc/AllSettings.md

# The lines before the first table stay.
settings-page: debug-program
	sed -i '/^### /,$$d' $(SETTINGS_PAGE)
	.build/debug/mastergate config-reference >>$(SETTINGS_PAGE)

guides: dependencies build
	python3 Tests/Promises/guides.py $(GUIDES)

conformance: dependencies build
	python3 Tests/Applications/conformance.py $(CONFORMANCE)

release-check:
	$(MAKE) instructions
	$(MAKE) test-matrix CELLS=all
	$(MAKE) test-servers CELLS=all
	$(MAKE) conformance
	$(MAKE) fuzz
	$(MAKE) sanitize
	$(MAKE) job-queues
	$(MAKE) sentinel-clients
	$(MAKE) steady-libraries
	$(MAKE) http-clients
	$(MAKE) doctor-judge
	$(MAKE) browser
	$(MAKE) status-page
	$(MAKE) hit-counter
	$(MAKE) pods
	$(MAKE) pods-tls
	$(MAKE) kubernetes

# These four install by apt what is not there, and say nothing when all is.
libraries:
	@$(call has,swift) || { echo "Swift is missing. Install 6.3 from swift.org/install. $(USE_DOCKER)" >&2; exit 1; }
	@pkg-config --exists $(LIBRARIES) 2>/dev/null || $(call install,$(LIBRARY_PACKAGES))

python:
	@/usr/bin/python3 -c 'import ensurepip' 2>/dev/null || $(call install,python3 python3-venv)

redis:
	@$(call provide,redis-cli curl,redis-tools curl)
	@$(call has,redis-server redis-sentinel) || { \
	    $(call provide,redis-check-rdb,redis-tools) && mkdir -p '$(REDIS_LINKS)' \
	    && for name in redis-server redis-sentinel; do ln -sf "$$(command -v redis-check-rdb)" '$(REDIS_LINKS)'/$$name; done; \
	}

dependencies: libraries python redis
	@$(call has,openssl pgrep pytest-3) && /usr/bin/python3 -c 'import xdist, yaml' 2>/dev/null \
	    || $(call install,openssl procps python3-pytest python3-pytest-xdist python3-yaml)

clean:
	rm -rf .build
