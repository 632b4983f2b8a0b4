/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The plugin knows the space that each disk needs, and what its layers rule out. This file adds what only the cluster
 * knows: the nodes' releases, the leases, and other work on the disks.
 */
#include "modules/thin/inflate-plan.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/releases.h"
#include "core/storage/action.h"
#include "core/volume/access.h"
#include "core/volume/settle.h"
#include "core/volume/state.h"
#include "modules/guest/inventory.h"
#include "modules/thin/temp-extension.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ACTION_PLAN "inflate-plan"

int job_inflate_read_disks(Job *j, const char *storage, const char *volname, json_object **ret,
                           struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), storage, err);
        const struct storaged_pair volume = { "volume", volname };

        if (!s)
                return err->code;
        if (!type_find_action(s->type, ACTION_PLAN))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(INFLATE_WRONG_TYPE,
                                     "storage '%s' is of type '%s': only thin disks on the type 'lvm' are inflated"),
                                 storage, s->type_name);
        TRY(job_act_here(j,
                         &(ActionCall) { s->type->name, ACTION_PLAN, storage, &volume, volname ? 1 : 0,
                                         .needs_activation = true },
                         ret, err));
        JSON_EACH (disk, json_get(*ret, "disks")) {
                AUTO(freep) char *volid = xasprintf("%s:%s", storage, json_get_string(disk, "volume"));

                JSON_SET(disk, J_STRING("volid", volid));
                json_object_object_del(disk, "volume");
        }
        return 0;
}

/* --- other work on a disk */

int inflate_check_access(const VolumeRecords *v, const char *node, struct storaged_error *err)
{
        if (v->is_shared_disk)
                return error_set(err, -EBUSY,
                                 MSG(INFLATE_SHARED_DISK, "volume '%s' is marked as shared, so other nodes may have it "
                                                          "open: end that with `pvesm shared-volume remove`"),
                                 v->volid);
        return volume_access_next(v, &(VolumeAccess) { TO_CHANGE, node, .keeps_snapshots = true }, err);
}

/* Proxmox VE changes snapshots in several calls, and only the lock in the guest's configuration spans them. */
static int check_guest_locks(const Inventory *guests, const char *volid, struct storaged_error *err)
{
        INVENTORY_EACH (g, guests) {
                const bool changes_snapshots =
                        g->lock && (str_skip(g->lock, "snapshot") || str_eq(g->lock, "rollback"));

                if (changes_snapshots && guest_find_drive(g, volid))
                        return error_set_about(err, -EBUSY, ABOUT(.volume = volid, .guest = g->id),
                                               MSG(INFLATE_GUEST_LOCKED,
                                                   "volume '%s' belongs to guest %s, which is locked "
                                                   "(%s): try again when that has ended"),
                                               volid, g->id, g->lock);
        }
        return 0;
}

int job_inflate_check_configs(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };

        TRY(job_inventory_of_configs(j, volid, &configs, err));
        return check_guest_locks(&configs, volid, err);
}

/* Only the device of the node that extends a layer gets the new size, so that must be the node of the guest. */
static int check_node(const Core *c, const VolumeRecords *v, const Inventory *guests, struct storaged_error *err)
{
        const char *holder = volume_get_holder(v);
        const Guest *user = holder || v->is_local ? NULL : inventory_find_user(guests, v->volid, NULL);

        if (holder && settle_is_lost(c, holder))
                return error_set(err, -EHOSTDOWN,
                                 MSG(INFLATE_HOLDER_OFFLINE, "volume '%s' is active on node '%s', which is offline: "
                                                             "bring that node back, or recover its guest first"),
                                 v->volid, holder);
        if (user && !str_eq(user->node, c->node))
                return error_set_about(err, -EBUSY, ABOUT(.guest = user->id, .node = user->node, .volume = v->volid),
                                       MSG(INFLATE_USED_WITHOUT_LEASE,
                                           "guest %s on node '%s' may use volume '%s' without a "
                                           "lease: run the command on that node"),
                                       user->id, user->node, v->volid);
        return 0;
}

static int check_disk(Job *j, const char *volid, const Inventory *guests, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, volid, &v, err));
        TRY(check_node(c, v, guests, err));
        TRY(inflate_check_access(v, volume_get_holder(v) ?: c->node, err));
        if (TRY(job_temp_extension_is_for_task(j, volid, err)) > 0)
                return error_set(err, -EBUSY,
                                 MSG(INFLATE_TEMPORARILY_EXTENDED,
                                     "volume '%s' is temporarily extended for a task: wait until that has ended"),
                                 volid);
        return check_guest_locks(guests, volid, err);
}

/*
 * Builds the command that removes a lasting obstacle; it stays empty if there is none. For a guest of Proxmox VE it is
 * a command of `qm`, because the guest's configuration has to change, too.
 */
static void build_command(const char *storage, json_object *disk, const Inventory *guests, StrBuf *ret)
{
        const char *volid = json_get_string(disk, "volid");
        const Guest *g = inventory_find_configured(guests, volid, NULL);
        const unsigned vmid = g && g->owner == GUEST_PVE ? g->vmid : 0;

        if (json_get_bool(disk, "clone", false)) {
                /* Proxmox VE moves a running guest's disk within its storage only to another format. */
                const bool needs_raw = vmid > 0 && g->is_running && json_get_uint(disk, "snapshots", 0) == 0;

                strbuf_addf(ret, "pvesm move %s %s --delete 1%s", volid, storage, needs_raw ? " --format raw" : "");
                return;
        }
        if (json_get_bool(disk, "template", false) && vmid > 0)
                strbuf_addf(ret, "qm clone %u $(pvesh get /cluster/nextid) --full 1 && qm destroy %u", vmid, vmid);
        else if (json_get_bool(disk, "template", false))
                strbuf_addf(ret, "pvesm copy %s %s:vm%s && pvesm free %s", volid, storage,
                            strchr(volid_get_file_name(volid), '-') ?: "", volid);
        JSON_EACH (snapshot, json_get(disk, "remove-snapshots")) {
                strbuf_adds(ret, snapshot_i > 0 ? " && " : "");
                if (vmid > 0)
                        strbuf_addf(ret, "qm delsnapshot %u %s", vmid, json_object_get_string(snapshot));
                else
                        strbuf_addf(ret, "pvesm snapshot remove %s %s", volid, json_object_get_string(snapshot));
        }
}

static int add_obstacles(Job *j, const char *storage, const char *volname, json_object *disks,
                         struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        InventoryQuery query = { INVENTORY_VISIBLE, .storage = storage, .trusts_configs = true };

        if (json_count_rows(disks) == 0)
                return 0;
        if (volname)
                query.volid = json_get_string(json_get_row(disks, 0), "volid");
        TRY(job_inventory(j, &query, &guests, err));
        JSON_EACH (disk, disks) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(strbuf_deinit) StrBuf command = STRBUF_INIT;

                build_command(storage, disk, &guests, &command);
                JSON_SET(disk, J_STRING("remedy", command.data));
                if (!json_get(disk, "reason") && check_disk(j, json_get_string(disk, "volid"), &guests, &why) < 0)
                        JSON_SET(disk, J_STRING("reason", why.text));
        }
        return job_check_stop(j, err);
}

/* --- judging the plan as a whole */

static int check_releases(const Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && !s->is_shared ? 0 : releases_check(c, err);
}

static int check_obstacles(json_object *plan, struct storaged_error *err)
{
        JSON_EACH (disk, json_get(plan, "disks")) {
                const char *obstacle = json_get_string(disk, "reason"), *command = json_get_string(disk, "remedy");
                const ErrorObjects about = { .volume = json_get_string(disk, "volid") };

                if (obstacle && command)
                        return error_set_about(err, -EBUSY, &about, "%s: `%s`", obstacle, command);
                if (obstacle)
                        return error_set_about(err, -EBUSY, &about, "%s", obstacle);
        }
        return 0;
}

static int check_space(const char *storage, json_object *plan, struct storaged_error *err)
{
        const uint64_t needs = json_get_uint(plan, "needs", 0), available = json_get_uint(plan, "available", 0);
        uint64_t saving = 0;

        if (needs <= available)
                return 0;
        JSON_EACH (disk, json_get(plan, "disks"))
                saving = MAX(saving, json_get_uint(disk, "snapshot-size", 0));
        if (saving == 0)
                return error_set(err, -ENOSPC,
                                 MSG(INFLATE_LACKS_SPACE,
                                     "storage '%s' lacks %" PRIu64 " MiB of the %" PRIu64
                                     " MiB that the inflation needs: free volumes, or extend the group"),
                                 storage, (needs - available) >> 20, needs >> 20);
        return error_set(err, -ENOSPC,
                         MSG(INFLATE_LACKS_SPACE_SNAPSHOTS,
                             "storage '%s' lacks %" PRIu64 " MiB of the %" PRIu64
                             " MiB that the inflation needs: free volumes, extend the group, or remove snapshots, "
                             "which saves up to %" PRIu64 " MiB for each"),
                         storage, (needs - available) >> 20, needs >> 20, saving >> 20);
}

int inflate_check_plan(const Core *c, const char *storage, json_object *plan, struct storaged_error *err)
{
        if (json_count_rows(json_get(plan, "disks")) == 0)
                return 0;
        TRY(membership_check_quorum(c->members, err));
        TRY(check_releases(c, storage, err));
        TRY(check_obstacles(plan, err));
        return check_space(storage, plan, err);
}

/* Warns if the storage's properties would still tie it to storaged after all its disks were inflated. */
static json_object *list_warnings(const StorageConfig *s, bool has_images)
{
        json_object *warnings = json_array();
        AUTO(freep) char *text = NULL;

        if (storage_is_thin(s))
                text = xasprintf(MSG(INFLATE_NEW_DISKS_STAY_THIN,
                                     "new disks on storage '%s' are still thin: end that with `pvesm set %s --thin 0 "
                                     "--snapshot-as-volume-chain 1`"),
                                 s->id, s->id);
        else if (s && has_images && !storage_has_chains(s))
                text = xasprintf(MSG(INFLATE_NEEDS_CHAIN_PROPERTY,
                                     "snapshots of the qcow2 disks on storage '%s' need `pvesm set %s "
                                     "--snapshot-as-volume-chain 1`"),
                                 s->id, s->id);
        if (text)
                json_array_append(warnings, json_object_new_string(text));
        return warnings;
}

int job_inflate_plan(Job *j, const char *storage, const char *volname, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        AUTO_JSON *plan = NULL;
        uint64_t needs = 0;
        bool has_images;

        TRY(job_inflate_read_disks(j, storage, volname, &plan, err));
        TRY(add_obstacles(j, storage, volname, json_get(plan, "disks"), err));
        JSON_EACH (disk, json_get(plan, "disks"))
                needs += json_get_uint(disk, "needs", 0);
        has_images = json_get_bool(plan, "images", false);
        json_object_object_del(plan, "images");
        JSON_SET(plan, J_UINT("needs", needs),
                 J_VALUE("warnings",
                         volname ? json_array() : list_warnings(config_find(c->config, storage), has_images)));
        if (inflate_check_plan(c, storage, plan, &why) < 0)
                JSON_SET(plan, J_STRING("error", why.text), J_VALUE("error_objects", error_objects_to_json(&why)));
        *ret = TAKE(plan);
        return 0;
}
