/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "iscsi/probe.h"

#include <fcntl.h>
#include <iscsi/iscsi.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "iscsi/settings.h"

#define STEP_USEC (4 * USEC_PER_SEC)
#define REDIRECTS_MAX 4

typedef struct Probe {
        struct iscsi_context *context;
        char initiator[TARGET_NAME_MAX];
        Offers *offers;
        const Portal *asked; /* the portal that a discovery asks */
        bool is_done;
        int status;
        char error[256]; /* a copy, as libiscsi overwrites its message when the target hangs up */
} Probe;

/*
 * The reasons for a refused login. libiscsi gives the login status (RFC 7143, 11.13.5) only in its error message, so we
 * search that message for the text `sign`. We then report `cause`, followed by the initiator's name.
 */
static const struct {
        const char *sign, *param, *cause;
} refusals[] = {
        { "(513)", "password", "wrong or missing CHAP account; check username and password for the initiator" },
        { "(514)", NULL, "this node is not allowed; on the array, allow the initiator" },
        { "(515)", NULL, "no such target, or this node is not allowed; check the name, and allow the initiator" },
        { "CHAP_", "mutual-password",
          "the target did not prove its identity; check mutual-username and mutual-password for the initiator" },
};

static void on_done(struct iscsi_context *context, int status, void *data, void *userdata)
{
        const char *error = iscsi_get_error(context) ?: "";
        Probe *p = userdata;

        (void) data;
        if (p->is_done)
                return;
        p->is_done = true;
        p->status = status;
        (void) str_show(error, strlen(error), p->error, sizeof(p->error));
}

/*
 * Waits for a request to end. `begun` is the result of the call that has sent it. After -EPROTO, p->error has the
 * cause.
 */
static int finish(Probe *p, int begun)
{
        uint64_t end = now_usec() + STEP_USEC;

        for (p->is_done = false; begun >= 0 && !p->is_done;) {
                struct pollfd fd = { iscsi_get_fd(p->context), (short) iscsi_which_events(p->context) };
                uint64_t now = now_usec();
                socklen_t size = sizeof(int);
                int error = 0;

                if (now >= end || poll(&fd, 1, (int) ((end - now) / USEC_PER_MSEC)) == 0)
                        return -ETIMEDOUT;
                if ((fd.revents & POLLERR) && getsockopt(fd.fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error)
                        return -error;
                begun = iscsi_service(p->context, fd.revents);
        }
        on_done(p->context, SCSI_STATUS_ERROR, NULL, p);
        return p->status == SCSI_STATUS_GOOD ? 0 : -EPROTO;
}

static void probe_deinit(Probe *p)
{
        if (!p->context)
                return;
        if (p->is_done && p->status == SCSI_STATUS_GOOD && iscsi_is_logged_in(p->context))
                (void) finish(p, iscsi_logout_async(p->context, on_done, p));
        (void) iscsi_destroy_context(p->context);
}

static int explain(const Probe *p, int r, STORAGED_ERR)
{
        if (r == -ETIMEDOUT)
                return error_set(err, -EHOSTUNREACH, MSG(TARGET_NOT_ANSWER, "the target does not answer"));
        for (size_t i = 0; r == -EPROTO && i < ELEMENTSOF(refusals); i++)
                if (strstr(p->error, refusals[i].sign))
                        return error_set_param(err, -EKEYREJECTED, refusals[i].param,
                                               MSG(LOGIN_REFUSED, "login refused: %s %s"), refusals[i].cause,
                                               p->initiator);
        return error_set(
                err, -EPROTO, MSG(LOGIN_INITIATOR_FAILED, "login of the initiator %s failed: %s"), p->initiator,
                r == -EPROTO && p->error[0] ? p->error
                                            : MSG(TARGET_CLOSED_CONNECTION, "the target closed the connection"));
}

/* Logs in to the target `name` at one portal. A NULL name opens a discovery session. */
static int log_in_at(Probe *p, const Target *t, const Portal *portal, const char *name, const Chap *chap, STORAGED_ERR)
{
        int r;

        TRY(settings_get_initiator(t->host, p->initiator, err));
        p->context = iscsi_create_context(p->initiator);
        if (!p->context)
                return error_oom(err);
        iscsi_set_noautoreconnect(p->context, 1);
        /*
         * Use a distinct session ID, as a login ends any session with the same ID. The kernel's IDs have another
         * format.
         */
        (void) iscsi_set_isid_random(p->context, (uint32_t) getpid(), 0);
        (void) iscsi_set_session_type(p->context, name ? ISCSI_SESSION_NORMAL : ISCSI_SESSION_DISCOVERY);
        (void) iscsi_set_targetname(p->context, name ?: "");
        (void) iscsi_set_initiator_username_pwd(p->context, chap->parts[CHAP_USER], chap->parts[CHAP_PASSWORD]);
        (void) iscsi_set_target_username_pwd(p->context, chap->parts[CHAP_MUTUAL_USER],
                                             chap->parts[CHAP_MUTUAL_PASSWORD]);
        r = finish(p, iscsi_connect_async(p->context, portal->text, on_done, p));
        if (r < 0)
                return error_set(err, -EHOSTUNREACH, "can't connect (%s)", r == -EPROTO ? p->error : strerror(-r));
        r = finish(p, iscsi_login_async(p->context, on_done, p));
        return r < 0 ? explain(p, r, err) : 0;
}

/*
 * Returns true and the new portal if the login was redirected. libiscsi treats a permanent redirect (258) as an error.
 */
static bool is_redirected(const Probe *p, Portal *ret)
{
        const char *address = p->context ? iscsi_get_target_address(p->context) : NULL;
        AUTO(freep) char *portal = address ? xstrndup(address, strcspn(address, ",")) : xstrdup("");

        return (p->status == SCSI_STATUS_REDIRECT || strstr(p->error, "(258)")) &&
               portal_parse(portal, ISCSI_PORT, ret) >= 0;
}

/* Logs in and follows redirects. An array with a group address checks the secret only after its redirect. */
static int log_in(Probe *p, const Target *t, const Portal *portal, const char *name, const Chap *chap, STORAGED_ERR)
{
        int r = log_in_at(p, t, portal, name, chap, err);
        Portal next;

        for (int n = 0; r < 0 && n < REDIRECTS_MAX && is_redirected(p, &next); n++) {
                probe_deinit(p);
                *p = (Probe) { .offers = p->offers };
                r = log_in_at(p, t, &next, name, chap, err);
        }
        return r;
}

int probe_login(const Target *t, const Offer *o, STORAGED_ERR)
{
        AUTO(probe_deinit) Probe p = { 0 };
        Chap chap;

        TRY(settings_get_chap(t, CHAP_SESSION, &chap, err));
        return log_in(&p, t, &o->portal, o->target, &chap, err);
}

static void on_targets(struct iscsi_context *context, int status, void *data, void *userdata)
{
        Probe *p = userdata;

        for (const struct iscsi_discovery_address *a = data; status == SCSI_STATUS_GOOD && a; a = a->next) {
                if (!a->portals)
                        send_targets_add_at(p->offers, a->target_name, p->asked);
                for (const struct iscsi_target_portal *portal = a->portals; portal; portal = portal->next)
                        send_targets_add(p->offers, a->target_name, portal->portal);
        }
        on_done(context, status, NULL, p);
}

static int discover_in_parts(const Target *t, const Portal *portal, const Chap *chap, Offers *ret, STORAGED_ERR)
{
        const struct timeval limit = { STEP_USEC / USEC_PER_SEC };
        AUTO(probe_deinit) Probe p = { 0 };
        int r, fd;

        TRY(log_in(&p, t, portal, NULL, chap, err));
        p.is_done = false; /* skip the logout: we use the socket directly, so libiscsi loses track of the session */
        fd = iscsi_get_fd(p.context);
        r = fcntl(fd, F_SETFL, 0) < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0
                    ? -errno
                    : send_targets_read(fd, portal, ret);
        return r < 0 ? error_set(err, -EPROTO, MSG(DISCOVERY_FAILED, "discovery failed: %s"), strerror(-r)) : 0;
}

static int discover_with(const Target *t, const Portal *portal, const Chap *chap, Offers *ret, STORAGED_ERR)
{
        AUTO(probe_deinit) Probe p = { .offers = ret };
        int r;

        TRY(log_in(&p, t, portal, NULL, chap, err));
        p.asked = portal;
        r = finish(&p, iscsi_discovery_async(p.context, on_targets, &p));
        if (r == -EPROTO && strstr(p.error, "unsupported flags"))
                return discover_in_parts(t, portal, chap, ret, err);
        return r < 0 ? error_set(err, -EPROTO, MSG(DISCOVERY_FAILED, "discovery failed: %s"),
                                 r == -EPROTO ? p.error : strerror(-r))
                     : 0;
}

/*
 * Asks a portal for its targets. If no CHAP account is configured for discovery, it first tries the accounts for normal
 * sessions, and then retries with less authentication. The retries are needed because most arrays require less for
 * discovery than for a session, and some refuse more authentication than they require.
 */
int probe_discover(const Target *t, const Portal *p, Offers *ret, STORAGED_ERR)
{
        Chap chap;
        int r;

        TRY(settings_get_chap(t, CHAP_DISCOVERY, &chap, err));
        if (chap.parts[CHAP_USER][0])
                return discover_with(t, p, &chap, ret, err);
        r = settings_get_chap(t, CHAP_SESSION, &chap, err);
        if (r == 0)
                r = discover_with(t, p, &chap, ret, err);
        for (int user = CHAP_MUTUAL_USER; (r == -EKEYREJECTED || r == -EPROTO) && user >= CHAP_USER; user -= 2) {
                if (!chap.parts[user][0])
                        continue;
                chap.parts[user][0] = chap.parts[user + 1][0] = '\0';
                if (discover_with(t, p, &chap, ret, NULL) == 0)
                        return 0;
        }
        return r;
}
