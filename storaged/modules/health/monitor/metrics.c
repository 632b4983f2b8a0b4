/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Formats this node's metrics for Prometheus. An unknown value is left out, never reported as zero. Every sample has
 * the label `node`.
 */
#include "modules/health/monitor/metrics.h"

#include "access/access.h"
#include "base/clock.h"
#include "cluster/membership.h"
#include "core/job/task.h"
#include "core/module.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/links.h"
#include "core/storage/status.h"
#include "core/storage/storage.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/alarms.h"
#include "modules/health/monitor/delivery.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/san/lun/lun-watch.h"
#include "wire/json-literal.h"

static Monitor *get_monitor(const MetricsPage *p)
{
        return health_module_state(p->core)->monitor;
}

static void single(MetricsPage *p, const char *name, const char *help, uint64_t value)
{
        metrics_begin_family(p, name, help);
        metrics_add_sample(p, NULL, (double) value);
}

/* --- writing the metrics of each storage */

enum storage_metric {
        UP,
        STATE,
        SIZE,
        USED,
        AVAILABLE,
        THIN_PROMISED,
        THIN_ALLOCATED,
        THIN_USED,
        LATENCY,
        FULL,
        CHECKS,
        VOLUMES,
        VOLUME_BYTES,
        N_STORAGE_METRICS
};

static const char *const storage_metrics[N_STORAGE_METRICS][2] = {
        [UP] = { "storage_up", "1 if the storage is active on this node." },
        [STATE] = { "storage_state", "Always 1; the labels have the type and the current state." },
        [SIZE] = { "storage_size_bytes", "Size of the storage." },
        [USED] = { "storage_used_bytes", "Space in use." },
        [AVAILABLE] = { "storage_available_bytes", "Space that can still be used." },
        [THIN_PROMISED] = { "storage_thin_promised_bytes", "Space that is needed once all thin volumes are full." },
        [THIN_ALLOCATED] = { "storage_thin_allocated_bytes", "Space that volumes have taken from the group." },
        [THIN_USED] = { "storage_thin_used_bytes", "The part of the allocated space that holds data." },
        [LATENCY] = { "storage_latency_seconds", "Duration of the last status call." },
        [FULL] = { "storage_full_timestamp_seconds", "When the storage will be full at its recent growth." },
        [CHECKS] = { "storage_health_checks", "Health checks that are raised." },
        [VOLUMES] = { "storage_volumes", "Number of volumes." },
        [VOLUME_BYTES] = { "storage_volumes_size_bytes", "Sum of the sizes of the volumes." },
};

static const char *get_state_label(const MetricsPage *p, const StorageConfig *s, enum storage_state state)
{
        if (s->broken)
                return "broken";
        if (state == STORAGE_ACTIVE && status_is_degraded(p->core, s))
                return "degraded";
        return storage_state_to_string(state);
}

static void add_storage(MetricsPage *p, enum storage_metric metric, const StorageConfig *s, const WatchedStorage *w)
{
        const StorageStatus *status = storage_get_status(p->core, s);
        bool is_up = status->state == STORAGE_ACTIVE, is_thin = is_up && status->space.allocated > 0;
        const struct {
                bool is_known;
                double value;
        } values[N_STORAGE_METRICS] = {
                [UP] = { s->broken || status->state != STORAGE_UNKNOWN, is_up },
                [SIZE] = { is_up, (double) status->total_bytes },
                [USED] = { is_up, (double) status->used_bytes },
                [AVAILABLE] = { is_up, (double) status->avail_bytes },
                [THIN_PROMISED] = { is_thin, (double) status->space.promised },
                [THIN_ALLOCATED] = { is_thin, (double) status->space.allocated },
                [THIN_USED] = { is_thin, (double) status->space.used },
                [LATENCY] = { is_up, (double) status->latency_usec / USEC_PER_SEC },
                [FULL] = { is_up && w->forecast.full, (double) w->forecast.full },
                [VOLUMES] = { is_up && w->are_volumes_known, (double) w->n_volumes },
                [VOLUME_BYTES] = { is_up && w->are_volumes_known, (double) w->volume_bytes },
        };

        if (values[metric].is_known)
                metrics_add_sample(p, METRICS_LABELS("storage", s->id), values[metric].value);
        if (metric == STATE)
                metrics_add_sample(p,
                                   METRICS_LABELS("storage", s->id, "type", s->type_name, "shared",
                                                  s->is_shared ? "1" : "0", "state",
                                                  get_state_label(p, s, status->state)),
                                   1);
        if (metric == CHECKS && is_up && w->health) {
                metrics_add_sample(p, METRICS_LABELS("storage", s->id, "severity", "warning"), w->n_warnings);
                metrics_add_sample(p, METRICS_LABELS("storage", s->id, "severity", "error"), w->n_errors);
        }
}

static void add_storages(MetricsPage *p)
{
        const Config *config = p->core->config;

        for (enum storage_metric metric = 0; metric < N_STORAGE_METRICS; metric++) {
                metrics_begin_family(p, storage_metrics[metric][0], storage_metrics[metric][1]);
                for (size_t i = 0; i < config->n_storages; i++) {
                        const StorageConfig *s = config->storages[i];
                        const WatchedStorage *w = storage_watch_find(get_monitor(p), s->id);

                        bool is_served =
                                s->type && s->type->has_plugin && storage_config_is_enabled_on(s, p->core->node);

                        if (w && is_served && access_may(p->core, p->user, PRIV_SEE_STORAGE, "/storage", s->id))
                                add_storage(p, metric, s, w);
                }
        }
}

/* --- writing the metrics of LUNs, and all others that are not per storage */

static void add_luns(MetricsPage *p)
{
        const WatchedLun *w;

        metrics_begin_family(p, "lun_paths", "Paths to the LUN, including failed ones that the kernel has deleted.");
        LIST_FOREACH (w, &get_monitor(p)->luns->items, entry)
                metrics_add_sample(p, METRICS_LABELS("wwid", w->wwid),
                                   (double) (w->n_expected ? w->n_expected : w->n_paths));
        metrics_begin_family(p, "lun_paths_active", "Usable paths to the LUN.");
        LIST_FOREACH (w, &get_monitor(p)->luns->items, entry)
                metrics_add_sample(p, METRICS_LABELS("wwid", w->wwid), (double) w->n_active);
}

static void add_work(MetricsPage *p)
{
        const Core *c = p->core;

        single(p, "workers", "Worker processes.", worker_pool_count(c->workers));
        single(p, "workers_limit", "Maximum number of worker processes.",
               worker_pool_get_limits(c->workers).max_workers);
        single(p, "workers_abandoned", "Worker processes that hang in the kernel.",
               worker_pool_count_abandoned(c->workers));
        single(p, "tasks_running", "Running tasks.", task_store_count_running(c->tasks, UINT64_MAX));
        metrics_begin_family(p, "tasks_total", "Tasks that have ended. Stopped tasks count as errors.");
        metrics_add_sample(p, METRICS_LABELS("result", "ok"), (double) task_store_count_ended(c->tasks, true));
        metrics_add_sample(p, METRICS_LABELS("result", "error"), (double) task_store_count_ended(c->tasks, false));
}

static void add_locks(MetricsPage *p, json_object *locks)
{
        uint64_t n_held = 0, n_waiting = 0, longest = 0;

        for (size_t i = 0; i < json_object_array_length(locks); i++) {
                json_object *lock = json_object_array_get_idx(locks, i);

                n_held += json_get(lock, "node") != NULL;
                n_waiting += json_get_uint(lock, "waiting", 0);
                if (json_get_uint(lock, "held_for", 0) > longest)
                        longest = json_get_uint(lock, "held_for", 0);
        }
        single(p, "locks_held", "Locks that this node holds.", n_held);
        single(p, "locks_waiting", "Operations on this node that wait for a lock.", n_waiting);
        single(p, "locks_longest_held_seconds", "Age of the oldest lock that this node holds.", longest);
}

static void add_cluster(MetricsPage *p)
{
        size_t n;
        const Member *members = membership_get_members(p->core->members, &n);
        int64_t end;

        single(p, "cluster_quorate", "1 if this node has quorum, or is in no cluster.",
               membership_is_quorate(p->core->members));
        metrics_begin_family(p, "cluster_member_online", "1 if this node sees that member.");
        for (size_t i = 0; i < n; i++)
                metrics_add_sample(p, METRICS_LABELS("member", members[i].name), members[i].is_online);
        metrics_begin_family(p, "certificate_expiry_timestamp_seconds", "When the certificate expires.");
        if (https_cert_get_end(p->core->https_cert, &end) >= 0)
                metrics_add_sample(p, METRICS_LABELS("certificate", "https"), (double) end);
        if (links_get_certificate_end(p->core->links, &end) >= 0)
                metrics_add_sample(p, METRICS_LABELS("certificate", "cluster"), (double) end);
}

static void add_monitoring(MetricsPage *p, json_object *alarms)
{
        const Monitor *m = get_monitor(p);

        single(p, "alarms", "Open alarms of the cluster.", json_object_array_length(alarms));
        metrics_begin_family(p, "notifications_total", "Attempts to send a notification.");
        metrics_add_sample(p, METRICS_LABELS("result", "ok"), (double) m->delivery->n_sent);
        metrics_add_sample(p, METRICS_LABELS("result", "error"), (double) m->delivery->n_failed);
        single(p, "event_listeners", "Open event streams.", m->events->n_listeners);
        metrics_begin_family(p, "start_timestamp_seconds", "When the daemon started.");
        metrics_add_sample(p, METRICS_LABELS("version", STORAGED_VERSION), (double) p->core->start_usec / USEC_PER_SEC);
}

void metrics_add_health(MetricsPage *p)
{
        AUTO_JSON *locks = json_checked(core_locks_to_json(p->core));
        AUTO_JSON *alarms = json_checked(alarms_to_json(get_monitor(p)));

        add_storages(p);
        add_luns(p);
        add_work(p);
        add_locks(p, locks);
        add_cluster(p);
        add_monitoring(p, alarms);
}

int metrics_format(MetricsPage *p)
{
        MODULE_EACH (module)
                if (module->add_metrics)
                        module->add_metrics(p);
        if (p->is_openmetrics)
                strbuf_adds(p->text, "# EOF\n");
        return strbuf_error(p->text);
}
