/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a MemberCommand as a job, and asks the nodes to run one. */
#include "modules/members/command.h"

#include <errno.h>

#include "base/clock.h"
#include "base/parse.h"
#include "core/module.h"
#include "modules/members/files.h"
#include "modules/members/services.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define LOCK_NAME "pvecm"

typedef struct Call {
        const MemberCommand *command;
        json_object *args;
} Call;

static void call_free(void *data)
{
        Call *call = data;

        json_object_put(call->args);
        free(call);
}

static int call_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Call *call = data;
        ClusterLock *lock = NULL;
        int r = call->command->is_exclusive ? job_lock(j, LOCK_NAME, true, LOCK_WAIT_BRIEF_USEC, &lock, err) : 0;

        if (r >= 0)
                r = call->command->run(j, call->args, ret, err);
        (void) cluster_lock_release(lock);
        return r;
}

void member_begin(Core *c, const MemberCommand *command, json_object *args, const char *user, reply_fn fn,
                  void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) Call *call = calloc(1, sizeof(*call));
        const char *id = command->id ? json_get_string(args, command->id) : NULL;
        JobSpec spec = { .name = command->name,
                         .id = id ? id : "",
                         .has_task = command->has_task,
                         .is_sync = command->is_sync,
                         .user = user,
                         .lock = command->lock,
                         .lock_wait_usec = LOCK_WAIT_BRIEF_USEC,
                         .run = call_run,
                         .free_data = call_free };
        int r = call && args ? 0 : error_oom(&err);

        if (r >= 0 && command->check)
                r = command->check(args, &err);
        if (r >= 0 && command->is_change)
                r = services_check(c, &err);
        if (r < 0) {
                fn(userdata, NULL, &err);
                return;
        }
        *call = (Call) { command, json_object_get(args) };
        spec.data = TAKE(call);
        job_begin(c, &spec, fn, userdata);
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
