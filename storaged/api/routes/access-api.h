/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the routes for the objects of user.cfg. */
#include "base/message.h"
#include "access/access.h"
#include "api/request.h"

typedef struct UsersChange {
        const Request *request;
        Job *job;
        UserConfig *users;   /* a private copy, under the lock */
        json_object *result; /* the answer; owned */
} UsersChange;

/* Changes the private copy of user.cfg. May return -ENOMEM without setting `err`. */
typedef int (*users_change_fn)(UsersChange *c, struct storaged_error *err);

/* Changes user.cfg with `fn`. *ret gets the change's result. */
int job_change_users(Job *j, const Request *r, users_change_fn fn, json_object **ret, struct storaged_error *err);
/* The job of a route whose function calls job_change_users(). */
#define USERS_JOB(run) { "change", "user.cfg", (run) }
/* Returns the content of user.cfg. If that is not known, fails the request and returns NULL. */
const UserConfig *request_get_users(Request *r);

/*
 * Finds the object that a parameter names; `kind` is "user", "group" and so on. Returns NULL with -ENOENT in `err` if
 * there is none.
 */
void *record_lookup(const Records *records, const char *kind, const char *param, const char *id,
                    struct storaged_error *err);
/*
 * Like record_lookup(), for a parameter of the request. If there is no such object, fails the request and returns NULL.
 */
const void *request_find_record(Request *r, const Records *records, const char *kind, const char *param);
/* Sets the text if the parameter was given. */
void request_copy_text(const Request *r, const char *param, char **field);
/* The words of a list parameter; none if it was not given. */
int request_get_words(const Request *r, const char *param, StrList *ret);
/* Adds a member whose value is the words, joined by commas. */
void jsonw_add_joined(StrBuf *b, const char *key, const StrList *words);
/* Adds a member whose value is an array of the words. */
void jsonw_add_words(StrBuf *b, const char *key, const StrList *words);

/*
 * Requires one of the privileges `any` on a group of the user in the parameter `userid`, or on all groups. Changing
 * root@pam also needs Permissions.Modify on /.
 */
int request_require_user(const Request *r, Privileges any, struct storaged_error *err);
/* token-api.c: adds the tokens of a user, as an array or as an object by name. */
void tokens_write(StrBuf *b, const UserConfig *u, const User *user, bool as_array);

#define NAME_RULE MSG(USE_LETTERS_DIGITS, "use letters, digits, '.', '-' and '_'")
#define COMMENT_PARAM \
        { .name = "comment", .flags = PARAM_EMPTY | PARAM_MULTILINE, .max_length = 2048, .description = "A comment." }
#define EXPIRE_PARAM             \
        { .name = "expire",      \
          .type = PARAM_INTEGER, \
          .max = INT64_MAX,      \
          .description = "When it expires, as Unix time from `date -d DATE +%s`; 0: never." }
#define WORDS_PARAM(name_, text_) { .name = (name_), .flags = PARAM_LIST | PARAM_EMPTY, .description = (text_) }
#define FLAG_PARAM(name_, text_) { .name = (name_), .type = PARAM_BOOLEAN, .description = (text_) }
