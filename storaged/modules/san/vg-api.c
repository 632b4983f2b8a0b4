/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/vgs: the volume groups of the whole cluster. /cluster/lun-setups: a new group with its storage. */
#include <errno.h>

#include "access/access.h"
#include "api/request.h"
#include "api/route.h"
#include "modules/san/lun.h"
#include "modules/san/setup.h"
#include "modules/san/vg.h"
#include "wire/json-rows.h"

/* False if the request was refused. */
static bool check_wipe(Request *r)
{
        bool is_named = request_get(r, "wipe-signature") != NULL;

        if (params_get_bool(&r->params, "force", false) == is_named)
                return true;
        request_fail_status(r, 400, is_named ? "force" : "wipe-signature",
                            "give --force and --wipe-signature TYPE together: only the data that you name is erased");
        return false;
}

static void run_vg(Request *r)
{
        VgCall call = {
                .work = (enum vg_work) r->route->op,
                .vg = request_get(r, "vgname"),
                .wwid = request_get(r, "wwid"),
                .locking = request_get(r, "locking"),
                .wipe = request_get(r, "wipe-signature"),
                .n_paths = (uint32_t) params_get_int(&r->params, "paths", 0),
                .is_off = params_get_bool(&r->params, "off", false),
                .nodes = request_get(r, "nodes"),
                .user = r->user,
        };

        if (check_wipe(r))
                vg_call(r->core, &call, request_on_reply, r);
}

static void get_vg(Request *r)
{
        vg_query(r->core, request_get(r, "vgname"), request_on_reply, r);
}

/* --- setups */

static const char *get_or(const Request *r, const char *name, const char *dflt)
{
        return request_get(r, name) ? request_get(r, name) : dflt;
}

static json_object *plan_of(const Request *r, const char *wwid)
{
        static const char *const keys[] = {
                "base", "content", "nodes", "on-volume-remove", "saferemove", "snapshot-as-volume-chain", "thin",
        };
        AUTO_JSON *plan = json_object_new_object();
        json_object *properties = json_ensure(plan, "properties", json_object_new_object);
        const char *vg = request_get(r, "vgname");

        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (!properties || json_add_text(properties, keys[i], request_get(r, keys[i])) < 0)
                        return NULL;
        if (json_add_string(plan, "wwid", wwid) < 0 || json_add_string(plan, "vgname", vg) < 0 ||
            json_add_string(plan, "storage", get_or(r, "storage", vg)) < 0 ||
            json_add_string(plan, "locking", get_or(r, "locking", vg_get_default_locking(r->core))) < 0 ||
            json_add_int(plan, "paths", params_get_int(&r->params, "paths", 0)) < 0 ||
            json_add_string(plan, "wipe", request_get(r, "wipe-signature")) < 0 ||
            json_add_string(plan, "user", r->user) < 0)
                return NULL;
        return TAKE(plan);
}

static void begin_setup(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char wwid[WWID_SIZE];
        AUTO_JSON *plan = luns_resolve(r->core, request_get(r, "wwid"), wwid, &err) < 0 ? NULL : plan_of(r, wwid);

        if (!check_wipe(r))
                return;
        if (!plan)
                request_fail(r, -ENOMEM, &err);
        else if (params_get_bool(&r->params, "dry-run", false))
                setup_check(r->core, plan, request_on_reply, r);
        else
                setup_begin(r->core, plan, request_on_reply, r);
}

static void list_setups(Request *r)
{
        setup_list(r->core, request_on_reply, r);
}

static void resume_setup(Request *r)
{
        setup_resume(r->core, request_get(r, "storage"), r->user, request_on_reply, r);
}

static void undo_setup(Request *r)
{
        setup_undo(r->core, request_get(r, "storage"), params_get_bool(&r->params, "keep", false), r->user,
                   request_on_reply, r);
}

static int permit_storage(const Request *r, struct storaged_error *err)
{
        return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", NULL, err);
}

/* --- tables */

static const char *const lockings[] = { "sanlock", "dlm", "none", NULL };

#define P_VG                       \
        { .name = "vgname",        \
          .type = PARAM_NAME,      \
          .max_length = 127,       \
          .flags = PARAM_REQUIRED, \
          .description = "Name of the volume group." }
#define P_WWID { .name = "wwid", .max_length = 128, .flags = PARAM_REQUIRED, .description = "WWID of the LUN." }
#define P_LOCKING             \
        { .name = "locking",  \
          .type = PARAM_ENUM, \
          .values = lockings, \
          .description = "The lock manager; we recommend 'none'. By default the one that the nodes run, if any." }
#define P_WIPE                                                                                                        \
        { .name = "force", .type = PARAM_BOOLEAN, .description = "With wipe-signature: erase the data on the LUN." }, \
                { .name = "wipe-signature",                                                                           \
                  .max_length = 64,                                                                                   \
                  .description = "Type of the signature that may be wiped." }
#define P_PATHS                  \
        { .name = "paths",       \
          .type = PARAM_INTEGER, \
          .min = 1,              \
          .max = 1024,           \
          .description = "Paths that each node must have; default: 1 to extend a group, else the most on any node." }
#define P_NODES \
        { .name = "nodes", .flags = PARAM_LIST | PARAM_EMPTY, .description = "Nodes that use it. Default: all." }

static const ParamSpec create_params[] = { P_VG, P_WWID, P_LOCKING, P_WIPE, P_PATHS, P_NODES, { 0 } };
static const ParamSpec destroy_params[] = { P_NODES, { 0 } };
static const ParamSpec extend_params[] = { P_WWID, P_WIPE, P_PATHS, { 0 } };
static const ParamSpec reduce_params[] = { P_WWID, { 0 } };
static const ParamSpec convert_params[] = { P_LOCKING, { 0 } };
static const ParamSpec accept_params[] = {
        { .name = "wwid",
          .max_length = 4096,
          .description = "Its LUNs or devices, separated by commas, if this node sees several groups or copies." },
        { 0 },
};
static const ParamSpec protect_params[] = {
        { .name = "off",
          .type = PARAM_BOOLEAN,
          .description = "Clear the flags, before you use the group without storaged." },
        { 0 },
};
static const ParamSpec setup_params[] = {
        P_WWID,
        { .name = "vgname", .flags = PARAM_REQUIRED, .max_length = 127, .description = "The new volume group." },
        P_LOCKING,
        P_WIPE,
        P_PATHS,
        { .name = "storage", .max_length = 255, .description = "Id of the new storage; default: the group's name." },
        { .name = "base", .max_length = 512, .description = "The LUN as a volume of its iSCSI storage." },
        { .name = "content", .flags = PARAM_LIST, .description = "What may be stored there." },
        P_NODES,
        { .name = "on-volume-remove",
          .max_length = 64,
          .description = "With discard=1, the array gets freed space back." },
        { .name = "saferemove", .type = PARAM_BOOLEAN, .description = "Overwrite volumes that are removed." },
        { .name = "snapshot-as-volume-chain", .type = PARAM_BOOLEAN, .description = "Allow snapshots, with qcow2." },
        { .name = "thin", .type = PARAM_BOOLEAN, .description = "New disks start small, and grow with their data." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only check all fields and each node." },
        { 0 },
};
static const ParamSpec undo_params[] = {
        { .name = "keep",
          .type = PARAM_BOOLEAN,
          .description = "Only forget the setup, and keep what it has created." },
        { 0 },
};

#define SET_UP PERMIT_AND("/", PRIV_SYS_MODIFY, permit_storage, "/storage: Datastore.Allocate")
#define ALLOCATE PERMIT("/", PRIV_SYS_MODIFY)

const Route vg_routes[] = {
        { "POST", "/cluster/vgs", create_params, .op = VG_CREATE, .permission = ALLOCATE,
          .description = "Creates a volume group on a LUN that all its nodes see; a task.", .handler = run_vg },
        { "GET", "/cluster/vgs/{vgname}", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "A volume group, and its active volumes on each node.", .handler = get_vg },
        { "DELETE", "/cluster/vgs/{vgname}", destroy_params, .op = VG_DESTROY, .permission = ALLOCATE,
          .description = "Removes a volume group without volumes; a task.", .handler = run_vg },
        { "POST", "/cluster/vgs/{vgname}/extend", extend_params, .op = VG_EXTEND, .permission = ALLOCATE,
          .description = "Adds a LUN to the volume group; a task.", .handler = run_vg },
        { "POST", "/cluster/vgs/{vgname}/reduce", reduce_params, .op = VG_REDUCE, .permission = ALLOCATE,
          .description = "Removes a LUN from the volume group; a task.", .handler = run_vg },
        { "POST", "/cluster/vgs/{vgname}/convert", convert_params, .op = VG_CONVERT, .permission = ALLOCATE,
          .description = "Changes its lock type while none of its volumes is active; a task.", .handler = run_vg },
        { "POST", "/cluster/vgs/{vgname}/start", NULL, .op = VG_START, .permission = ALLOCATE,
          .description = "Starts its locks on all nodes, one after the other; a task.", .handler = run_vg },
        { "POST", "/cluster/vgs/{vgname}/accept", accept_params, .op = VG_ACCEPT, .permission = SET_UP,
          .description = "Makes its storages use the group of that name that this node sees now; a task.",
          .handler = run_vg },
        { "POST", "/cluster/vgs/{vgname}/protect", protect_params, .op = VG_PROTECT, .permission = ALLOCATE,
          .description = "Gives the disks of guests LVM's activation-skip flag; a task.", .handler = run_vg },
        { "GET", "/cluster/lun-setups", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Setups that run or have failed.", .handler = list_setups },
        { "POST", "/cluster/lun-setups", setup_params, .permission = SET_UP,
          .description = "Creates a volume group on a LUN, and a storage on that; a task.", .handler = begin_setup },
        { "POST", "/cluster/lun-setups/{storage}", .permission = SET_UP,
          .description = "Resumes a setup that has failed; a task.", .handler = resume_setup },
        { "DELETE", "/cluster/lun-setups/{storage}", undo_params, .permission = SET_UP,
          .description = "Undoes a setup that has failed: removes its volume group if that is unused; a task.",
          .handler = undo_setup },
        { 0 },
};
