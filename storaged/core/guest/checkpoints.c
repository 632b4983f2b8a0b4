/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/guest/checkpoints.h"

#include "base/log.h"
#include "core/guest/domain.h"
#include "core/job/duty.h"
#include "wire/json.h"

/* It is not repeated after a failure, when it might meet a backup. The guest's next start tries again. */
static int prune(Job *j, void *data, struct storaged_error *err)
{
        const char *name = data;
        AUTO_JSON *answer = NULL;

        if (job_domain_call(j, "domain-prune-checkpoints", name, NULL, &answer, err) < 0)
                log_warning("guest %s may have checkpoints without dirty bitmaps: %s", name, err->text);
        else if (json_get_uint(answer, "deleted", 0) > 0)
                log_warning("guest %s: deleted the checkpoints that had lost their dirty bitmaps; take a full backup",
                            name);
        return 0;
}

static const Duty prune_duty = { .name = "prune-checkpoints", .run = prune, .free_data = free };

void checkpoints_prune_soon(Core *c, const char *name)
{
        char *copy = domain_look_history(c, "checkpoint", name).inode != 0 ? strdup(name) : NULL;

        if (copy)
                (void) duty_add(c, &prune_duty, name, copy);
}
