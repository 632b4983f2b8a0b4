# make install DESTDIR=… prefix=/usr: programs, plugins, contract headers, units, documentation, completion.
libdir ?= $(prefix)/lib
# Where a storaged that does not run from its build directory looks for its worker and plugins. The file makes
# `make install prefix=/usr/local` after a plain `make` compile it anew.
$(B)/obj/storaged/main.o: CPPFLAGS_OURS += -DSTORAGED_LIBDIR='"$(libdir)/storaged"' -DSTORAGED_WEBDIR='"$(prefix)/share/storaged/web"'
$(B)/obj/storaged/main.o: $(B)/libdir
$(B)/libdir: always
	$(Q)mkdir -p $(B) && echo $(libdir) | cmp -s - $@ || echo $(libdir) > $@
.PHONY: always
unitdir ?= $(prefix)/lib/systemd/system
mandir ?= $(prefix)/share/man
# The example plugin is documentation, not a storage type to be offered.
INSTALLED_PLUGINS = $(filter-out example,$(PLUGINS))
DOC_FILES = $(shell find docs -name '*.md' -o -name '*.svg' -o -name '*.png')
MAN7 = $(wildcard docs/man/*.7)
MAN8 = $(wildcard docs/man/*.8)
MAN5 = $(wildcard docs/man/*.5)

install: all cli-docs ## into DESTDIR (default /), below prefix (default /usr)
	install -D -m 0755 -t $(DESTDIR)$(prefix)/sbin $(B)/storaged $(B)/storaged-guard
	install -m 0755 $(B)/pvesm $(DESTDIR)$(prefix)/sbin/storagectl
	$(if $(HAVE_CLUSTERFS),install -D -m 0755 -t $(DESTDIR)$(prefix)/sbin $(B)/clusterfs)
	install -D -m 0755 -t $(DESTDIR)$(libdir)/storaged $(B)/storaged-worker
	install -m 0644 $(B)/openapi.json $(DESTDIR)$(libdir)/storaged
	install -m 0755 $(B)/storaged-fetch $(B)/storaged-ovf $(DESTDIR)$(libdir)/storaged
	install -D -m 0755 hooks/libvirt/qemu $(DESTDIR)$(libdir)/storaged/hooks/libvirt-qemu
	install -D -m 0644 -t $(DESTDIR)$(libdir)/storaged/plugins $(INSTALLED_PLUGINS:%=$(B)/plugins/%.so)
	install -D -m 0644 -t $(DESTDIR)$(prefix)/include/storaged storaged/include/storaged/*.h
	install -m 0755 -t $(DESTDIR)$(libdir)/storaged $(B)/storaged-login
	test -e $(DESTDIR)$(sysconfdir)/pam.d/storaged || install -D -m 0644 dist/storaged.pam $(DESTDIR)$(sysconfdir)/pam.d/storaged
	install -D -m 0644 dist/fail2ban.conf $(DESTDIR)$(sysconfdir)/fail2ban/filter.d/storaged.conf
	install -d $(DESTDIR)$(unitdir)
	for u in storaged storaged-guard $(if $(HAVE_CLUSTERFS),clusterfs); do \
	   sed 's|@sbindir@|$(prefix)/sbin|' dist/$$u.service > $(DESTDIR)$(unitdir)/$$u.service && \
	   chmod 0644 $(DESTDIR)$(unitdir)/$$u.service || exit 1; done
	install -m 0644 dist/storaged.socket $(DESTDIR)$(unitdir)
	install -D -m 0755 -t $(DESTDIR)$(libdir)/storaged dist/storaged-ha-shutdown
	for unit in storaged-ha-shutdown.service storaged-ha-leave.service; do \
		sed 's|@libdir@|$(libdir)|' dist/$$unit | install -m 0644 /dev/stdin $(DESTDIR)$(unitdir)/$$unit || exit; done
	install -D -m 0644 dist/corosync-configured.conf $(DESTDIR)$(unitdir)/corosync.service.d/storaged.conf
	install -D -m 0644 $(B)/man/storagectl.1 $(DESTDIR)$(mandir)/man1/storagectl.1
# Not over the pvesm of Proxmox VE.
ifeq ($(wildcard $(DESTDIR)$(prefix)/share/perl5/PVE/Storage.pm),)
	ln -sf storagectl $(DESTDIR)$(prefix)/sbin/pvesm
	ln -sf storagectl $(DESTDIR)$(prefix)/sbin/pvecm
	ln -sf storagectl $(DESTDIR)$(prefix)/sbin/pveum
	ln -sf storagectl $(DESTDIR)$(prefix)/sbin/ha-manager
	install -m 0644 $(B)/man/pvecm.1 $(DESTDIR)$(mandir)/man1/pvecm.1
	install -m 0644 $(B)/man/pveum.1 $(DESTDIR)$(mandir)/man1/pveum.1
	install -m 0644 $(B)/man/ha-manager.1 $(DESTDIR)$(mandir)/man1/ha-manager.1
	install -m 0644 $(B)/man/storagectl.1 $(DESTDIR)$(mandir)/man1/pvesm.1
	install -D -m 0644 $(B)/pvesm.bash-completion $(DESTDIR)$(prefix)/share/bash-completion/completions/pvesm
	install -m 0644 $(B)/pvecm.bash-completion $(DESTDIR)$(prefix)/share/bash-completion/completions/pvecm
	install -m 0644 $(B)/pveum.bash-completion $(DESTDIR)$(prefix)/share/bash-completion/completions/pveum
	install -m 0644 $(B)/ha-manager.bash-completion $(DESTDIR)$(prefix)/share/bash-completion/completions/ha-manager
endif
	install -D -m 0644 $(B)/storagectl.bash-completion $(DESTDIR)$(prefix)/share/bash-completion/completions/storagectl
	$(if $(MAN5),install -D -m 0644 -t $(DESTDIR)$(mandir)/man5 $(MAN5))
	install -D -m 0644 -t $(DESTDIR)$(mandir)/man7 $(MAN_OF_TYPES)
	$(if $(MAN7),install -D -m 0644 -t $(DESTDIR)$(mandir)/man7 $(MAN7))
	$(if $(MAN8),install -D -m 0644 -t $(DESTDIR)$(mandir)/man8 $(MAN8))
	install -D -m 0644 -t $(DESTDIR)$(prefix)/share/doc/storaged NEWS
	$(foreach p,$(DOC_FILES:docs/%=%),install -D -m 0644 docs/$(p) $(DESTDIR)$(prefix)/share/doc/storaged/$(p) &&) true
	$(foreach p,$(BUILT_PAGES:$(B)/docs/%=%),install -m 0644 $(B)/docs/$(p) $(DESTDIR)$(prefix)/share/doc/storaged/$(p) &&) true
