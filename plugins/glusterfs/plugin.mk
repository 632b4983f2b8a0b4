glusterfs_LIBS = -lmount -lpthread
