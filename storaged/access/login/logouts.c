/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers the login tickets of users who have logged out, until those tickets expire. A ticket is identified by its
 * user and its issue time. A logout takes effect on this node at once, and is written to the cluster's file as soon as
 * there is quorum.
 */
#include <time.h>

#include "access/login/state.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define RETRY_USEC (10 * USEC_PER_SEC)
#define TICKETS_MAX 256 /* for each user, so that nobody can fill the file */

/* Both the file and Login.logouts have the form {USER: [ISSUE TIME]}. A damaged file counts as empty. */
static json_object *parse_logouts(const char *text)
{
        AUTO_JSON *logouts = json_tokener_parse(text);

        return json_object_is_type(logouts, json_type_object) ? TAKE(logouts) : json_empty_object();
}

static int parse_file(const char *text, size_t len, void **ret)
{
        (void) len;
        *ret = parse_logouts(text);
        return 0;
}

static void free_file(void *logouts)
{
        (void) json_object_put(logouts);
}

const ClusterFileType login_logouts_file = { "priv/storaged/logouts.json", "storaged-logouts", parse_file, free_file };

static size_t count(json_object *times)
{
        return json_object_is_type(times, json_type_array) ? json_object_array_length(times) : 0;
}

static bool has_ticket(json_object *logouts, const char *user, int64_t issued)
{
        json_object *times = json_get(logouts, user);

        for (size_t i = 0; i < count(times); i++)
                if (json_object_get_int64(json_object_array_get_idx(times, i)) == issued)
                        return true;
        return false;
}

/* Adds a ticket, unless no node would accept a ticket with that time anyway. */
static int add_ticket(json_object *logouts, const char *user, int64_t issued)
{
        const int64_t now = time(NULL);

        if (issued < now - SIGNED_LIFE_S - SIGNED_SKEW_S || issued > now + SIGNED_SKEW_S ||
            has_ticket(logouts, user, issued))
                return 0;
        if (!json_get(logouts, user))
                JSON_SET(logouts, J_VALUE(user, json_array()));
        return json_object_array_add(json_get(logouts, user), json_object_new_int64(issued)) < 0 ? -ENOMEM : 0;
}

static int add_all(json_object *to, json_object *from)
{
        json_object_object_foreach (from, user, times)
                for (size_t i = 0; i < count(times); i++)
                        TRY(add_ticket(to, user, json_object_get_int64(json_object_array_get_idx(times, i))));
        return 0;
}

static int merge(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        AUTO_JSON *stored = parse_logouts(text);
        AUTO_JSON *merged = json_empty_object();

        (void) len, (void) data, (void) err;
        TRY(add_all(merged, stored));
        TRY(add_all(merged, job_get_core(j)->login->logouts));
        strbuf_adds(to, json_text(merged));
        return strbuf_error(to);
}

static int store(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        if (!login_can_write(job_get_core(j)) || job_edit_file(j, &login_logouts_file, merge, NULL, err) < 0)
                return BACKGROUND_E_AGAIN;
        return 0;
}

static const BackgroundTask store_task = { "store", "logouts", .run = store, .retry_first_usec = RETRY_USEC,
                                           .retry_max_usec = RETRY_USEC };

bool login_is_logged_out(Core *c, const char *user, int64_t issued)
{
        return has_ticket(c->login->logouts, user, issued) ||
               has_ticket((json_object *) cluster_file_get(c, &login_logouts_file), user, issued);
}

int login_check_ticket(Core *c, const char *user, int64_t issued, struct storaged_error *err)
{
        TRY(login_check_session(c, user, issued, err));
        if (!cluster_file_get(c, &login_logouts_file))
                return login_fail_unread(&login_logouts_file, err);
        if (login_is_logged_out(c, user, issued))
                return error_set(err, -EKEYREJECTED, MSG(USER_HAS_LOGGED_OUT, "the user has logged out"));
        return 0;
}

int job_login_log_out(Job *j, const char *user, const int64_t *issued, size_t n)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO_JSON *current = json_empty_object();

        TRY(add_all(current, c->login->logouts));
        if (count(json_get(current, user)) + n > TICKETS_MAX) {
                job_login_end_sessions(j, user);
                return 0;
        }
        for (size_t i = 0; i < n; i++)
                TRY(add_ticket(current, user, issued[i]));
        json_putp(&c->login->logouts);
        c->login->logouts = TAKE(current);
        if (store(j, NULL, &ignored) != 0)
                background_task_schedule(c, &store_task, RETRY_USEC);
        return 0;
}
