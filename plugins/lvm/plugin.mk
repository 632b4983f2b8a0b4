# LVM in process: liblvm2cmd (GPL-2.0-only) is linked by the types lvm and lvmthin and nowhere else; docs/dev/lvm.md.
LVM_LIBS := -llvm2cmd -ldevmapper -ljson-c -lblkid -lquorum
lvm_SRC := $(wildcard $(patsubst %,plugins/lvm/%*.c,fencing/ layers/ locks/ lun-copy/ lun-test/) plugins/lvm/*.c)
lvm_LIBS = $(LVM_LIBS) -ldlmcontrol
$(B)/plugins/lvm.so: $(B)/liblvmcommon.a

# What sanlock runs when leases are lost; decision 0021.
all: $(B)/storaged-cut-off
$(B)/storaged-cut-off: $(patsubst %.c,$(B)/obj/%.o,plugins/lvm/program/storaged-cut-off.c plugins/lvm/locks/cutoff.c plugins/common-lvm/dm.c)
	$(link) $^ -ldevmapper

LVM_SCRIPTS := $(B)/storaged-adopt-locks $(B)/storaged-apt-check
all: $(LVM_SCRIPTS)
$(LVM_SCRIPTS): $(B)/%: plugins/lvm/program/%
	$(Q)install -D $< $@

install: install-lvm
.PHONY: install-lvm
install-lvm: $(B)/storaged-cut-off $(LVM_SCRIPTS) dist/storaged-wait-active dist/storaged-remove-check
	install -D -m 0755 -t $(DESTDIR)$(libdir)/storaged $^
	sed 's|@libdir@|$(libdir)|' dist/lvmlockd-adopt.conf | install -D -m 0644 /dev/stdin $(DESTDIR)$(unitdir)/lvmlockd.service.d/storaged.conf
	install -D -m 0644 dist/sanlock-name.conf $(DESTDIR)$(unitdir)/sanlock.service.d/storaged.conf
	install -D -m 0644 dist/lvmlocks-wait.conf $(DESTDIR)$(unitdir)/lvmlocks.service.d/storaged.conf
	sed 's|@libdir@|$(libdir)|' dist/storaged-lockspaces.service | install -D -m 0644 /dev/stdin $(DESTDIR)$(unitdir)/storaged-lockspaces.service
	sed 's|@libdir@|$(libdir)|' dist/apt-check.conf | install -D -m 0644 /dev/stdin $(DESTDIR)$(sysconfdir)/apt/apt.conf.d/50storaged
	install -D -m 0644 dist/pve-storage-locks.conf $(DESTDIR)$(unitdir)/pve-storage.target.d/storaged.conf

# What a worker says to LVM, for tests/system/san/test_lvm_*.py.
bench test-binaries contract-binaries check-system run-asan soak-tests run-soak-asan run-soak-other-debian: $(B)/tests/lib/storage/lvm-commands
$(B)/tests/lib/storage/lvm-commands: tests/lib/storage/lvm-commands.c $(patsubst %.c,$(B)/obj/%.o,$(lvm_SRC)) $(B)/liblvmcommon.a $(B)/libplugincommon.a $(B)/libstoraged.a
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  TEST    $@")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -Iplugins $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ \
	   -Wl,--start-group $(filter %.c %.o %.a,$^) -Wl,--end-group $(lvm_LIBS)
