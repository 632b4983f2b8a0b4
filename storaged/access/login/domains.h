/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses and edits domains.cfg, the list of authentication realms. An edit leaves all unrelated lines as they are. The
 * functions do no I/O, and are fuzzed.
 */
#include "base/ignored.h"
#include "wire/json.h"

/*
 * Decodes the file's bytes to the text that the other functions take. Returns -EBADMSG if the file has a NUL character.
 */
int domains_decode(const char *bytes, size_t len, char **ret);
/*
 * Parses the file into {REALM: {"type": …, KEY: VALUE}}, with all values as strings. The realms pam and pve are always
 * there.
 */
int domains_parse(const char *text, json_object **ret);
/*
 * Finds the lines that have no effect (domains-check.c). `realms` is the result of domains_parse(). *ret_unprotected
 * maps each realm with a mistyped security setting to the number of that line.
 */
int domains_check(const char *text, json_object *realms, IgnoredLines *ignored, json_object **ret_unprotected);
/* Applies {KEY: a string, or null to remove it} to a realm; adds its section if necessary. */
int domains_set(const char *text, const char *realm, const char *type, json_object *changes, StrBuf *ret);
int domains_remove(const char *text, const char *realm, StrBuf *ret);

bool domain_is_type(json_object *realm, const char *type);
/* Whether the realm is an LDAP or Active Directory server. */
bool domain_is_directory(json_object *realm);
bool domain_get_flag(json_object *realm, const char *key, bool dflt);
/* Returns the protocol of a directory: "ldap", "ldaps" or "ldap+starttls". */
const char *domain_get_mode(json_object *realm);
/*
 * Adds TLS and the check of the certificate to the options of a new directory, unless they say otherwise. They are
 * written to the file, because a realm without them is unprotected, for Proxmox VE as well.
 */
void domain_add_safe_defaults(json_object *options);
static inline bool domain_ignores_case(json_object *realm)
{
        return !domain_get_flag(realm, "case-sensitive", true);
}
#define DOMAIN_PART_SIZE 64
/* One part of a value like "type=oath,digits=8". Returns `buf`, or NULL if it is not there. */
const char *domain_get_part(json_object *realm, const char *key, const char *part, char buf[static DOMAIN_PART_SIZE]);
