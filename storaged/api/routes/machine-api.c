/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that report a node's system load and list its disks. */

#include "api/request.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/nodes/machine.h"
#include "core/storage/action.h"
#include "wire/json.h"

static void get_status(Request *r)
{
        machine_query(r->core, request_on_reply, r);
}

static bool is_wanted(const Request *r, json_object *disk)
{
        const char *type = request_get(r, "type"), *use = json_get_string(disk, "used");

        if (json_get(disk, "parent") && !params_get_bool(&r->params, "include-partitions", false))
                return false;
        if (!type || !use)
                return true;
        return str_eq(type, "journal_disks") &&
               (str_eq(use, "LVM") || (str_eq(use, "partitions") && json_get_int(disk, "gpt", 0)));
}

static int run_disks(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(job_act_here(j, &(ActionCall) { .type = LUN_PLUGIN, .action = "disks" }, &answer, err));
        *ret = json_object_get(json_get(answer, "disks"));
        for (size_t i = *ret ? json_object_array_length(*ret) : 0; i > 0; i--)
                if (!is_wanted(r, json_object_array_get_idx(*ret, i - 1)))
                        (void) json_object_array_del_idx(*ret, i - 1, 1);
        return 0;
}

static void get_disks_index(Request *r)
{
        request_reply_index(r, "name", (const char *const[]) { "list", NULL });
}

static const char *const disk_types[] = { "unused", "journal_disks", NULL };

static const ParamSpec disk_params[] = {
        { .name = "include-partitions", .type = PARAM_BOOLEAN, .description = "Also list partitions." },
        { .name = "skipsmart", .type = PARAM_BOOLEAN, .description = "Ignored: SMART data is never read." },
        { .name = "type",
          .type = PARAM_ENUM,
          .values = disk_types,
          .description = "Only unused disks; journal_disks: also those with LVM or GPT partitions." },
        { 0 },
};

#define AUDIT PERMIT("/nodes/{node}", PRIV_SYS_AUDIT)

const Route machine_routes[] = {
        { "GET", "/nodes/{node}/status", .permission = AUDIT, .description = "Processors, memory and load of the node.",
          .handler = get_status },
        { "GET", "/nodes/{node}/disks", .permission = PERMIT_USER, .description = "List the paths below.",
          .handler = get_disks_index },
        { "GET", "/nodes/{node}/disks/list", disk_params, .permission = AUDIT,
          .description = "The node's disks, and what they are used for.", .job = { "disks", "", run_disks } },
        { 0 },
};
