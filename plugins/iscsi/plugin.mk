iscsi_LIBS := -liscsi -ljson-c -ldevmapper
$(B)/plugins/iscsi.so: $(B)/libsancommon.a

install: install-iscsi
.PHONY: install-iscsi
install-iscsi:
	sed 's|@libdir@|$(libdir)|' dist/storaged-sessions.service | install -D -m 0644 /dev/stdin $(DESTDIR)$(unitdir)/storaged-sessions.service
	mkdir -p $(DESTDIR)$(unitdir)/pve-storage.target.wants
	ln -sf ../storaged-sessions.service $(DESTDIR)$(unitdir)/pve-storage.target.wants/
