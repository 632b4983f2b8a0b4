/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guests, as far as their disks are concerned. */
#include "api/request.h"
#include "api/route.h"
#include "core/guest/guest.h"
#include "core/guest/migrate-check.h"
#include "core/guest/places.h"
#include "core/guest/policy.h"
#include "core/guest/resume.h"
#include "wire/json.h"

static void list_guests(Request *r)
{
        InventoryQuery q = { INVENTORY_ALL, params_get_bool(&r->params, "layers", true), request_get(r, "volume") };

        q.with_others = params_get_bool(&r->params, "others", false);
        for (size_t i = 0; inventory_depths[i]; i++)
                if (str_eq(inventory_depths[i], request_get(r, "depth")))
                        q.depth = i;
        for (size_t i = 0; inventory_parts[i]; i++)
                if (str_eq(inventory_parts[i], request_get(r, "part")))
                        q.part = i;
        guests_list_here(r->core, &q, request_on_reply, r);
}

static void locate(Request *r)
{
        guest_locate(r->core, request_get(r, "file"), request_on_reply, r);
}

static void check_migration(Request *r)
{
        migrate_check(r->core, request_get(r, "guest"), request_get(r, "target"), request_on_reply, r);
}

static void resume(Request *r)
{
        resume_guests(r->core, params_get_bool(&r->params, "dry-run", false) ? RESUME_DRY_RUN : RESUME_NOW,
                      request_on_reply, r);
}

static void update_policy(Request *r)
{
        AUTO_JSON *changes = json_object_new_object();

        if (json_add_string(changes, "order", request_get(r, "order")) < 0 ||
            json_add_string(changes, "skip", request_get(r, "skip")) < 0 ||
            (request_get(r, "auto") &&
             json_add_bool01(changes, "auto", params_get_bool(&r->params, "auto", true)) < 0) ||
            (request_get(r, "delay") && json_add_int(changes, "delay", params_get_int(&r->params, "delay", 0)) < 0))
                request_fail_status(r, 500, NULL, "out of memory");
        else
                policy_update(r->core, changes, request_on_reply, r);
}

static const ParamSpec list_params[] = {
        { .name = "volume", .max_length = 1024, .description = "Only the guests that need this volume." },
        { .name = "depth",
          .type = PARAM_ENUM,
          .values = inventory_depths,
          .description = "processes: what runs, without asking libvirt; visible: leave out what can't be read; all "
                         "(default): fail instead." },
        { .name = "part",
          .type = PARAM_ENUM,
          .values = inventory_parts,
          .description = "libvirt: only what libvirt says, of all its guests; others: all but that; default: all." },
        { .name = "layers",
          .type = PARAM_BOOLEAN,
          .description = "Read the backing files of stopped guests from their images; default: 1." },
        { .name = "others",
          .type = PARAM_BOOLEAN,
          .description = "Also list the other processes, loop devices and mounts that have a volume open." },
        { 0 },
};

static const ParamSpec locate_params[] = {
        { .name = "file",
          .flags = PARAM_REQUIRED,
          .max_length = 4096,
          .description = "A path, or rbd:POOL/IMAGE with QEMU's options." },
        { 0 },
};

static const ParamSpec check_params[] = {
        { .name = "guest", .flags = PARAM_REQUIRED, .max_length = 255, .description = "VMID or name of a guest." },
        { .name = "target",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .description = "Target node." },
        { 0 },
};

static const ParamSpec resume_params[] = {
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only report which guests would be resumed." },
        { 0 },
};

static const ParamSpec policy_params[] = {
        { .name = "auto",
          .type = PARAM_BOOLEAN,
          .description = "Resume guests when their storage is back; default: 1." },
        { .name = "order",
          .flags = PARAM_LIST | PARAM_EMPTY,
          .description = "Guests that are resumed first, in this order." },
        { .name = "skip", .flags = PARAM_LIST | PARAM_EMPTY, .description = "Guests that are never resumed." },
        { .name = "delay", .type = PARAM_INTEGER, .min = 0, .max = 600, .description = "Seconds between two guests." },
        { 0 },
};

const Route guest_routes[] = {
        { "GET", "/nodes/{node}/guests", list_params, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The guests of a node: their owners and states, and what they need from the storages.",
          .handler = list_guests },
        { "GET", "/nodes/{node}/guests/locate", locate_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "The volume that a file name of QEMU stands for, or null.", .handler = locate },
        { "POST", "/nodes/{node}/guests/resume", resume_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Resumes the guests that an I/O error has paused, if their storages are back.",
          .handler = resume },
        { "GET", "/cluster/guests/policy", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "How guests are resumed after an I/O error.", .handler = update_policy },
        { "PUT", "/cluster/guests/policy", policy_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Changes how guests are resumed after an I/O error.", .handler = update_policy },
        { "GET", "/cluster/migrate/check", check_params, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Whether each disk of a guest allows a live migration to a node.",
          .handler = check_migration },
        { 0 },
};
