/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Who may use a route. Each row of the route table has one of the PERMIT macros; it is enforced before the handler. */
#include <json-c/json.h>
#include <storaged/error.h>

#include "access/privilege.h"

typedef struct Request Request;

typedef enum PermissionKind {
        PERMISSION_UNSET, /* storaged refuses to start if a route has no permission set */
        PERMISSION_PUBLIC,
        PERMISSION_USER,
        PERMISSION_FILTERED,
        PERMISSION_PRIVILEGE,
        PERMISSION_ROOT,
        PERMISSION_NODES,
} PermissionKind;

typedef struct Permission {
        PermissionKind kind;
        const char *path; /* an ACL path; its last part may be a parameter of the route's path: "/storage/{storage}" */
        Privileges any;   /* one of these privileges is enough */
        /*
         * An additional check of the validated parameters. It returns 0 to allow the request, or an error. It is not
         * called for root@pam.
         */
        int (*check)(const Request *r, struct storaged_error *err);
        const char *text; /* describes `check` in words */
} Permission;

/* No login is needed: Request.user may be NULL. */
#define PERMIT_PUBLIC { .kind = PERMISSION_PUBLIC }
/* Anybody who is logged in. */
#define PERMIT_USER { .kind = PERMISSION_USER }
/* Anybody who is logged in; the handler leaves out what the caller may not see. */
#define PERMIT_FILTERED { .kind = PERMISSION_FILTERED }
#define PERMIT(path_, any_) { .kind = PERMISSION_PRIVILEGE, .path = (path_), .any = (any_) }
#define PERMIT_AND(path_, any_, check_, text_) \
        { .kind = PERMISSION_PRIVILEGE, .path = (path_), .any = (any_), .check = (check_), .text = (text_) }
#define PERMIT_IF(check_, text_) { .kind = PERMISSION_USER, .check = (check_), .text = (text_) }
/* root@pam, but none of its tokens. */
#define PERMIT_ROOT { .kind = PERMISSION_ROOT }
/* For internal requests from other cluster nodes, which act as root@pam. */
#define PERMIT_NODES { .kind = PERMISSION_NODES }

/*
 * Checks the part of the permission that depends only on the URL path. Runs before the body is read, and before the
 * request is forwarded.
 */
int permission_check_path(const Request *r, struct storaged_error *err);
/* Checks the whole permission. Runs once the parameters have been validated. */
int permission_check(const Request *r, struct storaged_error *err);
/* -EINVAL if the permission is missing or does not fit the route's path. */
int permission_verify(const Permission *p, const char *route_path);
/* Describes the permission in the object `to`: as text in "permission", and as structured data in "access". */
int permission_to_json(const Permission *p, bool allows_tokens, json_object *to);
