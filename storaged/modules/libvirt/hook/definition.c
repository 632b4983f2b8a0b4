/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/hook/definition.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/volume/volume.h"
#include "modules/guest-domain/disk-links.h"
#include "modules/guest/agent.h"
#include "modules/guest/places.h"
#include "modules/guest/volumes.h"
#include "modules/move/old-file.h"
#include "wire/error-objects.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-struct.h"
#include "wire/traits.h"

static const JsonField fields[] = {
        JSON_STRING(Definition, xml, "xml"),
        JSON_STRING(Definition, unknown_pool, "unknown-pool"),
        JSON_STRING(Definition, warning, "warning"),
        JSON_TREE(Definition, closed, "closed"),
        JSON_TREE(Definition, links, "links"),

        { 0 },
};

void definition_deinit(Definition *d)
{
        guest_deinit(&d->guest);
        json_struct_deinit(fields, d);
}

static int ask(Job *j, enum volume_op op, const char *volid, json_object **ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { op, storage, .is_patient = op == VOLUME_STAT };

        TRY(volid_split(volid, storage, &call.volname, err));
        return job_volume(j, &call, ret, err);
}

static bool is_qcow2_volume(Job *j, const DiskRef *n)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;

        return n->volid && str_ends_with(n->volid, ".qcow2") &&
               volume_info(job_get_core(j), n->volid, &info, &ignored) >= 0;
}

/*
 * --- checking the backing chains in a definition. libvirt trusts <backingStore>, so an outdated element would hide the
 * data of snapshots from the guest.
 */

/* Returns the next layer below `above` that the definition lists, or NULL. */
static const DiskRef *get_layer_below(const Guest *g, const DiskRef *above)
{
        for (const DiskRef *n = above + 1; n < g->disk_refs.items + g->disk_refs.n; n++)
                if (n->role == DISK_REF_BACKING && str_eq(n->slot, above->slot))
                        return n;
        return NULL;
}

static const char *get_file_name(const DiskRef *n)
{
        const char *name = n->volid ?: n->path;

        return volid_get_file_name(name ?: "");
}

/*
 * Returns 1 if the layers that the definition lists below `image` differ from `chain`, else 0. `chain` holds the
 * volume, followed by its snapshots.
 */
static int compare_layers(Job *j, const Definition *d, const DiskRef *image, json_object *chain,
                          struct storaged_error *err)
{
        const bool is_closed = json_get(d->closed, image->slot);
        const DiskRef *below = get_layer_below(&d->guest, image);
        AUTO_JSON *row = NULL;

        for (size_t i = 1; i < json_count_rows(chain); i++, below = get_layer_below(&d->guest, below)) {
                AUTO(freep)
                char *file = volid_of_snapshot(image->volid, json_get_string(json_get_row(chain, i), "name") ?: "");

                if (!file)
                        return error_oom(err);
                if (!below || !str_eq(get_file_name(below), volid_get_file_name(file)))
                        return below || is_closed;
        }
        for (const DiskRef *n = below; n; n = get_layer_below(&d->guest, n))
                if (file_is_snapshot_of(get_file_name(n), get_file_name(image)))
                        return 1;
        if (below || !is_closed)
                return 0;
        TRY(ask(j, VOLUME_STAT, image->volid, &row, err));
        /* The layers differ if the volume is a linked clone whose template is missing in the definition. */
        return strstr(json_get_string(row, "parent") ?: "", "base-") != NULL;
}

/*
 * Returns 1 if the disk's listed layers don't match the volume's snapshots, else 0. The volume may lie below an
 * overlay.
 */
static int has_outdated_layers(Job *j, const Definition *d, const DiskRef *disk, struct storaged_error *err)
{
        if (!disk->is_drive || disk->is_cdrom || !disk->has_fixed_chain)
                return 0;
        if (json_get(json_get(d->links, disk->slot ?: ""), "below"))
                return 0; /* the storage checks these layers when it creates their links */
        for (const DiskRef *n = disk; n; n = get_layer_below(&d->guest, n)) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const char *name = get_file_name(n);
                AUTO_JSON *chain = NULL;
                const bool is_frozen = str_skip(name, "snap-") || str_skip(name, "snap_") || str_skip(name, "base-");
                const bool lists_layers = get_layer_below(&d->guest, n) || json_get(d->closed, n->slot);
                int r;

                if (!is_qcow2_volume(j, n) || is_frozen || !lists_layers)
                        continue;
                r = ask(j, VOLUME_LIST_CHAIN, n->volid, &chain, &why);
                /*
                 * Tolerate a permanent error on a file storage. The error may come from a backing chain that storaged
                 * has not created, and never changes.
                 */
                const bool is_tolerated = r == -EOPNOTSUPP || (!hook_error_may_pass(r) && strchr(n->volid, '/'));
                if (r < 0 && !is_tolerated)
                        return error_quote(err, r, &why, "%s", why.text);
                r = r < 0 ? 0 : compare_layers(j, d, n, chain, err);
                if (r != 0)
                        return r;
        }
        return 0;
}

/* --- parsing the definition and resolving its disks */

/*
 * Asks a helper process to parse the event's XML. `flatten` lists the disks whose backing layers are dropped; it is
 * borrowed, and may be NULL.
 */
static int read_xml(Job *j, const HookEvent *e, json_object *flatten, Definition *ret, struct storaged_error *err)
{
        AUTO(places_deinit) Places places = { .with_watchers = true };
        AUTO_JSON *args = places_collect(job_get_core(j), NULL, &places) < 0 ? NULL : places_to_args(&places),
                  *answer = NULL;

        JSON_SET(args, J_STRING("guest", e->name), J_STRING("xml", e->xml),
                 J_BOOL01("protect", e->operation == HOOK_STARTED),
                 J_BOOL01("arrives", e->operation == HOOK_MIGRATE || e->operation == HOOK_RESTORE));
        json_set_or_null(args, "flatten", json_object_get(flatten));
        TRY(job_agent(j, AGENT_LIBVIRT, "read-event", NULL, args, &answer, err));
        definition_deinit(ret);
        if (guest_from_json(answer, &ret->guest) < 0 || json_struct_read(fields, answer, ret, NULL) < 0)
                return error_oom(err);
        job_guest_drop_watchers(j, &ret->guest);
        return job_guest_choose_volumes(j, &ret->guest, err);
}

static int read_once(Job *j, const HookEvent *e, Definition *ret, struct storaged_error *err)
{
        AUTO_JSON *outdated = json_empty_object();
        int r;

        TRY(outdated ? read_xml(j, e, NULL, ret, err) : error_oom(err));
        if (e->operation != HOOK_RESTORE)
                return 0;
        GUEST_EACH_DISK_REF (disk, &ret->guest) {
                r = TRY(has_outdated_layers(j, ret, disk, err));
                if (r > 0)
                        JSON_SET(outdated, J_BOOL01(disk->slot, true));
        }
        return json_object_object_length(outdated) > 0 ? read_xml(j, e, outdated, ret, err) : 0;
}

static const DiskRef *find_unresolved(const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g)
                if (n->is_unresolved && n->is_drive && disk_ref_is_unshared(n))
                        return n;
        return NULL;
}

/*
 * Reads the definition, and waits for any storage that does not answer, because an unrecognized disk would get no
 * lease. QEMU would have to wait for that storage anyway.
 */
int job_definition_read(Job *j, const HookEvent *e, Definition *ret, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + job_get_core(j)->stall_wait_s * USEC_PER_SEC;

        for (;;) {
                int r = read_once(j, e, ret, err);
                const DiskRef *late;

                if (r >= 0)
                        r = job_guest_add_bases(j, &ret->guest, err);
                late = find_unresolved(&ret->guest);
                if (!late || (r < 0 && r != -ETIMEDOUT))
                        return r;
                /*
                 * Don't wait for the storage in the events after `prepare`. The disks that were recognized get or lose
                 * their leases now, and the other disks later.
                 */
                if (e->operation > HOOK_PREPARE)
                        return 0;
                if (now_usec() > end_usec)
                        return error_set(err, -ETIMEDOUT,
                                         MSG(STORAGE_DISK_NOT_ANSWER,
                                             "the storage of disk %s does not answer: see `pvesm status`"),
                                         late->path);
                TRY(job_sleep(j, USEC_PER_SEC, err));
        }
}

/* --- checking the definitions of thin and qcow2 disks before a start */

static bool is_qcow2_device(Job *j, const DiskRef *disk)
{
        return disk->is_drive && !disk->is_readonly && path_is_device(disk->path ?: "") && is_qcow2_volume(j, disk);
}

/*
 * Checks a thin disk's definition. The guest must see the qcow2 image instead of the raw device, and must pause if the
 * device grows too late.
 */
static int check_thin_disk(Job *j, const DiskRef *disk, struct storaged_error *err)
{
        const bool is_raw = str_eq(disk->format, "raw");
        AUTO_JSON *row = NULL;

        if ((is_raw || disk->never_pauses) && is_qcow2_device(j, disk))
                TRY(ask(j, VOLUME_STAT, disk->volid, &row, err));
        if (!json_get(row, "space"))
                return 0;
        if (is_raw)
                return error_set(err, -EINVAL,
                                 "thin disk '%s' is defined as type='raw', so the guest would overwrite its qcow2 "
                                 "header: set type='qcow2'",
                                 disk->volid);
        return error_set(err, -EINVAL,
                         "thin disk '%s' has error_policy='report' or 'ignore', so writes would fail if it grew too "
                         "late: remove that attribute, or move the disk to a raw volume",
                         disk->volid);
}

static bool writes_to_template(Job *j, const DiskRef *disk)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;

        if (!disk->volid || !disk_ref_is_drive(disk) || !disk_ref_is_unshared(disk))
                return false;
        return volume_info(job_get_core(j), disk->volid, &info, &ignored) >= 0 && json_get_bool(info, "isBase", false);
}

int job_definition_check(Job *j, const Definition *d, struct storaged_error *err)
{
        if (d->unknown_pool)
                return error_set(err, -ENOENT, "can't tell where its disks are: libvirt has no definition of pool '%s'",
                                 d->unknown_pool);
        GUEST_EACH_DISK_REF (disk, &d->guest) {
                TRY(check_thin_disk(j, disk, err));
                if (writes_to_template(j, disk))
                        return error_set(err, -EPERM,
                                         "disk '%s' is a template, which can't be written: give the guest a clone of "
                                         "it, or make the disk read-only",
                                         disk->volid);
                if (TRY(job_guest_writes_to_export(j, disk, err)) > 0)
                        return error_set(
                                err, -EINVAL,
                                "disk %s is part of an export, which the guest would change: define the guest, "
                                "and copy its disks to a storage with `pvesm guest move`",
                                disk->path);
                if (TRY(has_outdated_layers(j, d, disk, err)) > 0)
                        return error_set(err, -EINVAL,
                                         "the <backingStore> of disk %s does not match its snapshots or template, so "
                                         "the guest would read wrong data: remove that element",
                                         disk->path);
        }
        return old_file_check(j, &d->guest, err);
}

/*
 * Returns the uppermost link of a disk, or NULL. The definition may name it, or the header of an overlay. The headers
 * below it name their backing files within the same set of links.
 */
static const char *find_link(const Definition *d, const DiskRef *drive)
{
        const char *listed = json_get_string(json_get(d->links, drive->slot ?: ""), "link");

        for (const DiskRef *n = drive; n && !listed; n = get_layer_below(&d->guest, n))
                if (layer_is_link(n->path ?: ""))
                        return n->path;
        return listed;
}

static int prepare_link(Job *j, const char *link, const char *below, struct storaged_error *err)
{
        AUTO(disk_ref_deinit) DiskRef volume = { 0 };
        AUTO(freep) char *path = xstrdup(link);

        layer_link_to_path(path);
        TRY(job_guest_locate(j, path, &volume, err));
        TRY(job_guest_choose_volume(j, &volume, err));
        if (!volume.volid)
                return error_set(err, -ENOENT,
                                 MSG(LINK_ON_NO_STORAGE,
                                     "the link %s stands for %s, which is on no storage of this node: give the disk "
                                     "that path"),
                                 link, path);
        return job_disk_links_prepare(j, volume.volid, layer_skip_detour(link), below, err);
}

int job_definition_prepare_links(Job *j, const Definition *d, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, &d->guest) {
                const char *link = disk_ref_is_drive(n) ? find_link(d, n) : NULL;

                if (link)
                        TRY(prepare_link(j, link, json_get_string(json_get(d->links, n->slot ?: ""), "below"), err));
        }
        return 0;
}

/*
 * Refuses a qcow2 file or device that is defined as raw. If its header is gone, the volume has been used as raw, and
 * its guest must still start.
 */
int job_definition_check_headers(Job *j, const Definition *d, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (disk, &d->guest)
                if (guest_has_qcow2_name_as_raw(disk) && TRY(job_guest_has_qcow2_header(j, disk, err)) > 0)
                        return error_set(err, -EINVAL,
                                         "disk %s is defined as type='raw', so the guest would overwrite its qcow2 "
                                         "header: set type='qcow2'",
                                         disk->path);
        return 0;
}
