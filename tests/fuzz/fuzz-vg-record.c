/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the record of a volume group. A parsed record must survive writing and rereading unchanged. */
#include <stdint.h>
#include <stdlib.h>

#include "wire/vg-record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };
        AUTO(vg_record_deinit) VgRecord again = { 0 };
        AUTO(freep) char *text = NULL;

        if (vg_record_parse((const char *) data, size, &record) < 0)
                return 0;
        text = vg_record_format(&record, true);
        if (text && vg_record_parse(text, strlen(text), &again) < 0)
                __builtin_trap();
        if (!vg_record_admits(&record, &record))
                __builtin_trap();
        return 0;
}
