/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * /proc/self/mountinfo (proc(5)): a path belongs to the mount with the longest mount point above it; if there are
 * several on one point, to the last. statfs(2) would give the same answer, but waits for a file system that hangs.
 */
#include "base/mounts.h"

#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/digest.h"
#include "base/fs.h"
#include "base/vec.h"

#define HASH_DIGITS 15
#define TABLE_MAX (16u << 20)

/* Decodes \ooo (space, tab, line feed and backslash), in place. */
static void unescape(char *s)
{
        char *to = s;

        for (; *s; s++) {
                if (s[0] == '\\' && s[1] >= '0' && s[1] <= '3' && s[2] >= '0' && s[2] <= '7' && s[3] >= '0' &&
                    s[3] <= '7') {
                        *to++ = (char) ((s[1] - '0') * 64 + (s[2] - '0') * 8 + (s[3] - '0'));
                        s += 3;
                } else {
                        *to++ = *s;
                }
        }
        *to = '\0';
}

static bool is_above(const char *point, const char *path)
{
        size_t n = strlen(point);

        return strcmp(point, "/") == 0 || (strncmp(point, path, n) == 0 && (path[n] == '/' || path[n] == '\0'));
}

/* A line of the table. The texts point into Table.text. */
typedef struct Entry {
        const char *device, *root, *point, *type, *source, *options;
} Entry;

typedef struct Table {
        char *text;
        VEC(Entry) entries;
} Table;

static void table_deinit(Table *t)
{
        free(t->text);
        VEC_DEINIT(&t->entries);
}

static void split(char *text, char **fields, size_t n)
{
        char *save = NULL;

        for (size_t i = 0; i < n && (fields[i] = strtok_r(i == 0 ? text : NULL, " ", &save)); i++)
                unescape(fields[i]);
}

static int table_parse(const char *text, Table *t)
{
        char *save = NULL;

        t->text = strdup(text);
        if (!t->text)
                return -ENOMEM;
        for (char *line = strtok_r(t->text, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
                char *dash = strstr(line, " - "), *left[5] = { 0 }, *right[3] = { 0 };
                Entry e;

                if (!dash)
                        continue;
                *dash = '\0';
                split(line, left, 5);
                split(dash + strlen(" - "), right, 3);
                e = (Entry) { left[2], left[3], left[4], right[0] ?: "", right[1] ?: "", right[2] ?: "" };
                if (left[4] && VEC_PUSH(&t->entries, e) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static const Entry *table_find(const Table *t, const char *path)
{
        const Entry *found = NULL;

        VEC_EACH (e, &t->entries)
                if (is_above(e->point, path) && (!found || strlen(e->point) >= strlen(found->point)))
                        found = e;
        return found;
}

int mounts_text_find(const char *table, const char *path, Mount *ret)
{
        AUTO(table_deinit) Table t = { 0 };
        int r = table_parse(table, &t);
        const Entry *e = table_find(&t, path);

        if (r < 0 || !e)
                return r;
        (void) snprintf(ret->type, sizeof(ret->type), "%.63s", e->type);
        (void) snprintf(ret->source, sizeof(ret->source), "%.191s", e->source);
        (void) snprintf(ret->options, sizeof(ret->options), "%.383s", e->options);
        return 1;
}

static int length_without_slash(const char *dir)
{
        return (int) strlen(dir) - str_ends_with(dir, "/");
}

/* What is mounted, followed by `below`. NFS shows the directory in its source, and may have a device for each mount. */
static int name_origin(const Entry *e, const char *below, char **ret)
{
        return str_printf(ret, "%s %.*s%.*s%s", strstr(e->source, ":/") ? "" : e->device,
                          length_without_slash(e->source), e->source, length_without_slash(e->root), e->root, below);
}

int mounts_text_list_aliases(const char *table, const char *path, StrList *ret)
{
        AUTO(table_deinit) Table t = { 0 };
        AUTO(freep) char *file = NULL;
        int r = table_parse(table, &t);
        const Entry *own = table_find(&t, path);

        if (r < 0 || !own)
                return r;
        r = name_origin(own, path + length_without_slash(own->point), &file);
        VEC_EACH (e, &t.entries) {
                AUTO(freep) char *top = NULL, *alias = NULL;

                if (r < 0 || e == own || (r = name_origin(e, "", &top)) < 0 || !is_above(top, file))
                        continue;
                r = str_printf(&alias, "%.*s%s", length_without_slash(e->point), e->point, file + strlen(top));
                if (r >= 0 && table_find(&t, alias) == e) /* else another mount covers it */
                        r = strlist_adds(ret, alias);
        }
        return r;
}

uint64_t mounts_hash(const char *text)
{
        AUTO(freep) char *table = NULL, *all = NULL;
        char hex[DIGEST_SHA1_HEX];

        if (fs_read_file("/proc/self/mountinfo", TABLE_MAX, &table, NULL) < 0 ||
            str_printf(&all, "%s%s", table, text) < 0)
                return 0;
        digest_sha1_hex(all, strlen(all), hex);
        hex[HASH_DIGITS] = '\0';
        return strtoull(hex, NULL, 16);
}

int mounts_list_aliases(const char *path, StrList *ret)
{
        AUTO(freep) char *table = NULL;
        int r = fs_read_file("/proc/self/mountinfo", TABLE_MAX, &table, NULL);

        return r < 0 ? r : mounts_text_list_aliases(table, path, ret);
}

static bool is_fuse(const Mount *m)
{
        return str_eq(m->type, "fuse") || str_eq(m->type, "fuseblk") || str_skip(m->type, "fuse.");
}

/*
 * Resolves links without touching what is mounted on the last part of the path. 1: that part is a link, which may lead
 * anywhere.
 */
static int resolve(const char *path, char ret[static PATH_MAX])
{
        AUTO(freep) char *parent = strdup(path);
        char *slash = parent ? strrchr(parent, '/') : NULL, real[PATH_MAX], target[2];

        if (!parent || !slash)
                return parent ? -EINVAL : -ENOMEM;
        if (readlink(path, target, sizeof(target)) > 0)
                return 1;
        *slash++ = '\0';
        if (!realpath(*parent ? parent : "/", real))
                return -errno;
        return snprintf(ret, PATH_MAX, "%s/%s", strcmp(real, "/") == 0 ? "" : real, slash) < PATH_MAX ? 0
                                                                                                      : -ENAMETOOLONG;
}

int mounts_find(const char *path, Mount *ret)
{
        AUTO(freep) char *table = NULL;
        char real[PATH_MAX];
        int r = resolve(path, real);

        if (r > 0)
                return -ELOOP;
        if (r >= 0)
                r = fs_read_file("/proc/self/mountinfo", TABLE_MAX, &table, NULL);
        return r < 0 ? r : mounts_text_find(table, real, ret);
}

int mounts_is_fuse(const char *path)
{
        struct statfs st;
        Mount m;
        int r = mounts_find(path, &m);

        if (r == -ELOOP)
                return statfs(path, &st) < 0 ? -errno : (unsigned long) st.f_type == FUSE_SUPER_MAGIC;
        return r > 0 ? is_fuse(&m) : r;
}
