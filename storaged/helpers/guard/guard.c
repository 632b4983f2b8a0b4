/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Feeds the watchdog and pauses or kills HA guests, as the rules in modules/ha-state/rules/guard.h decide. The time of
 * the last quorum check is kept in a file, so a restarted guard continues counting from there. The guard's files are in
 * memory, and are not synced.
 */
#include "helpers/guard/guard.h"

#include <fcntl.h>
#include <sys/file.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "helpers/guard/device.h"
#include "helpers/guard/guests.h"

#define IDLE_USEC (10 * USEC_PER_SEC)
/* A heartbeat takes two messages, so its interval is twice that of a quorum check. */
#define HEARTBEAT_USEC (2 * HA_QUORUM_CHECK_INTERVAL_USEC)

void guard_drop_guest(Guard *g, size_t index)
{
        guard_release(g, &g->state.guests.items[index]);
        json_struct_deinit(guard_guest_fields, &g->state.guests.items[index]);
        VEC_REMOVE(&g->state.guests, index);
}

int guard_write(const Guard *g, const char *name, const char *text)
{
        AUTO(closep) int fd = openat(g->directory, "state.new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        int r = TRY(fd < 0 ? -errno : fs_write_all(fd, text, strlen(text)));

        return renameat(g->directory, "state.new", g->directory, name) < 0 ? -errno : r;
}

int guard_save(Guard *g, struct storaged_error *err)
{
        AUTO_JSON *o = NULL;
        const char *text;
        int r;

        g->state.timeout_s = g->rules.timeout_s;
        g->state.is_paused = g->rules.is_paused;
        g->state.is_condemned = g->rules.is_condemned;
        o = json_struct_new(guard_state_fields, &g->state);
        text = o ? json_text(o) : NULL;
        r = text ? guard_write(g, basename(GUARD_STATE), text) : -ENOMEM;
        g->is_saved = r >= 0;
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s" GUARD_STATE ": %s"), g->root, strerror(-r))
                     : 0;
}

int guard_arm(Guard *g, const char *device, unsigned timeout_s, int *passed, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *name = strdup(device);

        if (!name || str_printf(&path, "%s%s", g->root, device) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(device_arm(&g->device, path, passed, &timeout_s, err));
        if (timeout_s != g->rules.timeout_s)
                log_info("the watchdog %s is armed with %u s", path, timeout_s);
        g->rules.timeout_s = timeout_s;
        free(g->state.device);
        g->state.device = TAKE(name);
        return 0;
}

static bool is_driver_gone(int code)
{
        return code == -ENOENT || code == -ENODEV || code == -ENXIO;
}

/* Opens the watchdog that was last armed, unless its driver is gone or another program has taken it over. */
static int reopen_watchdog(Guard *g, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int none = -EBADF, r;

        if (str_printf(&path, "%s%s", g->root, g->state.device) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = device_open(&g->device, path, &none, NULL);
        if (r >= 0 || r == -EBUSY || is_driver_gone(r))
                return 0;
        return error_set(err, r, "can't open the watchdog %s to stop it: %s; it may reset this node", path,
                         strerror(-r));
}

int guard_stop_watchdog(Guard *g, bool may_be_running, struct storaged_error *err)
{
        if (may_be_running && g->state.device)
                TRY(reopen_watchdog(g, err));
        device_disarm(&g->device);
        return 0;
}

/* Feeds the watchdog. Returns the reason for a failure, or NULL. */
static const char *feed_watchdog(Guard *g, struct storaged_error *err)
{
        int none = -EBADF;

        if (g->device < 0 && g->rules.timeout_s > 0 &&
            guard_arm(g, g->state.device, g->rules.timeout_s, &none, err) < 0)
                return err->text;
        return g->device >= 0 && device_feed(g->device) < 0 ? "the device fails" : NULL;
}

/* Freezes all guests. This is repeated while the pause lasts, because someone may thaw a guest by hand. */
static bool freeze_all(const Guard *g)
{
        bool are_frozen = true;

        VEC_EACH (guest, &g->state.guests)
                are_frozen &= guest_freeze(guest) >= 0;
        return are_frozen;
}

static const char *explain_unfed(const Guard *g, const HaGuardFacts *f)
{
        if (g->rules.is_condemned)
                return "this node is fenced";
        if (!g->rules.is_paused)
                return "this node has no pulse with quorum";
        return f->are_guests_paused ? "this node has lost the cluster, and uses a storage that can't fence it"
                                    : "this node has lost the cluster, and a guest can't be frozen";
}

void guard_act(Guard *g)
{
        HaGuardFacts f = { .now_usec = now_usec(), .can_be_fenced = g->state.can_be_fenced };
        struct storaged_error err = STORAGED_ERROR_INIT;
        bool was_paused = g->rules.is_paused;
        HaGuardVerdict v = ha_guard_judge(&g->rules, &f);
        const char *why;

        if (v.must_pause) {
                f.are_guests_paused = freeze_all(g);
                v = ha_guard_judge(&g->rules, &f);
        }
        for (size_t i = 0; v.must_kill && i < g->state.guests.n; i++)
                (void) guest_kill(&g->state.guests.items[i]); /* if this fails, the watchdog resets the node */
        why = v.may_feed ? feed_watchdog(g, &err) : explain_unfed(g, &f);
        if (!g->is_saved || g->rules.is_paused != was_paused || g->rules.timeout_s != g->state.timeout_s)
                (void) guard_save(g, NULL); /* the next call repeats a failed save */

        if (g->rules.is_paused && !was_paused)
                log_error("this node has lost the cluster: its HA guests are paused");
        if (why && !g->is_unfed)
                log_warning("the watchdog is not fed: %s", why);
        if (!why && g->is_unfed)
                log_warning("the watchdog is being fed again");
        g->is_unfed = why != NULL;
}

static void on_quorum_check(void *userdata, const QuorumCheckResult *result)
{
        Guard *g = userdata;

        if (!quorum_check_is_majority(result, g->state.majority))
                return;
        /*
         * If the last quorum check is too old because this process has stalled, apply the rules first, so that the
         * guests are paused. Recording the new result would hide the gap.
         */
        if (now_usec() > g->rules.quorum_check_usec + HA_QUORUM_CHECK_AGE_MAX_USEC)
                guard_act(g);
        ha_guard_note_quorum_check(&g->rules, result->usec);
        if (pwrite(g->quorum_check_file, &g->rules.quorum_check_usec, sizeof(g->rules.quorum_check_usec), 0) < 0)
                /*
                 * Failing to save the time of the quorum check is safe: a restarted guard would merely pause the guests
                 * too early.
                 */
                log_debug("can't note the pulse: %s", strerror(errno));
}

static int on_tick(sd_event_source *source, uint64_t usec, void *userdata)
{
        Guard *g = userdata;

        (void) usec;
        guard_act(g);
        guard_notes_tick(g);
        if (!g->state.is_in_charge && g->device < 0 && now_usec() > g->wanted_usec + IDLE_USEC) {
                g->quorum_check = quorum_check_free(g->quorum_check);
                guard_notes_close(g);
                return sd_event_source_set_enabled(source, SD_EVENT_OFF);
        }
        return sd_event_source_set_time(source, now_usec() + HA_QUORUM_CHECK_INTERVAL_USEC);
}

static int start_event_sources(Guard *g)
{
        if (!g->timer)
                TRY(sd_event_add_time(g->event, &g->timer, CLOCK_MONOTONIC, 0, USEC_PER_MSEC, on_tick, g));
        TRY(sd_event_source_set_enabled(g->timer, SD_EVENT_ON));
        if (!g->quorum_check)
                TRY(quorum_check_new(&g->quorum_check, g->event, HEARTBEAT_USEC, IDLE_USEC, on_quorum_check, g));
        return g->channel ? 0 : guard_notes_open(g);
}

int guard_wake(Guard *g, struct storaged_error *err)
{
        int r;

        g->wanted_usec = now_usec();
        r = start_event_sources(g);
        return r < 0 ? error_set(err, r, "can't send messages through Corosync: %s", strerror(-r)) : 0;
}

static int open_files(Guard *g, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (str_printf(&path, "%s" GUARD_DIRECTORY, g->root) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        (void) fs_mkdir_p(path, 0700); /* open() reports a failure */
        g->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (g->directory < 0)
                return error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), path);
        if (flock(g->directory, LOCK_EX | LOCK_NB) < 0)
                return error_set(err, -errno, "another storaged-guard is running in %s", path);
        g->quorum_check_file = openat(g->directory, basename(GUARD_QUORUM_CHECK), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        return g->quorum_check_file < 0 ? error_set(err, -errno, "can't open %s/pulse: %m", path) : 0;
}

int guard_open(Guard *g, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t quorum_check_usec = 0, now = now_usec();

        TRY(open_files(g, err));
        TRY(guard_state_read(g->root, &g->state, err));
        if (g->state.timeout_s > 0 && !g->state.device)
                return error_set(err, -EBADMSG, "%s" GUARD_STATE " names no watchdog", g->root);
        if (pread(g->quorum_check_file, &quorum_check_usec, sizeof(quorum_check_usec), 0) !=
                    sizeof(quorum_check_usec) ||
            quorum_check_usec > now)
                quorum_check_usec = 0;
        g->rules = (HaGuard) { .timeout_s = g->state.timeout_s,
                               .quorum_check_usec = quorum_check_usec,
                               /*
                                * Count uninterrupted quorum only from the saved check, because earlier checks may have
                                * had gaps.
                                */
                               .steady_usec = quorum_check_usec,
                               .is_paused = g->state.is_paused,
                               .is_condemned = g->state.is_condemned };
        g->is_saved = true;
        g->device = device_find();
        if (!g->state.is_in_charge) {
                /*
                 * Close our descriptor: storaged still owns the watchdog, because its hand-over to the guard was
                 * interrupted.
                 */
                device_close(&g->device);
                return 0;
        }
        /* A watchdog that can't be stopped runs on while it is disarmed, and has to be fed. */
        if (g->rules.timeout_s == 0 && guard_stop_watchdog(g, true, &why) < 0)
                log_warning("%s", why.text);
        guard_act(g);
        return guard_wake(g, err);
}

void guard_close(Guard *g)
{
        (void) quorum_check_free(g->quorum_check);
        guard_notes_close(g);
        (void) sd_event_source_disable_unref(g->timer);
        guard_state_deinit(&g->state);
        closep(&g->device);
        closep(&g->quorum_check_file);
        closep(&g->directory);
}
