nvme_LIBS := -ljson-c -ldevmapper
$(B)/plugins/nvme.so: $(B)/libsancommon.a
