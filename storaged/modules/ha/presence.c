/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The nodes' clocks are not compared: a node is alive while its signs of life keep changing. Writing them to files
 * would wear every node's disk, so they are only sent once all files say that their nodes can hear them.
 */
#include "modules/ha/presence.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "modules/fencing/locks.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/upkeep.h"
#include "modules/ha-state/store.h"
#include "modules/ha/heartbeats.h"
#include "modules/ha/manager.h"
#include "modules/ha/module-state.h"
#include "modules/ha/record-kinds.h"
#include "wire/json-literal.h"

#define HEARTBEAT_USEC (3 * USEC_PER_SEC)
#define SILENCE_USEC (10 * USEC_PER_SEC)

typedef struct HaPresence {
        json_object *heartbeats; /* {NODE: {"usec", "boot", "manager", "behind", "heard": our monotonic time}} */
        json_object *times;      /* {NODE: {"published", "member"}}: when it last was either, by our wall clock */
        json_object *files;      /* {NODE: its last stored beat} */
        int fd;                  /* for heartbeats.h */
        bool is_hearing;
        bool was_out;         /* of the majority, since the last reading: the others may have a new manager */
        bool may_have_missed; /* some that were sent */
        json_object *seen;    /* {SUBJECT: {"value", "usec"}} */
        json_object *fenced;  /* core/nodes/fenced.h */
        uint64_t alive;       /* a bit for each member, to notice changes */
        uint64_t read_usec, members_usec, manager_usec, cold_start_usec;
} HaPresence;

static bool (*is_behind)(const Core *c);

void ha_presence_open(bool (*check)(const Core *c))
{
        is_behind = check;
}

void ha_presence_close(Core *c)
{
        HaPresence *p = TAKE(ha_module_state(c)->presence);

        if (p) {
                json_object_put(p->heartbeats);
                json_object_put(p->times);
                json_object_put(p->files);
                closep(&p->fd);
                json_object_put(p->seen);
                json_object_put(p->fenced);
        }
        free(p);
}

static json_object *get_heartbeat(const Core *c, const char *node)
{
        return ha_module_state(c)->presence ? json_get(ha_module_state(c)->presence->heartbeats, node) : NULL;
}

/* Nobody can write while the members change, and silence counts only up to this node's last reading. */
bool ha_presence_is_alive(const Core *c, const char *node)
{
        uint64_t heard = json_get_uint(get_heartbeat(c, node), "heard", 0);

        if (heard == 0 || !fencing_state_is_online(c, node))
                return false;
        return (heard > ha_module_state(c)->presence->members_usec ? heard
                                                                   : ha_module_state(c)->presence->members_usec) +
                       SILENCE_USEC >
               ha_module_state(c)->presence->read_usec;
}

uint64_t ha_presence_get_heartbeat(const Core *c, const char *node)
{
        return json_get_uint(get_heartbeat(c, node), "usec", 0) / USEC_PER_SEC;
}

void ha_presence_get_times(const Core *c, const char *node, uint64_t *ret_published_s, uint64_t *ret_member_s)
{
        json_object *times = ha_module_state(c)->presence ? json_get(ha_module_state(c)->presence->times, node) : NULL;

        *ret_published_s = json_get_uint(times, "published", 0);
        *ret_member_s = json_get_uint(times, "member", 0);
        /* Its last sign of life may be read only when the quorum is back. */
        if (*ret_member_s > 0 && *ret_published_s > *ret_member_s)
                *ret_published_s = *ret_member_s;
}

const char *ha_presence_get_manager(const Core *c)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        HaNodeSet alive = 0, fenced = 0, claiming = 0;
        int chosen;

        if (!ha_module_state(c)->presence || ha_module_state(c)->presence->was_out ||
            !membership_is_majority(c->members))
                return NULL;
        for (int i = 0; (size_t) i < n && i < HA_NODES_MAX; i++) {
                const char *node = members[i].name;

                alive |= ha_presence_is_alive(c, node) ? ha_node_bit(i) : 0;
                fenced |= fenced_has(ha_module_state(c)->presence->fenced, node) ? ha_node_bit(i) : 0;
                if (members[i].is_local ? ha_module_state(c)->presence->manager_usec > 0
                                        : json_get_bool(get_heartbeat(c, node), "manager", false))
                        claiming |= ha_node_bit(i);
        }
        chosen = ha_elect(alive, fenced, claiming);
        return chosen == HA_NONE ? NULL : members[chosen].name;
}

uint64_t ha_presence_get_manager_usec(const Core *c)
{
        return ha_module_state(c)->presence ? ha_module_state(c)->presence->manager_usec : 0;
}

uint64_t ha_presence_get_cold_start(const Core *c)
{
        return ha_module_state(c)->presence ? ha_module_state(c)->presence->cold_start_usec : 0;
}

uint64_t ha_presence_note(Core *c, const char *subject, uint64_t value)
{
        json_object *o = ha_module_state(c)->presence
                                 ? json_ensure(ha_module_state(c)->presence->seen, subject, json_object_new_object)
                                 : NULL;
        uint64_t now = now_usec();

        if (json_get(o, "value") && json_get_uint(o, "value", 0) == value)
                return json_get_uint(o, "usec", now);
        if (json_add_uint(o, "usec", now) >= 0)
                (void) json_add_uint(o, "value", value); /* else it counts as new the next time, too */
        return now;
}

static void elect(Core *c)
{
        HaPresence *p = ha_module_state(c)->presence;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        bool is_manager = str_eq(ha_presence_get_manager(c), c->node), was_manager = p->manager_usec > 0;
        uint64_t alive = 0;

        for (size_t i = 0; i < n; i++) {
                alive |= (uint64_t) ha_presence_is_alive(c, members[i].name) << (i % HA_NODES_MAX);
                /* A node that has left the majority has lost the office, whatever its last sign of life says. */
                if (membership_is_majority(c->members) && !members[i].is_online && get_heartbeat(c, members[i].name))
                        json_object_object_del(get_heartbeat(c, members[i].name), "manager");
        }
        if (is_manager != was_manager)
                p->manager_usec = is_manager ? now_usec() : 0;
        if (is_manager != was_manager || (is_manager && alive != p->alive))
                background_task_schedule(c, &ha_manager_background_task, 0);
        if (is_manager != was_manager) /* the others learn it from the sign of life */
                background_task_schedule(c, &ha_presence_background_task, 0);
        p->alive = alive;
}

static int note_time(HaPresence *p, const char *node, const char *what, uint64_t wall_usec)
{
        return json_add_uint(json_ensure(p->times, node, json_object_new_object), what, wall_usec / USEC_PER_SEC);
}

/* The first one may come from a file of any age. */
static int hear(HaPresence *p, const char *node, json_object *beat)
{
        if (!json_object_is_type(beat, json_type_object))
                return 0;
        if (json_get(p->heartbeats, node) && !json_get_bool(beat, "behind", false) &&
            note_time(p, node, "published", clock_usec(CLOCK_REALTIME)) < 0)
                return -ENOMEM;
        TRY(json_add_uint(beat, "heard", now_usec()));
        return json_add(p->heartbeats, node, json_object_get(beat));
}

static int read_heartbeats(Job *j, HaPresence *p, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList list = { 0 };
        int r = job_record_list(j, &ha_heartbeat_record_kind, &list, err);

        VEC_EACH (beat, &list) {
                json_object *last = json_get(p->files, beat->name);

                if (r < 0 || !beat->data || json_get_uint(last, "usec", 0) == json_get_uint(beat->data, "usec", 0))
                        continue;
                if (json_add(p->files, beat->name, json_object_get(beat->data)) < 0 ||
                    hear(p, beat->name, beat->data) < 0)
                        return error_oom(err);
        }
        return r;
}

/* A damaged record must not stop the election, so the previous list is kept. */
static void read_fenced(Job *j, HaPresence *p)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *record = NULL;

        if (job_record_read(j, &fenced_record_kind, NULL, &record, &ignored) < 0)
                return;
        json_object_put(p->fenced);
        p->fenced = json_object_get(json_get(record, "nodes"));
}

/* An earlier release, or one with an earlier clusterfs, writes a file without "hears". */
static bool can_all_hear(const Core *c, const HaPresence *p)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (const Member *m = members; m < members + n; m++)
                if ((m->is_online || m->is_local) && !json_get_bool(json_get(p->files, m->name), "hears", false))
                        return false;
        return true;
}

static int give_heartbeat(Job *j, HaPresence *p, struct storaged_error *err)
{
        AUTO_JSON *self = NULL, *beat = json_object_new_object(), *heard = json_empty_object();
        const bool was_hearing = p->is_hearing;
        const Core *c = job_get_core(j);
        const char *last_boot = json_get_string(get_heartbeat(c, c->node), "boot");
        int r = fencing_state_make_record(false, &self);

        if (r < 0)
                return error_set(err, r, "can't read this node's boot id: %s", strerror(-r));
        if (last_boot && !str_eq(last_boot, json_get_string(self, "boot")))
                p->cold_start_usec = now_usec();
        JSON_SET(beat, J_UINT("usec", clock_usec(CLOCK_REALTIME)), J_STRING("boot", json_get_string(self, "boot")),
                 J_BOOL01("manager", p->manager_usec > 0));
        if ((!is_behind || is_behind(c)))
                JSON_SET(beat, J_BOOL01("behind", true));
        p->is_hearing = job_heartbeats_exchange(j, &p->fd, beat, heard);
        p->may_have_missed |= p->is_hearing != was_hearing;
        json_object_object_foreach (heard, node, theirs)
                if (hear(p, node, theirs) < 0)
                        return error_oom(err);
        /* A storaged that starts learns from the files who the manager is. */
        if (was_hearing && p->is_hearing && can_all_hear(c, p) &&
            json_get_bool(json_get(p->files, c->node), "manager", false) == (p->manager_usec > 0))
                return 0;
        JSON_SET(beat, J_BOOL01("hears", p->is_hearing));
        return job_record_write(j, &ha_heartbeat_record_kind, c->node, beat, NULL, err);
}

static int open_presence(Core *c)
{
        if (ha_module_state(c)->presence)
                return 0;
        ha_module_state(c)->presence = calloc(1, sizeof(*ha_module_state(c)->presence));
        if (ha_module_state(c)->presence)
                ha_module_state(c)->presence->fd = -EBADF;
        if (ha_module_state(c)->presence && (ha_module_state(c)->presence->heartbeats = json_object_new_object()) &&
            (ha_module_state(c)->presence->files = json_object_new_object()) &&
            (ha_module_state(c)->presence->seen = json_object_new_object()) &&
            (ha_module_state(c)->presence->times = json_object_new_object()))
                return 0;
        ha_presence_close(c);
        return -ENOMEM;
}

/* They would stop every failover until they expire. A node that never had a sign of life runs an older release. */
static int break_locks_of_silent(Job *j, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList silent = STRLIST_INIT;
        const Core *c = job_get_core(j);
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (const Member *m = members; m < members + n; m++)
                if (m->is_online && get_heartbeat(c, m->name) && !ha_presence_is_alive(c, m->name))
                        strlist_append(&silent, m->name);
        for (size_t i = 0; i < silent.n; i++)
                TRY(job_locks_break_hung(j, silent.items[i], err));
        return 0;
}

static int note_members(Core *c)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        const uint64_t read_usec = clock_usec(CLOCK_REALTIME) - (now_usec() - ha_module_state(c)->presence->read_usec);

        for (const Member *m = members; m < members + n; m++)
                if (m->is_online && note_time(ha_module_state(c)->presence, m->name, "member", read_usec) < 0)
                        return -ENOMEM;
        return 0;
}

static int beat(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        uint64_t began;

        (void) data;
        if (!ha_is_used(c) || !membership_is_cluster(c->members)) {
                if (!ha_module_state(c)->presence)
                        return 0;
                ha_presence_close(c);
                membership_request_pulse(c->members, fencing_get_watchdog_fd(c) >= 0);
                background_task_schedule(c, &ha_manager_background_task, 0); /* it ends its tasks */
                return 0;
        }
        if (open_presence(c) < 0)
                return error_oom(err);
        if (!membership_is_majority(c->members))
                return 0;
        background_task_schedule(c, &ha_presence_background_task, HEARTBEAT_USEC);
        began = now_usec();
        TRY((get_heartbeat(c, c->node) ? 0 : read_heartbeats(j, ha_module_state(c)->presence, err)) ?: give_heartbeat(j, ha_module_state(c)->presence, err) ?: read_heartbeats(j, ha_module_state(c)->presence, err));
        ha_module_state(c)->presence->read_usec = began;
        if (note_members(c) < 0)
                return error_oom(err);
        if (ha_module_state(c)->presence->may_have_missed)
                ha_module_state(c)->presence->members_usec = now_usec();
        ha_module_state(c)->presence->may_have_missed = false;
        ha_module_state(c)->presence->was_out = !membership_is_majority(c->members);
        read_fenced(j, ha_module_state(c)->presence);
        elect(c);
        return ha_module_state(c)->presence->manager_usec > 0 ? break_locks_of_silent(j, err) : 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        if (c->is_stopping || (!ha_module_state(c)->presence && !ha_is_used(c)))
                return;
        if (ha_module_state(c)->presence && e->trigger == WAKE_ON_MEMBERS) {
                ha_module_state(c)->presence->was_out |= !membership_is_majority(c->members);
                ha_module_state(c)->presence->members_usec = now_usec();
                elect(c);
        }
        background_task_schedule(c, &ha_presence_background_task, 0);
}

const BackgroundTask ha_presence_background_task = {
        .name = "ha",
        .id = "presence",
        .wake_on = WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("ha/resources.cfg"),
        .on_event = on_event,
        .run = beat,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = HEARTBEAT_USEC,
        .failure = "HA: can't give a sign of life",
        .is_vital = true,
};
