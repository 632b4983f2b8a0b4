/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and removes the target volume of a move.
 *
 * Recovery must never delete a volume that somebody else has created under the name that the move wanted. So a disk is
 * created under a unique name (MoveDisk.temporary), and then renamed to its final name (MoveDisk.to). Each name is
 * written to the move's journal before it is used.
 *
 * As long as the temporary volume exists, it was not renamed, so a volume with the final name belongs to somebody else.
 * Once `has_target_state` is set, the target's move state proves that the target belongs to the move.
 *
 * The name of a linked clone can't be chosen, so a clone is made unique by a random, unused VMID: `clone_vmid`.
 */
#include "modules/move/parts.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/nodes/releases.h"
#include "core/storage/managed.h"
#include "modules/guest/domain/definitions.h"
#include "modules/move/name.h"
#include "wire/image/layout.h"
#include "wire/backup-name.h"
#include "wire/guest.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"

#define NAME_ATTEMPTS 8
#define NAME_END_BYTES 64
#define LARGE_BYTES (UINT64_C(8) << 30) /* up to this size, the tables of a qcow2 image cost next to nothing */

static uint32_t get_vmid(const MoveDisk *d)
{
        return d->source.name.vmid ?: (uint32_t) d->source.use.guest.vmid;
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

/*
 * Sets *volid to the id of the volume `name`, and writes the journal. The id gets the prefix of `sibling`: its storage,
 * and its directory or template.
 */
static int note_name(Job *j, Move *m, char **volid, const char *sibling, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *text = xasprintf("%.*s%s", (int) (volid_get_file_name(sibling) - sibling), sibling, name);

        str_assign(volid, text);
        return move_save(j, m, err);
}

/* Journals the temporary name of a disk. `clone` is the id of the linked clone that is to get the name, or NULL. */
static int announce_disk(Job *j, Move *m, MoveDisk *d, const char *clone, struct storaged_error *err)
{
        char label[32], name[DISK_NAME_SIZE], folder[STORAGE_ID_MAX + 16];
        const char *storage = d->plan.storage;
        NameSpec spec = { 0 };

        TRY(describe_name(j, d, &spec, err));
        (void) snprintf(label, sizeof(label), "move-%s", d->id);
        name_make(&spec, label, name);
        if (spec.naming == STORAGED_NAMING_FILE)
                (void) snprintf(folder, sizeof(folder), "%s:%u/", storage, spec.vmid);
        else
                (void) snprintf(folder, sizeof(folder), "%s:", storage);
        return note_name(j, m, &d->temporary, clone ?: folder, name, err);
}

/* Journals the temporary name of a file that is not a disk. The end of the old name is kept, as it shows the format. */
static int announce_file(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *end = volid_get_file_name(d->from);
        AUTO(freep) char *sibling = xasprintf("%s%s", d->plan.storage, strchr(d->from, ':'));
        char name[DISK_NAME_SIZE];

        while (strlen(end) > NAME_END_BYTES || (*end & 0xc0) == 0x80) /* don't cut within a UTF-8 character */
                end++;
        (void) snprintf(name, sizeof(name), MOVED_FILE_PREFIX "%s-%s", d->id, end);
        return note_name(j, m, &d->temporary, sibling, name, err);
}

int target_announce(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        return source_is_image(&d->source) ? announce_disk(j, m, d, NULL, err) : announce_file(j, m, d, err);
}

/* Adds the other volumes that the disk's guest has on `storage` to `volids`. */
static int list_siblings(Job *j, const MoveDisk *d, const char *storage, StrList *volids, struct storaged_error *err)
{
        bool is_in_the_way = str_eq(storage, d->plan.storage) && str_eq(d->plan.format, d->source.stat.format);
        AUTO_JSON *rows = NULL;

        TRY(move_call(j, VOLUME_LIST, storage, JSON_OBJECT(J_INT("vmid", get_vmid(d))), &rows, err));
        JSON_EACH (row, rows) {
                const char *volid = json_get_string(row, "volid");

                if (!volid_is_same(volid, d->from) || is_in_the_way)
                        strlist_append(volids, volid);
        }
        return 0;
}

/*
 * Lists the volumes whose names should stay free on the target: the other volumes of this request, and the guest's
 * other volumes on the source storage, which may follow in a drain.
 */
static int list_awaited(Job *j, const Move *m, const MoveDisk *d, StrList *volids, struct storaged_error *err)
{
        if (!path_is_local(d->from))
                TRY(list_siblings(j, d, d->source.name.storage, volids, err));
        for (const char *const *volid = m->spec->volumes; *volid && !m->spec->images; volid++)
                if (!volid_is_same(*volid, d->from))
                        strlist_append(volids, *volid);
        return 0;
}

/*
 * Lists the volume ids on the target storage that other libvirt guests refer to, so that the moved disk avoids those
 * names. Such a name can look free, because a guest's definition still names a disk that was deleted. And libvirt's
 * guests have no VMIDs that would keep their disk names apart.
 */
static int list_claimed(Job *j, const MoveDisk *d, StrList *volids, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };

        if (d->source.use.guest.vmid > 0)
                return 0;
        TRY(job_add_recorded_domains(j, &guests, err));
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (n, g)
                        if (volid_is_on(n->volid, d->plan.storage) && !str_eq(g->uuid, d->source.use.guest.uuid))
                                strlist_append(volids, n->volid);
        return 0;
}

static int rename_to(Job *j, const MoveDisk *d, const char *volid, const char *new_volid, struct storaged_error *err)
{
        json_object *args = JSON_OBJECT(J_STRING("name", volid_get_file_name(new_volid)), J_INT("vmid", get_vmid(d)));

        return move_call(j, VOLUME_RENAME, volid, args, NULL, err);
}

static int try_rename(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList taken = STRLIST_INIT, awaited = STRLIST_INIT;
        const char *storage = d->plan.storage, *temporary = d->temporary;
        char name[DISK_NAME_SIZE];
        NameSpec spec = { 0 };

        TRY(list_awaited(j, m, d, &awaited, err));
        TRY(list_siblings(j, d, storage, &taken, err));
        TRY(list_claimed(j, d, &taken, err));
        if (m->spec->images)
                VEC_EACH (volid, &m->spec->images->avoided)
                        strlist_append(&taken, *volid);
        TRY(describe_name(j, d, &spec, err));
        spec.taken = &taken;
        spec.awaited = &awaited;
        if (name_choose(&spec, name) < 0)
                return error_set(err, -EBUSY,
                                 MSG(CLOUD_INIT_DRIVE_GUEST_ALREADY,
                                     "storage '%s' has a cloud-init drive of guest %u already: free it first"),
                                 storage, spec.vmid);
        TRY(note_name(j, m, &d->to, temporary, name, err));
        TRY(move_check_fault(fault_point("move.naming"), err));
        return rename_to(j, d, temporary, d->to, err);
}

/* Gives a disk its final name. Tries other names if somebody else takes the chosen name first. */
static int rename_disk(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        for (unsigned attempt = 1;; attempt++) {
                int r = try_rename(j, m, d, err);

                if (r != -EEXIST || attempt == NAME_ATTEMPTS)
                        return r;
        }
}

/*
 * Gives a file that is not a disk the source's name. VOLUME_RENAME needs a VMID, which means nothing for such a file.
 */
static int rename_file(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *name = volid_get_file_name(d->from);

        TRY(note_name(j, m, &d->to, d->temporary, name, err));
        TRY(move_check_fault(fault_point("move.naming"), err));
        return move_call(j, VOLUME_RENAME, d->temporary,
                         JSON_OBJECT(J_STRING("name", name), J_INT("vmid", CLONE_VMID_FIRST)), NULL, err);
}

static int set_target_state(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(move_check_fault(fault_point("move.named"), err));
        TRY(move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_INCOMPLETE, err));
        TRY(move_read_path(j, d->to, &d->to_path, err));
        d->has_target_state = true;
        free(TAKE(d->temporary));
        return move_save(j, m, err);
}

int target_name(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(move_check_fault(fault_point("move.allocated"), err));
        if (source_is_image(&d->source)) {
                TRY(target_tag(j, d->temporary, err));
                TRY(rename_disk(j, m, d, err));
        } else {
                TRY(rename_file(j, m, d, err));
        }
        return set_target_state(j, m, d, err);
}

int target_adopt(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err)
{
        str_assign(&d->to, volid);
        TRY(move_save(j, m, err));
        return set_target_state(j, m, d, err);
}

/*
 * Returns the size to allocate, rounded up. A libvirt mirror is rounded only to sectors, because libvirt can hide the
 * added part from the guest only on a raw volume.
 */
static uint64_t get_target_size(const MoveDisk *d)
{
        const uint64_t unit =
                d->plan.method == METHOD_MIRROR && d->source.use.guest.owner == GUEST_LIBVIRT ? 512 : 1024;
        const uint64_t size = (d->plan.size + unit - 1) / unit * unit;

        return str_eq(d->plan.format, "raw") ? image_round_raw(size) : size;
}

/*
 * Returns 1 if the storage would zero the target, but need not, because the move writes or zeroes every byte itself.
 * Everybody must then respect the target's move state. Proxmox VE does so only on a managed storage, and a node of
 * 0.6.0 would export the target.
 */
static int spares_zeroing(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, d->plan.storage);

        if (!storage_zeroes_new_space(s) || !str_eq(d->plan.format, "raw"))
                return 0;
        if (s->is_shared && releases_find_before(c, "0.7.0"))
                return 0;
        return schema_is_beside_pve(c->schema) ? job_managed_get(j, d->plan.storage, err) : 1;
}

static int allocate_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const bool is_mostly_empty = d->plan.size > LARGE_BYTES && d->plan.needed < d->plan.size / 2;
        /* In larger clusters than the source has, scattered data would take several times the planned space. */
        const uint64_t cluster_max = d->source.stat.cluster_size ?: LAYOUT_CLUSTER_MIN;
        const bool is_filled_next = TRY(spares_zeroing(j, d, err)) > 0;
        json_object *args;

        TRY(target_announce(j, m, d, err));
        args = JSON_OBJECT(J_STRING("filename", volid_get_file_name(d->temporary)), J_STRING("format", d->plan.format),
                           J_IF(is_mostly_empty, J_BOOLEAN("mostly-empty", true)), J_INT("vmid", get_vmid(d)),
                           J_UINT("size", get_target_size(d)), J_UINT("cluster-max", cluster_max),
                           J_BOOLEAN("filled-next", is_filled_next));
        TRY(move_call(j, VOLUME_ALLOC, d->plan.storage, args, NULL, err));
        TRY(target_name(j, m, d, err));
        return is_filled_next ? target_report_guarded(j, d->to, err) : 0;
}

static json_object *make_clone_args(const MoveDisk *d)
{
        return JSON_OBJECT(J_UINT("vmid", d->clone_vmid));
}

static int announce_clone(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r;

        d->clone_vmid = name_make_clone_vmid(m->id);
        r = move_call(j, VOLUME_LIST, d->plan.storage, make_clone_args(d), &rows, err);
        if (r >= 0 && json_count_rows(rows) == 0)
                return move_save(j, m, err);
        d->clone_vmid = 0;
        TRY(r);
        return error_set(
                err, -EEXIST,
                MSG(TEMPORARY_NAME_COPY_TAKEN, "the temporary name for the copy of '%s' is taken: repeat the move"),
                d->from);
}

static int name_clone(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *sibling = NULL;
        char folder[32];
        const char *at;

        TRY(move_check_fault(fault_point("move.cloned"), err));
        /* On a file storage, the clone moves from the directory of the temporary VMID to its guest's directory. */
        (void) snprintf(folder, sizeof(folder), "/%ju/", (uintmax_t) d->clone_vmid);
        at = strstr(volid, folder);
        if (at)
                sibling = xasprintf("%.*s/%u/", (int) (at - volid), volid, get_vmid(d));
        TRY(announce_disk(j, m, d, sibling ?: volid, err));
        TRY(rename_to(j, d, volid, d->temporary, err));
        return target_name(j, m, d, err);
}

static int clone_base(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO_JSON *volid = NULL;

        TRY(announce_clone(j, m, d, err));
        TRY(move_call(j, VOLUME_CLONE, d->source.base, make_clone_args(d), &volid, err));
        TRY(name_clone(j, m, d, json_object_get_string(volid), err));
        TRY(move_stat(j, d->to, &stat, err));
        if (stat.has_size && stat.size >= d->plan.size)
                return 0;
        return move_call(j, VOLUME_RESIZE, d->to, JSON_OBJECT(J_UINT("size", get_target_size(d))), NULL, err);
}

int target_create(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        if (d->plan.clone == CLONE_KEPT)
                TRY(clone_base(j, m, d, err));
        else
                TRY(allocate_target(j, m, d, err));
        assert(d->has_target_state);
        TRY(move_do(j, VOLUME_ACTIVATE, d->to, err));
        TRY(move_stat(j, d->to, &stat, err));
        d->to_size = stat.has_size ? stat.size : 0;
        return move_check_fault(fault_point("move.activated"), err);
}

int target_make_template(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const StorageConfig *s = move_find_storage(j, d->to, err);
        const char *own = volid_get_file_name(d->to);
        char name[DISK_NAME_SIZE];

        if (!s)
                return err->code;
        if (!type_has_op(s->type, SCHEMA_OP_TEMPLATE))
                return 0;
        /* On LVM, only a thin disk becomes a template, because Proxmox VE's own code for LVM has no templates. */
        if (s->type->naming == STORAGED_NAMING_LVM && (!storage_is_thin(s) || !str_ends_with(own, ".qcow2")))
                return 0;
        (void) snprintf(name, sizeof(name), "base%s", own + strcspn(own, "-"));
        TRY(move_do(j, VOLUME_DEACTIVATE, d->to, err));
        str_assign(&d->temporary, d->to);
        d->has_target_state = false;
        TRY(note_name(j, m, &d->to, d->temporary, name, err));
        TRY(move_do(j, VOLUME_TEMPLATE, d->temporary, err));
        return set_target_state(j, m, d, err);
}

static int remove_volume(Job *j, const char *volid, struct storaged_error *err)
{
        int r = move_do(j, VOLUME_DEACTIVATE, volid, err);

        if (r < 0 && r != -ENOENT)
                return r;
        r = move_do(j, VOLUME_FREE, volid, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        job_log(j, "removed the unfinished copy '%s'", volid);
        return 0;
}

static int claim_clone(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;

        if (!d->clone_vmid)
                return 0;
        TRY(move_call(j, VOLUME_LIST, d->plan.storage, make_clone_args(d), &rows, err));
        if (json_count_rows(rows) != 1)
                return 0;
        return target_adopt(j, m, d, json_get_string(json_get_row(rows, 0), "volid"), err);
}

/*
 * Gives the target a move state before it is removed, if so far only its name shows that this move created it. The move
 * state disappears with the volume, so a repeated removal can't hit a later volume of the same name.
 */
static int claim_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        if (d->temporary) {
                int r = move_do(j, VOLUME_STAT, d->temporary, err);

                if (r >= 0)
                        return target_adopt(j, m, d, d->temporary, err);
                if (r != -ENOENT)
                        return r;
        }
        return d->to ? set_target_state(j, m, d, err) : claim_clone(j, m, d, err);
}

int target_remove(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        assert(m->state == MOVE_RECONCILED && d->live != SIDE_TO);
        if (!d->to && !d->temporary && !d->clone_vmid)
                return 0;
        if (!move_find_storage(j, d->plan.storage, err))
                return err->code == -ENOENT && !job_get_core(j)->is_config_unknown ? 0 : err->code;
        if (!d->has_target_state)
                TRY(claim_target(j, m, d, err));
        return d->to ? target_remove_if_ours(j, m, d, err) : 0;
}

int target_remove_if_ours(Job *j, const Move *m, const MoveDisk *d, struct storaged_error *err)
{
        if (!TRY(move_states_is_ours(j, m, d->to, err)))
                return 0;
        TRY(remove_volume(j, d->to, err));
        return move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_NONE, err);
}
