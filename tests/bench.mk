# The C loops that tests/bench/bench.py compares with.
bench: $(B)/tests/bench/limit

$(B)/tests/bench/limit: tests/bench/limit.c
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS_OURS) $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $(LDFLAGS_OURS) $(LDFLAGS) -o $@ $<
