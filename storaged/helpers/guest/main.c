/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-guest finds the QEMU processes of this node and talks to their monitors, which may hang. Its only state is a
 * connection that it may hold open, so it can safely be killed at any time. The arguments of each call are {"root",
 * "guest"?, "args"?}.
 */
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/block-job.h"
#include "helpers/guest/control.h"
#include "helpers/guest/export-target.h"
#include "helpers/guest/fill.h"
#include "helpers/guest/image-file.h"
#include "helpers/guest/layers.h"
#include "helpers/guest/lookup.h"
#include "helpers/guest/place.h"
#include "helpers/guest/qm.h"
#include "helpers/guest/qmp.h"
#include "helpers/guest/reach.h"
#include "helpers/guest/scan.h"
#include "helpers/guest/stack.h"
#include "helpers/guest/tune.h"
#include "host/guest-process.h"
#include "host/serve.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define EXIT_WAIT_MS 5000 /* how long to wait for QEMU to exit after it has closed its monitor */

static Qmp *connection;

/* Cuts off deeply nested members, because storaged accepts only shallow JSON. Only deep backing layers are lost. */
static void prune(json_object *o, unsigned depth)
{
        for (size_t i = 0; i < json_count_rows(o); i++)
                prune(json_get_row(o, i), depth + 1);
        if (!json_object_is_type(o, json_type_object))
                return;
        json_object_object_foreach (o, key, value) {
                if (depth + 4 >= JSON_DEPTH_MAX)
                        json_object_object_del(o, key);
                else
                        prune(value, depth + 1);
        }
}

static bool is_control(const char *op)
{
        return str_eq(op, "state") || str_eq(op, "suspend") || str_eq(op, "resume") || str_eq(op, "cancel-migration") ||
               str_eq(op, "progress");
}

static bool is_for_block_job(const char *op)
{
        return str_eq(op, "job") || str_eq(op, "speed") || str_eq(op, "pivot") || str_eq(op, "abort");
}

/* Runs an operation on the guest's monitor. For the operation "qmp", `args` has a single command. */
static int dispatch_command(const char *op, json_object *guest, json_object *args, json_object **ret,
                            struct storaged_error *err)
{
        pid_t pid = (pid_t) json_get_int(guest, "pid", 0);

        if (guest_process_has_ended(guest, 0))
                return -ESRCH;
        if (!connection)
                TRY(qmp_new(&connection, json_get_string(guest, "qmp") ?: "", pid, err));
        if (str_skip(op, "stack-"))
                return stack_run(connection, pid, str_skip(op, "stack-"), args, ret, err);
        if (str_eq(op, "tune"))
                return tune_guest(connection, pid, args, ret, err);
        if (is_for_block_job(op))
                return block_job_run(connection, op, args, ret, err);
        if (is_control(op))
                return control_run(connection, op, args, ret, err);
        return qmp_call(connection, json_get_string(args, "command") ?: "", json_get(args, "arguments"), ret, err);
}

static int run_command(const char *op, json_object *guest, json_object *args, json_object **ret,
                       struct storaged_error *err)
{
        int r = dispatch_command(op, guest, args, ret, err);
        bool may_be_ending;

        if (!json_get_bool(args, "hold", false) || (r < 0 && r != -EREMOTEIO))
                connection = qmp_free(connection);
        may_be_ending = r != -ETIMEDOUT && r != -EBUSY && r != -EOPNOTSUPP;
        if (r < 0 && r != -EREMOTEIO && guest_process_has_ended(guest, may_be_ending ? EXIT_WAIT_MS : 0))
                return error_set(err, -ESRCH, MSG(NO_LONGER_RUNNING, "it is no longer running"));
        prune(*ret, 0);
        return r;
}

static int scan(const char *root, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *found = json_empty_object();
        json_object *guests = json_ensure(found, "guests", json_array);
        json_object *containers = json_ensure(found, "containers", json_array);
        json_object *others = json_ensure(found, "others", json_array);
        int r = scan_guests(root, args, guests, json_get_bool(args, "others", false) ? others : NULL);

        if (r >= 0)
                r = guest_process_list_containers(root, containers);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LIST_RUNNING_GUESTS, "can't list the running guests: %s"),
                                 strerror(-r));
        *ret = TAKE(found);
        return 0;
}

/*
 * Returns the result of place_describe() for each of args["names"], which may be volume ids if "ids" is set. With
 * "subject", returns the results of place_find_indirect() instead.
 */
static int locate(json_object *args, json_object **ret)
{
        json_object *places = json_get(args, "places"), *names = json_get(args, "names");
        int r = TRY((*ret = json_array()) ? 0 : -ENOMEM);

        for (size_t i = 0; r >= 0 && i < json_count_rows(names); i++) {
                const char *name = json_object_get_string(json_get_row(names, i)) ?: "";
                json_object *row = json_push_object(*ret);
                AUTO(freep) char *of_id = NULL;

                if (json_get(args, "subject")) {
                        r = place_find_indirect(places, json_get_string(args, "subject") ?: "", name, row);
                        continue;
                }
                if (json_get_bool(args, "ids", false) && name[0] != '/')
                        r = place_name(places, name, &of_id);
                if (r == -ENOENT)
                        r = 0;
                else if (r == 0)
                        TRY(place_describe(places, of_id ?: name, row));
        }
        return r;
}

static int compare_places(json_object *args, json_object **ret)
{
        int r = TRY(place_is_same(json_get(args, "places"), json_get_string(args, "volume") ?: "",
                                  json_get_string(args, "other") ?: ""));

        if (!(*ret = json_empty_object()))
                return -ENOMEM;
        JSON_SET(*ret, J_BOOL01("same", r));
        return 0;
}

static int run(const char *op, json_object *call, json_object **ret, struct storaged_error *err)
{
        json_object *guest = json_get(call, "guest"), *args = json_get(call, "args");
        const char *root = json_get_string(call, "root") ?: "";
        const bool needs_monitor = str_eq(op, "qmp") || str_eq(op, "tune") || str_skip(op, "stack-") ||
                                   is_control(op) || is_for_block_job(op);

        lookup_forget(root);
        if (needs_monitor)
                return run_command(op, guest, args, ret, err);
        if (str_eq(op, "scan"))
                return scan(root, args, ret, err);
        if (str_eq(op, "device-users"))
                return fill_find_users(root, args, ret, err);
        if (str_eq(op, "fill"))
                return fill_ask(guest, args, ret, err);
        if (str_eq(op, "listen"))
                return fill_listen(args, ret, err);
        if (str_eq(op, "qm-start"))
                return qm_start(root, args, err);
        if (str_eq(op, "qm-status"))
                return qm_get_status(args, ret, err);
        if (str_eq(op, "qm-forget"))
                return fs_unlink(json_get_string(args, "log") ?: "");
        if (str_eq(op, "reach"))
                return reach_read(root, args, ret);
        if (str_eq(op, "locate"))
                return locate(args, ret);
        if (str_eq(op, "compare"))
                return compare_places(args, ret);
        if (str_eq(op, "export-target"))
                return export_target_describe(args, ret);
        if (str_eq(op, "layers"))
                return layers_find(json_get(args, "places"), json_get(args, "disks"), ret);
        if (str_eq(op, "newer-overlay"))
                return layers_find_newer(args, ret, err);
        if (str_eq(op, "inspect-file"))
                return image_file_inspect(args, ret, err);
        if (str_eq(op, "remove-file"))
                return image_file_remove(json_get_string(args, "path") ?: "", json_get(args, "bases"), err);
        if (str_eq(op, "access"))
                return layers_check_access(json_get_string(args, "path") ?: "", json_get_string(args, "model") ?: "",
                                           json_get(args, "writes"), err);
        if (str_eq(op, "overlays"))
                return layers_find_overlays(json_get_string(args, "dir") ?: "", ret, err);
        return error_set(err, -EOPNOTSUPP, MSG(STORAGED_GUEST_NO_OPERATION, "storaged-guest has no operation '%s'"),
                         op);
}

int main(void)
{
        return serve_calls("storaged-guest", run);
}
