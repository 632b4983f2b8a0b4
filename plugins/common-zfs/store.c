/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and changes ZFS datasets. We run the commands of ZFS, because its licence does not let us link its libraries.
 *
 * ZFS makes each single change atomically. A dataset that takes several changes is built under a temporary name, which
 * identifies its creator, and is then renamed.
 */
#include "common-zfs/store.h"

#include <poll.h>
#include <signal.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/proc.h"
#include "base/try.h"

#define BUSY_USEC (5 * USEC_PER_SEC)
#define POLL_MS 50

ZfsWord zfs_word(const char *fmt, ...)
{
        ZfsWord w;
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(w.text, sizeof(w.text), fmt, ap);
        va_end(ap);
        return w;
}

static int refuse_name(const char *param, const char *name, STORAGED_ERR)
{
        return error_set_param(
                err, -EINVAL, param,
                MSG(INVALID_ZFS_NAME,
                    "invalid ZFS name '%.300s': use letters, digits and _.:-, at most 255 with the pool"),
                name);
}

int zfs_init(Zfs *z, const struct storaged_host *host, const ZfsAccess *access, const struct storaged_config *config,
             STORAGED_ERR)
{
        const char *dataset = storaged_config_get(config, "pool") ?: "",
                   *block = storaged_config_get(config, "blocksize");

        *z = (Zfs) { host, access, .block_bytes = block ? zfs_parse_block_size(block) : 0,
                     .is_sparse = storaged_config_get_bool(config, "sparse") };
        if (!zfs_name_is_valid(dataset, "/"))
                return refuse_name("pool", dataset, err);
        if (block && !z->block_bytes)
                return error_set_param(
                        err, -EINVAL, "blocksize",
                        MSG(INVALID_BLOCK_SIZE, "invalid block size '%s': use a power of two from 512 to 16M"), block);
        (void) snprintf(z->storage, sizeof(z->storage), "%s", config->storage);
        (void) snprintf(z->dataset, sizeof(z->dataset), "%s", dataset);
        (void) snprintf(z->pool, sizeof(z->pool), "%.*s", (int) strcspn(dataset, "/"), dataset);
        (void) snprintf(z->temporary, sizeof(z->temporary), ZFS_TEMPORARY "%s-%d", host->node, getpid());
        return 0;
}

int zfs_exec(const char *const *argv, char **ret, STORAGED_ERR)
{
        AUTO(proc_result_deinit) ProcResult p = PROC_RESULT_INIT;
        int r = proc_run(&(ProcSpec) { argv, .stdin_fd = -1, .stdout_fd = -1 }, &p, err);
        ZfsWord message = zfs_word("%s%s%s", p.previous_error, p.previous_error[0] ? " " : "", p.last_error);

        if (r == -ENOENT)
                return error_set(err, -ENOPKG, MSG(NOT_INSTALLED, "%s is not installed"), argv[0]);
        if (r < 0)
                return r;
        if (p.status != 0)
                return error_set(err, zfs_code_from_message(message.text), "%s: %s", argv[0], message.text);
        if (ret)
                *ret = p.out ? TAKE(p.out) : xstrdup("");
        return 0;
}

int zfs_check_name(const Zfs *z, const char *name, STORAGED_ERR)
{
        return zfs_name_is_valid(name, "") && strlen(ZFS_FULL(z, name)) < ZFS_NAME_MAX ? 0
                                                                                       : refuse_name("name", name, err);
}

int zfs_commit(const Zfs *z, const char *point, STORAGED_ERR)
{
        int r = z->host->fault(z->host->handle, ZFS_WORD("zfs.%s", point));

        return r < 0 ? error_set(err, r, "fault point zfs.%s", point) : z->host->may_commit(z->host->handle, err);
}

bool zfs_pause(uint64_t end_usec)
{
        (void) poll(NULL, 0, POLL_MS);
        return now_usec() < end_usec;
}

/* --- reading datasets and their properties */

static int read_datasets(Zfs *z, const char *full, const char *types, Datasets *ret, STORAGED_ERR)
{
        bool is_family = !str_eq(full, z->dataset), begins_with_volume;
        int r;

        datasets_deinit(ret);
        TRY(ZFS_READ(z, &ret->text, err, "list", "-Hp", "-d1", "-screatetxg", "-t", types, "-o", DATASET_COLUMNS,
                     full));
        r = datasets_parse(ret, z->dataset);
        begins_with_volume = ret->n > 0 && str_eq(ret->items[0].full, full);
        if (r == 0 && is_family && !begins_with_volume)
                r = -EBADMSG;
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), full, strerror(-r)) : 0;
}

int zfs_read_children(Zfs *z, Datasets *ret, STORAGED_ERR)
{
        int r = read_datasets(z, z->dataset, "filesystem,volume", ret, err);

        /*
         * Report the storage's missing dataset as -ENODEV, because callers would take -ENOENT to mean that a volume is
         * gone.
         */
        if (r == -ENOENT)
                return error_set_param(
                        err, -ENODEV, "pool",
                        MSG(ZFS_HAS_NO_DATASET, "ZFS has no dataset '%s': import its pool, or create it"), z->dataset);
        return r;
}

int zfs_read_family(Zfs *z, const char *name, Datasets *ret, STORAGED_ERR)
{
        TRY(zfs_check_name(z, name, err));
        return read_datasets(z, ZFS_FULL(z, name), "filesystem,volume,snapshot", ret, err);
}

int zfs_find(Zfs *z, STORAGED_VOL, const char *snap, Datasets *ret, STORAGED_ERR)
{
        int r = zfs_read_family(z, vol->name, ret, err);

        if (r == -ENOENT || (r == 0 && !zfs_is_volume(z, ret->items, vol))) {
                TRY(zfs_read_children(z, ret, err));
                return error_set(err, -ENOENT, "volume '%s:%s' does not exist", z->storage, vol->volname);
        }
        if (r == 0 && snap && !family_find_snapshot(ret, snap))
                return error_set(err, -ENOENT,
                                 MSG(PLUGIN_VOLUME_HAS_NO_SNAPSHOT, "volume \"%s\" has no snapshot \"%s\""),
                                 vol->volname, snap);
        return r;
}

int zfs_get_number(Zfs *z, const char *full, const char *property, uint64_t *ret, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        int r = TRY(ZFS_READ(z, &text, err, "get", "-Hpo", "value", property, full));

        if (r == 0)
                *ret = strtoull(text, NULL, 10);
        return r;
}

/* --- destroying volumes and leftover temporary datasets */

int zfs_destroy(Zfs *z, const char *full, STORAGED_ERR)
{
        uint64_t end = now_usec() + BUSY_USEC;
        int r;

        do /* retry, because udev opens a device after each writer has closed it */
                r = ZFS_RUN(z, err, "destroy", "-r", full);
        while (r == -EBUSY && zfs_pause(end));
        return r;
}

void zfs_discard(Zfs *z, const char *name)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(datasets_deinit) Datasets family = { 0 };
        int r = zfs_read_family(z, name, &family, &why) ?: z->access->withdraw(z, family.items, &why);

        if (r >= 0)
                r = zfs_destroy(z, family.items->full, &why);
        if (r < 0 && r != -ENOENT)
                z->host->log(z->host->handle, STORAGED_LOG_WARNING, MSG(CANNOT_REMOVE, "can't remove %s: %s"), name,
                             why.text);
}

static bool is_left_over(const Zfs *z, const char *name)
{
        int pid = zfs_name_get_owner(name, z->host->node);

        return pid > 0 && (pid == getpid() || (kill(pid, 0) < 0 && errno == ESRCH));
}

int zfs_sweep(Zfs *z, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets all = { 0 };

        TRY(zfs_read_children(z, &all, err));
        VEC_EACH (d, &all)
                if (is_left_over(z, d->name))
                        zfs_discard(z, d->name);
        return 0;
}

int zfs_find_to_change(Zfs *z, STORAGED_VOL, const char *snap, Datasets *ret, STORAGED_ERR)
{
        bool has_changed = false;

        TRY(zfs_find(z, vol, snap, ret, err));
        VEC_EACH (d, ret) {
                if (d->clones && strstr(d->clones, "/" ZFS_TEMPORARY))
                        TRY(zfs_sweep(z, err));
                else if (d->snapshot && is_left_over(z, d->snapshot))
                        TRY(ZFS_RUN(z, err, "destroy", d->full));
                else
                        continue;
                has_changed = true;
        }
        return has_changed ? zfs_find(z, vol, snap, ret, err) : 0;
}
