# The same checks on the other supported Debian release: 13, or 12 if this is 13 (docs/internals/debian.md).
OTHER_DEBIAN := $(if $(filter 13%,$(shell cat /etc/debian_version 2>/dev/null)),12,13)
export OTHER_DEBIAN

.PHONY: other-debian-root in-other-debian check-other-debian soak-other-debian run-other-debian run-soak-other-debian

# Created before the tests start, since some of them measure time. The first run needs the Debian mirror.
other-debian-root:
	$(Q)tools/in-debian --deps unit $(OTHER_DEBIAN) true || [ $$? = 77 ]

in-other-debian:
	$(Q)MAKEFLAGS= tools/in-debian --deps unit $(OTHER_DEBIAN) make -k -j2 run-other-debian; \
	   status=$$?; [ $$status != 77 ] || { printf 'skip  other-debian: no root of it\n0 passed, 0 failed, 1 skipped\n'; status=0; }; exit $$status

check-other-debian: ## build, unit and contract tests in a root of the other Debian release
	$(Q)$(RUN_TESTS) other-debian

soak-other-debian: ## lint, system tests and the lab in that root
	$(Q)MAKEFLAGS= tools/in-debian $(OTHER_DEBIAN) make -j2 run-soak-other-debian

# These two run inside the root.
run-other-debian: all test-binaries contract-binaries
	$(Q)$(RUN_TESTS) --jobs 2 unit contract abi

run-soak-other-debian: all contract-binaries lint fuzz-binaries
	$(Q)TEST_TIMEOUT=7200 $(RUN_TESTS) system fault clusterfs fuzz lab
