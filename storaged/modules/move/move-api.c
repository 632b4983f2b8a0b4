/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that move volumes to another storage. */
#include <errno.h>

#include "access/access.h"
#include "api/params-decode.h"
#include "api/routes/volume-api.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "modules/move/move.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json.h"
#include "wire/volname.h"

#define MOVE_PATH "/nodes/{node}/storage/{storage}/content/{volume}/move"
#define PRIV_TARGET (PRIV_DATASTORE_ALLOCATE_SPACE | PRIV_DATASTORE_ALLOCATE_TEMPLATE | PRIV_DATASTORE_ALLOCATE)

static int permit_volume(const Request *r, const char *volid, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        if (volume_is_lease_only(r->core, volid) && !str_eq(r->user, ROOT_USER))
                return error_set(err, -EACCES,
                                 MSG(NOT_VOLUME_ONLY_ROOT_MAY_MOVE, "'%s' is not a volume, so only root may move it"),
                                 volid);
        return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", storage, err);
}

static int read_file(const Request *r, StrList *ret, struct storaged_error *err)
{
        const char *file = request_get(r, "file");
        const int n_sources = !!file + !!request_get(r, "guest") + params_get_bool(&r->params, "all", false);

        if (n_sources != 1 || (file && file[0] != '/'))
                return error_set_param(err, -EINVAL, "file",
                                       MSG(NAME_EITHER_ABSOLUTE_PATH_FILE,
                                           "name either the absolute path of a file, a guest, or all guests"));
        if (!file && !request_get(r, "target-storage"))
                return error_set_param(err, -EINVAL, "target-storage",
                                       PUBLIC_MSG(PARAMETER_MISSING, "property is missing and it is not optional"));
        if (file)
                strlist_append(ret, file);
        return 0;
}

static int read_volumes(const Request *r, StrList *ret, struct storaged_error *err)
{
        const char *volname, *more = request_get(r, "with");
        AUTO(freep) char *volid = NULL;

        if (!request_get(r, "volume"))
                return read_file(r, ret, err);
        volname = request_get_volname(r, err);
        if (!volname)
                return -EINVAL;
        volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        strlist_append(ret, volid);
        if (more && strlist_split(ret, more, ",") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

/*
 * Checks the user's rights on the target, so that a request is refused before its task begins. The plan checks the
 * rights again, also for the moves of a drain.
 */
static int permit_target(const Request *r, const char *volid, const char *target, struct storaged_error *err)
{
        AUTO_JSON *name = NULL;

        TRY(access_require(r->core, r->user, PRIV_TARGET, "/storage", target, err));
        if (str_eq(r->route->method, "GET") || volume_is_lease_only(r->core, volid))
                return 0;
        TRY(volume_info(r->core, volid, &name, err));
        return move_require_target(r->core, r->user, name, target, err);
}

static int permit_move(const Request *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        const char *target = request_get(r, "target-storage");

        TRY(read_volumes(r, &volumes, err));
        VEC_EACH (volid, &volumes)
                TRY(permit_volume(r, *volid, err));
        if (!target)
                return 0;
        VEC_EACH (volid, &volumes)
                TRY(permit_target(r, *volid, target, err));
        return 0;
}

static int permit_unmark(const Request *r, struct storaged_error *err)
{
        return permit_volume(r, request_get(r, "volume"), err);
}

static bool shows_plan(const Request *r, json_object *plan)
{
        return access_may(r->core, r->user, PRIV_TARGET, "/storage", json_get_string(plan, "storage"));
}

static int run_move(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        MoveSpec spec = { .user = r->user };

        TRY(read_volumes(r, &volumes, err));
        spec.volumes = (const char *const *) volumes.items;
        PARAMS_DECODE(&r->params, r->route->params, MoveSpec, &spec);
        if (!str_eq(r->route->method, "GET"))
                return job_move_as_task(j, &spec, ret, err);
        TRY(job_move_dry_run(j, &spec, ret, err));
        rows_keep(r, *ret, shows_plan);
        return 0;
}

static bool shows_move_state(const Request *r, json_object *state)
{
        if (!volid_is_visible(r, json_get_string(state, "to")))
                json_object_object_del(state, "to");
        return volid_is_visible(r, json_get_string(state, "volume")) &&
               volid_is_visible(r, json_get_string(state, "from"));
}

static int list_moves(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;

        TRY(job_move_list(j, &rows, err));
        *ret = json_array();
        JSON_EACH (row, rows)
                if (shows_move_state(r, row))
                        json_array_append(*ret, json_object_get(row));
        return 0;
}

static int unmark_volume(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_move_unmark(j, request_get(r, "volume"), err);
}

static const char *const formats[] = { "raw", "qcow2", "vmdk", NULL };

#define TARGET_PARAM(flags_, text)                                                       \
        OPTION(MoveSpec, storage, "target-storage", PARAM_NAME, text, .flags = (flags_), \
               .max_length = STORAGE_ID_MAX - 1, .complete = "storage")

/* clang-format off */
/* These parameters can change the plan, so the dry run takes them, too. */
#define PLAN_PARAMS \
        OPTION(MoveSpec, format, "format", PARAM_ENUM, \
               "Default: the present format if the target has it, or one that keeps the snapshots.", \
               .values = formats), \
        OPTION(MoveSpec, drop_snapshots, "drop-snapshots", PARAM_BOOLEAN, \
               "Move the volume even if its snapshots can't go along."), \
        OPTION(MoveSpec, vmid, "vmid", PARAM_VMID, "VMID for the new name of a file, an upload or a whole LUN.")

#define MOVE_PARAMS \
        TARGET_PARAM(PARAM_REQUIRED, "Storage to move to."), \
        PLAN_PARAMS, \
        OPTION_INTEGER(MoveSpec, bwlimit, "bwlimit", 0, BWLIMIT_MAX, BWLIMIT_TEXT, \
                       OPTION_GIVEN(MoveSpec, has_bwlimit)), \
        OPTION(MoveSpec, delete_source, "delete", PARAM_BOOLEAN, \
               "Delete the old volume afterwards; default: keep and mark it."), \
        OPTION(MoveSpec, skip_verify, "verify", PARAM_BOOLEAN, \
               "Read the copy of a stopped volume back and compare checksums; default: 1.", OPTION_NEGATED)

#define SOURCE_PARAMS \
        { .name = "file", .max_length = 4095, \
          .description = "The path of an image, a device or an OVA on that node." }, \
        OPTION(MoveSpec, guest, "guest", PARAM_STRING, "Instead: all disks of this guest.", .max_length = 255), \
        { .name = "all", .type = PARAM_BOOLEAN, .description = "Instead: all disks of all guests of that node." }
/* clang-format on */

static const ParamSpec plan_params[] = {
        TARGET_PARAM(0, "Only this storage."),
        PLAN_PARAMS,
        OPTION(MoveSpec, round, "round", PARAM_STRING,
               "For planning many volumes of a storage: for up to a minute, requests with the same text share "
               "one look at the guests.",
               .max_length = 128),
        { 0 },
};

static const ParamSpec source_plan_params[] = {
        SOURCE_PARAMS,
        TARGET_PARAM(0, "Optional for a file."),
        PLAN_PARAMS,
        { 0 },
};

static const ParamSpec source_move_params[] = { SOURCE_PARAMS, MOVE_PARAMS, { 0 } };

static const ParamSpec move_params[] = {
        MOVE_PARAMS,
        { .name = "with",
          .flags = PARAM_LIST,
          .complete = "volume",
          .description = "Ids of more volumes. The disks of a running guest switch together." },
        { 0 },
};

static const ParamSpec unmark_params[] = {
        { .name = "volume", .flags = PARAM_REQUIRED, .complete = "volume", .description = "Volume id." },
        { 0 },
};

#define MOVE                                                                   \
        PERMIT_AND("/storage/{storage}", PRIV_DATASTORE_ALLOCATE, permit_move, \
                   "the same for each further volume; on the target, what creating such content takes")

const Route move_routes[] = {
        { "GET", MOVE_PATH, plan_params, .permission = MOVE,
          .description = "Whether and how the volume could move to each storage.", .job = { "imgmove", "", run_move } },
        { "POST", MOVE_PATH, move_params, .permission = MOVE,
          .description = "Moves a volume to another storage, also while its guest runs.",
          .job = { "imgmove", "", run_move } },
        { "GET", "/nodes/{node}/move", source_plan_params, .permission = PERMIT_ROOT,
          .description = "Whether and how a file, or the disks of guests, could move to a storage.",
          .job = { "imgmove", "", run_move } },
        { "POST", "/nodes/{node}/move", source_move_params, .permission = PERMIT_ROOT,
          .description = "Moves a file, or the disks of guests, to a storage.", .job = { "imgmove", "", run_move } },
        { "GET", "/nodes/{node}/moves", .permission = PERMIT_FILTERED,
          .description = "Volumes of unfinished moves, and old volumes that moves have kept.",
          .job = { "list", "moves", list_moves } },
        { "DELETE", "/nodes/{node}/moves", unmark_params,
          .permission = PERMIT_IF(permit_unmark, "/storage/{storage}: Datastore.Allocate for the volume"),
          .description = "Removes the mark of a move from a volume, so that it can be used again.",
          .job = { "unmark", "{volume}", unmark_volume } },
        { 0 },
};
