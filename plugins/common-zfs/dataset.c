/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-zfs/dataset.h"

#include <ctype.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"

#define MIB (UINT64_C(1) << 20)
#define DIGITS "0123456789"

enum { NAME, TYPE, VOLSIZE, REFQUOTA, DATA, CREATION, ORIGIN, BLOCK, USERREFS, ID, CLONES, N_COLUMNS };

bool zfs_name_is_valid(const char *name, const char *more)
{
        for (const char *c = name; *c; c++)
                if (!isalnum((unsigned char) *c) && !strchr("_.:-", *c) && !strchr(more, *c))
                        return false;
        return isalpha((unsigned char) name[0]) && strlen(name) < ZFS_NAME_MAX && !strstr(name, "//") &&
               !strstr(name, "/..") && !str_ends_with(name, "/");
}

int zfs_name_get_owner(const char *name, const char *node)
{
        const char *rest = str_skip(name, ZFS_TEMPORARY);

        rest = rest ? str_skip(rest, node) : NULL;
        rest = rest ? str_skip(rest, "-") : NULL;
        return rest && strlen(rest) < 10 && !rest[strspn(rest, DIGITS)] ? atoi(rest) : 0;
}

int zfs_code_from_message(const char *message)
{
        static const struct {
                const char *words;
                int code;
        } codes[] = {
                { "dataset does not exist", -ENOENT },
                { MSG(ALREADY_EXISTS, "already exists"), -EEXIST },
                { "is busy", -EBUSY },
                { "out of space", -ENOSPC },
                { "than available space", -ENOSPC },
                { "quota exceeded", -ENOSPC },
        };

        for (size_t i = 0; i < ELEMENTSOF(codes); i++)
                if (strstr(message, codes[i].words))
                        return codes[i].code;
        return -EIO;
}

uint64_t zfs_round_size(uint64_t bytes, uint64_t block_bytes)
{
        uint64_t unit = MAX(block_bytes, MIB);

        return (bytes + unit - 1) / unit * unit;
}

uint64_t zfs_parse_block_size(const char *text)
{
        char *unit;
        uint64_t n = strtoull(text, &unit, 10);
        unsigned shift = 0;

        if (strcasecmp(unit, "k") == 0)
                shift = 10;
        else if (strcasecmp(unit, "m") == 0)
                shift = 20;
        else if (*unit)
                return 0;
        return n <= 16 * MIB >> shift && n << shift >= 512 && powerof2(n) ? n << shift : 0;
}

/* --- parsing and checking lists of datasets */

static const char *skip_pool(const char *full, const char *pool)
{
        const char *rest = str_skip(full, pool);

        return rest ? str_skip(rest, "/") : NULL;
}

static int add_row(Datasets *all, char *line, const char *pool)
{
        const char *f[N_COLUMNS], *at;
        Dataset d;

        for (size_t i = 0; i < N_COLUMNS; i++)
                f[i] = strsep(&line, "\t");
        if (!f[N_COLUMNS - 1] || line || strlen(f[NAME]) >= ZFS_NAME_MAX)
                return -EBADMSG;
        at = strchr(f[NAME], '@');
        d = (Dataset) { .full = f[NAME],
                        .name = skip_pool(f[NAME], pool),
                        .snapshot = at ? at + 1 : NULL,
                        .origin = skip_pool(f[ORIGIN], pool),
                        .clones = f[CLONES][0] && !str_eq(f[CLONES], "-") ? f[CLONES] : NULL,
                        .bytes = strtoull(f[VOLSIZE], NULL, 10),
                        .data_bytes = strtoull(f[DATA], NULL, 10),
                        .block_bytes = strtoull(f[BLOCK], NULL, 10),
                        .ctime = strtoull(f[CREATION], NULL, 10),
                        .id = strtoull(f[ID], NULL, 10),
                        .is_filesystem = str_eq(f[TYPE], "filesystem"),
                        .is_held = at && !str_eq(f[USERREFS], "0") };
        if (f[ORIGIN][0] && !str_eq(f[ORIGIN], "-"))
                d.parent = d.origin ?: f[ORIGIN];
        if (d.bytes == 0)
                d.bytes = strtoull(f[REFQUOTA], NULL, 10);
        if (d.name)
                VEC_APPEND(all, d);
        return 0;
}

int datasets_parse(Datasets *d, const char *pool)
{
        for (char *rest = d->text; rest && *rest;)
                TRY(add_row(d, strsep(&rest, "\n"), pool));
        /*
         * Move the volume to the front of the list. Sorting by creation does not always put it there: a received volume
         * may be younger than its snapshots, and a renamed child older than its parent.
         */
        for (size_t i = 1; i < d->n; i++) {
                Dataset row = d->items[i];

                if (strpbrk(d->items[0].name, "@/") && !strpbrk(row.name, "@/")) {
                        memmove(d->items + 1, d->items, i * sizeof(row));
                        d->items[0] = row;
                }
        }
        return 0;
}

void datasets_deinit(Datasets *d)
{
        VEC_DEINIT(d);
        free(TAKE(d->text));
}

const Dataset *family_find_snapshot(const Datasets *family, const char *snap)
{
        VEC_EACH (d, family)
                if (str_eq(d->snapshot, snap))
                        return d;
        return NULL;
}

int dataset_check_unneeded(const Dataset *snapshot, STORAGED_ERR)
{
        if (snapshot->clones)
                return error_set(err, -EBUSY, MSG(HAS_CLONES, "%s has clones: %.400s"), snapshot->full,
                                 snapshot->clones);
        if (snapshot->is_held)
                return error_set(err, -EBUSY, MSG(HAS_HOLD_SEE_ZFS_HOLDS, "%s has a hold; see `zfs holds`"),
                                 snapshot->full);
        return 0;
}

int family_check_childless(const Datasets *family, STORAGED_ERR)
{
        VEC_EACH (d, family)
                if (strchr(d->name, '/'))
                        return error_set(
                                err, -EBUSY,
                                MSG(VOLUME_CONTAINS_ANOTHER_DATASET, "the volume contains another dataset, %s"),
                                d->full);
        return 0;
}

int family_check_free(const Datasets *family, STORAGED_ERR)
{
        VEC_EACH (d, family)
                if (dataset_check_unneeded(d, err) < 0)
                        return -EBUSY;
        return family_check_childless(family, err);
}

int family_check_latest(const Datasets *family, const Dataset *snapshot, STORAGED_ERR)
{
        VEC_EACH (d, family)
                if (d > snapshot && d->snapshot)
                        return error_set(err, -EBUSY,
                                         MSG(NOT_LATEST_SNAPSHOT, "%s is not the latest snapshot: remove '%s' first"),
                                         snapshot->full, d->snapshot);
        return 0;
}

void dataset_get_base(const Dataset *d, char ret[static ZFS_NAME_MAX])
{
        const char *origin = d->origin ?: "";
        size_t n = strcspn(origin, "/@");
        bool is_linked = (str_skip(origin, "base-") || str_skip(origin, "basevol-")) &&
                         str_eq(origin + n, "@" ZFS_BASE_SNAPSHOT);

        (void) snprintf(ret, ZFS_NAME_MAX, "%.*s", is_linked ? (int) n : 0, origin);
}

/* --- parsing a pool's health from `zpool status` */

static bool take_line(const char **text, char *ret, size_t size)
{
        size_t n = strcspn(*text, "\n");
        bool has_line = **text;

        (void) snprintf(ret, size, "%.*s", (int) n, *text);
        *text += n + ((*text)[n] == '\n');
        return has_line;
}

void pool_parse_status(const char *text, PoolHealth *ret)
{
        char line[512], name[ZFS_NAME_MAX], state[16];
        uint64_t reads, writes, checksums;
        /*
         * Set once the section of cache devices begins. It need not be cleared, because only spares follow, and spares
         * have no error counters.
         */
        bool is_cache = false;

        *ret = (PoolHealth) { 0 };
        while (take_line(&text, line, sizeof(line))) {
                int n = sscanf(line, "%255s %15[A-Z] %" SCNu64 " %" SCNu64 " %" SCNu64, name, state, &reads, &writes,
                               &checksums);
                bool has_errors = n == 5 && (reads || writes || checksums);

                if (n == 1 && str_eq(name, "cache"))
                        is_cache = true;
                if (has_errors || (n == 5 && !str_eq(state, "ONLINE")))
                        memcpy(ret->device, name, strlen(name) + 1);
                if (n == 5 && !str_eq(state, "ONLINE") && !is_cache)
                        ret->is_degraded = true;
                if (str_skip(line, "errors: ") && !strstr(line, "No known"))
                        ret->has_lost_data = true;
        }
}
