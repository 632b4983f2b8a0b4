/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes an appliance: the plugin opens its XML, and storaged-ovf reads that. */
#include "base/untrusted.h"
#include "host/worker/call.h"

int call_appliance(Call *c)
{
        struct storaged_volname vol;
        const char *argv[] = { NULL, c->target->storage, vol.volname, vol.format, NULL };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = call_volume(c, &vol);

        if (r >= 0)
                r = args_string(c->args, "program", &argv[0], c->err);
        if (r >= 0)
                r = c->ops->open_appliance(c->self, &vol, &c->opened, c->err);
        if (r >= 0)
                r = untrusted_run(c->target->host, argv, c->opened, -1, &result, c->err);
        return call_reply_output(c, r, &result, "read the appliance's description");
}
