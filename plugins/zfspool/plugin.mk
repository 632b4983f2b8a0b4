$(B)/plugins/zfspool.so: $(ZFS_COMMON_OBJ)
