/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates missing sessions, and finds out why a session is down. The kernel or iscsid restores existing sessions. */
#include "common-san/reconcile.h"

#include <poll.h>

#include "base/clock.h"
#include "base/try.h"
#include "common-san/dirs.h"
#include "common-san/discovery.h"
#include "common-san/luns.h"
#include "common-san/routes.h"

#define ACTIVATE_USEC (25 * USEC_PER_SEC)
#define GRACE_USEC (2 * USEC_PER_SEC) /* how long to wait for the other portals once the first is up */
#define POLL_MS 50

enum { PORTAL_E_NO_DISCOVERY = 1 };

/* --- logging in at one portal, in a background process */

static int log_in(const Target *t, const Offer *here, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        AUTO(closep) int lock = attempt_lock_portal(t, &here->portal, err);
        const Session *s;
        int r;

        if (lock < 0)
                return lock;
        r = target_list_sessions(t, &sessions, err);
        s = sessions_find(&sessions, here->portal.text);

        if (s && t->transport->update)
                t->transport->update(t, s, here);
        if (r < 0 || (s && s->is_live))
                return r;
        if (!s && target_is_left_to_pve(t)) {
                TRY(t->transport->try_login(t, here, err));
                return error_set(err, -EINPROGRESS, MSG(PVE_NOT_CONNECTED_YET, "Proxmox VE has not connected it yet"));
        }
        if (t->host->root[0])
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGED_ROOT_MAKES_NO_SESSIONS, "a storaged with --root makes no sessions"));
        if (s) {
                r = TRY(t->transport->try_login(t, here, err));
                if (!s->is_ours || !t->transport->is_outdated || !t->transport->is_outdated(t, s))
                        return r;
                TRY(luns_check_replaceable(t, s, err));
                TRY(t->transport->logout(t, s, err));
        }
        return t->transport->login(t, here, err);
}

static int reconcile_portal(const Target *t, const Portal *p, STORAGED_ERR)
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
        return offers.n == 0 ? PORTAL_E_NO_DISCOVERY : 0;
}

/* --- starting the background logins from the worker, and reporting their results */

static int fail(const Target *t, const Routes *routes, STORAGED_ERR)
{
        char text[STORAGED_ERROR_TEXT];
        int code = routes_explain(routes, text, sizeof(text));

        return error_set(err, code ?: -EHOSTUNREACH, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                         t->storage, text);
}

/*
 * Starts one background login at each portal that is down. Returns the number of portals whose login has no result yet.
 */
static int try_once(const Target *t, const Routes *routes, uint64_t since_usec, STORAGED_ERR)
{
        int n = 0;

        VEC_EACH (route, routes) {
                bool is_untried = route->state == ROUTE_DOWN && route->last.end_usec < since_usec;

                if (is_untried)
                        TRY(attempt_begin(t, &route->portal, reconcile_portal, err));
                n += is_untried || route->last.is_running || (route->state == ROUTE_DOWN && route->last.code >= 0);
        }
        return n;
}

/*
 * Returns true if a portal waits for Proxmox VE to connect it. A new storage is activated before it is in storage.cfg,
 * and Proxmox VE connects it only afterwards.
 */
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

                r = routes_read(t, &routes, err);
                if (r == 0)
                        r = try_once(t, &routes, begin, err);
                is_up = routes_count(&routes, ROUTE_UP) > 0;
                if (is_up && end > now + GRACE_USEC)
                        end = is_first ? now : now + GRACE_USEC;
                if (r == 0 || (r > 0 && now >= end))
                        return is_up || awaits_pve(&routes) ? 0 : fail(t, &routes, err);
                (void) poll(NULL, 0, POLL_MS);
        }
        return r;
}

/* Warns if discovery has revealed no other portal. The guests would stop when the only portal's controller reboots. */
static void explain_single_path(const Target *t, const Routes *routes, struct storaged_status *ret)
{
        const Route *only = &routes->items[routes->n - 1];
        bool is_single = routes->n == 1 || (routes->n == 2 && routes->items[0].portal.is_name);
        bool relies_on_discovery = !target_get(t, "portals") && !t->lun_owner;

        if (is_single && only->last.code == PORTAL_E_NO_DISCOVERY && relies_on_discovery)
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

        TRY(t->transport->get_initiator(t->host, initiator, err));
        TRY(routes_read(t, &routes, err));
        VEC_EACH (route, &routes)
                if (route_is_due(route, now_usec()) && attempt_begin(t, &route->portal, reconcile_portal, err) < 0)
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
        int r = 0;

        attempt_wait_all(t);
        TRY(target_list_sessions(t, &sessions, err));
        for (size_t i = sessions.n; i-- > 0;)
                if (!sessions.items[i].is_ours)
                        VEC_REMOVE(&sessions, i);
        TRY(luns_check_unused(t, &sessions, err));
        VEC_EACH (s, &sessions)
                if (t->transport->logout(t, s, &why) < 0)
                        r = error_set(err, -EBUSY,
                                      "storage '%s': " MSG(CANNOT_LOG_OUT_OF_PORTAL, "can't log out of portal %s: %s"),
                                      t->storage, s->portal.text, why.text);
        if (r < 0)
                return r;
        if (t->transport->forget)
                t->transport->forget(t);
        dirs_remove(t->link_dir);
        dirs_remove(t->run_dir);
        dirs_remove(t->state_dir);
        return 0;
}
