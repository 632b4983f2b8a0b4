/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/group.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "core/storage/action.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"

/* --- reading and removing the records of which volume group a storage uses */

int group_check_lun_is_free(const Core *c, const char *volid, struct storaged_error *err)
{
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                AUTO(vg_record_deinit) VgRecord record = { 0 };
                bool is_taken = str_eq(storage_config_get(s, "base"), volid);

                if (storage_get_volume_group(s))
                        group_read_record(c, s, &record);
                for (size_t k = 0; k < record.n_pvs; k++)
                        is_taken |= wwid_is_same(record.pvs[k].lun, wwid_in_volid(volid));
                if (is_taken)
                        return error_set(
                                err, -EBUSY,
                                MSG(VOLUME_HOLDS_DISKS_STORAGE,
                                    "volume '%s' holds the disks of storage '%s': give the guest one of those instead"),
                                volid, s->id);
        }
        return 0;
}

static bool read_in(const Core *c, const RecordKind *kind, const StorageConfig *s, VgRecord *ret)
{
        AUTO(freep) char *path = NULL;
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        if (record_path(&c->paths, kind, s->id, &path) < 0 ||
            fs_glance_file(path, VG_RECORD_BYTES_MAX, &text, &len) < 0 || vg_record_parse(text, len, ret) < 0)
                return false;
        if (!str_eq(ret->name, storage_get_volume_group(s)))
                vg_record_deinit(ret);
        return vg_record_exists(ret);
}

/*
 * Reads the record that identifies the storage's volume group, from this node's copy or from the cluster's. The node's
 * copy is cheaper to read, but is kept up to date only while the storage is in use here.
 */
void group_read_record(const Core *c, const StorageConfig *s, VgRecord *ret)
{
        bool is_cluster_first = s->is_shared && !storage_config_is_enabled_on(s, c->node);

        if (!read_in(c, is_cluster_first ? &vg_record_kind : &local_vg_record_kind, s, ret) && s->is_shared)
                (void) read_in(c, is_cluster_first ? &local_vg_record_kind : &vg_record_kind, s, ret);
}

static int remove_in(const Core *c, const RecordKind *kind, const char *storage)
{
        int r = record_exists(&c->paths, kind, storage);

        return r > 0 ? record_remove(&c->paths, kind, storage, FENCE_NONE, NULL) : r;
}

/* Keeps the record of a removed storage's group, to recognize a snapshot of its LUN if the storage is added again. */
static int keep_former(const Core *c, const char *storage)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };
        AUTO(freep) char *from = NULL;
        AUTO(freep) char *dir = NULL;
        AUTO(freep) char *to = NULL;
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        if (record_path(&c->paths, &local_vg_record_kind, storage, &from) < 0 ||
            fs_read_file(from, VG_RECORD_BYTES_MAX, &text, &len) < 0)
                return 0;
        if (vg_record_parse(text, len, &record) < 0 || strchr(record.uuid, '/'))
                return 0;
        if (record_directory(&c->paths, &former_vg_record_kind, &dir) < 0 ||
            record_path(&c->paths, &former_vg_record_kind, record.uuid, &to) < 0)
                return -ENOMEM;
        (void) mkdir(dir, 0700); /* if this fails, rename() fails too and reports the error */
        return rename(from, to) < 0 ? -errno : 0;
}

static int remove_records(Core *c, void *storage, struct storaged_error *err)
{
        int r = keep_former(c, storage);

        if (r < 0)
                log_warning("storage '%s': can't keep the record of its volume group: %s", (const char *) storage,
                            fs_strerror(r));
        r = remove_in(c, &local_vg_record_kind, storage);
        if (r >= 0)
                r = remove_in(c, &vg_record_kind, storage);
        return r < 0 ? error_set(err, r,
                                 "storage '%s': " MSG(CANNOT_REMOVE_RECORD_VG,
                                                      "can't remove the record of its volume group: %s"),
                                 (const char *) storage, fs_strerror(r))
                     : 0;
}

void job_group_forget(Job *j, const char *storage)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (job_in_io_thread(j, remove_records, (void *) storage, &err) < 0)
                log_warning("%s", err.text);
}

static int forget_run(Job *j, void *storage, json_object **ret, struct storaged_error *err)
{
        (void) ret, (void) err;
        if (storage)
                job_group_forget(j, storage);
        return 0;
}

static void on_forgotten(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        /* Ignore the result, because a failed call is repeated after the next change of storage.cfg. */
        (void) userdata, (void) reply, (void) err;
}

static void on_config(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) e;
        if (c->is_passive || c->is_stopping || c->is_config_unknown)
                return;
        if (!c->storages || record_list_names(&c->paths, &local_vg_record_kind, &names, NULL) < 0)
                return;
        for (size_t i = 0; i < names.n; i++) {
                const char *id = names.items[i];

                if (!storage_get_volume_group(config_find(c->config, id)))
                        job_begin(
                                c,
                                &(JobSpec) { "forget", id, .run = forget_run, .data = xstrdup(id), .free_data = free },
                                on_forgotten, NULL);
        }
}

const BackgroundTask group_background_task = { .wake_on = WAKE_ON_CONFIG, .on_event = on_config };

/* --- locking a volume group that several storages use */

bool group_differs(const Core *c, const StorageConfig *a, const StorageConfig *b)
{
        AUTO(vg_record_deinit) VgRecord x = { 0 }, y = { 0 };

        if (!str_eq(storage_get_volume_group(a), storage_get_volume_group(b)))
                return true;
        group_read_record(c, a, &x);
        group_read_record(c, b, &y);
        return vg_record_exists(&x) && vg_record_exists(&y) && !str_eq(x.uuid, y.uuid);
}

/*
 * Tells whether the storage's volume group needs a cluster lock of its own. It does if a second storage uses the group,
 * either storage is shared, and the group has no lock manager.
 */
static bool needs_lock(const Core *c, const StorageConfig *s)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *other = c->config->storages[i];
                const bool is_either_shared = s->is_shared || other->is_shared;

                if (other != s && is_either_shared && !group_differs(c, s, other)) {
                        group_read_record(c, s, &record);
                        return !record.has_locks;
                }
        }
        return false;
}

/* Builds a lock's name, replacing invalid characters. Two objects may then share one lock, which is harmless. */
static int name_lock(const char *kind, const char *object, char **ret)
{
        *ret = xasprintf("storaged-%s-%.100s", kind, object);
        for (char *p = *ret; *p; p++)
                if (!isalnum((unsigned char) *p) && !strchr("._-", *p))
                        *p = '_';
        return 0;
}

int group_name_lock(const Core *c, const char *storage, const char *volname, char **ret)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(c->config, storage);
        AUTO(freep) char *volid = NULL;
        char wwid[WWID_SIZE];

        if (storage_get_volume_group(s))
                return needs_lock(c, s) ? name_lock("vg", storage_get_volume_group(s), ret) : 0;
        if (!*volname || !storage_has_whole_luns(s) || !s->is_shared)
                return 0;
        volid = xasprintf("%s:%s", storage, volname);
        return name_lock("lun", wwid_read(wwid_in_volid(volid), wwid, &ignored) == 0 ? wwid : wwid_in_volid(volid),
                         ret);
}

/* --- asking the nodes which volumes of a group are active */

int job_group_ask_active(Job *j, const char *vg, const char *const *nodes, Answers *ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        JobAction a = { VOLUME_GROUP_PLUGIN, "vg-active", .nodes = nodes, .is_question = true,
                        .args = { { "vgname", vg } } };
        int r = nodes && nodes[0] ? job_act(j, &a, ret, &why) : 0;

        if (r < 0 && ret->n == 0)
                return error_quote(err, r, &why, "%s", why.text);
        return job_check_stop(j, err);
}

bool group_is_open(const NodeAnswer *a, const char *lv)
{
        return json_get_uint(json_find_row(json_get(a->data, "active"), "lv", lv), "open", 0) > 0;
}
