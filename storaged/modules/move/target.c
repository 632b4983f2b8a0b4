/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and removes the target. Recovery must never delete a volume that somebody else has created under the name
 * that we wanted. So a disk is created under a unique name, `temporary`, and then renamed to `to`; each name is in the
 * journal before it is used. While the first exists, the second is not ours. From `is_marked` on, the mark is the
 * proof. A linked clone can't be given a name, so it begins under a random, unused VMID: `clone_vmid`.
 */
#include "modules/move/parts.h"

#include "base/fault.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "modules/guest/domain/definitions.h"
#include "modules/move/name.h"
#include "wire/backup-name.h"
#include "wire/guest.h"
#include "wire/image/image.h"

#define CLONE_VMID_FIRST 900000000
#define CLONE_VMIDS 99000000
#define NAME_ATTEMPTS 8
#define NAME_END_BYTES 64
#define LARGE_BYTES (UINT64_C(8) << 30) /* up to this size, the tables of a qcow2 image cost next to nothing */

static uint32_t get_vmid(const MoveDisk *d)
{
        return d->source.name.vmid ?: (uint32_t) d->source.use.guest.vmid;
}

static json_object *with_vmid(json_object *args, const MoveDisk *d)
{
        return move_with(args, "vmid", json_object_new_int64(get_vmid(d)));
}

static int describe_name(const Job *j, const MoveDisk *d, NameSpec *ret, struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, d->plan.storage, err);

        if (!s)
                return err->code;
        *ret = (NameSpec) { .from = path_is_local(d->from) ? "" : d->from,
                            .format = d->plan.format,
                            .naming = s->type->naming,
                            .vmid = get_vmid(d),
                            .is_template = d->source.name.is_template };
        return 0;
}

/* Journals the id of the volume `name` in *volid. It begins like `sibling`: with the directory, or the template. */
static int note_name(Job *j, Move *m, char **volid, const char *sibling, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        int r = move_check_memory(
                str_printf(&text, "%.*s%s", (int) (volid_get_file_name(sibling) - sibling), sibling, name), err);

        if (r >= 0)
                r = move_set_text(volid, text, err);
        return r < 0 ? r : move_save(j, m, err);
}

/* `clone` is the id of the linked clone that is to get the name, or NULL. */
static int announce(Job *j, Move *m, MoveDisk *d, const char *clone, struct storaged_error *err)
{
        char label[32], name[DISK_NAME_SIZE], folder[STORAGE_ID_MAX + 16];
        const char *storage = d->plan.storage;
        NameSpec spec = { 0 };
        int r = describe_name(j, d, &spec, err);

        if (r < 0)
                return r;
        (void) snprintf(label, sizeof(label), "move-%s", d->id);
        name_make(&spec, label, name);
        if (spec.naming == STORAGED_NAMING_FILE)
                (void) snprintf(folder, sizeof(folder), "%s:%u/", storage, spec.vmid);
        else
                (void) snprintf(folder, sizeof(folder), "%s:", storage);
        return note_name(j, m, &d->temporary, clone ?: folder, name, err);
}

/* A file that is no disk keeps its name, whose end tells its format. */
static int announce_file(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *end = volid_get_file_name(d->from);
        AUTO(freep) char *sibling = NULL;
        char name[DISK_NAME_SIZE];
        int r = move_check_memory(str_printf(&sibling, "%s%s", d->plan.storage, strchr(d->from, ':')), err);

        while (strlen(end) > NAME_END_BYTES || (*end & 0xc0) == 0x80) /* not within a character of UTF-8 */
                end++;
        (void) snprintf(name, sizeof(name), MOVED_FILE_PREFIX "%s-%s", d->id, end);
        return r < 0 ? r : note_name(j, m, &d->temporary, sibling, name, err);
}

int target_announce(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        return source_is_image(&d->source) ? announce(j, m, d, NULL, err) : announce_file(j, m, d, err);
}

/* Adds the other volumes that the disk's guest has on that storage. */
static int list_siblings(Job *j, const MoveDisk *d, const char *storage, StrList *volids, struct storaged_error *err)
{
        bool is_in_the_way = str_eq(storage, d->plan.storage) && str_eq(d->plan.format, d->source.stat.format);
        AUTO_JSON *rows = NULL;
        int r = move_call(j, VOLUME_LIST, storage, with_vmid(json_object_new_object(), d), &rows, err);

        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                const char *volid = json_get_string(json_get_row(rows, i), "volid");

                if (!volid_is_same(volid, d->from) || is_in_the_way)
                        r = move_check_memory(strlist_adds(volids, volid), err);
        }
        return r;
}

/* The rest of the source storage may follow, as in a drain; the other volumes of this request will. */
static int list_awaited(Job *j, const Move *m, const MoveDisk *d, StrList *volids, struct storaged_error *err)
{
        int r = path_is_local(d->from) ? 0 : list_siblings(j, d, d->source.name.storage, volids, err);

        for (const char *const *volid = m->spec->volumes; r >= 0 && *volid; volid++)
                if (!volid_is_same(*volid, d->from))
                        r = move_check_memory(strlist_adds(volids, *volid), err);
        return r;
}

/* A guest whose disk was freed still has its name. libvirt's guests have no numbers that would keep them apart. */
static int list_claimed(Job *j, const MoveDisk *d, StrList *volids, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = d->source.use.guest.vmid > 0 ? 0 : job_add_recorded_domains(j, &guests, err);

        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (n, g)
                        if (r >= 0 && volid_is_on(n->volid, d->plan.storage) &&
                            !str_eq(g->uuid, d->source.use.guest.uuid))
                                r = move_check_memory(strlist_adds(volids, n->volid), err);
        return r;
}

static int rename_to(Job *j, const MoveDisk *d, const char *volid, const char *new_volid, struct storaged_error *err)
{
        return move_call(j, VOLUME_RENAME, volid, with_vmid(TEXTS("name", volid_get_file_name(new_volid)), d), NULL,
                         err);
}

static int try_rename(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList taken = STRLIST_INIT, awaited = STRLIST_INIT;
        const char *storage = d->plan.storage, *temporary = d->temporary;
        char name[DISK_NAME_SIZE];
        NameSpec spec = { 0 };
        int r = list_awaited(j, m, d, &awaited, err);

        if (r >= 0)
                r = list_siblings(j, d, storage, &taken, err) ?: list_claimed(j, d, &taken, err);
        if (r >= 0)
                r = describe_name(j, d, &spec, err);
        if (r < 0)
                return r;
        spec.taken = &taken;
        spec.awaited = &awaited;
        if (name_choose(&spec, name) < 0)
                return error_set(err, -EBUSY, "storage '%s' has a cloud-init drive of guest %u already: free it first",
                                 storage, spec.vmid);
        r = note_name(j, m, &d->to, temporary, name, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.naming"), err);
        return r < 0 ? r : rename_to(j, d, temporary, d->to, err);
}

/* The call needs a VMID, which means nothing for such a file. */
static int rename_file(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *name = volid_get_file_name(d->from);
        int r = note_name(j, m, &d->to, d->temporary, name, err) ?: move_check_fault(fault_point("move.naming"), err);

        if (r < 0)
                return r;
        return move_call(j, VOLUME_RENAME, d->temporary,
                         move_with(TEXTS("name", name), "vmid", json_object_new_int(CLONE_VMID_FIRST)), NULL, err);
}

static int mark_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = move_check_fault(fault_point("move.named"), err);

        if (r >= 0)
                r = move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_INCOMPLETE, err);
        if (r >= 0)
                r = move_read_path(j, d->to, &d->to_path, err);
        if (r < 0)
                return r;
        d->is_marked = true;
        free(TAKE(d->temporary));
        return move_save(j, m, err);
}

int target_name(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = move_check_fault(fault_point("move.allocated"), err);

        if (r < 0)
                return r;
        if (!source_is_image(&d->source))
                return rename_file(j, m, d, err) ?: mark_target(j, m, d, err);
        r = -EEXIST;
        for (unsigned i = 0; r == -EEXIST && i < NAME_ATTEMPTS; i++)
                r = try_rename(j, m, d, err);
        return r < 0 ? r : mark_target(j, m, d, err);
}

int target_adopt(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err)
{
        int r = move_set_text(&d->to, volid, err);

        if (r >= 0)
                r = move_save(j, m, err);
        return r < 0 ? r : mark_target(j, m, d, err);
}

static json_object *with_size(json_object *args, const MoveDisk *d)
{
        /* libvirt hides the added part only of a raw volume. */
        const uint64_t unit =
                d->plan.method == METHOD_MIRROR && d->source.use.guest.owner == GUEST_LIBVIRT ? 512 : 1024;
        const uint64_t size = (d->plan.size + unit - 1) / unit * unit;

        return move_with(args, "size",
                         json_object_new_uint64(str_eq(d->plan.format, "raw") ? image_round_raw(size) : size));
}

static int allocate(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = target_announce(j, m, d, err);
        json_object *args;

        if (r < 0)
                return r;
        args = TEXTS("filename", volid_get_file_name(d->temporary), "format", d->plan.format);
        if (d->plan.size > LARGE_BYTES && d->plan.needed < d->plan.size / 2)
                args = move_with(args, "mostly-empty", json_object_new_boolean(true));
        r = move_call(j, VOLUME_ALLOC, d->plan.storage, with_size(with_vmid(args, d), d), NULL, err);
        return r < 0 ? r : target_name(j, m, d, err);
}

static json_object *with_clone_vmid(const MoveDisk *d)
{
        return move_with(json_object_new_object(), "vmid", json_object_new_uint64(d->clone_vmid));
}

static int announce_clone(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r;

        d->clone_vmid = CLONE_VMID_FIRST + strtoull(m->id, NULL, 16) % CLONE_VMIDS;
        r = move_call(j, VOLUME_LIST, d->plan.storage, with_clone_vmid(d), &rows, err);
        if (r >= 0 && json_count_rows(rows) == 0)
                return move_save(j, m, err);
        d->clone_vmid = 0;
        return r < 0 ? r
                     : error_set(err, -EEXIST, "the temporary name for the copy of '%s' is taken: repeat the move",
                                 d->from);
}

static int name_clone(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *sibling = NULL;
        char folder[32];
        const char *at;
        int r = move_check_fault(fault_point("move.cloned"), err);

        /* A file goes to the directory of its guest. */
        (void) snprintf(folder, sizeof(folder), "/%ju/", (uintmax_t) d->clone_vmid);
        at = strstr(volid, folder);
        if (r >= 0 && at)
                r = move_check_memory(str_printf(&sibling, "%.*s/%u/", (int) (at - volid), volid, get_vmid(d)), err);
        if (r >= 0)
                r = announce(j, m, d, sibling ?: volid, err);
        if (r >= 0)
                r = rename_to(j, d, volid, d->temporary, err);
        return r < 0 ? r : target_name(j, m, d, err);
}

static int clone_base(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO_JSON *volid = NULL;
        int r = announce_clone(j, m, d, err);

        if (r >= 0)
                r = move_call(j, VOLUME_CLONE, d->source.base, with_clone_vmid(d), &volid, err);
        if (r >= 0)
                r = name_clone(j, m, d, json_object_get_string(volid), err);
        if (r >= 0)
                r = move_stat(j, d->to, &stat, err);
        if (r < 0 || (stat.has_size && stat.size >= d->plan.size))
                return r;
        return move_call(j, VOLUME_RESIZE, d->to, with_size(json_object_new_object(), d), NULL, err);
}

int target_create(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        int r = (d->plan.clone == CLONE_KEPT ? clone_base : allocate)(j, m, d, err);

        if (r >= 0)
                r = move_do(j, VOLUME_ACTIVATE, d->to, err);
        if (r >= 0)
                r = move_stat(j, d->to, &stat, err);
        if (r >= 0)
                d->to_size = stat.has_size ? stat.size : 0;
        return r < 0 ? r : move_check_fault(fault_point("move.activated"), err);
}

int target_make_template(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, d->to, err);
        const char *own = volid_get_file_name(d->to);
        char name[DISK_NAME_SIZE];
        int r;

        if (!s || !type_has_op(s->type, SCHEMA_OP_TEMPLATE))
                return s ? 0 : err->code;
        /* Proxmox VE's own code for LVM knows no templates. */
        if (s->type->naming == STORAGED_NAMING_LVM && (!storage_is_thin(s) || !str_ends_with(own, ".qcow2")))
                return 0;
        (void) snprintf(name, sizeof(name), "base%s", own + strcspn(own, "-"));
        r = move_do(j, VOLUME_DEACTIVATE, d->to, err);
        if (r >= 0)
                r = move_set_text(&d->temporary, d->to, err);
        if (r < 0)
                return r;
        d->is_marked = false;
        r = note_name(j, m, &d->to, d->temporary, name, err);
        if (r >= 0)
                r = move_do(j, VOLUME_TEMPLATE, d->temporary, err);
        return r < 0 ? r : mark_target(j, m, d, err);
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

static int claim_clone(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r = d->clone_vmid ? move_call(j, VOLUME_LIST, d->plan.storage, with_clone_vmid(d), &rows, err) : 0;

        if (r < 0 || json_count_rows(rows) != 1)
                return r;
        return target_adopt(j, m, d, json_get_string(json_get_row(rows, 0), "volid"), err);
}

/* Turns the proof by name into one by mark, which ends with the volume: then the removal can be repeated safely. */
static int claim(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *temporary = d->temporary;
        int r = temporary ? move_do(j, VOLUME_STAT, temporary, err) : -ENOENT;

        if (r >= 0)
                return target_adopt(j, m, d, temporary, err);
        if (r != -ENOENT)
                return r;
        return (d->to ? mark_target : claim_clone)(j, m, d, err);
}

int target_remove(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r;

        assert(m->state == MOVE_SETTLED && d->live != SIDE_TO);
        if (!d->to && !d->temporary && !d->clone_vmid)
                return 0;
        if (!move_find_storage(j, d->plan.storage, err))
                return err->code == -ENOENT && !job_get_core(j)->is_config_unknown ? 0 : err->code;
        r = d->is_marked ? 0 : claim(j, m, d, err);
        return r < 0 || !d->to ? r : target_remove_marked(j, m, d, err);
}

int target_remove_marked(Job *j, const Move *m, const MoveDisk *d, struct storaged_error *err)
{
        int r = move_states_is_ours(j, m, d->to, err);

        if (r <= 0)
                return r;
        r = remove_volume(j, d->to, err);
        return r < 0 ? r : move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_NONE, err);
}
