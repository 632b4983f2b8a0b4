/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of a shared storage is in the cluster directory. Each node has a copy, which adds its names for the
 * devices, and which counts while the cluster's can't be read. Other storages have only that copy: a group such as
 * `pve` is a different one on each node. The daemon removes the files with the storage (core/san/vg-records.c).
 */
#include "common-lvm/pin.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common/text.h"

static char *locate(const VgPin *p, const char *dir, const char *storage)
{
        char *path = NULL;

        (void) str_printf(&path, "%s%s/%s%s", p->host->root, dir, storage, *storage ? VG_RECORD_SUFFIX : "");
        return path;
}

/* *ret stays empty without a record, or with that of an earlier storage on another group. */
static int read_record(const char *path, const char *vg, VgRecord *ret)
{
        AUTO(freep) char *text = NULL;
        int r = path ? text_read(path, VG_RECORD_BYTES_MAX, &text) : -ENOMEM;

        if (r >= 0 && text)
                r = vg_record_parse(text, strlen(text), ret);
        if (r >= 0 && !str_eq(ret->name, vg))
                vg_record_deinit(ret);
        return r;
}

static int read_in(const VgPin *p, const char *dir, const char *vg, VgRecord *ret)
{
        AUTO(freep) char *path = locate(p, dir, p->storage);

        return read_record(path, vg, ret);
}

static void read_any(const VgPin *p, const char *vg, VgRecord *ret)
{
        AUTO(freep) char *dir = locate(p, VG_RECORDS_LOCAL, "");
        struct dirent **names = NULL;
        int n = dir ? scandir(dir, &names, NULL, alphasort) : 0;

        for (int i = 0; i < n; i++) {
                AUTO(freep) char *path = NULL;

                if (!vg_record_exists(ret) && str_ends_with(names[i]->d_name, VG_RECORD_SUFFIX) &&
                    str_printf(&path, "%s%s", dir, names[i]->d_name) >= 0)
                        (void) read_record(path, vg, ret); /* its storage reports a damaged one */
                free(names[i]);
        }
        free(names);
}

static int read_both(const VgPin *p, const char *vg, VgRecord *ret, bool *ret_is_saved)
{
        AUTO(vg_record_deinit) VgRecord shared = { 0 };
        int r = read_in(p, VG_RECORDS_LOCAL, vg, ret);
        int r_shared = p->is_shared ? read_in(p, VG_RECORDS_CLUSTER, vg, &shared) : 0;

        *ret_is_saved = p->is_shared ? vg_record_equal(&shared, ret) : true;
        if (!vg_record_exists(&shared))
                return r < 0 ? r : vg_record_exists(ret) ? 0 : r_shared;
        if (!*ret_is_saved) {
                vg_record_deinit(ret);
                *ret = shared;
                shared = (VgRecord) { 0 };
        }
        return 0;
}

int pin_load(VgPin *p, const char *vg, struct storaged_error *err)
{
        AUTO(vg_record_deinit) VgRecord found = { 0 };
        bool is_saved = true;
        int r = 0;

        if (p->host && p->storage)
                r = read_both(p, vg, &found, &is_saved);
        else if (p->host)
                read_any(p, vg, &found);
        if (r == -EBADMSG)
                return error_set(err, r,
                                 "storage \"%s\": the record of its volume group is damaged; check the group's LUNs "
                                 "with `pvesm lun list`, then run `pvesm vg accept %s`",
                                 p->storage, vg);
        if (r < 0)
                return error_set(err, r, "storage \"%s\": cannot read the record of its volume group: %s", p->storage,
                                 strerror(-r));
        if (!vg_record_exists(&found))
                return 0;
        if (vg_record_equal(&found, &p->record)) {
                p->is_saved &= is_saved;
                return 0;
        }
        vg_record_deinit(&p->record);
        p->record = found;
        found = (VgRecord) { 0 };
        p->is_saved = is_saved;
        return 1;
}

/* Creates two levels only: nothing must be written into the mount point of a cluster directory that is not mounted. */
static int write_in(const VgPin *p, const char *dir, bool with_devices)
{
        AUTO(freep) char *path = locate(p, dir, p->storage);
        AUTO(freep) char *folder = locate(p, dir, "");
        AUTO(freep) char *text = vg_record_format(&p->record, with_devices);
        AUTO(freep) char *parent = folder ? strdup(folder) : NULL;

        if (!path || !parent || !text)
                return -ENOMEM;
        (void) mkdir(dirname(parent), 0700); /* if these fail, the write does, too */
        (void) mkdir(folder, 0700);
        return text_write_private(path, text);
}

static int save(VgPin *p, bool with_cluster, struct storaged_error *err)
{
        int r = with_cluster ? write_in(p, VG_RECORDS_CLUSTER, false) : 0;
        int r_local = write_in(p, VG_RECORDS_LOCAL, true);

        r = r < 0 ? r : r_local;
        p->is_saved = r >= 0;
        return r < 0 ? error_set(err, r, "storage \"%s\": cannot write the record of its volume group: %s", p->storage,
                                 strerror(-r))
                     : 0;
}

int pin_save(VgPin *p, struct storaged_error *err)
{
        return save(p, p->is_shared, err);
}

/* Doesn't overwrite what another node has recorded since `before` was read. */
static void save_change(VgPin *p, const VgRecord *before)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(vg_record_deinit) VgRecord shared = { 0 };
        bool is_current;

        if (p->is_shared)
                (void) read_in(p, VG_RECORDS_CLUSTER, p->record.name, &shared); /* a damaged one is replaced */
        is_current = vg_record_equal(&shared, &p->record);
        if (vg_record_exists(&shared) && !is_current && !vg_record_equal(&shared, before))
                return;
        if (save(p, p->is_shared && !is_current, &err) < 0)
                p->host->log(p->host->handle, STORAGED_LOG_WARNING, "%s", err.text);
}

void pin_follow(VgPin *p, VgRecord *now)
{
        AUTO(vg_record_deinit) VgRecord before = p->record;

        for (VgRecordPv *pv = now->pvs; pv < now->pvs + now->n_pvs; pv++) {
                const VgRecordPv *known = vg_record_find(&before, pv->uuid);

                if (known) /* another node may know it by another spelling, or by none */
                        memcpy(pv->lun, known->lun, sizeof(pv->lun));
                p->is_saved &= known && str_eq(known->device, pv->device);
        }
        if (vg_record_equal(&before, now))
                now->seqno = before.seqno;
        else
                p->is_saved = false;
        p->record = *now;
        *now = (VgRecord) { 0 };
        if (p->may_save && !p->is_saved)
                save_change(p, &before);
}
