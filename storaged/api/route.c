/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the route for a path. The path is split at its slashes before it is decoded, so %2F never starts a new part.
 * The parts in braces are decoded and checked before any handler runs. If several rows match, the first one counts:
 * rows with fixed words come before rows with braces. A row that ends in {volume} counts only if no later row matches.
 */
#include "api/route.h"

#include <errno.h>
#include <string.h>

#include "base/str.h"
#include "core/module.h"
#include "wire/json.h"
#include "wire/volname.h"

/* The parameters in paths; each means the same in all routes. */
static const ParamSpec path_params[] = {
        { .name = "node",
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .description = "Name of a node, or localhost for the one that gets the request." },
        { .name = "member",
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .complete = "node",
          .description = "Name of a node." },
        { .name = "storage",
          .flags = PARAM_REQUIRED,
          .max_length = STORAGE_ID_MAX - 1,
          .complete = "storage",
          .description = "Storage id." },
        { .name = "volume",
          .flags = PARAM_REQUIRED,
          .complete = "volume",
          .description = "Volume id: STORAGE:NAME. The API also takes the name alone, and slashes that are not "
                         "percent-encoded." },
        { .name = "guest", .flags = PARAM_REQUIRED, .max_length = 255, .description = "VMID or name of a guest." },
        { .name = "disk",
          .flags = PARAM_REQUIRED,
          .max_length = 1024,
          .description = "A guest's disk: its name, such as vdb, or its volume id." },
        { .name = "snapname", .flags = PARAM_REQUIRED, .max_length = 40, .description = "Name of a snapshot." },
        { .name = "userid", .flags = PARAM_REQUIRED, .max_length = 256, .description = "User: NAME@REALM." },
        { .name = "tokenid", .flags = PARAM_REQUIRED, .max_length = 64, .description = "Name of an API token." },
        { .name = "groupid", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Name of a group." },
        { .name = "roleid", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Name of a role." },
        { .name = "poolid", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Name of a resource pool." },
        { .name = "realm", .flags = PARAM_REQUIRED, .max_length = 32, .description = "Name of a realm." },
        { .name = "id", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Id of the entry." },
        { .name = "upid", .flags = PARAM_REQUIRED, .max_length = 512, .complete = "task", .description = "Task id." },
        { .name = "type", .flags = PARAM_REQUIRED, .max_length = 63, .description = "Storage type." },
        { .name = "action",
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .description = "An action of this storage type." },
        { .name = "wwid",
          .flags = PARAM_REQUIRED,
          .max_length = 255,
          .description = "WWID of a LUN, as the array, /dev/disk/by-id or multipath shows it." },
        { .name = "luns",
          .flags = PARAM_REQUIRED,
          .max_length = 4096,
          .description = "The copy's WWID. If the volume group has several LUNs, those of all, separated by commas." },
        { .name = "vgname",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 127,
          .description = "Name of a volume group." },
        { .name = "pool", .flags = PARAM_REQUIRED, .max_length = 128, .description = "Name of a Ceph pool." },
        { .name = "alarm", .flags = PARAM_REQUIRED, .max_length = 512, .description = "Id of an alarm." },
        { .name = "name", .flags = PARAM_REQUIRED, .max_length = 32, .description = "Name of a notification target." },
        { "link", PARAM_INTEGER, PARAM_REQUIRED, 0, 7, .description = "Number of the link, 0 to 7." },
        { .name = "sid",
          .flags = PARAM_REQUIRED,
          .max_length = 140,
          .description = "HA resource: vm:ID or unit:NAME." },
        { .name = "group", .flags = PARAM_REQUIRED, .max_length = 128, .description = "Name of an HA group." },
        { .name = "rule", .flags = PARAM_REQUIRED, .max_length = 128, .description = "Name of an HA rule." },
        { .name = "osdid", .flags = PARAM_REQUIRED, .max_length = 16, .description = "Number of an OSD." },
        { .name = "flag", .flags = PARAM_REQUIRED, .max_length = 64, .description = "A flag of the OSD map." },
        { .name = "token",
          .flags = PARAM_REQUIRED,
          .max_length = 32,
          .description = "Token of a stream that this node waits for." },
        { .name = "kind", .flags = PARAM_REQUIRED, .max_length = 63, .description = "Storage type to scan for." },
        { 0 },
};

const ParamSpec *route_get_path_params(void)
{
        return path_params;
}

const Route *route_next(RouteIterator *i)
{
        const Route *const *tables = modules_get_routes();

        while (tables[i->table]) {
                const Route *r = &tables[i->table][i->row];

                if (r->method) {
                        i->row++;
                        return r;
                }
                i->table++;
                i->row = 0;
        }
        return NULL;
}

int routes_verify(struct storaged_error *err)
{
        RouteIterator i = ROUTE_ITERATOR_INIT;
        const Route *route;

        while ((route = route_next(&i)))
                if (permission_verify(&route->permission, route->path) < 0)
                        return error_set(err, -EINVAL, "the route %s %s has no valid permission", route->method,
                                         route->path);
        return 0;
}

/* Cuts the first part off `rest` ("/a/b" gives "a" and leaves "/b"); false at the end. */
static bool next_part(Slice *rest, Slice *ret)
{
        const char *slash;
        size_t len;

        if (rest->len == 0 || rest->data[0] != '/')
                return false;
        slash = memchr(rest->data + 1, '/', rest->len - 1);
        len = slash ? (size_t) (slash - rest->data) - 1 : rest->len - 1;
        *ret = (Slice) { rest->data + 1, len };
        *rest = (Slice) { rest->data + 1 + len, rest->len - 1 - len };
        return true;
}

static bool is_volume(Slice part)
{
        return part.len == strlen("{volume}") && memcmp(part.data, "{volume}", part.len) == 0;
}

static bool ends_with(Slice s, Slice end)
{
        return s.len >= end.len && memcmp(s.data + s.len - end.len, end.data, end.len) == 0;
}

/* `suffix` follows the volume. A snippet may have any name, so snippets/move is a volume. */
static bool volume_matches(Slice path, Slice suffix)
{
        Slice volume = { path.data, path.len - suffix.len };

        if (path.len <= 1 + suffix.len || path.data[0] != '/' || !ends_with(path, suffix))
                return false;
        return suffix.len == 0 || !ends_with(volume, (Slice) { "snippets", strlen("snippets") }) ||
               memchr(volume.data + 1, '/', volume.len - 1);
}

static bool pattern_matches(const char *pattern, Slice path)
{
        Slice rest = { pattern, strlen(pattern) }, want, have;

        while (next_part(&rest, &want)) {
                if (is_volume(want))
                        return volume_matches(path, rest);
                if (!next_part(&path, &have))
                        return want.len == 0 && path.len == 0; /* the pattern "/" */
                if (want.len > 0 && want.data[0] == '{') {
                        if (have.len == 0)
                                return false;
                } else if (want.len != have.len || memcmp(want.data, have.data, want.len) != 0) {
                        return false;
                }
        }
        return path.len == 0 || (path.len == 1 && path.data[0] == '/'); /* a slash at the end is ignored */
}

static int check_part(const char *name, const char *value, struct storaged_error *err)
{
        const ParamSpec *spec = param_spec_find(path_params, name);
        int r;

        r = spec ? param_check(spec, value, err) : -EINVAL;
        if (r < 0)
                return r;
        if (str_eq(name, "storage") && !storage_id_is_valid(value, strlen(value)))
                return error_set_param(
                        err, -EINVAL, name,
                        PUBLIC_MSG(STORAGE_ID_INVALID, "invalid storage id '%s': " STORAGE_ID_RULE, value, reason),
                        value);
        /* A LUN may be given by its path in /dev/disk/by-id; core converts it. */
        if (!str_eq(name, "volume") && !str_eq(name, "disk") && !str_eq(name, "wwid") && strchr(value, '/'))
                return error_set_param(err, -EINVAL, name, MSG(CONTAINS_SLASH, "'%s' contains a slash"), value);
        return 0;
}

static int take_parts(const char *pattern, Slice path, Params *params, struct storaged_error *err)
{
        Slice rest = { pattern, strlen(pattern) }, want, have;
        int r;

        while (next_part(&rest, &want)) {
                AUTO(freep) char *value = NULL;
                char name[PARAM_NAME_MAX + 1] = "";

                if (is_volume(want))
                        have = (Slice) { path.data + 1, path.len - 1 - rest.len };
                else if (!next_part(&path, &have))
                        break;
                if (want.len < 2 || want.data[0] != '{')
                        continue;
                (void) memcpy(name, want.data + 1, want.len - 2 < PARAM_NAME_MAX ? want.len - 2 : PARAM_NAME_MAX);
                r = http_decode(have.data, have.len, false, &value);
                if (r == -EINVAL)
                        return error_set_param(err, r, name, "is not percent-encoded UTF-8, or contains a NUL byte");
                if (r >= 0)
                        r = check_part(name, value, err);
                if (r >= 0)
                        r = params_add(params, name, value, err);
                if (r < 0)
                        return r;
        }
        return 0;
}

static bool method_is_known(const char *method)
{
        static const char *const known[] = { "GET",   "HEAD",    "POST",  "PUT",    "DELETE",
                                             "PATCH", "OPTIONS", "TRACE", "CONNECT" };

        for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
                if (str_eq(known[i], method))
                        return true;
        return false;
}

static void add_allowed(RouteMatch *match, const char *method)
{
        size_t n = strlen(match->allow);

        if (!strstr(match->allow, method))
                (void) snprintf(match->allow + n, sizeof(match->allow) - n, "%s%s", n > 0 ? ", " : "", method);
}

int route_find(const char *method, Slice path, Params *params, RouteMatch *ret, struct storaged_error *err)
{
        const char *wanted = str_eq(method, "HEAD") ? "GET" : method;
        RouteIterator i = ROUTE_ITERATOR_INIT;
        RouteMatch match = { 0 };
        const Route *route;

        if (!method_is_known(method))
                return error_set(err, -ENOSYS, "Method '%s' is unknown", method);
        while ((route = route_next(&i))) {
                if (!pattern_matches(route->path, path))
                        continue;
                if (!str_eq(route->method, wanted)) {
                        add_allowed(&match, route->method);
                        continue;
                }
                match.route = route;
                /* A final {volume} matches any rest of the path, so a module's route below the volume wins. */
                if (!str_ends_with(route->path, "{volume}"))
                        break;
        }
        if (match.route) {
                *ret = match;
                return take_parts(match.route->path, path, params, err);
        }
        if (!match.allow[0])
                return error_set(err, -ENOENT, MSG(PATH_NOT_FOUND, "Path '%.*s' not found"),
                                 path.len < 512 ? (int) path.len : 512, path.data);
        *ret = match;
        return error_set(err, -EOPNOTSUPP, "Method '%s' is not available for '%.*s': use %s", method,
                         path.len < 512 ? (int) path.len : 512, path.data, match.allow);
}

static int add_params(json_object *to, const ParamSpec *specs)
{
        int r = 0;

        for (const ParamSpec *s = specs; r >= 0 && s && s->name; s++) {
                json_object *o = param_spec_to_json(s);

                r = o ? json_add(to, s->name, o) : -ENOMEM;
        }
        return r;
}

static int add_path_params(json_object *to, const char *pattern)
{
        Slice rest = { pattern, strlen(pattern) }, part;
        int r = 0;

        while (r >= 0 && next_part(&rest, &part))
                for (const ParamSpec *s = path_params; r >= 0 && s->name; s++)
                        if (part.len == strlen(s->name) + 2 && part.data[0] == '{' &&
                            memcmp(part.data + 1, s->name, part.len - 2) == 0)
                                r = json_add(to, s->name, param_spec_to_json(s));
        return r;
}

json_object *route_to_json(const Route *route)
{
        AUTO_JSON *o = json_object_new_object();
        AUTO_JSON *params = json_object_new_object();
        int r = o && params ? 0 : -ENOMEM;

        if (r >= 0)
                r = json_add_string(o, "method", route->method);
        if (r >= 0)
                r = json_add_string(o, "path", route->path);
        if (r >= 0)
                r = add_path_params(params, route->path);
        if (r >= 0)
                r = add_params(params, route->params);
        if (r >= 0)
                r = json_add(o, "params", TAKE(params));
        if (r >= 0)
                r = json_add_bool01(o, "additionalProperties", route->flags & ROUTE_ANY_PROPERTY);
        if (r >= 0)
                r = permission_to_json(&route->permission, !(route->flags & ROUTE_NO_TOKEN), o);
        if (r >= 0 && (route->flags & (ROUTE_UPLOAD | ROUTE_BYTES | ROUTE_SINK)))
                r = json_add_string(o, "body",
                                    route->flags & ROUTE_UPLOAD ? "multipart/form-data" : "application/octet-stream");
        if (r >= 0)
                r = json_add_string(o, "description", route->description);
        return r < 0 ? NULL : TAKE(o);
}
