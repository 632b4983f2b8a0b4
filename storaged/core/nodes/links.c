/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Certificates for talking to other nodes. links_look() checks what there is and does the next step. Without other
 * nodes and without --listen there is nothing to do. With a valid certificate, it configures the server. If the
 * certificate is missing or a change is due (cluster/certs.c), for example after a node was removed, it makes the
 * change under a lock of the cluster, so that two nodes never create two authorities. This happens at the start, when
 * members or quorum change, when the certificate was removed or replaced (which is noticed with the next request
 * between nodes), and once a day. A change that is not urgent waits for some seconds, until all nodes have seen the
 * previous one.
 */
#include "core/nodes/links.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cluster-id.h"
#include "base/log.h"
#include "base/str.h"
#include "cluster/certs.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "cluster/message.h"
#include "cluster/trust.h"
#include "core/job/aside.h"
#include "core/nodes/https-cert.h"

#define LOCK_WAIT_USEC (60 * USEC_PER_SEC)
#define LOOK_USEC (24 * 60 * 60 * USEC_PER_SEC)
#define RETRY_USEC (60 * USEC_PER_SEC)
#define SETTLE_USEC (3 * USEC_PER_SEC) /* longer than the kernel caches a FUSE file system */
#define STEPS_MAX 3u                   /* changes without a pause; more would not help until something else changes */

struct Links {
        Core *core;
        char *dir;    /* with the certificates */
        char *key;    /* of this node, in its own directory */
        Trust *trust; /* in the other nodes */
        char ip[64];  /* source address of requests to other nodes */
        char *listen; /* NULL: this node's own address, if there are other nodes */
        unsigned port;
        Certs *certs;
        ClusterId cluster;
        char *told_address;        /* what the server was last configured with */
        Remote *remote;            /* created when it is first needed, to save memory */
        ClusterLock *lock;         /* held or waited for */
        bool is_working;           /* in the cluster directory */
        bool look_again;           /* members have changed meanwhile */
        struct storaged_error why; /* why there is no certificate */
        char *told_previous;       /* the nodes in the last warning about their keys */
        unsigned n_steps;          /* changes in a row that did not complete it */
        uint64_t due_usec;         /* when the next change is due; 0: none is */
        sd_event_source *timer;
        links_ready_fn fn;
        void *userdata;
};

static const Member *find_local(const Links *l, size_t *ret_n)
{
        const Member *members = membership_get_members(l->core->members, ret_n);

        for (size_t i = 0; i < *ret_n; i++)
                if (members[i].is_local)
                        return &members[i];
        return NULL;
}

/* NULL: there is no cluster. */
static const char *links_address(const Links *l)
{
        size_t n = 0;
        const Member *self = find_local(l, &n);

        if (l->listen)
                return l->listen;
        return self && self->ip[0] ? self->ip : NULL;
}

static const char *links_name(const Links *l)
{
        size_t n = 0;
        const Member *self = find_local(l, &n);

        return self ? self->name : l->core->node;
}

static void links_look_after(Links *l, uint64_t usec)
{
        (void) sd_event_source_set_time(l->timer, now_usec() + usec);
        (void) sd_event_source_set_enabled(l->timer, SD_EVENT_ONESHOT);
}

static void links_tell(Links *l, bool is_new)
{
        const char *address = links_address(l);
        LinkCerts certs;
        char *copy;

        if (!l->fn || !address || !l->certs || (!is_new && str_eq(address, l->told_address)))
                return;
        copy = strdup(address);
        if (!copy)
                return;
        free(l->told_address);
        l->told_address = copy;
        certs = (LinkCerts) { l->certs->ca, l->certs->cert, l->certs->key };
        l->fn(l->userdata, copy, l->port, &certs);
}

/* It refers to what stays valid until the next call. */
static void links_set_self(Links *l)
{
        size_t n = 0;
        const Member *local = find_local(l, &n);
        const TlsSelf self = { .certs = l->certs, .trust = l->trust, .ip = l->ip };

        (void) snprintf(l->ip, sizeof(l->ip), "%s", local ? local->ip : "");
        if (l->remote)
                remote_set_self(l->remote, &self);
}

static void links_take(Links *l, Certs *next)
{
        bool is_new = !l->certs || !str_eq(next->cert, l->certs->cert) || !str_eq(next->ca, l->certs->ca);

        if (is_new) {
                Certs *old = l->certs;

                l->certs = TAKE(next);
                links_set_self(l);
                (void) certs_free(old);
        }
        if (next)
                l->certs->seen = next->seen;
        (void) certs_free(next);
        links_tell(l, is_new);
        https_cert_reload(l->core->https_cert);
}

/* --- work on the files, which must not block the event loop */

typedef struct CertWork {
        Aside work;
        Links *links;
        char *dir, *key, *name;
        StrList members;
        bool has_members; /* the list is complete: other nodes have left the cluster */
        Certs *found;
        ClusterId cluster;
        Fence fence; /* of the lock, if it is held */
        int r;       /* 0, CERTS_E_MISSING, -errno */
        struct storaged_error err;
} CertWork;

static CertWork *cert_work_free(CertWork *w)
{
        if (!w)
                return NULL;
        (void) certs_free(w->found);
        fence_deinit(&w->fence);
        strlist_deinit(&w->members);
        free(w->dir);
        free(w->key);
        free(w->name);
        free(w);
        return NULL;
}
DEFINE_CLEANUP(CertWork *, cert_work_free)

static int cert_work_take_members(CertWork *w, const Membership *m)
{
        size_t n = 0;
        const Member *members = membership_get_members(m, &n);
        int r = 0;

        w->has_members = membership_is_cluster(m) && membership_is_settled(m);
        for (size_t i = 0; r >= 0 && i < n; i++)
                r = strlist_adds(&w->members, members[i].name);
        return r;
}

static CertsPlace cert_work_place(const CertWork *w)
{
        return (CertsPlace) {
                .dir = w->dir, .key = w->key, .node = w->name, .members = w->has_members ? &w->members : NULL
        };
}

static int cert_work_begin(Links *l, void (*run)(Aside *work), void (*done)(Aside *work))
{
        AUTO(cert_work_freep) CertWork *w = calloc(1, sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        *w = (CertWork) { .work = { .run = run, .done = done, .userdata = w },
                          .links = l,
                          .dir = strdup(l->dir),
                          .key = strdup(l->key),
                          .name = strdup(links_name(l)),
                          .err = STORAGED_ERROR_INIT };
        if (!w->dir || !w->key || !w->name)
                return -ENOMEM;
        r = cert_work_take_members(w, l->core->members);
        if (r >= 0)
                r = cluster_lock_prove(l->lock, &w->fence, NULL);
        if (r < 0)
                return r;
        l->is_working = true;
        l->look_again = false;
        aside_begin(l->core, &TAKE(w)->work);
        return 0;
}

static void load_run(Aside *work)
{
        CertWork *w = work->userdata;
        CertsPlace place = cert_work_place(w);
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;

        w->r = certs_load(&w->found, &place, &w->err);
        if (w->r >= 0 && str_printf(&path, "%s/" CLUSTER_ID_NAME, w->dir) >= 0 &&
            fs_read_file(path, CLUSTER_ID_LINE_MAX, &text, &len) >= 0)
                w->cluster = cluster_id_parse(text, len);
}

static void make_run(Aside *work)
{
        CertWork *w = work->userdata;
        CertsPlace place = cert_work_place(w);

        w->r = certs_make(&place, &w->fence, &w->err);
}

static void load_done(Aside *work);

static void make_done(Aside *work)
{
        AUTO(cert_work_freep) CertWork *w = work->userdata;
        Links *l = w->links;

        l->is_working = false;
        l->lock = cluster_lock_release(l->lock);
        if (w->r < 0) {
                log_error("can't create a certificate for this node: %s", w->err.text);
                l->why = w->err;
                links_look_after(l, RETRY_USEC);
                return;
        }
        l->n_steps++;
        log_info("created a certificate for node '%s'%s", w->name,
                 w->r == CERTS_E_NEW_CA ? " and a new authority: certificates of the old one are no longer valid" : "");
        if (cert_work_begin(l, load_run, load_done) < 0)
                links_look_after(l, RETRY_USEC);
}

static void on_locked(void *userdata, ClusterLock *lock, const struct storaged_error *lock_err)
{
        Links *l = userdata;

        l->lock = lock;
        if (!lock) {
                log_warning("can't create a certificate for this node: %s", lock_err->text);
                l->why = *lock_err;
                links_look_after(l, RETRY_USEC);
        } else if (cert_work_begin(l, make_run, make_done) < 0) {
                l->lock = cluster_lock_release(lock);
                links_look_after(l, RETRY_USEC);
        }
}

static void links_make(Links *l)
{
        if (!l->lock && membership_is_quorate(l->core->members) &&
            cluster_lock_acquire(l->core->locks, CERTS_LOCK, false, "a certificate for this node",
                                 now_usec() + LOCK_WAIT_USEC, on_locked, l, &l->lock) < 0)
                links_look_after(l, RETRY_USEC);
}

/* A change is due: make it now, or when it is useful. */
static void links_do_due(Links *l, bool is_urgent)
{
        uint64_t pause_usec = l->n_steps >= STEPS_MAX ? RETRY_USEC : is_urgent ? 0 : SETTLE_USEC;

        if (l->due_usec == 0 || now_usec() + pause_usec < l->due_usec)
                l->due_usec = now_usec() + pause_usec;
        if (now_usec() < l->due_usec) {
                links_look_after(l, l->due_usec - now_usec());
                return;
        }
        l->due_usec = 0;
        links_make(l);
}

/* A removed node has a copy of such keys. They are valid until all nodes are upgraded. */
static void links_tell_previous(Links *l, const char *nodes)
{
        char *copy = str_eq(nodes, l->told_previous) ? NULL : strdup(nodes);

        if (!copy)
                return;
        free(l->told_previous);
        l->told_previous = copy;
        if (*nodes)
                log_warning("nodes of the previous release keep their private keys in the cluster file system: %s. "
                            "Until storaged is upgraded there, a node that was removed could impersonate them. If "
                            "storaged is no longer used on a node, remove its key from %s/nodes",
                            nodes, l->dir);
}

static void load_done(Aside *work)
{
        AUTO(cert_work_freep) CertWork *w = work->userdata;
        Links *l = w->links;
        bool is_due = w->r == CERTS_E_MISSING || (w->found && w->found->is_due);

        l->is_working = false;
        if (w->r < 0) {
                log_error("certificates of this node: %s", w->err.text);
                l->why = w->err;
                links_look_after(l, RETRY_USEC);
                return;
        }
        l->cluster = w->cluster;
        /* The last node to be upgraded makes a new authority, and the members don't change when it does. */
        links_look_after(l, w->found && w->found->previous[0] ? SETTLE_USEC : LOOK_USEC);
        if (!is_due)
                l->n_steps = 0, l->due_usec = 0;
        if (w->found) {
                links_tell_previous(l, w->found->previous);
                links_take(l, TAKE(w->found));
        }
        if (is_due)
                links_do_due(l, w->r == CERTS_E_MISSING);
        else if (l->look_again)
                links_look_after(l, 0);
}

static void links_step(Links *l)
{
        l->look_again = true;
        if (!links_address(l) || l->lock || l->is_working)
                return;
        if (cert_work_begin(l, load_run, load_done) < 0)
                links_look_after(l, RETRY_USEC);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        links_step(userdata);
        return 0;
}

/* Other nodes accept this node only while its certificate is in the cluster file system. */
static void links_check_published(Links *l)
{
        if (l->certs && !l->lock && !l->is_working && !certs_are_published(l->certs))
                links_look(l); /* deferred, because a server that calls this may get a new certificate */
}

static void links_forget_removed(Links *l)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        size_t n = 0;
        const Member *members = membership_get_members(l->core->members, &n);

        for (size_t i = 0; i < n; i++)
                if (strlist_adds(&names, members[i].name) < 0)
                        return; /* the next change of the members does it */
        if (membership_is_settled(l->core->members))
                trust_keep(l->trust, &names);
}

/* Members or quorum have changed. */
static void on_members(void *userdata)
{
        Links *l = userdata;
        size_t n = 0;
        const Member *members = membership_get_members(l->core->members, &n);

        for (size_t i = 0; l->remote && i < n; i++)
                if (!members[i].is_online && membership_is_quorate(l->core->members))
                        remote_give_up(l->remote, members[i].name);
        links_forget_removed(l);
        links_step(l);
        l->core->events->members_changed(l->core);
}

void links_look(Links *l)
{
        links_look_after(l, 0);
}

void links_watch(Links *l, links_ready_fn fn, void *userdata)
{
        l->fn = fn;
        l->userdata = userdata;
        if (fn)
                links_tell(l, true);
}

int links_get_peer(Links *l, void *session, char *ret, size_t size)
{
        char name[CERTS_NODE_MAX];

        membership_refresh(l->core->members);
        if (trust_get_name(session, name, sizeof(name)) < 0 || strlen(name) >= size ||
            !membership_find(l->core->members, name) || trust_check(l->trust, session, name, TRUST_CLIENT) < 0)
                return -EACCES;
        (void) memcpy(ret, name, strlen(name) + 1);
        return 0;
}

bool links_is_address_known(Links *l, const struct sockaddr *address, socklen_t len)
{
        char text[NI_MAXHOST];
        const char *plain;

        if (getnameinfo(address, len, text, sizeof(text), NULL, 0, NI_NUMERICHOST) != 0)
                return false;
        plain = str_skip(text, "::ffff:"); /* an IPv6 socket shows IPv4 addresses like this */
        if (!membership_has_address(l->core->members, plain ? plain : text))
                return false;
        links_check_published(l);
        return true;
}

bool links_is_foreign(const Links *l, const char *cluster)
{
        return cluster && l->cluster.is_confirmed && !str_eq(cluster, l->cluster.text);
}

bool links_has_other_key(const Links *l, const char *key)
{
        return links_address(l) && l->certs && !str_eq(l->certs->key, key);
}

bool links_lack_certificate(const Links *l)
{
        return l && links_address(l) && !l->certs;
}

int links_get_certificate_end(const Links *l, int64_t *ret)
{
        return l && l->certs ? certs_get_end(l->certs, ret) : -ENOENT;
}

int links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err)
{
        const Member *m = membership_find(l->core->members, call->node);
        RemoteCall remote = { .node = call->node,
                              .port = l->port,
                              .method = call->method,
                              .target = call->target,
                              .user_header = LINKS_USER_HEADER,
                              .user = call->user,
                              .cluster = l->cluster.is_confirmed ? l->cluster.text : NULL,
                              .content_type = call->content_type,
                              .body = call->body,
                              .len = call->len,
                              .stream_len = call->stream_len };
        const RemoteStream stream = { call->body_fd, -1 };
        int r = 0;

        if (!m || !m->ip[0])
                return error_set(err, -EHOSTDOWN, "can't connect to node '%s': Corosync on this node does not know it",
                                 call->node);
        if (!m->is_online && !call->tries_offline)
                return error_set(err, -EHOSTDOWN, "can't connect to node '%s': it is offline", call->node);
        if (!l->certs)
                return error_set(err, -EAGAIN,
                                 "can't connect to node '%s' yet: this node has no certificate of the cluster%s%s",
                                 call->node, l->why.code ? ": " : "",
                                 l->why.code ? l->why.text : "; it gets one as soon as there is quorum");
        if (!l->remote)
                r = remote_new(&l->remote, l->core->event, l->core->node_grace_s * USEC_PER_SEC);
        if (r < 0)
                return error_set(err, r, "can't connect to node '%s': %s", call->node, strerror(-r));
        remote.ip = m->ip;
        if (call->has_body_fd)
                remote.stream = &stream;
        links_check_published(l);
        links_set_self(l);
        return remote_call(l->remote, &remote, fn, userdata, err);
}

void links_pass_fault(const char *method, const char *target, bool is_done)
{
        message_fault(is_done ? MESSAGE_ANSWER : MESSAGE_ASKED, message_name(method, target));
}

int links_new(Links **ret, Core *core, const char *listen, unsigned port, struct storaged_error *err)
{
        AUTO(links_freep) Links *l = calloc(1, sizeof(*l));
        int r;

        if (!l)
                return error_set(err, -ENOMEM, "out of memory");
        l->core = core;
        l->port = port > 0 ? port : LINKS_PORT;
        l->listen = listen ? strdup(listen) : NULL;
        if ((listen && !l->listen) || str_printf(&l->dir, "%s/storaged", core->paths.priv) < 0 ||
            str_printf(&l->key, "%s/node.key", core->paths.lib) < 0 || trust_new(&l->trust, l->dir) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = sd_event_add_time(core->event, &l->timer, CLOCK_MONOTONIC, 0, USEC_PER_SEC, on_timer, l);
        if (r < 0)
                return error_set(err, r, "can't create a timer: %s", strerror(-r));
        membership_watch(core->members, on_members, l);
        *ret = TAKE(l);
        return 0;
}

Links *links_free(Links *l)
{
        if (!l)
                return NULL;
        membership_watch(l->core->members, NULL, NULL);
        (void) remote_free(l->remote);
        (void) cluster_lock_release(l->lock);
        (void) sd_event_source_disable_unref(l->timer);
        (void) certs_free(l->certs);
        (void) trust_free(l->trust);
        free(l->told_previous);
        free(l->told_address);
        free(l->listen);
        free(l->key);
        free(l->dir);
        free(l);
        return NULL;
}
