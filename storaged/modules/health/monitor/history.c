/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the storages' usage and latency over time. This file queries no storage and has no timer: it records each
 * status that the daemon gets anyway.
 *
 * Only the current minute's samples are in memory. They are written when a sample of a later minute arrives, or when
 * the daemon stops. A crash therefore loses only that minute.
 */
#include "modules/health/monitor/history.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/storage.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/health/record-kinds.h"
#include "wire/json.h"
#include "wire/space.h"

#define WAITING_MAX 16384u
#define END_WAIT_USEC (5 * USEC_PER_SEC)
#define PAGE_BYTES 4096u
/* How long the history of a removed storage is kept, in case the storage was removed by mistake. */
#define KEEP_REMOVED_S (7 * 86400)

typedef struct FileWork {
        OffloadJob work;
        Monitor *monitor;
        char *path;
        uint64_t location;
        SeriesPoint sample;
        Forecast forecast;
        int error;

        /*
         * The following members describe a query. If `fn` is NULL, this work item is no query, and writes the sample
         * instead.
         */
        Timeframe timeframe; /* the timeframe to read; N_TIMEFRAMES asks for the forecast */
        bool is_max;
        struct storaged_space space;
        uint64_t total;
        StrBuf answer;
        reply_fn fn;
        void *userdata;
} FileWork;

/* --- reading and writing the history files, in a separate thread */

/* Reads a storage's history. Whatever the file lacks stays zero. */
static int read_series(const char *path, Series *ret)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);

        if (fd < 0)
                return errno == ENOENT ? 0 : -errno;
        return read(fd, ret, sizeof(*ret)) < 0 ? -errno : 0;
}

static int write_changes(const char *path, const Series *old, const Series *new)
{
        AUTO(freep) char *dir = xstrndup(path, (size_t) (strrchr(path, '/') - path));
        AUTO(closep) int fd = -EBADF;

        if (dir && old->format == 0)
                (void) mkdir(dir, 0750); /* open() reports a failure */
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
        if (fd < 0)
                return -errno;
        for (size_t at = 0; at < sizeof(*new); at += PAGE_BYTES) {
                size_t len = sizeof(*new) - at < PAGE_BYTES ? sizeof(*new) - at : PAGE_BYTES;
                const char *page = (const char *) new + at;

                if (memcmp(page, (const char *) old + at, len) != 0 && pwrite(fd, page, len, (off_t) at) < 0)
                        return -errno;
        }
        return 0;
}

static void format_forecast(const FileWork *work, StrBuf *to)
{
        const struct storaged_space *space = &work->space;
        const Forecast *f = &work->forecast;
        int64_t later = space->allocated > space->used ? forecast_postpone(f, space->allocated - space->used) : 0;

        jsonw_object_begin(to);
        if (f->span) {
                jsonw_add_uint(to, "span", (uint64_t) f->span);
                jsonw_key(to, "growth");
                jsonw_int(to, f->growth);
        }
        if (f->full)
                jsonw_add_uint(to, "full", (uint64_t) f->full);
        space_write(to, space);
        if (space->promised > work->total)
                jsonw_add_uint(to, "shortfall", space->promised - work->total);
        if (later)
                jsonw_add_uint(to, "full-if-reclaimed", (uint64_t) later);
        jsonw_object_end(to);
}

static void file_run(OffloadJob *work)
{
        AUTO(freep) Series *old = xcalloc(1, sizeof(*old)), *series = malloc(sizeof(*series));
        int64_t now = time(NULL);
        FileWork *f = work->userdata;

        f->error = series ? read_series(f->path, old) : -ENOMEM;
        if (f->error < 0)
                return;
        *series = *old;
        series_validate(series, f->location);
        series_add(series, &f->sample);
        f->forecast = series_forecast(series, now);
        if (f->fn && f->timeframe == N_TIMEFRAMES)
                format_forecast(f, &f->answer);
        else if (f->fn)
                series_format(series, f->timeframe, f->is_max, now, &f->answer);
        f->error = f->fn ? strbuf_error(&f->answer) : write_changes(f->path, old, series);
}

/* --- queueing samples and queries from the event loop */

int history_submit(Monitor *m, OffloadJob *work)
{
        Offload *files = m->history->files;

        if (!files)
                return -ECANCELED;
        return offload_count(files) < WAITING_MAX ? offload_submit(files, work) : -EAGAIN;
}

static void file_report(const FileWork *f, const char *storage)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        History *h = f->monitor->history;

        if (!f->fn) {
                if (f->error < 0 && !h->is_failing)
                        log_warning("can't write the history of storage '%s': %s", storage, strerror(-f->error));
                h->is_failing = f->error < 0;
        } else if (f->error < 0) {
                (void) error_set(&err, -EIO,
                                 MSG(CANNOT_READ_HISTORY_STORAGE, "can't read the history of storage '%s': %s"),
                                 storage, strerror(-f->error));
                f->fn(f->userdata, NULL, &err);
        } else {
                f->fn(f->userdata, &(Reply) { .raw = f->answer.data, .raw_len = f->answer.len }, NULL);
        }
}

static void file_done(OffloadJob *work)
{
        FileWork *f = work->userdata;
        const char *storage = strrchr(f->path, '/') + 1;
        WatchedStorage *w = storage_watch_find(f->monitor, storage);

        if (w && w->location == f->location)
                w->forecast = f->forecast;
        file_report(f, storage);
        strbuf_deinit(&f->answer);
        free(f->path);
        free(f);
}

static void file_begin(Monitor *m, const WatchedStorage *w, FileWork *spec)
{
        FileWork *f = malloc(sizeof(*f));

        spec->work = (OffloadJob) { .run = file_run, .done = file_done, .userdata = f };
        spec->monitor = m;
        spec->location = w->location;
        spec->sample = w->minute;
        spec->error = f ? record_path(&m->core->paths, &history_record_kind, w->id, &spec->path) : -ENOMEM;
        if (spec->error >= 0) {
                *f = *spec;
                spec->error = history_submit(m, &f->work);
        }
        if (spec->error >= 0)
                return;
        file_report(spec, w->id);
        free(spec->path);
        free(f);
}

static void write_minute(Monitor *m, WatchedStorage *w)
{
        if (w->minute.n > 0)
                file_begin(m, w, &(FileWork) { 0 });
        w->minute = (SeriesPoint) { 0 };
}

void history_record(Monitor *m, WatchedStorage *w, uint64_t total, uint64_t used, uint64_t latency_usec)
{
        float latency = (float) latency_usec / USEC_PER_SEC;
        int64_t now = time(NULL);

        if ((int64_t) w->minute.time / 60 != now / 60)
                write_minute(m, w);
        series_point_merge(&w->minute, &(SeriesPoint) { .time = (double) now,
                                                        .total = (double) total,
                                                        .used = (double) used,
                                                        .used_max = (double) used,
                                                        .latency = latency,
                                                        .latency_max = latency });
}

void history_query(Monitor *m, const char *storage, Timeframe timeframe, bool is_max, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const WatchedStorage *w = storage_watch_find(m, storage);
        const StorageConfig *s = config_find(m->core->config, storage);
        const StorageStatus *status = s ? storage_get_status(m->core, s) : NULL;
        FileWork query = { .timeframe = timeframe, .is_max = is_max, .fn = fn, .userdata = userdata };

        if (!w) {
                (void) error_set_param(&err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
                fn(userdata, NULL, &err);
                return;
        }
        if (status && status->state == STORAGE_ACTIVE) {
                query.space = status->space;
                query.total = status->total_bytes;
        }
        file_begin(m, w, &query);
}

void history_query_forecast(Monitor *m, const char *storage, reply_fn fn, void *userdata)
{
        history_query(m, storage, N_TIMEFRAMES, false, fn, userdata);
}

/*
 * Starts the thread for the history files. It can't be started on demand, because the first write may come at shutdown,
 * when the event loop accepts no new sources.
 */
int history_init(Monitor *m)
{
        return offload_new(&m->history->files, m->core->event);
}

void history_deinit(Monitor *m)
{
        WatchedStorage *w;

        LIST_FOREACH (w, &m->storages->items, entry)
                write_minute(m, w);
        offload_finish(TAKE(m->history->files), END_WAIT_USEC);
}

/* --- deleting the history files of removed storages */

typedef struct Pruning {
        OffloadJob work;
        char *dir;
        StrList defined;
} Pruning;

static void prune_run(OffloadJob *work)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Pruning *p = work->userdata;
        AUTO(closep) int dir = open(p->dir, O_DIRECTORY | O_CLOEXEC);
        struct stat st;

        if (dir < 0 || fs_list_dir(p->dir, &names) < 0)
                return;
        for (size_t i = 0; i < names.n; i++)
                if (!strlist_has(&p->defined, names.items[i]) && fstatat(dir, names.items[i], &st, 0) == 0 &&
                    time(NULL) - st.st_mtime > KEEP_REMOVED_S)
                        (void) unlinkat(dir, names.items[i], 0);
}

static void prune_done(OffloadJob *work)
{
        Pruning *p = work->userdata;

        strlist_deinit(&p->defined);
        free(p->dir);
        free(p);
}

void history_prune(Monitor *m)
{
        const Config *config = m->core->config;
        Pruning *p = xcalloc(1, sizeof(*p));
        int r;

        p->work = (OffloadJob) { .run = prune_run, .done = prune_done, .userdata = p };
        r = record_directory(&m->core->paths, &history_record_kind, &p->dir);
        for (size_t i = 0; i < config->n_storages && r >= 0; i++)
                strlist_append(&p->defined, config->storages[i]->id);
        if (r < 0 || history_submit(m, &p->work) < 0)
                prune_done(&p->work);
}
