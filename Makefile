# "make help" lists the targets. provision/testtier explains the build tags that select tests.
GO     ?= go
OUT    := out
REDHEN := $(OUT)/redhen
PKGS   := ./...
SHELL  := /bin/bash
.SHELLFLAGS := -euo pipefail -c
MAKEFLAGS   += --no-print-directory

# The program is compiled with the flags and tags of the images, so that both share one build cache, in
# all clones. On Linux without cgo, the tags change nothing else. Tests and releases are linked without
# debug information, so compiling it would be wasted. For a debugger, use "go build" or "go test -c".
BUILD_FLAGS        := -trimpath -gcflags=redhen/...=-dwarf=false
PROGRAM_TAGS       := $(if $(filter linux,$(shell $(GO) env GOOS)),-tags 'netgo osusergo')
PROGRAM_GOFLAGS    := $(filter-out $(BUILD_FLAGS),$(shell $(GO) env GOFLAGS)) $(BUILD_FLAGS)
export GOFLAGS     := $(PROGRAM_GOFLAGS)
export CGO_ENABLED := 0

# Compiling tests takes longer than running them. Without inlining (-l), and with one thread for each
# package (-c=1), it takes a third less. The program that tests start, the benchmarks and most night
# jobs keep the program's flags.
TEST_GOFLAGS := $(PROGRAM_GOFLAGS) '-gcflags=all=-dwarf=false -c=1 -l' '-gcflags=std=-dwarf=false -c=1'
TEST_TARGETS := test lint race race-circles long seeds release-tests mutants macos clients fire upgrade smoke browsers
$(TEST_TARGETS): export GOFLAGS := $(TEST_GOFLAGS)

# "make setup" installs the programs that Debian lacks here.
export PATH := $(PATH):$(CURDIR)/$(OUT)/tools/bin

.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.* \#\# .*/\1/p' Makefile)

##@ Build

build: ## Build the program as out/redhen
	@mkdir -p $(OUT)
	$(GO) build $(PROGRAM_TAGS) -o $(REDHEN) ./cmd/redhen
	GOOS= GOARCH= $(GO) run ./images/notices/noticetool add $(REDHEN)

demo: build ## Run a circle of three houses on this machine, until Ctrl-C
	$(REDHEN) demo

# BOARD=vm-amd64 builds another image. DEVICE=/dev/sdX also writes the card, with the further
# arguments FLASH_FLAGS for "redhen card write". KEY, TRUST, NUMBER and NOTES are as for "make release".
# This target may use only Go and the commands that Linux and macOS always have.
card: ## Build a signed Raspberry Pi image into out/card; needs only Go
	@command -v $(GO) >/dev/null || { echo "card: Go is missing: install it from https://go.dev/dl/"; exit 1; }
	@echo "card: compiling the build tool"
	@said=$$($(GO) build -o $(OUT)/mkimage ./images/build/mkimage 2>&1) || { case "$$said" in \
	  *"no space left"* | *"quota exceeded"*) echo "card: the disk is full; free 5 GB and run the command again";; \
	  *'Get "http'* | *"read tcp"*) echo "card: Go cannot download its modules; check the internet connection and try again";; \
	  *"checksum mismatch"*) echo "card: a downloaded Go module does not match its pinned hash; run go clean -modcache and try again";; \
	  *) echo "$$said";; esac >&2; exit 1; }
	@$(OUT)/mkimage -card -out $(OUT)/card -boards "$(or $(BOARD),$(BOARDS))" -device "$(DEVICE)" \
	  $(if $(KEY),-key "$(KEY)") $(TRUST:%=-trust %) $(if $(NUMBER),-number $(NUMBER)) $(if $(NOTES),-notes "$(NOTES)") -- $(FLASH_FLAGS)

# The machine keeps its SD card and its USB disk in out/vm/house1 or out/vm/house2.
vm: ## Run the image of "make card BOARD=vm-amd64" in QEMU as HOUSE=1 or HOUSE=2, until Ctrl-C
	@$(GO) build -o $(OUT)/vm/tutorialvm$(HOUSE) ./images/vmtest/tutorialvm
	@exec $(OUT)/vm/tutorialvm$(HOUSE) -house "$(or $(HOUSE),1)" -image $(OUT)/card/redhen-vm-amd64.img -dir $(OUT)/vm

deb: ## Build Debian packages for amd64 and arm64
	@GO=$(GO) .ci/deb $(OUT)

# BOARDS=vm-amd64 builds one image. TRUST="a.pub b.pub" adds keys whose releases boxes install.
# An image without any key takes no updates.
MKIMAGE = $(GO) run ./images/build/mkimage $(if $(BOARDS),-boards "$(BOARDS)") $(TRUST:%=-trust %) $(if $(NOTES),-notes "$(NOTES)")

image: ## Build unsigned images for trials into out/
	$(MKIMAGE) -out $(OUT)
	@git diff --exit-code go.mod go.sum # gok builds with -mod=mod

container: ## Build unsigned container images for trials into out/; ARCHES=amd64 builds one
	$(MKIMAGE) -out $(OUT) -container "$(or $(ARCHES),amd64 arm64)"

PINS := images/build/debian/pins.txt

check-pins: ## Check whether Debian has security updates for the packages in the images
	@$(MKIMAGE) -check-pins

pins: ## Update the pinned Debian packages of the images; COMMIT=yes also commits the change
	$(GO) run ./images/build/debian/pin
	$(if $(COMMIT),git diff --quiet HEAD $(PINS) || git commit -m "debian: update the pinned packages" $(PINS))

# RELEASE=name, URL=https://... and LATEST=https://... are optional.
# MACOS lists the processors of the macOS programs.
MACOS ?= $(if $(BOARDS),,arm64 amd64)

release: ## Build a signed release into out/release, ready to publish, with KEY=file
	@command -v $(GO) >/dev/null || { echo "release: Go is missing: install it from https://go.dev/dl/"; exit 1; }
	@command -v git >/dev/null || { echo "release: git is missing: run sudo apt install git"; exit 1; }
	@test -n "$(KEY)" || { printf '%s\n' "release: KEY=file is required. To create a signing key and use it, run:" \
	  "  openssl genpkey -algorithm ed25519 -out ../release.key" "  make release KEY=../release.key"; exit 1; }
	@git diff --quiet HEAD || { echo "release: commit your changes first: a release takes its name and time from the last commit"; exit 1; }
	@echo "release: compiling the build tool"
	@$(MKIMAGE) -out $(OUT)/release -key $(KEY) -release "$(RELEASE)" -url "$(URL)" -latest "$(LATEST)" -macos "$(MACOS)" $(if $(NUMBER),-number $(NUMBER)) $(if $(STALE),-stale)
	@git diff --exit-code go.mod go.sum

# The program embeds the manual's pictures, so they are reduced to a palette without dithering.
SHRINK := pngquant --force --strip --speed 1 --nofs

screenshots: ## Retake the pictures of the user guide, the tutorial and the README; needs "make setup-night"
	rm -f $(OUT)/screens/{guide,tutorial}-*.png
	$(NIGHT) -run '^Test(Demo|Pairing|Tutorial)_TakesScreenshot' ./cmd/redhen/e2e/browser
	for f in $(OUT)/screens/{guide,tutorial}-*.png; do $(SHRINK) --output appliance/docs/images/$${f##*/} 96 $$f; done
	$(SHRINK) --output appliance/frontend/web/home.png 160 $(OUT)/screens/demo-home.png
	$(SHRINK) --output .github/pairing.png 96 $(OUT)/screens/pairing.png

clean: ## Remove out/
	rm -rf $(OUT)

help: ## Show this list
	@awk -F ':.* ## ' '/^##@/ { print "\n" substr($$0, 5) } /^[a-z0-9-]+:.* ## / { printf "  %-16s %s\n", $$1, $$2 }' Makefile

##@ Default tests: only Go is needed

# macOS has all packages but the init program of the images and the tests with real Linux systems.
MACOS_PKGS = $$(GOOS=darwin $(GO) list -e -find ./... | grep -Ev '^redhen/(images/(init|vmtest)|cmd/redhen/e2e)(/|$$)')

# Some tests wait for real timers, so more test programs run at once than there are processors.
JOBS = $$(($$(getconf _NPROCESSORS_ONLN) + 2))

# The compiler and the tests are faster if they collect garbage less often.
test lint macos seeds: export GOGC := 400

# .ci/run sets TEST_TIMES to a file, in which the duration of each test is recorded.
RUN_TESTS = $(GO) $(if $(TEST_TIMES),run ./provision/testtier/timedtest $(TEST_TIMES),test)

# Go's default limit of ten minutes for a package is too short on a slow or very busy machine.
test: ## Run the unit tests and a simulated circle for each feature (2 minutes on two fast cores)
	$(RUN_TESTS) -vet=off -timeout 30m -p $(JOBS) $(if $(filter darwin,$(shell $(GO) env GOOS)),$(MACOS_PKGS),./...)

##@ The steps that .ci/run adds (see .ci/run --help): most need root and "make setup"

# TEST_FLAGS='-run TestPublicName_ServesHTTPSAndFailsOver -v' narrows any target that uses GO_TEST.
GO_TEST = $(RUN_TESTS) -count=1 -vet=off -timeout $(TIMEOUT) $(TEST_FLAGS)
TIMEOUT ?= 85m
ALL_TAGS := long,e2e,night,bench
SELECT  = GO=$(GO) .ci/select-tests

# $(call tagged,TAG,FOLDERS) lists the packages whose tests the tag changes.
tagged = $(shell grep -rlE --include='*_test.go' '^//go:build $(1)( && linux)?$$|testtier\.(Long|Night|ReleaseOnly)' $(2) | xargs dirname | sort -u | sed 's|^|./|')

# Simulations fsync thousands of small files, so they use memory where the machine offers it.
SIMULATE := GOGC=400 TMPDIR=$(shell [ -w /dev/shm ] && echo /dev/shm || echo /tmp)

# The race detector of Go 1.26 crashes when two processors run timers of one synctest bubble
# (golang/go#78156). It finds races by happens-before order, so one processor is enough.
# By default, it also makes every test program sleep for a second before it exits.
RACE = CGO_ENABLED=1 GOGC=400 GORACE=atexit_sleep_ms=0 $(GO_TEST) -race -cpu 1

setup: ## Install the Debian packages and tools that these steps need
	@.ci/setup

lint: ## Check formatting, vet, staticcheck, go.mod, and the conditions written after f3f83dbf5
	@test -z "$$(gofmt -l .)" || { gofmt -d . | head -40; echo "gofmt: see above"; exit 1; }
	$(GO) run ./provision/testtier/condlint f3f83dbf5
	$(GO) vet -tags $(ALL_TAGS) ./...
	$(GO) vet -tags nohevc ./appliance/files/thumbnail/... ./appliance/media/...
	$(GO) tool staticcheck -tags $(ALL_TAGS) ./...
	$(GO) mod tidy -diff

lint-scripts: ## Check the workflows, and the JavaScript and shell scripts added after 901d1b0
	@.ci/lint-scripts

CIRCLES := ./appliance/appliancetest

# These whole-circle tests run under the race detector in .ci/run, and all others in night-race.
RACE_CIRCLES := TestCircle_FormsBehindNATs TestFire_CircleSurvivesAndReplacesLostBox TestGift_JoinsWhenPluggedIn \
  TestJoin_ThroughRentedRelay TestRejoin_RemovedHouseMergesItsWrites TestRetire_HandsOverAllData \
  TestMerge_ResolvesNameConflictsAndKeepsData TestSplit_BoxThatMissedItFollows TestStolen_BoxIsLockedOutAndSecretsRotate \
  TestEncryption_FriendUnlocksBoxAtHomeOnly TestThumbnails_CreatedOnceAndSurviveBoxLoss TestUpload_SurvivesUplinkOutage \
  TestRestore_EarlierDateKeepsNewestCodeAndWarnsSyncClients TestHosted_OutlivesTheInstallersHouseAndAccount
RACE_CIRCLE_PKGS := $(CIRCLES) $(addprefix ./appliance/feature/,backups encryption gifts merges services)

race-circles: ## Run a selection of whole circles under the race detector
	@for t in $(RACE_CIRCLES); do grep -q "^func $$t(" $(addsuffix /*_test.go,$(RACE_CIRCLE_PKGS)) || { echo "RACE_CIRCLES: $$t does not exist"; exit 1; }; done
	$(RACE) -tags long -run "^($$(tr ' ' '|' <<<'$(RACE_CIRCLES)'))$$" $(TEST_FLAGS) $(RACE_CIRCLE_PKGS)

SOURCES := raftnode appliance board images provision cmd/redhen/*_test.go

# A test that creates a mount namespace copies the mounts of all other tests, and keeps their file
# systems running after they have unmounted them. Each test program therefore gets its own mounts.
OWN_MOUNTS = $(if $(filter 0,$(shell id -u)),-exec 'unshare --mount')

# ".ci/run --since" sets AFFECTED to the packages that it wants tested.
AFFECTED ?= %
LONG_PKGS = $(filter $(AFFECTED),$(call tagged,long,$(SOURCES)))

long: ## Run the other simulated circles and slow tests
	@[ -n "$(LONG_PKGS)" ] || exit 0; tests=$$($(SELECT) long $(SOURCES)); \
	  GOGC=400 $(GO_TEST) $(OWN_MOUNTS) -p $(JOBS) -run "$$tests" $(TEST_FLAGS) -tags long $(LONG_PKGS)

SEEDED_TEST = $(GO) run ./raftnode/raftnodetest/seeded/seededtest -vet=off -tags seeded

seeds: ## Run a quarter of the random simulations, or ALL=yes; STORY=TestRandomRot SEED=7 replays one; SEEDS=N runs N each
	$(SEEDED_TEST) -c -o $(OUT)/seeded.test ./raftnode
	cd raftnode && ../$(OUT)/seeded.test -test.list '^$(or $(STORY),Test(Random|Seed).*)$$' | grep . | $(SIMULATE) xargs -P $$(nproc) -I STORY \
	  ../$(OUT)/seeded.test -test.run '^STORY$$' -test.timeout $(TIMEOUT) -seed $(or $(SEED),0) -seeds $(or $(SEEDS),0) $(if $(LIES),-lies) $(if $(ALL),-all-seeds)
	$(if $(STORY)$(SEED),,$(SEEDED_TEST) -count=1 -run Random ./raftnode/network/chunksync)

# The steps with real boxes share one program. Go links it again only after the source has changed.
TEST_PROGRAM := $(OUT)/test/redhen

test-program: export GOFLAGS := $(PROGRAM_GOFLAGS)
test-program: ## Build the program that the following steps share
	GOGC=400 $(GO) build $(PROGRAM_TAGS) -ldflags=-s -o $(TEST_PROGRAM) ./cmd/redhen

clients fire upgrade browsers: test-program
clients fire upgrade browsers release-tests: export REDHEN_TEST_PROGRAM := $(abspath $(TEST_PROGRAM))

clients: ## Use real boxes with Nextcloud, ownCloud, rclone, vdirsyncer and litmus
	$(GO_TEST) -tags e2e -parallel 6 ./cmd/redhen/e2e/clients

fire: ## Destroy a real box under load and check every file and a service; N=20 repeats it
	$(TEST_PROGRAM) fire --times $(or $(N),1)
	$(SIMULATE) $(GO_TEST) -tags e2e -v -count=$(or $(N),1) ./cmd/redhen/e2e/failover
	$(GO_TEST) -tags e2e ./cmd/redhen/e2e/hosted

upgrade: ## Run the previous release, this one and the next in one circle
	$(GO_TEST) -tags e2e ./cmd/redhen/e2e/upgrade

smoke: ## Boot the PC image in QEMU, join a circle and cut the power
	$(GO_TEST) -tags e2e ./images/vmtest

browsers: ## Use the pages in Chromium and WebKit
	$(GO_TEST) -tags e2e -p 1 ./cmd/redhen/e2e/browser ./cmd/redhen/e2e/homenet

##@ The release check, and the steps that it adds

release-check: setup-night ## Run everything that must pass before a release; run it again to continue; PARTS="a b" runs only those parts
	@.ci/release-check $(PARTS)

release-tests: test-program ## Run the tests that call testtier.ReleaseOnly
	tests=$$($(SELECT) release); pkgs=$$(git grep -l 'testtier\.ReleaseOnly' '*_test.go' | xargs dirname | sort -u | sed 's|^|./|'); \
	  $(GO_TEST) $(OWN_MOUNTS) -p 1 -run "$$tests" $(TEST_FLAGS) -tags long,e2e,release $$pkgs

# The slowest package starts first, so that it does not run alone at the end.
race: ## Run the default tests of concurrent packages under the race detector
	pkgs=$$($(SELECT) race); $(RACE) ./raftnode $$(grep -vxF $(CIRCLES) <<<"$$pkgs")

# "go list -export" compiles without linking, and -N -l turns off the optimizer, which saves time.
FOR_MACOS = GOOS=darwin GOARCH=arm64 $(GO) $(1) -gcflags='redhen/...=-N -l -dwarf=false'

macos: ## Cross-compile the program for macOS, and the tests that can differ there
	$(call FOR_MACOS,build) -ldflags='-s -w' -o /dev/null ./cmd/redhen
	$(call FOR_MACOS,list) -export $(MACOS_PKGS) github.com/gokrazy/tools/cmd/gok >/dev/null # "make card" runs gok
	pkgs=$$($(SELECT) macos $(MACOS_PKGS)); $(call FOR_MACOS,list) -test -export $$pkgs >/dev/null

mutants: ## Try all mutants, or some with MUTANT='one name|another', and print what catches each
	$(SIMULATE) $(NIGHT) -v -parallel 2 -run '^TestMutants$$' ./raftnode -mutant "$(MUTANT)" | grep -av '^ *\(===\|--- PASS\)'

# A test that is skipped, or whose name is wrong, would otherwise count as passed.
story: TEST_TIMES := $(abspath $(OUT))/story.times
story: ## Run the night test STORY=TestName of the package PKGS=./folder; STORY_FLAGS go to the test
	@mkdir -p $(OUT) && rm -f $(TEST_TIMES)
	$(NIGHT) $(OWN_MOUNTS) -run '^$(STORY)$$' $(PKGS) $(STORY_FLAGS)
	@grep -q ' pass .* $(STORY)$$' $(TEST_TIMES) || { echo "story: $(STORY) has not run"; exit 1; }

##@ Night jobs: at most 90 minutes each, after "make setup-night"

NIGHT = $(GO_TEST) -tags long,e2e,night

setup-night: ## Install what the night jobs and "make bench" need
	@.ci/setup night bench

night: ## Run all night jobs in turn, and log each result in out/night.log
	@.ci/night $(shell sed -n 's/^\(night-[a-z]*\):.*/\1/p' Makefile)

night-seeds: ## Run 100 fresh seeds of each story, and 25 more on disks that lose flushed writes
	$(MAKE) seeds SEED=$$(date +%y%m%d)000 SEEDS=100
	$(MAKE) seeds SEED=$$(date +%y%m%d)500 SEEDS=25 LIES=1 STORY='TestRandom(Circles|TwoHouses|Rot)'

night-stories: ## Run the random stories on the stock Go runtime, also under the race detector
	$(SIMULATE) $(GO_TEST) -run '^TestRandom' ./raftnode -seeds 20
	$(RACE) -run '^TestRandom' ./raftnode -seeds 2
	$(RACE) -tags night -run Random ./raftnode/network/chunksync
	$(GO_TEST) -tags long -run '^TestRandomBackups$$' ./appliance/feature/backups/backup -backup-seed $$(date +%y%m%d)000 -backup-seeds 200
	$(SIMULATE) $(GO_TEST) -tags long -run '^TestRandomLostFiles$$' ./appliance/feature/backups -loss-seed $$(date +%y%m%d)000 -loss-seeds 50

night-mutants: ## Check that the tests catch every mutant; replay 200 power cuts
	$(SIMULATE) $(NIGHT) -parallel 2 ./raftnode

night-scenarios: ## Simulate a whole day, every kind of disk damage, and rare circle splits
	$(SIMULATE) $(NIGHT) $(OWN_MOUNTS) $(call tagged,night,appliance provision) ./images/disk/card ./images/disk/datadisk

night-decade: ## Take a circle through ten years with 25 fresh seeds; SEED=7 SEEDS=1 repeats one
	$(SIMULATE) $(NIGHT) -run '^TestDecade$$' $(CIRCLES) -decade-seed $(or $(SEED),$$(date +%y%m%d)00) -decade-seeds $(or $(SEEDS),25)

night-visibility: ## Check who sees what in 10 fresh stories of 30 steps; SEED=7 SEEDS=1 repeats one
	$(SIMULATE) $(NIGHT) -run '^TestVisibility_RandomStory$$' $(CIRCLES) -visibility-steps 30 \
	  -visibility-seed $(or $(SEED),$$(date +%y%m%d)00) -visibility-seeds $(or $(SEEDS),10)

night-race: ## Run the slower tests under the race detector, too
	$(RACE) -tags long $(call tagged,(!race \|\| )?long,raftnode appliance provision) ./cmd/redhen

night-fuzz: ## Fuzz every decoder, or those in PKGS=./folder/...; FUZZTIME=10s each
	@.ci/fuzz $(PKGS:/...=)

night-clients: ## Use the Nextcloud desktop app, Thunderbird, wrong clocks and damaged disks
	$(NIGHT) -parallel 4 ./cmd/redhen/e2e/clients

night-upgrade: ## Upgrade from all earlier releases, once with a million files
	$(NIGHT) -parallel 4 ./cmd/redhen/e2e/upgrade

TUTORIAL_TEST := TestTutorial_WorksWithVirtualMachines

night-browsers: ## Go through every page in light and dark, on phone and desktop; see out/screens
	$(NIGHT) -p 1 -skip '^$(TUTORIAL_TEST)$$' ./cmd/redhen/e2e/browser ./cmd/redhen/e2e/homenet

night-tutorial: ## Follow the tutorial with two virtual machines and a browser
	$(NIGHT) -v -run '^$(TUTORIAL_TEST)$$' ./cmd/redhen/e2e/browser

night-network: ## Run boxes behind the kernel's NAT, with public names, certificates, relays and services
	$(NIGHT) -p 1 ./cmd/redhen/e2e/nat ./cmd/redhen/e2e/publicname ./cmd/redhen/e2e/failover
	$(NIGHT) -parallel 4 ./cmd/redhen/e2e/remote

# The tests of the images take hours in an emulator, so several jobs share them.
DISK_TESTS   := Backup|DataDisk|DiskDropout|FullDisk|Import|PowerCut
UPDATE_TESTS := InstalledBox|KernelArgs|UEFIARM64|Update

night-vm: ## Install the Debian package; boot and set up the images in virtual machines
	GO=$(GO) .ci/try-install
	$(NIGHT) -parallel 2 -skip '^Test(Encryption|$(DISK_TESTS)|$(UPDATE_TESTS))_' ./images/vmtest
	$(NIGHT) ./images/vmtest/containerlab

night-disks: ## Fill, move and unplug the disks of virtual machines, and cut their power
	$(NIGHT) -parallel 2 -run '^Test($(DISK_TESTS))_' ./images/vmtest
	CGO_ENABLED=0 $(NIGHT) -run '^TestKernel_' ./appliance/feature/backups/usb

night-rollback: ## Update the images in virtual machines, and roll back bad updates
	$(NIGHT) -parallel 2 -run '^Test($(UPDATE_TESTS))_' ./images/vmtest

night-homes: ## Give a Raspberry Pi to a second home behind NAT, burn the first home, and find all photos
	$(NIGHT) -v ./cmd/redhen/e2e/pihomes

night-hosting: ## Host real programs, and burn the installer's house, also with three flashed boxes
	$(NIGHT) -v -skip '^TestDebian_' ./cmd/redhen/e2e/hosted

night-debian: ## Host programs on a Debian server beside Docker and ufw, and take over from a flashed box
	$(NIGHT) -v -run '^TestDebian_' ./cmd/redhen/e2e/hosted

night-encryption: ## Lock and unlock each image in a virtual machine; needs a quiet machine
	$(NIGHT) -parallel 2 -run '^TestEncryption_' ./images/vmtest

night-wifi: ## Join simulated Wi-Fi networks from a virtual machine; renew DHCP leases
	$(NIGHT) -p 1 ./images/build/debian ./images/vmtest/wifilab ./board/ifaddr

night-limits: ## Check the time and memory limits of real boxes; needs a quiet machine
	$(NIGHT) -p 1 -run '^$$' -bench . -benchtime 1x ./cmd/redhen/e2e/clients ./cmd/redhen/e2e/browser ./cmd/redhen/e2e/publicname ./provision/bootconfig
	$(NIGHT) -v -parallel 1 -run '^Test(Friend|Fire|SecondRelay|NameChange)_' ./cmd/redhen/e2e/remote -limits

##@ Other measurements

# VULNDB=file:///DIR uses a local copy of the database.
vulncheck: ## Look for known vulnerabilities in the code that redhen calls; needs the internet
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 -format json $(if $(VULNDB),-db $(VULNDB)) $(PKGS) | \
	  $(GO) run ./images/build/vulnreport .ci/accepted-vulnerabilities.txt

# Real boxes need root. Without root, or with PKGS=./x/..., this runs the Go benchmarks of packages.
# ONLY=Large measures one row. BEFORE=COMMIT compares the Go benchmarks, and fails if one is slower.
bench: ## Measure real boxes on a simulated uplink
ifdef BEFORE
	@GO=$(GO) .ci/bench $(OUT)/bench "$(BEFORE)" $(PKGS)
else ifeq ($(origin PKGS) $(shell id -u),file 0)
	@$(MAKE) -s build
	@$(GO) test -c -tags bench -o $(OUT)/bench.test ./cmd/redhen/e2e/bench
	@$(OUT)/bench.test -program $(CURDIR)/$(REDHEN) -test.run '^Test($(ONLY))' -test.parallel 16 -test.timeout 40m | sed -u '/^PASS$$/d'
else
	@[ "$(origin PKGS)" != file ] || echo "bench: measuring real boxes requires root; running the package benchmarks instead" >&2
	@$(GO) test -run '^$$' -bench . -benchtime 1s $(PKGS) | awk '/^Benchmark/ { for (i = 3; i < NF; i += 2) print $$1, $$i, $$(i+1) }'
endif

bench-arm64: ## Count the instructions of hashes, ciphers and thumbnails on an emulated Pi 4 and Pi 5
	@cd cmd/redhen/e2e/arm64bench && $(GO_TEST) -tags bench

growth: ## Simulate circles of 3, 10 and 32 boxes, and print what each box spends
	@$(SIMULATE) $(GO_TEST) -tags bench -cpu 1 -v -run '^TestGrowth' ./appliance/appliancetest | grep -av '^\(===\|--- PASS\|PASS\|ok\)'
