/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends and tracks the nodes' heartbeats. A node counts as alive while its heartbeats keep changing, so the nodes'
 * clocks are never compared.
 *
 * Heartbeats travel in files or as messages. Constant writes to files would wear out every node's disk. So the writes
 * stop once each node's heartbeat file says that the node can receive the messages.
 */
#include "modules/ha/manager/presence.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/locks.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/upkeep.h"
#include "modules/ha-state/store.h"
#include "modules/ha/manager/heartbeats.h"
#include "modules/ha/manager/manager.h"
#include "modules/ha/module-state.h"
#include "modules/ha/record-kinds.h"
#include "wire/json-literal.h"

#define HEARTBEAT_USEC (3 * USEC_PER_SEC)
#define SILENCE_USEC (10 * USEC_PER_SEC)

typedef struct HaPresence {
        /*
         * Each node's latest heartbeat: {NODE: {"usec", "boot", "manager", "behind"}}. This node adds "heard", the
         * local monotonic time at which it arrived; "claims", see claims_office(); and "left", if the node has left
         * the majority since.
         */
        json_object *heartbeats;
        json_object *times; /* {NODE: {"published", "member"}}: the times of ha_presence_get_times() */
        json_object *files; /* {NODE: the last heartbeat in its file} */
        int fd;             /* the connection for job_heartbeats_exchange() */
        bool is_hearing;
        /*
         * This node has been outside the majority since it last read the heartbeats, so the manager may have changed.
         */
        bool was_out;
        bool may_have_missed; /* some heartbeats may have been missed */
        json_object *seen;    /* {SUBJECT: {"value", "usec"}}, for ha_presence_note() */
        json_object *fenced;  /* the fenced nodes, as in fenced.h */
        uint64_t alive;       /* a bit for each member that is alive; kept to detect changes */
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

/*
 * Returns whether the node has sent a heartbeat recently. The time without a heartbeat is counted from the last
 * membership change at the earliest, because no node can write during that change. It is counted only up to this node's
 * last reading of the heartbeats.
 */
bool ha_presence_is_alive(const Core *c, const char *node)
{
        const HaPresence *p = ha_module_state(c)->presence;
        uint64_t heard = json_get_uint(get_heartbeat(c, node), "heard", 0);

        if (heard == 0 || !fencing_state_is_online(c, node))
                return false;
        return (heard > p->members_usec ? heard : p->members_usec) + SILENCE_USEC > p->read_usec;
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
        /*
         * Limit the time of publishing to when the node was last a member. A lost node's last heartbeat may have been
         * read only later, when the quorum was back.
         */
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
                                        : json_get_bool(get_heartbeat(c, node), "claims", false))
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
                                 ? json_ensure(ha_module_state(c)->presence->seen, subject, json_empty_object)
                                 : NULL;
        uint64_t now = now_usec();

        if (json_get(o, "value") && json_get_uint(o, "value", 0) == value)
                return json_get_uint(o, "usec", now);
        if (o)
                JSON_SET(o, J_UINT("usec", now), J_UINT("value", value));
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
                /* A node that has left the majority is no longer the manager, whatever its last heartbeat says. */
                if (membership_is_majority(c->members) && !members[i].is_online && get_heartbeat(c, members[i].name))
                        JSON_SET(get_heartbeat(c, members[i].name), J_BOOL01("claims", false), J_BOOL01("left", true));
        }
        if (is_manager != was_manager)
                p->manager_usec = is_manager ? now_usec() : 0;
        if (is_manager != was_manager || (is_manager && alive != p->alive))
                background_task_schedule(c, &ha_manager_background_task, 0);
        if (is_manager != was_manager) /* announce the change in a heartbeat */
                background_task_schedule(c, &ha_presence_background_task, 0);
        p->alive = alive;
}

static void note_time(HaPresence *p, const char *node, const char *what, uint64_t wall_usec)
{
        JSON_SET(json_ensure(p->times, node, json_empty_object), J_UINT(what, wall_usec / USEC_PER_SEC));
}

/*
 * Whether a node claims to be the manager, after `heartbeat` has followed `last`. A heartbeat that was under way when
 * the node was cut off can arrive after its return. And the file can be older than the last message.
 */
static bool claims_office(json_object *last, json_object *heartbeat)
{
        if (json_get_bool(last, "left", false))
                return false;
        if (last && json_get_uint(heartbeat, "usec", 0) <= json_get_uint(last, "usec", 0))
                return json_get_bool(last, "claims", false);
        return json_get_bool(heartbeat, "manager", false);
}

/* Records a heartbeat. A node's first heartbeat sets no "published" time, as it may come from a file of any age. */
static void record_heartbeat(HaPresence *p, const char *node, json_object *heartbeat)
{
        if (!json_object_is_type(heartbeat, json_type_object))
                return;
        if (json_get(p->heartbeats, node) && !json_get_bool(heartbeat, "behind", false))
                note_time(p, node, "published", clock_usec(CLOCK_REALTIME));
        JSON_SET(heartbeat, J_UINT("heard", now_usec()),
                 J_BOOL01("claims", claims_office(json_get(p->heartbeats, node), heartbeat)));
        json_set_or_null(p->heartbeats, node, json_object_get(heartbeat));
}

static int read_heartbeats(Job *j, HaPresence *p, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList list = { 0 };
        int r = job_record_list(j, &ha_heartbeat_record_kind, &list, err);

        VEC_EACH (heartbeat, &list) {
                json_object *last = json_get(p->files, heartbeat->name);

                if (r < 0 || !heartbeat->data ||
                    json_get_uint(last, "usec", 0) == json_get_uint(heartbeat->data, "usec", 0))
                        continue;
                json_set_or_null(p->files, heartbeat->name, json_object_get(heartbeat->data));
                record_heartbeat(p, heartbeat->name, heartbeat->data);
        }
        return r;
}

/* Reads the list of fenced nodes. After an error the previous list stays, so that the election continues. */
static void read_fenced(Job *j, HaPresence *p)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *record = NULL;

        if (job_record_read(j, &fenced_record_kind, NULL, &record, &ignored) < 0)
                return;
        json_object_put(p->fenced);
        p->fenced = json_object_get(json_get(record, "nodes"));
}

/* Whether all online nodes receive heartbeats as messages. A node whose clusterfs is down does not set "hears". */
static bool can_all_hear(const Core *c, const HaPresence *p)
{
        MEMBER_EACH (m, c->members)
                if ((m->is_online || m->is_local) && !json_get_bool(json_get(p->files, m->name), "hears", false))
                        return false;
        return true;
}

static int send_heartbeat(Job *j, HaPresence *p, struct storaged_error *err)
{
        AUTO_JSON *self = NULL, *heartbeat = json_empty_object(), *heard = json_empty_object();
        const bool was_hearing = p->is_hearing;
        const Core *c = job_get_core(j);
        const char *last_boot = json_get_string(get_heartbeat(c, c->node), "boot");
        bool is_file_current, do_messages_work;
        int r = fencing_state_make_record(false, &self);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_NODE_BOOT_ID, "can't read this node's boot id: %s"),
                                 strerror(-r));
        if (last_boot && !str_eq(last_boot, json_get_string(self, "boot")))
                p->cold_start_usec = now_usec();
        JSON_SET(heartbeat, J_UINT("usec", clock_usec(CLOCK_REALTIME)), J_STRING("boot", json_get_string(self, "boot")),
                 J_BOOL01("manager", p->manager_usec > 0));
        if (!is_behind || is_behind(c))
                JSON_SET(heartbeat, J_BOOL01("behind", true));
        p->is_hearing = job_heartbeats_exchange(j, &p->fd, heartbeat, heard);
        p->may_have_missed |= p->is_hearing != was_hearing;
        json_object_object_foreach (heard, node, theirs)
                record_heartbeat(p, node, theirs);
        /*
         * The heartbeat file must show whether this node is the manager, because a starting storaged learns that from
         * the files.
         */
        is_file_current = json_get_bool(json_get(p->files, c->node), "manager", false) == (p->manager_usec > 0);
        do_messages_work = was_hearing && p->is_hearing && can_all_hear(c, p);
        if (do_messages_work && is_file_current)
                return 0;
        JSON_SET(heartbeat, J_BOOL01("hears", p->is_hearing));
        return job_record_write(j, &ha_heartbeat_record_kind, c->node, heartbeat, NULL, err);
}

static HaPresence *open_presence(Core *c)
{
        HaModuleState *state = ha_module_state(c);

        if (!state->presence) {
                state->presence = xcalloc(1, sizeof(*state->presence));
                *state->presence = (HaPresence) {
                        .fd = -EBADF,
                        .heartbeats = json_empty_object(),
                        .files = json_empty_object(),
                        .seen = json_empty_object(),
                        .times = json_empty_object(),
                };
        }
        return state->presence;
}

/*
 * Breaks the locks of silent nodes, which would block every failover until they expire. A node that has never sent a
 * heartbeat is spared, because it takes no part in HA.
 */
static int break_locks_of_silent(Job *j, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList silent = STRLIST_INIT;
        const Core *c = job_get_core(j);

        MEMBER_EACH (m, c->members)
                if (m->is_online && get_heartbeat(c, m->name) && !ha_presence_is_alive(c, m->name))
                        strlist_append(&silent, m->name);
        for (size_t i = 0; i < silent.n; i++)
                TRY(job_locks_break_hung(j, silent.items[i], err));
        return 0;
}

static void note_members(Core *c)
{
        const uint64_t read_usec = clock_usec(CLOCK_REALTIME) - (now_usec() - ha_module_state(c)->presence->read_usec);

        MEMBER_EACH (m, c->members)
                if (m->is_online)
                        note_time(ha_module_state(c)->presence, m->name, "member", read_usec);
}

static int run_round(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        uint64_t began;
        HaPresence *p;

        (void) data;
        if (!ha_is_used(c) || !membership_is_cluster(c->members)) {
                if (!ha_module_state(c)->presence)
                        return 0;
                ha_presence_close(c);
                membership_request_quorum_check(c->members, fencing_get_watchdog_fd(c) >= 0);
                background_task_schedule(c, &ha_manager_background_task, 0); /* the manager ends its failover tasks */
                return 0;
        }
        p = open_presence(c);
        if (!membership_is_majority(c->members))
                return 0;
        background_task_schedule(c, &ha_presence_background_task, HEARTBEAT_USEC);
        began = now_usec();
        if (!get_heartbeat(c, c->node))
                TRY(read_heartbeats(j, p, err));
        TRY(send_heartbeat(j, p, err));
        TRY(read_heartbeats(j, p, err));
        p->read_usec = began;
        note_members(c);
        if (p->may_have_missed)
                p->members_usec = now_usec();
        p->may_have_missed = false;
        p->was_out = !membership_is_majority(c->members);
        read_fenced(j, p);
        elect(c);
        return p->manager_usec > 0 ? break_locks_of_silent(j, err) : 0;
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
        .run = run_round,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = HEARTBEAT_USEC,
        .failure = "HA: can't give a sign of life",
        .is_vital = true,
};
