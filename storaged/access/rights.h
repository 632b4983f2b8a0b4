/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Evaluates the ACLs of user.cfg. Pure. */
#include "access/users.h"

/* A path that an ACL or a pool names, or an ancestor of such a path. */
typedef struct Place {
        Record record;
        size_t rank; /* the position among all paths, when sorted */
        const struct Place *parent;
        VEC(const struct Place *) pools; /* the pools of which this object is a member */
} Place;

typedef struct Rights {
        Privileges all;
        Privileges propagated; /* the privileges that paths below inherit */
        bool is_denied;        /* NoAccess has taken all privileges */
} Rights;

/* The privileges that the ACLs on one path give to one user, token or group. */
typedef struct Grant {
        const Place *place;
        Rights rights;
} Grant;

/* Builds the index for rights_get(). Call it once, after the last change. */
int rights_index(UserConfig *u);
/* The rights of a user or token on a normalized path, whether the caller is enabled or not. */
Rights rights_get(const UserConfig *u, const char *caller, const char *path);
/* Whether a NoAccess on any path applies to the caller. */
bool rights_have_denial(const UserConfig *u, const char *caller);
/*
 * Returns why the user or token can't be used at the time `now`, such as "is disabled". Returns NULL if it can be used.
 */
const char *rights_get_obstacle(const UserConfig *u, const char *caller, int64_t now);
/* Lists the top-level ACL paths and all paths that user.cfg names, sorted. */
int rights_list_paths(const UserConfig *u, StrList *ret);
