/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the settings of a storage that is not defined yet. */
#include "base/try.h"
#include "host/worker/call.h"

static int try_started(Call *c, void *self, const struct storaged_identify_spec *spec)
{
        const struct storaged_identify_spec no_probe_file = { .size = sizeof(no_probe_file) };
        struct storaged_identity id = { .size = sizeof(id) };
        struct storaged_trial trial = { .size = sizeof(trial) };
        const char *tried = "read";

        if (c->ops->try_storage)
                TRY(c->ops->try_storage(self, spec, &trial, &id, c->err));
        /* Fall back to `identify`, the only other plugin operation that works without activating the storage. */
        else if (c->ops->identify)
                TRY(c->ops->identify(self, &no_probe_file, &id, c->err));
        else
                tried = "config";
        trial.warning[sizeof(trial.warning) - 1] = '\0';
        jsonw_object_begin(c->reply);
        call_add_identity(c->reply, &id);
        call_add_text(c->reply, "tried", trial.has_written ? "write" : tried);
        call_add_text(c->reply, "warning", trial.warning[0] ? trial.warning : NULL);
        if (trial.total_bytes > 0) {
                call_add_uint(c->reply, "total", trial.total_bytes);
                call_add_uint(c->reply, "avail", trial.avail_bytes);
        }
        jsonw_object_end(c->reply);
        return 0;
}

int call_try(Call *c)
{
        AUTO(args_config_deinit) ArgsConfig config = { 0 };
        AUTO(call_close_secrets) SecretFiles files = { 0 };
        struct storaged_identify_spec spec;
        void *self = NULL;
        int r;

        TRY(call_get_mark(c, true, &spec));
        TRY(call_place_secrets(c, json_get(c->args, "secrets"), &files));
        TRY(args_config(c->args, &config, c->err));
        TRY(c->ops->start(c->target->host, &config.config, &self, c->err));
        r = try_started(c, self, &spec);
        c->ops->stop(self);
        return r;
}
