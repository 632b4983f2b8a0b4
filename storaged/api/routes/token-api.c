/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the routes for API tokens, /access/users/{userid}/token.
 *
 * A token works only if it has both an entry in user.cfg and a secret in priv/token.cfg. A change holds the locks of
 * both files, and writes the secret first. So an interrupted change never leaves an old secret in force.
 */
#include "access/login.h"
#include "access/names.h"
#include "api/routes/access-api.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define TOKENS_MAX 64
#define TOKEN_ID_SIZE (USER_ID_MAX + 65)

enum { TOKEN_ADD, TOKEN_MODIFY, TOKEN_DELETE };

static void write_token(StrBuf *b, const Token *token, bool with_name)
{
        jsonw_object_begin(b);
        if (with_name)
                jsonw_add_string(b, "tokenid", token_id_get_name(token->record.id));
        jsonw_add_uint(b, "privsep", token->is_separated);
        jsonw_add_uint(b, "expire", (uint64_t) token->expire);
        jsonw_add_string(b, "comment", token->record.comment);
        jsonw_object_end(b);
}

void tokens_write(StrBuf *b, const UserConfig *u, const User *user, bool as_array)
{
        const Token *token;

        (as_array ? jsonw_array_begin : jsonw_object_begin)(b);
        for (size_t i = 0; (token = users_next_token(u, user, &i));) {
                if (!as_array)
                        jsonw_key(b, token_id_get_name(token->record.id));
                write_token(b, token, as_array);
        }
        (as_array ? jsonw_array_end : jsonw_object_end)(b);
}

static json_object *token_to_json(const Token *token)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        json_object *o = NULL;

        write_token(&b, token, false);
        return strbuf_error(&b) < 0 || json_parse(b.data, b.len, &o) < 0 ? NULL : o;
}

/*
 * Builds the token's id, and validates its name. With '@' or '!' in the name, the id could be that of another user's
 * token.
 */
static int make_id(const Request *r, char ret[TOKEN_ID_SIZE], struct storaged_error *err)
{
        const char *name = request_get(r, "tokenid");

        (void) snprintf(ret, TOKEN_ID_SIZE, "%s!%s", request_get(r, "userid"), name);
        if (!realm_id_is_valid(name))
                return error_set_param(err, -EINVAL, "tokenid",
                                       "invalid token name '%s': " MSG(LEAST_TWO_LETTER_FIRST,
                                                                       NAME_RULE ", at least two, with a letter first"),
                                       name);
        return 0;
}

static Token *find_token(const Request *r, const UserConfig *u, struct storaged_error *err)
{
        char id[TOKEN_ID_SIZE];

        return make_id(r, id, err) < 0 ? NULL : record_lookup(&u->tokens, "token", "tokenid", id, err);
}

static void list_tokens(Request *r)
{
        const UserConfig *u = request_get_users(r);
        const User *user = u ? request_find_record(r, &u->users, "user", "userid") : NULL;
        StrBuf b = STRBUF_INIT;

        if (!user)
                return;
        tokens_write(&b, u, user, true);
        request_reply_written(r, &b);
}

static void get_token(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const UserConfig *u = request_get_users(r);
        const Token *token = u ? find_token(r, u, &err) : NULL;

        if (token)
                request_reply_take(r, token_to_json(token));
        else if (u)
                request_fail(r, err.code, &err);
}

static void set_properties(const Request *r, Token *token)
{
        token->is_separated = params_get_bool(&r->params, "privsep", token->is_separated);
        token->expire = params_get_int(&r->params, "expire", token->expire);
        if (request_get(r, "delete")) {
                record_set_text(&token->record.comment, NULL);
                return;
        }
        request_copy_text(r, "comment", &token->record.comment);
}

static int make_secret(UsersChange *c, const Token *token, struct storaged_error *err)
{
        char secret[LOGIN_SECRET_SIZE];
        int n = job_login_new_token(c->job, token->record.id, secret, err);

        if (n >= 0)
                JSON_SET(c->result, J_STRING("full-tokenid", token->record.id), J_STRING("value", secret));
        explicit_bzero(secret, sizeof(secret));
        return n;
}

static size_t count_tokens(const UserConfig *u, const User *user)
{
        size_t n = 0;

        for (size_t i = 0; users_next_token(u, user, &i);)
                n++;
        return n;
}

static int add(UsersChange *c, struct storaged_error *err)
{
        const User *user = record_lookup(&c->users->users, "user", "userid", request_get(c->request, "userid"), err);
        char id[TOKEN_ID_SIZE];
        Token *token;

        if (!user || make_id(c->request, id, err) < 0)
                return err->code;
        if (records_find(&c->users->tokens, id))
                return error_set_param(err, -EEXIST, "tokenid", MSG(TOKEN_ALREADY_EXISTS, "token '%s' already exists"),
                                       id);
        /* Limit the number of tokens, because any user may add them and they all share one file of limited size. */
        if (count_tokens(c->users, user) >= TOKENS_MAX && str_eq(c->request->user, user->record.id) &&
            !str_eq(user->record.id, ROOT_USER))
                return error_set_param(err, -EINVAL, "tokenid",
                                       MSG(USER_ALREADY_HAS_TOKENS,
                                           "user '%s' already has %d tokens: delete one, or ask an administrator"),
                                       user->record.id, TOKENS_MAX);
        /* Drop any ACLs that were kept for an invalid line of user.cfg with this token's name. */
        users_remove_acls(c->users, NULL, id, NULL);
        token = records_ensure(&c->users->tokens, id, sizeof(*token));
        if (!token)
                return -ENOMEM;
        token->user = user;
        token->is_separated = true;
        c->result = json_empty_object();
        set_properties(c->request, token);
        JSON_SET(c->result, J_VALUE("info", json_checked(token_to_json(token))));
        return make_secret(c, token, err);
}

static int modify(UsersChange *c, struct storaged_error *err)
{
        Token *token = find_token(c->request, c->users, err);

        if (!token)
                return err->code;
        set_properties(c->request, token);
        c->result = token_to_json(token);
        if (!c->result)
                return -ENOMEM;
        return params_get_bool(&c->request->params, "regenerate", false) ? make_secret(c, token, err) : 0;
}

static int erase(UsersChange *c, struct storaged_error *err)
{
        const Token *token = find_token(c->request, c->users, err);
        int n;

        if (!token)
                return err->code;
        n = job_login_forget_token(c->job, token->record.id, err);
        users_remove_token(c->users, token->record.id);
        return n;
}

static int change_token(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        static const users_change_fn changes[] = { [TOKEN_ADD] = add, [TOKEN_MODIFY] = modify, [TOKEN_DELETE] = erase };

        return job_change_users(j, r, changes[r->route->op], ret, err);
}

/*
 * Keeps the calling token `own` from escaping its privilege separation or expiry date, either by changing itself or
 * through another token of its user.
 */
static int check_restrictions(const Request *r, const Token *own, struct storaged_error *err)
{
        bool is_new = r->route->op == TOKEN_ADD, is_regenerated = params_get_bool(&r->params, "regenerate", false);
        int64_t expire = params_get_int(&r->params, "expire", is_new ? 0 : own->expire);

        if (is_regenerated && str_eq(token_id_get_name(r->user), request_get(r, "tokenid")))
                is_regenerated = false;
        if (own->is_separated && (is_regenerated || !params_get_bool(&r->params, "privsep", true)))
                return error_set(err, -EACCES,
                                 "Permission check failed: " MSG(TOKEN_PRIVILEGE_SEPARATION,
                                                                 "a token with privilege separation can't get one of "
                                                                 "its user without; log in as the user"));
        const bool lasts_longer = expire == 0 || expire > own->expire;
        if (own->expire > 0 && (is_regenerated || lasts_longer))
                return error_set(err, -EACCES,
                                 "Permission check failed: " MSG(TOKEN_EXPIRES_CANNOT_GET_ONE_USER,
                                                                 "a token that expires can't get one of its user that "
                                                                 "lasts longer; log in as the user"));
        return 0;
}

/* Users may manage their own tokens. Anybody else needs User.Modify, even a token of that user. */
static int permit(const Request *r, struct storaged_error *err)
{
        const char *user = request_get(r, "userid");
        const bool sets_token = !str_eq(r->route->method, "GET") && r->route->op != TOKEN_DELETE;
        const Token *own;

        if (!str_eq(r->user, user))
                TRY(request_require_user(r, PRIV_USER_MODIFY, err));
        own = records_find(&access_get_users(r->core)->tokens, r->user);
        if (!own || !str_eq(own->user->record.id, user) || !sets_token)
                return 0;
        return check_restrictions(r, own, err);
}

#define PROPERTIES                                        \
        EXPIRE_PARAM,                                     \
                { .name = "comment",                      \
                  .flags = PARAM_EMPTY | PARAM_MULTILINE, \
                  .max_length = 512,                      \
                  .description = "A comment." },          \
                FLAG_PARAM("privsep",                     \
                           "Restrict the token to its own ACLs (default); 0: it has all privileges of its user.")

static const char *const deletable[] = { "comment", NULL };
static const ParamSpec add_params[] = { PROPERTIES, { 0 } };
static const ParamSpec modify_params[] = {
        PROPERTIES,
        FLAG_PARAM("regenerate", "Replace the secret, and return the new one."),
        { .name = "delete",
          .type = PARAM_ENUM,
          .flags = PARAM_LIST,
          .values = deletable,
          .description = "Properties to delete." },
        { 0 },
};

#define BASE "/access/users/{userid}/token"
#define OWN PERMIT_IF(permit, "own tokens, or User.Modify on /access/groups or on a group of the user")

const Route token_routes[] = {
        { "GET", BASE, .permission = OWN, .description = "API tokens of a user.", .handler = list_tokens },
        { "GET", BASE "/{tokenid}", .permission = OWN, .description = "One API token.", .handler = get_token },
        { "POST", BASE "/{tokenid}", add_params, .op = TOKEN_ADD, .permission = OWN,
          .description = "Adds an API token. Only this answer has its secret.", .job = USERS_JOB(change_token) },
        { "PUT", BASE "/{tokenid}", modify_params, .op = TOKEN_MODIFY, .permission = OWN,
          .description = "Changes an API token.", .job = USERS_JOB(change_token) },
        { "DELETE", BASE "/{tokenid}", .op = TOKEN_DELETE, .permission = OWN,
          .description = "Deletes an API token and its ACLs.", .job = USERS_JOB(change_token) },
        { 0 },
};
