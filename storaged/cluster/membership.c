/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is known about the cluster. Two sources report at different times: the configured nodes, and the reachable nodes
 * with the quorum. Whether there is a cluster at all depends on corosync.conf. While it exists and Corosync does not
 * answer, this node has lost its cluster and is not quorate. Without the file, or with the one that comes with the
 * package, the node is alone on purpose.
 *
 * Invariant: there is always a list of nodes, and this node is in it.
 */
#include "cluster/membership.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/message.h"
#include "base/str.h"
#include "cluster/member-source.h"
#include "cluster/quorum-check.h"
#include "wire/config/coroconf.h"

#define ONLINE_MAX 256u
#define CONF_SIZE_MAX (1u << 20)
#define SILENCE_MARGIN_USEC (4 * USEC_PER_SEC)

/* A path where corosync.conf can be. */
typedef struct Conf {
        char *path;
        FsSeen seen;   /* when it was last read */
        bool is_alone; /* it exists, but does not configure a cluster */
} Conf;

struct Membership {
        char *node;
        VEC(Conf) conf;
        FsSeen seen; /* the first one that configures a cluster; all 0: none */
        sd_event *event;
        MemberSource *source;
        MemberList list;
        uint32_t online[ONLINE_MAX];
        size_t n_online;
        bool is_cluster, has_list, has_quorum, is_quorate;
        bool is_lost_told;
        QuorumCheck *pulse;
        uint64_t quorum_check_usec;
        bool is_pulse_requested;
        bool is_pulse_majority; /* at the last beat this side had quorum, and no other side could have had it */
        bool is_silent;         /* the beats have stopped, so what Corosync said last is void */
        void (*fn)(void *userdata);
        void *userdata;
};

static int compare_ids(const void *a, const void *b)
{
        const Member *x = a, *y = b;

        return x->id < y->id ? -1 : x->id > y->id;
}

/*
 * Only a node of the majority knows that another one is out; otherwise it may itself be the one that is cut off. So the
 * time starts when both are true, and again after each interruption.
 */
static void member_mark_gone(Member *n, bool is_majority)
{
        if (!is_majority || n->is_online)
                n->gone_usec = 0;
        else if (n->gone_usec == 0)
                n->gone_usec = now_usec();
}

static bool is_reported(const Membership *m, const Member *n)
{
        for (size_t i = 0; i < m->n_online; i++)
                if (m->online[i] == n->id)
                        return true;
        return false;
}

/* The quorum device counts only while there is a node that it could give its votes to instead. */
uint64_t membership_get_majority(const Membership *m)
{
        bool has_off = false, has_rival = false;
        uint64_t all = 0;

        VEC_EACH (n, &m->list.nodes) {
                all += n->is_confirmed_off ? 0 : n->votes;
                has_off |= n->is_confirmed_off;
                has_rival |= !n->is_confirmed_off && !n->is_local;
        }
        return (all + (has_off && !has_rival ? 0 : m->list.device_votes)) / 2 + 1;
}

static bool is_most(const Membership *m, uint64_t votes)
{
        return votes >= membership_get_majority(m);
}

static void on_heartbeat(void *userdata, const QuorumCheckResult *beat);

/* A complete cluster needs no pulse, and stays idle. */
static void keep_pulse(Membership *m)
{
        bool is_wanted = m->is_pulse_requested;
        int r;

        for (size_t i = 0; i < m->list.nodes.n; i++)
                is_wanted |= !is_reported(m, &m->list.nodes.items[i]);
        if (!is_wanted || !m->is_quorate || !m->has_list) {
                m->pulse = quorum_check_free(m->pulse);
                m->is_silent = m->is_pulse_majority = false;
        } else if (!m->pulse) {
                r = quorum_check_new(&m->pulse, m->event, USEC_PER_SEC,
                                     membership_get_stall_usec(m) + SILENCE_MARGIN_USEC, on_heartbeat, m);
                if (r < 0)
                        log_full(LOG_ERR, r, NULL, "cluster: can't send messages through Corosync");
        }
}

static void membership_tell(Membership *m)
{
        bool is_majority;

        keep_pulse(m);
        for (size_t i = 0; i < m->list.nodes.n; i++) {
                Member *n = &m->list.nodes.items[i];

                /* Whoever reads this is talking to the local node. */
                n->is_online = n->is_local || (!m->is_silent && is_reported(m, n));
                n->is_confirmed_off &= !n->is_online;
                n->is_unexpected &= !n->is_online;
        }
        is_majority = membership_is_majority(m);
        for (size_t i = 0; i < m->list.nodes.n; i++)
                member_mark_gone(&m->list.nodes.items[i], is_majority);
        if (m->fn)
                m->fn(m->userdata);
}

void membership_set_confirmed_off(Membership *m, const char *name, bool is_off)
{
        Member *n = (Member *) membership_find(m, name);

        if (!n || n->is_online || n->is_confirmed_off == is_off)
                return;
        n->is_confirmed_off = is_off;
        membership_tell(m);
}

void membership_note_lowered_votes(Membership *m)
{
        VEC_EACH (n, &m->list.nodes)
                n->is_unexpected = !n->is_local && !is_reported(m, n);
}

uint64_t membership_count_votes(const Membership *m, bool is_online)
{
        uint64_t votes = 0;

        VEC_EACH (n, &m->list.nodes)
                if (n->is_online == is_online)
                        votes += n->votes;
        return votes;
}

static uint64_t count_node_votes(const Membership *m)
{
        return membership_count_votes(m, true) + membership_count_votes(m, false);
}

/* Notes that somebody has lowered or restored the expected votes, with any program. */
static void follow_expected_votes(Membership *m, const QuorumCheckResult *beat)
{
        const uint64_t configured = m->list.expected_votes > 0 ? m->list.expected_votes : count_node_votes(m);

        if (m->list.is_last_man_standing || m->list.allows_downscale) /* then Corosync lowers them, too */
                return;
        if (beat->expected >= count_node_votes(m)) {
                VEC_EACH (n, &m->list.nodes)
                        n->is_unexpected = false;
        } else if (beat->is_quorate && beat->expected > 0 && beat->expected < configured) {
                membership_note_lowered_votes(m);
        }
}

static void on_heartbeat(void *userdata, const QuorumCheckResult *beat)
{
        Membership *m = userdata;
        bool was_majority = membership_is_majority(m), was_silent = m->is_silent;

        m->is_silent = !beat;
        m->is_pulse_majority = beat && beat->is_quorate && is_most(m, beat->threshold);
        if (quorum_check_is_majority(beat, membership_get_majority(m)))
                m->quorum_check_usec = beat->usec;
        if (beat)
                follow_expected_votes(m, beat);
        if (m->is_silent != was_silent)
                log_warning("cluster: %s", beat ? "Corosync delivers messages again"
                                                : "Corosync delivers no messages, no quorum until it does");
        if (m->is_silent != was_silent || membership_is_majority(m) != was_majority)
                membership_tell(m);
}

/* Sets the list to this node alone: there is no cluster, or nothing is known about it yet. */
static int membership_reset(Membership *m)
{
        Member self = { .votes = 1, .is_online = true, .is_local = true };
        int r;

        VEC_DEINIT(&m->list.nodes);
        m->list = (MemberList) { 0 };
        (void) snprintf(self.name, sizeof(self.name), "%s", m->node);
        r = VEC_PUSH(&m->list.nodes, self);
        m->n_online = 0;
        m->has_list = m->has_quorum = m->is_quorate = m->is_lost_told = false;
        return r;
}

/* --- reports from the source */

static void on_quorum(void *userdata, bool is_quorate, const uint32_t *online, size_t n_online)
{
        Membership *m = userdata;

        if (!m->has_quorum || m->is_quorate != is_quorate)
                log_full(is_quorate ? LOG_INFO : LOG_WARNING, 0, NULL, "cluster: %zu node(s) reachable, %s", n_online,
                         is_quorate ? "quorate" : "no quorum: shared state is read-only");
        m->has_quorum = true;
        m->is_quorate = is_quorate;
        m->is_lost_told = false;
        m->n_online = n_online < ONLINE_MAX ? n_online : ONLINE_MAX;
        (void) memcpy(m->online, online, m->n_online * sizeof(online[0]));
        membership_tell(m);
}

static void on_list(void *userdata, const MemberList *list)
{
        Membership *m = userdata;
        MemberList next = *list;
        bool is_here = false;

        memset(&next.nodes, 0, sizeof(next.nodes));
        for (size_t i = 0; i < list->nodes.n; i++) {
                is_here |= list->nodes.items[i].is_local;
                if (VEC_PUSH(&next.nodes, list->nodes.items[i]) < 0) {
                        VEC_DEINIT(&next.nodes);
                        log_error("cluster: out of memory, the list of nodes stays as it was");
                        return;
                }
        }
        if (!is_here) { /* Corosync runs, but this node is not in its list: wait until it is */
                VEC_DEINIT(&next.nodes);
                return;
        }
        qsort(next.nodes.items, next.nodes.n, sizeof(next.nodes.items[0]), compare_ids);
        for (size_t i = 0; i < next.nodes.n; i++)
                for (size_t k = 0; k < m->list.nodes.n; k++)
                        if (m->list.nodes.items[k].id == next.nodes.items[i].id) {
                                next.nodes.items[i].gone_usec = m->list.nodes.items[k].gone_usec;
                                next.nodes.items[i].is_confirmed_off = m->list.nodes.items[k].is_confirmed_off;
                                next.nodes.items[i].is_unexpected = m->list.nodes.items[k].is_unexpected;
                        }
        VEC_DEINIT(&m->list.nodes);
        m->list = next;
        m->has_list = true;
        membership_tell(m);
}

static void on_lost(void *userdata)
{
        Membership *m = userdata;

        if (!m->is_lost_told)
                log_warning("cluster: Corosync does not answer any more, no quorum until it does");
        m->is_lost_told = true;
        m->is_quorate = false;
        m->n_online = 0;
        membership_tell(m);
}

/* --- there is a cluster, or there is none */

/* 1: it configures a cluster; 0: it does not exist, or does not configure one. */
static int conf_read(Conf *c, FsSeen *ret)
{
        AUTO(freep) char *text = NULL;
        FsSeen now;
        int r = fs_glance(c->path, &now);

        if (r < 0)
                return r;
        if (now.inode != 0 && memcmp(&now, &c->seen, sizeof(now)) != 0) {
                r = fs_glance_file(c->path, CONF_SIZE_MAX, &text, NULL);
                if (r == -ETIMEDOUT || r == -ENOTCONN || r == -ENOENT)
                        return r;
                /* A file that can't be read is not the one from the package. */
                c->is_alone = text && coroconf_is_alone(text);
        }
        c->seen = now;
        *ret = now;
        return now.inode != 0 && !c->is_alone;
}

static int conf_look(Membership *m, FsSeen *ret)
{
        for (size_t i = 0; i < m->conf.n; i++) {
                FsSeen seen;
                int r = conf_read(&m->conf.items[i], &seen);

                if (r < 0)
                        return r;
                if (r > 0) {
                        *ret = seen;
                        return 0;
                }
        }
        *ret = (FsSeen) { 0 };
        return 0;
}

static void membership_join(Membership *m)
{
        MemberEvents events = { .quorum = on_quorum, .list = on_list, .lost = on_lost, .userdata = m };
        int r = member_source_new(&m->source, &events, m->event);

        if (r == -EOPNOTSUPP)
                log_warning("cluster: this storaged was built without Corosync, so it does not know the other nodes");
        else if (r < 0)
                log_full(LOG_ERR, r, NULL, "cluster: can't follow Corosync");
        m->is_cluster = r != -EOPNOTSUPP;
}

void membership_refresh(Membership *m)
{
        FsSeen now;
        bool is_there;

        if (conf_look(m, &now) < 0)
                return; /* a cluster file system that does not answer says nothing about the cluster */
        is_there = now.inode != 0;
        if (memcmp(&now, &m->seen, sizeof(now)) == 0)
                return;
        m->seen = now;
        if (is_there && m->source) {
                member_source_reread(m->source);
                return;
        }
        m->source = member_source_free(m->source);
        m->is_cluster = false;
        if (membership_reset(m) < 0)
                log_error("cluster: out of memory");
        if (is_there)
                membership_join(m);
        membership_tell(m);
}

/* --- questions */

bool membership_is_settled(const Membership *m)
{
        return !m->is_cluster || (m->has_quorum && m->has_list);
}

bool membership_is_cluster(const Membership *m)
{
        return m->is_cluster;
}

bool membership_is_quorate(const Membership *m)
{
        return !m->is_cluster || (m->is_quorate && !m->is_silent);
}

bool membership_is_majority(const Membership *m)
{
        const uint64_t votes = membership_count_votes(m, true);

        if (!m->is_cluster)
                return true;
        return membership_is_quorate(m) && m->has_list && (is_most(m, votes) || m->is_pulse_majority);
}

bool membership_has_vital_node(const Membership *m)
{
        const uint64_t all = count_node_votes(m) + m->list.device_votes;

        VEC_EACH (n, &m->list.nodes)
                if (m->list.nodes.n > 1 && all - n->votes <= all / 2)
                        return true;
        return false;
}

bool membership_needs_all(const Membership *m)
{
        const uint64_t all = count_node_votes(m) + m->list.device_votes;

        VEC_EACH (n, &m->list.nodes)
                if ((n->votes > 0 || n->is_local) && all - n->votes > all / 2)
                        return false;
        return m->has_list && m->list.nodes.n > 1 && !membership_get_split_option(m);
}

const char *membership_get_split_option(const Membership *m)
{
        if (m->list.is_two_node)
                return "two_node";
        if (m->list.is_last_man_standing)
                return "last_man_standing";
        if (m->list.allows_downscale)
                return "allow_downscale";
        return m->list.expected_votes > 0 && !is_most(m, m->list.expected_votes / 2 + 1) ? "expected_votes" : NULL;
}

uint64_t membership_get_quorum_check_usec(const Membership *m)
{
        return m->quorum_check_usec;
}

void membership_request_quorum_check(Membership *m, bool is_requested)
{
        m->is_pulse_requested = is_requested;
        if (!m->is_silent) /* the next report decides */
                keep_pulse(m);
}

uint64_t membership_get_stall_usec(const Membership *m)
{
        return m->list.stall_ms * USEC_PER_MSEC;
}

int membership_check_quorum(const Membership *m, struct storaged_error *err)
{
        size_t n_online = 0;

        if (membership_is_quorate(m))
                return 0;
        for (size_t i = 0; i < m->list.nodes.n; i++)
                n_online += m->list.nodes.items[i].is_online;
        if (!m->has_quorum || m->n_online == 0 || m->is_silent)
                return error_set(err, -EROFS,
                                 PUBLIC_MSG(NO_COROSYNC,
                                            "no quorum: Corosync does not answer on node '%s'; nothing was changed, "
                                            "see systemctl status corosync",
                                            node),
                                 m->node);
        return error_set(err, -EROFS,
                         PUBLIC_MSG(NO_QUORUM,
                                    "no quorum: node '%s' reaches %zu of %zu nodes of the cluster, itself included; "
                                    "nothing was changed, it works again when the majority is back. If the missing "
                                    "nodes are off, run `pvecm expected %u`",
                                    node, count, total, votes),
                         m->node, n_online, m->list.nodes.n, (unsigned) membership_count_votes(m, true));
}

const Member *membership_get_members(const Membership *m, size_t *ret_n)
{
        *ret_n = m->list.nodes.n;
        return m->list.nodes.items;
}

const Member *membership_find(const Membership *m, const char *name)
{
        for (size_t i = 0; i < m->list.nodes.n; i++)
                if (str_eq(m->list.nodes.items[i].name, name))
                        return &m->list.nodes.items[i];
        return NULL;
}

/* A name that could not be resolved may have any address. */
static bool is_address(const char *known, const char *ip)
{
        unsigned char ignored[sizeof(struct in6_addr)];

        return str_eq(known, ip) ||
               (*known && inet_pton(AF_INET, known, ignored) != 1 && inet_pton(AF_INET6, known, ignored) != 1);
}

bool membership_has_address(const Membership *m, const char *ip)
{
        if (!m->is_cluster || !m->has_list)
                return true;
        for (size_t i = 0; i < m->list.nodes.n; i++) {
                const Member *n = &m->list.nodes.items[i];

                if (is_address(n->ip, ip))
                        return true;
                for (size_t k = 0; k < MEMBER_LINKS_MAX - 1; k++)
                        if (is_address(n->other_ips[k], ip))
                                return true;
        }
        return false;
}

const char *membership_get_name(const Membership *m)
{
        return m->is_cluster ? m->list.name : NULL;
}

uint64_t membership_get_version(const Membership *m)
{
        return m->list.version;
}

uint32_t membership_get_device_votes(const Membership *m)
{
        return m->list.device_votes;
}

/* --- start and end */

void membership_watch(Membership *m, void (*fn)(void *userdata), void *userdata)
{
        m->fn = fn;
        m->userdata = userdata;
}

int membership_new(Membership **ret, const char *node, const char *const *conf, sd_event *event)
{
        AUTO(membership_freep) Membership *m = calloc(1, sizeof(*m));
        int r = 0;

        if (!m)
                return -ENOMEM;
        m->event = sd_event_ref(event);
        m->node = strdup(node);
        if (!m->node)
                return -ENOMEM;
        for (size_t i = 0; r >= 0 && conf[i]; i++) {
                Conf c = { .path = strdup(conf[i]) };

                r = c.path ? VEC_PUSH(&m->conf, c) : -ENOMEM;
                if (r < 0)
                        free(c.path);
        }
        if (r >= 0)
                r = membership_reset(m);
        if (r < 0)
                return r;
        membership_refresh(m);
        *ret = TAKE(m);
        return 0;
}

Membership *membership_free(Membership *m)
{
        if (!m)
                return NULL;
        (void) member_source_free(m->source);
        (void) quorum_check_free(m->pulse);
        VEC_DEINIT(&m->list.nodes);
        for (size_t i = 0; i < m->conf.n; i++)
                free(m->conf.items[i].path);
        VEC_DEINIT(&m->conf);
        free(m->node);
        (void) sd_event_unref(m->event);
        free(m);
        return NULL;
}
