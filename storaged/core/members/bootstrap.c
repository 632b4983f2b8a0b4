/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the steps of a create or join. The journal is on the node's own disk, and names the step that comes next. After
 * a crash that step runs again, or the undo if the journal has a `failure`.
 */
#include "core/members/bootstrap.h"

#include <errno.h>

#include "base/fault.h"
#include "base/guard.h"
#include "base/log.h"
#include "core/job/thread.h"
#include "core/members/command.h"
#include "core/members/files.h"
#include "core/members/lockspaces.h"
#include "core/members/runtime.h"
#include "wire/coroconf.h"
#include "wire/join.h"

#define JOURNAL "/var/lib/storaged/join.json"
#define TIMEOUT_S 120

static bool is_plain(const Core *c)
{
        return !member_file_exists(c, BOOTSTRAP_STATE_DIR "/clusterfs.db");
}

int job_bootstrap_check(Job *j, struct storaged_error *err)
{
        static const char *const unfit[] = { "(", "!",  "-type", "d",      "!", "-type",
                                             "f", "-o", "-size", "+1024k", ")", NULL };
        AUTO(freep) char *found = NULL;
        const Core *c = job_get_core(j);
        int r;

        if (member_file_exists(c, JOURNAL))
                return error_set(err, -EBUSY,
                                 "an earlier create or join is unfinished (" JOURNAL
                                 "): restart storaged to finish it");
        if (!coroconf_is_name(c->node))
                return error_set(err, -EINVAL, "invalid node name '%s': use letters, digits and '-' in the host name",
                                 c->node);
        r = job_run(j, (const char *[]) { "corosync", "-v", NULL }, RUNTIME_TIMEOUT_S, NULL, err);
        if (r == -ENOENT)
                return error_set(err, r, "Corosync is missing: install the package storaged-clusterfs");
        if (r >= 0)
                r = job_lockspaces_check_left(j, c->node, err);
        if (r >= 0 && is_plain(c))
                r = job_member_find(j, unfit, &found, err);
        if (found)
                return error_set(err, -EINVAL,
                                 "clusterfs holds only directories and regular files up to 1 MiB: move %s elsewhere",
                                 found);
        return r;
}

static int note(Job *j, json_object *plan, const char *key, const char *value, struct storaged_error *err)
{
        const char *text = json_add_string(plan, key, value) < 0 ? NULL : json_text(plan);

        return text ? job_member_write(j, JOURNAL, text, strlen(text), 0600, NULL, err) : out_of_memory(err);
}

static int forget(Job *j, struct storaged_error *err)
{
        return job_member_write(j, JOURNAL, NULL, 0, 0, NULL, err);
}

static int roll_back(Job *j, json_object *plan, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *failure = json_get_string(plan, "failure");

        job_undo(j);
        job_log(j, "restoring this node's previous configuration");
        if (bootstrap_undo(j, plan, &why) < 0 || forget(j, &why) < 0)
                return error_set(err, -EIO, "%s. The undo failed, too: %s. Restart storaged to repeat it", failure,
                                 why.text);
        return error_set(
                err, -EIO, "%s. This node has its previous configuration%s%s", failure,
                is_plain(job_get_core(j)) ? "; restart storaged to use it" : "",
                json_get(plan, "backup")
                        ? ". The cluster still lists it, without a vote: join again, or run pvecm delnode there"
                        : "");
}

static int fail(Job *j, json_object *plan, const BootstrapStep *step, struct storaged_error *err)
{
        const struct storaged_error why = *err;
        int r;

        if (job_get_core(j)->is_stopping)
                return -ECANCELED;
        if (step->remedy) {
                (void) forget(j, err); /* if it stays, the next start tries again */
                return error_set(err, -EIO, "this node is a member, but %s failed: %s. To finish, %s", step->text,
                                 why.text, step->remedy);
        }
        r = note(j, plan, "failure", why.text, err);
        return json_get(plan, "failure") ? roll_back(j, plan, err) : r;
}

static int run_step(Job *j, json_object *plan, const BootstrapStep *step, struct storaged_error *err)
{
        unsigned timeout_s = step->is_retried ? (unsigned) coroconf_get_number(plan, "timeout", TIMEOUT_S) : 0;
        char point[32];
        int r = note(j, plan, "step", step->name, err);

        if (r < 0)
                return r;
        job_log(j, "%s", step->text);
        r = job_retry(j, timeout_s, step->run, plan, err);
        if (r < 0)
                return r;
        (void) snprintf(point, sizeof(point), "join.%s", step->name);
        r = fault_point(point);
        return r < 0 ? error_set(err, r, "%s: %s", step->text, strerror(-r)) : 0;
}

static int proceed(Job *j, json_object *plan, struct storaged_error *err)
{
        const BootstrapStep *step = json_get(plan, "backup") ? join_steps : create_steps;
        const char *next = json_get_string(plan, "step");

        while (next && step->name && !str_eq(step->name, next))
                step++;
        if (!step->name || !json_get_string(plan, "corosync_conf"))
                return error_set(err, -EINVAL, JOURNAL " is damaged: remove it, and repeat the command with --force");
        /* From now on the bare mount point is neither read nor changed. */
        if (guard_set(job_get_core(j)->paths.cluster) < 0)
                return out_of_memory(err);
        if (json_get_string(plan, "failure"))
                return roll_back(j, plan, err);
        for (; step->name; step++)
                if (run_step(j, plan, step, err) < 0)
                        return fail(j, plan, step, err);
        job_log(j, "node '%s' is a member of the cluster", job_get_core(j)->node);
        return forget(j, err);
}

static int remember(Job *j, json_object *plan, const char *key, const char *file, struct storaged_error *err)
{
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r;

        if (!member_file_exists(job_get_core(j), file))
                return 0;
        r = job_member_read(j, file, &bytes, &len, err);
        return r >= 0 && json_add_new(plan, key, join_key_to_json(bytes, len)) < 0 ? out_of_memory(err) : r;
}

int job_bootstrap_run(Job *j, json_object *plan, struct storaged_error *err)
{
        int r = remember(j, plan, "old_conf", FILE_OWN_CONF, err);

        if (r >= 0)
                r = remember(j, plan, "old_authkey", FILE_AUTHKEY, err);
        if (r >= 0 && json_add_bool01(plan, "was_plain", is_plain(job_get_core(j))) < 0)
                r = out_of_memory(err);
        return r < 0 ? r : proceed(j, plan, err);
}

static int resume(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *plan = NULL;
        size_t len = 0;
        int r = job_member_read(j, JOURNAL, &text, &len, err);

        (void) args, (void) ret;
        if (r < 0)
                return r;
        (void) json_parse(text, len, &plan); /* without a plan, proceed() reports the damage */
        return proceed(j, plan, err);
}

static void on_resumed(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err)
                log_error("the interrupted create or join of a cluster failed: %s", err->text);
}

void bootstrap_resume(Core *c)
{
        static const MemberCommand command = { "clusterjoin", .has_task = true, .is_sync = true, .is_exclusive = true,
                                               .run = resume };
        AUTO_JSON *args = json_object_new_object();

        if (member_file_exists(c, JOURNAL))
                member_begin(c, &command, args, NULL, on_resumed, NULL);
}
