/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Identifies the caller of a request. On the Unix socket, the kernel reports the user. Another cluster node sends a
 * header with the user whom it has authenticated. On the HTTPS port that header is ignored, and only credentials count.
 */
#include "api/http/caller.h"

#include <errno.h>

#include "access/login.h"
#include "access/login/credentials.h"
#include "api/http/throttle.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/strmap.h"
#include "base/try.h"
#include "core/nodes/links.h"
#include "wire/network.h"

#define USER_MAX 255u

typedef struct Name {
        StrMapEntry entry;
        char text[];
} Name;

/*
 * The names of all callers so far. They are never freed, because work that a request has started outlives it and
 * borrows the name.
 */
static StrMap names;

int request_set_user(Request *r, const char *name)
{
        Name *known = strmap_get(&names, name);

        if (!known) {
                size_t size = strlen(name) + 1;

                known = xcalloc(1, sizeof(*known) + size);
                (void) memcpy(known->text, name, size);
                strmap_add(&names, &known->entry, known->text, known);
        }
        r->user = known->text;
        return 0;
}

const char *request_header(const Request *r, const char *name)
{
        return r->get_header ? r->get_header(r->userdata, name) : NULL;
}

static bool needs_csrf(const Request *r)
{
        const char *site;

        if (str_eq(r->method, "GET") || str_eq(r->method, "HEAD"))
                return false;
        /*
         * Uploads need no CSRF token, because Proxmox VE's clients send none. Instead, check the header by which a
         * browser reports a cross-site request.
         */
        site = request_header(r, "Sec-Fetch-Site");
        return !r->route || !(r->route->flags & ROUTE_UPLOAD) || (site && !str_eq(site, "same-origin"));
}

/* Sets r->user if the request has valid credentials. */
static int authenticate(Request *r, struct storaged_error *err)
{
        const LoginHeaders headers = {
                .cookie = request_header(r, "Cookie"),
                .authorization = request_header(r, "Authorization"),
                .csrf = request_header(r, "CSRFPreventionToken"),
                .address = r->address,
                .needs_csrf = needs_csrf(r),
        };
        char id[LOGIN_ID_SIZE];

        TRY(login_authenticate(r->core, &headers, id, err));
        return request_set_user(r, id);
}

bool caller_is_still_valid(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        return !r->is_https || authenticate(r, &err) >= 0;
}

/*
 * Authenticates a request, and throttles an address that sends invalid API tokens.
 *
 * Many callers may share an address, so only a new wrong token counts against the address. A client that repeats one
 * outdated token slows down only itself. A token that has worked before is always checked, even while its address is
 * throttled.
 */
static int authenticate_slowly(Request *r, struct storaged_error *err)
{
        static ThrottleSlot slots[3][THROTTLE_SLOTS];
        static const Throttle by_origin = { .burst = 100, .per_second = 5, .slots = slots[0] },
                              by_name = { .burst = 20, .per_second = 1, .slots = slots[1] },
                              by_repeat = { .burst = 20, .per_second = 1, .slots = slots[2] };
        static uint64_t accepted[THROTTLE_SLOTS * 8];
        uint64_t now = now_usec(), origin_key, name_key, key, *known;
        const char *secret;
        uint8_t origin[16];
        bool is_repeat;
        Slice token;
        int n;

        if (credentials_find(request_header(r, "Cookie"), request_header(r, "Authorization"), &token) !=
            CREDENTIALS_TOKEN)
                return authenticate(r, err);
        secret = memrchr(token.data, '=', token.len);
        network_get_origin(r->address, origin);
        origin_key = throttle_key(origin, sizeof(origin));
        name_key = origin_key ^ throttle_key(token.data, secret ? (size_t) (secret - token.data) : 0);
        key = throttle_key(token.data, token.len);
        known = &accepted[key % (sizeof(accepted) / sizeof(accepted[0]))];
        is_repeat = throttle_has(&by_repeat, origin_key ^ key);
        if (*known != key &&
            (is_repeat ? throttle_is_spent(&by_repeat, origin_key ^ key, now)
                       : throttle_is_spent(&by_origin, origin_key, now) || throttle_is_spent(&by_name, name_key, now)))
                return error_set(err, -EKEYREJECTED,
                                 "authentication failure - too many invalid API tokens from this address: try again in "
                                 "a second");
        n = authenticate(r, err);
        if (n >= 0) {
                *known = key;
                return n;
        }
        if (*known == key)
                *known = 0;
        throttle_count(&by_repeat, origin_key ^ key, now);
        if (!is_repeat) {
                throttle_count(&by_origin, origin_key, now);
                throttle_count(&by_name, name_key, now);
        }
        return n;
}

static void admit_https(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int n = authenticate_slowly(r, &err);

        if (!r->user && !(r->route && r->route->permission.kind == PERMISSION_PUBLIC)) {
                /*
                 * Answer in plain JSON even to ExtJS clients, because they ask for a login only if the HTTP status is
                 * really 401.
                 */
                r->format = REQUEST_JSON;
                if (n < 0)
                        request_fail(r, n, &err);
                else
                        request_fail_status(r, 401, NULL, "No ticket");
        } else if (r->route && (r->route->flags & (ROUTE_HERE | ROUTE_SINK))) {
                request_fail_status(r, 403, NULL,
                                    "Permission check failed: this request uses a socket on the node, so it is not "
                                    "available over HTTPS");
        }
}

static void admit_node(Request *r)
{
        const char *name = request_header(r, LINKS_USER_HEADER);
        const bool names_user = name && strchr(name, '@') && strlen(name) <= USER_MAX && !str_has_control(name);

        if (!r->from_node[0] || !names_user)
                request_fail_status(r, 403, NULL,
                                    "Permission check failed: only nodes of the cluster with a valid certificate may "
                                    "send requests here, on behalf of a user");
        else if (links_is_foreign(r->core->links, request_header(r, REMOTE_CLUSTER_HEADER)))
                request_fail_status(r, 403, NULL, "Permission check failed: node '%s' belongs to another cluster",
                                    r->from_node);
        else if (request_set_user(r, name) < 0)
                request_fail(r, -ENOMEM, NULL);
}

bool caller_admit(Request *r)
{
        if (r->is_https)
                admit_https(r);
        else if (r->from_node)
                admit_node(r);
        else if (!r->user)
                request_fail_status(r, 403, NULL, "Permission check failed: only root may use storaged");
        return !r->is_done;
}
