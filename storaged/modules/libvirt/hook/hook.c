/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles the events of libvirt's hook, so that the node on which a guest runs holds the leases of its disks.
 *
 * Only the events `prepare` and `restore` can be refused. For the other events, each volume is handled on a best-effort
 * basis. During `pvesm guest migrate`, the migration tickets are handled by modules/migration instead.
 */
#include "modules/libvirt/hook/hook.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/module.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/nodes/node-call.h"
#include "core/volume/migrate.h"
#include "core/volume/state.h"
#include "core/volume/voided-task.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest-domain/copy.h"
#include "modules/guest-domain/follow.h"
#include "modules/guest-domain/disk-links.h"
#include "modules/guest-domain/outdated.h"
#include "modules/guest-domain/unsaved.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/places.h"
#include "modules/guest/volumes.h"
#include "modules/ha/agent/agent.h"
#include "modules/libvirt/arrival.h"
#include "modules/libvirt/checkpoints.h"
#include "modules/libvirt/copy.h"
#include "modules/libvirt/hook/conflicts.h"
#include "modules/libvirt/hook/definition.h"
#include "modules/libvirt/hook/memory.h"
#include "modules/libvirt/module-state.h"
#include "modules/migration/autostart.h"
#include "modules/migration/migration.h"
#include "modules/migration/traces.h"
#include "wire/command-name.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

/* If an event is older than this, the leases may no longer be those that the guest had when it was saved. */
#define FRESH_USEC (30 * USEC_PER_SEC)
/* The longest time from libvirt's announcement of an incoming guest to the guest's start. */
#define ANNOUNCED_USEC (600 * USEC_PER_SEC)

typedef struct Hook {
        Core *core;
        HookEvent event;
        Definition definition;
        GuestVolumes volumes; /* the volumes that are activated and released with the guest */
        Saved saved;
        Migration migration; /* zeroed unless `pvesm guest migrate` is migrating the guest */
        json_object *warnings;
} Hook;

static void hook_deinit(Hook *h)
{
        hook_event_deinit(&h->event);
        definition_deinit(&h->definition);
        guest_volumes_deinit(&h->volumes);
        saved_deinit(&h->saved);
        migration_deinit(&h->migration);
        json_object_put(h->warnings);
}

static int warn(Hook *h, const char *text, struct storaged_error *err)
{
        return json_push_unique(h->warnings, text) < 0 ? error_oom(err) : 0;
}

/* --- operations on one volume of the guest. `records` is NULL if the guest only reads the volume. */

typedef int volume_fn(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records, struct storaged_error *err);

static int call_volume(Job *j, enum volume_op op, const GuestVolume *v, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(
                J_STRING("mode", op == VOLUME_ACTIVATE && v->lease == DISK_REF_LEASE_READ ? "read-only" : NULL));
        char storage[STORAGE_ID_MAX];
        VolumeCall what = { op, storage, .args = args };
        JobCall *call;

        TRY(volid_split(v->volid, storage, &what.volname, err));
        call = job_call_new(j, err, "%s volume '%s'", op == VOLUME_ACTIVATE ? "activating" : "deactivating", v->volid);
        if (!call)
                return err->code;
        claim_call(job_get_core(j), &what, &(ClaimOptions) { 0 }, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

static int activate(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records, struct storaged_error *err)
{
        (void) h, (void) records;
        return call_volume(j, VOLUME_ACTIVATE, v, err);
}

static int activate_if_free(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records,
                            struct storaged_error *err)
{
        return records && volume_is_free(records) ? activate(j, h, v, records, err) : 0;
}

static int activate_if_held(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records,
                            struct storaged_error *err)
{
        return !records || volume_is_held_by(records, h->core->node) ? activate(j, h, v, records, err) : 0;
}

static const char *get_other_holder(const Hook *h, const VolumeRecords *records)
{
        return records && volume_get_place(records, h->core->node) == HELD_ELSEWHERE && !volume_get_target(records)
                       ? volume_get_holder(records)
                       : NULL;
}

static uint64_t get_usec_since_announcement(const Hook *h)
{
        return h->event.time_usec -
               MIN(h->event.time_usec, json_get_uint(libvirt_module_state(h->core)->announced, h->event.uuid, 0));
}

static int ask_for_ticket(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records,
                          struct storaged_error *err)
{
        NodeCall call = { get_other_holder(h, records),
                          "POST",
                          { "migrate" },
                          .form = { { "uuid", h->event.uuid },
                                    { "op", "prepare" },
                                    { "volume", v->volid },
                                    { "target", h->core->node } } };
        int r = call.node && membership_is_cluster(h->core->members) ? job_node_call(j, &call, NULL, err) : 0;

        /*
         * Ignore the failure if a migration ticket to this node already exists, because the administrator may have
         * prepared it.
         */
        return r < 0 && volume_is_migrating(records) && str_eq(records->ticket.target, h->core->node) ? 0 : r;
}

static int decide_ticket(Job *j, const GuestVolume *v, enum migrate_op op, struct storaged_error *err)
{
        return job_migrate_volume(j, &(MigrateCall) { .op = op, .volume = v->volid }, err);
}

/*
 * Returns true if this node keeps the volume's lease for another guest's saved memory. That memory stays valid if the
 * event's guest only reads the volume, or if its start was refused.
 */
static bool is_kept_for_another(Job *j, const Hook *h, const GuestVolume *v)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;

        return job_read_lease(j, v->volid, &records, &ignored) >= 0 && volume_is_held_by(records, h->core->node) &&
               saved_check_none(h->core, records, true, &ignored) < 0;
}

/*
 * Decides the migration ticket of a guest that has ended on the source node. If libvirt does not say that the guest has
 * migrated, the target may still run it, because virsh may have abandoned the migration.
 */
static int decide_on_source(Job *j, Hook *h, const GuestVolume *v, const Ticket *t, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int copy = DOMAIN_COPY_NONE;

        /* Older releases of libvirt don't say why a guest has ended. It is then assumed to have migrated. */
        if (str_eq(h->event.reason, "migrated") || str_eq(h->event.reason, "-"))
                return decide_ticket(j, v, MIGRATE_COMMIT, err);
        if (membership_is_cluster(h->core->members) && t->state != TICKET_ABORTING)
                copy = job_copy_ask_state(j, t->target, h->event.uuid, &ignored);
        if (copy == DOMAIN_COPY_NONE)
                return decide_ticket(j, v, MIGRATE_ABORT, err);
        /* In any other case the target decides: it aborts if its copy ends, and otherwise commits (see arrival.h). */
        return copy == DOMAIN_COPY_ACTIVE ? decide_ticket(j, v, MIGRATE_COMMIT, err) : 0;
}

static int release(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records, struct storaged_error *err)
{
        const char *here = h->core->node, *reason = h->event.reason;
        enum volume_place place = records ? volume_get_place(records, here) : HELD_NOWHERE;
        bool has_ticket = records && volume_is_migrating(records);
        int r;

        if (strlist_has(&h->migration.volumes, v->volid))
                return 0;
        if (records && saved_keeps(&h->saved, h->event.has_managed_save, records, here))
                return 0;
        if (!has_ticket && is_kept_for_another(j, h, v))
                return 0;
        if (place == HELD_LEAVING)
                return decide_on_source(j, h, v, &records->ticket, err);
        if (place == HELD_ARRIVING)
                return decide_ticket(j, v, str_eq(reason, "migrated") ? MIGRATE_COMMIT : MIGRATE_ABORT, err);
        /*
         * The guest was refused on this node. Abort its migration ticket to this node, which would otherwise keep the
         * guest from migrating elsewhere.
         */
        if (place == HELD_ELSEWHERE && has_ticket)
                return str_eq(records->ticket.target, here) ? decide_ticket(j, v, MIGRATE_ABORT, err) : 0;
        r = call_volume(j, VOLUME_DEACTIVATE, v, err);
        if (r != -EBUSY || !has_ticket)
                return r;
        /* Abort the migration ticket, because the guest has ended before the target node joined the migration. */
        TRY(decide_ticket(j, v, MIGRATE_ABORT, err));
        return call_volume(j, VOLUME_DEACTIVATE, v, err);
}

static int add_lease(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records, struct storaged_error *err)
{
        (void) j, (void) v, (void) err;
        if (records)
                saved_add_lease(&h->saved, records, h->core->node);
        return 0;
}

/* Asks the node that holds the volume's lease to release it. That node refuses if a guest uses the volume. */
static int ask_to_release(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records,
                          struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const NodeCall call = { get_other_holder(h, records),
                                "POST",
                                { "storage", storage, "release" },
                                .form = { { "volume", v->volid } } };
        const char *volname;

        if (!call.node)
                return 0;
        TRY(volid_split(v->volid, storage, &volname, err));
        return job_node_call(j, &call, NULL, err);
}

/* --- applying an operation to all volumes of the guest */

static int with_records(Job *j, Hook *h, volume_fn *fn, const GuestVolume *v, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *records = NULL;

        TRY(v->lease == DISK_REF_LEASE_READ || fn == activate ? 0 : job_read_records(j, v->volid, &records, err));
        return fn(j, h, v, records, err);
}

static int for_all(Job *j, Hook *h, volume_fn *fn, struct storaged_error *err)
{
        for (size_t i = 0; i < h->volumes.n; i++)
                TRY(with_records(j, h, fn, &h->volumes.items[i], err));
        return 0;
}

/* Calls `fn` for each volume, also after a failure. A failure becomes a warning, unless the hook should try again. */
static int try_all(Job *j, Hook *h, volume_fn *fn, struct storaged_error *err)
{
        int r = 0;

        VEC_EACH (v, &h->volumes) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int n = with_records(j, h, fn, v, &why);

                if (n < 0 && hook_error_may_pass(n))
                        r = error_quote(err, n, &why, "%s", why.text);
                else if (n < 0 && warn(h, why.text, err) < 0)
                        return -ENOMEM;
        }
        return r;
}

/* --- the handlers of the hook's events */

/* Records whether the guest is being restored. A failure is ignored, since a full disk must not keep the guest down. */
static void note_restore(Hook *h, bool is_restored)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!h->saved.exists || h->saved.is_restored == is_restored)
                return;
        h->saved.is_restored = is_restored;
        (void) saved_store(h->core, h->event.uuid, &h->saved, &ignored);
}

static int note_leases(Job *j, Hook *h, struct storaged_error *err)
{
        TRY(try_all(j, h, activate_if_free, err)); /* a disk may have been plugged in just now */
        saved_note_save(&h->saved, h->event.name, &h->event.fingerprint, 0);
        TRY(for_all(j, h, add_lease, err));
        return saved_store(h->core, h->event.uuid, &h->saved, err);
}

static bool is_fresh(const HookEvent *e)
{
        return clock_usec(CLOCK_REALTIME) < e->time_usec + FRESH_USEC;
}

static int on_stopped(Job *j, Hook *h, struct storaged_error *err)
{
        return is_fresh(&h->event) ? note_leases(j, h, err) : 0;
}

static int on_release(Job *j, Hook *h, struct storaged_error *err)
{
        disk_links_follow_soon(h->core, h->event.name);
        if (str_eq(h->event.reason, "saved"))
                TRY(on_stopped(j, h, err));
        TRY(try_all(j, h, release, err));
        /* A restore has either failed, or its guest has ended. In the second case, the saved memory is outdated now. */
        note_restore(h, false);
        return 0;
}

/*
 * Records that libvirt has announced an incoming migration. The migration tickets are requested only later, by
 * on_prepare(). The reason is that libvirt also announces offline migrations, after which no guest starts. A ticket
 * would then stay open, and any other guest could use it.
 */
static int on_migrate(Job *j, Hook *h, struct storaged_error *err)
{
        (void) j;
        if (h->migration.name)
                return traces_note_arrival(h->core, &h->migration, err);
        libvirt_module_state(h->core)->announced = libvirt_module_state(h->core)->announced ?: json_empty_object();
        JSON_SET(libvirt_module_state(h->core)->announced, J_UINT(h->event.uuid, clock_usec(CLOCK_REALTIME)));
        return 0;
}

static int ask_for_tickets(Job *j, Hook *h, struct storaged_error *err)
{
        return get_usec_since_announcement(h) < ANNOUNCED_USEC ? try_all(j, h, ask_for_ticket, err) : 0;
}

static int on_restore(Job *j, Hook *h, struct storaged_error *err)
{
        if (TRY(job_memory_check(j, &h->event, &h->saved, &h->volumes, err)) == MEMORY_E_ELSEWHERE) {
                TRY(for_all(j, h, ask_to_release, err));
                /*
                 * Record the leases as if the memory had been saved on this node, so that a failed restore can be
                 * repeated.
                 */
                TRY(note_leases(j, h, err));
        }
        note_restore(h, true);
        return 0;
}

/*
 * Returns whether the guest has to wait for its turn in storaged's autostart. Autostart waits for quorum. A guest with
 * only local volumes needs no quorum, and so does not have to wait while the quorum is missing.
 */
static bool has_to_queue(const Hook *h)
{
        VEC_EACH (v, &h->volumes) {
                AUTO(freep) char *id = xstrndup(v->volid, strcspn(v->volid, ":"));
                const StorageConfig *s = config_find(h->core->config, id);

                if (!s || s->is_shared || membership_is_quorate(h->core->members))
                        return true;
        }
        return false;
}

static bool is_migrating(const Hook *h)
{
        return get_usec_since_announcement(h) < ANNOUNCED_USEC ||
               migration_get_role(h->core, h->event.name) != MIGRATION_NONE;
}

/* Whether libvirt is starting a defined guest on other images than those in its stored definition. */
static bool may_be_revert(const Hook *h)
{
        AUTO(freep) char *stored = domain_read_file(h->core, "etc", h->event.name);

        return h->event.operation == HOOK_PREPARE && stored && !h->event.has_managed_save &&
               domain_xml_has_switched(stored, h->event.xml ?: "") != 0;
}

/*
 * Returns whether libvirt is making an ordinary start, which `virsh start` could repeat. That excludes reverting to a
 * snapshot, an incoming migration, and restoring from a file.
 */
static bool is_plain_start(const Hook *h)
{
        const HookEvent *e = &h->event;
        const bool is_restore = e->operation == HOOK_RESTORE || h->saved.is_restored;

        if (e->operation != HOOK_PREPARE && e->operation != HOOK_RESTORE)
                return false;
        if (domain_query(h->core, "etc", e->name).inode == 0 || is_migrating(h))
                return false;
        return e->has_managed_save || (!is_restore && !may_be_revert(h));
}

/* Refuses a start on the source node of an unfinished migration, because the guest may be running on the target. */
static int check_not_leaving(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records,
                             struct storaged_error *err)
{
        (void) j;
        if (!records || volume_get_place(records, h->core->node) != HELD_LEAVING ||
            records->ticket.state == TICKET_ABORTING)
                return 0;
        return error_set(
                err, -EBUSY,
                "volume '%s' is being migrated to node '%s', where the guest may be running: see `pvesm work list`",
                v->volid, volume_get_target(records));
}

static Copy describe_copy(const Hook *h)
{
        return (Copy) { h->event.uuid, h->event.name, h->event.xml ?: "", &h->definition.guest };
}

static bool is_announced(const Hook *h)
{
        return get_usec_since_announcement(h) < ANNOUNCED_USEC;
}

static int check_start(Job *j, Hook *h, struct storaged_error *err)
{
        const StartAttempt start = hook_event_get_start(&h->event);
        const Migration *m = &h->migration;
        const Copy copy = describe_copy(h);

        TRY(job_ha_admit_domain(j, h->event.name, err));
        TRY(MODULES_CHECK(check_guest_start, h->core, h->event.uuid, err));
        TRY(job_definition_check(j, &h->definition, err));
        if (!m->name) {
                TRY(job_conflicts_check(j, &h->definition.guest, is_announced(h), err));
                TRY(job_copy_check_start(j, &copy, is_announced(h), err));
        }
        TRY(for_all(j, h, check_not_leaving, err));
        if (is_plain_start(h))
                TRY(job_unsaved_check_start(j, h->event.name, &h->definition.guest, err));
        if (!is_migrating(h))
                TRY(outdated_check_start(h->core, &start, err));
        if (m->name && !traces_show_arrival(h->core, m))
                return error_set(err, -EBUSY, "it is being migrated from node %s to %s: see `pvesm work list`",
                                 m->source, m->target);
        return !m->name && has_to_queue(h) ? autostart_check(h->core, h->event.name, err) : 0;
}

static bool is_base_device(const GuestVolume *v)
{
        return v->is_backing && path_is_device(v->path ?: "");
}

static int activate_for_start(Job *j, Hook *h, const GuestVolume *v, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;
        int r = call_volume(j, VOLUME_ACTIVATE, v, err);

        /* libvirt leaves an optional disk out if it is missing. If the disk is there after all, it gets its lease
         * later. */
        const bool may_be_left_out = r < 0 && r != -EBUSY && v->is_optional;
        if (may_be_left_out && job_read_lease(j, v->volid, &records, &why) >= 0 &&
            volume_get_place(records, h->core->node) != HELD_ELSEWHERE)
                return warn(h, err->text, err);
        if (r != -EBUSY || !is_base_device(v))
                return r;
        why = *err;
        return error_quote(err, r, &why,
                           "%.600s. If it is only the base of clones, run `pvesm shared-volume add %s` there", why.text,
                           command_name_argument(v->volid, "VOLUME"));
}

/* Activates all volumes, or none if the start is refused. */
static int activate_or_undo(Job *j, Hook *h, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* libvirt's `release` event repeats a failed undo */
        size_t n = 0;
        int r = 0;

        while (n < h->volumes.n && (r = activate_for_start(j, h, &h->volumes.items[n], err)) >= 0)
                n++;
        if (r >= 0 || hook_error_may_pass(r))
                return r;
        str_assign(&h->event.reason, "failed");
        while (n-- > 0)
                (void) with_records(j, h, release, &h->volumes.items[n], &ignored);
        note_restore(h, false);
        return r;
}

/* Waits for the other nodes' backups that the activation has cancelled, which may still have the images open. */
static int await_readers(Job *j, const Hook *h, struct storaged_error *err)
{
        const uint64_t since_usec = now_usec();

        VEC_EACH (v, &h->volumes)
                TRY(job_voided_tasks_wait(j, v->volid, since_usec, err));
        return 0;
}

static int admit_start(Job *j, Hook *h, struct storaged_error *err)
{
        const Copy copy = describe_copy(h);

        TRY(check_start(j, h, err));
        MODULES_NOTIFY(yield_backup, j, h->event.uuid, GUEST_WILL_START);
        TRY(ask_for_tickets(j, h, err));
        TRY(activate_or_undo(j, h, err));
        TRY(await_readers(j, h, err));
        TRY(job_definition_check_headers(j, &h->definition, err));
        TRY(job_definition_prepare_links(j, &h->definition, err));
        if (!h->migration.name && !is_announced(h))
                return job_copy_take_for_start(j, &copy, err);
        /* A migration brings a new definition along. This node takes the record once the guest runs here. */
        if (domain_query(h->core, "etc", h->event.name).inode == 0)
                copy_forget(h->core, h->event.uuid);
        return 0;
}

static int on_prepare(Job *j, Hook *h, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = admit_start(j, h, err);

        if (r >= 0 && job_ceph_login_provide(j, h->event.xml ?: "", &why) < 0)
                r = warn(h, why.text, err);
        if (libvirt_module_state(h->core)->announced && !hook_error_may_pass(r))
                json_object_object_del(libvirt_module_state(h->core)->announced, h->event.uuid);
        if (h->migration.name && !hook_error_may_pass(r))
                traces_forget_arrival(h->core, &h->migration);
        return r;
}

static int watch_if_arriving(Job *j, Hook *h, const GuestVolume *v, const VolumeRecords *records,
                             struct storaged_error *err)
{
        (void) j, (void) v, (void) err;
        if (records && volume_get_place(records, h->core->node) == HELD_ARRIVING)
                arrival_watch_guest(h->core, &records->ticket, h->event.name, h->event.uuid);
        return 0;
}

/* Activates the volumes again once QEMU runs, because QEMU's identity as a client of the storage is known only then. */
static int on_running(Job *j, Hook *h, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        /* If the guest's state can't be read, modules/guest-domain/follow.c takes the leases later. */
        bool may_take = h->event.operation == HOOK_STARTED || job_domain_may_take_leases(j, h->event.name, &why) > 0;

        VEC_EACH (v, &h->volumes)
                if (h->event.operation == HOOK_STARTED && v->lease == DISK_REF_LEASE_TAKE &&
                    saved_note_change(h->core, v->volid, h->event.uuid, &why) < 0)
                        TRY(warn(h, why.text, err));
        if (h->event.operation == HOOK_STARTED)
                checkpoints_prune_soon(h->core, h->event.name);
        if (h->event.operation == HOOK_STARTED && !h->event.was_booted)
                TRY(try_all(j, h, watch_if_arriving, err));
        return try_all(j, h, may_take ? activate : activate_if_held, err);
}

static int (*const handlers[HOOK_OPERATION_MAX])(Job *j, Hook *h, struct storaged_error *err) = {
        [HOOK_MIGRATE] = on_migrate, [HOOK_RESTORE] = on_restore,   [HOOK_PREPARE] = on_prepare,
        [HOOK_STARTED] = on_running, [HOOK_RECONNECT] = on_running, [HOOK_STOPPED] = on_stopped,
        [HOOK_RELEASE] = on_release,
};

/* Adds a shared disk to the volumes, since its device has to be activated on each node. */
static void add_if_shared_disk(Job *j, Hook *h, const DiskRef *n)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;

        if (h->event.operation != HOOK_PREPARE || !path_is_device(n->path ?: ""))
                return;
        if (job_read_records(j, n->volid, &records, &ignored) >= 0 && records->is_shared_disk)
                VEC_APPEND(&h->volumes, ((GuestVolume) { .volid = xstrdup(n->volid), .lease = DISK_REF_LEASE_TAKE }));
}

/*
 * Lists the volumes that are activated and released with the guest. A volume that other guests may share is included
 * only if this node has its lease.
 */
static int list_volumes(Job *j, Hook *h, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes all = { 0 };
        Guest *g = &h->definition.guest;
        TRY(job_guest_choose_volumes(j, g, err));
        TRY(job_guest_volumes(j, g, &all, err));
        GUEST_EACH_DISK_REF (n, g) {
                bool is_shareable_volume = n->is_drive && n->is_shareable && n->volid;

                if (is_shareable_volume && !guest_volumes_find(&all, n->volid))
                        add_if_shared_disk(j, h, n);
        }
        VEC_EACH (v, &all) {
                GuestVolumeState state = { .is_held = true };

                if (v->lease == DISK_REF_LEASE_KEEP)
                        TRY(job_guest_volume_state(j, v->volid, &state, err));
                /*
                 * Also release a golden image, which is a base device that clones only read. It is active without a
                 * lease, and its lock would keep other nodes from writing to it.
                 */
                const bool is_golden_image = !state.is_held && state.is_contested && is_base_device(v);
                if (is_golden_image && h->event.operation == HOOK_RELEASE)
                        v->lease = DISK_REF_LEASE_READ;
                else if (!state.is_held)
                        continue;
                VEC_APPEND(&h->volumes, *v);
                *v = (GuestVolume) { 0 };
        }
        return 0;
}

static int handle(Job *j, Hook *h, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        const HookEvent *e = &h->event;
        const bool is_running = handlers[e->operation] == on_running;
        int r = hook_event_note(h->core, e, err);

        if (r < 0 && is_running) /* a running guest must get its leases all the same */
                r = TRY(warn(h, err->text, err));
        if (r < 0 || (e->operation == HOOK_STOPPED && !str_eq(e->job, "save")))
                return r;
        TRY(job_definition_read(j, e, &h->definition, err));
        TRY(job_lock_leases(j, &h->definition.guest, &lock, err));
        TRY(list_volumes(j, h, err));
        if (h->definition.warning)
                TRY(warn(h, h->definition.warning, err));
        if (!is_running) {
                TRY(saved_load(h->core, e->uuid, &h->saved, err));
                TRY(migration_find(h->core, e->name, &h->migration, err));
        }
        return handlers[e->operation](j, h, err);
}

/*
 * Queues a start that was refused only for lack of quorum, and mentions the queueing in `refusal`. HA retries its own
 * starts. The start's flags can't be preserved, because libvirt shows them only once QEMU runs.
 */
static void queue_start(const Hook *h, struct storaged_error *refusal)
{
        const struct storaged_error why = *refusal;

        const bool has_lacked_quorum = !membership_is_quorate(h->core->members) && hook_error_may_pass(why.code);

        if (!has_lacked_quorum || !is_plain_start(h) || ha_agent_is_starting(h->core, h->event.name))
                return;
        if (autostart_enqueue(h->core, h->event.uuid, NULL) >= 0)
                (void) error_quote(
                        refusal, why.code, &why,
                        MSG(START_QUEUED_UNTIL_QUORUM,
                            "%.700s. The start is queued until there is quorum, and the guest will then run even if "
                            "you asked for a paused start or a snapshot; `pvesm guest stop` cancels it"),
                        why.text);
}

static void note_refused_start(const Hook *h)
{
        AUTO(freep) char *stored = domain_read_file(h->core, "etc", h->event.name);
        const StartAttempt start = hook_event_get_start(&h->event);

        outdated_note_refusal(h->core, &start, stored);
}

static int handle_and_answer(Job *j, Hook *h, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();
        const bool may_rewrite = h->event.operation == HOOK_MIGRATE || h->event.operation == HOOK_RESTORE;
        int r = handle(j, h, err);

        if (r < 0) {
                ha_agent_note_refusal(h->core, h->event.name, r);
                autostart_note_refusal(h->core, h->event.name, r);
                queue_start(h, err);
                if (h->event.operation == HOOK_PREPARE)
                        note_refused_start(h);
        } else if (h->event.operation == HOOK_PREPARE) {
                autostart_cancel(h->core, h->event.uuid);
        }
        if (r == -ECANCELED)
                return error_set(err, -EAGAIN, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        if (r < 0)
                return r;
        JSON_SET(answer, J_STRING("xml", may_rewrite ? h->definition.xml : NULL));
        json_set_or_null(answer, "warnings", TAKE(h->warnings));
        *ret = TAKE(answer);
        return 0;
}

int job_hook_handle(Job *j, const char *event, json_object **ret, struct storaged_error *err)
{
        AUTO(hook_deinit) Hook h = { .core = job_get_core(j), .warnings = json_array() };
        AUTO_JSON *o = NULL;

        if (json_parse(event, strlen(event), &o) < 0 || hook_event_from_json(o, &h.event, NULL) < 0)
                return error_set_param(err, -EINVAL, "event", "this is no event of libvirt's hook");
        job_rename(j, NULL, h.event.name);
        return handle_and_answer(j, &h, ret, err);
}
