/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration of libvirt's guests, with the routes, parameters and privileges of Proxmox VE. */
#include "access/access.h"
#include "api/hidden.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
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
        int n = TRY(strlist_split(&guests, request_get(r, "vms") ?: "", ",; "));

        for (size_t i = 0; i < guests.n; i++)
                TRY(permit_guest(r->core, r->user, &(Guest) { .id = guests.items[i] }, err));
        return guests.n > 0 ? n : permit_guest(r->core, r->user, &(Guest) { 0 }, err);
}

static MigrationRequest read_request(const Request *r)
{
        MigrationRequest request = { .user = r->user };

        PARAMS_DECODE(&r->params, r->route->params, MigrationRequest, &request);
        return request;
}

static int migrate_one(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        MigrationRequest request = read_request(r);
        AUTO(freep) char *guest = NULL;

        (void) ret;
        TRY(job_guest_permit(j, r, PRIV_VM_MIGRATE, &guest, err));
        if (request_get(r, "targetstorage"))
                return error_set_param(err, -EINVAL, "targetstorage",
                                       MSG(MIGRATION_KEEPS_EACH_DISK_STORAGE,
                                           "a migration keeps each disk's storage: use 'pvesm move' to change it"));
        request.guest = guest;
        return job_migration_run_one(j, &request, err);
}

static int migrate_all(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        MigrationRequest request = read_request(r);
        int64_t n = params_get_int(&r->params, "max-workers", params_get_int(&r->params, "maxworkers", 0));

        request.is_online = true;
        return job_migration_run_all(j, r, &request, (unsigned) n, permit_guest, ret, err);
}

static int get_preconditions(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        MigrationRequest request = read_request(r);
        AUTO(freep) char *guest = NULL;

        TRY(job_guest_permit(j, r, PRIV_VM_MIGRATE, &guest, err));
        request.guest = guest;
        return job_migration_preconditions(j, &request, ret, err);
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

static int receive(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_receive_step(j, request_get(r, "op"), request_get(r, "migration"), request_get(r, "args"), ret, err);
}

static const char *const types[] = { "secure", "insecure", NULL };

/* clang-format off */
#define COMMON_PARAMS \
        OPTION(MigrationRequest, target, "target", PARAM_NAME, "Target node.", \
               .flags = PARAM_REQUIRED, .max_length = 63, .complete = "node"), \
        OPTION(MigrationRequest, type, "migration_type", PARAM_ENUM, \
               "Whether the memory is encrypted; default: as in datacenter.cfg, else secure.", \
               .flags = PARAM_ROOT, .values = types), \
        OPTION(MigrationRequest, network, "migration_network", PARAM_STRING, \
               "The network to use, as CIDR; default: as in datacenter.cfg, else that of the cluster.", \
               .flags = PARAM_ROOT, .max_length = 64), \
        OPTION_INTEGER(MigrationRequest, bwlimit_kib, "bwlimit", 0, INT32_MAX, \
                       "Bandwidth limit in KiB/s; 0: none; default: as in datacenter.cfg.", \
                       OPTION_GIVEN(MigrationRequest, has_bwlimit)), \
        OPTION(MigrationRequest, with_local_disks, "with-local-disks", PARAM_BOOLEAN, \
               "Take a running guest's local volumes along, encrypted.")
/* clang-format on */

static const ParamSpec one_params[] = {
        COMMON_PARAMS,
        OPTION(MigrationRequest, is_online, "online", PARAM_BOOLEAN, "Migrate it live if it runs."),
        OPTION(MigrationRequest, is_forced, "force", PARAM_BOOLEAN, "Also if it uses devices of its node.",
               .flags = PARAM_ROOT),
        { .name = "with-conntrack-state", .type = PARAM_BOOLEAN, .description = "Has no effect." },
        { .name = "targetstorage", .description = "Is refused: a disk stays on the storage of the same id." },
        { 0 },
};

static const ParamSpec precondition_params[] = {
        OPTION(MigrationRequest, target, "target", PARAM_NAME, "Only this node.", .max_length = 63),
        OPTION(MigrationRequest, with_local_disks, "with-local-disks", PARAM_BOOLEAN, "If its local volumes go along."),
        { 0 },
};

static const ParamSpec all_params[] = {
        COMMON_PARAMS,
        OPTION(MigrationRequest, guest, "vms", PARAM_STRING, "Only these guests.", .flags = PARAM_LIST),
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
          .description = "The nodes that a guest's disks and devices allow it to migrate to.",
          .job = { "migrate-check", "{guest}", get_preconditions } },
        { "POST", "/nodes/{node}/qemu/{guest}/migrate", one_params,
          .permission = PERMIT_IF(permit_one, "/vms/{guest}: VM.Migrate"),
          .description = "Migrates a libvirt guest to another node.", .job = { "qmigrate", "{guest}", migrate_one } },
        { "POST", "/nodes/{node}/migrateall", all_params,
          .permission = PERMIT_IF(permit_all, "/vms: VM.Migrate, or on each guest in vms"),
          .description = "Migrates the guests of a node to another one; those that run, live.",
          .job = { "migrateall", "", migrate_all } },
        { "GET", "/nodes/{node}/guests/migrations", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The unfinished migrations of guests from and to a node.", .handler = list },
        { "POST", "/nodes/{node}/guests/migrations", receive_params, .permission = PERMIT_NODES,
          .description = "A step of a migration on its target.", .job = { "receive", "", receive } },
        { 0 },
};
