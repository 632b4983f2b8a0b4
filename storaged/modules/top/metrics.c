/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The counters are sums of the samples' differences. The kernel's own values would jump when its 32-bit time overflows,
 * or when a snapshot gives a disk another device.
 */
#include "modules/top/metrics.h"

#include "base/alloc.h"
#include "modules/top/module-state.h"
#include "modules/top/rights.h"
#include "modules/top/sampler.h"

enum figure { REQUESTS, BYTES, SECONDS, IN_FLIGHT, N_FIGURES };

static const struct {
        const char *name, *help;
} figures[N_FIGURES] = {
        [REQUESTS] = { "io_requests_total", "Completed requests." },
        [BYTES] = { "io_bytes_total", "Bytes of the completed requests." },
        [SECONDS] = { "io_seconds_total", "Sum of the durations of the completed requests." },
        [IN_FLIGHT] = { "io_in_flight", "Unfinished requests." },
};

#define LABEL_WORDS 9 /* four names with their values, and NULL */

/* A disk, LUN or path that the page shows. */
typedef struct Subject {
        const char *labels[LABEL_WORDS];
        const IoCounters *total;
        IoActivity now;
        bool is_slow; /* only for a path */
} Subject;

typedef VEC(Subject) Subjects;

static void subjects_deinit(Subjects *subjects)
{
        VEC_DEINIT(subjects);
}

static void add_samples(MetricsPage *page, const Subject *subject, enum figure figure)
{
        if (figure == IN_FLIGHT) {
                metrics_add_sample(page, subject->labels, (double) subject->now.in_flight);
                return;
        }
        for (size_t i = 0; i < IO_DIRECTIONS; i++) {
                const IoCount *count = &subject->total->of[i];
                const double values[N_FIGURES] = { [REQUESTS] = (double) count->requests,
                                                   [BYTES] = (double) count->bytes,
                                                   [SECONDS] = (double) count->msec / 1000 };
                const char *labels[2 + LABEL_WORDS] = { "direction", i == IO_READ ? "read" : "write" };

                memcpy(labels + 2, subject->labels, sizeof(subject->labels));
                metrics_add_sample(page, labels, values[figure]);
        }
}

static void add_families(MetricsPage *page, const char *kind, const Subjects *subjects)
{
        for (enum figure figure = 0; figure < N_FIGURES; figure++) {
                AUTO(freep) char *name = xasprintf("%s_%s", kind, figures[figure].name);

                metrics_begin_family(page, name, figures[figure].help);
                VEC_EACH (subject, subjects)
                        if (subject->now.is_counted)
                                add_samples(page, subject, figure);
        }
}

static void list_disks(const MetricsPage *page, const TopModuleState *top, Subjects *disks)
{
        VEC_EACH (disk, &top->disks.all) {
                if (!top_may_see_disk(page->core, page->user, disk->guest, disk->uuid, disk->storage))
                        continue;
                const bool has_volume = disk->storage && top_may_see_storage(page->core, page->user, disk->storage);
                const Subject subject = { { "guest", disk->guest, "disk", disk->slot, "storage",
                                            has_volume ? disk->storage : "", "volume", has_volume ? disk->volid : "" },
                                          &disk->total,
                                          metered_disk_measure(disk, &top->interval) };
                VEC_APPEND(disks, subject);
        }
}

static void list_luns(const TopModuleState *top, Subjects *luns, Subjects *paths)
{
        VEC_EACH (lun, &top->luns.all) {
                const Subject whole = { { "wwid", lun->wwid }, &lun->total, metered_lun_measure(lun, &top->interval) };

                VEC_APPEND(luns, whole);
                VEC_EACH (path, &lun->paths) {
                        const Subject subject = { { "wwid", lun->wwid, "path", json_get_string(path->info, "dev"),
                                                    "node_port", metered_path_get_node_port(path), "array_port",
                                                    metered_path_get_array_port(path) },
                                                  &path->total,
                                                  metered_path_measure(path, &top->interval),
                                                  str_eq(metered_path_get_state(path), "slow") };

                        VEC_APPEND(paths, subject);
                }
        }
}

void top_add_metrics(MetricsPage *page)
{
        const TopModuleState *top = top_module_state(page->core);
        AUTO(subjects_deinit) Subjects disks = { 0 }, luns = { 0 }, paths = { 0 };

        sampler_note_scrape(page->core);
        if (top->read_error == 0) {
                list_disks(page, top, &disks);
                if (top_may_see_luns(page->core, page->user, page->core->node))
                        list_luns(top, &luns, &paths);
        }
        add_families(page, "disk", &disks);
        add_families(page, "lun", &luns);
        add_families(page, "path", &paths);
        metrics_begin_family(page, "path_slow",
                             "Whether the path is much slower than the others of its priority group.");
        VEC_EACH (path, &paths)
                metrics_add_sample(page, path->labels, path->is_slow);
}
