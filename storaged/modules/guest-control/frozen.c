/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-control/frozen.h"

#include "base/try.h"
#include "host/guest-process.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/module-state.h"
#include "wire/command-name.h"
#include "wire/json-literal.h"

int job_guest_has_agent(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(job_guest_agent(j, g, NULL, "has-agent", json_empty_object(), &answer, err));
        return json_get_bool(answer, "connected", false);
}

void frozen_note(const Core *c, json_object *run, bool may_be_frozen)
{
        GuestControlModuleState *state = guest_control_module_state(c);
        const char *id = json_get_string(run, "id") ?: "";

        if (!state->frozen)
                state->frozen = json_empty_object();
        if (may_be_frozen)
                JSON_SET(state->frozen, J_VALUE(id, json_object_get(run)));
        else
                json_object_object_del(state->frozen, id);
}

void problems_of_frozen_guests(Problems *list)
{
        json_object *frozen = guest_control_module_state(list->core)->frozen;

        if (!frozen)
                return;
        json_object_object_foreach (frozen, id, run) {
                Problem p = { "GUEST_FROZEN", SEVERITY_ERROR, .guest = id,
                              .alarm = { "guest-frozen", .is_immediate = true } };

                if (guest_process_has_ended(run, 0))
                        continue;
                p.remedy = problem_text(list,
                                        MSG(DO_START_AGENT_OR_STOP_GUEST,
                                            "start the agent in the guest, or run `virsh destroy %s` and start the "
                                            "guest again"),
                                        command_name_argument(id, "GUEST"));
                problem_add(list, &p,
                            MSG(GUEST_MAY_BE_FROZEN,
                                "guest %s may still be frozen after a snapshot or backup, because its agent does not "
                                "answer: %s"),
                            id, p.remedy);
        }
}

void frozen_log_failure(Job *j, json_object *answer)
{
        if (json_get(answer, "reason"))
                job_log(j, "warning: the freeze has failed: %s", json_get_string(answer, "reason"));
}
