/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for a LIO server's table of LUNs. */
#include "zfs/table.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(table_deinit) Table t = { .text = strndup((const char *) data, size) };

        (void) table_parse(&t, "iscsi/t/tpgt_1");
        (void) table_find(&t, "/dev", "tank/a");
        VEC_EACH (b, &t)
                if (b->wwid[strspn(b->wwid, "0123456789abcdef")] || b->lun == table_pick_lun(&t, (unsigned) size))
                        abort();
        return 0;
}
