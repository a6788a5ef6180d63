SHELL := $(firstword $(wildcard /bin/bash) bash)
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-builtin-rules

BIN := $(CURDIR)/bin
TOOLS := $(CURDIR)/.tools

# The number comes from internal/release/releases.txt, and the rest from git.
VERSION ?= $(shell tools/version)
COMMIT  ?= $(shell git rev-parse --verify --quiet HEAD 2>/dev/null || echo unknown)
DATE    ?= $(shell git log -1 --format=%cI 2>/dev/null || echo unknown)
LDFLAGS = -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# Go builds these on first use, and keeps them in its cache.
tool = go tool -modfile=$(CURDIR)/tools/$(1)/go.mod
GOFUMPT := $(call tool,.) gofumpt
GOTESTSUM := $(call tool,.) gotestsum
ACTIONLINT := $(call tool,workflows) actionlint
NFPM := "$$($(call tool,packages) -n nfpm)"
LINT := $(TOOLS)/lint/bin/golangci-lint
# The linter's cache keeps findings with the paths of the checkout that was linted first, and exclusions then read the
# wrong files. So each path of a checkout has its own cache, which also serves the next clone in that place.
CACHE := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/graven
export GOLANGCI_LINT_CACHE := $(CACHE)/lint/$(firstword $(shell pwd | cksum))
LINUX_VERSION := 6.12
LINUX := $(TOOLS)/linux-$(LINUX_VERSION)
DEBIAN := $(TOOLS)/debian-12
KUBERNETES := $(TOOLS)/kubernetes
SIDECARS := $(TOOLS)/sidecars
POSTGRES := $(TOOLS)/postgres
REDOCLY := tools/npm/node_modules/.bin/redocly
OXLINT := tools/npm/node_modules/.bin/oxlint
CLIENT := openapi/typescript
TSC := $(CLIENT)/node_modules/.bin/tsc

# What go test said. tools/stages gives each stage a folder of its own.
STAGE_RESULTS :=
TEST_RESULTS := $(or $(STAGE_RESULTS),$(TOOLS)/results)
# Programs of earlier releases, which tests build once for all clones. No variable with this prefix is exported: graven warns of those that it does not know.
GRAVEN_RELEASES ?= $(CACHE)/releases
# For tests that must not be skipped.
REQUIRE = GRAVEN_REQUIRE=all GRAVEN_RELEASES='$(GRAVEN_RELEASES)'
# It leaves out a suite whose inputs have passed on this machine: see test/passed.
PASSED := $(BIN)/passed
export PASSED_TOOLS := $(LINUX):$(TOOLS)/promtool:$(TOOLS)/minio/bin/minio:$(TOOLS)/vault/bin/vault
export PASSED_LEFT_OUT := $(TEST_RESULTS)/left-out
export REDOCLY_TELEMETRY := off
export REDOCLY_SUPPRESS_UPDATE_NOTICE := true

# Compilers and linters take less time with more memory.
HASTY := GOGC=400 GOMEMLIMIT=3GiB

E2E := ./test/e2e

FUZZTIME ?= 3s
BENCH ?= .
BENCHTIME ?= 1s

.PHONY: help
help: ## list the targets (default)
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##### Build and run

.PHONY: build
build: ## build bin/graven
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/graven ./cmd/graven

.PHONY: packages
packages: build ## build a deb, an rpm and the deb for Proxmox VE into bin/packages
	@NFPM=$(NFPM) VERSION='$(VERSION)' deploy/package/build $(BIN)/graven $(BIN)/packages

ARCHES ?= amd64 arm64
IMAGE_NAME ?= graven:$(subst +,-,$(VERSION:v%=%))
NATIVE = $(shell go env GOHOSTARCH)
program = $(if $(filter $(NATIVE),$(1)),$(BIN)/graven,$(BIN)/graven-$(1))

.PHONY: image
image: build $(ARCHES:%=$(TOOLS)/image-base-%.tar.gz) ## build the image for ARCHES into bin/graven-image.tar, without a container engine
	@$(foreach a,$(filter-out $(NATIVE),$(ARCHES)),CGO_ENABLED=0 GOARCH=$(a) $(HASTY) go build -ldflags "$(LDFLAGS)" -o $(call program,$(a)) ./cmd/graven;)
	@NAME='$(IMAGE_NAME)' deploy/image/build $(BIN)/graven-image.tar $(foreach a,$(ARCHES),$(a) $(TOOLS)/image-base-$(a).tar.gz $(call program,$(a)))

.PHONY: chart
chart: ## pack the Helm chart into bin/graven-chart.tgz
	@deploy/kubernetes/package $(BIN)/graven-chart.tgz

.PHONY: packages-test
packages-test: packages ## install, upgrade and remove the deb, in a namespace
	@$(REQUIRE) NFPM=$(NFPM) deploy/package/test $(BIN)

.PHONY: hosts-test
hosts-test: packages ## run the manual's commands with the deb, on hosts in network namespaces; WALKS chooses among deploy/package/walks
	@$(REQUIRE) NFPM=$(NFPM) deploy/package/hosts-test $(BIN)

.PHONY: installations
installations: ## packages-test and hosts-test side by side, since each needs about one core
	@$(MAKE) --no-print-directory -j2 --keep-going --output-sync packages-test hosts-test

.PHONY: run
run: build ## build, then start a cluster on this machine; more flags in ARGS
	@exec $(BIN)/graven dev --data $(CURDIR)/graven-data $(ARGS)

.PHONY: bench
bench: build ## benchmarks of the packages, then log against bare fabric, pools against libpmem and fio
	go test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem ./...
	$(BIN)/graven bench fabric
	$(BIN)/graven bench log
	go run -C tools/bench ./pmem -baseline $(BIN)

.PHONY: bench-peers
bench-peers: build ## Graven beside NATS JetStream, etcd and a bare exchange in C; 3 minutes
	$(CC) -O2 -Wall -Wextra -Werror -o $(BIN)/exchange tools/bench/exchange.c
	go build -C tools/bench -o $(BIN)/peers ./peers
	$(BIN)/peers -graven $(BIN)/graven -exchange $(BIN)/exchange

.PHONY: bench-baseline
bench-baseline: ## build bin/pmem_baseline, what tools/bench/pmem is measured beside; needs libpmem-dev
	@mkdir -p $(BIN)
	$(CC) -O2 -Wall -Wextra -Werror -msse4.2 -o $(BIN)/pmem_baseline tools/bench/pmem_baseline.c -lpmem

.PHONY: vmbench
vmbench: prereqs build $(LINUX) ## a log by RDMA beside the same in C, in the virtual machine of vmtest
	$(CC) -O2 -Wall -Wextra -Werror -o $(BIN)/verbs_baseline tools/bench/verbs_baseline.c -libverbs
	@VM_MODULE=96M VM_LIMIT=1800 VM_CLOCK=instructions tools/vm/test $(LINUX) tools/vm/benchmarks $(BIN)/graven $(BIN)/verbs_baseline | \
		$(GOTESTSUM) --format standard-verbose --raw-command -- cat

SIMTIME ?= 8760h
SEED ?= $(shell date +%s)000

.PHONY: sim
sim: ## simulate fresh seeds until stopped (or for SIMTIME), with events a second
	go test ./replog/sim -run '^TestSim$$' -count=1 -timeout 0 -v -for $(SIMTIME) -seed $(SEED)

SOAKTIME ?= 20m

.PHONY: soak
soak: ## clients on a whole cluster that is being killed, for SOAKTIME; SEED repeats the choices
	go test $(E2E)/clusters -run '^TestSoak$$' -count=1 -timeout 0 -v -artifacts -outputdir $(CURDIR) -soak $(SOAKTIME) -soakseed $(SEED)

.PHONY: clean
clean: ## remove what was built; graven-data and .tools stay
	rm -rf $(BIN) $(TEST_RESULTS)

##### Check

.PHONY: check
check: fmt-check build-cgo rdmaio-nocgo vet lint test ## the quick loop before a commit

CHECKS := check-prereqs generate-check fmt-check build-cgo rdmaio-nocgo lint script-lint tools-check spec-lint workflow-lint client compat-check

# $(call gotest,NAME,VARIABLES,FLAGS,PACKAGES,FLAGS OF THIS RUN ONLY) is go test, and leaves its results for tools/stages. lint runs vet.
gotest = mkdir -p $(TEST_RESULTS); echo "$(strip $(2) go test -count=1 %s $(3))" >$(TEST_RESULTS)/$(1).repeat; \
	$(2) $(GOTESTSUM) --format $(TEST_FORMAT) --hide-summary skipped --jsonfile $(TEST_RESULTS)/$(1).json -- -vet=off $(5) $(4) $(3)
TEST_FORMAT := pkgname

# Tests wait more than they compute, so more packages run than there are CPUs. The slowest packages begin, so that
# none of them runs alone at the end.
SLOWEST := ./store ./volume/manage ./server ./agent ./volume/sim ./volume/copies/mirror ./volume
SIDE_BY_SIDE = -timeout 20m -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) -parallel $(PARALLEL)

.PHONY: test
test: ## the tests that need only Go; a few minutes
ifdef STAGE_RESULTS
	@$(call gotest,test,,-short,$(SLOWEST) ./...,$(SIDE_BY_SIDE))
else
	go test -short -vet=off $(SIDE_BY_SIDE) $(SLOWEST) ./...
	@echo
	@echo 'All short tests have passed. .ci/run adds lint and compatibility with the last release. make test-all has the'
	@echo 'race detector, long searches and mutations, more clusters, browsers, packages and virtual machines.'
endif

.PHONY: checks
checks: ## the first stages of .ci/run: generated files, format, builds, lint, contract, TypeScript, compatibility
	@tools/stages $(CHECKS)

.PHONY: list-checks
list-checks:
	@echo $(CHECKS)

.PHONY: last-release
last-release: ## open the data of the last release, and run its command lines
	@$(call gotest,released,$(REQUIRE),-last-release,$(E2E)/releases,-run '^TestReleased(Data|Volumes|Features|Protection|Commands)$$')

STRESSTIME ?= 3m
# $(call typed,VARIABLE) is the variable as one word for the shell. make does not expand it, so a pattern keeps its $.
typed = '$(subst ','\'',$(value $(1)))'

.PHONY: stress
stress: ## repeat the tests changed SINCE a commit, or those in RUN and PKG, with the race detector and under LOAD, for STRESSTIME
	@go build -C tools -o $(TOOLS)/stress ./stress
	@$(REQUIRE) $(RACE) $(TOOLS)/stress -since $(call typed,SINCE) -run $(call typed,RUN) -for $(STRESSTIME) $(LOAD:%=-load %) $(PKG)

# The stages run one at a time. The installations would starve other tests: Linux's autogroups give each of their
# services the CPU share of a whole stage. Two virtual machines at a time take longer than one after the other.
.PHONY: test-all
test-all: ## the checks and all tests, unless the same inputs have passed on this machine; as root on Debian
	@tools/stages prereqs tools $(CHECKS) build-nocgo unit installations-unless-passed long $(addsuffix -unless-passed,vmtest guesttest disktest nvmetest realtest)

.PHONY: test-full
test-full: ## everything, nothing from Go's cache, fresh seeds, long fuzzing, make soak: nightly and before a release
	@FUZZTIME=30s SIMTIME=5m POWERCUTS=50 MIGRATIONS=100 FAILOVERS=50 DISKFLAGS='-kills=25 -whole' tools/stages prereqs tools $(CHECKS) build-nocgo unit-full installations fuzz sim vmtest guesttest disktest nvmetest realtest kubelettest soak

.PHONY: check-prereqs
check-prereqs: ## find (as root: install) what .ci/run needs
	@tools/prereqs --checks

.PHONY: prereqs
prereqs: ## find (as root: install) what make test-all needs
	@tools/prereqs

.PHONY: generate
generate: $(TSC) ## regenerate code from the contract
	go generate ./...
	npm run --silent --prefix $(CLIENT) generate

.PHONY: generate-check
generate-check: ## fail if generated code is stale
	@tools/generated

.PHONY: fmt
fmt: ## format all code
	$(GOFUMPT) -w .

.PHONY: fmt-check
fmt-check: ## fail if code is not formatted, and show how it should be
	@if ! diff=$$($(GOFUMPT) -d .) || [[ -n $$diff ]]; then echo "$$diff"; echo "run: make fmt" >&2; exit 1; fi

.PHONY: build-cgo
build-cgo: ## compile everything, with C
	$(HASTY) CGO_ENABLED=1 go build ./...

.PHONY: build-nocgo
build-nocgo: ## compile everything, without C
	$(HASTY) CGO_ENABLED=0 go build ./...

# No other package can import the C code, and all of build-nocgo takes more than a minute.
.PHONY: rdmaio-nocgo
rdmaio-nocgo: ## compile the packages that differ without C
	$(HASTY) CGO_ENABLED=0 go build ./rdmaio/...

.PHONY: vet
vet: ## go vet
	go vet ./...

.PHONY: lint
lint: $(LINT) ## golangci-lint
	$(HASTY) $(LINT) run ./...

.PHONY: script-lint
script-lint: $(OXLINT) ## lint shell scripts, JavaScript and TypeScript
	git grep --untracked -lIE '^#!.*sh$$' -- ':!*.go' ':!*.md' | xargs shellcheck --severity warning
	$(OXLINT) --deny-warnings web/static $(addprefix $(CLIENT)/,src test examples)

.PHONY: tools-check
tools-check: $(LINT) ## test and lint the modules below tools
	@export $(HASTY); status=0; for module in tools tools/compat tools/bench; do \
		($(call gotest,$${module##*/},env -C $$module,,./...)) || status=1; \
		env -C $$module $(LINT) run ./... || status=1; \
	done; exit $$status

.PHONY: compat-check
compat-check: ## fail on an incompatible change since the last release: Go packages, contract, commands and flags, JSON
	cd tools/compat && $(HASTY) go build -o $(TOOLS)/compat .
	@commit=$$(tools/version --last-release); echo "comparing with $$commit"; \
		tools/release $$commit '$(GRAVEN_RELEASES)'/graven-$$commit $(TOOLS)/compat $(CURDIR)

.PHONY: spec-lint
spec-lint: $(REDOCLY) ## lint the contract
	$(REDOCLY) lint --config tools/npm/redocly.yaml openapi/openapi.yaml

.PHONY: client
client: $(TSC) ## build the TypeScript client, and check the types of its tests and of the dashboard
	rm -rf $(CLIENT)/dist
	$(TSC) --skipDefaultLibCheck -p $(CLIENT)
	$(TSC) --skipDefaultLibCheck -p $(CLIENT)/test
	$(TSC) --skipDefaultLibCheck -p web

.PHONY: workflow-lint
workflow-lint: ## lint the workflows for GitHub
	$(ACTIONLINT) .github/workflows/*.yaml

# The race detector makes their long tests five to ten times slower, and finds little: they run in one goroutine, start
# programs, or move much data through code that the short tests and volume/sim run, too.
# The race detector runs only the short tests of SHORT_RACED.
SHORT_RACED := volume/manage cmd/graven/internal/hostcmd cluster/manager kubernetes/hostpod volume/gateway/serving volume pmemlog
LONG := test/e2e/... test/life test/lint $(SHORT_RACED) cmd/graven cmd/graven/internal/benchcmd replog/sim store/internal/planner volume/copies/internal/copyset volume/internal/layout
RACED = $$(go list ./... | grep -vxF "$$(go list $(LONG:%=./%))")
# By default, the race detector maps new pages for each large allocation, which takes two thirds of the time of some tests.
RACE := GORACE='clear_shadow_mmap_threshold=1073741824 atexit_sleep_ms=0' GODEBUG=madvdontneed=0

# Tests of one package that run at a time. Most of them wait more than they compute.
PARALLEL ?= 4

# $(call gotest-unless-passed,NAME,VARIABLES,FLAGS,PACKAGES) is gotest for the packages whose inputs have not passed yet.
gotest-unless-passed = PASSED_STATE=$$($(PASSED) state); export PASSED_STATE; \
	$(call gotest,$(1),$(REQUIRE) $(2),-timeout 40m -parallel $(PARALLEL) $(3),$(4),-exec '"$(PASSED)" binary $(1)')

# Some packages mostly wait, so one more runs than there are CPUs.
.PHONY: unit
unit: $(REDOCLY) $(PASSED) ## all tests but those of make long, with the race detector
	@status=0; $(HASTY) go build -race $(RACED) || status=1; \
	$(call gotest-unless-passed,unit,$(RACE),-race,-p $$(($$(nproc) + 1)) $(RACED)) || status=1; \
	$(call gotest-unless-passed,short,$(RACE),-race -short,$(SHORT_RACED:%=./%)) || status=1; \
	exit $$status

.PHONY: long
long: $(REDOCLY) $(PASSED) ## clusters of programs, crash tests, searches, large volumes
	@$(call gotest-unless-passed,long,,,$(LONG:%=./%) ./rdmaio/tcp) # sockets make other system calls without the race detector

.PHONY: unit-full
unit-full: $(REDOCLY) ## all tests, shuffled, nothing from Go's cache, all with the race detector
	@$(call gotest,unit,$(REQUIRE) GRAVEN_FULL=1 $(RACE),-race -timeout 50m,./...,-count=1 -shuffle=on)

.PHONY: fuzz
fuzz: ## every fuzz function for FUZZTIME; go test runs their seeds
	@tools/fuzz $(FUZZTIME)

# $(call unless-passed,TARGET,FLAGS) makes a target unless its inputs have passed. Without FLAGS, these are all files.
unless-passed = mkdir -p $(TEST_RESULTS); $(PASSED) suite $(2) $(1) $(MAKE) --no-print-directory $(1)

# The pages whose commands the suites run, or that a package names.
INSTALLED_PAGES := README.md docs/operate docs/volumes docs/integrate/proxmox.md
REAL_PAGES := docs/integrate/kubernetes.md docs/operate/distributions.md docs/volumes/attach.md

.PHONY: installations-unless-passed
installations-unless-passed: $(PASSED)
	@$(call unless-passed,installations,-programs ./cmd/graven -pages '$(INSTALLED_PAGES)')

.PHONY: vmtest-unless-passed
vmtest-unless-passed: prereqs $(LINUX) $(PASSED)
	@$(call unless-passed,vmtest,-programs ./cmd/graven -tests "$$(awk '!/^#/ { print "./" $$1 }' tools/vm/programs)")

.PHONY: vmtest
vmtest: prereqs build $(LINUX) ## tests in a virtual machine with an RDMA card and persistent memory
	@mkdir -p $(TEST_RESULTS)
	@status=0; \
	tools/vm/test $(LINUX) tools/vm/programs $(BIN)/graven 2>$(TEST_RESULTS)/vmtest.log | \
		$(GOTESTSUM) --format testname --jsonfile $(TEST_RESULTS)/vmtest.json --raw-command -- cat || status=$$?; \
	tools/vm/table tools/vm/programs $(TEST_RESULTS)/vmtest.json || status=$$?; \
	tail -n 70 $(TEST_RESULTS)/vmtest.log >&2; exit $$status

POWERCUTS ?= 2
MIGRATIONS ?= 12
FAILOVERS ?= 4
# Fresh seeds, except in make test-all.
GUESTSEEDS ?= GRAVEN_FULL=1

GUESTARGS = -timeout 0 -guestkernel $(LINUX) -powercuts $(POWERCUTS) -migrations $(MIGRATIONS) -failovers $(FAILOVERS) $(GUESTFLAGS)

.PHONY: guesttest
guesttest: TEST_FORMAT := standard-verbose
guesttest: prereqs $(LINUX) ## volumes under guests and under known contents while all else is killed, POWERCUTS power cuts under SQLite, and MIGRATIONS live migrations
	@$(call gotest,guesttest,$(REQUIRE) $(GUESTSEEDS),$(GUESTARGS),$(E2E)/faults,$(GUESTEXEC) -count=1)

.PHONY: guesttest-unless-passed
guesttest-unless-passed: prereqs $(LINUX) $(PASSED) # the shortest guesttest; make long has the test of linearizability
	@mkdir -p $(TEST_RESULTS); state=$$($(PASSED) state); PASSED_STATE=$$state $(MAKE) --no-print-directory guesttest \
		POWERCUTS=1 MIGRATIONS=6 GUESTSEEDS= GUESTFLAGS="-skip 'S3|Linearizable'" GUESTEXEC='-exec "$(PASSED) binary guesttest"'

DISK_FILES := /etc/mke2fs.conf $(addprefix /usr/sbin/,mkfs.ext4 e2fsck resize2fs tune2fs mkfs.xfs xfs_repair xfs_growfs blkid nbd-client)

.PHONY: disktest
disktest: prereqs build $(LINUX) ## attached volumes and the CSI node in a virtual machine; DISKFLAGS='-kills=25 -whole' for more, -speed to measure; OTHER is a release's program to upgrade from
	@mkdir -p $(TEST_RESULTS)
	@VM_LIMIT=1800 VM_FILES='$(DISK_FILES) $(if $(findstring -speed,$(DISKFLAGS)),/usr/bin/fio)' \
		tools/vm/test $(LINUX) <(echo test/disktest -other=$(notdir $(OTHER)) $(DISKFLAGS)) $(BIN)/graven $(OTHER) | \
		$(GOTESTSUM) --format standard-verbose --jsonfile $(TEST_RESULTS)/disktest.json --raw-command -- cat

.PHONY: disktest-unless-passed
disktest-unless-passed: prereqs $(LINUX) $(PASSED)
	@$(call unless-passed,disktest,-programs ./cmd/graven -tests ./test/disktest)

NVME_TESTS := volume/frontend/nvmetarget test/nvmetest

.PHONY: nvmetest
nvmetest: prereqs build $(LINUX) ## mapped volumes under Linux's initiator, in a virtual machine
	@mkdir -p $(TEST_RESULTS)
	@VM_LIMIT=1800 VM_FILES='$(DISK_FILES) /usr/sbin/nvme /usr/bin/fio' \
		tools/vm/test $(LINUX) <(printf '%s -test.run=^TestLinux\n' $(NVME_TESTS)) $(BIN)/graven | \
		$(GOTESTSUM) --format standard-verbose --jsonfile $(TEST_RESULTS)/nvmetest.json --raw-command -- cat

.PHONY: nvmetest-unless-passed
nvmetest-unless-passed: prereqs $(LINUX) $(PASSED)
	@$(call unless-passed,nvmetest,-programs ./cmd/graven -tests '$(addprefix ./,$(NVME_TESTS))')

REAL_TESTS := $(E2E)/systemd $(E2E)/kubernetes

# $(call labtest,NAME,FLAGS,ARGUMENTS) runs tests of real hosts, one after the other: an emulated guest needs a core.
labtest = $(call gotest,$(1),$(REQUIRE),-timeout 0 -tools $(TOOLS) -bin $(BIN) $(3),$(REAL_TESTS),-count=1 -p 1 $(2))

.PHONY: realtest
realtest kubelettest: TEST_FORMAT := standard-verbose
realtest: prereqs packages $(DEBIAN) $(KUBERNETES) $(SIDECARS) $(TOOLS)/image-base-amd64.tar.gz ## the deb under systemd in a virtual machine; the chart and the CSI controller under Kubernetes' programs
	@$(call labtest,realtest,-skip '^TestKubelet')

.PHONY: realtest-unless-passed
realtest-unless-passed: $(PASSED)
	@$(call unless-passed,realtest,-programs ./cmd/graven -tests '$(REAL_TESTS)' -pages '$(REAL_PAGES)')

.PHONY: kubelettest
kubelettest: prereqs packages chart $(DEBIAN) $(KUBERNETES) $(SIDECARS) $(POSTGRES) ## the chart's pods under kubelets, in namespaces and virtual machines; RUN chooses among the tests
	@$(MAKE) --no-print-directory image ARCHES=amd64 IMAGE_NAME=localhost/graven:test LEVEL=1
	@$(call labtest,kubelettest,-run '$(or $(RUN),^TestKubelet)',-patience 20m)

##### Tools

.PHONY: tools
tools: $(LINT) $(REDOCLY) $(TSC) $(LINUX) ## build or fetch the linters, and the kernel of the virtual machines

.PHONY: $(PASSED)
$(PASSED):
	@go build -o $@ ./test/passed/passed

# Building the linter takes minutes, so conda-forge's build of the same version comes first.
$(LINT): tools/lint/go.mod
	@rm -rf $(TOOLS)/lint
	@version=$$(awk '$$1 ~ /golangci-lint\/v2$$/ { print substr($$2, 2) }' $<); \
	if ! command -v micromamba >/dev/null || ! micromamba create --quiet --yes --prefix $(TOOLS)/lint \
		--override-channels --channel conda-forge golangci-lint=$$version >/dev/null; then \
		echo "building golangci-lint $$version, once: this takes minutes"; \
		$(HASTY) go build -C tools/lint -o $(@D)/ tool; \
	fi
	@touch $@

$(LINUX): tools/vm/kernel
	@mkdir -p $(TOOLS)
	@echo "fetching Linux $(LINUX_VERSION) for the tests' virtual machine, once"
	@tools/vm/kernel $(LINUX_VERSION) $@
	@touch $@

$(DEBIAN): $(addprefix tools/vm/,debian boot shell initramfs) $(LINUX) | prereqs
	@echo "installing Debian for the tests' virtual machine, once"
	@tools/vm/debian $(LINUX) $@
	@touch $@

$(TOOLS)/image-base-%.tar.gz: deploy/image/base deploy/image/debian
	@mkdir -p $(TOOLS)
	@echo "unpacking Debian's packages for the $* image, once"
	@deploy/image/base $* $@

$(POSTGRES): deploy/image/debian
	@LEAVE_OUT=libllvm.* deploy/image/debian amd64 $@ postgresql-15 postgresql-client-15 tzdata bash dash coreutils util-linux
	@touch $@

$(KUBERNETES): tools/kubernetes.yaml
	@command -v micromamba >/dev/null || { echo "the tests take Kubernetes and Helm from conda-forge: install micromamba" >&2; exit 1; }
	micromamba create --quiet --yes --prefix $@ --override-channels --channel conda-forge --file $< >/dev/null
	@touch $@

$(SIDECARS): tools/sidecars/go.mod
	@echo "building Kubernetes' sidecars, once: this takes minutes"
	cd tools/sidecars && $(HASTY) CGO_ENABLED=0 go build -gcflags all=-dwarf=false -ldflags '-s -w' -o $@/ tool
	install -D -m 644 -t $@/definitions "$$(go list -C tools/sidecars -m -f '{{.Dir}}' github.com/kubernetes-csi/external-snapshotter/client/v8)"/config/crd/*
	@touch $@

$(TSC): $(CLIENT)/package-lock.json
	npm ci --prefix $(CLIENT) --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(REDOCLY) $(OXLINT) &: tools/npm/package-lock.json
	npm ci --prefix tools/npm --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $(REDOCLY) $(OXLINT)
