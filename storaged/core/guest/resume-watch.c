/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when to look for paused guests. We can't listen for QEMU's events, because that would occupy its monitor. So
 * we look when a storage or LUN changes its state, and at intervals while guests run, since a short outage or a full
 * storage may go unnoticed. A node without guests stays idle.
 */
#include "core/guest/resume.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "core/storage/storage.h"
#include "host/guest-process.h"
#include "wire/json-rows.h"

#define SPACING_USEC USEC_PER_SEC
#define INTERVAL_USEC (30 * USEC_PER_SEC)

typedef struct Resumer {
        sd_event_source *timer;
        uint64_t looked_usec;
        uint64_t retry_usec; /* grows while guests stay paused */
        bool is_looking, is_woken;
} Resumer;

static void look_at(const Resumer *w, uint64_t usec)
{
        (void) sd_event_source_set_time(w->timer, usec);
        (void) sd_event_source_set_enabled(w->timer, SD_EVENT_ONESHOT);
}

static void on_looked(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Resumer *w = userdata;
        bool has_paused = err || json_count_rows(reply->data) > 0;

        if (err && err->code != -ECANCELED && w->retry_usec == SPACING_USEC)
                log_warning("can't look for paused guests: %s", err->text);
        w->is_looking = false;
        w->retry_usec = !has_paused || w->is_woken ? SPACING_USEC : MIN(2 * w->retry_usec, INTERVAL_USEC);
        look_at(w, now_usec() + (has_paused || w->is_woken ? w->retry_usec : INTERVAL_USEC));
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        Core *c = userdata;
        Resumer *w = c->resumer;

        (void) source, (void) usec;
        w->is_woken = false;
        w->looked_usec = now_usec();
        w->is_looking = !c->is_stopping && guest_process_any_qemu(c->paths.root);
        if (w->is_looking)
                resume_guests(c, RESUME_AUTO, on_looked, w);
        return 0;
}

void resume_watch_wake(Core *c)
{
        Resumer *w;

        if (c->is_stopping || c->is_passive)
                return;
        w = c->resumer = c->resumer ?: calloc(1, sizeof(*w));
        if (!w ||
            (!w->timer && sd_event_add_time(c->event, &w->timer, CLOCK_MONOTONIC, 0, USEC_PER_MSEC, on_timer, c) < 0))
                return;
        w->is_woken = true;
        w->retry_usec = SPACING_USEC;
        if (!w->is_looking)
                look_at(w, w->looked_usec + SPACING_USEC);
}

void resume_watch_expect(Core *c)
{
        const Resumer *w = c->resumer; /* a storage has reported its status before */

        if (w && !w->is_looking && sd_event_source_get_enabled(w->timer, NULL) == 0)
                look_at(w, now_usec() + INTERVAL_USEC);
}

void resume_watch_on_status(Core *c, const char *storage)
{
        const StorageConfig *s = c->config ? config_find(c->config, storage) : NULL;
        bool has_changed = s && storage_get_status(c, s)->since + 1 >= (uint64_t) time(NULL);

        if (has_changed || !c->resumer || now_usec() - c->resumer->looked_usec > 2 * INTERVAL_USEC)
                resume_watch_wake(c);
}

void resume_watch_end(Core *c)
{
        if (c->resumer)
                (void) sd_event_source_disable_unref(c->resumer->timer);
        free(TAKE(c->resumer));
}
