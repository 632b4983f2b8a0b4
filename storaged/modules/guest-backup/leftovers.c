/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/leftovers.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/volume/volume.h"
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/record-kinds.h"
#include "modules/guest/domain/domain.h"
#include "wire/guest.h"
#include "wire/json-literal.h"

#define AWAIT_USEC (90 * USEC_PER_SEC) /* longer than the pause between two attempts to settle a record */

void leftovers_deinit(Leftovers *l)
{
        json_object_put(l->record);
}

/* --- recording the work */

static int write_record(Job *j, const RecordKind *kind, json_object *record, Leftovers *ret, struct storaged_error *err)
{
        *ret = (Leftovers) { .kind = kind, .record = record };
        stream_make_token(ret->id);
        JSON_SET(record, J_STRING("upid", job_get_upid(j)));
        return job_record_write(j, kind, ret->id, record, NULL, err);
}

int job_leftovers_of_backup(Job *j, const char *guest, const char *volid, Leftovers *ret, struct storaged_error *err)
{
        return write_record(j, &guest_backup_record_kind,
                            JSON_OBJECT(J_STRING("guest", guest), J_STRING("volume", volid)), ret, err);
}

static json_object *describe_new_guest(const char *guest, const char *uuid, const StrList *volids)
{
        json_object *volumes = json_array();

        VEC_EACH (volid, volids)
                json_array_append(volumes, json_string(*volid));
        return JSON_OBJECT(J_STRING("guest", guest), J_STRING("uuid", uuid), J_VALUE("volumes", volumes));
}

int job_leftovers_of_restore(Job *j, const char *guest, const char *uuid, const StrList *volids, Leftovers *ret,
                             struct storaged_error *err)
{
        return write_record(j, &guest_restore_record_kind, describe_new_guest(guest, uuid, volids), ret, err);
}

int job_leftovers_of_clone(Job *j, const char *guest, const char *uuid, const StrList *volids, uint32_t link_vmid,
                           Leftovers *ret, struct storaged_error *err)
{
        json_object *record = describe_new_guest(guest, uuid, volids);

        JSON_SET(record, J_BOOL01("clone", true), J_IF(link_vmid > 0, J_UINT("link-vmid", link_vmid)));
        return write_record(j, &guest_restore_record_kind, record, ret, err);
}

static int has_record(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };

        TRY(job_record_list(j, &guest_backup_record_kind, &records, err));
        VEC_EACH (record, &records)
                if (str_eq(json_get_string(record->data, "volume"), volid))
                        return 1;
        return 0;
}

int job_leftovers_await(Job *j, const char *volid, struct storaged_error *err)
{
        const uint64_t deadline = now_usec() + AWAIT_USEC;

        while (TRY(has_record(j, volid, err))) {
                if (now_usec() > deadline)
                        return error_set(err, -EBUSY,
                                         MSG(BACKUP_HAS_UNFINISHED_WORK,
                                             "earlier work on '%s' is unfinished: see `pvesm work list`"),
                                         volid);
                TRY(job_sleep(j, 200 * USEC_PER_MSEC, err));
        }
        return 0;
}

int job_leftovers_keep(Job *j, Leftovers *l, struct storaged_error *err)
{
        return job_record_remove(j, l->kind, l->id, NULL, err);
}

/* --- removing what it has left */

/* Returns whether the volume's storage is no longer defined. Nothing can then be removed from it. */
static bool is_storage_removed(const Core *c, const char *volid)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));

        return !c->is_config_unknown && !config_find(c->config, storage);
}

static int settle_backup(Job *j, json_object *record, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_discard", json_get_string(record, "volume") };

        if (is_storage_removed(job_get_core(j), call.volid))
                return 0;
        TRY(job_backup_call(j, &call, err));
        if (json_get(call.answer, "warning"))
                job_log(j, "warning: %s", json_get_string(call.answer, "warning"));
        return 0;
}

/* Returns 1 if the restore has defined its guest, 0 if it has not, or an error if libvirt does not tell. */
static int has_defined_guest(Job *j, json_object *record, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain domain = { 0 };
        const char *uuid = json_get_string(record, "uuid");
        int r = uuid ? job_domain_read(j, json_get_string(record, "guest"), &domain, err) : -ESRCH;

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        /* Another restore may have defined the same guest since, on other volumes. */
        JSON_EACH (volid, json_get(record, "volumes"))
                if (strstr(domain.native_xml ?: "", volid_get_file_name(json_object_get_string(volid))))
                        return 1;
        return 0;
}

static int remove_volume(Job *j, const char *volid, struct storaged_error *err)
{
        int r;

        if (is_storage_removed(job_get_core(j), volid))
                return 0;
        r = job_volume_by_id(j, (VolumeCall) { VOLUME_FREE }, volid, JSON_OBJECT(J_BOOLEAN("if-unused", true)), NULL,
                             err);
        if (r >= 0)
                job_log(j, "removed the unfinished volume '%s'", volid);
        return r == -ENOENT ? 0 : r;
}

/* Removes a linked clone that still has the temporary VMID, instead of the name `volid`. */
static int remove_unnamed_link(Job *j, const char *volid, uint64_t vmid, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        AUTO_JSON *rows = NULL;

        if (vmid == 0 || is_storage_removed(job_get_core(j), volid))
                return 0;
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_LIST }, storage, JSON_OBJECT(J_UINT("vmid", vmid)), &rows, err));
        JSON_EACH (row, rows)
                TRY(remove_volume(j, json_get_string(row, "volid"), err));
        return 0;
}

static int settle_restore(Job *j, json_object *record, struct storaged_error *err)
{
        if (TRY(has_defined_guest(j, record, err)))
                return 0;
        JSON_EACH (volid, json_get(record, "volumes")) {
                TRY(remove_unnamed_link(j, json_object_get_string(volid), json_get_uint(record, "link-vmid", 0), err));
                TRY(remove_volume(j, json_object_get_string(volid), err));
        }
        return 0;
}

static int settle(Job *j, const RecordKind *kind, const char *id, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        TRY(job_record_read(j, kind, id, &record, err));
        if (!record)
                return 0;
        TRY(kind == &guest_backup_record_kind ? settle_backup(j, record, err) : settle_restore(j, record, err));
        return job_record_remove(j, kind, id, NULL, err);
}

static void settle_later(Core *c, const RecordKind *kind, const char *id)
{
        const BackgroundTask *task = kind == &guest_backup_record_kind ? &backup_leftovers_background_task
                                                                       : &restore_leftovers_background_task;

        (void) background_task_add(c, task, id, xstrdup(id)); /* if storaged is ending, its next start does that */
}

void job_leftovers_settle(Job *j, Leftovers *l, int result)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        /* The storage may hang, and the task should not wait for it a second time. */
        const bool may_hang = result == -ETIMEDOUT || result == -ECANCELED;

        job_undo(j);
        if (may_hang) {
                settle_later(job_get_core(j), l->kind, l->id);
        } else if (settle(j, l->kind, l->id, &why) < 0) {
                settle_later(job_get_core(j), l->kind, l->id);
                job_log(j, "warning: what is left will be removed later: %s", why.text);
        }
}

/* --- the background tasks, with an instance for each record */

static void settle_all_later(Core *c, const RecordKind *kind)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        (void) record_list_names(&c->paths, kind, &ids, NULL); /* `pvesm work list` reports a failure */
        VEC_EACH (id, &ids)
                settle_later(c, kind, *id);
}

static void find_backups(Core *c, const BackgroundEvent *e)
{
        (void) e;
        settle_all_later(c, &guest_backup_record_kind);
}

static void find_restores(Core *c, const BackgroundEvent *e)
{
        (void) e;
        settle_all_later(c, &guest_restore_record_kind);
}

static int run_for_backup(Job *j, void *id, struct storaged_error *err)
{
        return id ? settle(j, &guest_backup_record_kind, id, err) : 0;
}

static int run_for_restore(Job *j, void *id, struct storaged_error *err)
{
        return id ? settle(j, &guest_restore_record_kind, id, err) : 0;
}

const BackgroundTask backup_leftovers_background_task = {
        .name = "discard-backup",
        .wake_on = WAKE_ON_START,
        .on_event = find_backups,
        .run = run_for_backup,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't remove the files of the unfinished backup %s",
};

const BackgroundTask restore_leftovers_background_task = {
        .name = "discard-restore",
        .wake_on = WAKE_ON_START,
        .on_event = find_restores,
        .run = run_for_restore,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't remove the volumes of the unfinished restore or clone %s",
};
