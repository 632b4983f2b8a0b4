# The lab's scenarios: clusters of real kernels on this machine (docs/dev/lab.md). Repetitions are scaled by
# COUNT_SCALE: a tenth in check and check-lab, all of them in soak.
LAB_JOBS ?= 2

.PHONY: check-lab soak-lab lab-root lab-node lab-ceph lab-filers lab-virtinst lab-systemd lab-fc lab-zfs lab-nvme lab-site

lab-root: lab-node lab-ceph lab-filers lab-virtinst lab-systemd lab-fc ## build the lab's root file systems (cached outside the checkout)

lab-node lab-ceph: lab-%:
	$(Q)tests/lab/rootfs $* > /dev/null || [ $$? = 77 ]

lab-filers lab-virtinst: lab-%:
	$(Q)tests/lab/layer $* > /dev/null || [ $$? = 77 ]

lab-zfs lab-nvme: lab-%:
	$(Q)tests/lab/emulated/image $* > /dev/null || [ $$? = 77 ]

lab-systemd:
	$(Q)tests/lab/systemd/disks > /dev/null || [ $$? = 77 ]

lab-site:
	$(Q)tests/lab/site-prepare || [ $$? = 77 ]

lab-fc:
	$(Q)tests/lab/lab --name fcsave fc prepare || [ $$? = 77 ]

check-lab: ## the scenarios on clusters of User-Mode Linux nodes; COUNT_SCALE=0.1
	$(Q)tests/run --lab-jobs $(LAB_JOBS) --make lab

soak-lab: all contract-binaries ## the lab scenarios at full counts
	$(Q)COUNT_SCALE=$(or $(COUNT_SCALE),1) TEST_TIMEOUT=7200 $(RUN_TESTS) lab
