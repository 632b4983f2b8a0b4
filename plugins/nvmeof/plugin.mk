nvmeof_SRC := plugins/nvmeof/nvmeof.c $(filter-out plugins/nvme/nvme.c,$(wildcard plugins/nvme/*.c))
nvmeof_LIBS := -ljson-c -ldevmapper
$(B)/plugins/nvmeof.so: $(B)/libsancommon.a
