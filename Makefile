# Every target ends by itself, says what it did, and exits non-zero on failure.
GO      ?= go
OUT     := out
REDHEN  := $(OUT)/redhen
PKGS    := ./...
SHELL   := /bin/bash
.SHELLFLAGS := -euo pipefail -c

# One set of flags for whatever is compiled here, the images' too: nothing is compiled twice, and what was
# compiled in one clone serves another.
export GOFLAGS     := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath
export CGO_ENABLED := 0

.PHONY: all build deb setup demo test check unit raced sim torture mutants powercuts clients apps phone name day damage clocks nat fire levels million e2e bench fuzz image pins release smoke browsers test-vm night clean

all: build

build: ## the one program
	@mkdir -p $(OUT)
	$(GO) build -o $(REDHEN) ./cmd/redhen

deb: ## Debian packages for amd64 and arm64
	@GO=$(GO) .ci/deb $(OUT)

setup: ## what the tests need besides Go, from Debian
	@.ci/setup

demo: build ## a circle of three houses on this machine, until Ctrl-C
	$(REDHEN) demo --app cmd/redhen/demo/xdc/chess.xdc

test: ## everything that must always pass
	@rm -rf $(OUT)/steps && mkdir -p $(OUT)/steps && touch $(OUT)/steps/begun
	@$(MAKE) --no-print-directory setup build
	@$(MAKE) --no-print-directory -k -j2 $(STEPS:%=step-%) && how=0 || how=1; .ci/step --table; exit $$how

# Two lanes side by side. One computes all the time and gives way to the other, which mostly waits: for disks,
# networks, other programs. What a step says is shown when it ends; one that fails ends its lane.
STEPS := check unit sim clients fire
step-check step-unit step-sim: GIVEWAY := nice -n 5
step-unit: step-check
step-sim: step-unit
step-fire: step-clients
step-%:
	@$(GIVEWAY) .ci/step $(MAKE) $*

# Processes, browsers and sleeping friends share two cores with whatever else runs there. A test that
# fails is run again, alone, four times at most: failing always is red, failing once is told at the end. Not what keeps the
# promises: no random circle, power cut or fire has a second try, and no data race. Nothing is taken from an earlier run.
again = rm -f $(OUT)/again-$@; $(3) $$($(GO) tool -n gotestsum) --format standard-quiet --rerun-fails=4 --rerun-fails-max-failures=8 --rerun-fails-run-root-test \
  --rerun-fails-abort-on-data-race --rerun-fails-report $(OUT)/again-$@ --packages "$(1)" -- -count=1 -vet=off $(2); \
  [ ! -s $(OUT)/again-$@ ] || { echo "unsteady: failed, and passed when it ran again alone; a fault to be found:"; cat $(OUT)/again-$@; }

check: ## formatting, vet, staticcheck, tidy go.mod
	@test -z "$$(gofmt -l .)" || { gofmt -d . | head -40; echo "gofmt: see above"; exit 1; }
	$(GO) vet $(PKGS)
	$(GO) vet -tags nohevc ./appliance/preview/...
	$(GO) tool staticcheck $(PKGS)
	$(GO) mod tidy -diff

# What computes in one goroutine alone has nothing to race with. The matrix of NATs, circles in it, and whatever tests leave out when they
# are -short, take too long under the race detector. WHOLE packages and LONG tests run plain here, and are raced by night.
# Random circles and power cuts are the simulation's, below.
# Raced, a package has one processor: where two run timers of one synctest bubble at once, the detector of Go 1.26 dies
# (golang/go#78156: they share one of its contexts; runtime/time.go, unlockAndRun). It finds races by what happens before what, so one is enough.
CLIENTS := cmd/redhen/clients cmd/redhen/phone cmd/redhen/homes cmd/redhen/nat cmd/redhen/name cmd/redhen/levels
WHOLE   := cmd/redhen images/bake raftnode/journal $(addprefix appliance/,album link torch web/albums web/sites)
LONG    := ReadersSeeWhatWaits|ALineThatComesAndGoes|OnlyGarbageGoes|WhatWaitsIsNoGarbage|WhatAnOldCardPartedComesHome|AnIdleCircleSendsOnlyBeats
LONG    := $(LONG)|NothingGoesMeanwhile|ComingHomeOutlivesAPowerCut
# Tests of appliance that read the source, or ask one thing after the other.
READING := NoAbsurdValueIsAFaultOfTheBox|LayersGoOneWay|RoomsGoOneWay|TheNodeStaysLight|NoWastebasketPackages|EveryPackageSaysWhatItIsOnce|WhatIsNamedExists
UNRACED := appliance/appliancetest $(WHOLE) appliance/veil appliance/words provision/p2ptest provision/qr provision/roster raftnode/catalog cmd/redhen/demo/poster $(addprefix appliance/preview/,hevc jfif colour frame heif)
BOTH    := raftnode appliance/ingress raftnode/garbage raftnode/manifest raftnode/raftlog
# The longest package begins first.
unit: ## all packages, under the race detector; but for those whose clients are other programs
	@mkdir -p $(OUT)
	@$(call again,./raftnode $$($(GO) list $(PKGS) | grep -v $(foreach p,raftnode $(CLIENTS) $(UNRACED),-e '/$(p)$$') | paste -sd' '),-race -cpu 1 -short -skip '^Test(Random.*|$(LONG)|$(READING))$$' -timeout 15m,CGO_ENABLED=1)
	@$(call again,$(addprefix ./,$(UNRACED) $(BOTH)),-skip '^TestRandom|^TestPowerCuts$$' -timeout 10m,GOGC=400)
	$(GO) test -count=1 -vet=off -run '^Test($(READING))$$' ./appliance

# Whole circles from random seeds: three houses and more, and two that give each other up;
# 25 seeds of a story at a time, in memory where there is room for it (GOGC takes a tenth of the time).
SIMTMP := $(shell [ -w /dev/shm ] && echo /dev/shm || echo /tmp)
raftnodetest = cd raftnode && GOGC=400 TMPDIR=$(SIMTMP) ../$(OUT)/raftnode.test -test.timeout 2h
define simulate
	@$(GO) test -c -o $(OUT)/raftnode.test ./raftnode
	@cd raftnode && for from in $$(seq 1 25 $(1)); do echo TestRandomCircles $$from TestRandomTwoHouses $$from TestRandomRot $$from; done | \
	  GOGC=400 TMPDIR=$(SIMTMP) xargs -P 2 -n 2 sh -c '../$(OUT)/raftnode.test -test.timeout 30m -test.run "^$$0\$$" -from $$1 -seeds 25 $(2)'
	@echo "simulation: $(1) seeds of each story, all promises kept"
endef

sim: build ## 201 seeded simulations, four planted mistakes that must be caught, 20 power cuts; what fails prints how to run it again
	$(call simulate,50)
	@$(raftnodetest) -test.run '^TestRandom(Cards|Clocks|Refusals)$$' -seeds 13
	@$(raftnodetest) -test.run '^TestRandom(Room|Partings|Marriages)$$' -seeds 4
	@$(raftnodetest) -test.run '^TestMutants$$' -mutants quick -seeds 20
	@$(raftnodetest) -test.run '^TestPowerCuts$$' -cuts 20

torture: build ## the same with SEEDS=N of each story, all planted mistakes, 200 power cuts
	$(call simulate,$(or $(SEEDS),10000),-lies)
	@$(raftnodetest) -test.run '^TestRandom(Cards|Clocks|Refusals|Room|Partings)$$' -seeds $(or $(SEEDS),2000)
	@$(raftnodetest) -test.run '^TestRandomMarriages$$' -seeds $(or $(SEEDS),500)
	@$(MAKE) --no-print-directory mutants powercuts

mutants: ## every planted mistake must be caught; prints by which seed and why
	@$(GO) test -c -o $(OUT)/raftnode.test ./raftnode
	@$(raftnodetest) -test.run '^TestMutants$$' -mutants all -seeds 200 -test.parallel 2

powercuts: ## 200 power cuts in the recorded writes of a real box under load; needs strace
	@$(GO) test -c -o $(OUT)/raftnode.test ./raftnode
	@$(raftnodetest) -test.run '^TestPowerCuts$$' -cuts 200 -test.v | grep -vE '^ *(===|--- PASS)'

clients apps phone browsers: export REDHEN_TEST_PROGRAM := $(CURDIR)/$(REDHEN)
clients: build ## real programs at a real circle: those of Nextcloud and ownCloud, vdirsyncer, litmus, rclone, curl; pulled plugs, flipped bytes, large files
	@$(call again,./cmd/redhen/clients/,-parallel 6 -timeout 20m)

apps: build ## the full Nextcloud app from its first window through a fire; 5,000 photos beside rclone
	@.ci/setup apps
	$(GO) test -count=1 -v -timeout 30m -run '^(TestTheDesktopApp|TestFiveThousandPhotos)$$' ./cmd/redhen/clients/ -apps | grep -vE '^=== '

phone: build ## the pages in a real browser that plays a phone: the short story, and the way in by name
	@$(call again,./cmd/redhen/phone/ ./cmd/redhen/homes/,-short -timeout 15m)

browsers: build ## the way in by name, in Firefox and WebKit, too; a site that tries to leave its sandbox
	@.ci/setup browsers
	@$(call again,./cmd/redhen/homes/,-run '^(TestEveryBrowserLetsIn|TestASiteStaysInItsSandbox)$$' -timeout 10m)

e2e: ## the whole of it: in Chromium, Firefox and WebKit, by day and night, at the desk, without scripts; pictures of every page are in out/screens
	@.ci/setup browsers
	$(GO) test -count=1 -timeout 40m ./cmd/redhen/phone/ ./cmd/redhen/homes/

name: ## a public name in a small internet: a name server, an authority, a browser, a fire; needs root
	$(GO) test -count=1 -v -timeout 15m ./cmd/redhen/name/ | grep -vE '^=== '

day: ## a circle in 24 simulated hours, at night every home gets another address; the check has the night alone
	$(GO) test -count=1 -v -timeout 60m -run '^TestANightOfReconnects$$' ./appliance/appliancetest/ -day | grep -vE '^=== '

damage: ## the table of damage in raftnode/DESIGN.md: every cell in simulated time, every row with real boxes
	GOGC=400 TMPDIR=$(SIMTMP) $(GO) test -count=1 -timeout 30m -run '^TestTheTableOfDamage$$' ./appliance/appliancetest/ -cells all
	$(GO) test -count=1 -timeout 30m -run '^TestTheTableOfDamage$$' ./cmd/redhen/clients/ -rows

clocks: ## real boxes in 1970, months behind and years ahead join, invite and restart
	$(GO) test -count=1 -timeout 30m -run '^TestWrongClocks$$' ./cmd/redhen/clients/ -clocks

nat: ## real boxes in network namespaces behind the kernel's NAT; needs root
	$(GO) test -count=1 -v -timeout 30m ./cmd/redhen/nat/ | grep -vE '^=== '

fire: build ## the scripted fire, with real processes; N=20 repeats it
	$(REDHEN) fire --times $(or $(N),1)

levels: ## the first release, this one and the next in one circle: every way to a new level, under load
	$(GO) test -count=1 -timeout 15m -v ./cmd/redhen/levels/ | grep -vE '^=== '

bring: ## 2,000 HEIC are brought into a box, which must stay below 512 MB; prints its memory
	$(GO) test -count=1 -timeout 30m -v -run '^TestTheMemoryOfAnImport$$' ./cmd/redhen/clients/ -heic 2000 | grep -vE '^=== '

million: ## a state of the first release with 1,000,000 files opens and switches; prints how long that takes
	$(GO) test -count=1 -timeout 20m -v -run '^TestALargeStateSwitches$$' ./cmd/redhen/levels/ -files 1000000 | grep -vE '^=== '

# Figures, one a line. Those of real boxes need root; without it, and with PKGS=./x/..., they are the benchmarks of packages.
bench: ## real boxes on a simulated line: name value unit floor; ONLY=Large is one row; BEFORE=COMMIT runs packages' benchmarks by turns, and what is slower fails
ifdef BEFORE
	@GO=$(GO) .ci/bench $(OUT)/bench "$(BEFORE)" $(PKGS)
else ifeq ($(origin PKGS) $(shell id -u),file 0)
	@.ci/setup bench >&2
	@$(MAKE) -s build
	@$(GO) test -c -o $(OUT)/bench.test ./cmd/redhen/bench
	@$(OUT)/bench.test -program $(CURDIR)/$(REDHEN) -test.run '^Test($(ONLY))' -test.parallel 4 -test.timeout 20m | sed -u '/^PASS$$/d'
else
	@[ "$(origin PKGS)" != file ] || echo "bench: real boxes on a line need root; these are the benchmarks of packages" >&2
	@$(GO) test -run '^$$' -bench . -benchtime 1s $(PKGS) | awk '/^Benchmark/ { for (i = 3; i < NF; i += 2) print $$1, $$i, $$(i+1) }'
endif

fuzz: ## every decoder for a few seconds
	@.ci/fuzz

# BOARDS=vm-amd64 makes one; TRUST="a.pub b.pub" are keys whose releases boxes install, beside that which signs.
BAKE = $(GO) run ./images/bakery $(if $(BOARDS),-boards $(BOARDS)) $(TRUST:%=-trust %)

image: ## the images for PCs and Raspberry Pis, into out/: sizes, times, hashes; without TRUST=key.pub they take no updates
	$(BAKE) -out $(OUT)
	@git diff --exit-code go.mod go.sum # gok builds with -mod=mod

pins: ## renews the pins of Debian's packages in the images
	$(GO) run ./images/debian/pin

release: ## the same, signed: KEY=file (openssl genpkey -algorithm ed25519), RELEASE=name, URL=https://where.people.get/it/
	@test -n "$(KEY)" || { echo "release: KEY=file is needed: the key that signs"; exit 1; }
	@git diff --quiet HEAD || { echo "release: what was changed here is in no commit, and a release bears the name and the time of the last one: commit first"; exit 1; }
	$(BAKE) -out $(OUT)/release -key $(KEY) -release "$(RELEASE)" -url "$(URL)" $(if $(NUMBER),-number $(NUMBER)) $(if $(STALE),-stale)
	@ARCHES="$(findstring amd64,$(BOARDS))$(if $(findstring arm64,$(BOARDS)), arm64)" .ci/deb $(OUT)/release released
	@git diff --exit-code go.mod go.sum

smoke: ## the image for PCs starts in QEMU as a gift: it joins by itself, is taken over, and keeps a photo through a power cut
	REDHEN_VM=smoke $(GO) test -count=1 -timeout 10m -run 'TestSmoke' -v ./images/vmtest/

raced: ## what make unit runs plain for want of time, under the race detector
	CGO_ENABLED=1 $(GO) test -count=1 -race -cpu 1 -short -timeout 30m $(addprefix ./,$(WHOLE))
	CGO_ENABLED=1 $(GO) test -count=1 -race -cpu 1 -short -timeout 30m -run '^Test($(LONG))$$' ./raftnode

night: test-vm raced bring damage clocks million apps e2e nat name ## what is too long for .ci/run; cards with settings of every length, too
	$(GO) test -count=1 ./images/card/
	$(GO) test -count=1 ./appliance/link/ -long
	$(GO) test -count=1 ./appliance/appliancetest/ -run 'LetGo|CalledStolen' -partings

test-vm: levels ## all that virtual machines can show, 90 minutes at most
	@kept=$$(mktemp -d); trap 'rm -rf '"$$kept" EXIT; \
	  REDHEN_VM=all REDHEN_VM_KEPT=$$kept timeout 90m $(GO) test -count=1 -p 1 -parallel 2 -timeout 90m -v ./images/vmtest/ ./images/wifilab/

clean:
	rm -rf $(OUT)
