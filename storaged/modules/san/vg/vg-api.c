/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/vgs: the volume groups of the whole cluster. /cluster/lun-setups: a new group with its storage. */
#include <errno.h>

#include "access/access.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "core/storage/action.h"
#include "modules/san/lun/lun.h"
#include "modules/san/vg/setup.h"
#include "modules/san/vg/vg.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static int check_wipe(const Request *r, struct storaged_error *err)
{
        bool is_named = request_get(r, "wipe-signature") != NULL;

        if (params_get_bool(&r->params, "force", false) == is_named)
                return 0;
        return error_set_param(
                err, -EINVAL, is_named ? "force" : "wipe-signature",
                MSG(GIVE_FORCE_AND_WIPE_SIGNATURE,
                    "give --force and --wipe-signature TYPE together: only the data that you name is erased"));
}

static void guard_lvm(Request *r)
{
        action_run(r->core, &(ActionCall) { .type = "lvm", .action = "guard", .user = r->user }, request_on_reply, r);
}

static int run_vg(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        VgCall call = { .work = (enum vg_work) r->route->op, .vg = request_get(r, "vgname"), .user = r->user };

        (void) ret;
        TRY(check_wipe(r, err));
        PARAMS_DECODE(&r->params, r->route->params, VgCall, &call);
        return job_vg_task(j, &call, err);
}

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_vg_query(j, request_get(r, "vgname"), ret, err);
}

/* --- setups */

static const char *get_or(const Request *r, const char *name, const char *dflt)
{
        return request_get(r, name) ? request_get(r, name) : dflt;
}

/* All parameters that are not the setup's own are properties of the storage, which the core checks. */
static json_object *collect_properties(const Request *r)
{
        static const char *const own[] = { "dry-run", "force",      "locking", "paths",          "scan",
                                           "storage", "test-array", "vgname",  "wipe-signature", "wwid" };
        json_object *properties = json_empty_object();

        for (size_t i = 0; i < r->params.n; i++)
                JSON_SET(properties, J_TEXT(r->params.items[i].name, r->params.items[i].value));
        for (size_t i = 0; i < ELEMENTSOF(own); i++)
                json_object_object_del(properties, own[i]);
        return properties;
}

static json_object *plan_of(const Request *r, const char *wwid)
{
        const char *vg = request_get(r, "vgname");

        return JSON_OBJECT(J_VALUE("properties", collect_properties(r)), J_STRING("wwid", wwid), J_STRING("vgname", vg),
                           J_STRING("storage", get_or(r, "storage", vg)),
                           J_STRING("locking", get_or(r, "locking", vg_get_default_locking(r->core))),
                           J_INT("paths", params_get_int(&r->params, "paths", 0)),
                           J_STRING("wipe", request_get(r, "wipe-signature")), J_STRING("user", r->user),
                           J_BOOL01("scan", params_get_bool(&r->params, "scan", false)),
                           J_BOOL01("test", params_get_bool(&r->params, "test-array", false)));
}

static int run_setup(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;
        char wwid[WWID_SIZE];

        TRY(check_wipe(r, err));
        TRY(luns_resolve(r->core, request_get(r, "wwid"), wwid, err));
        plan = plan_of(r, wwid);
        if (!params_get_bool(&r->params, "dry-run", false))
                return job_setup_run(j, plan, ret, err);
        job_rename(j, "check", wwid);
        return job_setup_check(j, plan, ret, err);
}

static int run_list_setups(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_setup_list(j, ret, err);
}

static int run_resume_setup(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_setup_resume(j, request_get(r, "storage"), r->user, ret, err);
}

static int run_undo_setup(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_setup_undo(j, request_get(r, "storage"), params_get_bool(&r->params, "keep", false), r->user, err);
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
#define P_WWID \
        OPTION(VgCall, wwid, "wwid", PARAM_STRING, "WWID of the LUN.", .max_length = 128, .flags = PARAM_REQUIRED)
#define P_LOCKING                                                                                       \
        OPTION(VgCall, locking, "locking", PARAM_ENUM,                                                  \
               "The lock manager; we recommend 'none'. By default the one that the nodes run, if any.", \
               .values = lockings)
#define P_WIPE                                                                                                        \
        { .name = "force", .type = PARAM_BOOLEAN, .description = "With wipe-signature: erase the data on the LUN." }, \
                OPTION(VgCall, wipe, "wipe-signature", PARAM_STRING,                                                  \
                       "Type of the signature that may be wiped; 'unknown' for data without one.", .max_length = 64)
#define P_PATHS                                           \
        OPTION_INTEGER(VgCall, n_paths, "paths", 1, 1024, \
                       "Paths that each node must have; default: 1 to extend a group, else the most on any node.")
#define P_NODES                                                                          \
        OPTION(VgCall, nodes, "nodes", PARAM_STRING, "Nodes that use it. Default: all.", \
               .flags = PARAM_LIST | PARAM_EMPTY)

static const ParamSpec create_params[] = { P_VG, P_WWID, P_LOCKING, P_WIPE, P_PATHS, P_NODES, { 0 } };
static const ParamSpec destroy_params[] = { P_NODES, { 0 } };
static const ParamSpec extend_params[] = { P_WWID, P_WIPE, P_PATHS, { 0 } };
static const ParamSpec reduce_params[] = { P_WWID, { 0 } };
static const ParamSpec convert_params[] = { P_LOCKING, { 0 } };
static const ParamSpec accept_params[] = {
        OPTION(VgCall, wwid, "wwid", PARAM_STRING,
               "Its LUNs or devices, separated by commas, if this node sees several groups or copies.",
               .max_length = 4096),
        { 0 },
};
static const ParamSpec protect_params[] = {
        OPTION(VgCall, is_off, "off", PARAM_BOOLEAN, "Clear the flags, before you use the group without storaged."),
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
        { .name = "scan", .type = PARAM_BOOLEAN, .description = "First scan for new LUNs on all nodes." },
        { .name = "test-array",
          .type = PARAM_BOOLEAN,
          .description = "First test the array on this LUN, unless it has passed a test." },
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
          .description = "Creates a volume group on a LUN that all its nodes see; a task.",
          .job = { "vgcreate", "{vgname}", run_vg } },
        { "GET", "/cluster/vgs/{vgname}", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "A volume group, and its active volumes on each node.",
          .job = { "vginfo", "{vgname}", run_show } },
        { "DELETE", "/cluster/vgs/{vgname}", destroy_params, .op = VG_DESTROY, .permission = ALLOCATE,
          .description = "Removes a volume group without volumes; a task.",
          .job = { "vgdestroy", "{vgname}", run_vg } },
        { "POST", "/cluster/vgs/{vgname}/extend", extend_params, .op = VG_EXTEND, .permission = ALLOCATE,
          .description = "Adds a LUN to the volume group; a task.", .job = { "vgextend", "{vgname}", run_vg } },
        { "POST", "/cluster/vgs/{vgname}/reduce", reduce_params, .op = VG_REDUCE, .permission = ALLOCATE,
          .description = "Removes a LUN from the volume group; a task.", .job = { "vgreduce", "{vgname}", run_vg } },
        { "POST", "/cluster/vgs/{vgname}/convert", convert_params, .op = VG_CONVERT, .permission = ALLOCATE,
          .description = "Changes its lock type while none of its volumes is active; a task.",
          .job = { "vgconvert", "{vgname}", run_vg } },
        { "POST", "/cluster/vgs/{vgname}/start", NULL, .op = VG_START, .permission = ALLOCATE,
          .description = "Starts its locks on all nodes, one after the other; a task.",
          .job = { "vgstart", "{vgname}", run_vg } },
        { "POST", "/cluster/vgs/{vgname}/accept", accept_params, .op = VG_ACCEPT, .permission = SET_UP,
          .description = "Makes its storages use the group of that name that this node sees now; a task.",
          .job = { "vgaccept", "{vgname}", run_vg } },
        { "POST", "/cluster/vgs/{vgname}/protect", protect_params, .op = VG_PROTECT, .permission = ALLOCATE,
          .description = "Gives the disks of guests LVM's activation-skip flag; a task.",
          .job = { "vgprotect", "{vgname}", run_vg } },
        { "POST", "/nodes/{node}/lvm-guard", .permission = ALLOCATE,
          .description = "Limits the node's LVM to its own disks, unless that was configured by hand.",
          .handler = guard_lvm },
        { "GET", "/cluster/lun-setups", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Setups that run or have failed.", .job = { "list", "setups", run_list_setups } },
        { "POST", "/cluster/lun-setups", setup_params, ROUTE_ANY_PROPERTY, .permission = SET_UP,
          .description = "Creates a volume group on a LUN, and a storage on that; a task. All properties of the type "
                         "lvm are accepted, too. The same request continues a setup that has failed.",
          .job = { "lunsetup", "{storage}", run_setup } },
        { "POST", "/cluster/lun-setups/{storage}", .permission = SET_UP,
          .description = "Resumes a setup that has failed; a task.",
          .job = { "lunsetup", "{storage}", run_resume_setup } },
        { "DELETE", "/cluster/lun-setups/{storage}", undo_params, .permission = SET_UP,
          .description = "Undoes a setup that has failed: removes its volume group if that is unused; a task.",
          .job = { "lunsetupundo", "{storage}", run_undo_setup } },
        { 0 },
};
