/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the API says about itself: version, routes, storage types, and the indexes of paths. */
#include <string.h>

#include "api/request.h"
#include "api/route.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/nodes/locks-view.h"
#include "core/nodes/nodes.h"
#include "wire/message-codes.h"
#include "core/nodes/machine.h"
#include "wire/command-name.h"
#include "wire/json.h"

#define REPOID "storaged"
#define APIVER 17 /* version of Proxmox VE's storage API that this one is compatible with */
#define APIAGE 8
#define OPENAPI_MAX (8u << 20)

static void get_root(Request *r)
{
        static const char *const names[] = {
                "access", "cluster", "nodes", "pools", "schema", "storage", "version", NULL
        };

        request_reply_index(r, "subdir", names);
}

static void get_cluster(Request *r)
{
        static const char *const names[] = { "locks",     "migrate", "nextid", "options",
                                             "resources", "status",  "tasks",  NULL };

        request_reply_index(r, "name", names);
}

/* Clients on the network compare the version with those of Proxmox VE; callers of the socket expect ours. */
static void get_version(Request *r)
{
        AUTO_JSON *o = json_object_new_object();
        bool is_pve = r->is_https || request_get(r, "node");
        char release[] = STORAGED_VERSION;
        char *patch_level = strrchr(release, '.');

        if (patch_level)
                *patch_level = '\0';
        if (!o || json_add_string(o, "version", is_pve ? PVE_VERSION : STORAGED_VERSION) < 0 ||
            json_add_string(o, "release", is_pve ? PVE_RELEASE : release) < 0 ||
            json_add_string(o, "storaged", STORAGED_VERSION) < 0 || json_add_string(o, "repoid", REPOID) < 0 ||
            json_add_int(o, "apiver", APIVER) < 0 || json_add_int(o, "apiage", APIAGE) < 0 ||
            json_add_string(o, "command",
                            schema_is_beside_pve(r->core->schema) ? COMMAND_NAME_BESIDE_PVE : COMMAND_NAME) < 0) {
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        request_reply(r, o);
}

static void get_schema(Request *r)
{
        AUTO_JSON *o = schema_to_json(r->core->schema); /* {"types": […]} */
        AUTO_JSON *routes = json_object_new_array();
        RouteIterator i = ROUTE_ITERATOR_INIT;
        const Route *route;
        int n = o && routes ? 0 : -ENOMEM;

        while (n >= 0 && (route = route_next(&i))) {
                json_object *row = route_to_json(route);

                n = row && json_object_array_add(routes, row) >= 0 ? 0 : -ENOMEM;
        }
        if (n >= 0)
                n = json_add(o, "routes", TAKE(routes));
        if (n >= 0)
                request_reply(r, o);
        else
                request_fail(r, n, NULL);
}

static void list_messages(Request *r)
{
        request_reply_take(r, message_codes_to_json());
}

/* The build makes the document: decision 0050. */
static void get_openapi(Request *r)
{
        AUTO(freep) char *path = core_locate_file(r->core, "openapi.json");
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int n = path ? fs_read_file(path, OPENAPI_MAX, &text, &len) : -ENOMEM;

        if (n < 0)
                request_fail_status(r, 500, NULL, "can't read openapi.json beside storaged-worker: %s", strerror(-n));
        else
                request_reply_raw(r, 200, REQUEST_JSON_TYPE, text, len);
}

static int list_locks(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_list_cluster_locks(j, ret, err);
}

static void get_cluster_status(Request *r)
{
        request_reply_take(r, nodes_to_status_json(r->core));
}

const Route schema_routes[] = {
        { "GET", "/", .permission = PERMIT_USER, .description = "List the paths below.", .handler = get_root },
        { "GET", "/version", .permission = PERMIT_USER, .description = "Version of storaged and of the storage API.",
          .handler = get_version },
        { "GET", "/nodes/{node}/version", .permission = PERMIT_USER, .description = "Version of storaged on that node.",
          .handler = get_version },
        { "GET", "/openapi.json", .permission = PERMIT_USER, .description = "This API as an OpenAPI 3.1 document.",
          .handler = get_openapi },
        { "GET", "/schema", .permission = PERMIT_USER,
          .description = "All routes with their parameters, and all storage types with their properties.",
          .handler = get_schema },
        { "GET", "/cluster", .permission = PERMIT_USER, .description = "List the paths below.",
          .handler = get_cluster },
        { "GET", "/messages", .permission = PERMIT_USER,
          .description = "The sentences that have a fixed code, for translating them.", .handler = list_messages },
        { "GET", "/cluster/locks", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Cluster locks: who holds them, since when and why, and how many wait.",
          .job = { "locks", NULL, list_locks } },
        { "GET", "/cluster/status", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The cluster, its quorum, its nodes and whether they are online.",
          .handler = get_cluster_status },
        { 0 },
};
