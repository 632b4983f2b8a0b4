cifs_LIBS = -lmount -lpthread
