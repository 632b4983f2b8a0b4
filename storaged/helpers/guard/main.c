/* SPDX-License-Identifier: GPL-2.0-or-later */
/* storaged-guard: holds the watchdog, and pauses the HA guests of a node that loses the cluster. */
#include <getopt.h>
#include <malloc.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <systemd/sd-daemon.h>

#include "base/log.h"
#include "base/paths.h"
#include "base/try.h"
#include "helpers/guard/guard.h"

#define USAGE "Usage: storaged-guard [--root DIR]\n"

/*
 * Locks the memory and gets real-time priority. A failure is safe: if the guard stalls, the watchdog resets the node.
 */
static void stay_responsive(void)
{
        const struct sched_param priority = { .sched_priority = sched_get_priority_max(SCHED_RR) };

        /* Use one malloc arena, because a second one for the quorum check's thread would lock another 64 MiB. */
        (void) mallopt(M_ARENA_MAX, 1);
        if (mlockall(MCL_CURRENT | MCL_FUTURE) < 0)
                log_warning("can't lock the memory: %s", strerror(errno));
        if (sched_setscheduler(0, SCHED_RR, &priority) < 0)
                log_warning("can't get real-time priority: %s", strerror(errno));
}

/* Exits with the watchdog armed, because the signal may be part of a restart, and other nodes rely on the watchdog. */
static int on_signal(sd_event_source *source, const struct signalfd_siginfo *info, void *userdata)
{
        Guard *g = userdata;
        HaGuard trial = g->rules;

        (void) source, (void) info;
        if (g->rules.timeout_s > 0) {
                /*
                 * If there is no recent quorum check, pause the guests before exiting. Closing the watchdog feeds it
                 * once more, which delays the node's reset.
                 */
                g->rules.is_paused |= !ha_guard_resume(&trial, now_usec(), now_usec());
                g->is_saved &= g->rules.is_paused == g->state.is_paused;
                guard_act(g);
                log_warning("the watchdog stays armed: it resets this node in %u s unless storaged-guard starts again",
                            g->rules.timeout_s);
        }
        return sd_event_exit(g->event, 0);
}

static int create_event_loop(Guard *g, sd_event **ret)
{
        TRY(sd_event_new(ret));
        TRY(sd_event_add_signal(*ret, NULL, SIGTERM, on_signal, g));
        return sd_event_add_signal(*ret, NULL, SIGINT, on_signal, g);
}

static int run(const char *root, struct storaged_error *err)
{
        AUTO(sd_event_unrefp) sd_event *event = NULL;
        AUTO(guard_close)
        Guard g = { .root = root, .directory = -EBADF, .quorum_check_file = -EBADF, .device = -EBADF };
        sigset_t signals;
        int r;

        (void) sigemptyset(&signals);
        (void) sigaddset(&signals, SIGTERM);
        (void) sigaddset(&signals, SIGINT);
        (void) sigprocmask(SIG_BLOCK, &signals, NULL);
        (void) signal(SIGPIPE, SIG_IGN);
        r = create_event_loop(&g, &event);
        if (r < 0)
                return error_set(err, r, "can't create the event loop: %s", strerror(-r));
        g.event = event;
        stay_responsive();
        TRY(guard_open(&g, err));
        TRY(guard_serve(&g, err));
        (void) sd_notify(false, "READY=1");
        r = sd_event_loop(event);
        return r < 0 ? error_set(err, r, "the event loop has failed: %s", strerror(-r)) : 0;
}

int main(int argc, char **argv)
{
        static const struct option options[] = {
                { "root", required_argument, NULL, 'r' },
                { "help", no_argument, NULL, 'h' },
                { "version", no_argument, NULL, 'V' },
                { 0 },
        };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(paths_deinit) Paths paths = PATHS_INIT;
        const char *root = getenv("STORAGED_ROOT");
        int c;

        while ((c = getopt_long(argc, argv, "h", options, NULL)) == 'r')
                root = optarg;
        if (c == 'h' || c == 'V')
                return fputs(c == 'h' ? USAGE : "storaged-guard " STORAGED_VERSION "\n", stdout) < 0;
        if (c != -1 || optind < argc) {
                (void) fputs(USAGE, stderr);
                return 2;
        }
        (void) umask(0077);
        log_open("storaged-guard", LOG_INFO);
        if (paths_init(&paths, root) < 0 || run(paths.root, &err) < 0) {
                log_error("%s", err.code ? err.text : "invalid root directory");
                return 1;
        }
        return 0;
}
