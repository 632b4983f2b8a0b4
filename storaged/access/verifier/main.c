/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-login: hashes passwords and asks PAM and LDAP, so that the daemon neither waits for their libraries nor
 * loads them. It is started and called like a storaged-worker (docs/dev/protocol.md), with the socket as
 * descriptor 3.
 */
#include "base/message.h"
#include "access/verifier/ops.h"
#include "host/capabilities.h"
#include "host/serve.h"

static const struct {
        const char *name;
        verifier_op *run;
        bool is_privileged; /* keeps root's privileges, which PAM modules and foreign paths may need */
} ops[] = {
        { "hash-check", op_hash_check },     { "hash-make", op_hash_make },
        { "pam-check", op_pam_check, true }, { "pam-change", op_pam_change, true },
        { "ldap-probe", op_ldap_probe },     { "ldap-check", op_ldap_check },
        { "ldap-list", op_ldap_list },       { "path-resolve", op_path_resolve, true },
};

static int run(const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        for (size_t i = 0; i < sizeof(ops) / sizeof(ops[0]); i++) {
                int r;

                if (!str_eq(ops[i].name, op))
                        continue;
                r = ops[i].is_privileged ? 0 : capabilities_keep(0);
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_GIVE_UP_CAPABILITIES, "can't give up capabilities: %s"),
                                         strerror(-r));
                return ops[i].run(args, ret, err);
        }
        return error_set(err, -EOPNOTSUPP, MSG(STORAGED_LOGIN_NO_OPERATION, "storaged-login has no operation '%s'"),
                         op);
}

int main(void)
{
        return serve_calls("storaged-login", run);
}
