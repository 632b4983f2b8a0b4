/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses user.cfg, which has one object on each line, with fields separated by colons.
 *
 * A line that we don't understand is kept as text, and grants nothing. Unknown names in a list and additional fields
 * are kept in the same way, because a newer Proxmox VE may write them.
 *
 * Users are read first, then tokens, and then the rest, so the order of the lines does not matter.
 */
#include <ctype.h>

#include "access/names.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "base/textfile.h"
#include "base/try.h"

#define BLANKS " \t\v\f"
#define SEPARATORS ",;" BLANKS
#define FIELDS_MAX 8
#define N_PASSES 3

enum { LINE_E_UNKNOWN = 1 };

typedef struct Line {
        char *fields[FIELDS_MAX]; /* missing ones are empty */
        const char *rest;
} Line;

/* Cuts the next field off `*text`. */
static char *next_field(char **text)
{
        char *start = *text + strspn(*text, BLANKS), *end = strchrnul(start, ':');

        *text = *end ? end + 1 : end;
        while (end > start && strchr(BLANKS, end[-1]))
                end--;
        *end = '\0';
        return start;
}

/* Replaces %XX in place. */
static const char *decode(char *text)
{
        char *to = text;

        for (const char *p = text; *p; p++) {
                long byte = 0;

                if (p[0] == '%' && isxdigit((unsigned char) p[1]) && isxdigit((unsigned char) p[2]))
                        byte = strtol((char[]) { p[1], p[2], '\0' }, NULL, 16);
                *to++ = byte ? (char) byte : *p;
                if (byte)
                        p += 2;
        }
        *to = '\0';
        return text;
}

/* Reads a flag as Proxmox VE does: anything but "" and "0" is true. */
static bool is_set(const char *field)
{
        return field[0] && !str_eq(field, "0");
}

static bool read_time(const char *field, int64_t *ret)
{
        return field[0] != '-' && parse_i64(field[0] ? field : "0", ret) >= 0;
}

static int read_record(Record *record, const Line *line, char *comment)
{
        if (!record)
                return -ENOMEM;
        if (comment && comment[0])
                record_set_text(&record->comment, decode(comment));
        record_set_text(&record->rest, line->rest);
        return 0;
}

static int read_members(StrList *members, char *list)
{
        char *save = NULL;

        for (const char *name = strtok_r(list, SEPARATORS, &save); name; name = strtok_r(NULL, SEPARATORS, &save))
                if (members_set(members, name, true) < 0)
                        return -ENOMEM;
        return 0;
}

static int note_mistyped(UserConfig *u, const char *id)
{
        return members_set(&u->mistyped, id, true) < 0 ? -ENOMEM : LINE_E_UNKNOWN;
}

/* Reads a line user:ID:ENABLE:EXPIRE:FIRSTNAME:LASTNAME:EMAIL:COMMENT:KEYS: */
static int read_user(UserConfig *u, const Line *line)
{
        char *const *f = line->fields;
        int64_t expire;
        User *user;

        if (!user_id_is_valid(f[0]) || !read_time(f[2], &expire))
                return note_mistyped(u, f[0]);
        user = users_ensure_user(u, f[0]);
        if (!user)
                return -ENOMEM;
        record_set_text(&user->firstname, decode(f[3]));
        record_set_text(&user->lastname, decode(f[4]));
        record_set_text(&user->email, f[5]);
        record_set_text(&user->keys, f[7]);
        user->is_enabled = is_set(f[1]);
        user->expire = expire;
        return read_record(&user->record, line, f[6]);
}

/* Reads a line token:ID:EXPIRE:PRIVSEP:COMMENT: */
static int read_token(UserConfig *u, const Line *line)
{
        char *const *f = line->fields;
        char user_id[USER_ID_MAX];
        const User *user;
        int64_t expire;
        Token *token;

        if (!token_id_get_user(f[0], user_id) || !read_time(f[1], &expire))
                return note_mistyped(u, f[0]);
        user = records_find(&u->users, user_id);
        if (!user && strlist_has(&u->mistyped, user_id))
                return note_mistyped(u, f[0]);
        if (!user)
                return 0; /* drop a deleted user's token, or it would work again for a new user of that name */
        token = records_ensure(&u->tokens, f[0], sizeof(*token));
        if (!token)
                return -ENOMEM;
        token->user = user;
        token->expire = expire;
        token->is_separated = is_set(f[2]);
        return read_record(&token->record, line, f[3]);
}

/* Reads a line group:ID:USERS:COMMENT: */
static int read_group(UserConfig *u, const Line *line)
{
        Group *group;

        if (!group_id_is_valid(line->fields[0]))
                return LINE_E_UNKNOWN;
        group = users_ensure_group(u, line->fields[0]);
        if (!group || read_members(&group->users, line->fields[1]) < 0)
                return -ENOMEM;
        return read_record(&group->record, line, line->fields[2]);
}

/* Reads a line pool:ID:COMMENT:GUESTS:STORAGES: */
static int read_pool(UserConfig *u, const Line *line)
{
        char *const *f = line->fields;
        Pool *pool;

        if (!pool_id_is_valid(f[0]))
                return LINE_E_UNKNOWN;
        pool = records_ensure(&u->pools, f[0], sizeof(*pool));
        if (!pool || read_members(&pool->guests, f[2]) < 0 || read_members(&pool->storages, f[3]) < 0)
                return -ENOMEM;
        /* Create the parents of a nested pool, which exist even without a line of their own. */
        for (char *slash; (slash = strrchr(f[0], '/'));) {
                *slash = '\0';
                if (!records_ensure(&u->pools, f[0], sizeof(*pool)))
                        return -ENOMEM;
        }
        return read_record(&pool->record, line, f[1]);
}

/* Reads a line role:ID:PRIVILEGES: */
static int read_role(UserConfig *u, const Line *line)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        Role *role;

        if (!group_id_is_valid(line->fields[0]))
                return LINE_E_UNKNOWN;
        role = records_ensure(&u->roles, line->fields[0], sizeof(*role));
        if (!role || read_members(&names, line->fields[1]) < 0)
                return -ENOMEM;
        if (role->is_builtin)
                return LINE_E_UNKNOWN;
        for (size_t i = 0; i < names.n; i++) {
                Privileges privilege = privilege_from_name(names.items[i]);

                role->privileges |= privilege;
                if (!privilege && members_set(&role->unknown, names.items[i], true) < 0)
                        return -ENOMEM;
        }
        return read_record(&role->record, line, NULL);
}

/* Reads a line acl:PROPAGATE:PATH:SUBJECTS:ROLES: */
static int read_acl(UserConfig *u, const Line *line)
{
        AUTO(strlist_deinit) StrList subjects = STRLIST_INIT, roles = STRLIST_INIT;
        char path[ACL_PATH_MAX];

        if (read_members(&subjects, line->fields[2]) < 0 || read_members(&roles, line->fields[3]) < 0)
                return -ENOMEM;
        if (!acl_path_normalize(line->fields[1], path) || subjects.n == 0 || roles.n == 0)
                return LINE_E_UNKNOWN;
        if (u->acls.n + (uint64_t) subjects.n * roles.n > ACLS_MAX)
                return -EFBIG;
        for (size_t i = 0; i < subjects.n; i++) {
                const char *subject = subjects.items[i];

                if (token_id_get_name(subject) && !records_find(&u->tokens, subject) &&
                    !strlist_has(&u->mistyped, subject))
                        continue;
                for (size_t k = 0; k < roles.n; k++) {
                        Acl *acl = users_ensure_acl(u, path, subject, roles.items[k]);

                        if (!acl || read_record(&acl->record, line, NULL) < 0)
                                return -ENOMEM;
                        acl->propagates = is_set(line->fields[0]);
                }
        }
        return 0;
}

/* Reads a line #libvirt-guest:NAME:UUID:, which older releases keep as a comment. A damaged UUID matches no guest. */
static int read_binding(UserConfig *u, const Line *line)
{
        const char *uuid = line->fields[1];
        Binding *binding;

        if (!guest_id_is_valid(line->fields[0]))
                return LINE_E_UNKNOWN;
        binding = records_ensure(&u->bindings, line->fields[0], sizeof(*binding));
        if (!binding)
                return -ENOMEM;
        (void) snprintf(binding->uuid, sizeof(binding->uuid), "%s",
                        uuid[strspn(uuid, "0123456789abcdef-")] ? "bad" : uuid);
        return 0;
}

static int read_line(UserConfig *u, const TextLine *text, unsigned pass)
{
        static const struct {
                const char *word;
                unsigned pass, n_fields;
                int (*read)(UserConfig *u, const Line *line);
        } kinds[] = {
                { "user", 0, 8, read_user },
                { "token", 1, 4, read_token },
                { "group", 2, 3, read_group },
                { "pool", 2, 4, read_pool },
                { "role", 2, 2, read_role },
                { "acl", 2, 4, read_acl },
                { "#libvirt-guest", 2, 2, read_binding },
        };
        AUTO(freep) char *copy = strndup(text->s, text->len);
        char *rest = copy;
        const char *word;

        if (!copy)
                return -ENOMEM;
        word = next_field(&rest);
        for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
                Line line = { 0 };

                if (kinds[i].pass != pass || !str_eq(kinds[i].word, word))
                        continue;
                for (unsigned k = 0; k < kinds[i].n_fields; k++)
                        line.fields[k] = next_field(&rest);
                line.rest = rest;
                return kinds[i].read(u, &line);
        }
        return LINE_E_UNKNOWN;
}

static int keep_unknown(UserConfig *u, const TextFile *file, const bool *is_known)
{
        StrList *kept = &u->head;

        for (size_t i = 0; i < file->n_lines; i++) {
                const TextLine *line = &file->lines[i];

                if (is_known[i])
                        kept = &u->tail;
                if (is_known[i] || line->len == 0)
                        continue;
                if (strlist_add(kept, line->s, line->len) < 0)
                        return -ENOMEM;
                if (line->s[strspn(line->s, BLANKS)] != '#')
                        VEC_APPEND(&u->ignored, (unsigned) i + 1);
        }
        return 0;
}

int users_parse(const char *text, size_t len, UserConfig **ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        AUTO(users_freep) UserConfig *u = NULL;
        AUTO(freep) bool *is_known = NULL;
        int r;

        TRY(textfile_read(text, len, TEXTFILE_TRIM, &file));
        if (file.nul_line > 0)
                /*
                 * Refuse the whole file. NUL bytes mean that it is damaged, and the lost part may have been an ACL that
                 * denies access.
                 */
                return -EBADMSG;
        is_known = calloc(file.n_lines + 1, sizeof(*is_known));
        r = TRY(is_known ? users_new(&u) : -ENOMEM);
        for (unsigned pass = 0; pass < N_PASSES; pass++)
                for (size_t i = 0; r >= 0 && i < file.n_lines; i++)
                        if (!is_known[i]) {
                                r = read_line(u, &file.lines[i], pass);
                                is_known[i] = r == 0;
                        }
        if (r >= 0)
                r = TRY(keep_unknown(u, &file, is_known));
        if (r < 0)
                return r;
        *ret = TAKE(u);
        return 0;
}
