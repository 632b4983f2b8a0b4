# storaged - one Makefile for everything; `make help` tells the targets.
V ?= 0
Q := $(if $(filter 1,$(V)),,@)
CC ?= gcc
# Debian 13 builds its packages with GCC 14, which is also the first release that knows -std=gnu23.
ifeq ($(filter deps help clean,$(MAKECMDGOALS))$(shell $(CC) -std=gnu23 -E -xc /dev/null > /dev/null 2>&1 && echo yes),)
$(error $(CC) can't compile C23: install GCC 16, and put it first in PATH)
endif
prefix ?= /usr
sysconfdir ?= /etc
ASAN ?= 0
VARIANT := $(if $(filter 1,$(ASAN)),-asan)$(if $(SUFFIX),-$(SUFFIX))
B := build$(VARIANT)

WARN := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith -Wformat=2 -Wno-format-nonliteral \
        -Wno-missing-field-initializers $(if $(WARN_ONLY),,-Werror)
HARDEN := -fstack-protector-strong -D_FORTIFY_SOURCE=2 -fPIC
comma := ,
SAN := $(if $(filter 1,$(ASAN)),-fsanitize=address$(comma)undefined -fno-omit-frame-pointer -U_FORTIFY_SOURCE)
# The build of `tools/test --quick` compiles in half the time. Fortified functions and the limit on stack frames need the optimizer.
ifeq ($(SUFFIX),quick)
OPT := -O0
HARDEN := $(filter-out -D_FORTIFY_SOURCE=%,$(HARDEN))
endif
# With sanitizers, -O2 takes three times as long to compile, and removes accesses that they would have checked.
OPT ?= $(if $(SAN),-O0,-O2)
# The sanitizers' reports need only line numbers, which saves a quarter of the time. For a debugger, build with DEBUG_INFO=-g.
DEBUG_INFO ?= $(if $(SAN),-g1,-g)
# The one place of the version is the first line of debian/changelog.
VERSION := $(shell sed -n '1s/^storaged .\([0-9.]*\).*/\1/p' debian/changelog)
CPPFLAGS_OURS := -D_GNU_SOURCE -DSTORAGED_VERSION='"$(VERSION)"' -Istoraged/include
CFLAGS_OURS := -std=gnu23 $(OPT) $(DEBUG_INFO) $(WARN) $(HARDEN) $(SAN) -fvisibility=hidden -ffunction-sections -fdata-sections -MMD -MP
LDFLAGS_OURS := -Wl,-z,relro,-z,now,--gc-sections,--as-needed $(SAN)
# The gate sets AS_PACKAGED=1, and so tests the code that debian/rules compiles. Unlike there, a warning stays an error.
ifeq ($(AS_PACKAGED)$(SAN),1)
package_flags = $(filter-out -g -ffile-prefix-map=%,$(shell DEB_BUILD_MAINT_OPTIONS=hardening=+all dpkg-buildflags --get $(1)))
CFLAGS_OURS += $(call package_flags,CPPFLAGS) $(call package_flags,CFLAGS)
LDFLAGS_OURS += $(call package_flags,LDFLAGS)
endif
# The sanitized and the quick build link 200 test programs, for which gold needs less than half the time.
LDFLAGS_OURS += $(if $(SAN)$(filter quick,$(SUFFIX)),$(if $(shell command -v ld.gold),-fuse-ld=gold))
# These halve the cost of starting and ending a sanitized program, which then has less data to relocate and to scan for leaks.
LDFLAGS_PROGRAM := $(if $(SAN),-no-pie $(if $(findstring clang,$(CC)),,-static-libubsan))

PKG := pkg-config
LIBS_COMMON := -ljson-c -lnettle -lxxhash
# A cluster is known from Corosync where its libraries are; storaged/cluster/corosync-none.c stands in where not.
HAVE_COROSYNC := $(shell $(PKG) --exists libquorum libcmap libcpg libvotequorum 2>/dev/null && echo yes)
LIBS_COROSYNC := $(if $(HAVE_COROSYNC),$(shell $(PKG) --libs libquorum libcmap libcpg libvotequorum))
LIBS_STORAGED := -lmicrohttpd -lgnutls -loath -lz -lsystemd $(LIBS_COROSYNC) $(LIBS_COMMON)
LIBS_WORKER := -lsystemd -ldl -lz $(LIBS_COMMON)
LIBS_PVESM := -lz $(LIBS_COMMON)

LIB_DIRS := $(filter-out %/verifier,$(sort $(shell find $(addprefix storaged/,base wire host cluster core access api modules) -type d)))
MAINS := storaged/main.c storaged/host/worker/worker-main.c
NOT_BUILT := $(if $(HAVE_COROSYNC),storaged/cluster/corosync-none.c,storaged/cluster/corosync.c storaged/cluster/corosync-quorum-check.c)
LIB_SRC := $(filter-out $(MAINS) $(NOT_BUILT),$(wildcard $(LIB_DIRS:%=%/*.c)))
LIB_OBJ := $(LIB_SRC:%.c=$(B)/obj/%.o)
CLI_SRC := $(wildcard cli/*.c cli/commands/*.c)
CLI_OBJ := $(CLI_SRC:%.c=$(B)/obj/%.o)
PLUGINS := $(patsubst plugins/%/plugin.mk,%,$(wildcard plugins/*/plugin.mk))
PLUGIN_COMMON_SRC := $(wildcard plugins/common/*.c plugins/common-tree/*.c plugins/common-file/*.c)
# Our plugins share these parts with the daemon (tools/check-layers); plugins/plugin.map keeps them inside the .so.
PLUGIN_COMMON_OBJ := $(PLUGIN_COMMON_SRC:%.c=$(B)/obj/%.o) $(patsubst %,$(B)/obj/storaged/%.o,base/alloc base/parse base/procfs base/shell base/str base/textfile base/untrusted wire/backup-name wire/image/image-probe wire/image/image-qcow2 wire/image/image-vmdk wire/image/layout wire/json wire/json-build wire/json-literal wire/json-rows wire/on-remove wire/vg-record wire/wwid)
# What the storages of Ceph share: a connection, its limits, monitors' commands. Linked by them alone.
CEPH_COMMON_SRC := $(wildcard plugins/common-ceph/*.c)
CEPH_COMMON_OBJ := $(CEPH_COMMON_SRC:%.c=$(B)/obj/%.o)
# What the storages on volume groups share: LVM in process, device-mapper.
LVM_COMMON_SRC := $(wildcard plugins/common-lvm/*.c)
ZFS_COMMON_OBJ := $(patsubst %.c,$(B)/obj/%.o,$(wildcard plugins/common-zfs/*.c) storaged/base/proc.c)
LVM_COMMON_OBJ := $(LVM_COMMON_SRC:%.c=$(B)/obj/%.o)
LIBS_CEPH := -lrados -ljson-c -lpthread

UNIT_SRC := $(wildcard tests/unit/*/test-*.c)
UNIT_BIN := $(UNIT_SRC:tests/unit/%.c=$(B)/tests/unit/%)
FUZZ_SRC := $(wildcard tests/fuzz/fuzz-*.c)
FUZZ_BIN := $(FUZZ_SRC:tests/fuzz/%.c=build-fuzz/%)

.DELETE_ON_ERROR:
.SECONDARY:
.PHONY: all help deps check check-asan check-valgrind check-abi check-layers lint format fuzz bench install demo \
        clean test-binaries compile-commands soak

all: $(B)/storaged $(B)/storaged-worker $(B)/pvesm $(PLUGINS:%=$(B)/plugins/%.so) ## build everything into build/

include cli/cli.mk
include storaged/wire/messages.mk
include $(wildcard plugins/*/plugin.mk)
-include $(wildcard tests/*.mk docs/*.mk)
-include clusterfs/clusterfs.mk
include storaged/helpers/guest/guest.mk
include udev/udev.mk
include pve/pve.mk
include storaged/helpers/notify/notify.mk
include dist/release.mk
include web/web.mk

help: ## this list
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):[^#]*## /  \1\t/' | expand -t 20 | sort

deps: ## install what building and testing needs (Debian 12 or 13, root)
	$(Q)./tools/deps

# Jobs run on small stacks: core/job/job.h.
$(B)/obj/storaged/core/%.o $(B)/obj/storaged/modules/%.o $(B)/obj/storaged/access/%.o: CFLAGS_OURS += $(if $(SAN)$(filter -O0,$(OPT)),,-Wframe-larger-than=8192)
# tools/gdb-fibers.py needs the types of jobs.
$(B)/obj/storaged/core/job/%.o: CFLAGS_OURS += $(if $(SAN),,$(filter-out $(DEBUG_INFO),-g))
$(B)/obj/storaged/%.o: storaged/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

$(B)/obj/cli/%.o: cli/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -I. $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

$(B)/obj/plugins/%.o: plugins/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -Iplugins $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

# Each folder with a module.c is a module of the daemon: storaged/core/module.h.
MODULES := $(sort $(patsubst storaged/modules/%/module.c,%,$(wildcard storaged/modules/*/module.c)))
%/obj/storaged/modules/modules.o: private CPPFLAGS_OURS += -DALL_MODULES='$(foreach m,$(MODULES),MODULE($(subst -,_,$(m))))'
# The time of the folder changes when a module is removed or renamed.
$(B)/obj/storaged/modules/modules.o build-fuzz/obj/storaged/modules/modules.o: storaged/modules $(MODULES:%=storaged/modules/%/module.c)

# The daemon without any module, for tests/system/daemon/test_core_alone.py. Every object of the core is linked and kept, so a
# call from the core into a module fails here.
all: $(B)/storaged-core-alone
$(B)/storaged-core-alone: storaged/modules/modules.c $(B)/obj/storaged/main.o $(filter-out $(B)/obj/storaged/modules/%,$(LIB_OBJ))
	$(link) $(CPPFLAGS_OURS) -Istoraged $(filter-out -MMD -MP,$(CFLAGS_OURS)) -Wl,--no-gc-sections $^ $(LIBS_STORAGED) -ldl

$(B)/libstoraged.a: $(LIB_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(B)/libplugincommon.a: $(PLUGIN_COMMON_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(B)/libcephcommon.a: $(CEPH_COMMON_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(B)/liblvmcommon.a: $(LVM_COMMON_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

# What the storages on a target's portals share. Their logins outlive a call, so they run programs without the host.
$(B)/libsancommon.a: $(patsubst %.c,$(B)/obj/%.o,$(wildcard plugins/common-san/*.c) storaged/base/proc.c)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

define link
	$(if $(Q),@echo "  LD      $@")
	$(Q)$(CC) $(LDFLAGS_OURS) $(LDFLAGS_PROGRAM) $(LDFLAGS) -o $@
endef

$(B)/storaged: $(B)/obj/storaged/main.o $(B)/libstoraged.a
	$(link) $^ $(LIBS_STORAGED)

$(B)/storaged-worker: $(B)/obj/storaged/host/worker/worker-main.o $(B)/libstoraged.a
	$(link) $^ $(LIBS_WORKER)

all: $(B)/storaged-login
$(B)/storaged: | $(B)/storaged-login
$(B)/storaged-login: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/access/verifier/*.c)) $(B)/libstoraged.a
	$(link) $^ -lcrypt -lpam -lldap -llber $(LIBS_WORKER)

all: $(B)/storaged-fetch
$(B)/storaged-fetch: $(B)/obj/storaged/helpers/fetch/main.o $(B)/libstoraged.a
	$(link) $^ -lcurl-gnutls -lsystemd $(LIBS_COMMON)

all: $(B)/storaged-guard
$(B)/storaged-guard: $(patsubst %.c,$(B)/obj/%.o,$(wildcard storaged/helpers/guard/*.c)) $(B)/libstoraged.a
	$(link) $^ -lsystemd $(LIBS_COROSYNC) $(LIBS_COMMON)

all: $(B)/storaged-ovf
$(B)/obj/storaged/helpers/ovf/%.o: CPPFLAGS_OURS += $(shell $(PKG) --cflags libxml-2.0)
$(B)/storaged-ovf: $(B)/obj/storaged/helpers/ovf/main.o $(B)/libstoraged.a
	$(link) $^ -lxml2 $(LIBS_COMMON)

$(B)/pvesm: $(CLI_OBJ) $(B)/libstoraged.a
	$(link) $^ $(LIBS_PVESM)

all: $(B)/storagectl $(B)/pvecm $(B)/pveum $(B)/ha-manager
$(B)/storagectl $(B)/pvecm $(B)/pveum $(B)/ha-manager: | $(B)/pvesm
	$(Q)ln -sf pvesm $@

# plugins/NAME/plugin.mk sets NAME_LIBS if it links more than plugins/common needs, and NAME_SRC if it has subfolders.
# The archives are one group: common-lvm and common-ceph use plugins/common, which stands before them.
define plugin_rule
$(B)/plugins/$(1).so: $$(patsubst %.c,$(B)/obj/%.o,$$(or $$($(1)_SRC),$$(wildcard plugins/$(1)/*.c))) $(B)/libplugincommon.a plugins/plugin.map
	$(Q)mkdir -p $$(@D)
	$(if $(Q),@echo "  LD      $$@")
	$(Q)$(CC) -shared $(LDFLAGS_OURS) $(LDFLAGS) -Wl,--version-script=plugins/plugin.map -o $$@ -Wl,--start-group $$(filter %.o %.a,$$^) -Wl,--end-group $$($(1)_LIBS)
endef
$(foreach p,$(PLUGINS),$(eval $(call plugin_rule,$(p))))

$(B)/obj/tests/%.o: tests/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -Iplugins -I. $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

# One binary per tests/unit/<room>/test-x.c; `__wrap_` functions in it and in its fixtures become --wrap flags of the linker.
define link_unit_test
	$(Q)mkdir -p $(@D)
	$(link) $$(source=$(@:$(B)/%=%.c); sed -n 's/.*__wrap_\([a-zA-Z0-9_]*\)(.*/-Wl,--wrap=\1/p' $$source \
	   $$(sed -n 's/^.include "\(tests\/unit\/.*\)"/\1/p' $$source) | sort -u) $(filter %.o,$^) $(filter %.a,$^) -lcmocka
endef

$(B)/tests/unit/%: $(B)/obj/tests/unit/%.o $(B)/libcephcommon.a $(B)/libstoraged.a $(B)/libplugincommon.a
	$(link_unit_test) $(LIBS_CEPH) $(LIBS_STORAGED) -lnfs -lmount -ldevmapper -ldl

test-binaries: $(UNIT_BIN)

check-layers: ## check that includes respect the layers
	$(Q)./tools/check-layers

clean: ## remove all build output
	rm -rf build build-asan build-fuzz build-clang build-debian12 build-debian13 $(PVE_PROPERTIES)

-include $(shell find $(B)/obj $(B)/tests -name '*.d' 2>/dev/null)
