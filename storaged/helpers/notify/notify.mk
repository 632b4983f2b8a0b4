# storaged-notify: sends webhooks and mail, so that the daemon need not link libcurl.
all: $(B)/storaged-notify

$(B)/storaged-notify: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/helpers/notify/*.c)) $(B)/obj/storaged/base/hostname.o $(B)/obj/storaged/base/alloc.o $(B)/obj/storaged/base/str.o $(B)/obj/storaged/wire/json.o
	$(link) $^ -lcurl $(LIBS_COMMON)

.PHONY: install-monitoring
install: install-monitoring
install-monitoring: $(B)/storaged-notify
	install -D -m 0755 -t $(DESTDIR)$(libdir)/storaged $<
	install -D -m 0644 -t $(DESTDIR)$(prefix)/share/storaged/monitoring dist/prometheus-rules.yml dist/grafana-dashboard.json
