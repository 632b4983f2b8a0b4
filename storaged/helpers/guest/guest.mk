# storaged-guest talks to QEMU, storaged-libvirt to libvirt.
all: $(B)/storaged-guest $(B)/storaged-libvirt
$(B)/storaged: | $(B)/storaged-guest

$(B)/storaged-guest: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/helpers/guest/*.c)) $(B)/libstoraged.a
	$(link) $^ $(LIBS_WORKER)

$(B)/obj/storaged/helpers/guest/libvirt/%.o: CPPFLAGS_OURS += $(shell $(PKG) --cflags libxml-2.0)
$(B)/storaged-libvirt: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/helpers/guest/libvirt/*.c) $(addprefix storaged/helpers/guest/,layers.c lookup.c place.c tuning.c)) $(B)/libstoraged.a
	$(link) $^ -lvirt-qemu -lvirt -lxml2 -lz -lpthread $(LIBS_WORKER)

all: $(B)/storaged-relay
$(B)/storaged-relay: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/helpers/relay/*.c)) $(B)/libstoraged.a
	$(link) $^ -lgnutls -lpthread $(LIBS_WORKER)

.PHONY: install-guest
install: install-guest
install-guest: $(B)/storaged-relay $(B)/storaged-guest $(B)/storaged-libvirt
	install -D -m 0755 -t $(DESTDIR)$(libdir)/storaged $^

$(B)/tests/unit/guest/test-resume-saved: $(B)/obj/storaged/helpers/guest/control.o
