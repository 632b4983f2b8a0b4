/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A record and its copy are a pair: both have the member "alias". A node of 0.2.0 changes only one of them. It drops
 * that member when it rewrites the file, or it removes the file. Either way the other half of the pair is outdated, and
 * is ignored. Files are written in an order that leaves the old or the new record in force after a crash.
 */
#include "core/volume/alias.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"

void alias_files_deinit(AliasFiles *f)
{
        for (size_t i = 0; i < f->n; i++)
                json_object_put(f->versions[i]);
        free(f->volume);
        free(f->damaged);
}

static int locate(const char *path, enum alias_naming naming, const char *volume, char **ret)
{
        AUTO(freep) char *name = NULL;
        int r = record_name(naming == ALIAS_BY_ID ? volume : strchr(volume, ':') + 1, &name);

        return r < 0 ? r : str_printf(ret, "%.*s/%s", (int) (strrchr(path, '/') - path), path, name);
}

/* By its name alone. The end of a very long name is replaced by a hash, after a ~. */
static bool may_be_alias(const char *name, const char *head, const char *tail)
{
        return strstr(name, "base") && str_skip(name, head) &&
               (str_ends_with(name, tail) || (strchr(name, '~') && !strstr(name, ".tmp.")));
}

static bool is_other_volume(const char *path, const char *canonical)
{
        AUTO_JSON *o = NULL;

        return record_read(path, &o) >= 0 && !volid_is_same(json_get_string(o, "volume"), canonical);
}

/* The paths of the volume's other records. The template can't be derived from the clone's name, so this lists them. */
static int find_aliases(const char *path, enum alias_naming naming, const char *canonical, StrList *ret)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = strndup(path, (size_t) (strrchr(path, '/') - path)), *head = NULL, *name = NULL;
        AUTO(freep) char *tail = NULL;
        const char *volname = strchr(canonical, ':') + 1;
        AUTO(freep) char *storage = strndup(canonical, naming == ALIAS_BY_ID ? (size_t) (volname - canonical) : 0);
        int r;

        if (!dir || !storage || str_printf(&name, "/%s", volname) < 0 || record_name(name, &tail) < 0 ||
            record_name(storage, &head) < 0)
                return -ENOMEM;
        r = fs_list_dir(dir, &names);
        if (r == -ENOENT || r == -ENOTDIR)
                return 0;
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                AUTO(freep) char *other = NULL;

                if (!may_be_alias(names.items[i], head, tail))
                        continue;
                r = str_printf(&other, "%s/%s", dir, names.items[i]);
                if (r >= 0 && !str_eq(other, path) &&
                    !(strchr(names.items[i], '~') && is_other_volume(other, canonical)))
                        r = strlist_adds(ret, other);
        }
        return r;
}

/* The alias in the canonical record, else the caller's. */
static int add_known_alias(const char *path, const AliasFiles *f, const char *volume, StrList *ret)
{
        const char *alias = f->n > 0 ? json_get_string(f->versions[0], "alias") : NULL;
        AUTO(freep) char *other = NULL;
        int r = locate(path, ALIAS_BY_NAME, volid_is_same(alias, volume) ? alias : volume, &other);

        return r < 0 || str_eq(other, path) ? r : strlist_adds(ret, other);
}

static int add_version(AliasFiles *f, const char *path, const char *canonical)
{
        AUTO_JSON *o = NULL;
        int r = record_read(path, &o);

        if (r == -ENOENT)
                return 0;
        if (r >= 0 && (f->n == ALIAS_VERSIONS_MAX || !volid_is_same(json_get_string(o, "volume"), canonical)))
                r = -EBADMSG;
        if (r == -EBADMSG)
                f->damaged = strdup(path);
        if (r >= 0)
                f->versions[f->n++] = TAKE(o);
        return r;
}

/* Whether both halves of the pair are still as they were written. */
static bool is_pair_whole(const AliasFiles *f, const char *alias)
{
        size_t n = 0;

        for (size_t i = 0; i < f->n; i++)
                n += str_eq(json_get_string(f->versions[i], "alias"), alias);
        return n >= 2;
}

/* Keeps the versions that are in force. Of a whole pair that is the canonical one, which is written last. */
static void drop_outdated(AliasFiles *f, const char *canonical)
{
        bool is_kept[ALIAS_VERSIONS_MAX];
        size_t n = 0;

        for (size_t i = 0; i < f->n; i++) {
                const char *alias = json_get_string(f->versions[i], "alias");

                is_kept[i] = !alias ||
                             (is_pair_whole(f, alias) && str_eq(json_get_string(f->versions[i], "volume"), canonical));
        }
        for (size_t i = 0; i < f->n; i++)
                if (is_kept[i])
                        f->versions[n++] = f->versions[i];
                else
                        json_object_put(f->versions[i]);
        f->n = n;
}

int alias_read(const char *path, enum alias_naming naming, const char *volume, AliasFiles *ret)
{
        AUTO(strlist_deinit) StrList others = STRLIST_INIT;
        AUTO(freep) char *canonical = NULL;
        int r = volid_canonical(volume, &canonical);

        if (r >= 0)
                r = add_version(ret, path, canonical);
        if (r >= 0)
                r = naming == ALIAS_BY_LISTED_NAME ? add_known_alias(path, ret, volume, &others)
                                                   : find_aliases(path, naming, canonical, &others);
        for (size_t i = 0; r >= 0 && i < others.n; i++)
                r = add_version(ret, others.items[i], canonical);
        if (r < 0)
                return r;
        for (size_t i = 0; i < ret->n; i++)
                if (!str_eq(json_get_string(ret->versions[i], "volume"), canonical))
                        volume = json_get_string(ret->versions[i], "volume");
        ret->volume = strdup(volume);
        if (!ret->volume)
                return -ENOMEM;
        if (str_eq(volume, canonical))
                ret->is_unsynced = ret->n > 0 && json_get(ret->versions[0], "alias");
        else
                ret->is_unsynced = ret->n > 0 && !(ret->n == 2 && is_pair_whole(ret, volume));
        drop_outdated(ret, canonical);
        return 0;
}

/* alias NULL: the record stands alone. */
static int write_as(const char *path, json_object *record, const char *volume, const char *alias, const Fence *fence)
{
        json_object_object_del(record, "alias");
        if (json_add_string(record, "volume", volume) < 0 || json_add_string(record, "alias", alias) < 0)
                return -ENOMEM;
        return record_write(path, record, fence);
}

/* Removes the records under any alias but `keep`, which may be NULL. */
static int remove_aliases(const char *path, enum alias_naming naming, const char *canonical, const char *keep,
                          const Fence *fence)
{
        AUTO(strlist_deinit) StrList others = STRLIST_INIT;
        int r = find_aliases(path, naming, canonical, &others);

        for (size_t i = 0; r >= 0 && i < others.n; i++)
                if (!str_eq(others.items[i], keep))
                        r = fs_unlink_fenced(others.items[i], fence);
        return r;
}

int alias_write(const char *path, enum alias_naming naming, json_object *record, const Fence *fence, const char *volume,
                bool is_unsynced)
{
        AUTO(freep) char *canonical = NULL, *copy = NULL;
        int r = *volume ? volid_canonical(volume, &canonical) : 0;

        if (canonical && !str_eq(volume, canonical))
                r = locate(path, naming, volume, &copy);
        if (r >= 0 && record && (!copy || is_unsynced))
                r = write_as(path, record, canonical, NULL, fence);
        if (r >= 0 && copy)
                r = record ? write_as(copy, record, volume, volume, fence) : fs_unlink_fenced(copy, fence);
        if (r >= 0 && is_unsynced)
                r = remove_aliases(path, naming, canonical, copy, fence);
        if (r >= 0 && !record)
                return fs_unlink_fenced(path, fence);
        return r >= 0 && copy ? write_as(path, record, canonical, volume, fence) : r;
}
