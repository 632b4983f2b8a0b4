/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libquorum and libcmap on the event loop. Once connected, libquorum has a descriptor that becomes readable when
 * something has happened, and reading the event never blocks. But connecting, and every query of cmap, waits for a
 * reply, which a stopped or overloaded Corosync does not send. So a short-lived thread does these; it is called a look
 * and returns its result through a pipe. At most one look runs at a time. If it hangs, it is left alone: it owns the
 * data that it works on, and the daemon continues with what it knows.
 *
 * libquorum does not report that an offline node was removed from the configuration. So cmap is tracked, too: a change
 * of the node list starts a look.
 *
 * Invariant: while a look runs, only its thread uses the library handles in it.
 */
#include <corosync/cmap.h>
#include <corosync/corotypes.h>
#include <corosync/quorum.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/pages.h"
#include "base/str.h"
#include "cluster/member-source.h"

#define RECONNECT_USEC (USEC_PER_SEC / 2)
#define LOOK_STACK (256u << 10)
#define DISPATCH_STACK (1u << 20) /* the buffer of quorum_dispatch() and cmap_dispatch() */
#define MEMBERS_MAX 256u

typedef struct Look {
        int pipe; /* owned; the result is written here */
        bool wants_quorum;
        bool has_quorum; /* the handles below are connected and track changes */
        quorum_handle_t quorum;
        bool has_cmap;
        cmap_handle_t cmap;
        struct MemberSource *owner; /* for callbacks on the loop; the thread does not access it */
        bool has_list;
        MemberList list;
} Look;

struct MemberSource {
        MemberEvents events;
        sd_event *event;
        int pipe[2];
        sd_event_source *pipe_io, *quorum_io, *cmap_io, *timer;
        bool is_looking, look_again;
        bool has_quorum; /* both handles are connected */
        quorum_handle_t quorum;
        cmap_handle_t cmap;
};

static Look *look_free(Look *k)
{
        if (!k)
                return NULL;
        if (k->has_quorum)
                (void) quorum_finalize(k->quorum);
        if (k->has_cmap)
                (void) cmap_finalize(k->cmap);
        VEC_DEINIT(&k->list.nodes);
        closep(&k->pipe);
        free(k);
        return NULL;
}
DEFINE_CLEANUP(Look *, look_free)

/* --- in the thread */

static bool get_string(cmap_handle_t h, const char *key, char *ret, size_t size)
{
        char *s = NULL;

        if (cmap_get_string(h, key, &s) != CS_OK) /* a failure halfway leaves `s` pointing to freed memory */
                return false;
        (void) snprintf(ret, size, "%s", s);
        free(s);
        return true;
}

/* corosync.conf may have a host name instead of an address. */
static void resolve(char *ip, size_t size)
{
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
        struct addrinfo *found = NULL;
        char numeric[64];

        if (getaddrinfo(ip, NULL, &hints, &found) != 0)
                return;
        if (getnameinfo(found->ai_addr, found->ai_addrlen, numeric, sizeof(numeric), NULL, 0, NI_NUMERICHOST) == 0)
                (void) snprintf(ip, size, "%s", numeric);
        freeaddrinfo(found);
}

static void read_other_links(cmap_handle_t h, unsigned pos, Member *n)
{
        char key[CMAP_KEYNAME_MAXLEN + 1];

        for (unsigned i = 1; i < MEMBER_LINKS_MAX; i++) {
                char *ip = n->other_ips[i - 1];

                (void) snprintf(key, sizeof(key), "nodelist.node.%u.ring%u_addr", pos, i);
                if (get_string(h, key, ip, sizeof(n->other_ips[0])))
                        resolve(ip, sizeof(n->other_ips[0]));
        }
}

static void read_node(cmap_handle_t h, unsigned pos, MemberList *list)
{
        char key[CMAP_KEYNAME_MAXLEN + 1];
        Member n = { 0 };

        (void) snprintf(key, sizeof(key), "nodelist.node.%u.nodeid", pos);
        if (cmap_get_uint32(h, key, &n.id) != CS_OK)
                return;
        (void) snprintf(key, sizeof(key), "nodelist.node.%u.ring0_addr", pos);
        (void) get_string(h, key, n.ip, sizeof(n.ip));
        (void) snprintf(key, sizeof(key), "nodelist.node.%u.name", pos);
        if (!get_string(h, key, n.name, sizeof(n.name)))
                (void) snprintf(n.name, sizeof(n.name), "%s", n.ip);
        resolve(n.ip, sizeof(n.ip));
        read_other_links(h, pos, &n);
        for (size_t i = 0; !n.ip[0] && i < MEMBER_LINKS_MAX - 1; i++) /* link 0 was removed */
                memcpy(n.ip, n.other_ips[i], sizeof(n.ip));
        (void) snprintf(key, sizeof(key), "nodelist.node.%u.quorum_votes", pos);
        if (cmap_get_uint32(h, key, &n.votes) != CS_OK)
                n.votes = 1;
        n.is_local = n.id == list->local_id;
        (void) VEC_PUSH(&list->nodes, n); /* if there is no memory, the node is missing until the next look */
}

static uint32_t get_number(cmap_handle_t h, const char *key, uint32_t otherwise)
{
        uint32_t n = 0;

        return cmap_get_uint32(h, key, &n) == CS_OK ? n : otherwise;
}

static bool get_flag(cmap_handle_t h, const char *key)
{
        uint8_t flag = 0;

        return cmap_get_uint8(h, key, &flag) == CS_OK && flag != 0;
}

/* The other numbers are Corosync's defaults. */
static void read_rules(cmap_handle_t h, MemberList *list)
{
        list->expected_votes = get_number(h, "quorum.expected_votes", 0);
        list->is_two_node = get_flag(h, "runtime.votequorum.two_node"); /* it ignores the option where it can't apply */
        list->is_last_man_standing = get_flag(h, "quorum.last_man_standing");
        list->allows_downscale = get_flag(h, "quorum.allow_downscale");
        list->stall_ms = get_number(h, "runtime.config.totem.token", 3000) +
                         get_number(h, "runtime.config.totem.consensus", 3600) +
                         (list->device_votes > 0 ? get_number(h, "quorum.device.sync_timeout", 30000) : 0);
}

static bool read_list(MemberList *list)
{
        char key[CMAP_KEYNAME_MAXLEN + 1];
        cmap_iter_handle_t it;
        cmap_value_types_t type;
        cmap_handle_t h;
        size_t len;

        if (cmap_initialize(&h) != CS_OK)
                return false;
        (void) get_string(h, "totem.cluster_name", list->name, sizeof(list->name));
        if (cmap_get_uint64(h, "totem.config_version", &list->version) != CS_OK)
                list->version = 0;
        if (cmap_get_uint32(h, "runtime.votequorum.this_node_id", &list->local_id) != CS_OK)
                list->local_id = 0;
        if (cmap_iter_init(h, "nodelist.node.", &it) == CS_OK) {
                while (cmap_iter_next(h, it, key, &len, &type) == CS_OK) {
                        unsigned pos;
                        int end = 0;

                        if (sscanf(key, "nodelist.node.%u.nodeid%n", &pos, &end) == 1 && end > 0 && !key[end])
                                read_node(h, pos, list);
                }
                (void) cmap_iter_finalize(h, it);
        }
        if (get_string(h, "quorum.device.model", key, sizeof(key)) &&
            cmap_get_uint32(h, "quorum.device.votes", &list->device_votes) != CS_OK)
                list->device_votes = (uint32_t) list->nodes.n - 1; /* Corosync's default */
        read_rules(h, list);
        (void) cmap_finalize(h);
        return list->local_id != 0;
}

static void on_quorum(quorum_handle_t h, uint32_t is_quorate, struct quorum_ring_id ring, uint32_t n,
                      const uint32_t *members);

static void on_nodelist(quorum_handle_t h, struct quorum_ring_id ring, uint32_t n, const uint32_t *members,
                        uint32_t n_joined, const uint32_t *joined, uint32_t n_left, const uint32_t *left)
{
        (void) h, (void) ring, (void) n, (void) members, (void) n_joined, (void) joined, (void) n_left, (void) left;
}

static void on_config(cmap_handle_t h, cmap_track_handle_t track, int32_t event, const char *key,
                      struct cmap_notify_value new, struct cmap_notify_value old, void *userdata);

static bool look_follow_config(Look *k)
{
        const int32_t all = CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_MODIFY;
        cmap_track_handle_t track;

        if (cmap_initialize(&k->cmap) != CS_OK)
                return false;
        k->has_cmap = true;
        return cmap_track_add(k->cmap, "nodelist.", all | CMAP_TRACK_PREFIX, on_config, k->owner, &track) == CS_OK &&
               cmap_track_add(k->cmap, "totem.config_version", all, on_config, k->owner, &track) == CS_OK;
}

static void look_connect(Look *k)
{
        quorum_model_v1_data_t model = { 0 };
        uint32_t type = QUORUM_FREE;

        model.model = QUORUM_MODEL_V1;
        model.quorum_notify_fn = on_quorum;
        model.nodelist_notify_fn = on_nodelist;
        if (quorum_model_initialize(&k->quorum, QUORUM_MODEL_V1, (quorum_model_data_t *) &model, &type, NULL) != CS_OK)
                return;
        k->has_quorum = true;
        if (type == QUORUM_SET && quorum_trackstart(k->quorum, CS_TRACK_CURRENT | CS_TRACK_CHANGES) == CS_OK &&
            look_follow_config(k))
                return;
        (void) quorum_finalize(k->quorum);
        k->has_quorum = false;
}

static void *look_run(void *userdata)
{
        Look *k = userdata;

        if (k->wants_quorum)
                look_connect(k);
        if (!k->wants_quorum || k->has_quorum)
                k->has_list = read_list(&k->list);
        /*
         * A pointer is smaller than PIPE_BUF, so it is written completely or not at all. If nobody reads any more, free
         * it here.
         */
        if (write(k->pipe, &k, sizeof(k)) != (ssize_t) sizeof(k))
                (void) look_free(k);
        return NULL;
}

/* --- on the event loop */

static int source_look(MemberSource *s)
{
        AUTO(look_freep) Look *k = NULL;
        pthread_attr_t attr;
        pthread_t thread;
        int r;

        if (s->is_looking) {
                s->look_again = true;
                return 0;
        }
        k = calloc(1, sizeof(*k));
        if (!k)
                return -ENOMEM;
        k->owner = s;
        k->wants_quorum = !s->has_quorum;
        k->pipe = fcntl(s->pipe[1], F_DUPFD_CLOEXEC, 3);
        if (k->pipe < 0)
                return -errno;
        r = pthread_attr_init(&attr);
        if (r != 0)
                return -r;
        (void) pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
        (void) pthread_attr_setstacksize(&attr, LOOK_STACK);
        r = pthread_create(&thread, &attr, look_run, k);
        (void) pthread_attr_destroy(&attr);
        if (r != 0)
                return -r;
        (void) TAKE(k);
        s->is_looking = true;
        s->look_again = false;
        return 0;
}

static void source_look_later(MemberSource *s)
{
        (void) sd_event_source_set_time(s->timer, now_usec() + RECONNECT_USEC);
        (void) sd_event_source_set_enabled(s->timer, SD_EVENT_ONESHOT);
}

static void source_look_now(MemberSource *s)
{
        if (source_look(s) < 0)
                source_look_later(s);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        source_look_now(userdata);
        return 0;
}

static void source_disconnect(MemberSource *s)
{
        s->quorum_io = sd_event_source_disable_unref(s->quorum_io);
        s->cmap_io = sd_event_source_disable_unref(s->cmap_io);
        if (s->has_quorum) {
                (void) quorum_finalize(s->quorum);
                (void) cmap_finalize(s->cmap);
        }
        s->has_quorum = false;
}

static void on_quorum(quorum_handle_t h, uint32_t is_quorate, struct quorum_ring_id ring, uint32_t n,
                      const uint32_t *members)
{
        const void *context = NULL;
        MemberSource *s;

        (void) ring;
        if (quorum_context_get(h, &context) != CS_OK || !context)
                return;
        s = (MemberSource *) context;
        s->events.quorum(s->events.userdata, is_quorate != 0, members, n < MEMBERS_MAX ? n : MEMBERS_MAX);
        source_look_now(s);
}

static void source_lose(MemberSource *s)
{
        source_disconnect(s);
        source_look_later(s);
        s->events.lost(s->events.userdata);
}

/*
 * Debian 13 builds the libraries with -fstack-clash-protection, which touches every page of their buffer. It would stay
 * resident for the daemon's life. This frame lies where theirs did.
 */
__attribute__((noinline)) static void release_dispatch_stack(void)
{
        char frame[DISPATCH_STACK];

        pages_release(frame, sizeof(frame));
}

static void source_dispatched(MemberSource *s, cs_error_t r)
{
        release_dispatch_stack();
        if (r != CS_OK && r != CS_ERR_TRY_AGAIN)
                source_lose(s);
}

static void source_dispatch(MemberSource *s)
{
        source_dispatched(s, quorum_dispatch(s->quorum, CS_DISPATCH_ALL));
}

static int on_quorum_io(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        (void) source;
        (void) fd;
        (void) events;
        source_dispatch(userdata);
        return 0;
}

/* Corosync has read a changed configuration, or is about to. A look is answered only after that. */
static void on_config(cmap_handle_t h, cmap_track_handle_t track, int32_t event, const char *key,
                      struct cmap_notify_value new, struct cmap_notify_value old, void *userdata)
{
        MemberSource *s = userdata;

        (void) h, (void) track, (void) event, (void) key, (void) new, (void) old;
        s->look_again = true;
}

static void source_dispatch_config(MemberSource *s)
{
        source_dispatched(s, cmap_dispatch(s->cmap, CS_DISPATCH_ALL));
}

static int on_cmap_io(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        MemberSource *s = userdata;

        (void) source;
        (void) fd;
        (void) events;
        source_dispatch_config(s);
        if (s->look_again)
                source_look_now(s);
        return 0;
}

static int source_adopt(MemberSource *s, Look *k)
{
        int fd = -1, cmap_fd = -1;

        if (quorum_context_set(k->quorum, s) != CS_OK || quorum_fd_get(k->quorum, &fd) != CS_OK ||
            cmap_fd_get(k->cmap, &cmap_fd) != CS_OK ||
            sd_event_add_io(s->event, &s->quorum_io, fd, EPOLLIN, on_quorum_io, s) < 0 ||
            sd_event_add_io(s->event, &s->cmap_io, cmap_fd, EPOLLIN, on_cmap_io, s) < 0) {
                s->quorum_io = sd_event_source_disable_unref(s->quorum_io);
                return -EIO;
        }
        /* A request that arrives after a change of the members must not be answered by the old ones. */
        (void) sd_event_source_set_priority(s->quorum_io, SD_EVENT_PRIORITY_IMPORTANT);
        s->quorum = k->quorum;
        s->cmap = k->cmap;
        s->has_quorum = true;
        k->has_quorum = k->has_cmap = false;
        return 0;
}

static int on_finding(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        AUTO(look_freep) Look *k = NULL;
        MemberSource *s = userdata;
        bool is_new = false;

        (void) source;
        (void) events;
        if (read(fd, &k, sizeof(k)) != (ssize_t) sizeof(k)) {
                k = NULL;
                return 0;
        }
        s->is_looking = false;
        if (k->has_quorum && !s->has_quorum)
                is_new = source_adopt(s, k) == 0;
        if (s->has_quorum)
                source_dispatch_config(s);
        /* A list that was read during a change may be half old and half new. */
        if (k->has_list && !s->look_again)
                s->events.list(s->events.userdata, &k->list);
        if (is_new && s->has_quorum)
                source_dispatch(s); /* events from before we listened */
        if (!s->has_quorum || !k->has_list)
                source_look_later(s);
        else if (s->look_again)
                source_look_now(s);
        return 0;
}

void member_source_reread(MemberSource *s)
{
        source_look_now(s);
}

int member_source_new(MemberSource **ret, const MemberEvents *events, sd_event *event)
{
        AUTO(member_source_freep) MemberSource *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        *s = (MemberSource) { .events = *events, .event = sd_event_ref(event), .pipe = { -EBADF, -EBADF } };
        if (pipe2(s->pipe, O_CLOEXEC | O_NONBLOCK) < 0)
                return -errno;
        r = sd_event_add_io(event, &s->pipe_io, s->pipe[0], EPOLLIN, on_finding, s);
        if (r >= 0)
                r = sd_event_add_time(event, &s->timer, CLOCK_MONOTONIC, 0, USEC_PER_MSEC, on_timer, s);
        if (r < 0)
                return r;
        *ret = TAKE(s);
        return 0;
}

MemberSource *member_source_free(MemberSource *s)
{
        if (!s)
                return NULL;
        source_disconnect(s);
        (void) sd_event_source_disable_unref(s->pipe_io);
        (void) sd_event_source_disable_unref(s->timer);
        /*
         * A result that is already in the pipe is leaked. This happens only when the daemon ends or the node leaves its
         * cluster.
         */
        closep(&s->pipe[0]);
        closep(&s->pipe[1]);
        (void) sd_event_unref(s->event);
        free(s);
        return NULL;
}
