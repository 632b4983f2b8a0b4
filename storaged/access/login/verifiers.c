/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queues password checks for the storaged-login helper processes. Each realm has a few processes of its own, so a realm
 * whose server hangs delays no other realm.
 *
 * A free process takes the call from the address with the fewest recent unsuccessful attempts. If addresses are equal
 * in that, the user with the fewest comes first. So somebody who guesses passwords waits behind everybody else, and is
 * the first to be dropped from a full queue.
 */
#include "access/login/verifiers.h"

#include <arpa/inet.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "core/job/helper.h"

#define HASHING_MAX 2u /* processes that compute password hashes */
#define ASKING_MAX 8u  /* processes for each realm that asks a server */
#define WAITING_MAX (JOBS_MAX / 8)
#define SUSPECT_AFTER 8u /* an address with more failed attempts gets only one process */
#define TIMEOUT_S 15u
#define IDLE_USEC (10 * USEC_PER_SEC)
#define HALF_LIFE_USEC (60 * USEC_PER_SEC)
#define COUNTERS 1024u

typedef struct Turn {
        TAILQ_ENTRY(Turn) entry;
        const VerifierCall *call;
        unsigned *by_address, *by_user;
        uint64_t since_usec;
        JobCall *waiter; /* set while the call is waiting in the queue */
        bool is_running;
} Turn;

struct Verifiers {
        Helper helper;
        TAILQ_HEAD(, Turn) turns; /* the oldest first */
        /* Counts of attempts. They are indexed by a hash, so that callers can't make the tables grow. */
        unsigned by_address[COUNTERS], by_user[COUNTERS];
        uint64_t halved_usec;
};

int verifiers_new(Verifiers **ret, sd_event *event, const char *program)
{
        static const WorkerLimits limits = { .max_workers = 256, .max_abandoned = 32 };
        Verifiers *v = xcalloc(1, sizeof(*v));
        int r;

        TAILQ_INIT(&v->turns);
        r = helper_init(&v->helper, event, program, &limits, IDLE_USEC);
        if (r < 0)
                (void) verifiers_free(v);
        else
                *ret = v;
        return r;
}

Verifiers *verifiers_free(Verifiers *v)
{
        if (!v)
                return NULL;
        helper_deinit(&v->helper);
        free(v);
        return NULL;
}

/* --- queueing the calls, ordered by their callers' recent failed attempts */

static size_t counter_of(const void *data, size_t len)
{
        uint32_t hash = 2166136261u; /* FNV-1a */

        for (size_t i = 0; i < len; i++)
                hash = (hash ^ ((const uint8_t *) data)[i]) * 16777619u;
        return hash % COUNTERS;
}

static void count_attempt(Verifiers *v, Turn *t)
{
        const char *address = t->call->address ?: "", *user = t->call->user ?: "";
        uint64_t halvings = (t->since_usec - v->halved_usec) / HALF_LIFE_USEC;
        struct in6_addr ip;

        for (size_t i = 0; halvings > 0 && i < COUNTERS; i++) {
                v->by_address[i] = halvings < 32 ? v->by_address[i] >> halvings : 0;
                v->by_user[i] = halvings < 32 ? v->by_user[i] >> halvings : 0;
        }
        v->halved_usec += halvings * HALF_LIFE_USEC;
        /* Count IPv6 attempts per /64, because a host can choose any address within its /64. */
        if (inet_pton(AF_INET6, address, &ip) == 1 && !IN6_IS_ADDR_V4MAPPED(&ip))
                t->by_address = &v->by_address[counter_of(&ip, 8)];
        else
                t->by_address = &v->by_address[counter_of(address, strlen(address))];
        t->by_user = &v->by_user[counter_of(user, strlen(user))];
        (*t->by_address)++;
        (*t->by_user)++;
}

/* The call's priority in the queue. A lower rank comes first. */
static uint64_t rank(const Turn *t)
{
        return (uint64_t) *t->by_address << 32 | *t->by_user;
}

/*
 * Returns the limit on busy processes below which this call may start. Callers that are suspected of guessing passwords
 * get at most one processor, and leave a process free for everybody else.
 */
static unsigned running_max(const Turn *t)
{
        if (!t->call->is_hash)
                return ASKING_MAX;
        return *t->by_address > SUSPECT_AFTER ? 1 : HASHING_MAX;
}

static void turn_away(Turn *t)
{
        job_call_fail(TAKE(t->waiter), -EAGAIN,
                      MSG(TOO_MANY_LOGINS_WAITING_REALM, "too many logins are waiting for realm '%s': try again later"),
                      t->call->realm);
}

/* Starts the next waiting call, or drops one from a full queue. Called whenever a call has arrived or ended. */
static void advance(Verifiers *v, const VerifierCall *changed)
{
        unsigned n_running = 0, n_waiting = 0;
        Turn *t, *first = NULL, *last = NULL;
        uint64_t now = now_usec();

        TAILQ_FOREACH (t, &v->turns, entry) {
                bool is_same_realm = str_eq(t->call->realm, changed->realm);

                n_running += t->is_running && is_same_realm;
                if (t->waiter && now - t->since_usec > 2 * TIMEOUT_S * USEC_PER_SEC)
                        turn_away(t);
                if (!t->waiter)
                        continue;
                n_waiting++;
                if (is_same_realm && (!first || rank(t) < rank(first)))
                        first = t;
                if (!last || rank(t) >= rank(last))
                        last = t;
        }
        if (first && n_running < running_max(first)) {
                first->is_running = true;
                job_call_done(TAKE(first->waiter), NULL, NULL);
        } else if (n_waiting > WAITING_MAX) {
                turn_away(last);
        }
}

static enum job_stop stop_waiting(void *data, bool is_end)
{
        (void) is_end;
        ((Turn *) data)->waiter = NULL;
        return JOB_STOP_OVER;
}

/* --- running one call in a storaged-login process */

static int run(Job *j, Verifiers *v, const VerifierCall *call, json_object **ret, struct storaged_error *err)
{
        char step[160];
        const HelperCall request = { .label = call->realm,
                                     .step = step,
                                     .op = call->op,
                                     .args = call->args,
                                     .timeout_usec = (call->timeout_s ?: TIMEOUT_S) * USEC_PER_SEC,
                                     /*
                                      * Reuse a process only for hashing, because PAM modules and libldap keep state
                                      * between calls.
                                      */
                                     .needs_new_process = !call->is_hash,
                                     .is_essential = call->is_hash,
                                     .is_stoppable = true };

        (void) snprintf(step, sizeof(step), "asking realm '%s'", call->realm);
        return job_helper_call(j, &v->helper, &request, ret, err);
}

int job_verify(Job *j, Verifiers *v, const VerifierCall *call, json_object **ret, struct storaged_error *err)
{
        JobCall *waiter = job_call_new(j, err, "waiting for realm '%s'", call->realm);
        Turn turn = { .call = call, .since_usec = now_usec(), .waiter = waiter };
        int r;

        if (!waiter)
                return err->code;
        count_attempt(v, &turn);
        TAILQ_INSERT_TAIL(&v->turns, &turn, entry);
        advance(v, call);
        r = job_call_wait(waiter, stop_waiting, &turn, NULL, err);
        if (r >= 0 && job_get_core(j)->is_stopping)
                r = error_set(err, -ECANCELED, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        if (r >= 0)
                r = run(j, v, call, ret, err);
        if (r >= 0) {
                *turn.by_address -= *turn.by_address > 0;
                *turn.by_user -= *turn.by_user > 0;
        }
        TAILQ_REMOVE(&v->turns, &turn, entry);
        advance(v, call);
        return r;
}
