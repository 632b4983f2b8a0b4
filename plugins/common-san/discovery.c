/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/discovery.h"

#include "base/alloc.h"
#include "base/try.h"
#include "common-san/routes.h"
#include "common/work.h"

/*
 * The time limit for testing the login. It must stay below the 8 s that the daemon waits for the operation `identify`.
 */
#define TRIAL_MS 6500

/*
 * Returns false for an announced address that means something else on this node, such as a loopback address. Some
 * targets announce all their addresses.
 */
static bool is_usable(const Portal *announced, const Portal *asked)
{
        const char *host = announced->host;

        if (str_skip(host, "127.") || str_eq(host, "::1"))
                return str_skip(asked->host, "127.") || str_eq(asked->host, "::1");
        return !str_skip(host, "fe80:") && !str_eq(host, "0.0.0.0") && !str_eq(host, "::");
}

int discovery_ask(const Target *t, const Portal *p, Offers *ret, Offer *ret_here, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(offers_deinit) Offers all = { 0 };
        Offer here = { .portal = *p, .group = 1 };

        if (t->transport->discover(t, p, &all, &why) == -EHOSTUNREACH)
                return error_set(err, why.code, "%s", why.text);
        (void) snprintf(here.target, sizeof(here.target), "%s", t->name);
        VEC_EACH (o, &all) {
                if (t->transport->compare_names(o->target, t->name) != 0 || !is_usable(&o->portal, p))
                        continue;
                if (str_eq(o->portal.text, p->text))
                        here = *o;
                VEC_APPEND(ret, *o);
        }
        *ret_here = here;
        return 0;
}

/* --- listing the targets that a portal offers */

static int compare_offers(const void *a, const void *b)
{
        const Offer *x = a, *y = b;
        int order = strcmp(x->target, y->target);

        return order != 0 ? order : strverscmp(x->portal.text, y->portal.text);
}

static int give_rows(const Target *t, Offers *offers, storaged_scan_fn fn, void *userdata)
{
        const char *portals_key = t->transport->portals_key ? t->transport->portals_key : "portal";
        int r = 0;

        qsort(offers->items, offers->n, sizeof(Offer), compare_offers);
        for (size_t i = 0; r == 0 && i < offers->n;) {
                AUTO(strbuf_deinit) StrBuf portals = STRBUF_INIT;
                const char *target = offers->items[i].target;

                for (; i < offers->n && str_eq(offers->items[i].target, target); i++)
                        strbuf_addf(&portals, "%s%s", portals.len ? "," : "", offers->items[i].portal.text);
                TRY(strbuf_error(&portals));
                r = TRY(fn(
                        userdata,
                        (struct storaged_pair[]) { { target_get_name_key(t), target }, { portals_key, portals.data } },
                        2));
        }
        return r;
}

int discovery_scan(const Target *t, storaged_scan_fn fn, void *userdata, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(offers_deinit) Offers offers = { 0 };
        char initiator[TARGET_NAME_MAX];
        Portal given, address;
        int r;

        TRY(t->transport->get_initiator(t->host, initiator, err));
        if (portal_parse(target_get(t, "portal") ?: "", t->transport->port, &given) < 0)
                return error_set_param(err, -EINVAL, "portal", MSG(SCAN_NEEDS_ONE_PORTAL, "the scan needs one portal"));
        r = portal_resolve(&given, &address, &why) ?: t->transport->discover(t, &address, &offers, &why);
        if (r < 0)
                return error_set_param(err, r, why.param[0] ? why.param : "portal", MSG(ON_PORTAL, "portal %s: %s"),
                                       given.text, why.text);
        if (offers.n == 0)
                return error_set_param(
                        err, -ENODEV, "portal",
                        MSG(PORTAL_SHOWS_NO_TARGET_NODE,
                            "portal %s shows no target to this node: allow the initiator %s on the array"),
                        given.text, initiator);
        return give_rows(t, &offers, fn, userdata);
}

/* --- testing whether the target accepts this node, for the operation `identify` */

typedef struct Trial {
        const Target *target;
        const Portal *portal;
} Trial;

static bool has_portal(const Offers *offers, const Portal *p)
{
        VEC_EACH (o, offers)
                if (str_eq(o->portal.text, p->text))
                        return true;
        return false;
}

static int discover_and_log_in(const Trial *trial, Portal *address, Offers *offers, STORAGED_ERR)
{
        const Target *t = trial->target;
        Offer here;

        TRY(portal_resolve(trial->portal, address, err));
        TRY(discovery_ask(t, address, offers, &here, err));
        return t->transport->try_login(t, &here, err);
}

static int try_portal(void *arg, int fd)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(offers_deinit) Offers offers = { 0 };
        const Trial *trial = arg;
        const Target *t = trial->target;
        Portal address;
        int r = discover_and_log_in(trial, &address, &offers, &why);

        /* If the portal serves only discovery, try the portals that it announces. */
        if (r == -EKEYREJECTED && offers.n > 0 && !has_portal(&offers, &address))
                VEC_EACH (o, &offers)
                        if (t->transport->try_login(t, o, NULL) == 0)
                                return 0;
        (void) dprintf(fd, "%s", why.text);
        return r;
}

/* Tests the login at each portal in `routes`, and stores the result as that portal's state. */
static int try_routes(const Target *t, Routes *routes)
{
        Trial trials[ROUTES_MAX];
        Work works[ROUTES_MAX];

        for (size_t i = 0; i < routes->n; i++) {
                trials[i] = (Trial) { t, &routes->items[i].portal };
                works[i] = (Work) { try_portal, &trials[i] };
        }
        TRY(work_run(works, routes->n, ROUTES_MAX, TRIAL_MS));
        for (size_t i = 0; i < routes->n; i++) {
                Route *route = &routes->items[i];

                route->state = works[i].result < 0 ? ROUTE_DOWN : ROUTE_UP;
                route->last.code = works[i].result == -ETIMEDOUT ? -EHOSTUNREACH : works[i].result;
                (void) snprintf(route->last.cause, sizeof(route->last.cause), "%s",
                                works[i].out ?: MSG(NO_ANSWER, "no answer"));
                free(works[i].out);
        }
        return 0;
}

/*
 * Checks that the target accepts this node. A session that storaged made is no proof, because the storage's secret may
 * have changed since the login. A session that other software made is accepted as proof, because it has its own secret.
 */
static int check_access(const Target *t, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        AUTO(routes_deinit) Routes routes = { 0 };
        char text[STORAGED_ERROR_TEXT];
        const Session *s;
        int r;

        TRY(target_list_sessions(t, &sessions, err));
        s = sessions_find(&sessions, NULL);
        if (s && s->is_live && !s->is_ours)
                return 0;
        if (s && s->is_live) {
                VEC_APPEND(&routes, (Route) { s->portal });
                r = 0;
        } else {
                r = routes_read(t, &routes, err);
        }
        if (r == 0)
                r = try_routes(t, &routes);
        if (r < 0)
                return r == -ENOMEM ? error_oom(err) : r;
        r = routes_explain(&routes, text, sizeof(text));
        return routes_count(&routes, ROUTE_UP) > 0 ? 0 : error_set(err, r, "%s", text);
}

int discovery_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                       STORAGED_ERR)
{
        const Target *t = self;
        char initiator[TARGET_NAME_MAX];

        (void) spec;
        TRY(t->transport->get_initiator(t->host, initiator, err));
        TRY(check_access(t, err));
        (void) snprintf(ret->kind, sizeof(ret->kind), "%s-target", t->transport->type);
        (void) snprintf(ret->id, sizeof(ret->id), "%s", t->name);
        (void) snprintf(ret->detail, sizeof(ret->detail), "%s",
                        target_get(t, "portal") ? target_get(t, "portal") : target_get(t, "portals"));
        return 0;
}
