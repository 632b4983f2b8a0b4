/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs one node's part of `pvesm manage` and `pvesm unmanage`.
 *
 * Proxmox VE's own code takes no leases, and leaves volumes active. Such a volume keeps its LVM lock, and other nodes
 * can't ask for it, because no lease says which node has it. So `manage` takes the leases of the volumes in use, and
 * deactivates the others. `unmanage` drops the leases again. If one volume fails, the others are still handled.
 */
#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/sorted.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/volume/held.h"
#include "core/volume/lock.h"
#include "core/volume/volume.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/inventory.h"
#include "modules/proxmox/manage.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

typedef struct Reconciliation {
        const char *storage;
        bool is_managed, is_shared, is_check, is_dry_run;
        const char *node;
        Inventory guests;
        StrList leased;      /* the ids of the volumes whose leases this node holds */
        json_object *result; /* borrowed */
} Reconciliation;

static void reconciliation_deinit(Reconciliation *s)
{
        inventory_deinit(&s->guests);
        strlist_deinit(&s->leased);
}

static void note(const Reconciliation *s, const char *list, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
static void note(const Reconciliation *s, const char *list, const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        (void) json_push_unique(json_get(s->result, list), text);
}

/* The volume's name if it is on this storage, else NULL. */
static const char *name_of(const Reconciliation *s, const char *volid)
{
        const char *rest = volid ? str_skip(volid, s->storage) : NULL;

        return rest && *rest == ':' ? rest + 1 : NULL;
}

/* Runs a volume operation on the storage. `flag` names a boolean argument to set, or is NULL. */
static int call(Job *j, const Reconciliation *s, VolumeCall c, const char *flag, json_object **ret,
                struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        if (flag)
                JSON_SET(args, J_BOOL01(flag, true));
        c.storage = s->storage;
        c.args = args;
        return job_volume(j, &c, ret, err);
}

/* --- checking the guests' volumes before a storage becomes managed */

bool manage_covers(const Guest *g, const DiskRef *n)
{
        static const char *const others[] = { "iso/", "vztmpl/", "backup/", "snippets/", "import/", VOLNAME_LOOSE };
        const char *colon = n->volid ? strchr(n->volid, ':') : NULL;

        for (size_t i = 0; colon && i < sizeof(others) / sizeof(others[0]); i++)
                if (str_skip(colon + 1, others[i]))
                        return false;
        return colon && g->vmid > 0 && n->is_configured;
}

const char *manage_get_remedy(int code)
{
        if (code == -ELOOP)
                return MSG(REPLACE_LINK_WHAT_POINTS_BIND, "replace the link by what it points to or by a bind mount, "
                                                          "or move the disk to another storage");
        return code == -EINVAL ? MSG(RENAME_VOLUME_MOVE_DISK, "rename the volume, or move the disk to another storage")
                               : MSG(MAKE_VOLUME_AVAILABLE_NODE, "make the volume available on that node");
}

/*
 * Checks that storaged could activate the guests' volumes. A missing volume is accepted, because its guest can't start
 * whether the storage is managed or not.
 */
static int check_volumes(Job *j, const Reconciliation *s, struct storaged_error *err)
{
        struct storaged_error refusal = STORAGED_ERROR_INIT;
        AUTO_JSON *listed = json_empty_object();
        AUTO_JSON *rows = NULL;

        /*
         * List the storage's volumes first. That saves a call for each volume, and shows whether the storage plugin can
         * start with this storage's definition.
         */
        if (call(j, s, (VolumeCall) { .op = VOLUME_LIST }, NULL, &rows, &refusal) < 0 &&
            (refusal.code == -EINVAL || refusal.code == -EAGAIN))
                note(s, "failed", "%s", refusal.text);
        for (size_t i = 0; i < json_count_rows(rows); i++)
                JSON_SET(listed, J_BOOL01(json_get_string(json_get_row(rows, i), "volid") ?: "", true));
        INVENTORY_EACH (g, &s->guests)
                GUEST_EACH_DISK_REF (n, g) {
                        VolumeCall stat = { .op = VOLUME_STAT, .volname = name_of(s, n->volid) };
                        struct storaged_error why = STORAGED_ERROR_INIT;
                        int r;

                        if (!stat.volname || !manage_covers(g, n) || json_get(listed, n->volid))
                                continue;
                        r = call(j, s, stat, NULL, NULL, &why);
                        if (r < 0 && r != -ENOENT)
                                note(s, "failed", "guest %s has '%s' as %s, which storaged can't activate (%.400s): %s",
                                     g->id, n->volid, n->slot, why.text, manage_get_remedy(r));
                }
        return job_check_stop(j, err);
}

/* --- `manage`: taking leases and deactivating unused volumes */

/* Activates a volume as the plugin does when a guest starts. */
static int activate(Job *j, const Reconciliation *s, const char *volname, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();
        VolumeCall c = { .op = VOLUME_ACTIVATE, .storage = s->storage, .volname = volname, .args = args };
        JobCall *wait;

        wait = job_call_new(j, err, "activating %s", volname);
        if (!wait)
                return err->code;
        claim_call(job_get_core(j), &c, &(ClaimOptions) { .reclaim = true }, job_call_on_reply, wait);
        return job_call_wait(wait, job_stop_at_end, NULL, NULL, err);
}

static void take_leases(Job *j, const Reconciliation *s, const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g) {
                const char *volname = name_of(s, n->volid);
                struct storaged_error why = STORAGED_ERROR_INIT;

                bool needs_lease = n->is_configured && disk_ref_is_in_use(g, n) &&
                                   (disk_ref_is_exclusive(n) || n->role == DISK_REF_CLOUDINIT);

                if (!volname || !needs_lease)
                        continue;
                if (s->is_dry_run) {
                        if (!sorted_has(&s->leased, n->volid))
                                note(s, "done", MSG(GUEST_GETS_LEASE_OF, "guest %s gets the lease of %s"), g->id,
                                     n->volid);
                        continue;
                }
                if (activate(j, s, volname, &why) < 0)
                        note(s, "failed", "guest %s has no lease for %s: %s", g->id, n->slot, why.text);
                else
                        note(s, "done", "activated %s for guest %s", n->volid, g->id);
                (void) fault_point("manage.leased");
        }
}

/* 1 if the volume is active on this node without a lease. */
static int is_left_active(Job *j, const Reconciliation *s, const char *volname, struct storaged_error *err)
{
        AUTO_JSON *holders = NULL;
        bool is_active = false;
        json_object *row;
        int r = call(j, s, (VolumeCall) { .op = VOLUME_HOLDERS, .volname = volname }, NULL, &holders, err);

        for (size_t i = 0; r >= 0 && (row = json_get_row(holders, i)); i++) {
                if (!str_eq(json_get_string(row, "node"), job_get_core(j)->node))
                        continue;
                if (str_eq(json_get_string(row, "what"), "lease"))
                        return 0;
                is_active = true;
        }
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return r;
        return is_active;
}

/*
 * Deactivates a volume that is active without a lease, and then returns 1. Checks again under the lock, since a guest
 * may be starting.
 */
static int deactivate_leftover(Job *j, const Reconciliation *s, const char *volid, struct storaged_error *err)
{
        const char *volname = name_of(s, volid);
        ClusterLock *lock = NULL;
        int r = is_left_active(j, s, volname, err);

        if (r <= 0 || s->is_dry_run)
                return r;
        r = job_lock_volume(j, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err);
        if (r >= 0)
                r = is_left_active(j, s, volname, err);
        if (r > 0 && call(j, s, (VolumeCall) { .op = VOLUME_DEACTIVATE, .volname = volname, .lock = &lock }, NULL, NULL,
                          err) < 0)
                r = err->code;
        if (lock)
                (void) cluster_lock_release(lock);
        return r;
}

static int deactivate_leftovers(Job *j, const Reconciliation *s, struct storaged_error *err)
{
        AUTO_JSON *volumes = NULL;
        json_object *row;

        TRY(call(j, s, (VolumeCall) { .op = VOLUME_LIST }, NULL, &volumes, err));
        for (size_t i = 0; (row = json_get_row(volumes, i)); i++) {
                const char *volid = json_get_string(row, "volid");
                struct storaged_error why = STORAGED_ERROR_INIT;
                int n;

                if (!name_of(s, volid) || inventory_find_user(&s->guests, volid, NULL))
                        continue;
                n = deactivate_leftover(j, s, volid, &why);
                if (n > 0 && s->is_dry_run)
                        note(s, "done", MSG(DEACTIVATED_UNLESS_OPEN, "%s is deactivated, unless a program has it open"),
                             volid);
                else if (n > 0)
                        note(s, "done", "deactivated %s, which nobody uses", volid);
                else if (n < 0)
                        note(s, n == -EBUSY ? "kept" : "failed", "%s stays active without a lease: %s", volid,
                             why.text);
                TRY(job_check_stop(j, err));
        }
        return 0;
}

/* --- `unmanage`: dropping this node's leases */

static int note_lease(void *reconciliation, const char *node, const char *volid)
{
        Reconciliation *s = reconciliation;

        if (str_eq(node, s->node) && name_of(s, volid) && !strlist_has(&s->leased, volid))
                strlist_append(&s->leased, volid);
        return 0;
}

/*
 * Lists this node's leases by reading the lease records, which works even while the storage is down. A damaged record
 * is no error, because it has to be removed by hand anyway.
 */
static int read_leases(Core *c, void *data, struct storaged_error *err)
{
        Reconciliation *s = data;
        int r;

        s->node = c->node;
        r = held_each_on(&c->paths, s->storage, !s->is_shared, note_lease, s, err);
        return r == -EBADMSG ? 0 : r;
}

/*
 * Drops a volume's lease. A guest that does not belong to Proxmox VE keeps its lease, because its manager still uses
 * storaged.
 */
static void drop_lease(Job *j, const Reconciliation *s, const char *volid)
{
        VolumeCall deactivate = { .op = VOLUME_DEACTIVATE, .volname = name_of(s, volid) };
        const Guest *user = inventory_find_user(&s->guests, volid, NULL);
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (user && user->owner != GUEST_PVE)
                note(s, "kept", "%s keeps its lease for guest %s", volid, user->id);
        else if ((!user && call(j, s, deactivate, NULL, NULL, &why) >= 0) ||
                 call(j, s, deactivate, "only_lease", NULL, &why) >= 0)
                note(s, "done", "dropped the lease of %s", volid);
        else
                note(s, "failed", "%s", why.text);
}

/* --- the job that runs this node's part of `manage` or `unmanage` */

static int reconcile(Job *j, Reconciliation *s, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        /* Read storage.cfg again if the storage is unknown, because it may have just been added. */
        int r = config_find(c->config, s->storage) ? 0 : job_read_config(j, err);
        const StorageConfig *config = config_find(c->config, s->storage);
        bool activates;

        *ret = s->result = JSON_OBJECT(J_VALUE("done", json_array()), J_VALUE("kept", json_array()),
                                       J_VALUE("failed", json_array()));
        if (r < 0 || (config && !storage_config_is_enabled_on(config, c->node)))
                return r;
        if (!core_find_usable(c, s->storage, err))
                return err->code;
        activates = type_has_op(config->type, SCHEMA_OP_ACTIVATE_VOLUME);
        s->is_shared = config->is_shared;
        r = job_inventory_here(j, &(InventoryQuery) { .depth = INVENTORY_ALL }, &s->guests, err);
        if (r >= 0 && s->is_check)
                return check_volumes(j, s, err);
        if (r >= 0 && (!s->is_managed || s->is_dry_run))
                r = job_in_io_thread(j, read_leases, s, err);
        strlist_sort(&s->leased);
        inventory_index_build(&s->guests);
        for (size_t i = 0; r >= 0 && !s->is_managed && i < s->leased.n; i++)
                drop_lease(j, s, s->leased.items[i]);
        for (size_t i = 0; r >= 0 && s->is_managed && i < s->guests.guests.n; i++)
                take_leases(j, s, &s->guests.guests.items[i]);
        return r >= 0 && s->is_managed && activates ? deactivate_leftovers(j, s, err) : r;
}

int job_manage_reconcile_here(Job *j, const char *storage, bool is_managed, bool is_dry_run, json_object **ret,
                              struct storaged_error *err)
{
        AUTO(reconciliation_deinit)
        Reconciliation s = { .storage = storage, .is_managed = is_managed, .is_dry_run = is_dry_run };

        if (is_dry_run && !is_managed)
                return error_set_param(err, -EINVAL, "dry-run",
                                       MSG(ONLY_MANAGE_HAS_DRY_RUN, "only `manage` has a dry run"));
        return reconcile(j, &s, ret, err);
}

int job_manage_check_here(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(reconciliation_deinit) Reconciliation s = { .storage = storage, .is_check = true };

        return reconcile(j, &s, ret, err);
}
