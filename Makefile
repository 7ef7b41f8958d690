# SPDX-License-Identifier: Apache-2.0
#
# Every target installs what it needs first, asking nothing. SWIFT_FLAGS are passed to swift build and swift test:
#     make test SWIFT_FLAGS='--jobs 2'

SWIFT_FLAGS ?=
# The guards of all kinds of data. Users of the package fetch only those that they enable.
ALL_GUARDS = --enable-all-traits
SOURCES = Package.swift Sources Tests Examples

# One executable that needs no Swift at run time. Apple's systems bring the Swift runtime along. The executable
# does not show the paths of this folder to its users. It keeps ledgers in the databases of the traits; not with GRDB, which
# would bring 44 MB along.
RELEASE_FLAGS = --configuration release --traits default,SQLite,PostgreSQL,Hummingbird -Xswiftc -file-prefix-map -Xswiftc $(CURDIR)=. \
	-Xcc -ffile-prefix-map=$(CURDIR)=. -Xcxx -ffile-prefix-map=$(CURDIR)=. $(SWIFT_FLAGS)
COMMAND = "$$(swift build $(RELEASE_FLAGS) --show-bin-path)/redlock"
# What redlock --version says beside its number.
release deb dist examples install: export REDLOCK_COMMIT = $(shell git describe --always --dirty --exclude '*' 2>/dev/null)

# make install PREFIX="$$HOME/.local"    make install SUDO=sudo    make install DESTDIR=/tmp/image PREFIX=/usr
PREFIX ?= /usr/local
DESTDIR ?=
# What stands in front of the steps that write below PREFIX: the build runs without it.
SUDO ?=

# Only as much debug information as a backtrace needs.
COMMON_TEST_OPTIONS = $(ALL_GUARDS) --disable-index-store -debug-info-format none -Xswiftc -gline-tables-only
# The build of make test. The release configuration compiles whole modules, which is faster, and omits the validation that
# ArgumentParser repeats on each start of a debug command. -Onone keeps assertions and exclusivity checks.
TEST_OPTIONS = $(COMMON_TEST_OPTIONS) --configuration release --scratch-path .build/tests -Xswiftc -Onone -Xcc -O0
# The build of make test-full and the tools: for debugging, with the simulated modules optimised.
FULL_OPTIONS = $(COMMON_TEST_OPTIONS) $(addprefix -Xswiftc ,-disable-batch-mode -whole-module-optimization -num-threads 2 \
	-no-emit-module-separately-wmo)
FULL_FLAGS = $(FULL_OPTIONS) $(SWIFT_FLAGS)
FULL = REDLOCK_TEST_BUILD=1 REDLOCK_TOOLS=1
FULL_BUILD = $(FULL) swift build $(FULL_FLAGS)

# The benchmarks and the C program that they compare with, beside each other. They measure no TLS, and build without it, as
# that would take longer than all the rest; so they have a folder of their own. Only some need the scheduler.
BENCHMARK_TRAITS = --traits Command$(traits.$(NAME))
$(foreach name,timetables schedule stock pool saga,$(eval traits.$(name) = ,PostgreSQL,SQLite))
traits.session = ,Hummingbird
BENCHMARK_FLAGS = --configuration release --scratch-path .build/benchmarks -debug-info-format none $(BENCHMARK_TRAITS) $(SWIFT_FLAGS)
BENCHMARKS = "$$(swift build $(BENCHMARK_FLAGS) --show-bin-path)/RedlockBenchmarks"
benchmarks bench trial: export REDLOCK_TOOLS = 1
# Not from the environment, where some systems set it to the host name.
NAME =
# make bench CHECK=1    make bench SHORT=1    make bench BENCH_OPTIONS='--only W2 --rounds 5'
BENCH_OPTIONS ?=
BENCH_FOLDER ?= .build

ifeq ($(shell uname -s),Linux)
# No other program looks up symbols in the command, and their table takes its room.
RELEASE_FLAGS += --static-swift-stdlib -Xlinker --no-export-dynamic
# Loading the shared libstdc++ takes a twentieth of the startup. The linker finds only the static one in this folder.
STATIC_RUNTIME = $(CURDIR)/.build/static-runtime
RELEASE_FLAGS += -Xlinker -L$(STATIC_RUNTIME) --disable-local-rpath
# To instantiate a type from its mangled name, the runtime scans every protocol conformance, which dominates startup.
RELEASE_FLAGS += -Xswiftc -Xfrontend -Xswiftc -disable-concrete-type-metadata-mangled-name-accessors
BENCHMARK_FLAGS += --static-swift-stdlib
COMMON_TEST_OPTIONS += -Xswiftc -use-ld=lld
endif

SIMULATOR = "$$($(FULL_BUILD) --show-bin-path)"/RedlockSimulator
# A copy of the package with all mutants in it.
MUTATED = .build/mutated
MUTATED_SIMULATOR = "$$($(FULL_BUILD) --package-path $(MUTATED) --show-bin-path)/RedlockSimulator"
# make simulate SEEDS=100000    make simulate SEED=17    make simulate FAULTS=restart,stall    make simulate OPERATORS=1
SEEDS ?= 20000
# make necessity WORLDS=100
WORLDS ?= 2000

export SWIFT_FLAGS
# Else swift build names the traits in another order each time, and compiles anew all that they are defined for.
export SWIFT_DETERMINISTIC_HASHING = 1

.NOTPARALLEL:
.PHONY: help build release install uninstall deb dist alerts endurance test test-only test-full lint check format docs examples demo shop report
.PHONY: benchmarks bench trials trial simulator simulate mutated-simulator mutants mutant-controls quickstart necessity model deploys soak sanitize maintenance failovers terminations growth late-kills gates cron-comparison clean
.PHONY: upgrade previous-release requirements python-packages requirements-for-simulator requirements-for-tests

##@ Build and install

help: ## Lists these targets (the default)
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-z-]+:.*## / { printf "  make %-17s %s\n", $$1, $$2 }' Makefile

build: requirements ## Builds the libraries, the command and the examples for debugging
	swift build $(ALL_GUARDS) $(SWIFT_FLAGS)

release: requirements ## Builds the optimised command redlock and prints where it is
	swift build $(RELEASE_FLAGS) --product redlock
	@echo $(COMMAND)

install: release ## Installs the command, its completions and its manual below PREFIX (/usr/local)
	@$(SUDO) env DESTDIR="$(DESTDIR)" .scripts/install $(COMMAND) "$(PREFIX)"

uninstall: ## Removes what make install installed below PREFIX
	@$(SUDO) env DESTDIR="$(DESTDIR)" .scripts/install --remove "$(PREFIX)"

deb: release ## Makes a package for Debian and Ubuntu, and prints where it is
	@.scripts/package $(COMMAND) .build

# A folder with only the static hiredis and SQLite, and pkg-config files that name it.
STATIC_LIBRARIES = $(CURDIR)/.build/static-libraries

dist: requirements ## Makes the tarball, the Debian package, licence notices and checksums in .build/dist (Debian)
	@.scripts/install-requirements dist
	@mkdir -p $(STATIC_LIBRARIES)
	@for name in hiredis sqlite3; do ln -sf "$$(clang -print-file-name=lib$$name.a)" $(STATIC_LIBRARIES) && \
		sed "s|^Libs:.*|Libs: -L$(STATIC_LIBRARIES) -l$$name|" "$$(pkg-config --variable=pcfiledir $$name)/$$name.pc" \
			>$(STATIC_LIBRARIES)/$$name.pc || exit; done
	swift build $(RELEASE_FLAGS) --product redlock --pkg-config-path $(STATIC_LIBRARIES)
	@.scripts/dist $(COMMAND) .build/dist

docs: requirements ## Makes the documentation into static pages in .build/docs
	@.scripts/docs .build/docs

examples: requirements
	swift build $(RELEASE_FLAGS) --product redlock
	swift build $(RELEASE_FLAGS) --product SagaDemo
	swift build $(RELEASE_FLAGS) --product ExampleShop

# Unoptimised, and without TLS, databases and the web server. The release configuration compiles whole modules, which is faster.
QUICK_FLAGS = --scratch-path .build/quickstart --traits Command --disable-index-store -debug-info-format none \
	--configuration release -Xswiftc -Onone -Xcc -O0 $(SWIFT_FLAGS)

quickstart: requirements ## Builds a minimal command, and runs jobs under a lock while a private server is killed
	swift build $(QUICK_FLAGS) --product redlock
	@Examples/Demo/demo "$$(swift build $(QUICK_FLAGS) --show-bin-path)/redlock" lock

# make demo ACT=sagas    make demo DEMO_PAGE=1
demo: examples ## Shows the lock and each use case at work while things fail (about a minute once built); one with ACT=sagas
	@Examples/Demo/demo $(COMMAND) $(ACT)
	@$(if $(DEMO_PAGE),echo; Examples/Demo/shop $(COMMAND))

shop: examples ## Runs the example shop and the page of redlock serve, until Ctrl-C
	@Examples/Demo/shop $(COMMAND)

clean: ## Removes everything that was built
	rm -rf .build

##@ Test

test: requirements-for-tests lint check ## Runs the linters, the tests, the demo and a short simulation
	@.scripts/test $(TEST_OPTIONS)

test-full: requirements-for-tests lint check ## Also runs the long simulations, the mutants and the benchmarks (several hours)
	@$(FULL) REDLOCK_TEST_FULL=1 .scripts/test $(FULL_OPTIONS)

# make test-only FILTER=IntegrationTests.LockTests
test-only: requirements-for-tests python-packages ## Runs the tests that match FILTER, in the build of make test
	REDLOCK_TEST_BUILD=1 swift build --build-tests $(TEST_OPTIONS) $(SWIFT_FLAGS)
	.scripts/run_tests.py --long --filter '$(FILTER)' .build/tests/release/redlockPackageTests.xctest

lint: python-packages ## Checks the formatting and the style of the sources
	swift format lint --strict --recursive $(SOURCES)
	@.scripts/lint-scripts

check: ## Checks the imports between the layers, the documentation and the mutants
	@.scripts/check

format: ## Formats the sources in place
	swift format --in-place --recursive $(SOURCES)

soak: requirements-for-tests ## Runs the long form of the tests of load and deadlines
	$(FULL) REDLOCK_SOAK=1 swift test --no-parallel $(FULL_FLAGS) --filter "SoakTests|LossTests"

# make sanitize SANITIZERS=thread FILTER=DescendantTests
SANITIZERS ?= address thread
sanitize: requirements-for-tests ## Runs the engine, transport, store and supervision tests under ASan and TSan (over an hour)
	for sanitizer in $(SANITIZERS); do .scripts/sanitize $$sanitizer $(FULL_FLAGS) || exit; done

PREVIOUS_COMMIT = 68f53173
PREVIOUS = .build/previous/$(PREVIOUS_COMMIT)/bin/redlock
previous-release: $(PREVIOUS) ## Builds the command and the example shop of the last release, for upgrade tests
	@echo $(PREVIOUS)

$(PREVIOUS):
	mkdir -p .build/previous/sources
	git archive $(PREVIOUS_COMMIT) | tar -x -C .build/previous/sources
	$(MAKE) -C .build/previous/sources examples REDLOCK_COMMIT=$(PREVIOUS_COMMIT)
	install -D -t $(@D) $(addprefix .build/previous/sources/.build/release/,ExampleShop redlock)
	rm -rf .build/previous/sources

##@ Simulate and prove

simulator: requirements-for-simulator
	$(FULL_BUILD) --product RedlockSimulator

simulate: simulator ## Runs the client in SEEDS simulated worlds, or tells of the world of one SEED; only with some FAULTS
	@$(SIMULATOR) simulate --seeds $(SEEDS) $(if $(SEED),--seed $(SEED)) $(if $(FAULTS),--faults $(FAULTS)) $(if $(OPERATORS),--operators) $(if $(TOPOLOGIES),--topologies) $(if $(MAINTENANCE),--maintenance) $(if $(REPLICA_WORLDS),--replicas)

mutated-simulator: requirements-for-simulator
	.scripts/mutate.py $(MUTATED)
	$(FULL_BUILD) --package-path $(MUTATED) --product RedlockSimulator

mutants: mutated-simulator ## Applies the mutants to a copy of the sources, and checks that the simulator finds each
	@$(MUTATED_SIMULATOR) mutants

mutant-controls: requirements-for-tests ## Runs the tests on real servers whose controls need a mutant
	.scripts/mutate.py $(MUTATED)
	$(FULL) swift test --package-path $(MUTATED) --no-parallel $(FULL_FLAGS) \
		--filter 'KnownSagaDefectsTests|CrashPointTests/.*Found|TrialTests/(without|commonMistakes|largeClaims)'

necessity: mutated-simulator ## Breaks every assumption, with the guard against it and without
	@$(MUTATED_SIMULATOR) necessity --worlds $(WORLDS)

model: mutated-simulator ## Tries everything that can happen to a small set of nodes (an hour once built)
	@$(MUTATED_SIMULATOR) model

deploys: mutated-simulator ## Checks 2,000 sequences of crontab deploys against a model, and its mutants
	@$(MUTATED_SIMULATOR) deploys

# make report STAGES='worlds model'    make report QUOTE=1
report: ## Proves and measures all, and shows it on one page (several hours); with QUOTE=1 the documentation gets the figures
	@.scripts/report $(if $(QUOTE),--quote) $(STAGES)

##@ Measure on real servers

benchmarks: requirements
	swift build $(BENCHMARK_FLAGS) --product ServerLimit
	swift build $(BENCHMARK_FLAGS) --product DelayProxy
	swift build $(BENCHMARK_FLAGS) --product RedlockBenchmarks

measure = $(BENCHMARKS) $(1) $(if $(CHECK),--check)
bench.locks = $(call measure,--json $(BENCH_FOLDER)/bench.json --html $(BENCH_FOLDER)/bench.html $(if $(SHORT),--short) $(BENCH_OPTIONS))
bench.burst = $(call measure,bursts $(BENCH_OPTIONS))
bench.schedule = $(call measure,schedule --peers Tests/Benchmarks/Peers/schedule-peers $(BENCH_OPTIONS))
bench.session = $(call measure,sessions --peers Tests/Benchmarks/Peers/session-peers $(BENCH_OPTIONS))
bench.saga = $(call measure,sagas --peers Tests/Benchmarks/Peers/saga-peers $(BENCH_OPTIONS)) && $(call measure,waiting-sagas)
$(foreach name,stock pool,$(eval bench.$(name) = $$(call measure,$(name) $$(BENCH_OPTIONS))))
$(foreach name,instructions timetables,$(eval bench.$(name) = $$(call measure,$(name))))
$(foreach name,acknowledged claims cluster contention crontab jobs scale,$(eval bench.$(name) = Tests/Benchmarks/$(name).py $$(COMMAND)))

# The entry of the current target's table for NAME, or for the given default.
entry = $(or $($@.$(or $(NAME),$(1))),$(error NAME must be one of: $(sort $(patsubst $@.%,%,$(filter $@.%,$(.VARIABLES))))))

bench: ## Measures locks (a quarter of an hour; two minutes with SHORT=1), or the benchmark NAME; see docs/performance.md
	@env -u REDLOCK_TOOLS $(MAKE) --no-print-directory $(if $(findstring .py,$(call entry,locks)),release,benchmarks)
	@$(if $(filter contention scale,$(NAME)),env -u REDLOCK_TOOLS swift build $(RELEASE_FLAGS) --product ModuleCalls)
	@$(if $(filter jobs,$(NAME)),env -u REDLOCK_TOOLS swift build $(RELEASE_FLAGS) --product JobCalls)
	@$(call entry,locks)
	@$(if $(NAME),,$(and $(CHECK),$(filter Linux,$(shell uname -s)),$(bench.instructions)))

trials: requirements-for-tests ## Runs the short form of the six use-case trials, with their controls (ten minutes)
	$(FULL_BUILD) --build-tests
	$(FULL) swift test --skip-build --no-parallel $(FULL_FLAGS) --filter TrialTests

# The tests of each trial, and the program that it needs optimised.
trial.election = ElectionTrialTests
trial.schedule = ScheduleTrialTests ScheduleWorker
trial.session = SessionTrialTests.whatBrowsers SessionServer
trial.stock = StockTrialTests.whatIsSold StockSeller
trial.pool = PoolTrialTests.whatIsClaimed UnitClaimant
trial.saga = SagaTrialTests
trial.topology = (Topology|Growth)TrialTests

trial: requirements-for-tests ## Runs the chaos test NAME on real servers (a quarter of an hour); see docs/simulator.md
	$(if $(word 2,$(entry)),swift build $(BENCHMARK_FLAGS) --product $(word 2,$(entry)))
	$(if $(word 2,$(entry)),REDLOCK_TRIAL_PROGRAMS="$$(swift build $(BENCHMARK_FLAGS) --show-bin-path)") $(FULL) \
		REDLOCK_$(shell echo $(NAME) | tr a-z A-Z)_TRIAL=full swift test $(FULL_FLAGS) --filter '$(firstword $(entry))'

# make maintenance TIMES=5 REPLICA_EVENTS='replica-restart move'
TIMES ?= 1
maintenance: release ## Runs jobs through restarts, rotations, outages and changes of replicas (a quarter of an hour; Linux)
	$(if $(REPLICA_EVENTS),,Tests/Trials/maintenance.py $(COMMAND))
	Tests/Trials/replica_events.py $(COMMAND) $(TIMES) $(REPLICA_EVENTS)

terminations: release ## Stops a service with all six modules at 200 random moments (five minutes)
	swift build $(RELEASE_FLAGS) --product AllModulesService
	Tests/Trials/terminations.py $(COMMAND) 200

OPERATIONS ?= 1000000
growth: requirements ## Checks that no store grows through a million operations in virtual time, with purges (half an hour)
	swift build $(RELEASE_FLAGS) --product StoreGrowth
	"$$(swift build $(RELEASE_FLAGS) --show-bin-path)/StoreGrowth" $(OPERATIONS) tokens stock sagas pools sessions schedule

late-kills: release ## Measures how long before the expiry a guardian stops large jobs (seven minutes; Linux)
	Tests/Trials/late_kills.py $(COMMAND)

gates: release ## Compares 1,000 conversations through a gate with direct ones (three minutes)
	Tests/Trials/gate.py $(COMMAND) 1000

cron-comparison: release ## Runs crontabs under Debian's cron and under a worker (two minutes; needs root and cron)
	Tests/Trials/cron.py $(COMMAND)

alerts: requirements-for-tests examples ## Stages incidents, and checks the alerts of a real Prometheus (half an hour)
	Tests/Trials/alerts.py $(COMMAND)

upgrade: release $(PREVIOUS) ## Upgrades servers from the last release while both commands contend for locks (two minutes)
	Tests/Trials/upgrade.py $(COMMAND) $(abspath $(PREVIOUS))

MINUTES ?= 90
endurance: requirements-for-tests examples $(PREVIOUS) ## Runs everything together through maintenance and an upgrade from the last release
	Tests/Trials/endurance.py $(COMMAND) $(abspath $(PREVIOUS)) $(MINUTES)

# make failovers EVENTS=crash ROUNDS=5 DEPLOYMENTS=address REPLICAS=1 TTL=
DEPLOYMENTS ?= sentinel cluster
REPLICAS ?= 2
TTL ?= 30s
EVENTS ?= switchover crash partition freeze replicas
ROUNDS ?= 20
failovers: release ## Fails Sentinel groups and clusters over under contention (over an hour; Linux)
	for topology in $(DEPLOYMENTS); do for event in $(EVENTS); do \
		Tests/Trials/failover.py $(COMMAND) $$topology $$event $(ROUNDS) $(REPLICAS) $(TTL) || exit; done; done

requirements:
	@.scripts/install-requirements
	@$(if $(STATIC_RUNTIME),mkdir -p $(STATIC_RUNTIME) && ln -sf "$$(clang -print-file-name=libstdc++.a)" $(STATIC_RUNTIME))

requirements-for-simulator:
	@.scripts/install-requirements simulator

requirements-for-tests:
	@.scripts/install-requirements test

python-packages:
	@cmp -s .scripts/requirements.txt .build/python/requirements.txt || { python3 -m venv --clear .build/python && \
		.build/python/bin/pip install --quiet --disable-pip-version-check --requirement .scripts/requirements.txt && \
		cp .scripts/requirements.txt .build/python; }
