iscsi_LIBS := -liscsi -ljson-c -ldevmapper
$(B)/plugins/iscsi.so: $(B)/libsancommon.a
