/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Realms, passwords and second factors, with the options of Proxmox VE's pveum. */
#include "cli/commands/run-login.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

#define FACTOR "/access/tfa/{userid}/{id}"
#define REALM "/access/domains/{realm}"

static const Param user_tfa_list_params[] = {
        { .name = "userid", .text = "User: NAME@REALM; default: all." },
        P_END,
};

static const Param user_tfa_add_params[] = {
        { .name = "totp", .text = "The key as an otpauth://totp/ URI; default: a new one." },
        { .name = "value", .text = "The current code of that key; asked for if it is left out." },
        P_END,
};

static const Param factor_params[] = {
        { .name = "id", .text = "The factor, as in user tfa list." },
        P_END,
};

static const Param user_tfa_remove_params[] = {
        { .name = "id", .flags = PARAM_OPTIONAL, .text = "The factor to remove; default: all." },
        P_END,
};

static const Param passwd_params[] = {
        { .name = "password",
          .type = PARAM_SECRET,
          .flags = PARAM_OPTIONAL,
          .text = "The new password; asked for if it is left out." },
        { .name = "confirmation-password", .type = PARAM_SECRET },
        P_END,
};

static const Param realm_params[] = { { .name = "password", .type = PARAM_SECRET }, P_END };

static const Param ticket_params[] = {
        { .name = "password",
          .type = PARAM_SECRET,
          .flags = PARAM_OPTIONAL,
          .text = "The password; asked for if it is left out." },
        P_END,
};

static const Verb login_verbs[] = {
        { .name = "user tfa list",
          .text = "List second factors.",
          .arguments = "[userid]",
          .params = user_tfa_list_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/access/tfa",
          .show = show_factors,
          .run = run_tfa_list,
          .empty = "There are no second factors." },
        { .name = "user tfa add",
          .text = "Add a second factor. Recovery keys are shown only once.",
          .arguments = "userid",
          .omits = "password",
          .params = user_tfa_add_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/access/tfa/{userid}",
          .show = show_new_factor,
          .run = run_tfa_add },
        { .name = "user tfa show",
          .text = "Show a second factor.",
          .arguments = "userid",
          .params = factor_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = FACTOR,
          .show = show_object },
        { .name = "user tfa set",
          .text = "Enable, disable or describe a second factor.",
          .arguments = "userid",
          .omits = "password",
          .params = factor_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = FACTOR },
        { .name = "user tfa remove",
          .text = "Remove one or all second factors of a user.",
          .arguments = "userid",
          .omits = "password",
          .params = user_tfa_remove_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = FACTOR,
          .run = run_tfa_delete },
        { .name = "user tfa unlock",
          .text = "End a lock-out after wrong second factors.",
          .arguments = "userid",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/access/users/{userid}/unlock-tfa" },
        { .name = "passwd",
          .text = "Set a user's password. In realm pam, it changes on this node only.",
          .arguments = "userid",
          .params = passwd_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/access/password",
          .run = run_passwd,
          .subject = SUBJECT_USERS },
        { .name = "realm list",
          .text = "List the realms.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/access/domains",
          .show = show_realms,
          .subject = SUBJECT_USERS },
        { .name = "realm show",
          .text = "Show the options of a realm.",
          .arguments = "realm",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = REALM,
          .show = show_realm },
        { .name = "realm add",
          .text = "Add an LDAP or Active Directory realm. LDAP needs server1, base_dn and user_attr; Active Directory "
                  "needs "
                  "server1 and domain.",
          .arguments = "realm",
          .params = realm_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/access/domains",
          .run = run_add },
        { .name = "realm set",
          .text = "Change a realm.",
          .arguments = "realm",
          .params = realm_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = REALM,
          .run = run_add },
        { .name = "realm remove",
          .text = "Remove a realm. Its users remain, but can no longer log in.",
          .arguments = "realm",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = REALM },
        { .name = "realm sync",
          .text = "Copy users and groups from a realm's directory.",
          .arguments = "realm",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = REALM "/sync",
          .run = run_task },
        { 0 },
};

/* The commands that only pveum has. */
static const Verb ticket_verbs[] = {
        { .name = "ticket",
          .text = "Log in, and print the ticket.",
          .arguments = "username",
          .params = ticket_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/access/ticket",
          .show = show_ticket,
          .run = run_ticket },
        { 0 },
};

const CommandTable login_commands[] = {
        { PROGRAM_PVESM | PROGRAM_PVEUM, login_verbs },
        { PROGRAM_PVEUM, ticket_verbs },
        { 0 },
};
