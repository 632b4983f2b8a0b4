/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and removes the target. Recovery must never delete a volume that somebody else has created under the name
 * that we wanted. So a disk is created under a unique name, "temporary", and then renamed to "to"; each name is in the
 * journal before it is used. While the first exists, the second is not ours. From "is_marked" on, the mark is the
 * proof.
 */
#include "core/move/parts.h"

#include "base/fault.h"
#include "core/config/config.h"
#include "core/move/name.h"
#include "wire/guest.h"

#define NAME_ATTEMPTS 8

static uint32_t get_vmid(json_object *disk)
{
        return (uint32_t) json_get_uint(json_get(json_get(disk, "source"), "name"), "vmid",
                                        json_get_uint(json_get(disk, "use"), "vmid", 0));
}

static json_object *with_vmid(json_object *args, json_object *disk)
{
        return move_with(args, "vmid", json_object_new_int64(get_vmid(disk)));
}

static int describe_name(const Job *j, json_object *disk, NameSpec *ret, struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, json_get_string(disk, "storage"), err);

        if (!s)
                return err->code;
        *ret = (NameSpec) { .from = json_get_string(disk, "from"),
                            .format = json_get_string(disk, "format"),
                            .naming = s->type->naming,
                            .vmid = get_vmid(disk),
                            .is_template = source_is_template(json_get(disk, "source")) };
        return 0;
}

/* Journals the id of the volume `name` as disk[key]. It begins like `sibling`: with the directory, or the template. */
static int note_name(Job *j, Move *m, json_object *disk, const char *key, const char *sibling, const char *name,
                     struct storaged_error *err)
{
        AUTO(freep) char *volid = NULL;

        if (str_printf(&volid, "%.*s%s", (int) (volid_get_file_name(sibling) - sibling), sibling, name) < 0 ||
            json_add_string(disk, key, volid) < 0)
                return move_check_memory(-ENOMEM, err);
        return move_save(j, m, NULL, err);
}

/* `clone` is the id of the linked clone that is to get the name, or NULL. */
static int announce(Job *j, Move *m, json_object *disk, const char *clone, struct storaged_error *err)
{
        char label[32], name[DISK_NAME_SIZE], folder[STORAGE_ID_MAX + 16];
        const char *storage = json_get_string(disk, "storage");
        NameSpec spec = { 0 };
        int r = describe_name(j, disk, &spec, err);

        if (r < 0)
                return r;
        (void) snprintf(label, sizeof(label), "move-%s", json_get_string(disk, "id"));
        name_make(&spec, label, name);
        if (spec.naming == STORAGED_NAMING_FILE)
                (void) snprintf(folder, sizeof(folder), "%s:%u/", storage, spec.vmid);
        else
                (void) snprintf(folder, sizeof(folder), "%s:", storage);
        return note_name(j, m, disk, "temporary", clone ?: folder, name, err);
}

int target_announce(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        return announce(j, m, disk, NULL, err);
}

/* Adds the other volumes that the disk's guest has on that storage. */
static int list_siblings(Job *j, json_object *disk, const char *storage, StrList *volids, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r = move_call(j, VOLUME_LIST, storage, with_vmid(json_object_new_object(), disk), &rows, err);

        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                const char *volid = json_get_string(json_get_row(rows, i), "volid");

                if (!volid_is_same(volid, json_get_string(disk, "from")))
                        r = move_check_memory(strlist_adds(volids, volid), err);
        }
        return r;
}

/* The rest of the source storage may follow, as in a drain; the other volumes of this request will. */
static int list_awaited(Job *j, const Move *m, json_object *disk, StrList *volids, struct storaged_error *err)
{
        int r = list_siblings(j, disk, json_get_string(json_get(json_get(disk, "source"), "name"), "storage"), volids,
                              err);

        for (const char *const *volid = m->spec->volumes; r >= 0 && *volid; volid++)
                if (!volid_is_same(*volid, json_get_string(disk, "from")))
                        r = move_check_memory(strlist_adds(volids, *volid), err);
        return r;
}

static int rename_to(Job *j, json_object *disk, const char *volid, const char *key, struct storaged_error *err)
{
        return move_call(j, VOLUME_RENAME, volid,
                         with_vmid(TEXTS("name", volid_get_file_name(json_get_string(disk, key))), disk), NULL, err);
}

static int try_rename(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList taken = STRLIST_INIT, awaited = STRLIST_INIT;
        const char *storage = json_get_string(disk, "storage"), *temporary = json_get_string(disk, "temporary");
        char name[DISK_NAME_SIZE];
        NameSpec spec = { 0 };
        int r = list_awaited(j, m, disk, &awaited, err);

        if (r >= 0)
                r = list_siblings(j, disk, storage, &taken, err);
        if (r >= 0)
                r = describe_name(j, disk, &spec, err);
        if (r < 0)
                return r;
        spec.taken = &taken;
        spec.awaited = &awaited;
        if (name_choose(&spec, name) < 0)
                return error_set(err, -EBUSY, "storage '%s' has a cloud-init drive of guest %u already: free it first",
                                 storage, spec.vmid);
        r = note_name(j, m, disk, "to", temporary, name, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.naming"), err);
        return r < 0 ? r : rename_to(j, disk, temporary, "to", err);
}

static int mark_target(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r = move_check_fault(fault_point("move.named"), err);

        if (r >= 0)
                r = marks_set(j, m, disk, "to", "incomplete", err);
        if (r >= 0)
                r = move_note_path(j, json_get_string(disk, "to"), disk, "to_path", err);
        if (r >= 0)
                r = move_check_memory(json_add_bool01(disk, "is_marked", true), err);
        if (r < 0)
                return r;
        json_object_object_del(disk, "temporary");
        return move_save(j, m, NULL, err);
}

int target_name(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r = move_check_fault(fault_point("move.allocated"), err);

        if (r < 0)
                return r;
        r = -EEXIST;
        for (unsigned i = 0; r == -EEXIST && i < NAME_ATTEMPTS; i++)
                r = try_rename(j, m, disk, err);
        return r < 0 ? r : mark_target(j, m, disk, err);
}

int target_adopt(Job *j, Move *m, json_object *disk, const char *volid, struct storaged_error *err)
{
        int r = move_check_memory(json_add_string(disk, "to", volid), err);

        if (r >= 0)
                r = move_save(j, m, NULL, err);
        return r < 0 ? r : mark_target(j, m, disk, err);
}

static json_object *with_size(json_object *args, json_object *disk)
{
        return move_with(args, "size", json_object_new_uint64((json_get_uint(disk, "size", 0) + 1023) / 1024 * 1024));
}

static int allocate(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r = target_announce(j, m, disk, err);
        json_object *args;

        if (r < 0)
                return r;
        args = TEXTS("filename", volid_get_file_name(json_get_string(disk, "temporary")), "format",
                     json_get_string(disk, "format"));
        r = move_call(j, VOLUME_ALLOC, json_get_string(disk, "storage"), with_size(with_vmid(args, disk), disk), NULL,
                      err);
        return r < 0 ? r : target_name(j, m, disk, err);
}

/* A clone comes with the first free disk number, which may be that of another disk. */
static int name_clone(Job *j, Move *m, json_object *disk, const char *volid, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = announce(j, m, disk, volid, err);

        if (r >= 0)
                r = rename_to(j, disk, volid, "temporary", err);
        if (r >= 0)
                return target_name(j, m, disk, err);
        job_undo(j);
        if (move_do(j, VOLUME_STAT, json_get_string(disk, "temporary") ?: "", &why) < 0) /* so that it is removed */
                (void) target_adopt(j, m, disk, volid, &why);
        return r;
}

static int clone_base(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO_JSON *volid = NULL, *row = NULL;
        int r = move_call(j, VOLUME_CLONE, json_get_string(json_get(disk, "source"), "base"),
                          with_vmid(json_object_new_object(), disk), &volid, err);

        if (r >= 0)
                r = name_clone(j, m, disk, json_object_get_string(volid), err);
        if (r >= 0)
                r = move_call(j, VOLUME_STAT, json_get_string(disk, "to"), json_object_new_object(), &row, err);
        if (r < 0 || json_get_uint(row, "size", 0) >= json_get_uint(disk, "size", 0))
                return r;
        return move_call(j, VOLUME_RESIZE, json_get_string(disk, "to"), with_size(json_object_new_object(), disk), NULL,
                         err);
}

int target_create(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO_JSON *row = NULL;
        int r = (str_eq(json_get_string(disk, "linked"), "kept") ? clone_base : allocate)(j, m, disk, err);

        if (r >= 0)
                r = move_do(j, VOLUME_ACTIVATE, json_get_string(disk, "to"), err);
        if (r >= 0)
                r = move_call(j, VOLUME_STAT, json_get_string(disk, "to"), json_object_new_object(), &row, err);
        if (r >= 0)
                r = move_check_memory(json_add_uint(disk, "to_size", json_get_uint(row, "size", 0)), err);
        return r < 0 ? r : move_check_fault(fault_point("move.activated"), err);
}

int target_make_template(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, json_get_string(disk, "to"), err);
        const char *own = volid_get_file_name(json_get_string(disk, "to"));
        char name[DISK_NAME_SIZE];
        int r;

        if (!s || !type_has_op(s->type, SCHEMA_OP_TEMPLATE))
                return s ? 0 : err->code;
        (void) snprintf(name, sizeof(name), "base%s", own + strcspn(own, "-"));
        r = move_do(j, VOLUME_DEACTIVATE, json_get_string(disk, "to"), err);
        if (r >= 0)
                r = move_check_memory(json_add_string(disk, "temporary", json_get_string(disk, "to")), err);
        if (r < 0)
                return r;
        json_object_object_del(disk, "is_marked");
        r = note_name(j, m, disk, "to", json_get_string(disk, "temporary"), name, err);
        if (r >= 0)
                r = move_do(j, VOLUME_TEMPLATE, json_get_string(disk, "temporary"), err);
        return r < 0 ? r : mark_target(j, m, disk, err);
}

static int remove_volume(Job *j, const char *volid, struct storaged_error *err)
{
        int r = move_do(j, VOLUME_DEACTIVATE, volid, err);

        if (r >= 0 || r == -ENOENT)
                r = move_do(j, VOLUME_FREE, volid, err);
        if (r >= 0)
                job_log(j, "removed the unfinished copy '%s'", volid);
        return r == -ENOENT ? 0 : r;
}

/* Turns the proof by name into one by mark, which ends with the volume: then the removal can be repeated safely. */
static int claim(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const char *temporary = json_get_string(disk, "temporary");
        int r = temporary ? move_do(j, VOLUME_STAT, temporary, err) : -ENOENT;

        if (r >= 0)
                return target_adopt(j, m, disk, temporary, err);
        if (r != -ENOENT)
                return r;
        return json_get(disk, "to") ? mark_target(j, m, disk, err) : 0;
}

int target_remove(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r;

        if (!json_get(disk, "to") && !json_get(disk, "temporary"))
                return 0;
        if (!move_find_storage(j, json_get_string(disk, "storage"), err))
                return err->code == -ENOENT && !job_get_core(j)->is_config_unknown ? 0 : err->code;
        r = json_get(disk, "is_marked") ? 0 : claim(j, m, disk, err);
        if (r >= 0 && json_get(disk, "to"))
                r = marks_is_ours(j, m, json_get_string(disk, "to"), err);
        if (r <= 0)
                return r;
        r = remove_volume(j, json_get_string(disk, "to"), err);
        return r < 0 ? r : marks_set(j, m, disk, "to", NULL, err);
}
