/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that back up and restore the cluster's configuration. */
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "modules/config-backup/backup.h"

static int back_up(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf archive = STRBUF_INIT;

        (void) ret;
        TRY(job_backup_pack(j, &archive, err));
        request_name_attachment(r, "config-backup.tar.gz");
        request_reply_raw(r, 200, "application/gzip", archive.data, archive.len);
        return 0;
}

static int restore(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        RestoreSpec spec = { .archive = r->input.data ?: "", .len = r->input.len };

        PARAMS_DECODE(&r->params, r->route->params, RestoreSpec, &spec);
        return job_backup_restore(j, &spec, ret, err);
}

static const ParamSpec restore_params[] = {
        OPTION(RestoreSpec, only, "only", PARAM_STRING, "Only these files or directories below /etc/pve.",
               .flags = PARAM_LIST),
        OPTION(RestoreSpec, is_dry_run, "dry-run", PARAM_BOOLEAN, "Only say what would happen."),
        { 0 },
};

const Route backup_routes[] = {
        { "GET", "/cluster/config-backup", .permission = PERMIT_ROOT,
          .description = "A backup of the cluster's configuration, with its secrets.",
          .job = { "backup", "configuration", back_up } },
        { "POST", "/cluster/config-backup", restore_params, ROUTE_BYTES | ROUTE_LARGE, .permission = PERMIT_ROOT,
          .description = "Restores the backup in the body. Starts no work, and removes no file.",
          .job = { "configrestore", "", restore } },
        { 0 },
};
