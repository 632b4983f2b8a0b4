/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a MemberCommand as a job, and asks the nodes to run one. */
#include "modules/members/command.h"

#include <errno.h>

#include "base/clock.h"
#include "base/parse.h"
#include "base/try.h"
#include "core/module.h"
#include "modules/members/files.h"
#include "modules/members/services.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define LOCK_NAME "pvecm"

int job_member_run(Job *j, const MemberCommand *command, json_object *args, const char *user, json_object **ret,
                   struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        if (command->check)
                TRY(command->check(args, err));
        if (command->is_change)
                TRY(services_check(job_get_core(j), err));
        if (command->has_task)
                TRY(job_become_task(j, &(TaskSpec) { user, .is_sync = command->is_sync }, err));
        if (command->lock)
                TRY(job_hold_lock(j, command->lock, LOCK_WAIT_BRIEF_USEC, err));
        if (command->is_exclusive)
                TRY(job_lock(j, LOCK_NAME, true, LOCK_WAIT_BRIEF_USEC, &lock, err));
        return command->run(j, args, ret, err);
}

bool member_get_flag(json_object *args, const char *name)
{
        bool value = false;

        return parse_bool(json_get_string(args, name) ?: "0", &value) >= 0 && value;
}

bool job_member_warn_of_removal(Job *j, json_object *args, const char *node, json_object **ret)
{
        AUTO(strlist_deinit) StrList warnings = STRLIST_INIT;

        MODULES_NOTIFY(warn_of_fewer_votes, j, node, &warnings);
        if (!member_get_flag(args, "dry-run")) {
                VEC_EACH (text, &warnings)
                        job_log(j, "warning: %s", *text);
                return false;
        }
        *ret = JSON_OBJECT(J_VALUE("warnings", json_array()));
        VEC_EACH (text, &warnings)
                json_array_append(json_get(*ret, "warnings"), json_string(*text));
        return true;
}

int job_member_ask(Job *j, const char *node, const char *path, const struct storaged_pair *params,
                   struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *nodes[] = { node, NULL };
        int r;

        for (; params->key; params++)
                everywhere_add_param(&form, params->key, params->value);
        if (strbuf_error(&form) < 0)
                return error_oom(err);
        r = job_ask(
                j,
                &(EverywhereCall) { .nodes = node ? nodes : NULL, .method = "POST", .path = path, .form = form.data },
                &answers, err);
        for (size_t i = 0; i < answers.n; i++)
                if (answers.items[i].err.code < 0)
                        return error_set(err, r, "%s: %s", answers.items[i].node, answers.items[i].err.text);
        return r;
}
