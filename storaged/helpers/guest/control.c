/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/control.h"

#include "base/str.h"
#include "host/guest-process.h"
#include "wire/guest.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"

#define DEFAULT_BANDWIDTH (INT64_C(128) << 20)
/* Nobody else sets this odd value. So it tells our migration from a real one, also after a restart of storaged. */
#define RELEASE_BANDWIDTH ((INT64_C(1) << 40) + 1)

/* The migration could end just before our `cont`, which would then start the copy that has stayed behind. */
static bool is_leaving(const char *status)
{
        return status && !str_eq(status, "none") && !str_eq(status, "completed") && !str_eq(status, "failed") &&
               !str_eq(status, "cancelled");
}

/*
 * Proxmox VE stops a guest while it reopens its disks for a snapshot, or ends it after saving its memory. One that an
 * error has paused keeps its state meanwhile. A task that dies leaves QEMU's status behind, like the guest's lock.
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

/* Proxmox VE sets the capabilities and the bandwidth anew for each migration. */
static int set_bandwidth(Qmp *q, int64_t bytes, struct storaged_error *err)
{
        AUTO_JSON *args = json_with(json_object_new_object(), "max-bandwidth", json_object_new_int64(bytes));

        return args ? qmp_call(q, "migrate-set-parameters", args, NULL, err) : -ENOMEM;
}

static int clear_capabilities(Qmp *q, struct storaged_error *err)
{
        AUTO_JSON *all = NULL, *args = json_object_new_object();
        int r = qmp_call(q, "query-migrate-capabilities", NULL, &all, err);

        JSON_EACH (one, all)
                (void) json_object_set_boolean(json_get(one, "state"), false);
        r = r ?: json_add(args, "capabilities", json_object_get(all));
        if (r < 0)
                return r;
        return qmp_call(q, "migrate-set-capabilities", args, NULL, err);
}

/*
 * After saving the memory of a paused guest, Proxmox VE's QEMU stays in finish-migrate, where it refuses `cont`. Only
 * a completed migration leads out of that state. Never cancel it: QEMU would abort.
 */
static int begin_release(Qmp *q, json_object *answer, struct storaged_error *err)
{
        AUTO_JSON *jobs = NULL, *args = TEXTS("uri", "exec:/bin/cat >/dev/null");
        int r = qmp_call(q, "query-block-jobs", NULL, &jobs, err);

        if (json_count_rows(jobs) > 0)
                return error_set(err, -EBUSY, "a block job is running: wait for its task, or stop it");
        r = r ?: clear_capabilities(q, err);
        r = r ?: qmp_call(q, "migrate", args, NULL, err);
        r = r ?: set_bandwidth(q, RELEASE_BANDWIDTH, err);
        if (r < 0)
                return r;
        return json_add_string(answer, "status", "releasing");
}

/* Takes the next step for a guest in finish-migrate or postmigrate. */
static int release(Qmp *q, bool is_migrating, json_object *answer, struct storaged_error *err)
{
        AUTO_JSON *parameters = NULL;
        int r = qmp_call(q, "query-migrate-parameters", NULL, &parameters, err);
        bool is_ours = json_get_int(parameters, "max-bandwidth", 0) == RELEASE_BANDWIDTH;

        if (r < 0 || is_migrating) {
                if (r < 0)
                        return r;
                return json_add_string(answer, "status", is_ours ? "releasing" : "migrating");
        }
        if (str_eq(json_get_string(answer, "status"), "finish-migrate"))
                return begin_release(q, answer, err);
        if (!is_ours)
                return error_set(err, -EBUSY, "it was migrated: if it has run nowhere else, run `qm resume`");
        r = qmp_call(q, "cont", NULL, NULL, err) ?: set_bandwidth(q, DEFAULT_BANDWIDTH, err);
        if (r < 0)
                return r;
        return json_add_string(answer, "status", "io-error");
}

static int resume(Qmp *q, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *from = json_get_string(args, "from"), *state;
        unsigned vmid = (unsigned) json_get_uint(args, "vmid", 0);
        AUTO_JSON *migration = NULL;
        int r = str_eq(from, "io-error") ? qmp_call(q, "query-migrate", NULL, &migration, err) : 0;
        bool is_migrating = is_leaving(json_get_string(migration, "status")), is_stuck;

        r = r ?: qmp_call(q, "query-status", NULL, ret, err);
        state = json_get_string(*ret, "status");
        is_stuck = json_get_bool(args, "release", false) && guest_state_is_after_save(state);
        if (r < 0 || !(is_stuck || str_eq(state, from)))
                return r;
        r = vmid > 0 ? is_being_saved(q, vmid, err) : 0;
        if (r != 0) {
                if (r < 0)
                        return r;
                return json_add_string(*ret, "status", "saving");
        }
        if (is_stuck && !guest_process_has_task(vmid, "qmigrate"))
                return release(q, is_migrating, *ret, err);
        if (is_stuck || is_migrating)
                return json_add_string(*ret, "status", "migrating");
        return qmp_call(q, "cont", NULL, NULL, err);
}

int control_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        if (str_eq(op, "resume"))
                return resume(q, args, ret, err);
        return qmp_call(q, str_eq(op, "suspend") ? "stop" : "query-status", NULL, ret, err);
}
