# Everything that is run to find out whether it works. tests/run adds up; its last line is the result.
RUN_TESTS = STORAGED_MAKE="$(MAKE) ASAN=$(ASAN) SUFFIX=$(SUFFIX) CC=$(CC)" tests/run --build $(B) --lab-jobs $(LAB_JOBS)
SECONDS ?= 60

.PHONY: asan-programs release-first release-0.5.0 release-previous check-commit check-changed check-fast check-unit check-system check-fault soak-tests

# tests/run builds what these need.
check: ## all tests but the tier soak (hours); resumes where it was stopped, with KEEP=1 also after an edit
	$(Q)tests/run --lab-jobs $(LAB_JOBS) $(if $(KEEP),--keep) all

check-commit: ## before a commit: build, lint and the cheap tests of what differs from BASE=HEAD
	$(Q)tests/run $(if $(BASE),--base $(BASE)) commit

check-changed: ## the heavy tests that cover what differs from BASE=HEAD
	$(Q)tests/run --lab-jobs $(LAB_JOBS) $(if $(BASE),--base $(BASE)) changed

check-fast: ## the always tier
	$(Q)tests/run always

asan-programs:
	$(Q)$(MAKE) --no-print-directory ASAN=1 SUFFIX= $(ASAN_GOALS)

release-first release-0.5.0 release-previous: release-%:
	$(Q)tests/upgrade/release $* > /dev/null || [ $$? = 77 ]

check-unit: all test-binaries ## unit tests
	$(Q)$(RUN_TESTS) unit

check-system: all ## black-box tests of the daemon, its API and pvesm
	$(Q)$(RUN_TESTS) system

check-fault: all ## kill -9 at named steps, full disks
	$(Q)$(RUN_TESTS) fault

check-asan: ## unit, contract and system tests with address and undefined-behaviour sanitizer
	$(Q)$(MAKE) --no-print-directory ASAN=1 all test-binaries contract-binaries
	$(Q)$(MAKE) --no-print-directory ASAN=1 run-asan

.PHONY: run-asan
run-asan:
	$(Q)$(RUN_TESTS) unit contract system

$(B)/tests/pidfd.so: tests/valgrind/pidfd.c
	$(Q)mkdir -p $(@D) && $(CC) -O1 -Wall -Wextra -shared -fPIC -D_GNU_SOURCE -o $@ $<

check-valgrind: all test-binaries $(B)/tests/pidfd.so ## unit tests and a daemon under valgrind
	$(Q)$(RUN_TESTS) --valgrind unit valgrind

bench: all ## run the benchmarks; results also go to build/bench*.json
	$(Q)STORAGED_BUILD=$(B) /usr/bin/python3 tests/bench/bench.py
	$(if $(HAVE_CLUSTERFS),$(Q)STORAGED_BUILD=$(B) /usr/bin/python3 tests/clusterfs/bench.py)

soak: all ## mixed requests for SECONDS=60 (memory, descriptors), then all tests at their full counts (hours)
	$(Q)STORAGED_BUILD=$(B) /usr/bin/python3 tests/bench/soak.py $(SECONDS)
	$(Q)$(MAKE) --no-print-directory -k -j1 soak-tests soak-random soak-ha soak-asan soak-lab soak-other-debian

.PHONY: soak-random
soak-random: all ## pairs of operations, then new seeds, each for MINUTES=60
	$(Q)tests/random/run --build $(B) --jobs auto --scale 5 --seed $$(date +%s) --pairs --minutes $(or $(MINUTES),60)
	$(Q)tests/random/run --build $(B) --jobs auto --scale 5 --seed 1$$(date +%s) --seeds 10000 --minutes $(or $(MINUTES),60)

soak-asan: ## all system tests with address and undefined-behaviour sanitizer
	$(Q)$(MAKE) --no-print-directory ASAN=1 all contract-binaries
	$(Q)$(MAKE) --no-print-directory ASAN=1 run-soak-asan

.PHONY: soak-asan run-soak-asan
run-soak-asan:
	$(Q)TEST_TIMEOUT=7200 $(RUN_TESTS) system

soak-tests: all contract-binaries web ## daemon tests at full counts, without the lab: kill and freeze at every message and step
	$(Q)COUNT_SCALE=$(or $(COUNT_SCALE),1) TEST_TIMEOUT=7200 $(RUN_TESTS) system fault web

lint: ## formatting, static checks
	$(Q)./tools/lint

format: ## format all C files with clang-format
	$(Q)git ls-files -co --exclude-standard '*.c' '*.h' ':!tools/cppcheck.h' | xargs clang-format-19 -i

compile-commands: ## compile_commands.json for editors and clang-tidy
	$(Q)./tools/compile-commands

demo: ## installs, builds, boots three kernels with a SAN, NFS and Ceph, shows storaged at work; leaves them running
	$(Q)./tools/demo

demo-one-machine: ## the demo without a lab, under a private root; cleans up afterwards
	$(Q)./tools/demo-one-machine
.PHONY: demo-one-machine
