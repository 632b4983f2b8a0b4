/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the record of fenced nodes. */
#include "core/nodes/fenced.h"

#include <errno.h>

#include "base/fs.h"

#define FILE_MAX (1u << 20)

static bool is_valid(json_object *file)
{
        json_object *nodes = json_get(file, "nodes");

        if (json_get_int(file, "version", 0) != 1 || !json_object_is_type(nodes, json_type_object))
                return false;
        json_object_object_foreach (nodes, node, entry) {
                json_object *rows = json_get(entry, "storages");

                if (!*node || !json_get_string(entry, "state") || !json_object_is_type(rows, json_type_object))
                        return false;
                json_object_object_foreach (rows, id, row)
                        if (!*id || !json_get_string(row, "proof"))
                                return false;
        }
        return true;
}

int fenced_load(const Paths *p, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        AUTO_JSON *file = NULL;
        size_t len = 0;
        int r = str_printf(&path, "%s/" FENCED_FILE, p->cluster);

        if (r >= 0)
                r = fs_read_file(path, FILE_MAX, &text, &len);
        if (r == -ENOENT)
                return (*ret = json_object_new_object()) ? 0 : error_set(err, -ENOMEM, "out of memory");
        if (r < 0)
                return error_set(err, r, "can't read %s/" FENCED_FILE ": %s", p->cluster, fs_strerror(r));
        if (json_parse(text, len, &file) < 0 || !is_valid(file))
                return error_set(err, -EBADMSG,
                                 "%s is damaged or from a newer release: restore it, or remove it and "
                                 "fence the nodes again",
                                 path);
        *ret = json_object_get(json_get(file, "nodes"));
        return 0;
}

bool fenced_has(json_object *nodes, const char *node)
{
        const char *state = json_get_string(json_get(nodes, node), "state");

        return state && !str_eq(state, "separated");
}

json_object *fenced_get_row(json_object *nodes, const char *node, const char *storage)
{
        return json_get(json_get(json_get(nodes, node), "storages"), storage);
}
