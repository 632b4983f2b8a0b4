# storaged-guest talks to QEMU.
all: $(B)/storaged-guest
$(B)/storaged: | $(B)/storaged-guest

$(B)/storaged-guest: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/guest/*.c)) $(B)/libstoraged.a
	$(link) $^ $(LIBS_WORKER)

.PHONY: install-guest
install: install-guest
install-guest: $(B)/storaged-guest
	install -D -m 0755 -t $(DESTDIR)$(libdir)/storaged $^
