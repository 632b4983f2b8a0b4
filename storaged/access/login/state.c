/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the state of the login code, and the key that signs login tickets.
 *
 * The first login creates the key. The first node that finds the key a day old replaces it. Without quorum the key
 * can't be written, so the old key stays in use. If there is none, this process uses a key of its own.
 */
#include "access/login/state.h"

#include "access/login/crypto.h"
#include "access/login/session-table.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define ROTATION_CHECK_USEC (900 * USEC_PER_SEC)

static int parse_keys(const char *text, size_t len, void **ret)
{
        KeyRing *ring = xcalloc(1, sizeof(*ring));

        (void) len;
        keyring_parse(ring, text);
        *ret = ring;
        return 0;
}

const ClusterFileType login_keys_file = { "priv/storaged/ticket.keys", "storaged-ticket-keys", parse_keys, free };

KeyRing login_get_keys(Core *c)
{
        const KeyRing *stored = cluster_file_get(c, &login_keys_file);
        KeyRing ring = stored ? *stored : (KeyRing) { 0 };

        ring.local = c->login->local_key;
        return ring;
}

/* Replaces the key if it is due. The caller holds the lock of the key file. */
static int rotate_locked(Job *j, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf next = STRBUF_INIT;
        AUTO(freep) char *text = NULL;
        KeyRing ring = { 0 };

        TRY(job_read_file(j, &login_keys_file, &text, NULL, err));
        keyring_parse(&ring, text ?: "");
        if (!keyring_is_due(&ring, time(NULL)))
                return 0;
        TRY(keyring_rotate(&ring, time(NULL), &next));
        return job_write_file(j, &login_keys_file, lock, next.data, err);
}

static int rotate(Job *j, struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r = job_lock(j, login_keys_file.lock, false, LOGIN_LOCK_WAIT_USEC, &lock, err);

        if (r >= 0)
                r = rotate_locked(j, lock, err);
        (void) cluster_lock_release(lock);
        cluster_files_expire(job_get_core(j)); /* reread the key file, as another node may have replaced the key */
        if (r < 0 && r != -ECANCELED)
                log_warning("can't store a new key for tickets: %s", err->text[0] ? err->text : strerror(-r));
        return r;
}

bool login_can_write(const Core *c)
{
        return c->locks && membership_is_quorate(c->members);
}

static bool is_rotation_due(Core *c)
{
        KeyRing ring = login_get_keys(c);

        return ring.current.secret[0] && keyring_is_due(&ring, time(NULL)) && login_can_write(c);
}

static int rotate_if_due(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return is_rotation_due(job_get_core(j)) ? rotate(j, err) : 0;
}

const BackgroundTask login_key_background_task = {
        .name = "rotate",
        .id = "ticket.keys",
        .wake_on = WAKE_ON_START,
        .delay_usec = ROTATION_CHECK_USEC,
        .period_usec = ROTATION_CHECK_USEC,
        .run = rotate_if_due,
};

void job_login_prepare_key(Job *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);

        if (!login_get_keys(c).current.secret[0] && login_can_write(c))
                (void) rotate(j, &err);
        if (is_rotation_due(c) && !background_task_is_running(c, &login_key_background_task))
                background_task_begin(c, &login_key_background_task);
}

int login_open(Core *c, const char *worker_path)
{
        const char *slash = strrchr(worker_path, '/');
        AUTO(freep) char *program = NULL;
        Login *l = c->login = xcalloc(1, sizeof(*l));

        if (!l)
                return -ENOMEM;
        l->attempts = json_empty_object();
        l->logouts = json_empty_object();
        TRY(crypto_make_hex(l->local_key.secret, sizeof(l->local_key.secret)));
        program = xasprintf("%.*sstoraged-login", slash ? (int) (slash + 1 - worker_path) : 0, worker_path);
        return verifiers_new(&l->verifiers, c->event, program);
}

void login_close(Core *c)
{
        if (!c->login)
                return;
        session_table_deinit(&c->login->unstored);
        (void) verifiers_free(c->login->verifiers);
        json_putp(&c->login->attempts);
        json_putp(&c->login->logouts);
        free(TAKE(c->login));
}

int job_login_resolve_path(Job *j, const char *path, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();
        /* Calls are queued by realm. Pass "file system", which is no realm's name, to get a separate queue. */
        const VerifierCall call = { "path-resolve", args, "file system" };

        JSON_SET(args, J_STRING("path", path));
        return job_verify(j, job_get_core(j)->login->verifiers, &call, ret, err);
}

void login_log_failure(int code, const char *address, const char *user, const char *reason)
{
        bool is_rejected = code == -EKEYREJECTED || code == -EKEYEXPIRED || code == -ENOKEY || code == -EALREADY;
        char name[128], why[512];

        /*
         * Sanitize the user name for the log. An unauthenticated caller chooses it, and must not be able to forge
         * further fields or lines.
         */
        (void) str_show(user, strlen(user), name, sizeof(name));
        for (char *p = name; (p = strpbrk(p, " =")); p++)
                *p = '?';
        log_error("authentication %s; rhost=%s user=%s msg=%s", is_rejected ? "failure" : "unavailable", address ?: "",
                  name, str_show(reason, strlen(reason), why, sizeof(why)));
}

int login_fail_unread(const ClusterFileType *type, struct storaged_error *err)
{
        return error_set(
                err, -EAGAIN,
                MSG(DAMAGED_CANNOT_READ_YET, "%s is damaged or could not be read yet: see the log of storaged"),
                type->name);
}
