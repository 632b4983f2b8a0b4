/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A lease or migration ticket is written to one file, under the volume's canonical id. Releases up to 0.6.0 also keep a
 * copy under the id that includes a linked clone's template, and 0.2.0 wrote only that one. So reading still returns
 * all such files, and each is valid until it is removed. Writing removes the copies.
 */
#include "core/volume/alias.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "wire/json-literal.h"

void alias_files_deinit(AliasFiles *f)
{
        for (size_t i = 0; i < f->n; i++)
                json_object_put(f->versions[i]);
        free(f->volume);
        free(f->damaged);
}

static const RecordKind *get_kind(enum alias_naming naming)
{
        return naming == ALIAS_BY_ID ? &ticket_record_kind : &lease_record_kind;
}

static int locate(const char *path, enum alias_naming naming, const char *volume, char **ret)
{
        AUTO(freep) char *name = NULL;

        TRY(record_name(naming == ALIAS_BY_ID ? volume : strchr(volume, ':') + 1, &name));
        *ret = xasprintf("%.*s/%s", (int) (strrchr(path, '/') - path), path, name);
        return 0;
}

/*
 * Tells from a record file's name whether it may be stored under a linked clone's alias, the id that includes the
 * template. A very long name ends with "~" and a hash.
 */
static bool may_be_alias(const char *name, const char *head, const char *tail)
{
        return strstr(name, "base") && str_skip(name, head) &&
               (str_ends_with(name, tail) || (strchr(name, '~') && !strstr(name, ".tmp.")));
}

static bool is_other_volume(const char *path, enum alias_naming naming, const char *canonical)
{
        AUTO_JSON *o = NULL;

        return record_load_file(get_kind(naming), path, &o) >= 0 &&
               !volid_is_same(json_get_string(o, "volume"), canonical);
}

/* A cache of the directories that were listed, and of their files that may be stored under a linked clone's alias. */
static struct {
        pthread_mutex_t mutex;
        bool is_enough;
        StrList dirs, paths;
} listed = { PTHREAD_MUTEX_INITIALIZER };

void alias_list_once(bool is_enough)
{
        (void) pthread_mutex_lock(&listed.mutex);
        listed.is_enough = is_enough;
        if (!is_enough) {
                strlist_deinit(&listed.dirs);
                strlist_deinit(&listed.paths);
        }
        (void) pthread_mutex_unlock(&listed.mutex);
}

/* Appends the names that an earlier listing of the directory has found. Returns 1 if there was such a listing. */
static int recall_names(const char *dir, StrList *ret, bool *ret_is_enough)
{
        int r;

        (void) pthread_mutex_lock(&listed.mutex);
        *ret_is_enough = listed.is_enough;
        r = strlist_has(&listed.dirs, dir);
        for (size_t i = 0; r > 0 && i < listed.paths.n; i++) {
                const char *rest = str_skip(listed.paths.items[i], dir);

                if (rest && rest[0] == '/' && !strchr(rest + 1, '/'))
                        strlist_append(ret, rest + 1);
        }
        (void) pthread_mutex_unlock(&listed.mutex);
        return r;
}

static int list_dir(const char *dir, StrList *ret)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();

        return file_cache_list(dir, ret);
}

static int list_names(const char *dir, StrList *ret)
{
        bool is_enough;
        int r = recall_names(dir, ret, &is_enough);

        if (r != 0)
                return r;
        r = list_dir(dir, ret);
        r = r == -ENOENT || r == -ENOTDIR ? 0 : r;
        (void) pthread_mutex_lock(&listed.mutex);
        is_enough = is_enough && listed.is_enough && !strlist_has(&listed.dirs, dir);
        for (size_t i = 0; r >= 0 && is_enough && i < ret->n; i++) {
                AUTO(freep) char *path = NULL;

                if (!strstr(ret->items[i], "base"))
                        continue;
                path = xasprintf("%s/%s", dir, ret->items[i]);
                strlist_append(&listed.paths, path);
        }
        if (r >= 0 && is_enough) {
                strlist_append(&listed.dirs, dir);
                r = 0;
        }
        (void) pthread_mutex_unlock(&listed.mutex);
        return r;
}

/*
 * Finds the paths of the records under a linked clone's other ids, which include its template. The template can't be
 * derived from the clone's name, so this function lists the directory.
 */
static int find_aliases(const char *path, enum alias_naming naming, const char *canonical, StrList *ret)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = xstrndup(path, (size_t) (strrchr(path, '/') - path)), *head = NULL, *tail = NULL;
        const char *volname = strchr(canonical, ':') + 1;
        AUTO(freep) char *storage = xstrndup(canonical, naming == ALIAS_BY_ID ? (size_t) (volname - canonical) : 0);
        AUTO(freep) char *name = xasprintf("/%s", volname);

        TRY(record_name(name, &tail));
        TRY(record_name(storage, &head));
        TRY(list_names(dir, &names));
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *other = NULL;

                if (!may_be_alias(names.items[i], head, tail))
                        continue;
                other = xasprintf("%s/%s", dir, names.items[i]);
                if (str_eq(other, path) || strlist_has(ret, other))
                        continue;
                if (!strchr(names.items[i], '~') || !is_other_volume(other, naming, canonical))
                        strlist_append(ret, other);
        }
        return 0;
}

static int add_known_alias(const char *path, enum alias_naming naming, const char *alias, const char *canonical,
                           StrList *ret)
{
        AUTO(freep) char *other = NULL;

        if (!volid_is_same(alias, canonical))
                return 0;
        TRY(locate(path, naming, alias, &other));
        if (!str_eq(other, path) && !strlist_has(ret, other))
                strlist_append(ret, other);
        return 0;
}

static int add_version(AliasFiles *f, const char *path, enum alias_naming naming, const char *canonical)
{
        AUTO_JSON *o = NULL;
        int r = record_load_file(get_kind(naming), path, &o);

        if (r == -ENOENT)
                return 0;
        if (r >= 0 && (f->n == ALIAS_VERSIONS_MAX || !volid_is_same(json_get_string(o, "volume"), canonical)))
                r = -EBADMSG;
        if (r == -EBADMSG)
                f->damaged = xstrdup(path);
        if (r >= 0)
                f->versions[f->n++] = TAKE(o);
        return r;
}

int alias_read(const char *path, enum alias_naming naming, const char *volume, AliasFiles *ret)
{
        AUTO(strlist_deinit) StrList others = STRLIST_INIT;
        AUTO(freep) char *canonical = NULL;

        TRY(volid_canonical(volume, &canonical));
        TRY(add_version(ret, path, naming, canonical));
        TRY(add_known_alias(path, naming, json_get_string(ret->versions[0], "alias"), canonical, &others));
        TRY(add_known_alias(path, naming, volume, canonical, &others));
        if (naming != ALIAS_BY_LISTED_NAME)
                TRY(find_aliases(path, naming, canonical, &others));
        for (size_t i = 0; i < others.n; i++)
                TRY(add_version(ret, others.items[i], naming, canonical));
        if (volid_is_same(json_get_string(ret->versions[0], "alias"), canonical))
                volume = json_get_string(ret->versions[0], "alias");
        for (size_t i = 0; i < ret->n; i++)
                if (!str_eq(json_get_string(ret->versions[i], "volume"), canonical))
                        volume = json_get_string(ret->versions[i], "volume");
        ret->volume = xstrdup(volume);
        return 0;
}

bool alias_is(const char *volume)
{
        const char *colon = strchr(volume, ':');

        return colon && !str_eq(volname_canonical(colon + 1), colon + 1);
}

/* Removes the files under a linked clone's other ids. */
static int remove_copies(const char *path, enum alias_naming naming, const char *volume, const Fence *fence)
{
        AUTO(alias_files_deinit) AliasFiles f = { 0 };

        if (!alias_is(volume))
                return 0;
        TRY(alias_read(path, naming, volume, &f));
        for (size_t i = 0; i < f.n; i++) {
                const char *id = json_get_string(f.versions[i], "volume");
                AUTO(freep) char *copy = NULL;

                if (!alias_is(id))
                        continue;
                TRY(locate(path, naming, id, &copy));
                TRY(fs_unlink_fenced(copy, fence));
        }
        return 0;
}

int alias_write(const char *path, enum alias_naming naming, const char *volume, json_object *record, const Fence *fence)
{
        AUTO(freep) char *canonical = NULL;

        assert(path && volume[0]);
        assert(json_object_is_type(record, json_type_object));
        TRY(volid_canonical(volume, &canonical));
        JSON_SET(record, J_STRING("volume", canonical), J_IF(alias_is(volume), J_STRING("alias", volume)));
        TRY(record_store_file(get_kind(naming), path, record, fence));
        return remove_copies(path, naming, volume, fence);
}

int alias_remove(const char *path, enum alias_naming naming, const char *volume, const Fence *fence)
{
        TRY(remove_copies(path, naming, volume, fence));
        return fs_unlink_fenced(path, fence);
}
