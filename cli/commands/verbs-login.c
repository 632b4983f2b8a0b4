/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Realms, passwords and second factors, with the options of Proxmox VE's pveum. */
#include "cli/commands/run-login.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

#define P_REALM { .name = "realm", .flags = POS, .text = "Name of the realm." }
#define P_LOGIN { .name = "userid", .flags = POS, .text = "User: NAME@REALM." }
#define REALM_OPTIONS                                                                                                  \
        { .name = "base_dn", .text = "Where users are searched." },                                                    \
                { .name = "bind_dn", .text = "The account that searches; default: anonymous." },                       \
                { .name = "capath", .text = "File or directory of the trusted authorities; default: the system's." },  \
                { .name = "case-sensitive",                                                                            \
                  .type = PARAM_BOOLEAN,                                                                               \
                  .text = "Whether the case of user names matters; default 1." },                                      \
                { .name = "cert", .text = "File with a client certificate." },                                         \
                { .name = "certkey", .text = "File with the key of that certificate." },                               \
                { .name = "check-connection", .type = PARAM_BOOLEAN, .text = "Connect and bind before saving." },      \
                { .name = "comment", .text = "Shown in the login form." },                                             \
                { .name = "default", .type = PARAM_BOOLEAN, .text = "Preselect this realm in the login form." },       \
                { .name = "domain", .text = "The Active Directory domain." },                                          \
                { .name = "filter", .text = "LDAP filter for the users to sync." },                                    \
                { .name = "group_classes", .text = "Object classes of groups." },                                      \
                { .name = "group_dn", .text = "Where groups are searched; default: base_dn." },                        \
                { .name = "group_filter", .text = "LDAP filter for the groups to sync." },                             \
                { .name = "group_name_attr", .text = "Attribute with a group's name; default: the start of its DN." }, \
                { .name = "mode",                                                                                      \
                  .hint = "ldap | ldaps | ldap+starttls",                                                              \
                  .text = "Protocol; default ldap, which is not encrypted." },                                         \
                { .name = "password", .type = PARAM_SECRET, .text = "The password of bind_dn." },                      \
                { .name = "port", .type = PARAM_INTEGER, .text = "Default: 389, or 636 for ldaps." },                  \
                { .name = "secure", .type = PARAM_BOOLEAN, .text = "Old name of mode ldaps." },                        \
                { .name = "server1", .text = "Host name or address." },                                                \
                { .name = "server2", .text = "Used if server1 does not answer." },                                     \
                { .name = "sslversion", .hint = "tlsv1_2 | tlsv1_3", .text = "The oldest TLS version to accept." },    \
                { .name = "sync-defaults-options", .text = "Defaults for a sync, as scope=both,enable-new=0." },       \
                { .name = "sync_attributes",                                                                           \
                  .text = "Attributes for the fields of users, as email=mail,lastname=sn." },                          \
                { .name = "tfa", .text = "type=oath requires TOTP of all users." },                                    \
                { .name = "user_attr", .text = "Attribute with a user's name, as uid." },                              \
                { .name = "user_classes", .text = "Object classes of users." },                                        \
                { .name = "verify", .type = PARAM_BOOLEAN, .text = "Verify the server's certificate; default 0." }

static const Param realm_params[] = { P_REALM, P_END };

static const Param add_params[] = {
        P_REALM,
        { .name = "type",
          .flags = PARAM_REQUIRED,
          .hint = "ad | ldap",
          .complete = "ad ldap",
          .text = "Active Directory or LDAP." },
        REALM_OPTIONS,
        P_END,
};

static const Param modify_params[] = {
        P_REALM,
        { .name = "delete", .type = PARAM_LIST, .text = "Options to remove." },
        { .name = "digest", .text = "Refuse the change if domains.cfg has another digest." },
        REALM_OPTIONS,
        P_END,
};

static const Param sync_params[] = {
        P_REALM,
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only show what would change." },
        { .name = "enable-new", .type = PARAM_BOOLEAN, .text = "Enable new users; default 1." },
        { .name = "full", .type = PARAM_BOOLEAN, .text = "Old name of --remove-vanished 'entry;properties'." },
        { .name = "purge", .type = PARAM_BOOLEAN, .text = "Old name of --remove-vanished acl." },
        { .name = "remove-vanished",
          .text = "What to remove if the directory no longer has it: none, or some of acl;entry;properties." },
        { .name = "scope", .hint = "both | groups | users", .complete = "both groups users", .text = "What to sync." },
        P_END,
};

static const Param passwd_params[] = {
        P_LOGIN,
        { .name = "password", .type = PARAM_SECRET, .text = "The new password; asked for if it is left out." },
        { .name = "confirmation-password",
          .type = PARAM_SECRET,
          .text = "The caller's own password; root needs none." },
        P_END,
};

static const Param tfa_list_params[] = {
        { .name = "userid", .flags = POS | PARAM_OPTIONAL, .text = "User: NAME@REALM; default: all." },
        P_END,
};

static const Param tfa_add_params[] = {
        P_LOGIN,
        { .name = "type",
          .flags = PARAM_REQUIRED,
          .hint = "recovery | totp",
          .complete = "recovery totp",
          .text = "Ten recovery keys, or a key for an authenticator app." },
        { .name = "description", .text = "A note, such as the name of the device." },
        { .name = "totp", .text = "The key as an otpauth://totp/ URI; default: a new one." },
        { .name = "value", .text = "The current code of that key; asked for if it is left out." },
        P_END,
};

static const Param tfa_delete_params[] = { P_LOGIN,
                                           { .name = "id", .text = "The factor to remove; default: all." },
                                           P_END };
static const Param tfa_unlock_params[] = { P_LOGIN, P_END };

#define P_FACTOR { .name = "id", .flags = PARAM_REQUIRED, .text = "The factor, as in user tfa list." }

static const Param tfa_show_params[] = { P_LOGIN, P_FACTOR, P_END };

static const Param tfa_set_params[] = {
        P_LOGIN,
        P_FACTOR,
        { .name = "description", .text = "A note, such as the name of the device." },
        { .name = "enable", .type = PARAM_BOOLEAN, .text = "Whether it is used for logins." },
        P_END,
};

static const Param ticket_params[] = {
        { .name = "username", .flags = POS, .text = "User: NAME@REALM." },
        { .name = "new-format", .type = PARAM_BOOLEAN, .text = "Ignored." },
        { .name = "otp", .text = "The second factor: totp:CODE or recovery:KEY." },
        { .name = "password", .type = PARAM_SECRET, .text = "The password; asked for if it is left out." },
        { .name = "path", .text = "With --privs: also check the user's privileges on this ACL path." },
        { .name = "privs", .type = PARAM_LIST, .text = "The privileges to check." },
        { .name = "realm", .text = "The realm, if the user is given without it." },
        { .name = "tfa-challenge", .text = "The ticket that has asked for a second factor." },
        P_END,
};

#define FACTOR "/access/tfa/{userid}/{id}"
#define REALM "/access/domains/{realm}"

const Verb login_verbs[] = {
        { "user tfa list", "List second factors.", tfa_list_params, VERB_EXACT, "GET", "/access/tfa", show_factors,
          run_tfa_list, .empty = "There are no second factors." },
        { "user tfa add", "Add a second factor. Recovery keys are shown only once.", tfa_add_params, VERB_EXACT, "POST",
          "/access/tfa/{userid}", show_new_factor, run_tfa_add },
        { "user tfa show", "Show a second factor.", tfa_show_params, VERB_EXACT, "GET", FACTOR, show_object },
        { "user tfa set", "Enable, disable or describe a second factor.", tfa_set_params, VERB_EXACT, "PUT", FACTOR },
        { "user tfa remove", "Remove one or all second factors of a user.", tfa_delete_params, VERB_EXACT, "DELETE",
          FACTOR, .run = run_tfa_delete },
        { "user tfa unlock", "End a lock-out after wrong second factors.", tfa_unlock_params, VERB_EXACT, "PUT",
          "/access/users/{userid}/unlock-tfa" },
        { "passwd", "Set a user's password. In realm pam, it changes on this node only.", passwd_params, VERB_EXACT,
          "PUT", "/access/password", .run = run_passwd },
        { "realm list", "List the realms.", no_params, VERB_EXACT, "GET", "/access/domains", show_realms },
        { "realm show", "Show the options of a realm.", realm_params, VERB_EXACT, "GET", REALM, show_realm },
        { "realm add",
          "Add an LDAP or Active Directory realm. LDAP needs server1, base_dn and user_attr; Active Directory needs "
          "server1 and domain.",
          add_params, VERB_EXACT, "POST", "/access/domains", .run = run_add },
        { "realm set", "Change a realm.", modify_params, VERB_EXACT, "PUT", REALM, .run = run_add },
        { "realm remove", "Remove a realm. Its users remain, but can no longer log in.", realm_params, VERB_EXACT,
          "DELETE", REALM },
        { "realm sync", "Copy users and groups from a realm's directory.", sync_params, VERB_EXACT, "POST",
          REALM "/sync", .run = run_task },
        { 0 },
};

/* The commands that only pveum has. */
const Verb ticket_verbs[] = {
        { "ticket", "Log in, and print the ticket.", ticket_params, VERB_EXACT, "POST", "/access/ticket", show_ticket,
          run_ticket },
        { 0 },
};
