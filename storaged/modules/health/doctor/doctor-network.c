/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the network between this node and the others with new connections, since existing ones survive a new firewall
 * rule until a reboot.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "cluster/knock.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "core/config/config.h"
#include "core/config/options.h"
#include "core/job/thread.h"
#include "core/nodes/links.h"
#include "modules/health/doctor/examination.h"
#include "modules/fencing/follow-up.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/upkeep.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha-state/fenceable.h"
#include "modules/ha-state/store.h"
#include "modules/members/files.h"
#include "modules/members/runtime.h"
#include "wire/json.h"
#include "wire/network.h"

#define DLM_PORT 21064
#define MIGRATION_PORT 60000 /* the first port that storaged-relay tries */
#define LATENCY_MAX_MS 10

typedef struct Knocks {
        VEC(Knock) all;
        StrList nodes; /* the node of each item in `all` */
} Knocks;

static void knocks_deinit(Knocks *k)
{
        VEC_DEINIT(&k->all);
        strlist_deinit(&k->nodes);
}

static int knock(void *knocks, atomic_bool *is_ending, struct storaged_error *err)
{
        Knocks *k = knocks;

        (void) is_ending, (void) err;
        knock_all(k->all.items, k->all.n);
        return 0;
}

static void add_knock(Knocks *k, const Member *m, const char *ip, unsigned port)
{
        Knock one = { .port = port };

        (void) snprintf(one.ip, sizeof(one.ip), "%s", ip);
        VEC_APPEND(&k->all, one);
        strlist_append(&k->nodes, m->name);
}

static int add_migration_knock(Knocks *k, const FencingState *fencing_state, const Member *m, const StrList *networks)
{
        AUTO(strlist_deinit) StrList addresses = STRLIST_INIT;
        int r;

        if (networks->n == 0 || networks_have(networks, m->ip)) {
                add_knock(k, m, m->ip, MIGRATION_PORT);
                return 0;
        }
        r = strlist_split(&addresses, fencing_state_get_text(fencing_state, m->name, "addresses") ?: "", ",");
        VEC_EACH (ip, &addresses)
                if (networks_have(networks, *ip)) {
                        add_knock(k, m, *ip, MIGRATION_PORT);
                        return 0;
                }
        return r;
}

static const char *describe_port(unsigned port)
{
        if (port == DLM_PORT)
                return "DLM's locks";
        return port == MIGRATION_PORT ? "migrations" : "storaged";
}

static int check_ports(Doctor *d, const StrList *migration_networks, struct storaged_error *err)
{
        const Core *c = d->core;
        bool has_dlm = member_file_exists(c, "/sys/kernel/dlm");
        unsigned port = c->links ? links_get_port(c->links) : 0;
        AUTO(knocks_deinit) Knocks k = { 0 };
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        int r;

        if (migration_networks->n > 0)
                TRY(job_fencing_state_load(d->job, &fencing_state, err));
        MEMBER_EACH (m, c->members) {
                if (!m->is_online || m->is_local)
                        continue;
                if (port > 0)
                        add_knock(&k, m, m->ip, port);
                if (has_dlm)
                        add_knock(&k, m, m->ip, DLM_PORT);
                if (domain_has_hook(c) && add_migration_knock(&k, &fencing_state, m, migration_networks) < 0)
                        return error_oom(err);
        }
        r = TRY(k.all.n > 0 ? job_thread(d->job, "trying the ports of other nodes", knock, &k, err) : 0);
        for (size_t i = 0; i < k.all.n; i++) {
                const Knock *one = &k.all.items[i];
                const char *node = k.nodes.items[i];

                if (one->result == KNOCK_UNKNOWN)
                        problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_INFO, .object = node },
                                    "can't try TCP port %u of node '%s'", one->port, node);
                else if (one->result == KNOCK_BLOCKED && !doctor_has_row(d, "LINK_DOWN", node))
                        problem_add(&d->problems,
                                    &(Problem) { "PORT_BLOCKED", SEVERITY_WARNING, .object = node,
                                                 .remedy = "open that port in the firewalls of both nodes" },
                                    "TCP port %u of node '%s' can't be reached; it is needed for %s", one->port, node,
                                    describe_port(one->port));
        }
        return r;
}

/* Reports slow cluster links. Other checks report a Corosync that fails. */
static void check_latency(Doctor *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *stats = NULL;

        if (job_runtime_read(d->job, "stats", "stats.knet.", &stats, &ignored) < 0)
                return;
        MEMBER_EACH (m, d->core->members)
                for (unsigned link = 0; link < MEMBER_LINKS_MAX && m->is_online; link++) {
                        const char *usec = runtime_get(stats, "stats.knet.node%u.link%u.latency_ave", m->id, link);
                        unsigned long ms = strtoul(usec ?: "0", NULL, 10) / 1000;

                        if (ms >= LATENCY_MAX_MS)
                                problem_add(
                                        &d->problems,
                                        &(Problem) { "LINK_SLOW", SEVERITY_INFO, .object = m->name,
                                                     .remedy = "give Corosync a faster network, or one of its own" },
                                        "a round trip to node '%s' takes %lu ms on cluster link %u", m->name, ms, link);
                }
}

/* Whether traffic to the storage leaves from this address. Host names are skipped, since a name server may hang. */
static bool is_reached_from(const StorageConfig *s, const char *from)
{
        static const char *const keys[] = { "server", "portal", "portals", "monhost" };
        AUTO(strlist_deinit) StrList hosts = STRLIST_INIT;

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                (void) strlist_split(&hosts, storage_config_get(s, keys[i]) ?: "", " ,;[]");
        VEC_EACH (host, &hosts) {
                if (strchr(*host, ':') == strrchr(*host, ':')) /* a single colon begins a port, which is cut off */
                        *strchrnul(*host, ':') = '\0';
                if (knock_leaves_from(*host, from))
                        return true;
        }
        return false;
}

/* Parses a JSON file of Proxmox VE. Returns NULL if the file is missing or invalid. */
static json_object *read_pve_file(Doctor *d, const char *name)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL;
        json_object *o = NULL;
        size_t len = 0;

        if (pve_is_host(d->core) && job_read_file(d->job, &(ClusterFileType) { name }, &text, &len, &ignored) >= 0)
                (void) json_parse(text, len, &o);
        return o;
}

static bool is_reset_by_split(Doctor *d)
{
        AUTO_JSON *agent = NULL;
        char name[320];

        (void) snprintf(name, sizeof(name), "nodes/%s/lrm_status", d->core->node);
        agent = read_pve_file(d, name);
        return str_eq(json_get_string(agent, "state"), "active") || ha_depends_on_reset(d->core);
}

static void check_only_link(Doctor *d, const Member *self, bool migrates_on_link, bool is_reset)
{
        const char *remedy = pve_is_host(d->core) ? "give each node a ring1_addr in /etc/pve/corosync.conf"
                                                  : MSG(ADD_SECOND_LINK_PVECM, "add a second link with pvecm link add");
        const Config *config = d->core->config;

        if (ha_is_used(d->core) && dlm_wait_is_possible(d->core))
                problem_add(&d->problems,
                            &(Problem) { "LINK_SHARED", SEVERITY_WARNING, .object = "dlm", .remedy = remedy },
                            MSG(DLM_DEPENDS_COROSYNC_ONLY_LINK,
                                "DLM depends on Corosync's only link: if its switch reboots, so do the nodes"));
        else if (is_reset)
                problem_add(&d->problems,
                            &(Problem) { "LINK_SHARED", ha_is_used(d->core) ? SEVERITY_WARNING : SEVERITY_INFO,
                                         .object = "ha", .remedy = remedy },
                            MSG(HA_DEPENDS_COROSYNC_ONLY_LINK, "HA depends on Corosync's only link: if its switch "
                                                               "reboots, the watchdog resets this node"));
        else if (!ha_is_used(d->core) && fencing_get_watchdog_fd(d->core) >= 0)
                problem_add(&d->problems,
                            &(Problem) { "LINK_SHARED", SEVERITY_INFO, .object = "fencing", .remedy = remedy },
                            MSG(FENCING_DEPENDS_COROSYNC_ONLY_LINK, "fencing depends on Corosync's only link: if its "
                                                                    "switch reboots, the watchdog resets this node"));
        if (migrates_on_link)
                problem_add(&d->problems, &(Problem) { "LINK_SHARED", SEVERITY_INFO, .remedy = remedy },
                            "Corosync's only link also carries migrations");
        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];

                if (storage_config_is_enabled_on(s, d->core->node) && is_reached_from(s, self->ip))
                        problem_add(&d->problems,
                                    &(Problem) { "LINK_SHARED", SEVERITY_INFO, .storage = s->id, .remedy = remedy },
                                    "Corosync's only link also carries storage '%s'", s->id);
        }
}

void check_network(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList networks = STRLIST_INIT;
        AUTO_JSON *options = NULL, *status = NULL;
        const Member *self;
        const char *named_ip;
        bool migrates_on_link, is_reset;
        size_t n = 0;

        (void) membership_get_members(d->core->members, &n);
        if (n < 2 || !membership_is_quorate(d->core->members))
                return;
        if (domain_has_hook(d->core) || pve_is_host(d->core) || !d->skips_shared)
                (void) job_read_options(d->job, &options, &why);
        (void) strlist_split(&networks, json_get_string(json_get(options, "migration"), "network") ?: "", " ");
        is_reset = is_reset_by_split(d);
        status = read_pve_file(d, ".members");
        named_ip = json_get_string(json_get(json_get(status, "nodelist"), d->core->node), "ip");
        self = membership_find(d->core->members, d->core->node);
        if (!self)
                return;
        /*
         * Without a migration network, storaged migrates over the first cluster link, and Proxmox VE over the address
         * of the node's name.
         */
        migrates_on_link = networks.n > 0 ? networks_have(&networks, self->ip)
                                          : domain_has_hook(d->core) || str_eq(named_ip, self->ip);
        if (!self->other_ips[0][0])
                check_only_link(d, self, migrates_on_link, is_reset);
        if (check_ports(d, &networks, &why) < 0)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", why.text);
        check_latency(d);
}
