/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the ineffective lines of user.cfg, including well-formed lines that name something that does not exist. For
 * example, a NoAccess entry with a mistyped name denies nothing.
 */
#include "access/users-check.h"

#include "base/alloc.h"
#include "base/message.h"
#include "access/names.h"
#include "base/textfile.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define BLANKS " \t\v\f"
#define SEPARATORS ",;" BLANKS
#define N_FIELDS 5

typedef struct Check {
        const UserConfig *u;
        json_object *user_lines; /* the line number of each user, by id */
        IgnoredLines *ignored;
        unsigned line;
} Check;

static bool is_subject(const UserConfig *u, const char *name)
{
        return *name == '@' ? records_find(&u->groups, name + 1) != NULL
                            : records_find(&u->users, name) || records_find(&u->tokens, name);
}

static bool is_role(const UserConfig *u, const char *name)
{
        return records_find(&u->roles, name);
}

/* Whether the name is a known privilege. VM.Monitor exists only in Proxmox VE 8. */
static bool is_privilege(const UserConfig *u, const char *name)
{
        (void) u;
        return privilege_from_name(name) || str_eq(name, "VM.Monitor");
}

static int check_list(const Check *c, char *list, const char *what, bool (*exists)(const UserConfig *, const char *))
{
        char *save = NULL, shown[64];

        for (const char *name = strtok_r(list, SEPARATORS, &save); name; name = strtok_r(NULL, SEPARATORS, &save))
                if (!exists(c->u, name) &&
                    ignored_add(c->ignored, c->line, MSG(NOT_EXIST_IGNORED, "%s '%s' does not exist, and is ignored"),
                                what, str_show(name, strlen(name), shown, sizeof(shown))) < 0)
                        return -ENOMEM;
        return 0;
}

static int check_user(const Check *c, const char *id)
{
        unsigned earlier = (unsigned) json_get_uint(c->user_lines, id, 0);

        if (earlier > 0 &&
            ignored_add(c->ignored, earlier, MSG(LINE_REPLACES_USER, "line %u replaces this user"), c->line) < 0)
                return -ENOMEM;
        JSON_SET(c->user_lines, J_UINT(id, c->line));
        return 0;
}

static int check_line(const Check *c, char *rest)
{
        char *f[N_FIELDS], none[] = "";

        for (size_t i = 0; i < N_FIELDS; i++) {
                f[i] = strsep(&rest, ":") ?: none;
                f[i] += strspn(f[i], BLANKS);
                for (size_t n = strlen(f[i]); n > 0 && strchr(BLANKS, f[i][n - 1]);)
                        f[i][--n] = '\0';
        }
        if (str_eq(f[0], "user"))
                return check_user(c, f[1]);
        if (str_eq(f[0], "token") && !records_find(&c->u->tokens, f[1]))
                return ignored_add(
                        c->ignored, c->line,
                        MSG(USER_TOKEN_NOT_EXIST, "the user of this token does not exist, so it is ignored"));
        if (str_eq(f[0], "group"))
                return check_list(c, f[2], "user", is_subject);
        if (str_eq(f[0], "role"))
                return check_list(c, f[2], "privilege", is_privilege);
        if (str_eq(f[0], "acl")) {
                TRY(check_list(c, f[3], "user, group or token", is_subject));
                return check_list(c, f[4], "role", is_role);
        }
        return 0;
}

int users_check(const char *text, size_t len, const UserConfig *u, IgnoredLines *ignored)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        AUTO_JSON *user_lines = json_empty_object();
        Check c = { u, user_lines, ignored, 1 };
        size_t n_invalid = 0;
        int r = textfile_read(text, len, TEXTFILE_TRIM, &file);

        for (; r >= 0 && c.line <= file.n_lines; c.line++) {
                AUTO(freep) char *copy = xstrndup(file.lines[c.line - 1].s, file.lines[c.line - 1].len);

                if (n_invalid < u->ignored.n && u->ignored.items[n_invalid] == c.line) {
                        n_invalid++;
                        r = ignored_add(
                                ignored, c.line,
                                MSG(INVALID_UNKNOWN_LINE, "invalid or unknown line; it is kept, but has no effect"));
                } else {
                        r = check_line(&c, copy);
                }
        }
        return r;
}
