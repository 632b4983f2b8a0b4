/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The text of a volume group's metadata, as any host that sees the LUN may have written it. */
#include <stddef.h>
#include <stdint.h>

#include "common-lvm/extents.c"
#include "wire/json-rows.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void say_nothing(int level, const char *file, int line, int code, const char *fmt, ...)
{
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO(extent_map_freep) ExtentMap *map = NULL;
        AUTO_JSON *rows = NULL;
        uint64_t free_bytes;
        ExtentRange range;

        dm_log_with_errno_init(say_nothing);
        map = extent_map_parse(text ?: "");
        if (!map)
                return 0;
        free(extent_map_describe_group(map));
        rows = extent_map_report_volumes(map, &free_bytes);
        JSON_EACH (row, rows)
                if (extent_map_locate(map, json_get_string(row, "lv_uuid"), &range))
                        (void) extent_map_judge(map, json_get_string(row, "lv_uuid"), &range);
        return 0;
}
