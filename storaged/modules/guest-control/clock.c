/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-control/clock.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "modules/guest/agent.h"
#include "wire/domain-xml.h"
#include "wire/json-literal.h"

#define LONG_PAUSE_USEC (2 * USEC_PER_SEC)
#define UNKNOWN_PAUSE_S 3600 /* what a pause of unknown length, as after an I/O error, counts as */
#define ATTEMPTS 10

typedef struct Lag {
        char uuid[DOMAIN_UUID_SIZE];
        int64_t seconds;
} Lag;

/* Tries several times, because the agent refuses while the guest is still frozen for a snapshot. */
static int set_clock(Job *j, void *data, struct storaged_error *err)
{
        Lag *lag = data;
        const Guest g = { .id = lag->uuid, .uuid = lag->uuid, .owner = GUEST_LIBVIRT };

        for (unsigned n = 0; n < ATTEMPTS; n++) {
                TRY(job_sleep(j, USEC_PER_SEC, err));
                const int r = job_guest_agent(j, &g, NULL, "agent-set-clock",
                                              JSON_OBJECT(J_INT("seconds", lag->seconds)), NULL, err);
                if (r >= 0 || r == -ESRCH)
                        return 0;
        }
        log_warning("can't set a guest's clock after its pause: %s", err->text);
        return 0;
}

static const BackgroundTask setting = {
        .name = "set-clock",
        .run = set_clock,
        .free_data = free,
        .failure = "can't set the clock of guest %s",
};

void clock_follow_pause(Core *c, const Guest *g, uint64_t paused_usec)
{
        const uint64_t usec = paused_usec > 0 ? now_usec() - paused_usec : UNKNOWN_PAUSE_S * USEC_PER_SEC;

        if (g->owner != GUEST_LIBVIRT || !g->uuid || usec < LONG_PAUSE_USEC)
                return;
        Lag *lag = xcalloc(1, sizeof(*lag));

        (void) snprintf(lag->uuid, sizeof(lag->uuid), "%s", g->uuid);
        lag->seconds = (int64_t) (usec / USEC_PER_SEC);
        (void) background_task_add(c, &setting, g->uuid, lag);
}
