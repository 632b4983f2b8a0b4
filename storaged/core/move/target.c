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
#include "wire/volname.h"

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

static const char *last_part(const char *volid)
{
        const char *slash = strrchr(volid, '/');

        return (slash ? slash : strchr(volid, ':')) + 1;
}

/* "disk-0" of s:100/vm-100-disk-0.raw; "" if the name has another form. */
static void get_label(const char *volid, char ret[static 64])
{
        if (sscanf(last_part(volid), "%*[a-z]-%*[0-9]-%63[A-Za-z0-9_-]", ret) != 1)
                ret[0] = '\0';
}

/* Journals the volume id with this label as disk[key]. */
static int note_name(Job *j, Move *m, json_object *disk, const char *key, const char *prefix, const char *label,
                     struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, json_get_string(disk, "storage"), err);
        const char *format = json_get_string(disk, "format");
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (!s)
                return err->code;
        strbuf_addf(&b, "%s:", s->id);
        if (s->type->naming == STORAGED_NAMING_FILE)
                strbuf_addf(&b, "%u/", get_vmid(disk));
        strbuf_addf(&b, "%s-%u-%s",
                    prefix                     ? prefix
                    : str_eq(format, "subvol") ? "subvol"
                                               : "vm",
                    get_vmid(disk), label);
        if (s->type->naming == STORAGED_NAMING_FILE || !str_eq(format, "raw"))
                strbuf_addf(&b, ".%s", format);
        if (strbuf_error(&b) < 0 || json_add_string(disk, key, b.data) < 0)
                return move_check_memory(-ENOMEM, err);
        return move_save(j, m, NULL, err);
}

int target_announce(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        char label[32];

        (void) snprintf(label, sizeof(label), "move-%s", json_get_string(disk, "id"));
        return note_name(j, m, disk, "temporary", NULL, label, err);
}

static bool is_taken(json_object *rows, const char *label)
{
        char other[64];

        for (size_t i = 0; i < json_count_rows(rows); i++) {
                get_label(json_get_string(json_get_row(rows, i), "volid"), other);
                if (str_eq(label, other))
                        return true;
        }
        return false;
}

static int try_rename(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        char label[64];
        int r = move_call(j, VOLUME_LIST, json_get_string(disk, "storage"), with_vmid(json_object_new_object(), disk),
                          &rows, err);

        if (r < 0)
                return r;
        get_label(json_get_string(disk, "from"), label);
        if (str_eq(label, "cloudinit") && is_taken(rows, label)) /* Proxmox VE recognizes it by its name */
                return error_set(err, -EBUSY, "storage '%s' has a cloud-init drive of guest %u already: free it first",
                                 json_get_string(disk, "storage"), get_vmid(disk));
        for (unsigned n = 0; !label[0] || is_taken(rows, label); n++)
                (void) snprintf(label, sizeof(label), "disk-%u", n);
        r = note_name(j, m, disk, "to", NULL, label, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.naming"), err);
        return r < 0 ? r
                     : move_call(j, VOLUME_RENAME, json_get_string(disk, "temporary"),
                                 with_vmid(TEXTS("name", last_part(json_get_string(disk, "to"))), disk), NULL, err);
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
        args = TEXTS("filename", last_part(json_get_string(disk, "temporary")), "format",
                     json_get_string(disk, "format"));
        r = move_call(j, VOLUME_ALLOC, json_get_string(disk, "storage"), with_size(with_vmid(args, disk), disk), NULL,
                      err);
        return r < 0 ? r : target_name(j, m, disk, err);
}

static int clone_base(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO_JSON *volid = NULL, *row = NULL;
        int r = move_call(j, VOLUME_CLONE, json_get_string(json_get(disk, "source"), "base"),
                          with_vmid(json_object_new_object(), disk), &volid, err);

        if (r >= 0)
                r = target_adopt(j, m, disk, json_object_get_string(volid), err);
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
        char label[64];
        int r;

        if (!s || !type_has_op(s->type, SCHEMA_OP_TEMPLATE))
                return s ? 0 : err->code;
        get_label(json_get_string(disk, "to"), label);
        r = move_do(j, VOLUME_DEACTIVATE, json_get_string(disk, "to"), err);
        if (r >= 0)
                r = move_check_memory(json_add_string(disk, "temporary", json_get_string(disk, "to")), err);
        if (r < 0)
                return r;
        json_object_object_del(disk, "is_marked");
        r = note_name(j, m, disk, "to", "base", label, err);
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
