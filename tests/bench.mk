# The C loops that tests/bench/bench.py compares with.
bench: $(B)/tests/bench/limit

bench: $(B)/tests/bench/permissions
$(B)/tests/bench/permissions: tests/bench/permissions.c $(B)/libstoraged.a
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ $< \
	   $(B)/libstoraged.a $(LIBS_STORAGED)

bench: $(B)/tests/bench/https

$(B)/tests/bench/https: tests/bench/https.c
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ $< -lmicrohttpd -lgnutls

$(B)/tests/bench/limit $(B)/tests/lib/guests/virtio-load: $(B)/%: %.c
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ $<

$(B)/tests/lib/guests/thin-layout: tests/lib/guests/thin-layout.c $(B)/obj/plugins/lvm/share.o $(B)/obj/storaged/wire/image/layout.o
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -Iplugins $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ \
	   $(filter %.c %.o,$^)

# The guest's driver and the layout of its disk, for the figures of guest I/O and for tests/system/thin.
bench test-binaries contract-binaries check-system run-asan soak-tests run-soak-asan run-soak-other-debian: $(B)/tests/lib/guests/virtio-load $(B)/tests/lib/guests/thin-layout

# storaged recognizes a guest by the name of its program.
bench: $(B)/tests/bench/qemu-system-stand-in
$(B)/tests/bench/qemu-system-stand-in: tests/bench/qemu-stand-in.c
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ $<
