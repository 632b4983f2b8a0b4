/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the routes for users, tokens, groups, roles, ACLs and pools have in common. */
#include "api/routes/access-api.h"

#include "base/try.h"
#include "core/job/job.h"
#include "wire/json.h"

typedef struct Pending {
        UsersChange change;
        users_change_fn fn;
} Pending;

static int edit(Job *j, UserConfig *u, void *data, struct storaged_error *err)
{
        Pending *p = data;

        p->change.job = j;
        p->change.users = u;
        return p->fn(&p->change, err);
}

int job_change_users(Job *j, const Request *r, users_change_fn fn, json_object **ret, struct storaged_error *err)
{
        Pending p = { .change.request = r, .fn = fn };
        int n = TRY(job_edit_users(j, edit, &p, err));
        AUTO_JSON *result = p.change.result;

        *ret = TAKE(result);
        return n;
}

const UserConfig *request_get_users(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (access_check_known(r->core, &err) >= 0)
                return access_get_users(r->core);
        request_fail(r, err.code, &err);
        return NULL;
}

void *record_lookup(const Records *records, const char *kind, const char *param, const char *id,
                    struct storaged_error *err)
{
        void *found = records_find(records, id);

        if (!found)
                (void) error_set_param(err, -ENOENT, param, MSG(DOES_NOT_EXIST, "%s '%s' does not exist"), kind, id);
        return found;
}

const void *request_find_record(Request *r, const Records *records, const char *kind, const char *param)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const void *found = record_lookup(records, kind, param, request_get(r, param), &err);

        if (!found)
                request_fail(r, -ENOENT, &err);
        return found;
}

void request_copy_text(const Request *r, const char *param, char **field)
{
        if (request_get(r, param))
                record_set_text(field, request_get(r, param));
}

int request_get_words(const Request *r, const char *param, StrList *ret)
{
        return request_get(r, param) ? strlist_split(ret, request_get(r, param), ",; ") : 0;
}

void jsonw_add_joined(StrBuf *b, const char *key, const StrList *words)
{
        AUTO(freep) char *text = strlist_join(words, ",");

        if (!text)
                b->error = -ENOMEM;
        jsonw_add_string(b, key, text);
}

void jsonw_add_words(StrBuf *b, const char *key, const StrList *words)
{
        jsonw_key(b, key);
        jsonw_array_begin(b);
        for (size_t i = 0; i < words->n; i++)
                jsonw_string(b, words->items[i]);
        jsonw_array_end(b);
}

int request_require_user(const Request *r, Privileges any, struct storaged_error *err)
{
        const char *user = request_get(r, "userid");

        if (!access_may_manage_user(r->core, r->user, any, user))
                return access_require(r->core, r->user, any, "/access/groups", NULL, err);
        /* Changing root@pam also needs Permissions.Modify on /, because a token of root@pam can have all privileges. */
        if (str_eq(user, ROOT_USER) && !str_eq(r->route->method, "GET"))
                return access_require(r->core, r->user, PRIV_PERMISSIONS_MODIFY, "/", NULL, err);
        return 0;
}
