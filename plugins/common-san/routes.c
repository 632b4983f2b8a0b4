/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/routes.h"

#include <limits.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "common-san/dirs.h"
#include "common/text.h"

#define RETRY_USEC (3 * USEC_PER_SEC)
/* the longer retry interval after a refused login, as arrays log each refusal */
#define REFUSED_RETRY_USEC (10 * USEC_PER_SEC)
#define DISCOVERY_USEC (30 * USEC_PER_SEC)
#define LIST_MAX (ROUTES_MAX * sizeof(Portal))

void routes_deinit(Routes *routes)
{
        VEC_DEINIT(routes);
}

void routes_remember(const Target *t, const Portal *from, const Offers *offers)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO(freep) char *old = NULL;
        char path[PATH_MAX];

        for (size_t i = 0; i < offers->n && i < ROUTES_MAX; i++)
                strbuf_addf(&text, "%s\n", offers->items[i].portal.text);
        (void) snprintf(path, sizeof(path), "%s/%s", t->state_dir, from->text);
        (void) text_read(path, LIST_MAX, &old);
        if (text.len == 0 || text.error || str_eq(old, text.data))
                return;
        if (dirs_make(t->state_dir, 0700) == 0)
                /* ignore a failure, because the next discovery writes the file again */
                (void) text_write(path, text.data);
}

static void add(const Target *t, Routes *routes, const char *portal)
{
        Route route = { 0 };

        if (routes->n == ROUTES_MAX || portal_parse(portal, t->transport->port, &route.portal) < 0)
                return;
        VEC_EACH (other, routes)
                if (str_eq(other->portal.text, route.portal.text))
                        return;
        attempt_read(t, &route.portal, &route.last);
        VEC_APPEND(routes, route);
}

static int add_announced(const Target *t, Routes *routes, size_t i)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        Route *from = &routes->items[i];
        char path[PATH_MAX];
        bool announces_only_others, may_be_referral = from->portal.is_name || from->last.code == -EKEYREJECTED;
        int r;

        (void) snprintf(path, sizeof(path), "%s/%s", t->state_dir, from->portal.text);
        (void) text_read(path, LIST_MAX, &text);
        r = strlist_split(&lines, text ?: "", "\n");
        announces_only_others = lines.n > 0 && !strlist_has(&lines, from->portal.text);
        if (from->state == ROUTE_DOWN && announces_only_others && may_be_referral)
                from->state = ROUTE_REFERRAL;
        if (!from->portal.is_name && target_get(t, "portals"))
                return r;
        for (size_t k = 0; r >= 0 && k < lines.n; k++)
                add(t, routes, lines.items[k]);
        return r;
}

int routes_read(const Target *t, Routes *ret, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        int r = 0;

        TRY(target_list_sessions(t, &sessions, err));
        for (size_t i = 0; i < t->portals.n; i++)
                add(t, ret, t->portals.items[i]);
        for (size_t i = 0; i < sessions.n; i++)
                add(t, ret, sessions.items[i].portal.text);
        for (size_t i = 0; r >= 0 && i < ret->n; i++) {
                const Session *s = sessions_find(&sessions, ret->items[i].portal.text);

                if (s && s->is_live)
                        ret->items[i].state = ROUTE_UP;
                r = add_announced(t, ret, i);
        }
        return r < 0 ? error_oom(err) : 0;
}

size_t routes_count(const Routes *routes, enum route_state state)
{
        size_t n = 0;

        VEC_EACH (route, routes)
                n += route->state == state;
        return n;
}

bool route_is_due(const Route *route, uint64_t now)
{
        const Attempt *last = &route->last;
        uint64_t pause = last->code < 0 && last->code != -EHOSTUNREACH ? REFUSED_RETRY_USEC : RETRY_USEC;

        if (route->state != ROUTE_DOWN && last->code != -EHOSTUNREACH)
                pause = DISCOVERY_USEC;
        return !last->is_running && (last->end_usec == 0 || now - last->end_usec >= pause);
}

const char *route_get_cause(const Route *route)
{
        return route->last.code < 0 ? route->last.cause : "connecting";
}

static bool fail_alike(const Route *a, const Route *b)
{
        return a->state == ROUTE_DOWN && b->state == ROUTE_DOWN && str_eq(route_get_cause(a), route_get_cause(b));
}

/*
 * Appends all portals that have failed for the same cause as `route`, and that cause. To avoid repetitions, it appends
 * nothing unless `route` is the first such portal.
 */
static void add_group(StrBuf *text, const Routes *routes, const Route *route)
{
        const char *opening = text->len ? "; portal " : "portal ";

        VEC_EACH (other, routes) {
                if (!fail_alike(route, other))
                        continue;
                if (other < route)
                        return;
                strbuf_addf(text, "%s%s", other > route ? ", " : opening, other->portal.text);
        }
        strbuf_addf(text, ": %s", route_get_cause(route));
}

int routes_explain(const Routes *routes, char *ret, size_t size)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        int code = 0;

        VEC_EACH (route, routes) {
                if (route->state != ROUTE_DOWN)
                        continue;
                add_group(&text, routes, route);
                if (route->last.code < 0 && (code == 0 || code == -EHOSTUNREACH))
                        code = route->last.code;
        }
        (void) str_show(text.data ?: "", text.len, ret, size);
        return code;
}
