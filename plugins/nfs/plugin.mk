nfs_LIBS = -lnfs -lmount -lpthread

$(B)/obj/plugins/nfs/nfs-login.o: $(wildcard dist/storaged-export-*)

install: install-nfs
.PHONY: install-nfs
install-nfs:
	install -D -m 0755 -t $(DESTDIR)$(prefix)/share/storaged/export-hooks dist/storaged-export-knfsd dist/storaged-export-ganesha
