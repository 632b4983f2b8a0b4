/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration of volumes. Each node asks its own storaged; the tickets are in the cluster directory. */
#include <errno.h>

#include "access/access.h"
#include "api/details.h"
#include "api/request.h"
#include "api/route.h"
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

static void migrate(Request *r)
{
        const char *op = request_get(r, "op"), *volume = request_get(r, "volume"), *target = request_get(r, "target");
        MigrateCall call = {
                .volume = volume,
                .vmid = (uint32_t) params_get_int(&r->params, "vmid", 0),
                .target = target,
                .life_s = (uint64_t) params_get_int(&r->params, "timeout", 0),
                .user = r->user,
                .permit = permit_volume,
        };

        while (!str_eq(ops[call.op], op)) /* params.c has checked it */
                call.op++;
        if (!volume == !call.vmid)
                request_fail_status(r, 400, "volume", "give either a volume or the vmid of a guest");
        else if (call.op == MIGRATE_PREPARE && !target)
                request_fail_status(r, 400, "target", MSG(NO_TARGET_NODE_GIVEN, "no target node was given"));
        else if (request_get(r, "uuid") && domain_is_staying(r->core, request_get(r, "uuid")))
                request_fail_status(r, 409, "uuid", "it runs on another node, which is not migrating it");
        else
                migrate_call(r->core, &call, request_on_reply, r);
}

static void list_migrations(Request *r)
{
        migrate_list(r->core, request_on_guests, r);
}

static const ParamSpec migrate_params[] = {
        { .name = "op",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = ops,
          .description = "prepare on the source; commit or abort on source and target." },
        { .name = "volume", .description = "Volume id." },
        { .name = "vmid", .type = PARAM_VMID, .description = "All disks of this guest, instead of one volume." },
        { .name = "target",
          .type = PARAM_NAME,
          .max_length = 63,
          .complete = "node",
          .description = "Target node; commit and abort only check it." },
        { .name = "uuid",
          .max_length = 36,
          .description = "Refuse if this guest of libvirt runs on the node, and libvirt is not migrating it." },
        { .name = "timeout",
          .type = PARAM_INTEGER,
          .min = 10,
          .max = 604800,
          .description =
                  "Seconds until a prepared migration expires unless it is committed or aborted; default: 3600." },
        { 0 },
};

#define MIGRATE                     \
        PERMIT_IF(permit_migration, \
                  "/storage/{storage}: Datastore.Allocate for each volume; with vmid also /vms/{vmid}: VM.Audit")

const Route migrate_routes[] = {
        { "GET", "/cluster/migrate", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Migrations that are not finished.", .handler = list_migrations },
        { "POST", "/cluster/migrate", migrate_params, .permission = MIGRATE,
          .description = "Migrates volumes to another node.", .handler = migrate },
        { "POST", "/nodes/{node}/migrate", migrate_params, .permission = MIGRATE,
          .description = "Migrates volumes, on that node: a target asks the source to prepare.", .handler = migrate },
        { 0 },
};
