zfs_LIBS = $(iscsi_LIBS)
$(B)/plugins/zfs.so: $(ZFS_COMMON_OBJ) $(B)/libsancommon.a \
	$(patsubst %.c,$(B)/obj/%.o,$(filter-out %/iscsi.c,$(wildcard plugins/iscsi/*.c)))
