/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/guest/policy.h"

#include "base/clock.h"
#include "core/volume/lease.h"
#include "wire/json-rows.h"

#define DEFAULTS "{\"auto\":1,\"order\":\"\",\"skip\":\"\",\"delay\":0}"
#define PATH_FORMAT "%s/storaged/resume.json"

static const char *const members[] = { "auto", "order", "skip", "delay", NULL };

typedef struct Update {
        json_object *policy;
        Fence fence;
} Update;

static int load(Core *c, void *policy, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        AUTO_JSON *stored = NULL;
        int r = str_printf(&path, PATH_FORMAT, c->paths.priv);

        if (r >= 0)
                r = record_read(path, &stored);
        if (r >= 0)
                r = json_copy_members(policy, stored, members);
        if (r >= 0 || r == -ENOENT)
                return 0;
        return error_set(err, r, "can't read " PATH_FORMAT ": %s", c->paths.priv,
                         r == -EBADMSG ? "it is damaged: remove it, then set the policy again" : fs_strerror(r));
}

static int store(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        const Update *u = data;
        int r = str_printf(&path, PATH_FORMAT, c->paths.priv);

        if (r >= 0)
                r = record_write(path, u->policy, &u->fence);
        return r < 0 ? error_set(err, r, "can't write " PATH_FORMAT ": %s", c->paths.priv, fs_strerror(r)) : 0;
}

int job_read_policy(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *policy = json_tokener_parse(DEFAULTS);
        int r = policy ? job_aside(j, load, policy, err) : error_set(err, -ENOMEM, "out of memory");

        if (r >= 0)
                *ret = TAKE(policy);
        return r;
}

static int run(Job *j, void *changes, json_object **ret, struct storaged_error *err)
{
        int r = job_read_policy(j, ret, err);
        Update u = { .policy = *ret };

        if (r < 0 || !job_get_lock(j))
                return r;
        if (json_copy_members(u.policy, changes, members) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = cluster_lock_prove(job_get_lock(j), &u.fence, err);
        if (r >= 0)
                r = job_aside(j, store, &u, err);
        fence_deinit(&u.fence);
        return r;
}

void policy_update(Core *c, json_object *changes, reply_fn fn, void *userdata)
{
        JobSpec spec = { .name = "policy",
                         .id = "guests",
                         .lock = changes && json_object_object_length(changes) > 0 ? "storaged-resume" : NULL,
                         .lock_wait_usec = 10 * USEC_PER_SEC,
                         .run = run,
                         .data = json_object_get(changes),
                         .free_data = json_release };

        job_begin(c, &spec, fn, userdata);
}
