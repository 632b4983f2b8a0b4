/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for the output of `dlm_tool status`. */
#include <stddef.h>
#include <stdint.h>

#include "lvm/locks/lock-daemons.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        char *text = strndup((const char *) data, size);
        json_object *ids = dlm_parse_awaited(text);

        for (size_t i = 0; i < json_object_array_length(ids); i++)
                if (json_object_get_int64(json_object_array_get_idx(ids, i)) <= 0)
                        __builtin_trap();
        json_object_put(ids);
        free(text);
        return 0;
}
