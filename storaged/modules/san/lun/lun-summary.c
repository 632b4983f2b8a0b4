/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Summarizes a node's LUNs and links. A link stands for all paths between one pair of ports. The field "since" of a LUN
 * or a link is the time at which it lost its first path.
 */
#include "modules/san/lun/lun-summary.h"

#include <errno.h>
#include <stdio.h>

#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/message-codes.h"

const char *const lun_common_keys[] = { "wwid",      "size",         "vendor",     "product",  "serial",
                                        "transport", "name",         "device",     "content",  "signature",
                                        "label",     "vg",           "lock_type",  "storages", "held",
                                        "names",     "lookalike_of", "partitions", "fabric",   NULL };
const char *const lun_cell_keys[] = { "state",      "size",  "n_paths", "n_active", "reason",
                                      "reason_msg", "since", "lost",    NULL };

static const char *const end_keys[] = { "initiator", "target", "portal", NULL };

static const char *text(json_object *o, const char *key)
{
        return json_get_string(o, key) ? json_get_string(o, key) : "";
}

static bool is_lost(json_object *path)
{
        return !json_get_bool(path, "usable", true);
}

static void keep_earliest(json_object *o, json_object *path)
{
        int64_t since = json_get_int(path, "since", INT64_MAX);

        if (since < json_get_int(o, "since", INT64_MAX))
                JSON_SET(o, J_INT("since", since));
}

static int count_path(json_object *links, json_object *path)
{
        const char *hctl = text(path, "hctl");
        char host[40] = "", key[640];
        json_object *link;

        if (!json_get(path, "target")) /* skip a local disk, which has no SAN target */
                return 0;
        if (*hctl)
                (void) snprintf(host, sizeof(host), "host%.*s", (int) strcspn(hctl, ":"), hctl);
        (void) snprintf(key, sizeof(key), "%s %s %s %s", host, text(path, "initiator"), text(path, "target"),
                        text(path, "portal"));
        link = json_ensure(links, key, json_empty_object);
        if (!json_get(link, "n_paths")) {
                JSON_SET(link, J_TEXT("host", host));
                if (json_copy_members(link, path, end_keys) < 0)
                        return -ENOMEM;
        }
        if (json_increase(link, "n_paths", 1) < 0 || json_increase(link, "n_active", !is_lost(path)) < 0)
                return -ENOMEM;
        keep_earliest(link, path);
        return 0;
}

static int add_links(json_object *rows, json_object *luns)
{
        AUTO_JSON *links = json_empty_object();
        json_object *lun, *path;

        if (!rows)
                return -ENOMEM;
        for (size_t i = 0; (lun = json_get_row(luns, i)); i++)
                for (size_t k = 0; (path = json_get_row(json_get(lun, "paths"), k)); k++)
                        if (count_path(links, path) < 0)
                                return -ENOMEM;
        json_object_object_foreach (links, key, link) {
                (void) key;
                json_array_append(rows, json_object_get(link));
        }
        return 0;
}

static int add_lun(json_object *rows, json_object *lun)
{
        static const char *const path_keys[] = { "dev", "hctl", "since", NULL }, *const map_keys[] = { "dm", NULL };
        json_object *row = json_push_object(rows), *path;

        if (json_copy_members(row, lun, lun_common_keys) < 0 || json_copy_members(row, lun, lun_cell_keys) < 0 ||
            json_copy_members(row, lun, map_keys) < 0)
                return -ENOMEM;
        message_code_annotate(row, "reason");
        for (size_t i = 0; (path = json_get_row(json_get(lun, "paths"), i)); i++) {
                json_object *lost;

                if (!is_lost(path))
                        continue;
                lost = json_push_object(json_ensure(row, "lost", json_array));
                if (json_copy_members(lost, path, path_keys) < 0 || json_copy_members(lost, path, end_keys) < 0)
                        return -ENOMEM;
                keep_earliest(row, path);
        }
        return 0;
}

json_object *luns_summarize(json_object *inventory, bool with_luns)
{
        static const char *const keys[] = { "ports", "multipathd", "age", "stale", NULL };
        AUTO_JSON *o = json_empty_object();
        json_object *luns = json_get(inventory, "luns"), *rows = json_ensure(o, "luns", json_array);
        int r = json_copy_members(o, inventory, keys);

        if (r >= 0)
                r = add_links(json_ensure(o, "links", json_array), luns);
        for (size_t i = 0; r >= 0 && with_luns && i < json_count_rows(luns); i++)
                r = add_lun(rows, json_get_row(luns, i));
        return r < 0 ? NULL : TAKE(o);
}

json_object *luns_date_lost_paths(json_object *inventory, json_object *before, json_object *failures, int64_t now)
{
        json_object *lost = json_empty_object(), *lun, *path;

        for (size_t i = 0; (lun = json_get_row(json_get(inventory, "luns"), i)); i++)
                for (size_t k = 0; (path = json_get_row(json_get(lun, "paths"), k)); k++) {
                        int64_t since;

                        if (!is_lost(path))
                                continue;
                        since = json_get_int(before, text(path, "dev"), json_get_int(failures, text(lun, "name"), now));
                        JSON_SET(lost, J_INT(text(path, "dev"), since));
                        JSON_SET(path, J_INT("since", since));
                }
        return lost;
}
