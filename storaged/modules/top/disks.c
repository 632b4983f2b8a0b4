/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk's figures are the sum of its own devices: the volume, and the layers of its snapshots. A linked clone's
 * template is left out, because the kernel can't tell which clone has read from it.
 */
#include "modules/top/disks.h"

#include <sys/stat.h>

#include "access/access.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/inventory.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define LIBVIRT_TIMEOUT_USEC (5 * USEC_PER_SEC)

void metered_disks_deinit(MeteredDisks *disks)
{
        VEC_EACH (disk, &disks->all) {
                free(disk->guest);
                free(disk->name);
                free(disk->uuid);
                free(disk->slot);
                free(disk->volid);
                free(disk->storage);
                free(disk->domain);
                strlist_deinit(&disk->paths);
        }
        VEC_DEINIT(&disks->all);
        disks->listed_usec = 0;
}

bool storage_has_io_counters(const StorageConfig *s)
{
        return path_is_device(storage_get_traits(s)->location) || storage_maps_images(s);
}

/* --- listing the disks */

/*
 * Returns a new string with the volume's device, or NULL. The storage is asked only if its definition does not tell,
 * because a slow storage is what the user is looking for.
 */
static char *locate_volume(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { .op = VOLUME_PATH, .storage = storage };
        AUTO(freep) char *location = NULL;
        AUTO_JSON *answer = NULL;
        const StorageConfig *s;

        if (!volid || volid_split(volid, storage, &call.volname, NULL) < 0)
                return NULL;
        s = config_find(job_get_core(j)->config, storage);
        if (!s || !storage_has_io_counters(s) || storage_expand(s, storage_get_traits(s)->location, &location) < 0)
                return NULL;
        if (path_is_device(location) && !storage_has_whole_luns(s))
                return xasprintf("%s/%s", location, volname_canonical(call.volname));
        if (job_volume(j, &call, &answer, &ignored) < 0)
                return NULL;
        return xstrdup(json_get_string(answer, "path"));
}

/* Adds the reference's device, if it has one. A container, or a QEMU that does not answer, reports no path. */
static void add_device(Job *j, MeteredDisk *disk, const DiskRef *ref)
{
        AUTO(freep) char *device = path_is_device(ref->path) ? xstrdup(ref->path) : locate_volume(j, ref->volid);
        AUTO(freep) char *path = NULL;

        if (!path_is_device(device))
                return;
        path = xasprintf("%s%s", job_get_core(j)->paths.root, device);
        strlist_append(&disk->paths, path);
}

static bool is_disk_in_use(const Guest *g, const DiskRef *ref)
{
        bool is_firmware = ref->is_readonly && !ref->volid && !path_is_device(ref->path);

        if (ref->is_cdrom || is_firmware)
                return false;
        if (disk_ref_is_drive(ref))
                return ref->is_attached || ref->is_written || g->is_container;
        /* If QEMU can't be asked, only the files that it has open for writing show its disks. */
        return g->problem && ref->is_written && ref->volid;
}

static const char *get_slot(const DiskRef *ref)
{
        if (!ref->is_drive)
                return volid_get_file_name(ref->volid);
        return str_skip(ref->slot, "drive-") ?: ref->slot;
}

static MeteredDisk describe_disk(Job *j, const Guest *g, const DiskRef *ref)
{
        MeteredDisk disk = { .guest = xstrdup(g->id),
                             .name = xstrdup(g->name),
                             .uuid = xstrdup(access_get_uuid(g)),
                             .slot = xstrdup(get_slot(ref)),
                             .volid = xstrdup(ref->volid) };

        add_device(j, &disk, ref);
        if (g->owner == GUEST_LIBVIRT && disk.paths.n > 0)
                disk.domain = xstrdup(g->uuid);
        disk.counts.wanted_usec = now_usec();
        if (!ref->volid)
                return disk;
        disk.storage = xstrndup(ref->volid, strcspn(ref->volid, ":"));
        GUEST_EACH_DISK_REF (layer, g)
                if (disk_ref_is_on_snapshot_of(layer, ref->volid))
                        add_device(j, &disk, layer);
        return disk;
}

/* Returns a new string with what identifies a disk in the metrics. */
static char *make_key(const char *guest, const char *slot, const char *volid)
{
        return xasprintf("%s\n%s\n%s", guest, slot, volid ?: "");
}

/* `positions` has the position of each disk in `disks`, under its key. */
static void add_guest(Job *j, MeteredDisks *disks, json_object *positions, const Guest *g)
{
        GUEST_EACH_DISK_REF (ref, g) {
                AUTO(freep) char *key = is_disk_in_use(g, ref) ? make_key(g->id, get_slot(ref), ref->volid) : NULL;

                if (!key || json_get(positions, key))
                        continue;
                JSON_SET(positions, J_UINT(key, disks->all.n));
                const MeteredDisk disk = describe_disk(j, g, ref);
                VEC_APPEND(&disks->all, disk);
        }
}

int job_metered_disks_update(Job *j, MeteredDisks *disks, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE, .is_urgent = true };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *positions = json_empty_object();
        MeteredDisks found = { 0 };

        TRY(job_inventory_here(j, &query, &guests, err));
        INVENTORY_EACH (g, &guests)
                if (g->is_running)
                        add_guest(j, &found, positions, g);
        VEC_EACH (known, &disks->all) {
                AUTO(freep) char *key = make_key(known->guest, known->slot, known->volid);
                const uint64_t position = json_get_uint(positions, key, UINT64_MAX);

                if (position >= found.all.n)
                        continue;
                found.all.items[position].total = known->total;
                found.all.items[position].counts = known->counts;
        }
        metered_disks_deinit(disks);
        *disks = found;
        disks->listed_usec = now_usec();
        return 0;
}

/* --- measuring */

static bool has_domains(const MeteredDisks *disks)
{
        VEC_EACH (disk, &disks->all)
                if (disk->domain)
                        return true;
        return false;
}

int job_metered_disks_ask_libvirt(Job *j, MeteredDisks *disks, struct storaged_error *err)
{
        AUTO_JSON *domains = NULL;

        if (!has_domains(disks))
                return 0;
        TRY(job_libvirt_within(j, LIBVIRT_TIMEOUT_USEC, "io-counters", NULL, &domains, err));
        VEC_EACH (disk, &disks->all) {
                json_object *reading = disk->domain ? json_get(json_get(domains, disk->domain), disk->slot) : NULL;

                if (reading)
                        guest_counts_advance(&disk->counts, reading, now_usec());
        }
        return 0;
}

/*
 * Follows the links each time, because a name such as dm-7 passes to another guest's volume after a deactivation. No
 * device is opened, so a dead disk can't block the lookup.
 */
IoActivity metered_disk_measure(const MeteredDisk *disk, const Interval *interval)
{
        AUTO(strlist_deinit) StrList counted = STRLIST_INIT;
        IoActivity activity = { 0 };

        VEC_EACH (path, &disk->paths) {
                const char *device = NULL;
                struct stat st;

                if (stat(*path, &st) == 0 && S_ISBLK(st.st_mode))
                        device = interval_get_name(interval, st.st_rdev);
                if (!device || strlist_has(&counted, device))
                        continue;
                strlist_append(&counted, device);
                io_activity_add(&activity, interval, device);
        }
        return activity;
}

void metered_disks_record(MeteredDisks *disks, const Interval *interval)
{
        VEC_EACH (disk, &disks->all) {
                IoActivity activity = metered_disk_measure(disk, interval);

                io_counters_add(&disk->total, &activity.done);
        }
}
