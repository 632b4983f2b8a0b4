/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores the record of which volume group a storage uses. A shared storage's record is in the cluster directory. Each
 * node also keeps a local copy, which adds the node's device names and is used while the cluster's record can't be
 * read. A storage that is not shared has only the local copy, because a group such as `pve` is a different one on each
 * node. The daemon removes these files with the storage (core/storage/group.c).
 */
#include "common-lvm/pin.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common/text.h"

static char *locate(const VgPin *p, const char *dir, const char *storage)
{
        char *path = NULL;

        path = xasprintf("%s%s/%s%s", p->host->root, dir, storage, *storage ? VG_RECORD_SUFFIX : "");
        return path;
}

/*
 * Reads one record file. *ret stays empty if the file is absent, or if `vg` is given and the record is for another
 * group.
 */
static int read_record(const char *path, const char *vg, VgRecord *ret)
{
        AUTO(freep) char *text = NULL;

        if (!path)
                return -ENOMEM;
        TRY(text_read(path, VG_RECORD_BYTES_MAX, &text));
        if (text)
                TRY(vg_record_parse(text, strlen(text), ret));
        if (vg && !str_eq(ret->name, vg))
                vg_record_deinit(ret);
        return 0;
}

static int read_in(const VgPin *p, const char *dir, const char *vg, VgRecord *ret)
{
        AUTO(freep) char *path = locate(p, dir, p->storage);

        return read_record(path, vg, ret);
}

/* Reads the first record in the folder that is for the group `vg`. If `uuid` is not NULL, the UUID must match, too. */
static void read_any(const VgPin *p, const char *folder, const char *vg, const char *uuid, VgRecord *ret)
{
        AUTO(freep) char *dir = locate(p, folder, "");
        struct dirent **names = NULL;
        int n = dir ? scandir(dir, &names, NULL, alphasort) : 0;

        for (int i = 0; i < n; i++) {
                AUTO(freep) char *path = NULL;

                if (!vg_record_exists(ret) && str_ends_with(names[i]->d_name, VG_RECORD_SUFFIX)) {
                        path = xasprintf("%s%s", dir, names[i]->d_name);

                        /* Skip a damaged file, because the storage that it belongs to reports the damage. */
                        (void) read_record(path, vg, ret);
                }
                if (uuid && !str_eq(ret->uuid, uuid))
                        vg_record_deinit(ret);
                free(names[i]);
        }
        free(names);
}

void pin_read_sibling(const VgPin *p, const char *vg, const char *uuid, VgRecord *ret)
{
        if (p->host)
                read_any(p, VG_RECORDS_LOCAL, vg, uuid, ret);
}

bool pin_is_shared_without_locks(const VgPin *p, const char *vg)
{
        AUTO(vg_record_deinit) VgRecord shared = { 0 };

        if (!p->host || p->storage)
                return p->host && p->is_shared && !p->record.has_locks;
        read_any(p, VG_RECORDS_CLUSTER, vg, NULL, &shared);
        return vg_record_exists(&shared) && !shared.has_locks;
}

void pin_read_former(const VgPin *p, const char *uuid, VgRecord *ret)
{
        const bool is_file_name = uuid[0] && !strchr(uuid, '/');
        AUTO(freep) char *path = NULL;

        if (p->host && p->storage && is_file_name)
                path = locate(p, VG_RECORDS_FORMER, uuid);
        /* errors are ignored, as a removed storage's record only serves as a warning */
        (void) read_record(path, NULL, ret);
}

/*
 * Reads this node's and the cluster's record of which volume group the storage uses, and prefers the cluster's. Returns
 * -ESTALE if the cluster's record is the older one, as after a restore from a backup. The administrator then has to
 * choose, because the timestamps may come from wrong clocks.
 */
static int read_both(const VgPin *p, const char *vg, VgRecord *ret, bool *ret_is_saved)
{
        AUTO(vg_record_deinit) VgRecord shared = { 0 };
        int r = read_in(p, VG_RECORDS_LOCAL, vg, ret);
        int r_shared = p->is_shared ? read_in(p, VG_RECORDS_CLUSTER, vg, &shared) : 0;

        *ret_is_saved = p->is_shared ? vg_record_equal(&shared, ret) : true;
        if (!vg_record_exists(&shared)) {
                if (r < 0)
                        return r;
                return vg_record_exists(ret) ? 0 : r_shared;
        }
        if (vg_record_supersedes(ret, &shared))
                return -ESTALE;
        ret->chosen_usec = shared.chosen_usec;
        if (!*ret_is_saved) {
                vg_record_deinit(ret);
                *ret = shared;
                shared = (VgRecord) { 0 };
        }
        return 0;
}

static int refuse_restored(const VgPin *p, const VgRecord *local, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        vg_record_list_luns(local, &b);
        return error_set(err, -ENOTUNIQ,
                         "storage \"%s\": " MSG(CLUSTER_RECORD_VG_OLDER_THAN_NODE,
                                                "the cluster's record of its volume group is older than this node's, "
                                                "as after a restore of /etc/pve; this node last used %.400s. Choose "
                                                "with `pvesm vg accept %s --wwid WWID,...` on this node"),
                         p->storage, b.data ?: MSG(OTHER_LUNS, "other LUNs"), local->name);
}

int pin_load(VgPin *p, const char *vg, struct storaged_error *err)
{
        AUTO(vg_record_deinit) VgRecord found = { 0 };
        bool is_saved = true;
        int r = 0;

        if (p->host && p->storage)
                r = read_both(p, vg, &found, &is_saved);
        else if (p->host)
                read_any(p, VG_RECORDS_LOCAL, vg, NULL, &found);
        if (r == -ESTALE)
                return refuse_restored(p, &found, err);
        if (r == -EBADMSG)
                return error_set(err, r,
                                 MSG(STORAGE_RECORD_VG_DAMAGED,
                                     "storage \"%s\": the record of its volume group is damaged; check the group's "
                                     "LUNs with `pvesm lun list`, then run `pvesm vg accept %s`"),
                                 p->storage, vg);
        if (r < 0)
                return error_set(
                        err, r,
                        "storage \"%s\": " MSG(CANNOT_READ_RECORD_VG, "cannot read the record of its volume group: %s"),
                        p->storage, strerror(-r));
        if (!vg_record_exists(&found))
                return 0;
        if (vg_record_equal(&found, &p->record)) {
                p->is_saved &= is_saved;
                p->record.chosen_usec = found.chosen_usec;
                return 0;
        }
        vg_record_deinit(&p->record);
        p->record = found;
        found = (VgRecord) { 0 };
        p->is_saved = is_saved;
        return 1;
}

/*
 * Writes the record into `dir`. Creates at most two levels of directories, so that nothing is written into the mount
 * point of a cluster directory that is not mounted.
 */
static int write_in(const VgPin *p, const char *dir, bool with_devices)
{
        AUTO(freep) char *path = locate(p, dir, p->storage);
        AUTO(freep) char *folder = locate(p, dir, "");
        AUTO(freep) char *text = vg_record_format(&p->record, with_devices);
        AUTO(freep) char *parent = xstrdup(folder);

        if (!path || !text)
                return -ENOMEM;
        (void) mkdir(dirname(parent), 0700); /* if these fail, the write does, too */
        (void) mkdir(folder, 0700);
        return text_write_private(path, text);
}

static int save(VgPin *p, bool with_cluster, struct storaged_error *err)
{
        int r = with_cluster ? write_in(p, VG_RECORDS_CLUSTER, false) : 0;
        int r_local = write_in(p, VG_RECORDS_LOCAL, true);

        if (r >= 0)
                r = r_local;
        p->is_saved = r >= 0;
        if (r < 0)
                return error_set(err, r,
                                 "storage \"%s\": " MSG(CANNOT_WRITE_RECORD_VG,
                                                        "cannot write the record of its volume group: %s"),
                                 p->storage, strerror(-r));
        return 0;
}

int pin_save(VgPin *p, struct storaged_error *err)
{
        static const char *const dirs[] = { VG_RECORDS_LOCAL, VG_RECORDS_CLUSTER };

        /* The new record must be dated after the saved ones, even if this node's clock is behind. */
        for (size_t i = 0; i < (p->is_shared ? 2 : 1); i++) {
                AUTO(vg_record_deinit) VgRecord old = { 0 };

                (void) read_in(p, dirs[i], p->record.name, &old);
                if (old.chosen_usec >= p->record.chosen_usec)
                        p->record.chosen_usec = old.chosen_usec + 1;
        }
        return save(p, p->is_shared, err);
}

/*
 * Saves the changed record of the volume group, unless another node has saved a different one since `before` was read.
 */
static void save_change(VgPin *p, const VgRecord *before)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(vg_record_deinit) VgRecord shared = { 0 };
        bool is_current;

        if (p->is_shared)
                (void) read_in(p, VG_RECORDS_CLUSTER, p->record.name, &shared); /* a damaged record is replaced */
        is_current = vg_record_equal(&shared, &p->record);
        if (vg_record_exists(&shared) && !is_current && !vg_record_equal(&shared, before))
                return;
        if (save(p, p->is_shared && !is_current, &err) < 0)
                p->host->log(p->host->handle, STORAGED_LOG_WARNING, "%s", err.text);
}

static uint64_t get_wall_usec(void)
{
        struct timespec now = { 0 };

        (void) clock_gettime(CLOCK_REALTIME, &now);
        return (uint64_t) now.tv_sec * 1000000 + (uint64_t) now.tv_nsec / 1000;
}

void pin_follow(VgPin *p, VgRecord *now)
{
        AUTO(vg_record_deinit) VgRecord before = p->record;

        for (VgRecordPv *pv = now->pvs; pv < now->pvs + now->n_pvs; pv++) {
                const VgRecordPv *known = vg_record_find(&before, pv->uuid);

                if (known) /* keep the recorded WWID: nodes may spell it differently, or lack it */
                        memcpy(pv->lun, known->lun, sizeof(pv->lun));
                p->is_saved &= known && str_eq(known->device, pv->device);
        }
        now->chosen_usec = vg_record_exists(&before) ? before.chosen_usec : get_wall_usec();
        if (vg_record_equal(&before, now))
                now->seqno = before.seqno;
        else
                p->is_saved = false;
        p->record = *now;
        *now = (VgRecord) { 0 };
        if (p->may_save && !p->is_saved)
                save_change(p, &before);
}
