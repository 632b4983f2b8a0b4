/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restore maps the volumes' layers read-only, and has the module `move` copy each of them into a new volume. A dry
 * run takes the same steps without the devices and the copy.
 *
 * A restore has no record of its own. After a crash or the node's death, the move's recovery removes the one volume
 * that was incomplete, and those before it stay as ordinary volumes. The guest is switched last, in one write.
 */
#include "modules/lun-copy/restore.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/guest-domain/identity.h"
#include "modules/guest/guest.h"
#include "modules/lun-copy/devices.h"
#include "modules/lun-copy/freed-names.h"
#include "modules/lun-copy/replace.h"
#include "modules/lun-copy/rules.h"
#include "modules/move/file.h"
#include "modules/move/move.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/lun-copy.h"
#include "wire/volname.h"

#define CHECK_TIMEOUT_S 3600
#define CHECK_FOUND_LEAKS 3 /* an exit status of `qemu-img check` */

typedef struct Restore {
        const RestoreSpec *spec;
        LunCopy copy;
        Inventory guests;
        const Guest *guest; /* in `guests`; NULL unless the request names one */
        StrList volumes;    /* their names in the copy */
        StrList warnings;
        MoveImages images; /* one for each volume */
        StrList paths;     /* of the images */
        MoveSpec move;
        char id[LUN_COPY_RESTORE_DIGITS + 1]; /* empty as long as no device was made */
} Restore;

static void restore_deinit(Restore *r)
{
        lun_copy_deinit(&r->copy);
        inventory_deinit(&r->guests);
        strlist_deinit(&r->volumes);
        strlist_deinit(&r->warnings);
        move_images_deinit(&r->images);
        strlist_deinit(&r->paths);
}

static int check_options(const RestoreSpec *s, struct storaged_error *err)
{
        const bool has_one_volume = s->volumes && !strchr(s->volumes, ',');

        if (!s->volumes == !s->guest)
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(COPY_NAME_VOLUMES_OR_GUEST, "give either --volume or --guest"));
        if (s->replace && (!s->guest || s->vmid > 0))
                return error_set_param(err, -EINVAL, "replace",
                                       MSG(COPY_REPLACE_NEEDS_GUEST, "--replace needs --guest, and excludes --vmid"));
        if (s->layer && (!has_one_volume || s->snapshot))
                return error_set_param(
                        err, -EINVAL, "layer",
                        MSG(COPY_LAYER_NEEDS_VOLUME, "--layer needs one --volume, and excludes --snapname"));
        return 0;
}

/* --- choosing the volumes */

/* Takes the text, which may be NULL. */
static void add_warning(Restore *r, char *text)
{
        if (text)
                strlist_append(&r->warnings, text);
        free(text);
}

static int choose_disk(Restore *r, json_object *copied, const DiskRef *disk, struct storaged_error *err)
{
        const char *name = volid_get_file_name(disk->volid);

        if (strlist_has(&r->volumes, name))
                return 0;
        if (json_get(copied, name))
                strlist_append(&r->volumes, name);
        else if (r->spec->replace)
                return error_set_param(err, -ENOENT, "replace",
                                       MSG(COPY_LACKS_DISK, "disk '%s' of guest %s is not in this copy: detach it, or "
                                                            "restore the other disks without --replace"),
                                       disk->volid, r->guest->id);
        else
                add_warning(r, xasprintf(MSG(COPY_DISK_SKIPPED, "disk '%s' is not in this copy"), disk->volid));
        return 0;
}

/* Keeps the guest from getting the disk of an earlier guest, which had the same name. */
static int check_identities(Job *j, Restore *r, json_object *copied, struct storaged_error *err)
{
        AUTO_JSON *original = job_lun_copy_list_original(j, &r->copy), *freed = NULL;

        TRY(job_freed_names_read(j, &freed, err));
        VEC_EACH (name, &r->volumes) {
                const bool was_given_up = freed_names_get_time(freed, r->copy.vg, *name) > r->copy.time;
                AUTO(freep)
                char *doubt = lun_copy_doubt_identity(json_get(copied, *name), json_get(original, *name), was_given_up);

                if (doubt && r->spec->replace && !r->spec->force)
                        return error_set_param(err, -EINVAL, "replace",
                                               MSG(COPY_OTHER_DISK_NEEDS_FORCE,
                                                   "the disks of guest %s are not replaced without --force: %s"),
                                               r->guest->id, doubt);
                add_warning(r, TAKE(doubt));
        }
        return 0;
}

static int choose_disks_of_guest(Job *j, Restore *r, struct storaged_error *err)
{
        AUTO_JSON *listing = NULL, *copied = NULL;

        TRY(job_lun_copy_read_guest(j, r->spec->guest, &r->guests, &r->guest, err));
        if (r->spec->replace)
                TRY(job_lun_copy_check_replace(j, &r->copy, &r->guests, r->guest, err));
        TRY(job_lun_copy_act(j, &r->copy, "copy-list", &(struct storaged_pair) { 0 }, &listing, err));
        copied = lun_copy_index_volumes(listing);
        GUEST_EACH_DISK_REF (disk, r->guest) {
                if (lun_copy_may_have(&r->copy, disk))
                        TRY(choose_disk(r, copied, disk, err));
                else if (disk->role == DISK_REF_DISK && !disk->section && !disk->is_cdrom)
                        add_warning(r, xasprintf(MSG(COPY_DISK_SKIPPED, "disk '%s' is not in this copy"),
                                                 disk->volid ?: disk->path));
        }
        if (r->volumes.n == 0)
                return error_set_param(err, -ENOENT, "guest",
                                       MSG(COPY_HAS_NO_DISK_OF_GUEST,
                                           "this copy has no disk that guest %s has now: choose "
                                           "from `pvesm lun-copy show` with --volume"),
                                       r->guest->id);
        return check_identities(j, r, copied, err);
}

/* A volume may also be given by its id on the original storage. */
static void choose_named_volumes(Restore *r)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        alloc_check(strlist_split(&names, r->spec->volumes, ",") >= 0);
        VEC_EACH (name, &names)
                if (!strlist_has(&r->volumes, volid_get_file_name(*name)))
                        strlist_append(&r->volumes, volid_get_file_name(*name));
}

/* --- describing them as images for a move */

/* Returns the id of the guest's volume with that name, or NULL. */
static const char *find_old_volume(const Restore *r, const char *name)
{
        if (!r->guest)
                return NULL;
        GUEST_EACH_DISK_REF (disk, r->guest)
                if (lun_copy_may_have(&r->copy, disk) && str_eq(volid_get_file_name(disk->volid), name))
                        return disk->volid;
        return NULL;
}

static uint32_t get_vmid(const Restore *r, const char *volume)
{
        if (r->spec->vmid > 0)
                return r->spec->vmid;
        if (r->guest && r->guest->vmid > 0)
                return (uint32_t) r->guest->vmid;
        return lun_copy_get_vmid(volume);
}

/* A copy is like a disk after a power cut, which may have leaked clusters but no other damage. */
static int check_layers(Job *j, const char *volume, json_object *layers, struct storaged_error *err)
{
        for (size_t i = 0; i < json_count_rows(layers); i++) {
                AUTO(freep) char *name = lun_copy_make_qemu_name(layers, i, 1);
                AUTO(proc_result_deinit) ProcResult check = PROC_RESULT_INIT;

                TRY(job_run(j, (const char *[]) { "qemu-img", "check", "-q", "-T", "none", name, NULL },
                            CHECK_TIMEOUT_S, &check, err));
                if (check.status != 0 && check.status != CHECK_FOUND_LEAKS)
                        return error_set(err, -EUCLEAN,
                                         MSG(COPY_LAYER_DAMAGED,
                                             "volume '%s' can't be restored from this copy, because "
                                             "its layer '%s' is damaged: %s"),
                                         volume, json_get_string(json_get_row(layers, i), "name"), check.last_error);
        }
        return 0;
}

/* Makes the devices only if the restore has an id. */
static int add_image(Job *j, Restore *r, const char *volume, struct storaged_error *err)
{
        AUTO(freep) char *id = r->id[0] ? xasprintf("%s%zu", r->id, r->images.list.n) : NULL;
        const struct storaged_pair args[] = { { "volume", volume },
                                              { "snapshot", r->spec->snapshot },
                                              { "layer", r->spec->layer },
                                              { "id", id },
                                              { 0 } };
        MoveImage image = { .vmid = get_vmid(r, volume) };
        AUTO_JSON *answer = NULL;
        json_object *layers;
        bool is_raw;

        TRY(job_lun_copy_act(j, &r->copy, "copy-map", args, &answer, err));
        layers = json_get(answer, "layers");
        is_raw = str_eq(json_get_string(answer, "format"), "raw");
        if (id && !is_raw)
                TRY(check_layers(j, volume, layers, err));
        if (image.vmid == 0)
                TRY(move_choose_vmid(j, &image.vmid, err));
        image.path = xasprintf("/dev/storaged/by-wwid/%s/%s", r->copy.wwids.items[0], volume);
        image.qemu_name = is_raw ? xstrdup(json_get_string(json_get_row(layers, 0), "path"))
                                 : lun_copy_make_qemu_name(layers, 0, json_count_rows(layers));
        image.format = is_raw ? "raw" : "qcow2";
        image.size = json_get_uint(answer, "size", 0);
        image.used = json_get_uint(answer, "used", 0);
        VEC_APPEND(&r->images.list, image);
        strlist_append(&r->paths, image.path);
        return 0;
}

static int check_copy(Job *j, void *restore, struct storaged_error *err)
{
        return job_lun_copy_check_unchanged(j, &((Restore *) restore)->copy, err);
}

/* A configuration may name a volume that was deleted. A new volume with that name would silently become that disk. */
static int list_configured_volumes(Job *j, Restore *r, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };

        TRY(job_guests_recorded(j, &guests, err));
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (disk, g)
                        if (volid_is_on(disk->volid, r->move.storage))
                                strlist_append(&r->images.avoided, disk->volid);
        VEC_EACH (volume, &r->volumes)
                if (find_old_volume(r, *volume))
                        strlist_append(&r->images.avoided, find_old_volume(r, *volume));
        return 0;
}

static int describe_images(Job *j, Restore *r, struct storaged_error *err)
{
        const RestoreSpec *s = r->spec;

        move_images_deinit(&r->images);
        strlist_deinit(&r->paths);
        r->images = (MoveImages) { .check = check_copy, .data = r };
        VEC_EACH (volume, &r->volumes)
                TRY(add_image(j, r, *volume, err));
        r->move = (MoveSpec) { .volumes = (const char *const *) r->paths.items,
                               .images = &r->images,
                               .storage = s->storage ?: r->copy.storages.items[0],
                               .format = s->format,
                               .user = s->user,
                               .has_bwlimit = s->has_bwlimit,
                               .bwlimit = s->bwlimit,
                               .skip_verify = s->skip_verify };
        return list_configured_volumes(j, r, err);
}

/* --- the plan */

static int plan_volume(Job *j, const Restore *r, size_t i, json_object **ret, struct storaged_error *err)
{
        const char *volume = r->volumes.items[i];
        MoveSpec one = r->move;
        AUTO_JSON *plans = NULL;
        json_object *plan;

        one.volumes += i;
        TRY(job_move_plan(j, &one, &plans, err));
        plan = json_get_row(plans, 0);
        if (!json_get_bool(plan, "possible", false))
                return error_set_param(
                        err, -EINVAL, "storage",
                        MSG(COPY_TARGET_REFUSED, "volume '%s' can't be restored to storage '%s': %s; %s"), volume,
                        one.storage, json_get_string(plan, "reason"), json_get_string(plan, "remedy"));
        *ret = JSON_OBJECT(J_STRING("volume", volume), J_COPY("storage", plan), J_COPY("format", plan),
                           J_COPY("size", plan), J_COPY("needed", plan), J_COPY("avail", plan),
                           J_IF(r->spec->replace, J_STRING("replaces", find_old_volume(r, volume))));
        return 0;
}

static int make_plan(Job *j, Restore *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = json_array(), *warnings = json_array();
        uint64_t needed = 0;

        TRY(job_lun_copy_find(j, r->spec->luns, &r->copy, err));
        if (r->spec->guest)
                TRY(choose_disks_of_guest(j, r, err));
        else
                choose_named_volumes(r);
        if (r->volumes.n == 0)
                return check_options(&(RestoreSpec) { 0 }, err);
        TRY(describe_images(j, r, err));
        for (size_t i = 0; i < r->volumes.n; i++) {
                json_object *row = NULL;

                TRY(plan_volume(j, r, i, &row, err));
                json_array_append(rows, row);
                needed += json_get_uint(row, "needed", 0);
                if (needed > json_get_uint(row, "avail", UINT64_MAX))
                        return error_set_param(err, -ENOSPC, "storage",
                                               MSG(COPY_TARGET_TOO_SMALL,
                                                   "storage '%s' has no room for all these volumes: "
                                                   "restore fewer, or choose another --storage"),
                                               r->move.storage);
        }
        if (pve_is_host(job_get_core(j)))
                strlist_append(&r->warnings,
                               MSG(COPY_PVE_LEAVES_NO_TAGS,
                                   "Proxmox VE's own copies, restores and merges leave no trace on the LUN: "
                                   "check in its task list that none was running for these disks"));
        VEC_EACH (warning, &r->warnings)
                json_array_append(warnings, json_string(*warning));
        *ret = JSON_OBJECT(J_VALUE("volumes", TAKE(rows)), J_VALUE("warnings", TAKE(warnings)));
        return 0;
}

/* --- the restore */

static int map_and_copy(Job *j, Restore *r, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int result;

        TRY(describe_images(j, r, err));
        if (fault_point("lun-copy.mapped") < 0)
                return error_set(err, -EIO, "the restore failed at a fault point");
        result = job_move(j, &r->move, ret, err);
        if (result >= 0 || result == -ECANCELED)
                return result;
        /* If the copy has gone or changed, that is the cause, and says more than QEMU's error. */
        if (check_copy(j, r, &why) < 0)
                *err = why;
        return err->code;
}

static void note_copy(Job *j, const Restore *r, const char *name, const char *volid)
{
        const char *original = find_old_volume(r, name);

        if (original && r->guest->owner == GUEST_LIBVIRT)
                job_disk_identity_note_copy(j, volid, r->guest->uuid, guest_find_disk_ref(r->guest, original)->slot);
}

static void log_how_to_attach(Job *j, const Restore *r, size_t i, const char *volid)
{
        if (pve_is_host(job_get_core(j)))
                job_log(j, "to attach it, run `qm set %u --scsiN %s`", r->images.list.items[i].vmid, volid);
        else
                job_log(j, "to attach it, run `pvesm guest disk add GUEST --volume %s`", volid);
}

static int run_restore(Job *j, Restore *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *moved = NULL, *rows = json_array();
        uint64_t number;
        int result;

        if (getrandom(&number, sizeof(number), 0) < 0)
                return error_set(err, -errno, MSG(CANNOT_GET_RANDOM_NUMBER, "can't get a random number: %m"));
        (void) snprintf(r->id, sizeof(r->id), "%016" PRIx64, number);
        VEC_EACH (warning, &r->warnings)
                job_log(j, "warning: %s", *warning);
        result = map_and_copy(j, r, &moved, err);
        job_undo(j);
        job_lun_copy_unmap(j, r->id);
        TRY(result);

        for (size_t i = 0; i < r->volumes.n; i++) {
                const char *to = json_get_string(json_get_row(moved, i), "to");

                job_log(j, "restored '%s' to '%s'", r->volumes.items[i], to);
                if (!r->spec->replace) {
                        note_copy(j, r, r->volumes.items[i], to);
                        log_how_to_attach(j, r, i, to);
                }
                json_array_append(rows,
                                  JSON_OBJECT(J_STRING("volume", r->volumes.items[i]), J_STRING("to", to),
                                              J_COPY("path", json_get_row(moved, i)),
                                              J_IF(r->spec->replace,
                                                   J_STRING("replaces", find_old_volume(r, r->volumes.items[i])))));
        }
        if (!r->spec->snapshot)
                job_log(j, "the data is as after a power cut");
        if (r->spec->replace)
                TRY(job_lun_copy_replace(j, &r->copy, r->guest, rows, err));
        *ret = TAKE(rows);
        return 0;
}

int job_lun_copy_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(restore_deinit) Restore r = { .spec = spec };
        AUTO_JSON *plan = NULL;

        TRY(check_options(spec, err));
        TRY(make_plan(j, &r, &plan, err));
        if (spec->is_dry_run) {
                *ret = TAKE(plan);
                return 0;
        }
        job_rename(j, NULL, r.copy.wwids.items[0]);
        TRY(job_become_task(j, &(TaskSpec) { .user = spec->user, .storage = r.move.storage }, err));
        return run_restore(j, &r, ret, err);
}
