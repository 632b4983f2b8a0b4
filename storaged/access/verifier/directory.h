/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A connection to the LDAP or Active Directory server of a realm. */
#include <ldap.h>

#include "access/verifier/ops.h"

typedef struct Directory {
        LDAP *ldap;
        json_object *config; /* the realm's options; borrowed */
        char url[320];
} Directory;

DEFINE_CLEANUP(LDAPMessage *, ldap_msgfree)
DEFINE_CLEANUP(char *, ldap_memfree)
DEFINE_CLEANUP(struct berval **, ldap_value_free_len)

/* Connects and binds with the realm's own account. `d` is zeroed before, and needs directory_deinit() in any case. */
int directory_open(Directory *d, json_object *args, struct storaged_error *err);
void directory_deinit(Directory *d);
/* Describes a status of libldap, and returns a negative errno. */
int directory_fail(const Directory *d, int status, const char *action, struct storaged_error *err);
