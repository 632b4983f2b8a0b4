/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the volumes for which a guest needs leases. helpers/guest/place.c has given each file a volume id, and
 * disk_ref_get_lease() decides which lease a file needs. This file adds the facts that only the daemon knows.
 */
#include "modules/guest/volumes.h"

#include <fnmatch.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/nodes/running.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/places.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

#define HEADERS_TIMEOUT_USEC (60 * USEC_PER_SEC)

void guest_volumes_deinit(GuestVolumes *v)
{
        VEC_EACH (volume, v) {
                free(volume->volid);
                free(volume->path);
        }
        VEC_DEINIT(v);
}

GuestVolume *guest_volumes_find(const GuestVolumes *v, const char *volid)
{
        VEC_EACH (volume, v)
                if (volid_is_same(volume->volid, volid))
                        return volume;
        return NULL;
}

/*
 * Whether `n` is an inactive device below an overlay. The overlay may have any name, and QEMU can't open it until the
 * device is active.
 */
static bool is_inactive_base(const Guest *g, const DiskRef *n)
{
        const DiskRef *drive = guest_find_slot(g, n);

        return n->role == DISK_REF_BACKING && drive && disk_ref_may_be_overlay(drive) &&
               path_is_device(n->path ?: "") && access(n->path, F_OK) < 0;
}

/*
 * Whether the backing device is a golden image, which clones on any number of nodes only read. The base of a guest's
 * own snapshot is not, since the guest will merge into it.
 */
static bool is_golden_image(Job *j, const Guest *g, const DiskRef *n)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(freep) VolumeRecords *v = NULL;

        if (job_read_lease(j, n->volid, &v, &ignored) < 0 || v->is_local || !volume_is_free(v))
                return false;
        (void) job_running_find_nodes(j, n->volid, &nodes, &ignored);
        return nodes.n > 0 || job_has_other_clone(j, g, n);
}

/*
 * Returns whether the volume can have this kind of lease. The name is checked, because any file may lie in a storage's
 * directory. An overlay needs a lease only where another node could write to it.
 */
bool volume_can_have_lease(Core *c, const char *volid, enum disk_ref_lease lease)
{
        struct storaged_volname name;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s =
                volid_split(volid, storage, &volname, NULL) < 0 ? NULL : config_find(c->config, storage);
        int r = s && s->type ? volume_parse_leased(s, volname, &name, NULL) : -ENOENT;

        return r == 0 || (r == VOLNAME_E_LEASE_ONLY && lease != DISK_REF_LEASE_READ && s->is_shared &&
                          core_find_usable(c, storage, NULL));
}

static int add_volume(Job *j, const DiskRef *n, enum disk_ref_lease lease, GuestVolumes *all,
                      struct storaged_error *err)
{
        AUTO(freep) char *volid = lease == DISK_REF_LEASE_READ ? xstrdup(n->volid) : volid_without_snapshot(n->volid);
        GuestVolume *v;

        if (!volid)
                return error_oom(err);
        v = guest_volumes_find(all, volid);
        if (v) {
                v->lease = MAX(v->lease, lease);
                return 0;
        }
        if (!volume_can_have_lease(job_get_core(j), volid, lease))
                return 0;
        VEC_APPEND(all, ((GuestVolume) { .lease = lease, .is_optional = n->is_optional }));
        v = &all->items[all->n - 1];
        /*
         * The lease may be optional, because the name alone does not prove that the volume is on our storage: another
         * Ceph cluster may have a pool of the same name.
         */
        v->is_optional |= !volid_is_overlay(volid) && volume_is_lease_only(job_get_core(j), volid);
        v->volid = TAKE(volid);
        v->is_backing = n->role == DISK_REF_BACKING;
        str_assign(&v->path, n->path);
        return 0;
}

int job_guest_volumes(Job *j, const Guest *g, GuestVolumes *ret, struct storaged_error *err)
{
        int r = 0;

        GUEST_EACH_DISK_REF (n, g) {
                enum disk_ref_lease lease = disk_ref_get_lease(g, n);

                if (lease == DISK_REF_LEASE_KEEP && is_inactive_base(g, n))
                        lease = is_golden_image(j, g, n) ? DISK_REF_LEASE_READ : DISK_REF_LEASE_TAKE;
                if (r >= 0 && lease != DISK_REF_LEASE_NONE)
                        r = add_volume(j, n, lease, ret, err);
        }
        return r;
}

int job_guest_volume_state(Job *j, const char *volid, GuestVolumeState *ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        char boot[BOOT_ID_SIZE] = "";
        const char *activated;

        TRY(job_read_records(j, volid, &v, err));
        (void) boot_id_read(boot);
        activated = volume_get_holder_boot(v, job_get_core(j)->node);
        *ret = (GuestVolumeState) { .is_held = volume_is_held_by(v, job_get_core(j)->node),
                                    .is_from_earlier_boot = *activated && !str_eq(activated, boot),
                                    .is_contested = !v->is_local && !v->is_shared_disk,
                                    .is_moving = v->is_moving,
                                    .is_migrating = volume_is_migrating(v),
                                    .is_followed = volume_may_have_lapsed(v, NULL) && volume_get_activator(v) > 0 };
        return 0;
}

int job_guest_volume_is_switching(Job *j, const char *volid, struct storaged_error *err)
{
        GuestVolumeState state;
        OpLocks holds = { 0 };

        TRY(job_guest_volume_state(j, volid, &state, err));
        if (op_locks_find_here(job_get_core(j), volid, &holds) < 0)
                return error_oom(err);
        return state.is_moving || holds.of[OP_LOCK_SNAPSHOTS].node[0];
}

static bool lacks_layers(const Guest *g, const DiskRef *drive)
{
        GUEST_EACH_DISK_REF (n, g)
                if (n->role == DISK_REF_BACKING && guest_find_slot(g, n) == drive)
                        return false;
        return disk_ref_is_drive(drive) && !drive->is_unresolved && disk_ref_may_be_overlay(drive) &&
               str_eq(drive->format, "qcow2");
}

static int add_bases(Job *j, Guest *g, size_t drive, struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j)), *chains = NULL;
        int r;

        json_array_append(json_ensure(args, "disks", json_array), disk_ref_to_json(g, &g->disk_refs.items[drive]));

        r = job_agent_within(j, HEADERS_TIMEOUT_USEC, "layers", args, &chains, err);
        g->disk_refs.items[drive].is_unresolved |= r == -ETIMEDOUT;
        JSON_EACH (row, json_get_row(chains, 0)) {
                AUTO(disk_ref_deinit) DiskRef n = { 0 };

                if (disk_ref_from_json(row, &n) < 0)
                        return error_oom(err);
                str_assign(&n.slot, g->disk_refs.items[drive].slot);
                n.is_configured = true;
                if (n.role == DISK_REF_BACKING && guest_add_disk_ref(g, &n) < 0)
                        return error_oom(err);
        }
        return r;
}

int job_guest_add_bases(Job *j, Guest *g, struct storaged_error *err)
{
        for (size_t i = 0; !g->is_running && i < g->disk_refs.n; i++)
                if (lacks_layers(g, &g->disk_refs.items[i]))
                        TRY(add_bases(j, g, i, err));
        return 0;
}

bool guest_has_qcow2_name_as_raw(const DiskRef *drive)
{
        const bool is_written = disk_ref_is_drive(drive) && !drive->is_readonly && !drive->is_cdrom;

        return is_written && str_eq(drive->format, "raw") && str_ends_with(drive->volid ?: "", ".qcow2") &&
               path_is_local(drive->path ?: "");
}

static int probe(Job *j, const DiskRef *drive, const char *fact, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", drive->path)), *answer = NULL;

        TRY(job_agent(j, AGENT_LIBVIRT, "probe", NULL, args, &answer, err));
        return json_get_bool(answer, fact, false);
}

int job_guest_has_qcow2_header(Job *j, const DiskRef *drive, struct storaged_error *err)
{
        return probe(j, drive, "qcow2", err);
}

/* `guest export` names a disk's file TARGET-YYYYMMDD-HHMMSS.qcow2. Other disks need no look at their directory. */
#define EXPORTED_NAME "*-[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]-[0-9][0-9][0-9][0-9][0-9][0-9].qcow2"

int job_guest_writes_to_export(Job *j, const DiskRef *drive, struct storaged_error *err)
{
        const bool is_writable = disk_ref_is_drive(drive) && !drive->is_cdrom && !drive->is_readonly;

        if (!is_writable || !path_is_local(drive->path ?: "") || fnmatch(EXPORTED_NAME, drive->path, 0) != 0)
                return 0;
        return probe(j, drive, "exported", err);
}
