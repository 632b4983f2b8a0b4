# The OpenAPI document (decision 0050), and the pages of the manual that the build completes.
BUILT_PAGES := $(patsubst %,$(B)/docs/%.md,reference/api reference/codes reference/properties dev/records dev/promises)

all: $(B)/openapi.json $(B)/record-kinds $(BUILT_PAGES)

$(B)/openapi.json: $(B)/storaged $(wildcard storaged/api/routes/*.answers storaged/modules/*/*.answers tools/openapi/*.py)
	$(if $(Q),@echo "  GEN     $@")
	$(Q)python3 -B tools/openapi/document.py $< storaged $(VERSION) > $@

# storaged gets copies of the plugins, because it trusts only those that others can't write, whatever the umask of the build is.
$(B)/schema.json: $(B)/storaged $(B)/storaged-worker $(PLUGINS:%=$(B)/plugins/%.so)
	$(Q)install -d -m 0700 $@.root && install -m 0700 -t $@.root $(filter %.so,$^)
	$(Q)$< --root $(abspath $@.root) --plugin-dir $(abspath $@.root) --node build --log-level warning --dump-schema > $@
	$(Q)rm -r $@.root

# The manual and the tests learn the kinds of record from this program.
$(B)/record-kinds: tools/record-kinds.c $(B)/libstoraged.a
	$(link) $(CPPFLAGS_OURS) -Istoraged $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $^ $(LIBS_STORAGED)

# A page is replaced only if its text changes. Otherwise each edit of the daemon would build the HTML manual again.
define write_page
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  GEN     $(@:.stamp=.md)")
	$(Q)$(1) > $@
	$(Q)cmp -s $@ $(@:.stamp=.md) || cp $@ $(@:.stamp=.md)
endef

$(B)/docs/reference/api.stamp: $(B)/openapi.json docs/reference/api.md
	$(call write_page,python3 -B tools/openapi/reference.py $^)

$(B)/docs/reference/codes.stamp: tools/manual/codes_page.py docs/reference/codes.md
	$(call write_page,python3 -B $^)

$(B)/docs/reference/properties.stamp: tools/manual/properties_page.py $(B)/schema.json tools/manual/properties.py
	$(call write_page,python3 -B $< $(B)/schema.json $(INSTALLED_PLUGINS))

$(B)/docs/dev/records.stamp: $(B)/record-kinds docs/dev/records.md tools/records-docs
	$(call write_page,tools/records-docs $(B))

PROMISE_SOURCES := $(shell find tests -type f -name '*.py' -o -type f -name '*.c')
$(B)/docs/dev/promises.stamp: tools/promises-docs docs/dev/promises.md $(PROMISE_SOURCES)
	$(call write_page,$^)

$(BUILT_PAGES): %.md: %.stamp ;
