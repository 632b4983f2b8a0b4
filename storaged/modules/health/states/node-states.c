/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/states/node-states.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/module.h"
#include "core/nodes/fenced.h"
#include "core/nodes/gather.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

const char *node_state_judge(const NodeFacts *facts)
{
        if (!facts->is_online)
                return "offline";
        if (!facts->is_answering)
                return "silent";
        if (facts->is_fenced)
                return "fenced";
        if (facts->is_detached)
                return "detached";
        return facts->is_separating ? "separating" : "online";
}

static int add_member(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        (void) c;
        json_array_append(rows, JSON_OBJECT(J_STRING("node", m->name), J_BOOL01("online", m->is_online),
                                            J_BOOL01("answers", answer->err.code == 0)));
        return 0;
}

static int ask_members(Job *j, json_object **ret, struct storaged_error *err)
{
        static const GatherSpec specs[] = { { "/clock", json_type_object, add_member }, { 0 } };

        return job_gather(j, specs, ret, err);
}

int job_list_node_states(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList separating = STRLIST_INIT, left = STRLIST_INIT;
        AUTO_JSON *members = NULL, *fenced = NULL;

        TRY(ask_members(j, &members, err));
        TRY(job_fenced_read(j, &fenced, err));
        TRY(MODULE_CALL(find_separations, 0, j, UINT64_MAX, &separating, &left, err));
        *ret = json_array();
        JSON_EACH (member, members) {
                const char *node = json_get_string(member, "node");
                const NodeFacts facts = { .is_online = json_get_bool(member, "online", false),
                                          .is_answering = json_get_bool(member, "answers", false),
                                          .is_fenced = fenced_has(fenced, node),
                                          .is_separating = strlist_has(&separating, node),
                                          .is_detached =
                                                  fenced_is_detached(fenced, node) && strlist_has(&separating, node) };

                json_array_append(*ret,
                                  JSON_OBJECT(J_STRING("node", node), J_STRING("state", node_state_judge(&facts))));
        }
        return 0;
}
