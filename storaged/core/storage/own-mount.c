/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/own-mount.h"

#include "base/try.h"
#include "core/storage/dry-run.h"
#include "core/storage/sharing.h"
#include "wire/json-rows.h"

#define ACTION "find-mount"

/* Lets one node write a probe file, and counts the nodes that see it and those that see other files. */
static int compare_nodes(Job *j, const DefinitionChange *change, size_t *ret_same, size_t *ret_other,
                         struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "comparing the nodes' views of storage '%s'", change->id);
        AUTO_JSON *result = NULL;

        if (!call)
                return err->code;
        dry_run_start(job_get_core(j), change, job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, &result, err));
        JSON_EACH (row, json_get(result, "nodes")) {
                *ret_same += str_eq(json_get_string(row, "identity"), "same");
                *ret_other += str_eq(json_get_string(row, "identity"), "differs");
        }
        return 0;
}

int job_own_mount_find(Job *j, const StorageConfig *s, const DefinitionChange *change, OwnMount *ret,
                       struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *here = job_get_core(j)->node;
        const bool is_for_this_node = s->nodes.n == 0 || strlist_has(&s->nodes, here);
        const bool may_be_shared = !s->is_shared && s->nodes.n != 1;
        json_object *mount = NULL;
        size_t n_same = 0, n_other = 0;

        *ret = (OwnMount) { 0 };
        const bool can_be_asked = s->type && s->type->has_plugin && !s->broken;
        if (!can_be_asked || !type_find_action(s->type, ACTION))
                return 0;
        TRY(job_act_on_nodes_of(j, s, is_for_this_node ? here : NULL, ACTION, &answers, err));
        VEC_EACH (a, &answers)
                if (!mount && json_get_string(a->data, "mount"))
                        mount = a->data;
        if (!mount)
                return 0;
        (void) snprintf(ret->point, sizeof(ret->point), "%s", json_get_string(mount, "mount"));
        if (!may_be_shared)
                return 0;
        TRY(compare_nodes(j, change, &n_same, &n_other, err));
        ret->is_proved = n_same > 1;
        /* A node that is offline, or joins later, may mount the same network file system. */
        ret->is_shared = ret->is_proved || (json_get_bool(mount, "network", false) && n_other == 0);
        return 0;
}
