/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes behind the workers, and the pool that counts them. The pool owns a process from its start until the
 * kernel has released it, whatever its owner does. To end it, its socket is closed; after a while it is killed with its
 * group; if it still does not end, it hangs in the kernel and is counted as abandoned.
 */
#include "host/worker-process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/str.h"
#include "host/capabilities.h"
#include "host/pinned.h"

#define KILL_GRACE_USEC (2 * USEC_PER_SEC)
#define WORKER_SOCKET_FD 3
#define WORKER_PLUGIN_FD 4

static void process_free(Process *p)
{
        for (Process **i = &p->pool->processes; *i; i = &(*i)->next)
                if (*i == p) {
                        *i = p->next;
                        break;
                }
        p->pool->n_processes--;
        p->pool->n_abandoned -= p->is_abandoned;
        (void) sd_event_source_disable_unref(p->child);
        (void) sd_event_source_disable_unref(p->kill_timer);
        free(p->label);
        free(p);
}

static int on_kill_timer(sd_event_source *source, uint64_t usec, void *userdata);

void process_arm(Process *p, uint64_t after_usec)
{
        int r;

        if (p->kill_timer) {
                (void) sd_event_source_set_time_relative(p->kill_timer, after_usec);
                (void) sd_event_source_set_enabled(p->kill_timer, SD_EVENT_ONESHOT);
                return;
        }
        r = sd_event_add_time_relative(p->pool->event, &p->kill_timer, CLOCK_MONOTONIC, after_usec, 0, on_kill_timer,
                                       p);
        if (r < 0 && r != -ESTALE)             /* the loop is over: worker_pool_free() handles it */
                (void) kill(-p->pid, SIGKILL); /* without a timer, there is no grace period */
}

void process_kill(Process *p)
{
        if (p->is_killed)
                return;
        p->is_killed = true;
        if (kill(-p->pid, SIGKILL) < 0)
                (void) kill(p->pid, SIGKILL);
        process_arm(p, KILL_GRACE_USEC);
}

/* A grace period is over: kills the process, or if it was killed, gives it up, because it hangs in the kernel. */
static int on_kill_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        Process *p = userdata;

        (void) source;
        (void) usec;
        if (!p->is_killed) {
                process_kill(p);
        } else if (!p->is_abandoned) {
                p->is_abandoned = true;
                p->pool->n_abandoned++;
        }
        return 0;
}

static int on_child(sd_event_source *source, const siginfo_t *si, void *userdata)
{
        siginfo_t how = *si; /* a copy, because the source is freed with the process */
        Process *p = userdata;
        AUTO(freep) char *label = TAKE(p->label);
        worker_ended_fn ended = p->is_killed || how.si_code != CLD_EXITED || how.si_status != 0 ? p->ended : NULL;
        void *ended_userdata = p->ended_userdata;
        Worker *w;

        (void) source;
        if (p->worker)
                worker_drain(p->worker); /* it may have replied before it ended */
        w = p->worker;                   /* the reply may have made its owner free the worker */
        if (p->pool->on_end)
                p->pool->on_end(p->pool->on_end_userdata);
        process_free(p);
        if (w)
                worker_on_exit(w, &how);
        if (ended)
                ended(ended_userdata, label);
        return 0;
}

static const Powers *find_powers(const WorkerPool *pool, const char *plugin_path)
{
        for (const Powers *i = pool->powers; i; i = i->next)
                if (str_eq(i->plugin_path, plugin_path))
                        return i;
        return NULL;
}

static int process_spawn(WorkerPool *pool, const WorkerSpec *spec, int socket, pid_t *ret)
{
        const char *plugin_path = spec->plugin_path;
        AUTO(freep) char *more = NULL;
        const Powers *powers = find_powers(pool, plugin_path);
        char fd_arg[16], plugin_fd_arg[32], program[PINNED_PATH_MAX];
        const char *log_level = log_get_max_level() >= LOG_DEBUG ? "7" : "6";
        const char *argv[11] = { pool->worker_path, "--plugin", plugin_path, "--fd", fd_arg, "--log-level", log_level };
        size_t argc = 7;
        posix_spawn_file_actions_t actions;
        posix_spawnattr_t attr;
        sigset_t none, all;
        int r;

        if (spec->sees_all_attributes && powers && powers->capabilities &&
            str_printf(&more, "%s CAP_SYS_ADMIN", powers->capabilities) < 0)
                return -ENOMEM;
        (void) snprintf(fd_arg, sizeof(fd_arg), "%d", WORKER_SOCKET_FD);
        (void) sigemptyset(&none);
        (void) sigfillset(&all);
        r = posix_spawn_file_actions_init(&actions);
        if (r != 0)
                return -r;
        r = posix_spawnattr_init(&attr);
        if (r != 0) {
                (void) posix_spawn_file_actions_destroy(&actions);
                return -r;
        }
        (void) posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
        (void) posix_spawn_file_actions_adddup2(&actions, socket, WORKER_SOCKET_FD);
        if (powers && powers->plugin_fd >= 0) {
                (void) posix_spawn_file_actions_adddup2(&actions, powers->plugin_fd, WORKER_PLUGIN_FD);
                (void) snprintf(plugin_fd_arg, sizeof(plugin_fd_arg), "--plugin-fd=%d", WORKER_PLUGIN_FD);
                argv[argc++] = plugin_fd_arg;
        }
        if (powers && powers->capabilities) {
                argv[argc++] = "--capabilities";
                argv[argc] = more ?: powers->capabilities;
        }
        (void) posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
        (void) posix_spawnattr_setpgroup(&attr, 0);
        (void) posix_spawnattr_setsigmask(&attr, &none);
        (void) posix_spawnattr_setsigdefault(&attr, &all);
        r = posix_spawn(ret, pinned_get_path(pool->worker_fd, pool->worker_path, program), &actions, &attr,
                        (char **) argv, environ);
        (void) posix_spawnattr_destroy(&attr);
        (void) posix_spawn_file_actions_destroy(&actions);
        return -r;
}

int process_start(WorkerPool *pool, const WorkerSpec *spec, int socket, Worker *owner, Process **ret)
{
        Process *p = calloc(1, sizeof(*p));
        int r = -ENOMEM;

        if (!p)
                return r;
        p->label = strdup(spec->label);
        if (p->label)
                r = process_spawn(pool, spec, socket, &p->pid);
        if (r < 0) {
                free(p->label);
                free(p);
                return r;
        }
        p->ended = spec->ended;
        p->ended_userdata = spec->ended_userdata;
        p->pool = pool;
        p->next = pool->processes;
        pool->processes = p;
        pool->n_processes++;
        p->worker = owner;
        r = sd_event_add_child(pool->event, &p->child, p->pid, WEXITED, on_child, p);
        if (r < 0) {
                (void) process_abort(p);
                return r;
        }
        *ret = p;
        return 0;
}

Process *process_abort(Process *p)
{
        (void) kill(-p->pid, SIGKILL);
        (void) waitpid(p->pid, NULL, 0);
        process_free(p);
        return NULL;
}

/* --- the pool */

static Powers *powers_free(Powers *p)
{
        if (!p)
                return NULL;
        closep(&p->plugin_fd);
        free(p->plugin_path);
        free(p->capabilities);
        free(p);
        return NULL;
}
DEFINE_CLEANUP(Powers *, powers_free)

int worker_pool_learn(WorkerPool *p, const char *plugin_path, json_object *description)
{
        AUTO(powers_freep) Powers *powers = calloc(1, sizeof(*powers));
        int r;

        if (!powers)
                return -ENOMEM;
        powers->plugin_fd = pinned_open(plugin_path);
        r = capabilities_of(description, &powers->capabilities);
        if (r < 0)
                return r;
        powers->plugin_path = strdup(plugin_path);
        if (!powers->plugin_path)
                return -ENOMEM;
        powers->next = p->powers;
        p->powers = TAKE(powers);
        return 0;
}

int worker_pool_new(WorkerPool **ret, sd_event *event, const char *worker_path, const WorkerLimits *limits)
{
        AUTO(worker_pool_freep) WorkerPool *p = calloc(1, sizeof(*p));

        if (!p)
                return -ENOMEM;
        p->event = sd_event_ref(event);
        p->limits = *limits;
        p->worker_fd = pinned_open(worker_path); /* a missing program is reported when it is started */
        p->worker_path = strdup(worker_path);
        if (!p->worker_path)
                return -ENOMEM;

        *ret = TAKE(p);
        return 0;
}

static void process_wait_until(const Process *p, uint64_t until)
{
        AUTO(closep) int fd = (int) syscall(SYS_pidfd_open, p->pid, 0);
        struct pollfd end = { .fd = fd, .events = POLLIN };
        uint64_t now = now_usec();

        if (fd >= 0 && now < until)
                (void) poll(&end, 1, (int) ((until - now) / USEC_PER_MSEC));
}

/*
 * Idle workers see that their socket was closed and disconnect from their servers. A Ceph client that dies without this
 * leaves watches and capabilities behind, which block others for half a minute.
 */
static void pool_wait_for_ends(const WorkerPool *p)
{
        uint64_t until = now_usec() + END_GRACE_USEC;

        for (const Process *i = p->processes; i; i = i->next)
                if (!i->is_killed)
                        process_wait_until(i, until);
}

WorkerPool *worker_pool_free(WorkerPool *p)
{
        uint64_t until;

        if (!p)
                return NULL;
        pool_wait_for_ends(p);
        /* The owners have freed their workers. The remaining processes get no further grace period. */
        for (const Process *i = p->processes; i; i = i->next)
                (void) kill(-i->pid, SIGKILL);
        until = now_usec() + KILL_GRACE_USEC; /* one may hang in the kernel without having been abandoned yet */
        while (p->processes) {
                Process *process = p->processes;

                process->worker = NULL;
                if (!process->is_abandoned)
                        process_wait_until(process, until);
                (void) waitpid(process->pid, NULL, WNOHANG);
                process_free(process);
        }
        while (p->powers) {
                Powers *next = p->powers->next;

                powers_free(p->powers);
                p->powers = next;
        }
        (void) sd_event_unref(p->event);
        closep(&p->worker_fd);
        free(p->worker_path);
        free(p);
        return NULL;
}

unsigned worker_pool_count(const WorkerPool *p)
{
        return p->n_processes - p->n_abandoned;
}

unsigned worker_pool_count_abandoned(const WorkerPool *p)
{
        return p->n_abandoned;
}

WorkerLimits worker_pool_get_limits(const WorkerPool *p)
{
        return p->limits;
}

void worker_pool_set_group_check(WorkerPool *p, worker_group_fn fn, void *userdata)
{
        p->check_group = fn;
        p->check_group_userdata = userdata;
}

void worker_pool_set_release_check(WorkerPool *p, worker_release_fn fn, void *userdata)
{
        p->check_release = fn;
        p->check_release_userdata = userdata;
}

void worker_pool_watch(WorkerPool *p, void (*fn)(void *userdata), void *userdata)
{
        p->on_end = fn;
        p->on_end_userdata = userdata;
}

/* --- limits */

/*
 * The storages' own workers can't use the last quarter of the limit, so that definitions can be changed and tasks run.
 */
static unsigned limit_for(const WorkerPool *p, bool is_lasting)
{
        unsigned max = p->limits.max_workers, kept = max >= 4 ? max / 4 : max > 1;

        return is_lasting ? max - kept : max;
}

bool worker_pool_has_room(const WorkerPool *p)
{
        return worker_pool_count(p) < limit_for(p, true);
}

bool worker_pool_will_have_room(const WorkerPool *p)
{
        unsigned n = 0;

        for (const Process *i = p->processes; i; i = i->next)
                n += i->worker && !i->is_killed;
        return n < limit_for(p, true);
}

int worker_pool_check_limits(const WorkerPool *p, const WorkerSpec *spec, struct storaged_error *err)
{
        const char *label = spec->label;

        if (p->n_abandoned >= p->limits.max_abandoned && !spec->is_essential)
                return error_set(err, -EAGAIN,
                                 "%s: " MSG(CANNOT_START_WORKER_HANG,
                                            "can't start a worker, because %u workers hang in the kernel (limit %u): "
                                            "find the dead storage with 'pvesm status', or raise --max-abandoned"),
                                 label, p->n_abandoned, p->limits.max_abandoned);
        if (worker_pool_count(p) >= limit_for(p, spec->is_lasting))
                return error_set(err, -EAGAIN,
                                 "%s: " MSG(CANNOT_START_WORKER,
                                            "can't start a worker, because %u are running (limit %u%s): "
                                            "wait for tasks to end, or raise --max-workers"),
                                 label, worker_pool_count(p), p->limits.max_workers,
                                 spec->is_lasting ? ", a part of it reserved for tasks" : "");
        return 0;
}

const char *worker_pool_get_program(const WorkerPool *p)
{
        return p->worker_path;
}
