# The table in docs/internals/records.md, and the program from which it and the tests learn the kinds of record.
all: $(B)/record-kinds

$(B)/record-kinds: tools/record-kinds.c $(B)/libstoraged.a
	$(link) $(CPPFLAGS_OURS) -Istoraged $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) $^ $(LIBS_STORAGED)

.PHONY: records-docs
records-docs: $(B)/record-kinds ## regenerate the table in docs/internals/records.md
	$(Q)tools/records-docs $(B) > $(B)/records.md && mv $(B)/records.md docs/internals/records.md
