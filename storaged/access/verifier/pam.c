/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Realm pam: the node's own accounts, through the PAM service "storaged". */
#include <security/pam_appl.h>

#include "access/verifier/ops.h"
#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"

#define SERVICE "storaged"
#define PVE_SERVICE "proxmox-ve-auth"

static int converse(int n, const struct pam_message **messages, struct pam_response **ret, void *args)
{
        struct pam_response *responses;

        /*
         * Refuse prompts that echo their input. The answer to such a prompt may be logged, so it must not be the
         * password.
         */
        for (int i = 0; i < n; i++)
                if (messages[i]->msg_style == PAM_PROMPT_ECHO_ON)
                        return PAM_CONV_ERR;
        responses = n > 0 ? calloc((size_t) n, sizeof(*responses)) : NULL;
        if (!responses)
                return PAM_BUF_ERR;
        for (int i = 0; i < n; i++)
                if (messages[i]->msg_style == PAM_PROMPT_ECHO_OFF)
                        responses[i].resp = xstrdup(op_get(args, "password"));
        *ret = responses;
        return PAM_SUCCESS;
}

/* Disables PAM's delay after a failed login. The daemon delays refusals itself, without occupying a process. */
static void skip_delay(int status, unsigned usec, void *args)
{
        (void) status, (void) usec, (void) args;
}

static int change_password(pam_handle_t *pam)
{
        return pam_chauthtok(pam, PAM_SILENT);
}

static int check_account(pam_handle_t *pam)
{
        return pam_acct_mgmt(pam, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
}

static int authenticate(pam_handle_t *pam)
{
        /*
         * Refuse accounts without a password. Debian's PAM configuration has "nullok", which would admit such an
         * account whatever was typed.
         */
        int status = pam_authenticate(pam, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);

        return status == PAM_SUCCESS ? check_account(pam) : status;
}

static int transact(json_object *args, const char *service, int (*step)(pam_handle_t *pam), struct storaged_error *err)
{
        const struct pam_conv conversation = { converse, args };
        const char *root = op_get(args, "root"), *address = op_get(args, "address");
        AUTO(freep) char *directory = xasprintf("%s/etc/pam.d", root);
        pam_handle_t *pam = NULL;
        bool is_private, is_change = step == change_password;
        int status, r = 0;

        is_private = root[0] && access(directory, F_OK) == 0;
        if (is_change && root[0] && !is_private)
                return error_set(err, -EPERM,
                                 MSG(ROOT_STORAGED_NOT_CHANGE_MACHINE,
                                     "with --root, storaged does not change this machine's passwords: use passwd(1)"));
        status = pam_start_confdir(service, op_get(args, "user"), &conversation, is_private ? directory : NULL, &pam);
        if (status != PAM_SUCCESS)
                return error_set(err, -EIO, MSG(CANNOT_START_PAM_SERVICE, "can't start the PAM service '%s': %s"),
                                 service, pam_strerror(NULL, status));
        status = pam_set_item(pam, PAM_FAIL_DELAY, (const void *) skip_delay);
        if (status == PAM_SUCCESS && address[0])
                status = pam_set_item(pam, PAM_RHOST, address);
        if (status == PAM_SUCCESS)
                status = step(pam);
        if (status != PAM_SUCCESS)
                r = error_set(err, is_change || status == PAM_AUTHINFO_UNAVAIL ? -EIO : -EKEYREJECTED, "PAM: %s",
                              pam_strerror(pam, status));
        (void) pam_end(pam, status);
        return r;
}

int op_pam_check(json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *pve_rules = NULL;

        (void) ret;
        pve_rules = xasprintf("%s/etc/pam.d/" PVE_SERVICE, op_get(args, "root"));
        if (access(pve_rules, F_OK) < 0)
                return transact(args, SERVICE, authenticate, err);
        /*
         * Authenticate with Proxmox VE's PAM service, so that logging in at storaged can't bypass its rules. The
         * password is checked only once, because it may be a one-time code.
         */
        TRY(transact(args, PVE_SERVICE, authenticate, err));
        return transact(args, SERVICE, check_account, err);
}

int op_pam_change(json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return transact(args, SERVICE, change_password, err);
}
