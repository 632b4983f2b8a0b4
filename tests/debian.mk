# The same checks on the other supported Debian release: 13, or 12 if this is 13 (docs/dev/debian.md).
OTHER_DEBIAN := $(if $(filter 13%,$(shell cat /etc/debian_version 2>/dev/null)),12,13)
export OTHER_DEBIAN

.PHONY: other-debian-root in-other-debian check-other-debian soak-other-debian run-other-debian run-soak-other-debian

# Created before the tests start, since some of them measure time. The first run needs the Debian mirror.
other-debian-root:
	$(Q)tools/in-debian --deps unit $(OTHER_DEBIAN) true || [ $$? = 77 ]

# $(call in_root,RELEASE,COMMAND): a machine that can't have such a root reports a skip.
in_root = $(Q)MAKEFLAGS= tools/in-debian --deps unit $(1) $(2); \
	   status=$$?; [ $$status != 77 ] || { printf 'skip  other-debian: no root of it\n0 passed, 0 failed, 1 skipped\n'; status=0; }; exit $$status

in-other-debian:
	$(call in_root,$(OTHER_DEBIAN),make -k -j2 run-other-debian)

check-other-debian: ## build, unit and contract tests in a root of the other Debian release
	$(Q)$(RUN_TESTS) other-debian

soak-other-debian: ## lint, system tests and the lab in that root
	$(Q)MAKEFLAGS= tools/in-debian $(OTHER_DEBIAN) make -j2 run-soak-other-debian

# Debian 13 has Ceph 18, and Debian 12 has Ceph 16.
.PHONY: check-debian-13-ceph run-ceph
check-debian-13-ceph: ## the RBD and repair tests against Debian 13's Ceph
	$(call in_root,13,sh -c 'tools/deps lab && make -j2 run-ceph')

# These run inside the root.
run-ceph: all contract-binaries lab-ceph
	$(Q)$(RUN_TESTS) $(wildcard tests/system/ceph/test_rbd*.py) tests/system/ceph/test_ceph_admin.py

run-other-debian: all test-binaries contract-binaries
	$(Q)$(RUN_TESTS) --jobs 2 unit contract abi

run-soak-other-debian: all contract-binaries lint fuzz-binaries
	$(Q)TEST_TIMEOUT=7200 $(RUN_TESTS) system fault clusterfs fuzz lab
