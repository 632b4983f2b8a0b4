/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* domains.cfg, the list of realms. A change touches only the lines that it is about. Pure; fuzzed. */
#include "wire/json.h"

/* {REALM: {"type": …, KEY: VALUE}}, with all values as strings. The realms pam and pve are always there. */
int domains_parse(const char *text, json_object **ret);
/* Reports the lines that are ignored: one of them may be "tfa" or "verify". */
void domains_log_warnings(const char *text);
/* Applies {KEY: a string, or null to remove it} to a realm; adds its section if necessary. */
int domains_set(const char *text, const char *realm, const char *type, json_object *changes, StrBuf *ret);
int domains_remove(const char *text, const char *realm, StrBuf *ret);

bool domain_is_type(json_object *realm, const char *type);
/* LDAP or Active Directory. */
bool domain_is_directory(json_object *realm);
bool domain_get_flag(json_object *realm, const char *key, bool dflt);
#define DOMAIN_PART_SIZE 64
/* One part of a value like "type=oath,digits=8". Returns `buf`, or NULL if it is not there. */
const char *domain_get_part(json_object *realm, const char *key, const char *part, char buf[static DOMAIN_PART_SIZE]);
