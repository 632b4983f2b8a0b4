/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that Corosync still works. libquorum can't show that, because it reports only changes, and a hung Corosync
 * reports nothing. So a thread sends messages through a Corosync process group of its own, and waits for them to
 * return.
 *
 * The thread may block forever, so it shares only a socket with the event loop. It writes its results to that socket,
 * and ends when the other side is closed.
 */
#include "base/try.h"
#include "cluster/quorum-check.h"

#include <corosync/cpg.h>
#include <corosync/votequorum.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/clock.h"

#define CHANNEL "storaged-guard"
#define BUSY_MS 100
#define LAST_CALL_USEC (2 * USEC_PER_SEC)
#define THREAD_STACK (2u << 20) /* cpg_dispatch() has a buffer of 1 MiB */

struct QuorumCheck {
        quorum_check_fn fn;
        void *userdata;
        uint64_t silence_usec;
        sd_event_source *io, *timer;
        bool is_overdue;
};

typedef struct Sender {
        int fd, cpg_fd;
        uint64_t interval_usec;
        cpg_handle_t cpg;
        votequorum_handle_t votequorum;
        bool is_delivered;
        void (*work)(struct Sender *s); /* returns when the connection fails */
} Sender;

/* --- sending messages through Corosync, in a thread that may block */

/* Serializes connecting to Corosync. libqb's table of handles has no lock, so two threads could get the same entry. */
static pthread_mutex_t handles_lock = PTHREAD_MUTEX_INITIALIZER;

static bool open_cpg(Sender *s, cpg_callbacks_t *callbacks)
{
        cs_error_t r;

        (void) pthread_mutex_lock(&handles_lock);
        r = cpg_initialize(&s->cpg, callbacks);
        (void) pthread_mutex_unlock(&handles_lock);
        return r == CS_OK;
}

static void close_cpg(const Sender *s)
{
        (void) pthread_mutex_lock(&handles_lock);
        (void) cpg_finalize(s->cpg);
        (void) pthread_mutex_unlock(&handles_lock);
}

/* Sleeps for `ms`. Returns false if the quorum check has been freed. */
static bool sender_sleep(const Sender *s, int ms)
{
        return poll(&(struct pollfd) { .fd = s->fd, .events = POLLRDHUP }, 1, ms) <= 0;
}

static void on_message(cpg_handle_t h, const struct cpg_name *group, uint32_t node, uint32_t pid, void *message,
                       size_t len)
{
        void *context = NULL;

        (void) group, (void) node, (void) pid, (void) message, (void) len;
        if (cpg_context_get(h, &context) == CS_OK)
                ((Sender *) context)->is_delivered = true;
}

static cs_error_t multicast(const Sender *s, void *message, size_t len)
{
        cs_error_t r;

        do
                r = cpg_mcast_joined(s->cpg, CPG_TYPE_AGREED, &(struct iovec) { message, len }, 1);
        while (r == CS_ERR_TRY_AGAIN && sender_sleep(s, BUSY_MS));
        return r;
}

static bool round_trip(Sender *s)
{
        struct pollfd fds[] = { { .fd = s->fd, .events = POLLIN }, { .fd = s->cpg_fd, .events = POLLIN } };
        char byte = 0;
        cs_error_t r;

        s->is_delivered = false;
        r = multicast(s, &byte, 1);
        while (r == CS_OK && !s->is_delivered) {
                if (poll(fds, 2, -1) < 0 && errno != EINTR)
                        return false;
                if (fds[0].revents || (fds[1].revents & POLLHUP))
                        return false;
                r = cpg_dispatch(s->cpg, CS_DISPATCH_ALL);
        }
        return r == CS_OK;
}

/*
 * Sends two messages through the cluster in turn, and then reports the quorum to the event loop. One message would not
 * prove that the quorum is current: a Corosync that resumes after a pause may deliver one message with the ring's token
 * that it still holds, but not a second.
 */
static bool send_heartbeat(Sender *s)
{
        QuorumCheckResult b = { .usec = now_usec() };
        struct votequorum_info info;
        cs_error_t r;

        for (int i = 0; i < 2; i++)
                if (!round_trip(s))
                        return false;
        r = votequorum_getinfo(s->votequorum, 0, &info);
        if (r != CS_OK)
                return r == CS_ERR_TRY_AGAIN;
        b.is_quorate = info.flags & VOTEQUORUM_INFO_QUORATE;
        b.votes = info.total_votes;
        b.threshold = info.quorum;
        b.expected = info.highest_expected;
        (void) send(s->fd, &b, sizeof(b), MSG_NOSIGNAL | MSG_DONTWAIT); /* a later result replaces a lost one */
        return true;
}

/*
 * Sends a heartbeat, and sleeps for the rest of the interval. If Corosync has delayed the heartbeat, its result is
 * already old, so the next heartbeat follows at once.
 */
static bool heartbeat_and_sleep(Sender *s)
{
        uint64_t now, next = now_usec() + s->interval_usec;

        if (!send_heartbeat(s))
                return false;
        now = now_usec();
        return sender_sleep(s, next > now ? (int) ((next - now) / USEC_PER_MSEC) : 0);
}

static bool join_group(Sender *s, const struct cpg_name *group)
{
        return cpg_context_set(s->cpg, s) == CS_OK && cpg_fd_get(s->cpg, &s->cpg_fd) == CS_OK &&
               cpg_join(s->cpg, group) == CS_OK;
}

static bool join(Sender *s)
{
        struct cpg_name group = { 0 };
        unsigned node = 0;

        if (cpg_local_get(s->cpg, &node) != CS_OK)
                return false;
        group.length = (uint32_t) snprintf(group.value, sizeof(group.value), "storaged-pulse-%u-%d", node, gettid());
        return join_group(s, &group);
}

static void send_heartbeats(Sender *s)
{
        if (!open_cpg(s, &(cpg_callbacks_t) { .cpg_deliver_fn = on_message }))
                return;
        if (votequorum_initialize(&s->votequorum, NULL) == CS_OK) {
                for (bool is_up = join(s); is_up;)
                        is_up = heartbeat_and_sleep(s);
                (void) votequorum_finalize(s->votequorum);
        }
        close_cpg(s);
}

static void pass_on(cpg_handle_t h, const void *message, size_t len)
{
        void *context = NULL;

        if (cpg_context_get(h, &context) == CS_OK)
                (void) send(((Sender *) context)->fd, message, len, MSG_NOSIGNAL);
}

static void on_channel_message(cpg_handle_t h, const struct cpg_name *group, uint32_t node, uint32_t pid, void *message,
                               size_t len)
{
        (void) group, (void) node, (void) pid;
        pass_on(h, message, len);
}

static void on_channel_members(cpg_handle_t h, const struct cpg_name *group, const struct cpg_address *members,
                               size_t n_members, const struct cpg_address *left, size_t n_left,
                               const struct cpg_address *joined, size_t n_joined)
{
        bool is_gap = n_joined > 0;

        (void) group, (void) members, (void) n_members, (void) joined;
        for (size_t i = 0; i < n_left; i++)
                is_gap |= left[i].reason != CPG_REASON_NODEDOWN;
        if (is_gap)
                pass_on(h, QUORUM_CHECK_GAP, sizeof(QUORUM_CHECK_GAP) - 1);
}

static bool relay(Sender *s, char *buffer)
{
        struct pollfd fds[] = { { .fd = s->fd, .events = POLLIN }, { .fd = s->cpg_fd, .events = POLLIN } };
        ssize_t len;

        if ((poll(fds, 2, -1) < 0 && errno != EINTR) || ((fds[0].revents | fds[1].revents) & ~POLLIN))
                return false;
        len = recv(s->fd, buffer, QUORUM_CHECK_MESSAGE_MAX, MSG_DONTWAIT);
        if (len > 0 && multicast(s, buffer, (size_t) len) != CS_OK)
                return false;
        return cpg_dispatch(s->cpg, CS_DISPATCH_ALL) == CS_OK;
}

static void keep_relaying(Sender *s)
{
        AUTO(freep) char *buffer = malloc(QUORUM_CHECK_MESSAGE_MAX);

        if (!buffer || !open_cpg(s, &(cpg_callbacks_t) { on_channel_message, on_channel_members }))
                return;
        for (bool is_up = join_group(s, &(struct cpg_name) { sizeof(CHANNEL) - 1, CHANNEL }); is_up;)
                is_up = relay(s, buffer);
        close_cpg(s);
}

static void *sender_run(void *userdata)
{
        AUTO(freep) Sender *s = userdata;

        do
                s->work(s);
        while (sender_sleep(s, 2 * BUSY_MS));
        closep(&s->fd);
        return NULL;
}

/* --- starting the thread and receiving its results, on the event loop */

/* Starts the thread. On success, the thread owns the descriptor. */
static int sender_start(int *fd, void (*work)(Sender *s), uint64_t interval_usec)
{
        AUTO(freep) Sender *s = calloc(1, sizeof(*s));
        pthread_attr_t attr;
        pthread_t thread;
        int r = s ? pthread_attr_init(&attr) : ENOMEM;

        if (r != 0)
                return -r;
        s->fd = *fd;
        s->work = work;
        s->interval_usec = interval_usec;
        (void) pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
        (void) pthread_attr_setstacksize(&attr, THREAD_STACK);
        r = pthread_create(&thread, &attr, sender_run, s);
        (void) pthread_attr_destroy(&attr);
        if (r != 0)
                return -r;
        (void) TAKE(s);
        *fd = -EBADF;
        return 0;
}

static void expect(QuorumCheck *p, uint64_t usec)
{
        (void) sd_event_source_set_time(p->timer, now_usec() + usec);
        (void) sd_event_source_set_enabled(p->timer, SD_EVENT_ONESHOT);
}

static int on_heartbeat(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        QuorumCheck *p = userdata;
        QuorumCheckResult b;

        (void) source, (void) events;
        if (recv(fd, &b, sizeof(b), MSG_DONTWAIT) != (ssize_t) sizeof(b))
                return 0;
        p->is_overdue = false;
        expect(p, p->silence_usec);
        p->fn(p->userdata, &b);
        return 0;
}

/*
 * Reports that the thread has delivered no result in time. Before that, the thread gets some extra time, because the
 * cause may be that this whole process was stopped.
 */
static int on_silence(sd_event_source *source, uint64_t usec, void *userdata)
{
        QuorumCheck *p = userdata;

        (void) source, (void) usec;
        if (p->is_overdue) {
                p->fn(p->userdata, NULL);
                return 0;
        }
        p->is_overdue = true;
        expect(p, LAST_CALL_USEC);
        return 0;
}

DEFINE_CLEANUP(QuorumCheck *, quorum_check_free)

int quorum_check_new(QuorumCheck **ret, sd_event *event, uint64_t interval_usec, uint64_t silence_usec,
                     quorum_check_fn fn, void *userdata)
{
        AUTO(quorum_check_freep) QuorumCheck *p = malloc(sizeof(*p));
        AUTO(closep) int ours = -EBADF, theirs = -EBADF;
        int pair[2];

        if (!p)
                return -ENOMEM;
        *p = (QuorumCheck) { .fn = fn, .userdata = userdata, .silence_usec = silence_usec };
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
                return -errno;
        ours = pair[0];
        theirs = pair[1];
        TRY(sd_event_add_io(event, &p->io, ours, EPOLLIN, on_heartbeat, p));
        (void) sd_event_source_set_io_fd_own(p->io, true); /* can't fail for a source of this type */
        (void) TAKE_FD(ours);
        TRY(sd_event_add_time(event, &p->timer, CLOCK_MONOTONIC, now_usec() + silence_usec, 0, on_silence, p));
        TRY(sender_start(&theirs, send_heartbeats, interval_usec));
        *ret = TAKE(p);
        return 0;
}

QuorumCheck *quorum_check_free(QuorumCheck *p)
{
        if (!p)
                return NULL;
        (void) sd_event_source_disable_unref(p->io);
        (void) sd_event_source_disable_unref(p->timer);
        free(p);
        return NULL;
}

int quorum_check_open_channel(void)
{
        AUTO(closep) int ours = -EBADF, theirs = -EBADF;
        int pair[2];

        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
                return -errno;
        ours = pair[0];
        theirs = pair[1];
        TRY(sender_start(&theirs, keep_relaying, 0));
        return TAKE_FD(ours);
}
