# The cluster file system: $(B)/clusterfs, its library for tests, its tests.
CLUSTERFS_SRC := $(wildcard clusterfs/*.c clusterfs/*/*.c)
CLUSTERFS_LIB_SRC := $(filter-out clusterfs/main.c,$(CLUSTERFS_SRC))
CLUSTERFS_LIB_OBJ := $(CLUSTERFS_LIB_SRC:%.c=$(B)/obj/%.o)
LIBS_CLUSTERFS := -lfuse3 -lsqlite3 -lcpg -lquorum -lcmap -lcfg -lsystemd -lpthread $(LIBS_COMMON)

# Part of `all` where its libraries are; storaged alone can be built without them.
HAVE_CLUSTERFS := $(shell $(PKG) --exists fuse3 sqlite3 libcpg libquorum libcmap libcfg 2>/dev/null && echo yes)
ifeq ($(HAVE_CLUSTERFS),yes)
all: $(B)/clusterfs
else
UNIT_SRC := $(filter-out tests/unit/clusterfs/%,$(UNIT_SRC))
FUZZ_SRC := $(filter-out tests/fuzz/fuzz-clusterfs-%.c,$(FUZZ_SRC))
endif

$(B)/obj/clusterfs/%.o: clusterfs/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -I. $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

$(B)/libclusterfs.a: $(CLUSTERFS_LIB_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(B)/clusterfs: $(B)/obj/clusterfs/main.o $(B)/libclusterfs.a $(B)/libstoraged.a
	$(link) $^ $(LIBS_CLUSTERFS)

# More specific than the Makefile's rule for tests/unit, so it wins.
$(B)/tests/unit/clusterfs/%: $(B)/obj/tests/unit/clusterfs/%.o $(B)/libclusterfs.a $(B)/libstoraged.a
	$(link_unit_test) $(LIBS_CLUSTERFS)

# Brings the functions of corosync.h itself, so that corosync.o stays in the library.
$(B)/tests/unit/clusterfs/test-sim: $(B)/obj/tests/unit/clusterfs/sim-corosync.o

$(B)/tests/fuzz/fuzz-clusterfs-%: $(B)/obj/tests/fuzz/fuzz-clusterfs-%.o $(B)/obj/tests/fuzz/replay.o $(B)/libclusterfs.a $(B)/libstoraged.a
	$(Q)mkdir -p $(@D)
	$(link) $^ $(LIBS_CLUSTERFS)

build-fuzz/fuzz-clusterfs-%: tests/fuzz/fuzz-clusterfs-%.c $(CLUSTERFS_LIB_SRC) build-fuzz/libfuzzed.a
	$(if $(Q),@echo "  FUZZ    $@")
	$(Q)clang-22 $(CPPFLAGS_OURS) -Istoraged -I. $(FUZZ_FLAGS) -fsanitize=fuzzer -Wl,--gc-sections -o $@ $< \
	   $(CLUSTERFS_LIB_SRC) build-fuzz/libfuzzed.a $(LIBS_CLUSTERFS)

CLUSTERFS_UNIT := $(patsubst tests/unit/%.c,$(B)/tests/unit/%,$(wildcard tests/unit/clusterfs/test-*.c))

.PHONY: check-clusterfs bench-clusterfs clusterfs-posix
check-clusterfs: $(B)/clusterfs $(CLUSTERFS_UNIT) ## the cluster file system alone: unit tests, one node, three nodes
	$(Q)$(RUN_TESTS) $(CLUSTERFS_UNIT) clusterfs

bench-clusterfs: $(B)/clusterfs ## speed of clusterfs on one and three nodes; PMXCFS=PROGRAM compares it with pmxcfs
	$(Q)STORAGED_BUILD=$(B) /usr/bin/python3 tests/clusterfs/bench.py

clusterfs-posix: $(B)/clusterfs ## compare file operations on clusterfs, a plain directory and pmxcfs: docs/reference/clusterfs-posix.md
	$(Q)STORAGED_BUILD=$(B) unshare -m /usr/bin/python3 tests/clusterfs/posix_table.py > docs/reference/clusterfs-posix.md.new
	$(Q)mv docs/reference/clusterfs-posix.md.new docs/reference/clusterfs-posix.md

.PHONY: soak-clusterfs
soak-clusterfs: all test-binaries ## the tests of the cluster file system at full counts
	$(Q)echo "clusterfs at COUNT_SCALE=$(or $(COUNT_SCALE),1) of the full counts"
	$(Q)COUNT_SCALE=$(or $(COUNT_SCALE),1) TEST_TIMEOUT=7200 $(RUN_TESTS) --jobs 1 $(B)/tests/unit/clusterfs/test-sim \
	   $(wildcard tests/clusterfs/test_*.py)

soak: soak-clusterfs
