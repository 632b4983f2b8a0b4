/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints users, tokens, groups, roles, ACLs and pools as text. */
#include "cli/commands/run-access.h"

#include <time.h>

#include "base/alloc.h"
#include "cli/run.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define COLUMN(title_, key_) { .title = (title_), .key = (key_), .fits_title = true }
#define EXPIRES { .title = "Expires", .cell = cell_expires, .fits_title = true }
#define N(a) (sizeof(a) / sizeof((a)[0]))

int run_acl_delete(Cli *c)
{
        return args_set(&c->args, "delete", "1", NULL) < 0 ? cli_oom() : run_warned(c);
}

int run_token_permissions(Cli *c)
{
        AUTO(freep) char *id = xasprintf("%s!%s", args_get(&c->args, "userid"), args_get(&c->args, "tokenid"));

        if (args_set(&c->args, "userid", id, NULL) < 0)
                return cli_oom();
        return run_warned(c);
}

static void table(const Column *columns, size_t n_columns, json_object *array)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(array, &rows, &n) < 0 || output_table(stdout, columns, n_columns, rows, n, false) < 0)
                (void) cli_oom();
}

static const char *cell_expires(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        time_t when = (time_t) json_get_int(row, "expire", 0);
        struct tm tm;

        return when > 0 && localtime_r(&when, &tm) && strftime(buf, OUTPUT_CELL_SIZE, "%F %R", &tm) > 0 ? buf : "never";
}

void show_users(Cli *c, json_object *data)
{
        static const Column columns[] = {
                COLUMN("User", "userid"),          COLUMN("Enabled", "enable"),     EXPIRES,
                COLUMN("First name", "firstname"), COLUMN("Last name", "lastname"), COLUMN("Email", "email"),
                COLUMN("Comment", "comment"),      COLUMN("Groups", "groups")
        };

        table(columns, N(columns) - !args_get_bool(&c->args, "full"), data);
}

void show_tokens(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Token", "tokenid"), COLUMN("Privsep", "privsep"), EXPIRES,
                                          COLUMN("Comment", "comment") };

        (void) c;
        table(columns, N(columns), data);
}

void show_token_secret(Cli *c, json_object *data)
{
        const char *id = json_get_string(data, "full-tokenid"), *secret = json_get_string(data, "value");

        (void) c;
        if (!id || !secret)
                return;
        output_text(stdout, id);
        (void) printf("=%s\n", secret);
        if (isatty(STDOUT_FILENO))
                (void) puts("Save this secret now: it is not shown again.");
}

void show_groups(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Group", "groupid"), COLUMN("Comment", "comment"),
                                          COLUMN("Users", "users") };

        (void) c;
        table(columns, N(columns), data);
}

void show_role(Cli *c, json_object *data)
{
        (void) c;
        if (!json_object_is_type(data, json_type_object))
                return;
        json_object_object_foreach (data, privilege, unused) {
                (void) unused;
                output_text(stdout, privilege);
                (void) putchar('\n');
        }
}

void show_roles(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Role", "roleid"), COLUMN("Built-in", "special"),
                                          COLUMN("Privileges", "privs") };

        (void) c;
        table(columns, N(columns), data);
}

void show_acls(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Path", "path"), COLUMN("Type", "type"), COLUMN("Name", "ugid"),
                                          COLUMN("Role", "roleid"), COLUMN("Propagate", "propagate") };

        (void) c;
        table(columns, N(columns), data);
}

void show_resource_pools(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Pool", "poolid"), COLUMN("Storages", "storage"),
                                          COLUMN("Guests", "vms"), COLUMN("Comment", "comment") };

        (void) c;
        table(columns, N(columns), data);
}

static void add_privileges(json_object *rows, const char *path, json_object *privileges)
{
        if (!json_object_is_type(privileges, json_type_object))
                return;
        json_object_object_foreach (privileges, name, propagates) {
                AUTO_JSON *row = json_empty_object();

                JSON_SET(row, J_STRING("path", path), J_STRING("name", name));
                json_set_or_null(row, "propagate", json_object_get(propagates));
                json_array_append(rows, TAKE(row));
        }
}

void show_permissions(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Path", "path"), COLUMN("Privilege", "name"),
                                          COLUMN("Propagate", "propagate") };
        AUTO_JSON *rows = json_array();

        (void) c;
        if (!json_object_is_type(data, json_type_object))
                return;
        json_object_object_foreach (data, path, privileges)
                add_privileges(rows, path, privileges);
        table(columns, N(columns), rows);
}
