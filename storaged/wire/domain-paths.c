/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/domain-paths.h"

#include "base/macro.h"
#include "base/str.h"
#include "wire/json-rows.h"

static json_object *find_disk(json_object *disks, const char *text)
{
        JSON_EACH (disk, disks) {
                const char *end = str_skip(text, json_get_string(disk, "from") ?: "<");

                if (end && *end == '\'' && !strpbrk(json_get_string(disk, "to") ?: "<", "<&'"))
                        return disk;
        }
        return NULL;
}

int domain_xml_replace_paths(char **xml, json_object *disks, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t n = 0;

        if (json_count_rows(disks) == 0)
                return 0;
        for (const char *p = *xml ?: ""; *p;) {
                const char *path = str_skip(p, "<source file='") ?: str_skip(p, "<source dev='");
                json_object *disk = path ? find_disk(disks, path) : NULL;

                if (!disk) {
                        strbuf_addc(&b, *p++);
                        continue;
                }
                strbuf_addf(&b, "%.*s%s", (int) (path - p), p, json_get_string(disk, "to"));
                p = strchrnul(path, '\'');
                n++;
        }
        if (strbuf_error(&b) < 0)
                return error_oom(err);
        free(*xml);
        *xml = strbuf_take(&b);
        return n == json_count_rows(disks)
                       ? 0
                       : error_set(err, -EXDEV, "its definition must name each local disk once, by a plain path");
}
