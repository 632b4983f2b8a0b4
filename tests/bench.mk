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

$(B)/tests/bench/limit: tests/bench/limit.c
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ $<
