/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes an appliance: the plugin opens its XML, and storaged-ovf reads that. */
#include "base/try.h"
#include "base/untrusted.h"
#include "host/worker/call.h"

static int run_ovf_reader(Call *c, struct storaged_proc_result *result)
{
        struct storaged_volname vol;
        const char *argv[] = { NULL, c->target->storage, vol.volname, vol.format, NULL };

        TRY(call_volume(c, &vol));
        TRY(args_string(c->args, "program", &argv[0], c->err));
        TRY(c->ops->open_appliance(c->self, &vol, &c->opened, c->err));
        return untrusted_run(c->target->host, argv, c->opened, -1, result, c->err);
}

int call_appliance(Call *c)
{
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = run_ovf_reader(c, &result);

        return call_reply_output(c, r, &result, "read the appliance's description");
}
