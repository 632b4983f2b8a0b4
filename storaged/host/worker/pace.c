/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/pace.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fs.h"

#define NAP_MSEC 50       /* the longest sleep before the caller checks for a new rate or a cancellation */
#define CREDIT_SECONDS .1 /* after a stall, a transfer may exceed its rate to make up at most this much time */
#define RELAY_CHUNK (128u << 10)

bool pace_wait(Pace *p, uint64_t rate)
{
        uint64_t now = now_usec();
        double credit = (double) rate * CREDIT_SECONDS, msec;

        if (rate == 0) {
                *p = (Pace) { 0 };
                return false;
        }
        if (p->usec > 0)
                p->ahead -= (double) (now - p->usec) * (double) rate / USEC_PER_SEC;
        p->usec = now;
        if (p->ahead < -credit)
                p->ahead = -credit;
        msec = p->ahead * 1000 / (double) rate;
        if (msec < 1)
                return false;
        (void) poll(NULL, 0, msec < NAP_MSEC ? (int) msec : NAP_MSEC);
        return true;
}

static int relay_copy(PaceRelay *r)
{
        AUTO(freep) char *buf = malloc(RELAY_CHUNK);
        int result = buf ? 0 : -ENOMEM;
        Pace pace = { 0 };

        while (result >= 0 && !r->is_ending) {
                ssize_t n;

                if (pace_wait(&pace, *r->rate) ||
                    poll(&(struct pollfd) { .fd = r->from, .events = POLLIN }, 1, NAP_MSEC) <= 0)
                        continue;
                n = read(r->from, buf, RELAY_CHUNK);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n <= 0)
                        return n < 0 ? -errno : 0;
                pace.ahead += (double) n;
                result = fs_write_all(r->to, buf, (size_t) n);
        }
        return result;
}

static void *relay_run(void *userdata)
{
        PaceRelay *r = userdata;

        r->result = relay_copy(r);
        (void) shutdown(r->ours, SHUT_RDWR); /* the program sees the end of the stream */
        return NULL;
}

int pace_relay_begin(PaceRelay *r, const PaceRate *rate, bool is_output, int *fd)
{
        int fds[2], e;

        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
                return -errno;
        r->rate = rate;
        r->ours = fds[0];
        r->theirs = fds[1];
        r->from = is_output ? r->ours : *fd;
        r->to = is_output ? *fd : r->ours;
        e = pthread_create(&r->thread, NULL, relay_run, r);
        if (e != 0) {
                r->rate = NULL;
                closep(&r->ours);
                closep(&r->theirs);
                return -e;
        }
        *fd = r->theirs;
        return 0;
}

int pace_relay_end(PaceRelay *r, bool flush)
{
        if (!r->rate)
                return 0;
        r->is_ending = !flush;
        closep(&r->theirs);
        (void) pthread_join(r->thread, NULL);
        closep(&r->ours);
        r->rate = NULL;
        return flush ? r->result : 0;
}
