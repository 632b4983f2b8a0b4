/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/monitor/changes.h"

#include "base/macro.h"
#include "base/timer.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/rounds.h"
#include "modules/health/monitor/state.h"
#include "wire/json-literal.h"

#define DELAY_USEC (300 * USEC_PER_MSEC) /* one command often writes several files */

static const char *const topic_names[CHANGE_TOPIC_MAX] = {
        [CHANGE_HA] = "ha",     [CHANGE_FENCING] = "fencing",   [CHANGE_BACKUP_JOBS] = "backup-jobs",
        [CHANGE_WORK] = "work", [CHANGE_PROBLEMS] = "problems",
};

/* The beginnings of paths below the cluster directory. */
static const struct {
        const char *prefix;
        enum change_topic topic;
} files[] = {
        { "priv/storaged/definitions/", CHANGE_GUESTS },
        { "priv/storaged/running/", CHANGE_GUESTS },
        { "priv/storaged/tickets/", CHANGE_GUESTS },
        { "ha/", CHANGE_HA },
        { "priv/storaged/ha/guests/", CHANGE_HA },
        { "priv/storaged/ha/mode.json", CHANGE_HA },
        { "priv/storaged/ha/nodes/", CHANGE_HA },
        { "priv/storaged/ha/reports/", CHANGE_HA },
        { "cluster.cfg", CHANGE_FENCING },
        { "priv/storaged/fence-devices.cfg", CHANGE_FENCING },
        { "priv/storaged/fencing/", CHANGE_FENCING },
        { "jobs.cfg", CHANGE_BACKUP_JOBS },
        { "priv/storaged/drains/", CHANGE_WORK },
        { "priv/storaged/lun-tests/", CHANGE_WORK },
        { "priv/storaged/separate/", CHANGE_WORK },
};

static int on_due(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        for (enum change_topic topic = 0; topic < CHANGE_TOPIC_MAX; topic++) {
                if (!m->changes->is_due[topic])
                        continue;
                AUTO_JSON *data = JSON_OBJECT(J_STRING("topic", topic_names[topic]), J_STRING("node", m->core->node));

                events_add(m, topic == CHANGE_GUESTS ? EVENT_GUEST : EVENT_CHANGE, data, m->changes->is_own[topic]);
                m->changes->is_due[topic] = m->changes->is_own[topic] = false;
        }
        return 0;
}

static void note(Monitor *m, enum change_topic topic, bool is_own)
{
        if (!m->events->log || m->core->is_stopping)
                return;
        m->changes->is_due[topic] = true;
        m->changes->is_own[topic] |= is_own;
        timer_arm(m->core->event, &m->changes->timer, DELAY_USEC, on_due, m);
}

void changes_announce(Monitor *m, enum change_topic topic)
{
        note(m, topic, true);
}

void changes_deinit(Changes *changes)
{
        changes->timer = sd_event_source_disable_unref(changes->timer);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        Monitor *m = health_module_state(c)->monitor;

        if (!m)
                return;
        if (e->trigger == WAKE_ON_DOMAINS) {
                changes_announce(m, CHANGE_GUESTS);
                return;
        }
        if (!e->path) { /* pmxcfs does not say which file has changed */
                rounds_recheck(m);
                return;
        }
        for (size_t i = 0; i < ELEMENTSOF(files); i++) {
                if (!str_skip(e->path, files[i].prefix))
                        continue;
                /* clusterfs tells every node of the change. With pmxcfs, only the kernel of the writing node does. */
                note(m, files[i].topic, e->is_local);
                rounds_recheck(m);
        }
}

const BackgroundTask changes_background_task = {
        .wake_on = WAKE_ON_DOMAINS,
        .files = WATCHED_FILES("*"),
        .on_event = on_event,
};
