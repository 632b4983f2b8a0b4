/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends the sessions of a user who was deleted or disabled, or has a new password. The user's login tickets must
 * not be valid for a new user of the same name, or for somebody who had stolen the old password.
 *
 * We can't keep this state in user.cfg, because Proxmox VE would drop a field that it doesn't know. We must also notice
 * changes that Proxmox VE or an editor makes.
 *
 * So a separate session file records the last known state of each user who has a ticket. Each node compares that file
 * with user.cfg and shadow.cfg. A change that a node notices takes effect on that node at once, and is written to the
 * session file as soon as possible.
 */
#include <time.h>

#include "access/access.h"
#include "access/login/session-table.h"
#include "access/login/state.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"

#define RETRY_USEC (10 * USEC_PER_SEC)

/*
 * A change of a user's sessions that this node has noticed, but not yet written to the session file. `base` is the
 * user's `since` that we have read from the file, and `writing` is the value that we are writing. If the file has any
 * other value, another node has stored the same change, and its version counts.
 */
typedef struct Unstored {
        Sessions sessions;
        int64_t base, writing;
} Unstored;

static void free_table(void *table)
{
        session_table_deinit(table);
        free(table);
}

static int parse_table(const char *text, size_t len, void **ret)
{
        Records *table = xcalloc(1, sizeof(*table));
        int r = session_table_parse(text, table);

        (void) len;
        if (r >= 0)
                *ret = table;
        else if (table)
                free_table(table);
        return r;
}

const ClusterFileType login_sessions_file = { "priv/storaged/sessions", "storaged-sessions", parse_table, free_table };

static int64_t get_stored_since(const Records *table, const char *user)
{
        const Sessions *s = records_find(table, user);

        return s ? s->since : 0;
}

static bool is_current(const Unstored *u, const Records *table)
{
        int64_t since = get_stored_since(table, u->sessions.record.id);

        return since == u->base || since == u->writing;
}

static const Sessions *find(const Core *c, const Records *table, const char *user)
{
        const Unstored *u = records_find(&c->login->unstored, user);

        return u && is_current(u, table) ? &u->sessions : records_find(table, user);
}

/* --- writing this node's pending changes to the session file */

static int merge(Records *unstored, Records *table)
{
        for (size_t i = 0; i < unstored->n; i++) {
                Unstored *u = unstored->items[i];
                Sessions *s;

                if (!is_current(u, table))
                        continue;
                s = records_ensure(table, u->sessions.record.id, sizeof(*s));
                if (!s)
                        return -ENOMEM;
                u->base = s->since;
                u->writing = u->sessions.since;
                sessions_copy(s, &u->sessions);
        }
        return 0;
}

/* Drops the changes that are now stored, and keeps those that were noticed while the file was being written. */
static void forget_stored(Records *unstored, const Records *table)
{
        size_t n = 0;

        for (size_t i = 0; i < unstored->n; i++) {
                Unstored *u = unstored->items[i];
                const Sessions *s = records_find(table, u->sessions.record.id);

                if (!is_current(u, table) || (s && sessions_are_equal(s, &u->sessions)))
                        free(u);
                else
                        unstored->items[n++] = u;
        }
        unstored->n = n;
}

/* Merges this node's changes into the file. The caller holds the file's lock. */
static int store_locked(Job *j, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(session_table_deinit) Records table = { 0 };
        AUTO(strbuf_deinit) StrBuf next = STRBUF_INIT;
        Records *unstored = &job_get_core(j)->login->unstored;
        AUTO(freep) char *text = NULL;

        TRY(job_read_file(j, &login_sessions_file, &text, NULL, err));
        if (session_table_parse(text, &table) < 0 || merge(unstored, &table) < 0 ||
            session_table_format(&table, time(NULL), &next) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!str_eq(text, next.data))
                TRY(job_write_file(j, &login_sessions_file, lock, next.data, err));
        (void) cluster_file_refresh(job_get_core(j), &login_sessions_file); /* another node may have written */
        forget_stored(unstored, &table);
        return 0;
}

static int store(Job *j, struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r = job_lock(j, login_sessions_file.lock, false, LOGIN_LOCK_WAIT_USEC, &lock, err);

        if (r >= 0)
                r = store_locked(j, lock, err);
        (void) cluster_lock_release(lock);
        if (r < 0 && r != -ECANCELED)
                log_warning("can't store which tickets are valid: %s", err->text);
        return r;
}

void job_login_store_sessions(Job *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);

        if (c->login->unstored.n > 0 && login_can_write(c))
                (void) store(j, &err); /* the background task tries again */
}

static int store_all(Job *j, void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        job_login_store_sessions(j);
        return job_get_core(j)->login->unstored.n > 0 ? BACKGROUND_E_AGAIN : 0;
}

static const BackgroundTask sessions_background_task = { "store", "sessions", .run = store_all,
                                                         .retry_first_usec = RETRY_USEC, .retry_max_usec = RETRY_USEC };

/* --- detecting the changes of users that end their sessions */

static int note(Core *c, const Records *table, const char *user, const Sessions *s)
{
        Unstored *u = records_ensure(&c->login->unstored, user, sizeof(*u));

        if (!u)
                return -ENOMEM;
        if (!is_current(u, table))
                u->base = u->writing = get_stored_since(table, user);
        sessions_copy(&u->sessions, s);
        background_task_schedule(c, &sessions_background_task, 0);
        return 0;
}

static const char *make_mark(Slice hash, char digest[static DIGEST_SHA1_HEX])
{
        if (hash.len == 0)
                return SESSION_NO_PASSWORD;
        digest_sha1_hex(hash.data, hash.len, digest);
        digest[SESSION_DIGEST_SIZE - 1] = '\0';
        return digest;
}

static bool is_open(const UserConfig *users, const char *user)
{
        const User *found = records_find(&users->users, user);

        return found && found->is_enabled;
}

/*
 * Compares a user's current state with the user's line in the session table, and records any change. A user without a
 * line gets one. Pass NULL for `users` or `shadow` if that file may be out of date.
 */
static int see(Core *c, const Records *table, const char *user, const UserConfig *users, const SecretIndex *shadow)
{
        const Sessions *known = find(c, table, user);
        Sessions s = known ? *known : (Sessions) { .password = SESSION_NO_PASSWORD, .next = SESSION_NO_PASSWORD };
        char digest[DIGEST_SHA1_HEX];
        bool is_changed = !known;

        if (shadow)
                is_changed |= sessions_see_password(&s, make_mark(login_find_hash(shadow, user), digest), time(NULL));
        s.is_open |= !known;
        if (users)
                is_changed |= sessions_see_user(&s, is_open(users, user), time(NULL));
        return is_changed ? note(c, table, user, &s) : 0;
}

static void see_all(Core *c, const UserConfig *before, const UserConfig *users, const SecretIndex *shadow)
{
        const Records *table = c->login ? cluster_file_refresh(c, &login_sessions_file) : NULL;
        int r = 0;

        if (!table)
                return;
        for (size_t i = 0; r >= 0 && i < table->n; i++)
                r = see(c, table, ((const Record *) table->items[i])->id, users, shadow);
        for (size_t i = 0; r >= 0 && i < c->login->unstored.n; i++)
                if (is_current(c->login->unstored.items[i], table))
                        r = see(c, table, ((const Record *) c->login->unstored.items[i])->id, users, shadow);
        /*
         * Also check the users who were just deleted or disabled. Such a user may have a login ticket but no line in
         * the session table, if release 0.2.0 has issued the ticket.
         */
        for (size_t i = 0; r >= 0 && before && i < before->users.n; i++) {
                const User *user = before->users.items[i];

                if (user->is_enabled && !is_open(users, user->record.id))
                        r = see(c, table, user->record.id, users, NULL);
        }
        if (r < 0)
                log_error("out of memory: the tickets of deleted users may stay valid");
}

void login_on_users(Core *c, const void *before, const void *users)
{
        see_all(c, before, users, NULL);
}

void login_on_shadow(Core *c, const void *before, const void *shadow)
{
        (void) before;
        see_all(c, NULL, NULL, shadow);
}

int login_get_valid_since(Core *c, const char *user, int64_t *ret, struct storaged_error *err)
{
        const UserConfig *users = access_get_users(c);
        const SecretIndex *shadow = str_ends_with(user, "@pve") ? cluster_file_get(c, &login_shadow_file) : NULL;
        const Records *table = cluster_file_get(c, &login_sessions_file);

        if (!table)
                return login_fail_unread(&login_sessions_file, err);
        if (see(c, table, user, users, shadow) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret = find(c, table, user)->since;
        return 0;
}

int login_check_session(Core *c, const char *user, int64_t issued, struct storaged_error *err)
{
        int64_t since = 0;

        TRY(login_get_valid_since(c, user, &since, err));
        if (issued < since)
                return error_set(err, -EKEYREJECTED,
                                 MSG(USER_DISABLED_DELETED_GOT_NEW,
                                     "the user was disabled or deleted, or has got a new password, since this login"));
        return 0;
}

void job_login_end_sessions(Job *j, const char *user)
{
        Core *c = job_get_core(j);
        const Records *table = cluster_file_refresh(c, &login_sessions_file);
        Sessions s;

        if (!table || see(c, table, user, NULL, NULL) < 0)
                return;
        s = *find(c, table, user);
        sessions_end(&s, time(NULL));
        if (note(c, table, user, &s) >= 0)
                job_login_store_sessions(j);
}
