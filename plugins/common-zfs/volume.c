/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Volumes, templates and clones, with the names and properties that Proxmox VE gives them. */
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-zfs/operations.h"

#define CONTAINER_OPTIONS "-oacltype=posixacl", "-oxattr=sa"

/* --- listing volumes */

static void make_volname(const Dataset *d, const char *name, ZFS_RET)
{
        char base[ZFS_NAME_MAX];

        dataset_get_base(d, base);
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s%s%.255s", base, base[0] ? "/" : "", name);
}

static int give_row(const Dataset *d, STORAGED_VOL, uint32_t content, bool with_used, storaged_volume_fn fn,
                    void *userdata)
{
        char volname[STORAGED_VOLNAME_MAX];
        struct storaged_volume row = { .size = sizeof(row),
                                       .content = content,
                                       .volname = volname,
                                       .format = vol->format,
                                       .parent = d->parent,
                                       .bytes = d->bytes,
                                       .used_bytes = d->is_filesystem ? d->data_bytes : MIN(d->data_bytes, d->bytes),
                                       .ctime = (int64_t) d->ctime,
                                       .vmid = vol->vmid };

        /* Omit the used size, because a listing is cached while guests write, so the size would be outdated. */
        if (!with_used)
                row.used_bytes = STORAGED_SIZE_UNKNOWN;
        make_volname(d, d->name, volname);
        return fn(userdata, &row);
}

static uint32_t get_content(STORAGED_VOL, const struct storaged_list_filter *filter)
{
        for (size_t i = 0; filter && i < filter->n_container_vmids; i++)
                if (filter->container_vmids[i] == vol->vmid)
                        return STORAGED_CONTENT_ROOTDIR;
        return zfs_is_subvol(vol) ? STORAGED_CONTENT_ROOTDIR : STORAGED_CONTENT_IMAGES;
}

int zfs_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets all = { 0 };
        Zfs *z = self;
        int r = TRY(zfs_read_children(z, &all, err));

        for (size_t i = 0; r == 0 && i < all.n; i++) {
                struct storaged_volname vol = { .size = sizeof(vol) };
                const Dataset *d = &all.items[i];
                uint32_t content;

                if (z->host->parse_volname(z->host->handle, d->name, &vol, NULL) < 0 || !zfs_is_volume(z, d, &vol))
                        continue;
                content = get_content(&vol, filter);
                if ((filter->contents & content) && (filter->vmid == 0 || filter->vmid == vol.vmid))
                        r = TRY(give_row(d, &vol, content, false, fn, userdata));
        }
        return r;
}

int zfs_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        TRY(zfs_find(self, vol, NULL, &family, err));
        return give_row(family.items, vol, get_content(vol, NULL), true, fn, userdata);
}

int zfs_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR)
{
        const Zfs *z = self;

        if (snap)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(ZFS_SNAPSHOT_NO_PATH, "a ZFS snapshot has no path: read it with `pvesm export`"));
        (void) snprintf(ret, ret_size, "%s/%s", z->device_dir, vol->name);
        return zfs_check_name(z, vol->name, err);
}

/* --- creating volumes and clones */

int zfs_pick_name(Zfs *z, uint32_t vmid, bool is_filesystem, const char *wanted, ZFS_RET, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets all = { 0 };
        AUTO(strlist_deinit) StrList used = STRLIST_INIT;

        if (wanted)
                TRY(zfs_check_name(z, wanted, err));
        TRY(zfs_read_children(z, &all, err));
        VEC_EACH (d, &all)
                strlist_append(&used, d->name);
        if (!wanted)
                return z->host->next_disk_name(z->host->handle, vmid, is_filesystem ? "subvol" : "vm",
                                               (const char *const *) used.items, used.n, ret_volname,
                                               STORAGED_VOLNAME_MAX, err);
        if (strlist_has(&used, wanted))
                return error_set(err, -EEXIST, "volume '%s:%s' already exists", z->storage, wanted);
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", wanted);
        return 0;
}

static int pick_own_name(Zfs *z, uint32_t vmid, bool is_filesystem, const char *wanted, ZFS_RET, STORAGED_ERR)
{
        ZfsWord prefix = zfs_word("%s-%u-", is_filesystem ? "subvol" : "vm", vmid);

        if (wanted && !*(str_skip(wanted, prefix.text) ?: ""))
                return error_set_param(err, -EINVAL, "name", "invalid name '%.300s': use %.32sNAME", wanted,
                                       prefix.text);
        return zfs_pick_name(z, vmid, is_filesystem, wanted, ret_volname, err);
}

ZfsWord zfs_quota(uint64_t bytes)
{
        return bytes ? zfs_word("refquota=%" PRIu64, bytes) : zfs_word("refquota=none");
}

int zfs_create(Zfs *z, const char *name, bool is_filesystem, uint64_t bytes, STORAGED_ERR)
{
        ZfsWord size = zfs_word("-%sV%" PRIu64, z->is_sparse ? "s" : "", zfs_round_size(bytes, z->block_bytes));

        if (is_filesystem && z->access->has_only_disks)
                return error_set(err, -EOPNOTSUPP, MSG(STORAGE_HAS_NO_FORMAT, "storage '%s' has no format '%s'"),
                                 z->storage, "subvol");
        if (is_filesystem)
                return ZFS_RUN(z, err, "create", CONTAINER_OPTIONS, "-o", zfs_quota(bytes).text, ZFS_FULL(z, name));
        if (z->block_bytes)
                return ZFS_RUN(z, err, "create", ZFS_WORD("-b%" PRIu64, z->block_bytes), size.text, ZFS_FULL(z, name));
        return ZFS_RUN(z, err, "create", size.text, ZFS_FULL(z, name));
}

/* Sets a file system's properties again, because a clone inherits them from its parent and not from its origin. */
int zfs_create_clone(Zfs *z, const Dataset *d, const char *snap, const char *name, STORAGED_ERR)
{
        ZfsWord origin = zfs_word("%s@%s", d->full, snap);

        if (d->is_filesystem)
                return ZFS_RUN(z, err, "clone", CONTAINER_OPTIONS, "-o", zfs_quota(d->bytes).text, origin.text,
                               ZFS_FULL(z, name));
        return ZFS_RUN(z, err, "clone", origin.text, ZFS_FULL(z, name));
}

static int publish_new(Zfs *z, const char *name, bool is_filesystem, STORAGED_ERR)
{
        int r = zfs_commit(z, "alloc.created", err);

        if (r == 0)
                r = z->access->publish(z, name, is_filesystem, 0, err);
        /*
         * After a failure, remove the new volume, but only if we still hold the cluster lock. Otherwise somebody else
         * may have begun to use it.
         */
        if (r < 0 && z->host->may_commit(z->host->handle, NULL) == 0)
                zfs_discard(z, name);
        return r;
}

int zfs_alloc(void *self, const struct storaged_alloc_spec *spec, ZFS_RET, STORAGED_ERR)
{
        bool is_filesystem = spec->format == STORAGED_FORMAT_SUBVOL;

        TRY(pick_own_name(self, spec->vmid, is_filesystem, spec->name, ret_volname, err));
        TRY(zfs_commit(self, "alloc.before", err));
        TRY(zfs_create(self, ret_volname, is_filesystem, spec->bytes, err));
        return publish_new(self, ret_volname, is_filesystem, err);
}

int zfs_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid, ZFS_RET, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        char name[STORAGED_VOLNAME_MAX];

        if (!vol->is_base || (snap && !str_eq(snap, ZFS_BASE_SNAPSHOT)))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(ZFS_ONLY_TEMPLATE_CAN_LINKED, "on ZFS, only a template can have linked clones"));
        TRY(zfs_find(self, vol, ZFS_BASE_SNAPSHOT, &family, err));
        TRY(zfs_pick_name(self, vmid, zfs_is_subvol(vol), NULL, name, err));
        TRY(zfs_commit(self, "clone.before", err));
        TRY(zfs_create_clone(self, family.items, ZFS_BASE_SNAPSHOT, name, err));
        TRY(publish_new(self, name, zfs_is_subvol(vol), err));
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%.255s/%.255s", vol->name, name);
        return 0;
}

/* --- changing and removing existing volumes */

int zfs_put_back(Zfs *z, const Dataset *d, int state, int r, STORAGED_ERR)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int published =
                r == -ESTALE ? r : z->access->publish(z, d->name, d->is_filesystem, state, r < 0 ? &ignored : err);

        if (r < 0)
                return r;
        return published;
}

/*
 * Removes a volume, after checking that it is unused. Without that check, ZFS would destroy the snapshots before it
 * finds that the volume is busy.
 */
int zfs_free(void *self, STORAGED_VOL, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        int state, r;

        TRY(zfs_find_to_change(z, vol, NULL, &family, err));
        TRY(family_check_free(&family, err));
        state = TRY(z->access->withdraw(z, family.items, err));
        r = zfs_commit(z, "free.withdrawn", err);
        if (r == 0)
                r = zfs_destroy(z, family.items->full, err);
        return r < 0 ? zfs_put_back(z, family.items, state, r, err) : 0;
}

int zfs_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        const Dataset *d;

        TRY(zfs_find(z, vol, NULL, &family, err));
        TRY(zfs_commit(z, "resize.before", err));
        d = family.items;
        if (!d->is_filesystem)
                bytes = zfs_round_size(bytes, d->block_bytes);
        if (bytes < d->bytes)
                return error_set_param(err, -EINVAL, "size",
                                       MSG(HAS_BYTES_CANNOT_SHRINK, "%s has %" PRIu64 " bytes and can't shrink"),
                                       d->full, d->bytes);
        return ZFS_RUN(z, err, "set", ZFS_WORD("%s=%" PRIu64, d->is_filesystem ? "refquota" : "volsize", bytes),
                       d->full);
}

/* Takes a template's base snapshot. Replaces a base snapshot with older data that an interrupted attempt has left. */
static int take_base_snapshot(Zfs *z, const Datasets *family, STORAGED_ERR)
{
        const Dataset *old = family_find_snapshot(family, ZFS_BASE_SNAPSHOT);

        if (old) {
                TRY(dataset_check_unneeded(old, err));
                TRY(ZFS_RUN(z, err, "destroy", old->full));
        }
        return zfs_take_snapshot(z, family->items, ZFS_BASE_SNAPSHOT, err);
}

static int rename_withdrawn(Zfs *z, const Datasets *family, const char *name, bool is_template, STORAGED_ERR)
{
        if (is_template)
                TRY(take_base_snapshot(z, family, err));
        TRY(zfs_commit(z, "rename.withdrawn", err));
        return ZFS_RUN(z, err, "rename", family->items->full, ZFS_FULL(z, name));
}

int zfs_give_name(Zfs *z, const Datasets *family, const char *name, bool is_template, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Dataset *d = family->items;
        int state, r;

        state = TRY(z->access->withdraw(z, d, err));
        r = rename_withdrawn(z, family, name, is_template, err);
        if (r < 0)
                return zfs_put_back(z, d, state, r, err);
        /*
         * If the renamed volume can't be made available, only log that, because the caller must still learn the new
         * name. The volume's next activation tries again.
         */
        if (z->access->publish(z, name, d->is_filesystem, 0, &why) < 0)
                z->host->log(z->host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        return 0;
}

static int rename_volume(Zfs *z, STORAGED_VOL, const char *name, bool is_template, ZFS_RET, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        TRY(zfs_find_to_change(z, vol, NULL, &family, err));
        TRY(zfs_give_name(z, &family, name, is_template, err));
        make_volname(family.items, name, ret_volname);
        return 0;
}

static int refuse_template(STORAGED_VOL, STORAGED_ERR)
{
        return vol->is_base ? error_set(err, -EINVAL, "volume \"%s\" is a template", vol->volname) : 0;
}

int zfs_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name, ZFS_RET, STORAGED_ERR)
{
        char picked[STORAGED_VOLNAME_MAX];

        TRY(refuse_template(vol, err));
        TRY(pick_own_name(self, vmid, zfs_is_subvol(vol), name, picked, err));
        return rename_volume(self, vol, picked, false, ret_volname, err);
}

int zfs_template(void *self, STORAGED_VOL, ZFS_RET, STORAGED_ERR)
{
        ZfsWord wanted = zfs_word("%s%s", zfs_is_subvol(vol) ? "basevol" : "base", strchr(vol->name, '-'));
        char name[STORAGED_VOLNAME_MAX];

        TRY(refuse_template(vol, err));
        TRY(zfs_pick_name(self, vol->vmid, zfs_is_subvol(vol), wanted.text, name, err));
        return rename_volume(self, vol, name, true, ret_volname, err);
}
