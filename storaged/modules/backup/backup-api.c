/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that back up and restore the cluster's configuration. */
#include "api/request.h"
#include "api/route.h"
#include "modules/backup/backup.h"

static void on_packed(void *r, const Reply *reply, const struct storaged_error *err)
{
        if (err) {
                request_on_reply(r, reply, err);
                return;
        }
        request_name_attachment(r, "config-backup.tar.gz");
        request_reply_raw(r, 200, "application/gzip", reply->raw, reply->raw_len);
}

static void back_up(Request *r)
{
        backup_create(r->core, on_packed, r);
}

static void restore(Request *r)
{
        const RestoreSpec spec = { .archive = r->input.data ?: "",
                                   .len = r->input.len,
                                   .only = request_get(r, "only"),
                                   .is_dry_run = params_get_bool(&r->params, "dry-run", false) };

        backup_restore(r->core, &spec, request_on_reply, r);
}

static const ParamSpec restore_params[] = {
        { .name = "only", .flags = PARAM_LIST, .description = "Only these files or directories below /etc/pve." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only say what would happen." },
        { 0 },
};

const Route backup_routes[] = {
        { "GET", "/cluster/config-backup", .permission = PERMIT_ROOT,
          .description = "A backup of the cluster's configuration, with its secrets.", .handler = back_up },
        { "POST", "/cluster/config-backup", restore_params, ROUTE_BYTES | ROUTE_LARGE, .permission = PERMIT_ROOT,
          .description = "Restores the backup in the body. Starts no work, and removes no file.", .handler = restore },
        { 0 },
};
