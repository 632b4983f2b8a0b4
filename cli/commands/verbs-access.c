/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Users, tokens, groups, roles, ACLs and pools, with the options of Proxmox VE's pveum. */
#include "cli/commands/run-access.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

#define ID(name_, text_) { .name = (name_), .flags = POS, .text = (text_) }
#define TEXT(name_, text_) { .name = (name_), .text = (text_) }
#define FLAG(name_, text_) { .name = (name_), .type = PARAM_BOOLEAN, .text = (text_) }
#define LIST(name_, text_) { .name = (name_), .type = PARAM_LIST, .text = (text_) }

#define P_USER ID("userid", "User: NAME@REALM.")
#define P_TOKEN P_USER, ID("tokenid", "Name of the token.")
#define P_GROUP ID("groupid", "Name of the group.")
#define P_ROLE ID("roleid", "Name of the role.")
#define P_POOL ID("poolid", "Name of the pool; OUTER/INNER for a nested one.")
#define P_COMMENT TEXT("comment", "A comment.")
#define P_PATH TEXT("path", "Only on this ACL path.")
#define P_PRIVS LIST("privs", "Privileges, such as Datastore.Audit.")
#define P_EXPIRE                 \
        { .name = "expire",      \
          .type = PARAM_INTEGER, \
          .text = "When it expires, as Unix time from `date -d DATE +%s`; 0: never." }
#define USER_OPTIONS                                                                                           \
        P_COMMENT, TEXT("email", "Email address."), FLAG("enable", "Whether the user may log in; default 1."), \
                P_EXPIRE, TEXT("firstname", "First name."), LIST("groups", "The user's groups."),              \
                TEXT("keys", "Keys for a second factor that the realm requires."), TEXT("lastname", "Last name.")
#define TOKEN_OPTIONS        \
        P_COMMENT, P_EXPIRE, \
                FLAG("privsep", "Restrict the token to its own ACLs (default); 0: it has all privileges of its user.")

static const Param user_list_params[] = {
        FLAG("enabled", "Only enabled, or only disabled users."),
        FLAG("full", "Include groups and, in JSON and YAML, tokens."),
        P_END,
};
static const Param user_add_params[] = {
        P_USER,
        USER_OPTIONS,
        { .name = "password", .type = PARAM_SECRET, .text = "Initial password; asked for if the value is left out." },
        { .name = "role", .text = "A role that the user gets on everything, such as Administrator." },
        P_END,
};
static const Param user_modify_params[] = {
        P_USER,
        FLAG("append", "Add the groups to the current ones."),
        USER_OPTIONS,
        P_END,
};
static const Param user_params[] = { P_USER, P_END };
static const Param user_permissions_params[] = {
        { .name = "userid", .flags = POS | PARAM_OPTIONAL, .text = "User or API token; default: root@pam." },
        P_PATH,
        P_END,
};

static const Param token_params[] = { P_TOKEN, P_END };
static const Param token_add_params[] = { P_TOKEN, TOKEN_OPTIONS, P_END };
static const Param token_modify_params[] = {
        P_TOKEN,
        TOKEN_OPTIONS,
        LIST("delete", "Properties to delete: comment."),
        FLAG("regenerate", "Replace the secret, and print the new one."),
        P_END,
};
static const Param token_permissions_params[] = {
        P_USER,
        { .name = "tokenid", .flags = POS | PARAM_LOCAL, .text = "Name of the token." },
        P_PATH,
        P_END,
};

static const Param group_params[] = { P_GROUP, P_END };
static const Param group_change_params[] = { P_GROUP, P_COMMENT, P_END };

static const Param role_params[] = { P_ROLE, P_END };
static const Param role_add_params[] = { P_ROLE, P_PRIVS, P_END };
static const Param role_modify_params[] = {
        P_ROLE,
        FLAG("append", "Add the privileges to the current ones."),
        P_PRIVS,
        P_END,
};

static const Param acl_params[] = {
        ID("path", "ACL path, such as / or /storage/ID."),
        { .name = "roles", .type = PARAM_LIST, .flags = PARAM_REQUIRED, .text = "Roles." },
        LIST("groups", "Groups."),
        FLAG("propagate", "Whether the paths below inherit the roles; default 1."),
        LIST("tokens", "API tokens: USER@REALM!NAME."),
        LIST("users", "Users."),
        P_END,
};

static const Param pool_params[] = { P_POOL, P_END };
static const Param pool_list_params[] = {
        TEXT("poolid", "Only this pool; in JSON and YAML with details of its members."),
        TEXT("type", "Only details of such members: qemu, lxc or storage."),
        P_END,
};
static const Param pool_add_params[] = { P_POOL, P_COMMENT, P_END };
static const Param pool_modify_params[] = {
        P_POOL,
        FLAG("allow-move", "Take guests out of their current pool."),
        P_COMMENT,
        FLAG("delete", "Remove the members instead of adding them."),
        LIST("storage", "Storages to add."),
        LIST("vms", "Guests to add."),
        P_END,
};

#define USER "/access/users/{userid}"
#define TOKEN USER "/token/{tokenid}"
#define GROUP "/access/groups/{groupid}"
#define ROLE "/access/roles/{roleid}"

const Verb access_verbs[] = {
        { "user list", "List users.", user_list_params, VERB_EXACT, "GET", "/access/users", show_users },
        { "user show", "Show a user.", user_params, VERB_EXACT, "GET", USER, show_object },
        { "user add", "Add a user. It has no privileges until an ACL names it or one of its groups.", user_add_params,
          VERB_EXACT, "POST", "/access/users", .run = run_add },
        { "user set", "Change a user.", user_modify_params, VERB_EXACT, "PUT", USER },
        { "user remove", "Remove a user. Its password, second factors, tokens and ACLs are deleted, too.", user_params,
          VERB_EXACT, "DELETE", USER },
        { "user permissions", "Show the effective privileges of a user.", user_permissions_params, VERB_EXACT, "GET",
          "/access/permissions", show_permissions },
        { "token list", "List the API tokens of a user.", user_params, VERB_EXACT, "GET", USER "/token", show_tokens,
          .empty = "The user has no API tokens." },
        { "token show", "Show an API token, without its secret.", token_params, VERB_EXACT, "GET", TOKEN, show_object },
        { "token add", "Add an API token. Prints USER@REALM!NAME=SECRET; the secret is not shown again.",
          token_add_params, VERB_EXACT, "POST", TOKEN, show_token_secret },
        { "token set", "Change an API token.", token_modify_params, VERB_EXACT, "PUT", TOKEN, show_token_secret },
        { "token remove", "Remove an API token and its ACLs.", token_params, VERB_EXACT, "DELETE", TOKEN },
        { "token permissions", "Show the effective privileges of a token.", token_permissions_params, VERB_EXACT, "GET",
          "/access/permissions", show_permissions, run_token_permissions },
        { "group list", "List groups.", no_params, VERB_EXACT, "GET", "/access/groups", show_groups,
          .empty = "There are no groups." },
        { "group show", "Show a group and its members.", group_params, VERB_EXACT, "GET", GROUP, show_object },
        { "group add", "Add a group. Set its members with user set.", group_change_params, VERB_EXACT, "POST",
          "/access/groups" },
        { "group set", "Change a group.", group_change_params, VERB_EXACT, "PUT", GROUP },
        { "group remove", "Remove a group and its ACLs.", group_params, VERB_EXACT, "DELETE", GROUP },
        { "role list", "List roles and their privileges.", no_params, VERB_EXACT, "GET", "/access/roles", show_roles },
        { "role show", "Show the privileges of a role.", role_params, VERB_EXACT, "GET", ROLE, show_role },
        { "role add", "Add a role.", role_add_params, VERB_EXACT, "POST", "/access/roles" },
        { "role set", "Set the privileges of a role.", role_modify_params, VERB_EXACT, "PUT", ROLE },
        { "role remove", "Remove a role and its ACLs.", role_params, VERB_EXACT, "DELETE", ROLE },
        { "acl list", "List who has which role where.", no_params, VERB_EXACT, "GET", "/access/acl", show_acls,
          .empty = "No roles are granted." },
        { "acl add", "Grant roles on a path.", acl_params, VERB_EXACT, "PUT", "/access/acl" },
        { "acl remove", "Revoke roles on a path.", acl_params, VERB_EXACT, "PUT", "/access/acl",
          .run = run_acl_delete },
        { "pool list", "List resource pools. For those of Ceph, see ceph pool.", pool_list_params, VERB_EXACT, "GET",
          "/pools", show_resource_pools, .empty = "There are no resource pools." },
        { "pool show", "Show a resource pool and its members.", pool_params, VERB_EXACT, "GET", "/pools",
          show_resource_pools },
        { "pool add", "Add a resource pool. Its ACLs apply to the storages and guests in it.", pool_add_params,
          VERB_EXACT, "POST", "/pools" },
        { "pool set", "Change a resource pool or its members.", pool_modify_params, VERB_EXACT, "PUT", "/pools" },
        { "pool remove", "Remove an empty resource pool and its ACLs.", pool_params, VERB_EXACT, "DELETE", "/pools" },
        { 0 },
};
