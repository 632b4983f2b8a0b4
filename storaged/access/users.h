/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The content of user.cfg: users, their tokens, groups, pools, roles and ACLs. Pure; fuzzed. */
#include <stdbool.h>

#include "access/privilege.h"
#include "base/vec.h"

#define ROOT_USER "root@pam"
#define USER_ID_MAX 257  /* bytes with the NUL: 64 characters of UTF-8 */
#define ACLS_MAX 200000  /* the most ACLs in user.cfg; a line counts once for each pair of subject and role */
#define ACL_PATH_MAX 512 /* bytes with the NUL */

/* The first member of every object of user.cfg. An object's texts are owned, decoded, and NULL if empty. */
typedef struct Record {
        char *id, *comment;
        char *rest; /* fields after the known ones, as they were read */
} Record;

/* Pointers to objects of one kind, sorted by id. */
typedef VEC(void *) Records;

/*
 * The privileges that the ACLs give to one user, token or group, by path. Like the other members that rights_index()
 * fills, this list is not updated by later changes.
 */
typedef VEC(struct Grant) Grants;

typedef struct Group {
        Record record;
        StrList users;
        Grants grants; /* filled by rights_index() */
} Group;

typedef struct User {
        Record record; /* the id is like "ann@pve" */
        bool is_enabled;
        int64_t expire; /* Unix time; 0: never */
        char *firstname, *lastname, *email, *keys;
        Grants grants;             /* filled by rights_index() */
        VEC(const Group *) groups; /* filled by rights_index() */
} User;

typedef struct Token {
        Record record; /* the id is like "ann@pve!ci" */
        const User *user;
        int64_t expire;
        bool is_separated;
        Grants grants; /* filled by rights_index() */
} Token;

typedef struct Pool {
        Record record;
        StrList guests, storages;
} Pool;

typedef struct Role {
        Record record;
        Privileges privileges;
        StrList unknown; /* privileges of other versions of Proxmox VE */
        bool is_builtin;
} Role;

/* One role of one subject on one path. */
typedef struct Acl {
        Record record;
        char *path, *role;
        char *subject; /* a user, a token, or "@group" */
        bool propagates;
} Acl;

/* Records for which libvirt guest the rights on /vms/NAME were granted (bindings.h). The record's id is NAME. */
typedef struct Binding {
        Record record;
        char uuid[37]; /* "": several guests have the name, and it is not known which one is meant */
} Binding;

typedef struct UserConfig {
        Records users, tokens, groups, pools, roles, acls, bindings;
        StrList head, tail;    /* lines that were not understood: before the first known line, and after it */
        VEC(unsigned) ignored; /* the numbers of the lines that were not understood, except for comments */
        /*
         * The users and tokens whose lines are invalid. Their tokens and ACLs are kept, so that nothing is lost when
         * the line is corrected.
         */
        StrList mistyped;
        Records places; /* the ACL paths and their ancestors; filled by rights_index() */
} UserConfig;

/* Finds the object with that id, or returns NULL. */
void *records_find(const Records *records, const char *id);
/* Finds the object, or adds a zeroed one of that size. NULL: out of memory. */
void *records_ensure(Records *records, const char *id, size_t size);
/* Replaces a text of an object with a copy of `value`; NULL and "" clear it. */
void record_set_text(char **field, const char *value);

/* Creates a configuration that has only root@pam and the built-in roles. */
int users_new(UserConfig **ret);
UserConfig *users_free(UserConfig *u);
DEFINE_CLEANUP(UserConfig *, users_free)
/*
 * Parses user.cfg (users-parse.c). Returns -EBADMSG if the text has NUL bytes, and -EFBIG if it has more than ACLS_MAX
 * ACLs.
 */
int users_parse(const char *text, size_t len, UserConfig **ret);
/* Writes user.cfg in the same order as Proxmox VE does (users-format.c). */
int users_format(const UserConfig *u, StrBuf *to);

/* Returns the user's next token, or NULL after the last. Set *position to 0 before the first call. */
const Token *users_next_token(const UserConfig *u, const User *user, size_t *position);

/* Returns whether an ACL or a pool names the guest `id`. If `id` is NULL, returns whether any guest is named. */
bool users_name_guest(const UserConfig *u, const char *id);

/* These find the object or add it; a new user is enabled. The id must be valid. NULL: out of memory. */
User *users_ensure_user(UserConfig *u, const char *id);
Group *users_ensure_group(UserConfig *u, const char *id);
Acl *users_ensure_acl(UserConfig *u, const char *path, const char *subject, const char *role);
/* Adds a name to a sorted list of members (Group.users, Pool.guests, Pool.storages), or removes it. */
int members_set(StrList *members, const char *name, bool is_member);

/*
 * These functions remove an object and all that refers to it: ACLs, memberships, and a user's tokens. The object need
 * not exist.
 */
void users_remove_user(UserConfig *u, const char *id);
void users_remove_token(UserConfig *u, const char *id);
void users_remove_group(UserConfig *u, const char *id);
void users_remove_pool(UserConfig *u, const char *id);
void users_remove_role(UserConfig *u, const char *id);
void users_remove_storage(UserConfig *u, const char *id);
void users_remove_binding(UserConfig *u, const char *name);
/* Removes the matching ACLs. An argument that is NULL matches everything. */
void users_remove_acls(UserConfig *u, const char *path, const char *subject, const char *role);
/*
 * These functions act on many users or groups at once; `ids` must be sorted. users_remove_acls_of() removes their ACLs.
 * users_remove_entries() removes the users or groups themselves. It keeps their ACLs, but removes the ACLs of their
 * tokens.
 */
void users_remove_acls_of(UserConfig *u, const StrList *ids, bool are_groups);
void users_remove_entries(UserConfig *u, const StrList *ids, bool are_groups);
