/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A check has three answers: suspect(), undecided(), or silence, which means that all is well. It must not be silent
 * about what it could not examine, because that ends the alarm.
 */
#include "core/monitor/alarm-checks.h"

#include <inttypes.h>

#include "base/clock.h"
#include "cluster/membership.h"
#include "core/monitor/monitor.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/links.h"
#include "core/san/lun.h"
#include "core/storage/storage.h"
#include "host/abandoned.h"
#include "wire/json.h"

#define FULL_ERROR_PERCENT 95
#define FULL_MARGIN_PERCENT 2 /* the alarm ends this far below its limit, so that it does not flap */
#define CERTIFICATE_WARNING_S (14 * 86400)
#define PATH_TIMEOUT_MAX_S 600 /* a transport may be set to wait for ever */
#define ID_SIZE 512

typedef struct Problem {
        const char *code, *object, *detail; /* make up the id; `detail` may be NULL */
        bool is_error;
        bool is_shared;   /* other nodes may see the very same problem */
        bool is_isolated; /* it keeps this node from writing the cluster's ledger */
} Problem;

static void set_add(Findings *f, json_object *set, const char *code, const char *object)
{
        char key[ID_SIZE];

        (void) snprintf(key, sizeof(key), "%s%s%s", code, object ? ":" : "", object ? object : "");
        f->has_failed |= json_add_int(set, key, 1) < 0;
}

/* `object` NULL: all of that code. */
static void undecided(Findings *f, const char *code, const char *object)
{
        set_add(f, f->report.unknown, code, object);
}

static void format_id(const Findings *f, const Problem *p, char ret[static ID_SIZE])
{
        bool needs_node = !p->is_shared && p->object != f->report.node;

        (void) snprintf(ret, ID_SIZE, "%s:%s%s%s%s%s", p->code, p->object, p->detail ? ":" : "",
                        p->detail ? p->detail : "", needs_node ? "@" : "", needs_node ? f->report.node : "");
}

/* The ledger must stay valid JSON, whatever bytes a server or a file name has put into the summary. */
static void clean(char *text)
{
        for (size_t i = 0, len = strlen(text), n; i < len; i += n ? n : 1) {
                n = str_utf8_sequence(text + i, len - i);
                if (n == 0 || (unsigned char) text[i] < ' ')
                        text[i] = '?';
        }
}

__attribute__((format(printf, 3, 4))) static void suspect(Findings *f, const Problem *p, const char *fmt, ...)
{
        const Monitor *m = f->monitor;
        AUTO_JSON *o = NULL;
        char id[ID_SIZE], summary[600];
        uint64_t now = now_usec(), since;
        json_object *to;
        va_list ap;

        format_id(f, p, id);
        clean(id);
        since = json_get_uint(m->alarms.suspects, id, now);
        f->has_failed |= json_add_uint(f->suspects, id, since) < 0;
        if (now - since < m->config.delay_s * USEC_PER_SEC) {
                undecided(f, id, NULL);
                return;
        }
        to = p->is_isolated || !membership_is_cluster(m->core->members) || json_get(m->alarms.local, id) ? f->local
                                                                                                         : f->shared;
        if (json_get(to, id) && !p->is_error)
                return;
        va_start(ap, fmt);
        (void) vsnprintf(summary, sizeof(summary), fmt, ap);
        va_end(ap);
        clean(summary);
        o = json_object_new_object();
        f->has_failed |= json_add_string(o, "code", p->code) < 0 || json_add_string(o, "object", p->object) < 0 ||
                         json_add_string(o, "severity", p->is_error ? "error" : "warning") < 0 ||
                         json_add_string(o, "summary", summary) < 0 ||
                         json_add_string(o, "owner", p->is_shared ? NULL : f->report.node) < 0 ||
                         json_add(to, id, TAKE(o)) < 0;
}

static const char *format_day(int64_t when, char ret[static 32])
{
        time_t t = (time_t) when;
        struct tm tm;

        return gmtime_r(&t, &tm) && strftime(ret, 32, "%Y-%m-%d", &tm) > 0 ? ret : "an unknown day";
}

/* --- storages */

static const char *const storage_codes[] = { "storage-full", "health-check", "storage-unresponsive",
                                             "storage-unusable" };

static double percent_used(const StorageStatus *status)
{
        return status->state == STORAGE_ACTIVE && status->total_bytes > 0
                       ? 100.0 * (double) status->used_bytes / (double) status->total_bytes
                       : 0;
}

static void check_space(Findings *f, const StorageConfig *s, const WatchedStorage *w)
{
        double percent = percent_used(storage_get_status(f->monitor->core, s)),
               limit = (double) f->monitor->config.full_percent;
        Problem p = { "storage-full", s->id, .is_error = percent >= FULL_ERROR_PERCENT, .is_shared = s->is_shared };
        char day[32];

        if (percent >= limit && w->forecast.full)
                suspect(f, &p, "storage '%s' is %d%% full; at its recent growth it will be full on %s", s->id,
                        (int) percent, format_day(w->forecast.full, day));
        else if (percent >= limit)
                suspect(f, &p, "storage '%s' is %d%% full; %s", s->id, (int) percent,
                        w->forecast.span ? "it has not grown recently" : "there is not enough history for a forecast");
        else if (percent >= limit - FULL_MARGIN_PERCENT)
                undecided(f, p.code, s->id);
}

static void check_health(Findings *f, const StorageConfig *s, const WatchedStorage *w)
{
        AUTO_JSON *checks = NULL;

        if (!w->health || json_parse(w->health, strlen(w->health), &checks) < 0) {
                undecided(f, "health-check", s->id);
                return;
        }
        for (size_t i = 0; i < json_object_array_length(checks); i++) {
                json_object *check = json_object_array_get_idx(checks, i);
                Problem p = { "health-check", s->id, json_get_string(check, "code"),
                              .is_error = str_eq(json_get_string(check, "severity"), "error"),
                              .is_shared = s->is_shared };

                suspect(f, &p, "storage '%s' reports %s: %s", s->id, p.detail, json_get_string(check, "summary"));
        }
}

static void check_storage(Findings *f, const StorageConfig *s, const WatchedStorage *w)
{
        const StorageStatus *status = storage_get_status(f->monitor->core, s);
        Problem p = { "storage-unusable", s->id, .is_error = true, .is_shared = s->is_shared };

        if (status->state == STORAGE_ACTIVE) {
                check_space(f, s, w);
                check_health(f, s, w);
                return;
        }
        /* Nothing ends until it is active again, not even when one kind of failure turns into the other. */
        for (size_t i = 0; i < sizeof(storage_codes) / sizeof(storage_codes[0]); i++)
                undecided(f, storage_codes[i], s->id);
        if (status->state == STORAGE_UNRESPONSIVE) {
                p.code = "storage-unresponsive";
                suspect(f, &p, "storage '%s' does not answer node '%s'", s->id, f->report.node);
        } else if (s->broken || status->state == STORAGE_INACTIVE) {
                suspect(f, &p, "storage '%s' can't be used on node '%s': %s", s->id, f->report.node,
                        s->broken ? s->broken : status->reason);
        }
}

static void check_storages(Findings *f)
{
        const size_t n_codes = sizeof(storage_codes) / sizeof(storage_codes[0]);
        const Core *c = f->monitor->core;

        for (size_t k = 0; c->is_config_unknown && k < n_codes; k++)
                undecided(f, storage_codes[k], NULL);
        for (size_t i = 0; !c->is_config_unknown && i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                const WatchedStorage *w = storage_watch_find(f->monitor, s->id);

                /* A type without a plugin is no fault: Proxmox VE may serve it. */
                if (w && s->type && s->type->has_plugin && storage_config_is_enabled_on(s, c->node))
                        check_storage(f, s, w);
                else
                        for (size_t k = 0; !s->is_disabled && k < n_codes; k++)
                                set_add(f, f->report.elsewhere, storage_codes[k], s->id);
        }
}

/* After a restart the forecast has to be read first. */
static void read_forecasts(Job *j, Monitor *m)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Config *config = m->core->config;
        const char *last = NULL;
        JobCall *call;

        for (size_t i = 0; i < config->n_storages; i++) {
                if (percent_used(storage_get_status(m->core, config->storages[i])) < (double) m->config.full_percent)
                        continue;
                if (last)
                        history_query_forecast(m, last, monitor_ignore_reply, NULL);
                last = config->storages[i]->id;
        }
        call = last ? job_call_new(j, &err, "reading the history") : NULL;
        if (!call)
                return;
        history_query_forecast(m, last, job_call_on_reply, call); /* queries are answered in order */
        (void) job_call_wait(call, NULL, NULL, NULL, &err);
}

/* --- LUNs. One cable carries paths to all of them, so each node has one alarm of a kind. */

typedef struct LunCount {
        unsigned n;
        const WatchedLun *first;
} LunCount;

static void count_lun(Findings *f, const char *code, const WatchedLun *w, LunCount *count)
{
        if (now_usec() - w->lost_usec <
            (w->timeout_s < PATH_TIMEOUT_MAX_S ? w->timeout_s : PATH_TIMEOUT_MAX_S) * USEC_PER_SEC)
                undecided(f, code, NULL);
        else if (count->n++ == 0)
                count->first = w;
}

static void check_paths(Findings *f, json_object *luns)
{
        LunCount degraded = { 0 }, failed = { 0 };
        const char *node = f->report.node;

        for (size_t i = 0; i < json_object_array_length(luns); i++) {
                json_object *lun = json_object_array_get_idx(luns, i);
                const WatchedLun *w = strmap_get(&f->monitor->luns.by_wwid, json_get_string(lun, "wwid"));

                /* Neither a single disk without a map, such as a card reader, nor a LUN that is being removed. */
                if (!w || (!json_get(lun, "dm") && w->n_expected < 2) || json_get_bool(lun, "held", false))
                        continue;
                if (w->n_active == 0) {
                        count_lun(f, "lun-failed", w, &failed);
                        undecided(f, "path-lost", NULL);
                } else if (w->lost_usec) {
                        count_lun(f, "path-lost", w, &degraded);
                }
        }
        if (degraded.n > 0)
                suspect(f, &(Problem) { "path-lost", node },
                        "node '%s' has lost paths to %u LUN(s): %s has %" PRIu64 " of %" PRIu64, node, degraded.n,
                        degraded.first->wwid, degraded.first->n_active, degraded.first->n_expected);
        if (failed.n > 0)
                suspect(f, &(Problem) { "lun-failed", node, .is_error = true },
                        "node '%s' has no usable path to %u LUN(s), including %s", node, failed.n, failed.first->wwid);
}

static void check_luns(Findings *f, json_object *inventory)
{
        json_object *luns = json_get(inventory, "luns");
        const char *error = json_get_string(json_get(inventory, "multipathd"), "error");
        bool has_map = false;

        if (!luns || json_get(inventory, "stale") || error) { /* only multipathd knows what its checkers found */
                undecided(f, "path-lost", NULL);
                undecided(f, "lun-failed", NULL);
        }
        if (!luns || json_get(inventory, "stale")) {
                undecided(f, "multipathd-down", NULL);
                return;
        }
        check_paths(f, luns);
        for (size_t i = 0; i < json_object_array_length(luns); i++)
                has_map |= json_get(json_object_array_get_idx(luns, i), "dm") != NULL;
        if (has_map && error)
                suspect(f, &(Problem) { "multipathd-down", f->report.node, .is_error = true },
                        "multipathd does not answer on node '%s', so failed paths are not restored: %s", f->report.node,
                        error);
}

/* --- the node and the cluster */

/* The first node of a partition speaks for it. */
static void check_quorum(Findings *f, const Member *members, size_t n)
{
        const Problem p = { "no-quorum", f->report.node, .is_error = true, .is_isolated = true };
        const Member *first = NULL;
        char id[ID_SIZE];

        for (size_t i = 0; i < n && !first; i++)
                if (members[i].is_online)
                        first = &members[i];
        format_id(f, &p, id);
        if (!first || first->is_local || ledger_is_open(f->monitor->alarms.local, id))
                suspect(f, &p, "node '%s' has no quorum: shared storages can't be changed there", f->report.node);
}

static void check_cluster(Findings *f)
{
        const Membership *membership = f->monitor->core->members;
        const Alarms *a = &f->monitor->alarms;
        const struct storaged_error *failure = a->read_error.code ? &a->read_error : &a->write_error;
        size_t n;
        const Member *members = membership_get_members(membership, &n);

        for (size_t i = 0; i < n; i++)
                f->has_failed |= json_add_bool01(f->report.members, members[i].name, members[i].is_online) < 0;
        f->is_quorate = membership_is_settled(membership) && membership_is_quorate(membership);
        if (!f->is_quorate) {
                check_quorum(f, members, n);
                undecided(f, "cluster-directory", NULL);
                return;
        }
        for (size_t i = 0; i < n; i++)
                if (!members[i].is_online)
                        suspect(f, &(Problem) { "node-offline", members[i].name, .is_error = true, .is_shared = true },
                                "node '%s' is offline", members[i].name);
        if (failure->code)
                suspect(f, &(Problem) { "cluster-directory", f->report.node, .is_error = true, .is_isolated = true },
                        "node '%s' can't use the cluster directory: %s", f->report.node, failure->text);
}

static void check_certificate(Findings *f, const char *which, bool is_known, int64_t end)
{
        const Problem p = { "certificate-expires", which, .is_error = end <= f->report.now };
        char day[32];

        if (is_known && end - f->report.now < CERTIFICATE_WARNING_S)
                suspect(f, &p, "the %s certificate of node '%s' %s on %s", which, f->report.node,
                        p.is_error ? "expired" : "expires", format_day(end, day));
        /* The first round comes before the certificates are read. */
        else if (!is_known && now_usec() - f->monitor->start_usec < 60 * USEC_PER_SEC)
                undecided(f, p.code, which);
}

static void check_node(Findings *f)
{
        const Core *c = f->monitor->core;
        int n_hanging = abandoned_count_all(c->workers, c->paths.run);
        int64_t end = 0;
        bool is_known;

        is_known = https_cert_get_end(c->https_cert, &end) >= 0;
        check_certificate(f, "https", is_known, end);
        is_known = links_get_certificate_end(c->links, &end) >= 0;
        check_certificate(f, "cluster", is_known, end);
        f->has_failed |= n_hanging < 0;
        if (n_hanging > 0)
                suspect(f, &(Problem) { "workers-hang", f->report.node },
                        "%d worker process(es) on node '%s' hang in the kernel", n_hanging, c->node);
}

void findings_deinit(Findings *f)
{
        json_object_put(f->report.unknown);
        json_object_put(f->report.elsewhere);
        json_object_put(f->report.members);
        json_object_put(f->local);
        json_object_put(f->shared);
        json_object_put(f->suspects);
}

int job_alarm_checks_run(Job *j, Findings *f, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "reading the LUNs");
        Monitor *m = job_get_core(j)->monitor;
        AUTO_JSON *inventory = NULL;

        if (!call)
                return err->code;
        luns_query(m->core, LUNS_CURRENT, job_call_on_reply, call);
        (void) job_call_wait(call, NULL, NULL, &inventory, err);
        read_forecasts(j, m);
        if (m->core->is_stopping)
                return error_set(err, -ECANCELED, "storaged is stopping");
        *f = (Findings) { .monitor = m,
                          .local = json_object_new_object(),
                          .shared = json_object_new_object(),
                          .suspects = json_object_new_object() };
        f->report = (Report) { .node = m->core->node,
                               .now = time(NULL),
                               .unknown = json_object_new_object(),
                               .elsewhere = json_object_new_object(),
                               .members = json_object_new_object() };
        check_cluster(f);
        check_node(f);
        check_luns(f, inventory);
        check_storages(f);
        if (f->has_failed || !f->local || !f->shared)
                return error_set(err, -ENOMEM, "out of memory");
        alarms_forget_suspects(m);
        m->alarms.suspects = TAKE(f->suspects);
        return 0;
}
