/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Realms: looking them up and changing them (realm.c), and copying a directory's users into user.cfg (realm-sync.c). */
#include "core/job/job.h"

/* These are borrowed from domains.cfg as domains_parse() gives it. NULL with `err`. */
json_object *realm_get_all(Core *c, struct storaged_error *err);
json_object *realm_find(Core *c, const char *name, struct storaged_error *err);
/* Fails if the realm would work without a protection that was mistyped. Call it before a password is checked or sent.
 */
int realm_check_protected(Core *c, const char *name, struct storaged_error *err);
/* Of the file, once a realm was found in it. */
const char *realm_get_digest(Core *c);
/* The arguments that every call of storaged-login has. NULL if out of memory. */
json_object *realm_make_args(const Core *c, const char *name, json_object *realm);

typedef struct RealmChange {
        const char *name;
        const char *type;     /* of a new realm; NULL: it exists */
        json_object *options; /* {KEY: a string, or null to remove it} */
        const char *password; /* of bind_dn; "" removes it, NULL keeps it */
        const char *digest;   /* or NULL */
        bool checks_connection;
        bool may_reuse_password; /* the stored one may go to another server, or over another kind of connection */
} RealmChange;

int job_realm_change(Job *j, const RealmChange *change, struct storaged_error *err);
int job_realm_remove(Job *j, const char *name, struct storaged_error *err);

/* Starts a task. `options` has the request's parameters as strings; the realm's defaults fill the gaps. */
void realm_sync_begin(Core *c, const char *name, json_object *options, const char *user, reply_fn fn, void *userdata);
