# The lab's scenarios: clusters of real kernels on this machine (docs/lab.md). Repetitions are scaled by
# COUNT_SCALE: a tenth in check and check-lab, all of them in soak.
LAB_JOBS ?= 2

.PHONY: check-lab soak-lab lab-root

lab-root: ## build the lab's root file systems (cached outside the checkout)
	$(Q)for kind in node ceph; do tests/lab/rootfs $$kind > /dev/null || [ $$? = 77 ]; done
	$(Q)tests/lab/systemd/disks > /dev/null || [ $$? = 77 ]
	$(Q)tests/lab/lab --name fcsave fc prepare || [ $$? = 77 ]

check-lab: all contract-binaries ## the scenarios on clusters of User-Mode Linux nodes; COUNT_SCALE=0.1
	$(Q)$(RUN_TESTS) lab

soak-lab: all contract-binaries ## the lab scenarios at full counts
	$(Q)COUNT_SCALE=$(or $(COUNT_SCALE),1) TEST_TIMEOUT=7200 $(RUN_TESTS) lab
