/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/control.h"

#include "base/str.h"
#include "base/try.h"
#include "host/guest-process.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define DEFAULT_BANDWIDTH (INT64_C(128) << 20)
/*
 * The bandwidth of the dummy migration that gets a guest out of QEMU's state finish-migrate. No other program sets this
 * odd value, so it identifies that migration, even after a restart of storaged.
 */
#define RELEASE_BANDWIDTH ((INT64_C(1) << 40) + 1)

/*
 * Whether a migration with this status is still active. Resuming is unsafe then: if the migration ended just before
 * `cont`, the stale copy on the source would start.
 */
bool control_is_migrating(const char *status)
{
        return status && !str_eq(status, "none") && !str_eq(status, "completed") && !str_eq(status, "failed") &&
               !str_eq(status, "cancelled");
}

/*
 * Returns 1 if a task of Proxmox VE keeps the guest stopped, either to reopen its disks for a snapshot, or to end it
 * after saving its memory.
 *
 * The guest's run state does not show this, because a guest that an I/O error has paused stays in that state meanwhile.
 * QEMU's savevm status and the guest's lock are not enough either, because a dead task leaves both behind.
 */
static int is_being_saved(Qmp *q, unsigned vmid, struct storaged_error *err)
{
        AUTO_JSON *save = NULL;
        int r = qmp_call(q, "query-savevm", NULL, &save, err);

        if (r < 0)
                return r == -EREMOTEIO ? 0 : r;
        return str_eq(json_get_string(save, "status"), "completed") &&
               (guest_process_has_task(vmid, "qmsnapshot") || guest_process_has_task(vmid, "qmdelsnapshot") ||
                guest_process_has_task(vmid, "qmsuspend"));
}

/*
 * Sets the migration bandwidth. This does not affect later migrations, because Proxmox VE sets the capabilities and the
 * bandwidth anew for each one.
 */
static int set_bandwidth(Qmp *q, int64_t bytes, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_INT("max-bandwidth", bytes));

        return qmp_call(q, "migrate-set-parameters", args, NULL, err);
}

static int clear_capabilities(Qmp *q, struct storaged_error *err)
{
        AUTO_JSON *all = NULL, *args = json_empty_object();

        TRY(qmp_call(q, "query-migrate-capabilities", NULL, &all, err));
        JSON_EACH (capability, all)
                (void) json_object_set_boolean(json_get(capability, "state"), false);
        JSON_SET(args, J_VALUE("capabilities", json_object_get(all)));
        return qmp_call(q, "migrate-set-capabilities", args, NULL, err);
}

/*
 * Starts a dummy migration to /dev/null. After saving the memory of a paused guest, Proxmox VE's QEMU stays in
 * finish-migrate, where it refuses `cont`. Only a completed migration leads out of that state. Never cancel the
 * migration: QEMU would abort.
 */
static int begin_release(Qmp *q, json_object *answer, struct storaged_error *err)
{
        AUTO_JSON *jobs = NULL, *args = JSON_OBJECT(J_STRING("uri", "exec:/bin/cat >/dev/null"));

        TRY(qmp_call(q, "query-block-jobs", NULL, &jobs, err));
        if (json_count_rows(jobs) > 0)
                return error_set(err, -EBUSY,
                                 MSG(BLOCK_JOB_RUNNING, "a block job is running: wait for its task, or stop it"));
        TRY(clear_capabilities(q, err));
        TRY(qmp_call(q, "migrate", args, NULL, err));
        TRY(set_bandwidth(q, RELEASE_BANDWIDTH, err));
        JSON_SET(answer, J_STRING("status", "releasing"));
        return 0;
}

/* Returns 1 if the guest's migration is the dummy one of begin_release(), and else 0. */
static int is_releasing(Qmp *q, struct storaged_error *err)
{
        AUTO_JSON *parameters = NULL;

        TRY(qmp_call(q, "query-migrate-parameters", NULL, &parameters, err));
        return json_get_int(parameters, "max-bandwidth", 0) == RELEASE_BANDWIDTH;
}

/* Takes the next step towards resuming a guest that is in finish-migrate or postmigrate. */
static int release(Qmp *q, bool is_migrating, json_object *answer, struct storaged_error *err)
{
        const bool is_ours = TRY(is_releasing(q, err)) > 0;

        if (is_migrating) {
                JSON_SET(answer, J_STRING("status", is_ours ? "releasing" : "migrating"));
                return 0;
        }
        if (str_eq(json_get_string(answer, "status"), "finish-migrate"))
                return begin_release(q, answer, err);
        if (!is_ours)
                return error_set(err, -EBUSY,
                                 MSG(MIGRATED_IF_RUN_NOWHERE_ELSE_QM,
                                     "it was migrated: if it has run nowhere else, run `qm resume`"));
        TRY(qmp_call(q, "cont", NULL, NULL, err));
        TRY(set_bandwidth(q, DEFAULT_BANDWIDTH, err));
        JSON_SET(answer, J_STRING("status", "io-error"));
        return 0;
}

static int resume(Qmp *q, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *from = json_get_string(args, "from"), *state;
        unsigned vmid = (unsigned) json_get_uint(args, "vmid", 0);
        AUTO_JSON *migration = NULL;
        bool is_migrating, is_stuck;

        if (str_eq(from, "io-error"))
                TRY(qmp_call(q, "query-migrate", NULL, &migration, err));
        is_migrating = control_is_migrating(json_get_string(migration, "status"));
        TRY(qmp_call(q, "query-status", NULL, ret, err));
        state = json_get_string(*ret, "status");
        is_stuck = json_get_bool(args, "release", false) && guest_state_is_after_save(state);
        if (!is_stuck && !str_eq(state, from))
                return 0;
        if (vmid > 0 && TRY(is_being_saved(q, vmid, err)) > 0) {
                JSON_SET(*ret, J_STRING("status", "saving"));
                return 0;
        }
        if (is_stuck && !guest_process_has_task(vmid, "qmigrate"))
                return release(q, is_migrating, *ret, err);
        if (is_stuck || is_migrating) {
                JSON_SET(*ret, J_STRING("status", "migrating"));
                return 0;
        }
        return qmp_call(q, "cont", NULL, NULL, err);
}

static int cancel_migration(Qmp *q, struct storaged_error *err)
{
        if (TRY(is_releasing(q, err)))
                return error_set(err, -EBUSY,
                                 MSG(QEMU_READ_MEMORY_ONCE, "QEMU has to read its memory once more: wait for that"));
        return qmp_call(q, "migrate_cancel", NULL, NULL, err);
}

/* Returns 1 if the guest has ever read, written or flushed a disk in this process, and else 0. */
static int has_used_disks(Qmp *q, struct storaged_error *err)
{
        AUTO_JSON *disks = NULL;

        TRY(qmp_call(q, "query-blockstats", NULL, &disks, err));
        JSON_EACH (disk, disks) {
                json_object *stats = json_get(disk, "stats");

                if (json_get_uint(stats, "rd_operations", 0) > 0 || json_get_uint(stats, "wr_operations", 0) > 0 ||
                    json_get_uint(stats, "flush_operations", 0) > 0)
                        return 1;
        }
        return 0;
}

/* The run state is read last. If a migration ends meanwhile, the answer shows it as active, or shows its result. */
static int read_state_in_migration(Qmp *q, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *migration = NULL;
        const bool has_run = TRY(has_used_disks(q, err)) > 0;

        TRY(qmp_call(q, "query-migrate", NULL, &migration, err));
        TRY(qmp_call(q, "query-status", NULL, ret, err));
        JSON_SET(*ret, J_BOOL01("used-disks", has_run),
                 J_BOOL01("migrating", control_is_migrating(json_get_string(migration, "status"))));
        return 0;
}

/* Counts what the guest has completed on one drive. A request that has paused the guest is not counted yet. */
static int read_progress(Qmp *q, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *key = json_get_string(args, "device") ? "device" : "qdev";
        AUTO_JSON *disks = NULL;
        json_object *stats;

        TRY(qmp_call(q, "query-blockstats", NULL, &disks, err));
        stats = json_get(json_find_row(disks, key, json_get_string(args, key) ?: ""), "stats");
        if (!stats)
                return error_set(err, -ENOENT, MSG(STATE_HAS_CHANGED_MEANWHILE, "its state has changed meanwhile"));
        TRY(qmp_call(q, "query-status", NULL, ret, err));
        JSON_SET(*ret, J_UINT("reads", json_get_uint(stats, "rd_operations", 0)),
                 J_UINT("writes",
                        json_get_uint(stats, "wr_operations", 0) + json_get_uint(stats, "flush_operations", 0)));
        return 0;
}

int control_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        if (str_eq(op, "resume"))
                return resume(q, args, ret, err);
        if (str_eq(op, "cancel-migration"))
                return cancel_migration(q, err);
        if (str_eq(op, "progress"))
                return read_progress(q, args, ret, err);
        if (json_get_bool(args, "with-disk-use", false))
                return read_state_in_migration(q, ret, err);
        return qmp_call(q, str_eq(op, "suspend") ? "stop" : "query-status", NULL, ret, err);
}
