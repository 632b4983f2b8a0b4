/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes of corosync.conf and the quorum that an administrator asks for directly. */
#include <errno.h>

#include "base/log.h"
#include "core/job/thread.h"
#include "core/members/command.h"
#include "core/members/conf.h"
#include "core/members/runtime.h"

static int set_votes(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_conf_set_votes(j, json_get_string(args, "member"), (unsigned) coroconf_get_number(args, "votes", 1),
                                  err);
}

const MemberCommand command_set_votes = { "clustervotes", "member", .has_task = true, .is_change = true,
                                          .run = set_votes };

static int edit_nothing(Job *j, json_object *conf, void *data, struct storaged_error *err)
{
        (void) j, (void) conf, (void) data, (void) err;
        return 0;
}

static int reload(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) args, (void) ret;
        return job_conf_change(j, edit_nothing, NULL, err);
}

const MemberCommand command_reload = { "clusterreload", .has_task = true, .is_change = true, .run = reload };

static int set_expected(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *votes = json_get_string(args, "expected");
        AUTO_JSON *conf = NULL;
        int r = job_conf_read(j, &conf, err);

        (void) ret;
        if (r >= 0)
                r = job_run(j, (const char *[]) { "corosync-quorumtool", "-e", votes, NULL }, RUNTIME_TIMEOUT_S, NULL,
                            err);
        if (r >= 0)
                log_warning("the expected votes were set to %s by hand", votes);
        return r;
}

const MemberCommand command_expected = { "expected", .is_change = true, .run = set_expected };
