/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes of corosync.conf that an administrator asks for directly. */
#include <errno.h>

#include "core/members/command.h"
#include "core/members/conf.h"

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
