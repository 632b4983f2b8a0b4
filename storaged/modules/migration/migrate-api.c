/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration of volumes. Each node asks its own storaged; the tickets are in the cluster directory. */
#include <errno.h>

#include "access/access.h"
#include "api/details.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/volume/migrate.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/migration.h"
#include "wire/volname.h"

static const char *const ops[] = { "prepare", "commit", "abort", NULL };

static int permit_volume(Core *c, const char *user, const char *volid, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;
        int n = volid_split(volid, storage, &volname, err);

        return n < 0 ? n : access_require(c, user, PRIV_DATASTORE_ALLOCATE, "/storage", storage, err);
}

static int permit_migration(const Request *r, struct storaged_error *err)
{
        char guest[24];

        if (request_get(r, "volume"))
                return permit_volume(r->core, r->user, request_get(r, "volume"), err);
        (void) snprintf(guest, sizeof(guest), "%lld", (long long) params_get_int(&r->params, "vmid", 0));
        return access_require(r->core, r->user, PRIV_VM_AUDIT, "/vms", guest, err);
}

static int migrate(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        MigrateCall what = { .user = r->user, .permit = permit_volume };
        const char *uuid = request_get(r, "uuid");
        JobCall *call;

        PARAMS_DECODE(&r->params, r->route->params, MigrateCall, &what);
        while (!str_eq(ops[what.op], request_get(r, "op"))) /* params.c has checked it */
                what.op++;
        if (!what.volume == !what.vmid)
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(GIVE_EITHER_VOLUME_VMID, "give either a volume or the vmid of a guest"));
        if (what.op == MIGRATE_PREPARE && !what.target)
                return error_set_param(err, -EINVAL, "target", MSG(NO_TARGET_NODE_GIVEN, "no target node was given"));
        if (uuid && domain_is_staying(r->core, uuid)) {
                request_fail_status(r, 409, "uuid", "it runs on another node, which is not migrating it");
                return 0;
        }
        call = job_call_new(j, err, "handing over volumes");
        if (!call)
                return err->code;
        migrate_call(r->core, &what, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, ret, err);
}

static int list_migrations(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(job_migrate_list(j, ret, err));
        details_hide_guests(r, *ret);
        return 0;
}

static const ParamSpec migrate_params[] = {
        { .name = "op",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = ops,
          .description = "prepare on the source; commit or abort on source and target." },
        OPTION(MigrateCall, volume, "volume", PARAM_STRING, "Volume id."),
        OPTION(MigrateCall, vmid, "vmid", PARAM_VMID, "All disks of this guest, instead of one volume."),
        OPTION(MigrateCall, target, "target", PARAM_NAME, "Target node; commit and abort only check it.",
               .max_length = 63, .complete = "node"),
        { .name = "uuid",
          .max_length = 36,
          .description = "Refuse if this guest of libvirt runs on the node, and libvirt is not migrating it." },
        OPTION_INTEGER(MigrateCall, life_s, "timeout", 10, 604800,
                       "Seconds until a prepared migration expires unless it is committed or aborted; default: 3600."),
        { 0 },
};

#define MIGRATE                     \
        PERMIT_IF(permit_migration, \
                  "/storage/{storage}: Datastore.Allocate for each volume; with vmid also /vms/{vmid}: VM.Audit")

const Route migrate_routes[] = {
        { "GET", "/cluster/migrate", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Migrations that are not finished.", .job = { "list", "migrations", list_migrations } },
        { "POST", "/cluster/migrate", migrate_params, .permission = MIGRATE,
          .description = "Migrates volumes to another node.", .job = { "migrate", "{volume}", migrate } },
        { "POST", "/nodes/{node}/migrate", migrate_params, .permission = MIGRATE,
          .description = "Migrates volumes, on that node: a target asks the source to prepare.",
          .job = { "migrate", "{volume}", migrate } },
        { 0 },
};
