/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the records of former members. */
#include "core/nodes/removed.h"

#include <errno.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/parse.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "core/job/record.h"
#include "core/record-kinds.h"

void removed_deinit(RemovedNodes *list)
{
        VEC_DEINIT(list);
}

static void add_line(RemovedNodes *list, const char *line)
{
        char id[12], flag[8] = "";
        RemovedNode node = { 0 };
        uint64_t number;

        if (sscanf(line, "%11s %*s %255s %7s", id, node.name, flag) < 2 || parse_u64(id, &number) < 0 ||
            number > UINT32_MAX)
                return;
        node.id = (uint32_t) number;
        node.is_clean = str_eq(flag, REMOVED_CLEAN);
        VEC_APPEND(list, node);
}

typedef int (*read_fn)(const char *path, size_t max, char **ret, size_t *ret_len);

static int add_file(RemovedNodes *list, read_fn read_file, const Paths *p, const RecordKind *kind, const char *name)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        int r;

        TRY(record_path(p, kind, name, &path));
        r = read_file(path, RECORD_SIZE_MAX, &text, NULL);
        for (char *rest = text; r >= 0 && rest;) {
                add_line(list, strsep(&rest, "\n"));
                r = 0;
        }
        return r == -ENOENT ? 0 : r;
}

static int read_removed_nodes(const Paths *p, RemovedNodes *ret)
{
        /* Take only the directory listing from the cache. */
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();
        AUTO(removed_deinit) RemovedNodes leaving = { 0 };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        /*
         * Read the records of leaving nodes first. An entry may be moving from there to the list of removed nodes, and
         * would otherwise be missed.
         */
        TRY(record_list_names(p, &leaving_record_kind, &names, NULL));
        VEC_EACH (name, &names)
                TRY(add_file(&leaving, fs_read_file, p, &leaving_record_kind, *name));
        TRY(add_file(ret, fs_read_file, p, &removed_nodes_record_kind, NULL));
        VEC_EACH (node, &leaving)
                VEC_APPEND(ret, *node);
        return 0;
}

int removed_load(const Paths *p, RemovedNodes *ret, struct storaged_error *err)
{
        int r = read_removed_nodes(p, ret);

        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_REMOVED_NODES, "can't read the removed nodes in %s: %s"),
                                 p->cluster, fs_strerror(r))
                     : 0;
}

const RemovedNode *removed_find(const RemovedNodes *list, const char *name)
{
        for (size_t i = list->n; i-- > 0;)
                if (str_eq(list->items[i].name, name))
                        return &list->items[i];
        return NULL;
}

int removed_glance(const Paths *p, const char *name)
{
        AUTO(removed_deinit) RemovedNodes list = { 0 };

        TRY(add_file(&list, fs_glance_file, p, &removed_nodes_record_kind, NULL));
        return removed_find(&list, name) != NULL;
}
