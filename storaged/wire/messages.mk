# tools/messages reads the codes of messages from the sources (docs/dev/develop.md, "Messages").
MESSAGE_SOURCES := $(shell find storaged plugins -name '*.[ch]') storaged/wire/assembled-messages.txt tools/messages
MESSAGE_LIST := $(GENERATED)/message-codes-list.c
MESSAGE_BOOK := build/generated/message-book.json

# cli/cli.mk has the rules for generated sources and for libwire.a.
LIB_SRC += $(MESSAGE_LIST)
LIB_OBJ += $(B)/obj/$(MESSAGE_LIST:.c=.o)
$(B)/libwire.a: $(B)/obj/$(MESSAGE_LIST:.c=.o)

# These two keep their time unless their content changes, so that most edits rebuild neither the programs nor the web interface.
$(MESSAGE_LIST) $(MESSAGE_BOOK): %: %.new
	$(Q)cmp -s $< $@ || cp $< $@

$(MESSAGE_LIST).new: $(MESSAGE_SOURCES)
	$(Q)mkdir -p $(@D) && tools/messages list > $@

$(MESSAGE_BOOK).new: $(MESSAGE_SOURCES) $(wildcard web/src/i18n/messages/*.json)
	$(Q)mkdir -p $(@D) && tools/messages book > $@

.PHONY: check-translations
check-translations: ## list the messages that lack a code or a translation; a release must have none
	$(Q)tools/messages check
