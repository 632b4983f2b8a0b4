/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/record-kinds.h"

#include "core/job/record-table.h"

static bool is_volid(json_object *value)
{
        return json_object_is_type(value, json_type_string) && strchr(json_object_get_string(value), ':');
}

static bool is_backup(json_object *record)
{
        return is_volid(json_get(record, "volume"));
}

static bool is_restore(json_object *record)
{
        JSON_EACH (volid, json_get(record, "volumes"))
                if (!is_volid(volid))
                        return false;
        return true;
}

static int describe_work(json_object *record, Work w, WorkList *list)
{
        if (json_get_bool(record, "clone", false))
                w.kind = (char *) "guest-clone";
        w.object = WORK_TEXT(record, "guest");
        w.upid = WORK_TEXT(record, "upid");
        return work_list_add(list, &w);
}

const RecordKind guest_backup_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "guest-backups/*.json",
        ABOUT("0.6.0", "Says that a guest's backup may have unpublished files. Written before the first of them."),
        .decision = "0155",
        FATE(KEPT, KEPT),
        .version = 1,
        .required = KEYS("guest", "volume", "upid"),
        .is_valid = is_backup,
        .remedy = "delete it, and the *.partial and *.claim files of that backup",
        WORK("guest-backup", describe_work, 54),
        SETTLED(ON_RETURN, "The node removes the files, unless the manifest was published."),
};

const RecordKind guest_restore_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "guest-restores/*.json",
        ABOUT("0.6.0",
              "The volumes of a guest that is being restored or cloned. Written before the first of them is created."),
        .decision = "0155",
        FATE(KEPT, KEPT),
        .version = 1,
        .required = KEYS("guest", "upid"),
        .is_valid = is_restore,
        .remedy = "delete it, and free the volumes of that restore or clone unless a guest has them",
        WORK("guest-restore", describe_work, 56),
        SETTLED(ON_RETURN, "The node frees the volumes, unless the guest was defined."),
};

static const RecordKind excluded_disks_record_kind = {
        .path = OURS "excluded-disks.json",
        ABOUT("0.7.0", "Which disk each exclusion of a backup job has meant at first. Written under the lock "
                       "`storaged-excluded-disks`."),
        .decision = "0055",
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind *const guest_backup_record_kinds[] = { &excluded_disks_record_kind, &guest_backup_record_kind,
                                                        &guest_restore_record_kind, NULL };
