/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /nodes/{node}/daemon-options: the stored options of a node's daemon. */
#include "api/daemon-options.h"
#include "api/option-changes.h"
#include "api/route.h"
#include "base/try.h"
#include "core/job/job.h"

typedef struct Changes {
        struct storaged_pair pairs[DAEMON_OPTIONS_MAX];
        size_t n;
} Changes;

static int read_options(Core *c, void *ret, struct storaged_error *err)
{
        return daemon_options_read(&c->paths, ret, err);
}

static int write_options(Core *c, void *data, struct storaged_error *err)
{
        const Changes *changes = data;

        return daemon_options_change(&c->paths, changes->pairs, changes->n, err);
}

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_in_io_thread(j, read_options, ret, err);
}

static int run_set(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        Changes changes = { 0 };

        (void) ret;
        changes.n = (size_t) TRY(option_changes_read(r, changes.pairs, err));
        return job_in_io_thread(j, write_options, &changes, err);
}

const Route daemon_routes[] = {
        { "GET", "/nodes/{node}/daemon-options", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "The stored options of the node's daemon.", .job = { "list", "daemon options", run_list } },
        { "PUT", "/nodes/{node}/daemon-options", daemon_option_params, .permission = PERMIT_ROOT,
          .description = "Stores options of the node's daemon, for its next start.",
          .job = { "set", "daemon options", run_set } },
        { 0 },
};
