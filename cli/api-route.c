/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/api-route.h"

#include <string.h>

/* A part of the pattern that is in braces matches any one part of the path. A query is ignored. */
static bool pattern_matches(const char *pattern, const char *path)
{
        while (*pattern == '/' && *path == '/') {
                size_t wanted = strcspn(++pattern, "/"), found = strcspn(++path, "/?");

                if (*pattern != '{' && (wanted != found || memcmp(pattern, path, wanted) != 0))
                        return false;
                pattern += wanted;
                path += found;
        }
        return *pattern == '\0' && *path != '/';
}

const ApiRoute *api_route_find(const char *method, const char *path)
{
        for (const ApiRoute *route = api_routes; route->method; route++)
                if (str_eq(route->method, method) && pattern_matches(route->path, path))
                        return route;
        return NULL;
}

bool api_path_has_param(const char *path, const char *name)
{
        size_t len = strlen(name);

        for (const char *p = strchr(path, '{'); p; p = strchr(p + 1, '{'))
                if (strncmp(p + 1, name, len) == 0 && p[len + 1] == '}')
                        return true;
        return false;
}
