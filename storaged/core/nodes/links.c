/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Certificates for talking to other nodes. links_background_task checks what there is and does the next step. Without
 * other nodes and without --listen there is nothing to do. With a valid certificate, it configures the server. If the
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
#include "base/message.h"
#include "base/str.h"
#include "cluster/certs.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "cluster/message.h"
#include "cluster/trust.h"
#include "core/job/background-task.h"
#include "core/nodes/https-cert.h"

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
        struct storaged_error why; /* why there is no certificate */
        unsigned n_steps;          /* changes in a row that did not complete it */
        uint64_t due_usec;         /* when the next change is due; 0: none is */
        links_ready_fn fn;
        void *userdata;
};

LinkCerts links_get_certs(const Links *l)
{
        return l && l->certs ? (LinkCerts) { l->certs->ca, l->certs->cert, l->certs->key } : (LinkCerts) { 0 };
}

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
        certs = links_get_certs(l);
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
        char *dir, *key, *name;
        StrList members;
        bool has_members; /* the list is complete: other nodes have left the cluster */
        Certs *found;
        ClusterId cluster;
        Fence fence; /* of the lock, if it is held */
} CertWork;

static void cert_work_deinit(CertWork *w)
{
        (void) certs_free(w->found);
        fence_deinit(&w->fence);
        strlist_deinit(&w->members);
        free(w->dir);
        free(w->key);
        free(w->name);
}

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

/* `lock` may be NULL. */
static int cert_work_init(CertWork *w, const Links *l, const ClusterLock *lock, struct storaged_error *err)
{
        *w = (CertWork) { .dir = strdup(l->dir), .key = strdup(l->key), .name = strdup(links_name(l)) };
        if (!w->dir || !w->key || !w->name || cert_work_take_members(w, l->core->members) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return cluster_lock_prove(lock, &w->fence, err);
}

/* 0, CERTS_E_MISSING or an error. */
static int load_files(Core *c, void *data, struct storaged_error *err)
{
        CertWork *w = data;
        CertsPlace place = cert_work_place(w);
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;
        int r = certs_load(&w->found, &place, err);

        (void) c;
        if (r >= 0 && str_printf(&path, "%s/" CLUSTER_ID_NAME, w->dir) >= 0 &&
            fs_read_file(path, CLUSTER_ID_LINE_MAX, &text, &len) >= 0)
                w->cluster = cluster_id_parse(text, len);
        return r;
}

static int make_files(Core *c, void *data, struct storaged_error *err)
{
        CertWork *w = data;
        CertsPlace place = cert_work_place(w);

        (void) c;
        return certs_make(&place, &w->fence, err);
}

/* --- the duty */

static int make_certificate(Job *j, Links *l, struct storaged_error *err)
{
        AUTO(cert_work_deinit) CertWork w = { 0 };
        ClusterLock *lock = NULL;
        int r = job_lock(j, CERTS_LOCK, false, LOCK_WAIT_USEC, &lock, err);
        int level = r < 0 ? LOG_WARNING : LOG_ERR;

        if (r >= 0)
                r = cert_work_init(&w, l, lock, err);
        if (r >= 0)
                r = job_in_io_thread(j, make_files, &w, err);
        (void) cluster_lock_release(lock);
        if (r < 0 && r != -ECANCELED)
                log_full(level, 0, NULL, "can't create a certificate for this node: %s", err->text);
        if (r < 0)
                return r;
        l->n_steps++;
        log_info("created a certificate for node '%s'%s", w.name,
                 r == CERTS_E_NEW_CA ? " and a new authority: certificates of the old one are no longer valid" : "");
        links_look(l); /* to load it */
        return 0;
}

/* A change is due: make it now, or when it is useful. */
static int make_when_useful(Job *j, Links *l, bool is_urgent, struct storaged_error *err)
{
        uint64_t pause_usec = l->n_steps >= STEPS_MAX ? RETRY_USEC : is_urgent ? 0 : SETTLE_USEC, now = now_usec();

        if (l->due_usec == 0 || now + pause_usec < l->due_usec)
                l->due_usec = now + pause_usec;
        if (now < l->due_usec) {
                background_task_schedule(l->core, &links_background_task, l->due_usec - now);
                return 0;
        }
        l->due_usec = 0;
        return membership_is_quorate(l->core->members) ? make_certificate(j, l, err) : 0;
}

static int check_certificate(Job *j, Links *l, struct storaged_error *err)
{
        AUTO(cert_work_deinit) CertWork w = { 0 };
        int r = cert_work_init(&w, l, NULL, err);
        bool is_missing, is_due;

        if (r >= 0)
                r = job_in_io_thread(j, load_files, &w, err);
        if (r < 0) {
                log_error("certificates of this node: %s", err->text);
                return r;
        }
        is_missing = r == CERTS_E_MISSING;
        is_due = is_missing || (w.found && w.found->is_due);
        l->cluster = w.cluster;
        if (!is_due)
                l->n_steps = 0, l->due_usec = 0;
        if (w.found)
                links_take(l, TAKE(w.found));
        return is_due ? make_when_useful(j, l, is_missing, err) : 0;
}

static int keep_certificate(Job *j, void *data, struct storaged_error *err)
{
        Links *l = job_get_core(j)->links;
        int r = links_address(l) ? check_certificate(j, l, err) : 0;

        (void) data;
        if (r < 0)
                l->why = *err;
        return r;
}

const BackgroundTask links_background_task = {
        .name = "keep",
        .id = "this node's certificate",
        .wake_on = WAKE_ON_START | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES(CLUSTER_ID_FILE),
        .period_usec = LOOK_USEC,
        .run = keep_certificate,
        .retry_first_usec = RETRY_USEC,
        .retry_max_usec = RETRY_USEC,
};

/* Other nodes accept this node only while its certificate is in the cluster file system. */
static void links_check_published(Links *l)
{
        if (l->certs && !background_task_is_running(l->core, &links_background_task) && !certs_are_published(l->certs))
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
        background_tasks_notify(l->core, &(BackgroundEvent) { WAKE_ON_MEMBERS });
}

void links_look(Links *l)
{
        background_task_schedule(l->core, &links_background_task, 0);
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
                return error_set(err, -EHOSTDOWN,
                                 MSG(CANNOT_CONNECT_NODE_COROSYNC,
                                     "can't connect to node '%s': Corosync on this node does not know it"),
                                 call->node);
        if (!m->is_online && !call->tries_offline)
                return error_set(err, -EHOSTDOWN,
                                 PUBLIC_MSG(NODE_NOT_CONNECTED, "can't connect to node '%s': it is offline", node),
                                 call->node);
        if (!l->certs)
                return error_set(err, -EAGAIN,
                                 MSG(CANNOT_CONNECT_NODE_YET,
                                     "can't connect to node '%s' yet: this node has no certificate of the cluster%s%s"),
                                 call->node, l->why.code ? ": " : "",
                                 l->why.code ? l->why.text
                                             : MSG(GETS_ONE_SOON_QUORUM, "; it gets one as soon as there is quorum"));
        if (!l->remote)
                r = remote_new(&l->remote, l->core->event, l->core->node_grace_s * USEC_PER_SEC);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CONNECT_TO_NODE, "can't connect to node '%s': %s"), call->node,
                                 strerror(-r));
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

        if (!l)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        l->core = core;
        l->port = port > 0 ? port : LINKS_PORT;
        l->listen = listen ? strdup(listen) : NULL;
        if ((listen && !l->listen) || str_printf(&l->dir, "%s/storaged", core->paths.priv) < 0 ||
            str_printf(&l->key, "%s/node.key", core->paths.lib) < 0 || trust_new(&l->trust, l->dir) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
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
        (void) certs_free(l->certs);
        (void) trust_free(l->trust);
        free(l->told_address);
        free(l->listen);
        free(l->key);
        free(l->dir);
        free(l);
        return NULL;
}

unsigned links_get_port(const Links *l)
{
        return l->port;
}
