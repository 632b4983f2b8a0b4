/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration of libvirt's guests, with the routes, parameters and privileges of Proxmox VE. */
#include "access/access.h"
#include "api/hidden.h"
#include "api/request.h"
#include "api/route.h"
#include "modules/guest/guest-permission.h"
#include "modules/migration/command.h"
#include "modules/migration/preconditions.h"
#include "modules/migration/receive.h"
#include "wire/json.h"

#define JOURNAL_MAX (512u << 10)

static int permit_guest(Core *c, const char *user, const Guest *g, struct storaged_error *err)
{
        return access_require(c, user, PRIV_VM_MIGRATE, "/vms", hidden_name_guest(c, user, g->id, access_get_uuid(g)),
                              err);
}

static int permit_one(const Request *r, struct storaged_error *err)
{
        return guest_permit(r, PRIV_VM_MIGRATE, err);
}

static int permit_all(const Request *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList guests = STRLIST_INIT;
        int n = strlist_split(&guests, request_get(r, "vms") ?: "", ",; ");

        for (size_t i = 0; n >= 0 && i < guests.n; i++)
                n = permit_guest(r->core, r->user, &(Guest) { .id = guests.items[i] }, err);
        return n < 0 || guests.n > 0 ? n : permit_guest(r->core, r->user, &(Guest) { 0 }, err);
}

static MigrationRequest read_request(const Request *r, const char *guest, bool is_online)
{
        return (MigrationRequest) { .guest = guest,
                                    .target = request_get(r, "target"),
                                    .type = request_get(r, "migration_type"),
                                    .network = request_get(r, "migration_network"),
                                    .user = r->user,
                                    .is_online = is_online,
                                    .is_forced = params_get_bool(&r->params, "force", false),
                                    .with_local_disks = params_get_bool(&r->params, "with-local-disks", false),
                                    .has_bwlimit = request_get(r, "bwlimit"),
                                    .bwlimit_kib = (uint64_t) params_get_int(&r->params, "bwlimit", 0) };
}

static void migrate_one(Request *r, const char *guest)
{
        const MigrationRequest request = read_request(r, guest, params_get_bool(&r->params, "online", false));

        if (request_get(r, "targetstorage"))
                request_fail_status(r, 400, "targetstorage",
                                    MSG(MIGRATION_KEEPS_EACH_DISK_STORAGE,
                                        "a migration keeps each disk's storage: use 'pvesm move' to change it"));
        else
                migration_start(r->core, &request, request_on_reply, r);
}

static void migrate_all(Request *r)
{
        const MigrationRequest request = read_request(r, request_get(r, "vms"), true);
        int64_t n = params_get_int(&r->params, "max-workers", params_get_int(&r->params, "maxworkers", 0));

        migration_start_all(r->core, &request, (unsigned) n, permit_guest, request_on_reply, r);
}

static void get_preconditions(Request *r, const char *guest)
{
        preconditions_get(r->core, guest, request_get(r, "target"),
                          params_get_bool(&r->params, "with-local-disks", false), request_on_reply, r);
}

static void handle_one(Request *r)
{
        guest_handle_if_permitted(r, PRIV_VM_MIGRATE,
                                  str_eq(r->route->method, "GET") ? get_preconditions : migrate_one);
}

static void list(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *rows = NULL;

        if (migration_list(r->core, &rows, &err) < 0)
                request_on_reply(r, NULL, &err);
        else
                request_reply_take(r, rows);
}

static void receive(Request *r)
{
        receive_call(r->core, request_get(r, "op"), request_get(r, "migration"), request_get(r, "args"),
                     request_on_reply, r);
}

static const char *const types[] = { "secure", "insecure", NULL };

#define COMMON_PARAMS                                                                                                \
        { .name = "target",                                                                                          \
          .type = PARAM_NAME,                                                                                        \
          .flags = PARAM_REQUIRED,                                                                                   \
          .max_length = 63,                                                                                          \
          .complete = "node",                                                                                        \
          .description = "Target node." },                                                                           \
                { .name = "migration_type",                                                                          \
                  .type = PARAM_ENUM,                                                                                \
                  .flags = PARAM_ROOT,                                                                               \
                  .values = types,                                                                                   \
                  .description = "Whether the memory is encrypted; default: as in datacenter.cfg, else secure." },   \
                { .name = "migration_network",                                                                       \
                  .flags = PARAM_ROOT,                                                                               \
                  .max_length = 64,                                                                                  \
                  .description =                                                                                     \
                          "The network to use, as CIDR; default: as in datacenter.cfg, else that of the cluster." }, \
                { .name = "bwlimit",                                                                                 \
                  .type = PARAM_INTEGER,                                                                             \
                  .min = 0,                                                                                          \
                  .max = INT32_MAX,                                                                                  \
                  .description = "Bandwidth limit in KiB/s; 0: none; default: as in datacenter.cfg." },              \
                { .name = "with-local-disks",                                                                        \
                  .type = PARAM_BOOLEAN,                                                                             \
                  .description = "Take a running guest's local volumes along, encrypted." }

static const ParamSpec one_params[] = {
        COMMON_PARAMS,
        { .name = "online", .type = PARAM_BOOLEAN, .description = "Migrate it live if it runs." },
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_ROOT,
          .description = "Also if it uses devices of its node." },
        { .name = "with-conntrack-state", .type = PARAM_BOOLEAN, .description = "Has no effect." },
        { .name = "targetstorage", .description = "Is refused: a disk stays on the storage of the same id." },
        { 0 },
};

static const ParamSpec precondition_params[] = {
        { .name = "target", .type = PARAM_NAME, .max_length = 63, .description = "Only this node." },
        { .name = "with-local-disks", .type = PARAM_BOOLEAN, .description = "If its local volumes go along." },
        { 0 },
};

static const ParamSpec all_params[] = {
        COMMON_PARAMS,
        { .name = "vms", .flags = PARAM_LIST, .description = "Only these guests." },
        { .name = "max-workers",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = 64,
          .description = "Migrations at a time; default: max_workers of datacenter.cfg, else 1." },
        { .name = "maxworkers", .type = PARAM_INTEGER, .min = 1, .max = 64, .description = "The same as max-workers." },
        { 0 },
};

static const ParamSpec receive_params[] = {
        { .name = "op",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = receive_ops,
          .description = "The step." },
        { .name = "migration",
          .flags = PARAM_REQUIRED,
          .max_length = JOURNAL_MAX,
          .description = "The source's journal, as JSON." },
        { .name = "args", .max_length = JOURNAL_MAX, .description = "What the step needs, as JSON." },
        { 0 },
};

const Route guest_migrate_routes[] = {
        { "GET", "/nodes/{node}/qemu/{guest}/migrate", precondition_params,
          .permission = PERMIT_IF(permit_one, "/vms/{guest}: VM.Migrate"),
          .description = "The nodes that a guest's disks and devices allow it to migrate to.", .handler = handle_one },
        { "POST", "/nodes/{node}/qemu/{guest}/migrate", one_params,
          .permission = PERMIT_IF(permit_one, "/vms/{guest}: VM.Migrate"),
          .description = "Migrates a libvirt guest to another node.", .handler = handle_one },
        { "POST", "/nodes/{node}/migrateall", all_params,
          .permission = PERMIT_IF(permit_all, "/vms: VM.Migrate, or on each guest in vms"),
          .description = "Migrates the guests of a node to another one; those that run, live.",
          .handler = migrate_all },
        { "GET", "/nodes/{node}/guests/migrations", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The unfinished migrations of guests from and to a node.", .handler = list },
        { "POST", "/nodes/{node}/guests/migrations", receive_params, .permission = PERMIT_NODES,
          .description = "A step of a migration on its target.", .handler = receive },
        { 0 },
};
