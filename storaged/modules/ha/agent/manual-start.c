/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles HA guests that are started by hand.
 *
 * Such a start is allowed, and sets the resource's requested state to `started`, just as `virsh destroy` sets it to
 * `stopped`. Refusing would do harm: libvirt neither repeats nor undoes a start that its hook refuses, and after
 * reverting to a snapshot it has already changed the guest's definition.
 *
 * libvirt's hook is not told whether the guest will stay paused, as it does for a backup or for deleting a snapshot. So
 * the requested state is changed only once the guest runs. Until then the node reports the guest as stopped, because
 * the manager would otherwise order it to be stopped.
 *
 * That report is safe. storaged-guard knows the guest's process, and a stopped guest is assigned to another node only
 * after a new report from this node, or with evidence that it does not run here.
 */
#include "base/try.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/module-state.h"

#include "base/log.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha/admin.h"

static bool is_executing(const LocalResource *r)
{
        AUTO(freep) char *status = domain_read_file(r->core, "run", r->guest.name);

        return status && strstr(status, "<domstatus state='running'");
}

void manual_start_note(LocalResource *r)
{
        if (!local_resource_is_alive(r))
                r->gate.manual_start = MANUAL_START_ADMITTED;
}

bool manual_start_was_resumed(const LocalResource *r)
{
        return r->gate.manual_start == MANUAL_START_PAUSED && is_executing(r);
}

bool manual_start_is_pending(const LocalResource *r)
{
        return r->gate.manual_start == MANUAL_START_ADMITTED || r->gate.manual_start == MANUAL_START_PAUSED;
}

bool manual_start_is_wanted(const LocalResource *r)
{
        const enum ha_state state = r->record.state;

        return r->gate.manual_start == MANUAL_START_FOLLOWED && r->role.is_owner && r->role.is_managed &&
               (state == HA_STATE_STARTED || state == HA_STATE_STOPPED || state == HA_STATE_REQUEST_STOP);
}

static int request_state(Job *j, const LocalResource *r, const char *state, struct storaged_error *err)
{
        const struct storaged_pair pair = { "state", state };

        log_info("%s was started outside HA: requesting the state %s", r->guest.id, state);
        return job_ha_configure(
                j, &(HaEdit) { HA_EDIT_SET, HA_FILE_RESOURCES, r->guest.id, .pairs = &pair, .n_pairs = 1 }, NULL, err);
}

static int follow(Job *j, LocalResource *r, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE;
        enum ha_request request;
        bool is_error;

        TRY(job_ha_store_load_one(j, r->guest.id, &s, &i, err));
        if (i == HA_NONE || s.policy.resources[i].section->request == HA_REQUEST_IGNORED) {
                r->gate.manual_start = MANUAL_START_NONE;
                return 0;
        }
        request = s.policy.resources[i].section->request;
        is_error = s.records[i].state == HA_STATE_ERROR;
        if ((request != HA_REQUEST_STARTED || is_error) && !is_executing(r)) {
                r->gate.manual_start = MANUAL_START_PAUSED;
                return 0;
        }
        r->gate.manual_start = MANUAL_START_ADMITTED;
        /*
         * Request `disabled` first, because only that clears the state `error`. This function runs again after the
         * manager's next order.
         */
        if (is_error)
                return request == HA_REQUEST_DISABLED ? 0 : request_state(j, r, "disabled", err);
        if (request != HA_REQUEST_STARTED)
                TRY(request_state(j, r, "started", err));
        r->gate.manual_start = MANUAL_START_FOLLOWED;
        if (r->answer.outcome == HA_OUTCOME_ENDED || r->answer.outcome == HA_OUTCOME_STOPPED)
                r->answer.order = 0; /* makes the agent answer the current order again */
        return 0;
}

int job_manual_start_follow(Job *j, LocalResource *r, struct storaged_error *err)
{
        if (r->process.is_starting || r->gate.is_admitted || r->gate.n_requests > 0)
                return 0; /* the guest will be inspected again */
        if (r->process.pid == 0 || !r->role.is_owner || !r->role.is_managed)
                r->gate.manual_start = MANUAL_START_NONE;
        return manual_start_is_pending(r) ? follow(j, r, err) : 0;
}

bool job_manual_start_is_newer_than_stop(Job *j, const LocalResource *r)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE;

        if (r->gate.manual_start == MANUAL_START_NONE || r->record.state != HA_STATE_REQUEST_STOP)
                return false;
        if (r->disks.reach != HA_REACH_OK || ha_module_state(r->core)->agent->is_stopping)
                return false;
        if (manual_start_is_pending(r))
                return true;
        return job_ha_store_load_one(j, r->guest.id, &s, &i, &ignored) >= 0 && i != HA_NONE &&
               s.policy.resources[i].section->request == HA_REQUEST_STARTED;
}
