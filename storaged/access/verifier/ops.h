/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The operations that the helper storaged-login performs for the daemon. Each may block. They return -EKEYREJECTED if
 * the password or the account was refused.
 */
#include <storaged/error.h>

#include "wire/json.h"

typedef int verifier_op(json_object *args, json_object **ret, struct storaged_error *err);

verifier_op op_hash_check;   /* takes {"password", "hash"} */
verifier_op op_hash_make;    /* {"password"} → the hash */
verifier_op op_pam_check;    /* takes {"user", "password", "address", "root"} */
verifier_op op_pam_change;   /* takes the arguments of op_pam_check, with the new password */
verifier_op op_path_resolve; /* {"path": absolute; its end need not exist} → the path without symbolic links */
/* These take {"config": the realm's section of domains.cfg, "realm", "priv", "bind-password" if it is not stored}. */
verifier_op op_ldap_probe;
verifier_op op_ldap_check; /* also takes {"user", "password"} */
/* Also takes {"groups": 0 or 1}. Answers {"users": {NAME: {FIELD: text}}, "groups": {NAME: [user's NAME]}}. */
verifier_op op_ldap_list;

static inline const char *op_get(json_object *args, const char *key)
{
        return json_get_string(args, key) ?: "";
}
