/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The client's copy of the daemon's routes. The build generates the tables with tools/api-routes.c. */
#include "cli/verb.h"

typedef struct ApiRoute {
        const char *method, *path;
        const Param *params; /* without those in the path; ends with name NULL */
} ApiRoute;

/* In the order in which the daemon tries them; ends with method NULL. */
extern const ApiRoute api_routes[];
/* The parameters that paths have in braces; ends with name NULL. */
extern const Param *const api_path_params;

/* Returns the route that answers the path of a command's row, or NULL. */
const ApiRoute *api_route_find(const char *method, const char *path);
/* Returns true if the path has {name}. */
bool api_path_has_param(const char *path, const char *name);
