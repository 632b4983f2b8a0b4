# The manual pages that the build completes: with the commands, the properties of storages, and the text in docs/man/include.
MAN_TOOLS := $(wildcard tools/manual/*.py docs/man/include/*)
MAN1 := $(patsubst docs/man/%.in,$(B)/man/%,$(wildcard docs/man/*.1.in))
MAN_OF_TYPES := $(INSTALLED_PLUGINS:%=$(B)/man/storaged-%.7)
BUILT_MAN := $(MAN1) $(MAN_OF_TYPES)

.PHONY: man-pages
man-pages: $(BUILT_MAN) ## manual pages in build/man

# The programs are links to pvesm, and list their commands under the name by which they are called.
$(MAN1): $(B)/man/%.1: docs/man/%.1.in $(B)/pvesm $(MAN_TOOLS) | $(B)/%
	$(Q)mkdir -p $(@D) && $(B)/$* --dump-man > $@.commands
	$(Q)python3 -B tools/manual/man_page.py $< > $@
	$(Q)sed -i -e '/^@COMMANDS@$$/{r $@.commands' -e 'd}' $@

define man_of_type
$(B)/man/storaged-$(1).7: plugins/$(1)/$(1).7 $(B)/schema.json $(MAN_TOOLS)
	$$(Q)mkdir -p $$(@D) && python3 -B tools/manual/man_page.py $$< $(B)/schema.json $(1) > $$@
endef
$(foreach type,$(INSTALLED_PLUGINS),$(eval $(call man_of_type,$(type))))
