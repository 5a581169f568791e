# make demo            a whole Redis with sentinels behind Mastergate on this machine, to try it out
# make test            every unit test, the simulation, and the promises of the main job; needs only a Swift toolchain and apt
#                      (ONLY=Sentinel builds and runs one module's tests; ONLY='Promises Unseen' runs the suites with those words)
# make ci              what must hold before a change lands; .ci/run does the same
# make release-check   that, and what must hold before a release. It resumes; STAGE=pods repeats that stage
# make long-check      only sanitizers, fuzzing, soaks and long storms, for many hours. It resumes too
# make stages          lists the stages of those four levels
# make NAME            runs one of them, such as make guides (PROGRAM=/path/to/mastergate tests that program)
# make debug-program   the program with debug information, which rebuilds only what has changed; demo and test then use that build
# make format          lays Swift and new Python code out; make lint says what it would change
# make settings-page   writes the manual's list of all settings
# make build           the optimised program, .build/release/mastergate
# make install         the program, its manual page and completions below PREFIX and DESTDIR; make uninstall removes them
# make dist            an archive that runs without Swift, and its checksum, in .build/dist
# make deb             a Debian package in .build/debian (PROGRAM=/path/to/mastergate packs that one)
# make image           the container image, by docker or podman (IMAGE=name:tag)

# The stages that have no recipe of their own here.
STAGES := $(filter-out test lint,$(shell sed -n 's/^\[stages\.\(.*\)\]$$/\1/p' Tests/Tools/stages.toml 2>/dev/null))

.PHONY: help demo test ci release-check long-check stages $(STAGES) format lint settings-page build install uninstall dist deb image clean
.PHONY: dependencies libraries redis python packages packaging-tools debug-program unoptimised-program test-programs benchmarks

# apt and the build folder each take one user at a time.
.NOTPARALLEL:

LIBRARIES = libevent openssl yaml-0.1 zlib libdeflate libnghttp2
LIBRARY_PACKAGES = pkg-config libevent-dev libssl-dev libyaml-dev zlib1g-dev libdeflate-dev libnghttp2-dev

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
# SwiftPM locks its folder, so a level of checks gives the optimised build one of its own, beside the debug build.
OPTIMISED ?= .build
# Loading the C++ library, which Swift's runtime needs, would be a sixth of the start. The linker finds its archive first in .build/static.
RELEASE = mkdir -p .build/static && ln -sf "$$(clang -print-file-name=libstdc++.a)" .build/static/ \
    && swift build $(SWIFT_FLAGS) -c release --scratch-path $(OPTIMISED) --static-swift-stdlib -Xswiftc -L.build/static -Xswiftc -Xclang-linker -Xswiftc -static-libgcc $(LTO)

# From nothing, whole modules without optimisation or debug information compile fastest. They keep the checks of the debug build.
QUICK_BUILD = .build/quick/release
QUICK_FLAGS = -c release --scratch-path .build/quick -debug-info-format none \
    $(addprefix -Xswiftc ,-Onone -enable-testing -DDEBUG -enforce-exclusivity=checked -use-ld=lld) \
    $(addprefix -Xswiftc ,-no-emit-module-separately-wmo -index-ignore-system-modules) \
    $(addprefix -Xswiftc -Xfrontend -Xswiftc ,-disable-incremental-llvm-codegen -disable-llvm-verify)
# The folder of the program and the tests. The debug build compiles file by file, so it is the quicker one after a change.
TEST_BUILD ?= $(if $(or $(ONLY),$(wildcard .build/debug/mastergate),$(filter $(STAGES),$(MAKECMDGOALS))),.build/debug,$(QUICK_BUILD))
export TEST_BUILD
UNOPTIMISED = swift build $(if $(filter $(QUICK_BUILD),$(TEST_BUILD)),$(QUICK_FLAGS),$(SWIFT_FLAGS))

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

help:
	@sed -n '1,/^$$/s/^# //p' Makefile

debug-program: libraries
	swift build $(SWIFT_FLAGS) --product mastergate

unoptimised-program: libraries
	$(UNOPTIMISED) --product mastergate

demo: libraries redis unoptimised-program
	@$(TEST_BUILD)/mastergate demo $(DEMO)

FIND_SOURCES = find Package.swift Sources -type f -not -path '*.docc/*'

# A touched program is linked again by the next build, which takes minutes. So it is touched only if make would take it for outdated.
build: libraries
	$(RELEASE) --product mastergate
	@[ -z "$$($(FIND_SOURCES) -newer $(OPTIMISED)/release/mastergate)" ] || touch $(OPTIMISED)/release/mastergate

PREFIX ?= /usr/local
BUILT = $(or $(PROGRAM),.build/release/mastergate)

# A program that is newer than its sources is not built again, so that sudo needs no Swift.
.build/release/mastergate: $(shell $(FIND_SOURCES))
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
    && env $(if $(1),MASTERGATE_TESTS='$(1)',-u MASTERGATE_TESTS) $(UNOPTIMISED) --build-tests \
    && echo "the build took $$(($$(date +%s) - began)) s"

# The levels above `make test` run all fixed seeds of the simulation.
FEWER_SEEDS ?= $(if $(ONLY),0,1)

test: $(if $(MODULES),libraries python,dependencies) $(if $(filter Simulation,$(MODULES)),dependencies)
	@python3 Tests/Tools/run-tests.py --check $(ONLY_WORDS)
	@$(call build-tests,$(if $(ONLY),$(MODULES),$(UNIT_MODULES)))
	FEWER_SEEDS=$(FEWER_SEEDS) python3 Tests/Tools/run-tests.py $(if $(MODULES),--swift $(MODULES:=Tests),$(ONLY_WORDS))

test-programs: libraries
	@$(call build-tests)

ci: dependencies
	@Tests/Tools/check.py --level ci

release-check: dependencies
	@Tests/Tools/check.py --level release $(STAGE)

long-check: dependencies
	@Tests/Tools/check.py --level long $(STAGE)

stages: python
	@Tests/Tools/check.py --list

# FILTER chooses among the hot paths, so it leaves out the other benchmarks.
$(STAGES): dependencies
	@Tests/Tools/check.py $(if $(FILTER),$(@:bench=allocations),$@)

SWIFT_FILES = Package.swift Sources Tests

format: python
	swift format format --in-place --recursive --parallel $(SWIFT_FILES)
	Tests/Tools/lint-python.sh --fix

lint: python
	swift format lint --strict --recursive --parallel $(SWIFT_FILES)
	Tests/Tools/lint-python.sh

benchmarks: build
	$(RELEASE) --product benchmarks

SETTINGS_PAGE = Sources/mastergate/Documentation.docc/AllSettings.md

# The lines before the first table stay.
settings-page: debug-program
	sed -i '/^### /,$$d' $(SETTINGS_PAGE)
	.build/debug/mastergate config-reference >>$(SETTINGS_PAGE)

packages:
	@$(call install,$(PACKAGES))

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
