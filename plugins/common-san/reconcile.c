/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kernel or iscsid restores a session that exists. We make those that are missing, and find out why one is down. */
#include "common-san/reconcile.h"

#include <poll.h>

#include "base/clock.h"
#include "base/try.h"
#include "common-san/dirs.h"
#include "common-san/discovery.h"
#include "common-san/luns.h"
#include "common-san/routes.h"

#define ACTIVATE_USEC (25 * USEC_PER_SEC)
#define GRACE_USEC (2 * USEC_PER_SEC) /* for the other portals, once the first is up */
#define POLL_MS 50

enum { TENDED_WITHOUT_DISCOVERY = 1 };

/* --- in the background */

static int log_in(const Target *t, const Offer *here, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        AUTO(closep) int lock = attempt_lock_portal(t, &here->portal, err);
        int r = lock < 0 ? lock : target_list_sessions(t, &sessions, err);
        const Session *s = sessions_find(&sessions, here->portal.text);

        if (s && t->transport->update)
                t->transport->update(t, s, here);
        if (r < 0 || (s && s->is_live))
                return r;
        if (!s && target_is_left_to_pve(t)) {
                r = t->transport->try_login(t, here, err);
                if (r < 0)
                        return r;
                return error_set(err, -EINPROGRESS, "Proxmox VE has not connected it yet");
        }
        if (t->host->root[0])
                return error_set(err, -EOPNOTSUPP, "a storaged with --root makes no sessions");
        if (s) {
                r = t->transport->try_login(t, here, err);
                if (r < 0 || !s->is_ours || !t->transport->is_outdated || !t->transport->is_outdated(t, s))
                        return r;
                r = luns_check_replaceable(t, s, err) ?: t->transport->logout(t, s, err);
        }
        if (r != 0)
                return r;
        return t->transport->login(t, here, err);
}

static int tend_portal(const Target *t, const Portal *p, STORAGED_ERR)
{
        AUTO(offers_deinit) Offers offers = { 0 };
        Offer here = { 0 };

        if (p->is_name)
                TRY(portal_resolve(p, &here.portal, err));
        else
                TRY(discovery_ask(t, p, &offers, &here, err));
        routes_remember(t, p, p->is_name ? &(Offers) { &here, 1 } : &offers);
        if (p->is_name)
                return 0;
        TRY(log_in(t, &here, err));
        return offers.n == 0 ? TENDED_WITHOUT_DISCOVERY : 0;
}

/* --- in the worker */

static int fail(const Target *t, const Routes *routes, STORAGED_ERR)
{
        char text[STORAGED_ERROR_TEXT];
        int code = routes_explain(routes, text, sizeof(text));

        return error_set(err, code ?: -EHOSTUNREACH, "storage '%s': %s", t->storage, text);
}

/* Tries each portal that is down once. Returns the number of those whose result is missing. */
static int try_once(const Target *t, const Routes *routes, uint64_t since_usec, STORAGED_ERR)
{
        int n = 0;

        VEC_EACH (route, routes) {
                bool is_untried = route->state == ROUTE_DOWN && route->last.end_usec < since_usec;

                if (is_untried)
                        TRY(attempt_begin(t, &route->portal, tend_portal, err));
                n += is_untried || route->last.is_running || (route->state == ROUTE_DOWN && route->last.code >= 0);
        }
        return n;
}

/* A new storage is activated before it is in storage.cfg, and only then will Proxmox VE connect it. */
static bool awaits_pve(const Routes *routes)
{
        VEC_EACH (route, routes)
                if (route->last.code == -EINPROGRESS)
                        return true;
        return false;
}

int reconcile_activate(void *self, STORAGED_ERR)
{
        uint64_t begin = now_usec(), end = begin + ACTIVATE_USEC;
        Target *t = self;
        char initiator[TARGET_NAME_MAX];
        int r = t->transport->get_initiator(t->host, initiator, err);

        for (bool is_first = true; r >= 0; is_first = false) {
                AUTO(routes_deinit) Routes routes = { 0 };
                uint64_t now = now_usec();
                bool is_up;

                r = routes_read(t, &routes, err) ?: try_once(t, &routes, begin, err);
                is_up = routes_count(&routes, ROUTE_UP) > 0;
                if (is_up && end > now + GRACE_USEC)
                        end = is_first ? now : now + GRACE_USEC;
                if (r == 0 || (r > 0 && now >= end))
                        return is_up || awaits_pve(&routes) ? 0 : fail(t, &routes, err);
                (void) poll(NULL, 0, POLL_MS);
        }
        return r;
}

/* The other portals were never learnt, so the guests would stop when this one's controller reboots. */
static void explain_single_path(const Target *t, const Routes *routes, struct storaged_status *ret)
{
        const Route *only = &routes->items[routes->n - 1];
        bool is_single = routes->n == 1 || (routes->n == 2 && routes->items[0].portal.is_name);

        if (is_single && only->last.code == TENDED_WITHOUT_DISCOVERY && !target_get(t, "portals") && !t->lun_owner)
                (void) snprintf(ret->reason, sizeof(ret->reason),
                                "discovery at %.100s does not list the target, so no other path is known: allow it, or "
                                "set 'portals'",
                                only->portal.text);
}

int reconcile_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        AUTO(routes_deinit) Routes routes = { 0 };
        Target *t = self;
        char initiator[TARGET_NAME_MAX];

        TRY(t->transport->get_initiator(t->host, initiator, err) ?: routes_read(t, &routes, err));
        VEC_EACH (route, &routes)
                if (route_is_due(route, now_usec()) && attempt_begin(t, &route->portal, tend_portal, err) < 0)
                        t->host->log(t->host->handle, STORAGED_LOG_WARNING, "%s", err->text);
        if (routes_count(&routes, ROUTE_UP) == 0)
                return fail(t, &routes, err);
        ret->is_active = true;
        (void) routes_explain(&routes, ret->reason, sizeof(ret->reason));
        explain_single_path(t, &routes, ret);
        luns_keep_links(t);
        return 0;
}

int reconcile_deactivate(void *self, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Target *t = self;
        int r;

        attempt_wait_all(t);
        r = target_list_sessions(t, &sessions, err);
        for (size_t i = sessions.n; i-- > 0;)
                if (!sessions.items[i].is_ours)
                        VEC_REMOVE(&sessions, i);
        r = r ?: luns_check_unused(t, &sessions, err);
        if (r < 0)
                return r;
        VEC_EACH (s, &sessions)
                if (t->transport->logout(t, s, &why) < 0)
                        r = error_set(err, -EBUSY, "storage '%s': can't log out of portal %s: %s", t->storage,
                                      s->portal.text, why.text);
        if (r < 0)
                return r;
        if (t->transport->forget)
                t->transport->forget(t);
        dirs_remove(t->link_dir);
        dirs_remove(t->run_dir);
        dirs_remove(t->state_dir);
        return 0;
}
