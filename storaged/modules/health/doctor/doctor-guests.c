/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of this node's guests: do the volumes that they name exist, and does this node hold those that they write? */
#include "modules/health/doctor/examination.h"

#include "base/alloc.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/storage/managed.h"
#include "core/storage/storage.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest-claim/double-use.h"
#include "modules/guest/inventory.h"
#include "modules/guest/volumes.h"
#include "modules/proxmox/manage.h"
#include "wire/command-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

typedef struct Round {
        Doctor *d;
        json_object *listed; /* the volumes that each storage has listed: {STORAGE: {VOLID: 1}} */
        json_object *drives; /* from double_use_make_index() */
        unsigned n_missing, n_unheld, n_doubled;
} Round;

static json_object *list_storage(Round *round, const char *storage)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *volids = json_get(round->listed, storage);
        AUTO_JSON *rows = NULL;

        if (volids)
                return volids;
        volids = json_ensure(round->listed, storage, json_empty_object);
        (void) job_volume(round->d->job, &(VolumeCall) { .op = VOLUME_LIST, .storage = storage }, &rows, &err);
        for (size_t i = 0; i < json_count_rows(rows); i++)
                JSON_SET(volids, J_BOOL01(json_get_string(json_get_row(rows, i), "volid") ?: "", true));
        return volids;
}

/*
 * Checks that a volume exists. Returns -ENOENT if it is missing, and 0 if it is usable or its storage can't answer. A
 * volume that is not in the storage's list is looked up individually, because that list omits the content types that
 * are not enabled.
 */
static int probe(Round *round, const char *volid, char storage[static STORAGE_ID_MAX], struct storaged_error *why)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        VolumeCall call = { .op = VOLUME_STAT, .storage = storage };
        Core *c = round->d->core;
        const StorageConfig *s;

        if (volid_split(volid, storage, &call.volname, &err) < 0 || c->is_config_unknown)
                return 0;
        if (!config_find(c->config, storage))
                return -ENOENT;
        s = core_find_usable(c, storage, &err);
        if (!s || storage_get_status(c, s)->state != STORAGE_ACTIVE || json_get(list_storage(round, storage), volid))
                return 0;
        return job_volume(round->d->job, &call, NULL, why);
}

static void report_unusable(Round *round, const Guest *g, const DiskRef *n, const char *storage,
                            const struct storaged_error *why)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        bool stops_guest = disk_ref_is_current(n) && job_managed_get(round->d->job, storage, &err) > 0;

        round->n_missing++;
        problem_add(&round->d->problems,
                    &(Problem) { "GUEST_VOLUME_UNUSABLE", stops_guest ? SEVERITY_ERROR : SEVERITY_WARNING,
                                 .guest = g->id, .volume = n->volid, .remedy = manage_get_remedy(why->code) },
                    PUBLIC_MSG(GUEST_VOLUME_UNUSABLE, "guest %s has '%s' as %s, which storaged can't activate: %.400s",
                               value, volume, text, reason),
                    g->id, n->volid, n->slot, why->text);
}

static void check_exists(Round *round, const Guest *g, const DiskRef *n)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        int r = n->is_configured && round->n_missing < DOCTOR_ROWS_MAX ? probe(round, n->volid, storage, &why) : 0;

        if (r < 0 && r != -ENOENT && manage_covers(g, n))
                report_unusable(round, g, n, storage, &why);
        if (r != -ENOENT)
                return;
        round->n_missing++;
        problem_add(&round->d->problems,
                    &(Problem) { "GUEST_VOLUME_MISSING", disk_ref_is_current(n) ? SEVERITY_ERROR : SEVERITY_WARNING,
                                 .guest = g->id, .volume = n->volid,
                                 .remedy = PUBLIC_MSG(DO_RESTORE_VOLUME,
                                                      "restore the volume, or correct the guest's configuration") },
                    PUBLIC_MSG(GUEST_VOLUME_MISSING, "guest %s has '%s' as %s%s%s, but there is no such volume", value,
                               volume, text),
                    g->id, n->volid, n->slot, n->section ? " in section " : "", n->section ?: "");
}

/*
 * Reports a disk on a storage that is not enabled here. A disk that was named by hand is opened without its storage,
 * and so is skipped.
 */
static void check_enabled(Round *round, const Guest *g, const DiskRef *n)
{
        const Core *c = round->d->core;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s =
                volid_split(n->volid, storage, &volname, NULL) < 0 ? NULL : config_find(c->config, storage);

        const bool needs_storage = disk_ref_is_drive(n) && !(n->is_cdrom && g->vmid == 0);

        if (!s || storage_config_is_enabled_on(s, c->node) || !needs_storage)
                return;
        if (volume_is_lease_only(c, n->volid) || round->n_missing >= DOCTOR_ROWS_MAX)
                return;
        round->n_missing++;
        problem_add(&round->d->problems,
                    &(Problem) { "GUEST_STORAGE_OFF", SEVERITY_WARNING, .guest = g->id, .volume = n->volid,
                                 .remedy = MSG(CHANGE_STORAGE_DISABLE_NODES_SET,
                                               "change the storage's 'disable' or 'nodes' with `pvesm set`, or correct "
                                               "the guest's configuration") },
                    MSG(HAS_BUT_STORAGE_NOT_ENABLED_NODE,
                        "guest %s has '%s' as %s, but that storage is not enabled on this node"),
                    g->id, n->volid, n->slot);
}

static void check_writable(Round *round, const Guest *g, const DiskRef *n)
{
        const char *name = volid_get_file_name(n->volid);

        const bool may_be_started = g->vmid > 0 && !g->is_template && !g->is_running && !g->lock;
        const bool writes_to_template =
                disk_ref_is_drive(n) && !n->is_readonly && (str_skip(name, "base-") || str_skip(name, "basevol-"));

        if (!may_be_started || !writes_to_template || round->n_missing >= DOCTOR_ROWS_MAX)
                return;
        round->n_missing++;
        problem_add(
                &round->d->problems,
                &(Problem) { "GUEST_DISK_TEMPLATE", SEVERITY_WARNING, .guest = g->id, .volume = n->volid,
                             .remedy = PUBLIC_MSG(DO_CLONE_TEMPLATE,
                                                  "give the guest a clone of it, or mark the guest as a template") },
                PUBLIC_MSG(GUEST_DISK_TEMPLATE, "guest %s can't start: '%s' (%s) is a template, which can't be written",
                           value, volume, text),
                g->id, n->volid, n->slot);
}

/* Reports a guest that writes to a snapshot. A locked guest is skipped, since Proxmox VE may be renaming its layers. */
static void check_snapshot(Round *round, const Guest *g, const DiskRef *n)
{
        const bool is_written = disk_ref_is_drive(n) && !n->is_readonly;

        if (!is_written || g->lock || round->n_missing >= DOCTOR_ROWS_MAX)
                return;
        round->n_missing++;
        problem_add(&round->d->problems,
                    &(Problem) { "GUEST_DISK_SNAPSHOT", SEVERITY_ERROR, .guest = g->id, .volume = n->volid,
                                 .remedy = GUEST_LEAVE_SNAPSHOT },
                    "guest %s writes to the snapshot '%s' (%s) instead of its volume", g->id, n->volid, n->slot);
}

static void check_machine(Round *round, const Guest *g, const DiskRef *n)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        if (!disk_ref_is_drive(n) || !disk_ref_rules_out_chains(g, n) || !str_ends_with(n->volid, ".qcow2"))
                return;
        if (volid_split(n->volid, storage, &volname, NULL) < 0 ||
            !storage_has_chains(config_find(round->d->core->config, storage)) || round->n_missing >= DOCTOR_ROWS_MAX)
                return;
        round->n_missing++;
        problem_add(
                &round->d->problems,
                &(Problem) { "GUEST_MACHINE_OLD", SEVERITY_ERROR, .guest = g->id, .volume = n->volid,
                             .remedy = PUBLIC_MSG(DO_RAISE_MACHINE, "raise its machine version, or use a raw volume") },
                PUBLIC_MSG(GUEST_MACHINE_OLD, "guest %s can't start: '%s' (%s) needs machine version 10.0 or later",
                           value, volume, text),
                g->id, n->volid, n->slot);
}

static const char *explain_missing_lease(const Round *round, const Guest *g, const DiskRef *n, const char *storage)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!volume_can_have_lease(round->d->core, n->volid, DISK_REF_LEASE_TAKE))
                return MSG(STOP_GUEST_GIVE_DISK_NAME,
                           "stop the guest, and give the disk a name such as vm-100-disk-0, also in its definition");
        if (g->owner == GUEST_PVE && job_managed_get(round->d->job, storage, &ignored) == 0)
                return problem_text(&round->d->problems, PUBLIC_MSG(DO_MANAGE, "run `pvesm manage %s`", storage),
                                    storage);
        if (g->owner != GUEST_LIBVIRT && !membership_is_cluster(round->d->core->members))
                return problem_text(&round->d->problems,
                                    PUBLIC_MSG(DO_ACTIVATE, "run `pvesm activate %s` on node %s", volume, node),
                                    command_name_argument(n->volid, "VOLUME"), round->d->node);
        return MSG(TAKES_LEASE_WITHIN_MINUTE_LOG_SAYS,
                   "storaged takes the lease within a minute, or its log says why it can't");
}

static void check_held(Round *round, const Guest *g, const DiskRef *n)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *storage = xstrndup(n->volid, strcspn(n->volid, ":"));
        AUTO(freep) VolumeRecords *v = NULL;
        const Core *c = round->d->core;
        const StorageConfig *s = core_find_usable(round->d->core, storage, &err);

        const bool needs_lease = s && s->is_shared &&
                                 (disk_ref_get_lease(g, n) == DISK_REF_LEASE_TAKE ||
                                  (disk_ref_is_exclusive(n) && !disk_ref_may_be_overlay(n)));

        if (!needs_lease || !disk_ref_is_in_use(g, n) || round->n_unheld >= DOCTOR_ROWS_MAX)
                return;
        if (job_read_records(round->d->job, n->volid, &v, &err) < 0 || volume_is_held_by(v, c->node) ||
            v->is_shared_disk)
                return;
        round->n_unheld++;
        if (!volume_is_free(v))
                problem_add(&round->d->problems,
                            &(Problem) { "GUEST_WITHOUT_LEASE", SEVERITY_ERROR, .guest = g->id, .volume = n->volid,
                                         .remedy = PUBLIC_MSG(DO_MOVE_LEASE, "make sure that nothing uses the volume "
                                                                             "on that node, and deactivate it there") },
                            PUBLIC_MSG(GUEST_LEASE_ELSEWHERE,
                                       "guest %s runs on '%s' (%s), but node '%s' holds its lease", value, volume, text,
                                       node),
                            g->id, n->volid, n->slot, volume_get_holder(v));
        else
                problem_add(
                        &round->d->problems,
                        &(Problem) { "GUEST_WITHOUT_LEASE", SEVERITY_WARNING, .guest = g->id, .volume = n->volid,
                                     .remedy = explain_missing_lease(round, g, n, storage) },
                        PUBLIC_MSG(
                                GUEST_WITHOUT_LEASE,
                                "guest %s runs on '%s' (%s) without a lease, so another node could use the volume, too",
                                value, volume, text),
                        g->id, n->volid, n->slot);
}

/*
 * Reports a volume of two guests that is not marked as a shared disk. Only a volume on a shared storage can be marked.
 */
static void check_second_guest(Round *round, const Inventory *guests, const Guest *g, const DiskRef *n)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Guest *other = double_use_find_next(guests, round->drives, g, n);
        AUTO(freep) VolumeRecords *v = NULL;
        const char *action;

        if (!other || round->n_doubled >= DOCTOR_ROWS_MAX)
                return;
        if (job_read_records(round->d->job, n->volid, &v, &err) < 0 || v->is_local || v->is_shared_disk)
                return;
        round->n_doubled++;
        action = problem_text(&round->d->problems,
                              MSG(DETACH_ONE_RUN_SHARED_VOLUME_ADD,
                                  "detach it from one of them, or run `pvesm shared-volume add %s`"),
                              command_name_argument(n->volid, "VOLUME"));
        problem_add(&round->d->problems,
                    &(Problem) { "DISK_OF_TWO_GUESTS", SEVERITY_WARNING, .volume = n->volid, .object = n->volid,
                                 .remedy = action },
                    MSG(GUESTS_BOTH_HAVE, "guests %s and %s both have '%s', which is not marked as a shared disk"),
                    g->id, other->id, n->volid);
}

void check_guests(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory v = { 0 };
        AUTO_JSON *listed = json_empty_object(), *drives = NULL;
        Round round = { d, listed };

        if (job_inventory_here(d->job, &(InventoryQuery) { INVENTORY_VISIBLE, .is_urgent = true }, &v, &err) < 0) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", err.text);
                return;
        }
        round.drives = drives = double_use_make_index(&v);
        INVENTORY_EACH (g, &v)
                GUEST_EACH_DISK_REF (n, g) {
                        if (!n->volid)
                                continue;
                        if (disk_ref_is_snapshot_as_drive(n)) {
                                check_snapshot(&round, g, n);
                                continue;
                        }
                        check_exists(&round, g, n);
                        check_enabled(&round, g, n);
                        check_writable(&round, g, n);
                        check_machine(&round, g, n);
                        check_held(&round, g, n);
                        check_second_guest(&round, &v, g, n);
                }
        if (v.guests.n > 0 && round.n_missing + round.n_unheld == 0)
                problem_add(&d->problems, &(Problem) { "GUESTS", SEVERITY_OK },
                            MSG(NO_GUEST_LACKS_VOLUME_LEASE, "no guest lacks a volume or a lease"));
}
