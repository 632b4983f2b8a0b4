/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/held.h"

#include <errno.h>

#include "core/volume/lease.h"
#include "wire/json.h"

typedef struct Search {
        const char *node;      /* or NULL, and: */
        const StrList *others; /* any node but these */
        StrList *volumes;
} Search;

static bool is_wanted(const Search *s, const char *holder)
{
        return s->node ? str_eq(holder, s->node) : holder && *holder && !strlist_has(s->others, holder);
}

/* A record that is damaged is reported when its volume is used. */
static int read_lease(const Search *s, const char *path)
{
        AUTO_JSON *record = NULL;
        int r = record_read(path, &record);

        if (r < 0)
                return r == -ENOENT || r == -EBADMSG ? 0 : r;
        if (!is_wanted(s, json_get_string(record, "node")) && !is_wanted(s, json_get_string(record, "partner")))
                return 0;
        for (size_t i = 0; i < s->volumes->n; i++)
                if (volid_is_same(s->volumes->items[i], json_get_string(record, "volume")))
                        return 0;
        return strlist_adds(s->volumes, json_get_string(record, "volume") ?: path);
}

static int each_entry(const Search *s, const char *dir, int (*fn)(const Search *s, const char *path))
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(dir, &names);

        if (r == -ENOENT || r == -ENOTDIR)
                return 0;
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                AUTO(freep) char *path = NULL;

                r = str_printf(&path, "%s/%s", dir, names.items[i]);
                if (r >= 0)
                        r = fn(s, path);
        }
        return r;
}

static int read_storage(const Search *s, const char *dir)
{
        return each_entry(s, dir, read_lease);
}

static int search(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL;
        int r = str_printf(&dir, "%s/storaged/leases", c->paths.priv);

        if (r >= 0)
                r = each_entry(data, dir, read_storage);
        return r < 0 ? error_set(err, r, "can't read the leases in %s: %s", c->paths.priv, fs_strerror(r)) : 0;
}

int job_held_volumes(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        return job_aside(j, search, &(Search) { .node = node, .volumes = ret }, err);
}

int job_held_by_rest(Job *j, const StrList *others, StrList *ret, struct storaged_error *err)
{
        return job_aside(j, search, &(Search) { .others = others, .volumes = ret }, err);
}
