/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guard of the cluster directory. A lane is a thread with at most one job. A caller waits for its job up to a
 * timeout; after that the job belongs to the thread, and until the thread returns, other callers find the lane busy and
 * give up at once. So a file system that hangs delays the event loop by one timeout, not by one for each call. There
 * are two lanes, because without quorum writes may hang while reads are answered.
 *
 * A directory is guarded once a user-space file system was seen on it. When that is gone, the bare directory below it
 * must not be taken for the cluster's: the thread checks the mount before each job. There is one guard per process, as
 * there is one cluster directory; the daemon sets it up, workers never do.
 */
#include "base/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/vfs.h>
#include <time.h>

#include <storaged/cleanup.h>

#include "base/clock.h"

#define STACK_BYTES (256u << 10)

typedef struct Waiter {
        TAILQ_ENTRY(Waiter) entry;
} Waiter;

typedef struct Lane {
        pthread_mutex_t mutex;
        pthread_cond_t work, done;
        TAILQ_HEAD(, Waiter) waiters;
        GuardJob *job; /* the thread's current job; NULL: idle */
        bool is_taken; /* by the thread */
        uint64_t begun_usec;
        pthread_t thread;
        bool has_thread, is_ending;
} Lane;

static struct Guard {
        char *dir;
        size_t len;
        int mounts_fd;
        _Atomic uint64_t checked_version; /* of the mounts, when the file system was last found there */
        Lane lanes[N_GUARD_LANES];
} guard;

/* A number that changes when anything is mounted or unmounted. Without /proc, it changes each time. */
static uint64_t get_mounts_version(void)
{
        static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* only one caller of poll() sees a change */
        static uint64_t version = 1;
        uint64_t found;

        (void) pthread_mutex_lock(&mutex);
        if (guard.mounts_fd < 0 || poll(&(struct pollfd) { guard.mounts_fd, POLLPRI }, 1, 0) != 0)
                version++;
        found = version;
        (void) pthread_mutex_unlock(&mutex);
        return found;
}

/* For statfs(), pmxcfs walks all its files, so a call for each file would make every scan quadratic. */
int guard_check_mounted(void)
{
        struct statfs st;
        uint64_t version;

        if (!guard.dir)
                return 0;
        version = get_mounts_version();
        if (version == guard.checked_version)
                return 0;
        if (statfs(guard.dir, &st) < 0)
                return -errno;
        if ((unsigned long) st.f_type != FUSE_SUPER_MAGIC)
                return -ENOTCONN;
        guard.checked_version = version;
        return 0;
}

static void *lane_main(void *userdata)
{
        Lane *l = userdata;

        (void) pthread_mutex_lock(&l->mutex);
        for (;;) {
                GuardJob *job;

                while ((!l->job || l->is_taken) && !l->is_ending)
                        (void) pthread_cond_wait(&l->work, &l->mutex);
                if (l->is_ending)
                        break;
                l->is_taken = true;
                job = l->job;
                (void) pthread_mutex_unlock(&l->mutex);
                job->r = guard_check_mounted();
                if (job->r >= 0 && !job->is_left)
                        job->run(job);
                (void) pthread_mutex_lock(&l->mutex);
                job->is_done = true;
                if (job->is_left) {
                        job->free(job);
                        l->job = NULL;
                        l->is_taken = false;
                }
                (void) pthread_cond_broadcast(&l->done);
        }
        (void) pthread_mutex_unlock(&l->mutex);
        return NULL;
}

static int lane_start(Lane *l)
{
        sigset_t all, before;
        pthread_attr_t attr;
        int r;

        (void) pthread_attr_init(&attr);
        (void) pthread_attr_setstacksize(&attr, STACK_BYTES);
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are handled by the event loop */
        r = pthread_create(&l->thread, &attr, lane_main, l);
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        (void) pthread_attr_destroy(&attr);
        l->has_thread = r == 0;
        return -r;
}

int guard_set(const char *dir)
{
        pthread_condattr_t attr;
        char *copy;

        if (guard.dir)
                return 0;
        copy = strdup(dir);
        if (!copy)
                return -ENOMEM;
        (void) pthread_condattr_init(&attr);
        (void) pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
        for (size_t i = 0; i < N_GUARD_LANES; i++) {
                TAILQ_INIT(&guard.lanes[i].waiters);
                (void) pthread_mutex_init(&guard.lanes[i].mutex, NULL);
                (void) pthread_cond_init(&guard.lanes[i].work, NULL);
                (void) pthread_cond_init(&guard.lanes[i].done, &attr);
        }
        (void) pthread_condattr_destroy(&attr);
        guard.mounts_fd = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
        guard.len = strlen(copy);
        guard.dir = copy;
        return 0;
}

/* True: it has ended. */
static bool lane_end(Lane *l)
{
        bool is_idle;

        (void) pthread_mutex_lock(&l->mutex);
        is_idle = !l->job;
        l->is_ending = true;
        (void) pthread_cond_signal(&l->work);
        (void) pthread_mutex_unlock(&l->mutex);
        if (!l->has_thread)
                return true;
        if (is_idle)
                (void) pthread_join(l->thread, NULL);
        else
                (void) pthread_detach(l->thread);
        return is_idle;
}

void guard_end(void)
{
        bool are_ended = true;

        if (!guard.dir)
                return;
        for (size_t i = 0; i < N_GUARD_LANES; i++)
                are_ended &= lane_end(&guard.lanes[i]);
        if (!are_ended)
                return;
        for (size_t i = 0; i < N_GUARD_LANES; i++) {
                (void) pthread_mutex_destroy(&guard.lanes[i].mutex);
                (void) pthread_cond_destroy(&guard.lanes[i].work);
                (void) pthread_cond_destroy(&guard.lanes[i].done);
        }
        closep(&guard.mounts_fd);
        free(guard.dir);
        guard = (struct Guard) { 0 };
}

bool guard_covers(const char *path)
{
        return guard.dir && strncmp(path, guard.dir, guard.len) == 0 &&
               (path[guard.len] == '/' || path[guard.len] == '\0');
}

/* Call with the lane's mutex held. False: timed out. */
static bool lane_wait(Lane *l, uint64_t until_usec)
{
        struct timespec ts = { .tv_sec = (time_t) (until_usec / USEC_PER_SEC),
                               .tv_nsec = (long) (until_usec % USEC_PER_SEC) * 1000 };

        return pthread_cond_timedwait(&l->done, &l->mutex, &ts) != ETIMEDOUT;
}

/* In order, or a thread that reads file after file would take the lane again before any other caller wakes up. */
static int lane_wait_turn(Lane *l, uint64_t bound_usec)
{
        Waiter self;
        int r = 0;

        TAILQ_INSERT_TAIL(&l->waiters, &self, entry);
        while (r >= 0 && (l->job || TAILQ_FIRST(&l->waiters) != &self)) {
                if (l->job && now_usec() >= l->begun_usec + bound_usec)
                        r = -ETIMEDOUT;
                else
                        (void) lane_wait(l, (l->job ? l->begun_usec : now_usec()) + bound_usec);
        }
        TAILQ_REMOVE(&l->waiters, &self, entry);
        return r;
}

int guard_run(enum guard_lane lane, GuardJob *job, uint64_t bound_usec)
{
        Lane *l = &guard.lanes[lane];
        int r = 0;

        (void) pthread_mutex_lock(&l->mutex);
        if (!l->has_thread)
                r = lane_start(l);
        if (r >= 0)
                r = lane_wait_turn(l, bound_usec);
        if (r >= 0) {
                job->is_done = false;
                l->job = job;
                l->begun_usec = clock_usec(CLOCK_MONOTONIC);
                (void) pthread_cond_signal(&l->work);
                while (!job->is_done && lane_wait(l, l->begun_usec + bound_usec))
                        ;
                if (job->is_done) {
                        l->job = NULL;
                        l->is_taken = false;
                        (void) pthread_cond_broadcast(&l->done); /* others may wait for the lane */
                } else {
                        job->is_left = true;
                        r = -ETIMEDOUT;
                        job = NULL; /* the thread's */
                }
        }
        (void) pthread_mutex_unlock(&l->mutex);
        if (r < 0 && job)
                job->free(job);
        return r;
}

uint64_t guard_get_silence_usec(void)
{
        uint64_t longest = 0, now = clock_usec(CLOCK_MONOTONIC);

        for (size_t i = 0; guard.dir && i < N_GUARD_LANES; i++) {
                Lane *l = &guard.lanes[i];

                (void) pthread_mutex_lock(&l->mutex);
                if (l->job && now > l->begun_usec + longest) /* another thread may have begun it after `now` */
                        longest = now - l->begun_usec;
                (void) pthread_mutex_unlock(&l->mutex);
        }
        return longest;
}

bool guard_is_slow(void)
{
        return guard_get_silence_usec() >= GUARD_GLANCE_USEC;
}

bool guard_is_hanging(void)
{
        return guard_get_silence_usec() >= GUARD_READ_USEC;
}
