/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes user.cfg in exactly the format of Proxmox VE, so that a change by either program leaves unrelated lines as
 * they are.
 */
#include "access/users.h"

#include "base/alloc.h"

static void add_plain(StrBuf *to, const char *text)
{
        strbuf_addf(to, "%s:", text ? text : "");
}

static void add_encoded(StrBuf *to, const char *text)
{
        for (const char *p = text; p && *p; p++) {
                unsigned char c = (unsigned char) *p;
                bool is_outer_blank = c == ' ' && (p == text || !p[1]); /* the parser would trim such a blank */
                bool is_special = c < ' ' || c > '~' || c == ':' || c == '%';

                if (is_special || is_outer_blank)
                        strbuf_addf(to, "%%%02X", c);
                else
                        strbuf_addc(to, *p);
        }
        strbuf_addc(to, ':');
}

static void add_list(StrBuf *to, const StrList *list)
{
        for (size_t i = 0; i < list->n; i++)
                strbuf_addf(to, "%s%s", i > 0 ? "," : "", list->items[i]);
        strbuf_addc(to, ':');
}

static void end_line(StrBuf *to, const Record *record)
{
        strbuf_addf(to, "%s\n", record->rest ? record->rest : "");
}

static void add_user(StrBuf *to, const UserConfig *u, const User *user)
{
        const Token *token;

        strbuf_addf(to, "user:%s:%d:%lld:", user->record.id, user->is_enabled, (long long) user->expire);
        add_encoded(to, user->firstname);
        add_encoded(to, user->lastname);
        add_plain(to, user->email);
        add_encoded(to, user->record.comment);
        add_plain(to, user->keys);
        end_line(to, &user->record);
        for (size_t i = 0; (token = users_next_token(u, user, &i));) {
                strbuf_addf(to, "token:%s:%lld:%d:", token->record.id, (long long) token->expire, token->is_separated);
                add_encoded(to, token->record.comment);
                end_line(to, &token->record);
        }
}

static void add_group(StrBuf *to, const Group *group)
{
        strbuf_addf(to, "group:%s:", group->record.id);
        add_list(to, &group->users);
        add_encoded(to, group->record.comment);
        end_line(to, &group->record);
}

static void add_pool(StrBuf *to, const Pool *pool)
{
        strbuf_addf(to, "pool:%s:", pool->record.id);
        add_encoded(to, pool->record.comment);
        add_list(to, &pool->guests);
        add_list(to, &pool->storages);
        end_line(to, &pool->record);
}

static void add_role(StrBuf *to, const Role *role)
{
        if (role->is_builtin)
                return;
        strbuf_addf(to, "role:%s:", role->record.id);
        privileges_format(role->privileges, ",", to);
        if (role->privileges && role->unknown.n > 0)
                strbuf_addc(to, ',');
        add_list(to, &role->unknown);
        end_line(to, &role->record);
}

/* One `acl` line of user.cfg. Users, tokens and groups with the same roles on a path share a line. */
typedef struct AclLine {
        Record record; /* the id is the line's sort key: path, propagation, roles */
        const Acl *first;
        char *roles;
        StrList subjects;
} AclLine;

static void lines_deinit(Records *lines)
{
        for (size_t i = 0; i < lines->n; i++) {
                AclLine *line = lines->items[i];

                free(line->roles);
                strlist_deinit(&line->subjects);
                free(line);
        }
        VEC_DEINIT(lines);
}

/*
 * Adds the subject of the ACL at index `start` to the output line for its set of roles. Marks the ACLs that this covers
 * in `is_done`.
 */
static int collect_subject(const Records *acls, size_t start, bool *is_done, Records *lines)
{
        AUTO(strbuf_deinit) StrBuf roles = STRBUF_INIT;
        const Acl *first = acls->items[start];
        AUTO(freep) char *id = NULL;
        AclLine *line;

        for (size_t i = start; i < acls->n; i++) {
                const Acl *acl = acls->items[i];

                if (!str_eq(acl->path, first->path) || !str_eq(acl->subject, first->subject))
                        break;
                if (acl->propagates != first->propagates || !str_eq(acl->record.rest, first->record.rest))
                        continue;
                strbuf_addf(&roles, "%s%s", i > start ? "," : "", acl->role);
                is_done[i] = true;
        }
        if (strbuf_error(&roles) < 0)
                return -ENOMEM;
        id = xasprintf("%s %d %s %s", first->path, first->propagates, roles.data,
                       first->record.rest ? first->record.rest : "");
        /* Paths are ordered as a tree: /a, /a/b, /a-b. */
        for (char *p = id; *p != ' '; p++)
                if (*p == '/')
                        *p = '!';
        line = records_ensure(lines, id, sizeof(*line));
        if (!line)
                return -ENOMEM;
        record_set_text(&line->roles, roles.data);
        line->first = first;
        return members_set(&line->subjects, first->subject, true);
}

static int add_acls(StrBuf *to, const Records *acls)
{
        AUTO(freep) bool *is_done = calloc(acls->n + 1, sizeof(*is_done));
        AUTO(lines_deinit) Records lines = { 0 };

        if (!is_done)
                return -ENOMEM;
        for (size_t i = 0; i < acls->n; i++) {
                const Acl *acl = acls->items[i];

                /* Skip the ACLs of root@pam, who always has all privileges. */
                if (!is_done[i] && !str_eq(acl->subject, ROOT_USER) && collect_subject(acls, i, is_done, &lines) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < lines.n; i++) {
                const AclLine *line = lines.items[i];

                strbuf_addf(to, "acl:%d:%s:", line->first->propagates, line->first->path);
                add_list(to, &line->subjects);
                add_plain(to, line->roles);
                end_line(to, &line->first->record);
        }
        return 0;
}

static void add_lines(StrBuf *to, const StrList *lines)
{
        for (size_t i = 0; i < lines->n; i++)
                strbuf_addf(to, "%s\n", lines->items[i]);
}

int users_format(const UserConfig *u, StrBuf *to)
{
        add_lines(to, &u->head);
        for (size_t i = 0; i < u->users.n; i++)
                add_user(to, u, u->users.items[i]);
        strbuf_addc(to, '\n');
        for (size_t i = 0; i < u->groups.n; i++)
                add_group(to, u->groups.items[i]);
        strbuf_addc(to, '\n');
        for (size_t i = 0; i < u->pools.n; i++)
                add_pool(to, u->pools.items[i]);
        strbuf_addc(to, '\n');
        for (size_t i = 0; i < u->roles.n; i++)
                add_role(to, u->roles.items[i]);
        strbuf_addc(to, '\n');
        if (add_acls(to, &u->acls) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < u->bindings.n; i++) {
                const Binding *binding = u->bindings.items[i];

                strbuf_addf(to, "#libvirt-guest:%s:%s:\n", binding->record.id, binding->uuid);
        }
        add_lines(to, &u->tail);
        return strbuf_error(to);
}
