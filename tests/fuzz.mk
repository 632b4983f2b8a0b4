# Each tests/fuzz/fuzz-NAME.c is linked twice. $(B)/tests/fuzz/fuzz-NAME replays the corpus, with the objects of that build.
$(B)/obj/tests/fuzz/fuzz-%.o: CFLAGS_OURS += -w
$(B)/tests/fuzz/%: $(B)/obj/tests/fuzz/%.o $(B)/obj/tests/fuzz/replay.o $(B)/libcephcommon.a $(B)/libstoraged.a $(B)/libplugincommon.a
	$(Q)mkdir -p $(@D)
	$(link) $(filter %.o,$^) $(filter %.a,$^) $(LIBS_STORAGED) $(LIBS_CEPH) -ldevmapper -ldl

.PHONY: fuzz-binaries fuzzers check-fuzz check-libfuzzer
fuzz-binaries: $(FUZZ_SRC:%.c=$(B)/%)
fuzzers: $(FUZZ_BIN)

check-fuzz: ## replay the corpus of each fuzz target, with sanitizers
	$(Q)tests/run --make fuzz

check-libfuzzer: fuzzers
	$(Q)tests/run --jobs 1 --fuzz-seconds 0 fuzz

fuzz: fuzzers ## explore with each fuzz target for SECONDS=60; add what it finds to tests/fuzz/corpus
	$(Q)tests/run --jobs $$(nproc) --fuzz-seconds $(SECONDS) fuzz

# build-fuzz/fuzz-NAME explores. For it, clang compiles the rooms once more, with coverage and sanitizers.
FUZZ_FLAGS := -std=gnu23 -O1 -g -w -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined \
              -ffunction-sections -fdata-sections
FUZZ_OBJ := $(LIB_SRC:%.c=build-fuzz/obj/%.o) $(PLUGIN_COMMON_SRC:%.c=build-fuzz/obj/%.o) \
            $(CEPH_COMMON_SRC:%.c=build-fuzz/obj/%.o)

build-fuzz/obj/%.o: %.c
	$(Q)mkdir -p $(@D)
	$(Q)clang-22 $(CPPFLAGS_OURS) -Istoraged -Iplugins -I. $(FUZZ_FLAGS) -MMD -MP -c -o $@ $<

build-fuzz/libfuzzed.a: $(FUZZ_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

build-fuzz/fuzz-%: tests/fuzz/fuzz-%.c build-fuzz/libfuzzed.a
	$(if $(Q),@echo "  FUZZ    $@")
	$(Q)clang-22 $(CPPFLAGS_OURS) -Istoraged -Iplugins -I. $(FUZZ_FLAGS) -fsanitize=fuzzer -Wl,--gc-sections -o $@ $< \
	   $(filter %.o,$^) build-fuzz/libfuzzed.a $(LIBS_STORAGED) $(LIBS_CEPH) -ldevmapper -ldl

-include $(shell find build-fuzz/obj -name '*.d' 2>/dev/null)
