/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Realms: looking them up and changing them (realm.c), and copying a directory's users into user.cfg (realm-sync.c). */
#include "core/job/job.h"

/*
 * Return all realms, or one, in the form of domains_parse(). The results are borrowed. On failure they return NULL and
 * set `err`.
 */
json_object *realm_get_all(Core *c, struct storaged_error *err);
json_object *realm_find(Core *c, const char *name, struct storaged_error *err);
/*
 * Fails if one of the realm's security settings is mistyped and therefore not in effect. Call it before a password is
 * checked or sent.
 */
int realm_check_protected(Core *c, const char *name, struct storaged_error *err);
/* The digest of domains.cfg. Valid once a realm was found in that file. */
const char *realm_get_digest(Core *c);
/* Returns a new object with the arguments that every call of storaged-login has. */
json_object *realm_make_args(const Core *c, const char *name, json_object *realm);

typedef struct RealmChange {
        const char *name;
        const char *type;     /* the type of a new realm; NULL for an existing one */
        json_object *options; /* {KEY: a string, or null to remove it} */
        const char *password; /* the password of bind_dn; "" removes it, NULL keeps it */
        const char *digest;   /* the digest that domains.cfg must have, or NULL */
        bool checks_connection;
        bool may_reuse_password; /* the stored password may go to another server, or over another kind of connection */
} RealmChange;

int job_realm_change(Job *j, const RealmChange *change, struct storaged_error *err);
int job_realm_remove(Job *j, const char *name, struct storaged_error *err);

/*
 * Checks the options, turns the job into a task of `user`, and syncs the realm. `options` has the request's parameters
 * as strings; the realm's defaults fill the gaps.
 */
int job_realm_sync(Job *j, const char *name, json_object *options, const char *user, struct storaged_error *err);
