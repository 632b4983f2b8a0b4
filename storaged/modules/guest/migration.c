/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether a guest's disks allow a live migration, and lists the migrations that are under way. Each disk goes
 * through the checks in the table `checks`. The first check that fails provides the error code and the reason.
 */
#include "modules/guest/migration.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/module.h"
#include "core/config/config.h"
#include "core/nodes/node-call.h"
#include "core/storage/managed.h"
#include "core/storage/preflight.h"
#include "core/storage/sharing.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/guest.h"
#include "modules/guest/name-conflict.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

/* The result of job_preflight()'s test whether both nodes reach the same storage. */
typedef struct Proof {
        char storage[STORAGE_ID_MAX];
        const char *odd_node; /* the source or target, if it reaches another storage under that name; or NULL */
} Proof;

typedef struct Check {
        const char *target;
        const Guest *guest;
        const char *source;
        bool compares_bases; /* the caller compares local backing files itself */
        VEC(Proof) proofs;
        /* The disk that is being checked. */
        const DiskRef *disk;
        const char *volid, *volname;
        char storage[STORAGE_ID_MAX];
} Check;

static void check_deinit(Check *c)
{
        VEC_DEINIT(&c->proofs);
}

static int check_managed(Job *j, Check *c, struct storaged_error *err)
{
        if (!c->volid)
                return error_set(err, -ENOENT,
                                 MSG(NONE_STORAGES_CANNOT_CHECKED_NODE,
                                     "it is on none of the storages, so it can't be checked on node %s: move it to one "
                                     "with `pvesm move`, or detach it"),
                                 c->target);
        if (volid_split(c->volid, c->storage, &c->volname, err) < 0)
                return err->code;
        return config_find(job_get_core(j)->config, c->storage)
                       ? 0
                       : error_set(err, -ENOENT, PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                   c->storage);
}

static int check_shared(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, c->storage);

        if (s && s->is_shared)
                return 0;
        return error_set(err, -EXDEV, MSG(STORAGE_IS_NOT_SHARED, "storage '%s' is not shared: %s"), c->storage,
                         c->disk->is_cdrom ? MSG(EJECT_MEDIUM, "eject the medium")
                                           : MSG(MOVE_DISK_SHARED_STORAGE, "move the disk to a shared storage"));
}

static bool is_on_shared_storage(const Core *c, const DiskRef *n)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared && volid_is_on(n->volid, c->config->storages[i]->id))
                        return true;
        return false;
}

bool guest_is_local_medium(const Core *c, const DiskRef *drive)
{
        const bool is_medium = drive->is_cdrom || (drive->is_readonly && str_eq(drive->format, "raw"));
        const bool is_file = path_is_local(drive->path) && !path_is_device(drive->path) && !drive->is_unresolved;

        return is_medium && is_file && !is_on_shared_storage(c, drive);
}

bool guest_is_local_layer(const Core *c, const DiskRef *drive, const DiskRef *n)
{
        return (n->role == DISK_REF_BACKING || n->role == DISK_REF_DATA_FILE) && disk_ref_is_current(n) &&
               str_eq(n->slot, drive->slot) && path_is_local(n->path) && is_on_shared_storage(c, drive) &&
               !is_on_shared_storage(c, n);
}

const DiskRef *guest_find_local_layer(const Core *c, const Guest *g, const DiskRef *drive)
{
        GUEST_EACH_DISK_REF (n, g)
                if (guest_is_local_layer(c, drive, n))
                        return n;
        return NULL;
}

static int check_layers(Job *j, Check *c, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, c->guest)
                if (guest_is_local_layer(job_get_core(j), c->disk, n) &&
                    !(c->compares_bases && n->role == DISK_REF_BACKING))
                        return error_set(err, -EXDEV,
                                         "it is built on %s, which is not on a shared storage: " MSG(
                                                 MERGE_DISK_VIRSH_BLOCKPULL_STOP,
                                                 "merge that into the disk with `virsh blockpull`, or stop the guest "
                                                 "and use `qemu-img rebase -b ''`"),
                                         n->path);
        return 0;
}

static int check_enabled(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, c->storage);

        if (s && storage_config_is_enabled_on(s, c->target))
                return 0;
        return error_set(err, -ENODEV,
                         MSG(STORAGE_NOT_ENABLED_NODE_CHECK,
                             "storage '%s' is not enabled on node %s: check its properties 'nodes' and 'disable'"),
                         c->storage, c->target);
}

/*
 * Checks that the storage's locking allows the migration. Proxmox VE's own storage code activates a volume exclusively
 * on the target, which the source node's lock prevents.
 */
static int check_locks(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s;
        Sharing sharing;
        int r;

        r = c->guest->owner == GUEST_PVE ? job_managed_get(j, c->storage, err) : 1;
        s = config_find(job_get_core(j)->config, c->storage);
        if (r != 0 || !s)
                return r;
        TRY(job_ask_sharing(j, s, &sharing, err));
        if (!sharing.locking[0])
                return 0;
        return error_set(
                err, -ENOLCK,
                MSG(STORAGE_HAS_LOCKS_PVE,
                    "storage '%s' has %s locks, which Proxmox VE's own code can't hand over: run 'pvesm manage %s'"),
                c->storage, sharing.locking, c->storage);
}

static int check_io(Job *j, Check *c, struct storaged_error *err)
{
        (void) j;
        return c->disk->io_status
                       ? error_set(err, -EIO, MSG(HAS_I_O_ERROR, "it has an I/O error: resume the guest first"))
                       : 0;
}

static int check_reachable(Job *j, Check *c, struct storaged_error *err)
{
        const NodeCall call = { .node = c->target,
                                .method = "GET",
                                .path = { "storage", c->storage, "content", c->volid } };
        const NodeCall for_loose = {
                c->target, "GET", { "storage", c->storage, "holders" }, { { "volume", c->volid } }
        };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_node_call(j, volume_is_lease_only(job_get_core(j), c->volid) ? &for_loose : &call, NULL, &why);

        return r < 0 ? error_quote(err, r, &why, MSG(NODE_CANNOT_REACH, "node %s can't reach it: %s"), c->target,
                                   why.text)
                     : 0;
}

static int prove(Job *j, Check *c, Proof *ret, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, c->storage);
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO_JSON *rows = NULL;

        VEC_EACH (known, &c->proofs)
                if (str_eq(known->storage, c->storage)) {
                        *ret = *known;
                        return 0;
                }
        if (!s || !preflight_is_needed(job_get_core(j), s))
                return 0;
        strlist_append(&nodes, c->source);
        strlist_append(&nodes, c->target);
        /*
         * Use job_preflight() only to find nodes that see different storages under one name. check_reachable() has
         * already tested whether the target can reach the disk.
         */
        if (job_preflight(j, s, false, &nodes, &rows, err) < 0 && !rows)
                return err->code;
        memcpy(ret->storage, c->storage, sizeof(ret->storage));
        JSON_EACH (row, rows) {
                const char *node = json_get_string(row, "node");

                if (ret->odd_node || !str_eq(json_get_string(row, "state"), "differs"))
                        continue;
                if (str_eq(node, c->source))
                        ret->odd_node = c->source;
                else if (str_eq(node, c->target))
                        ret->odd_node = c->target;
        }
        VEC_APPEND(&c->proofs, *ret);
        return 0;
}

/* Checks that both nodes reach the same storage. A volume of the same name proves nothing: it may be an old copy. */
static int check_identity(Job *j, Check *c, struct storaged_error *err)
{
        Proof proof = { 0 };

        TRY(prove(j, c, &proof, err));
        if (!proof.odd_node)
                return 0;
        return error_set(err, -EXDEV,
                         MSG(REACHES_DIFFERENT_STORAGE,
                             "node %s reaches a different storage under the name '%s': see 'pvesm doctor'"),
                         proof.odd_node, c->storage);
}

int migrate_check_lease(const Guest *g, const DiskRef *disk, const VolumeRecords *v, const char *target,
                        struct storaged_error *err)
{
        if (v->is_moving || disk->mirror)
                return error_set(
                        err, -EBUSY,
                        MSG(MOVED_ANOTHER_STORAGE, "it is being moved to another storage: wait until that has ended"));
        if (!disk_ref_is_unshared(disk) || v->is_shared_disk)
                return 0;
        if (!volume_is_free(v))
                return volume_check_migration(v, g->node, target, err);
        /* No lease is needed for a disk that is not attached, or for Proxmox VE, which activates volumes by itself. */
        if (!disk->is_attached || g->owner == GUEST_PVE)
                return 0;
        return error_set(err, -ENOLCK,
                         MSG(NO_LEASE_HAND_OVER_YET,
                             "it has no lease to hand over yet: try again, or see 'pvesm doctor' on node %s"),
                         g->node);
}

static int check_lease(Job *j, Check *c, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, c->volid, &v, err));
        return migrate_check_lease(c->guest, c->disk, v, c->target, err);
}

static const struct {
        const char *code;
        int (*run)(Job *j, Check *c, struct storaged_error *err);
} checks[] = {
        { "unmanaged", check_managed },     { "local", check_shared },       { "local", check_layers },
        { "disabled", check_enabled },      { "locks", check_locks },        { "io-error", check_io },
        { "unreachable", check_reachable }, { "different", check_identity }, { "lease", check_lease },
};

/*
 * Runs the migration checks for one disk. Returns the code of the first check that fails, or NULL. A path that the
 * guest's configuration declares as shared is accepted without checks.
 */
static const char *check_disk(Job *j, Check *c, const DiskRef *disk, struct storaged_error *why)
{
        if (c->guest->owner == GUEST_LIBVIRT && guest_is_local_medium(job_get_core(j), disk))
                return NULL; /* the migration itself compares that file on both nodes */
        c->disk = disk;
        c->volid = disk->volid;
        const bool may_be_overlay = disk_ref_may_be_overlay(disk) && !volid_is_loose(disk->volid);
        GUEST_EACH_DISK_REF (n, c->guest) /* an overlay that lies beside its volume migrates with the volume */
                if (may_be_overlay && file_has_same_stem(disk->volid, n->volid) &&
                    disk_ref_get_lease(c->guest, n) == DISK_REF_LEASE_TAKE)
                        c->volid = n->volid;
        for (size_t i = 0; i < ELEMENTSOF(checks) && (disk->volid || !disk->is_everywhere); i++)
                if (checks[i].run(j, c, why) < 0)
                        return checks[i].code;
        return NULL;
}

int job_migrate_check_disks(Job *j, const Guest *g, const char *target, const StrList *copied_slots,
                            struct storaged_error *err)
{
        Check c = { .target = target, .guest = g, .source = g->node, .compares_bases = true };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = 0;

        GUEST_EACH_DISK_REF (disk, g)
                if (disk_ref_is_drive(disk) && !strlist_has(copied_slots, disk->slot ?: "") &&
                    check_disk(j, &c, disk, &why)) {
                        r = error_quote(err, why.code, &why, MSG(ON_DISK, "disk %s: %s"), disk->slot, why.text);
                        break;
                }
        VEC_DEINIT(&c.proofs);
        return r;
}

bool guest_backup_blocks_migration(const Core *c, const Guest *g)
{
        return str_eq(g->pinned, GUEST_IN_BACKUP) && !MODULE_CALL(has_yielding_backup, false, c, g->uuid);
}

static int check_guest(const Core *core, const Check *c, struct storaged_error *err)
{
        const Member *target = membership_find(core->members, c->target);

        if (!target || !target->is_online)
                return error_set(err, -EHOSTDOWN, MSG(NODE_IS_OFFLINE, "node %s is offline"), c->target);
        if (!c->guest->is_running)
                return error_set(err, -ESRCH, MSG(NOT_RUNNING, "it is not running"));
        if (c->guest->problem)
                return error_set(err, -EBUSY, "%s", c->guest->problem);
        if (guest_backup_blocks_migration(core, c->guest))
                return error_set(err, -EBUSY, "%s", c->guest->pinned);
        if (c->guest->lock)
                return error_set(err, -EBUSY, MSG(IT_IS_LOCKED, "it is locked (%s)"), c->guest->lock);
        return membership_check_quorum(core->members, err);
}

static void check_all(Job *j, Check *c, json_object *result)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *rows = json_ensure(result, "disks", json_array);
        bool is_possible = check_guest(job_get_core(j), c, &why) >= 0;

        JSON_SET(result, J_STRING("guest", c->guest->id), J_STRING("node", c->source), J_STRING("target", c->target),
                 J_TEXT("reason", why.text));
        GUEST_EACH_DISK_REF (disk, c->guest) {
                const char *code;
                json_object *row;

                if (!disk_ref_is_drive(disk))
                        continue;
                code = check_disk(j, c, disk, &why);
                row = json_push_object(rows);
                JSON_SET(row, J_BOOL01("possible", !code), J_STRING("code", code),
                         J_STRING("reason", code ? why.text : NULL), J_STRING("key", disk->slot),
                         J_STRING("volume", disk->volid), J_STRING("path", disk->path));
                is_possible &= !code;
        }
        JSON_SET(result, J_BOOL01("possible", is_possible));
}

static size_t count_running(const Inventory *v, const char *name)
{
        size_t n = 0;

        INVENTORY_EACH (g, v)
                n += g->is_running && guest_has_name(g, name);
        return n;
}

int job_migrate_check(Job *j, const char *name, const char *target, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *result = json_empty_object();
        AUTO(check_deinit) Check c = { .target = target };

        if (!membership_find(job_get_core(j)->members, target))
                return error_set_param(err, -EINVAL, "target",
                                       PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node),
                                       target);
        TRY(job_inventory_of_online_nodes(j, name, &guests, err));
        c.guest = inventory_find_named(&guests, name);
        c.source = c.guest ? c.guest->node : NULL;
        if (!c.source)
                return error_set_about(
                        err, -ENOENT, ABOUT(.guest = name),
                        MSG(NO_ONLINE_NODE_GUEST, "no online node has a guest '%s': see 'pvesm guest list'"), name);
        TRY(name_conflict_check(&guests, c.guest, name, err));
        if (count_running(&guests, name) > 1)
                return error_set_param(err, -EINVAL, "guest",
                                       MSG(SEVERAL_RUNNING_GUESTS_NAMED,
                                           "several running guests are named '%s': see 'pvesm guest list'"),
                                       name);
        if (str_eq(c.source, target))
                return error_set_param(err, -EINVAL, "target",
                                       MSG(GUEST_ALREADY_NODE, "guest %s is already on node %s"), name, target);
        check_all(j, &c, result);
        *ret = TAKE(result);
        return job_check_stop(j, err);
}

/*
 * --- listing the tickets of unfinished migrations. They are read without a lock, because each is replaced atomically.
 */

typedef struct Listed {
        char *volume;
        Ticket ticket;
        struct storaged_error damage; /* why the migration ticket can't be read; the code is 0 if it can */
} Listed;

typedef VEC(Listed) Listing;

static void listing_deinit(Listing *l)
{
        VEC_EACH (one, l)
                free(one->volume);
        VEC_DEINIT(l);
}

static int add_ticket(const Core *c, const char *volume, Listing *l)
{
        Listed one = { 0 };
        AUTO(freep) char *path = NULL;
        int r;

        TRY(ticket_path(&c->paths, volume, &path));
        r = ticket_load(path, volume, &one.ticket, &one.damage);
        if (r != -EBADMSG && (r < 0 || one.ticket.state == TICKET_NONE))
                return r;
        one.damage.code = r;
        VEC_APPEND(l, one);
        str_assign(&l->items[l->n - 1].volume, volume);
        return 0;
}

static int read_tickets(Core *c, void *listing, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        int r = ticket_list(&c->paths, &volumes);

        for (size_t i = 0; r >= 0 && i < volumes.n; i++)
                r = add_ticket(c, volumes.items[i], listing);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_MIGRATION_TICKETS, "can't read the migration tickets: %s"),
                                 fs_strerror(r))
                     : 0;
}

static int describe_ticket(const Listed *one, json_object *row)
{
        const Ticket *t = &one->ticket;

        JSON_SET(row, J_STRING("volume", one->volume));
        if (one->damage.code < 0)
                JSON_SET(row, J_STRING("state", "damaged"), J_STRING("reason", one->damage.text));
        else
                JSON_SET(row, J_STRING("state", ticket_state_to_string(t->state)), J_STRING("source", t->source),
                         J_STRING("target", t->target), J_UINT("created", t->created), J_UINT("expires", t->expires));
        return 0;
}

static void describe_guest(Core *c, const Inventory *guests, const char *volume, json_object *row)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;
        const Guest *guest;

        if (volume_info(c, volume, &info, &why) < 0)
                return;
        (void) json_copy_members(row, info, (const char *const[]) { "vmid", NULL });
        guest = inventory_find_configured(guests, volume, NULL);
        if (!guest)
                guest = guests_find_vmid(guests, json_get_uint(info, "vmid", 0));
        if (guest)
                JSON_SET(row, J_VALUE("guest", guest_to_summary(guest)));
}

int job_migrate_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(listing_deinit) Listing listing = { 0 };
        AUTO_JSON *rows = json_array();

        TRY(rows ? job_in_io_thread(j, read_tickets, &listing, err) : error_oom(err));
        if (listing.n > 0)
                TRY(job_guests_recorded(j, &guests, err));
        VEC_EACH (one, &listing) {
                json_object *row = json_push_object(rows);

                if (describe_ticket(one, row) < 0)
                        return error_oom(err);
                describe_guest(job_get_core(j), &guests, one->volume, row);
        }
        *ret = TAKE(rows);
        return 0;
}
