/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster's multipath configuration. The daemon only passes on the text (multipath-text.c); the plugin checks and
 * applies it (plugins/multipath/act-apply.c), once at a time. A change that comes meanwhile is applied next. Queries
 * wait until everything is applied.
 */
#include "core/san/multipath-config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/vec.h"
#include "cluster/file-cache.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/san/lun.h"
#include "core/san/multipath-text.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "wire/json.h"

#define APPLY_TIMEOUT_USEC (90 * USEC_PER_SEC)
#define WAIT_USEC (15 * USEC_PER_SEC)
#define RETRY_USEC (2 * USEC_PER_SEC)

typedef struct Seen {
        FsSeen files[2];
} Seen;

typedef struct Waiter {
        reply_fn fn;
        void *userdata;
} Waiter;

struct MultipathConfig {
        Core *core;
        char *paths[2]; /* multipath.cfg, multipath-overrides.conf */
        Seen seen;
        bool is_applying;
        bool is_old; /* a file has changed since the application began */
        json_object *result;
        char error[STORAGED_ERROR_TEXT];
        VEC(Waiter) waiters;
        sd_event_source *timer; /* the end of their wait */
};

/* 1: at least one of the files exists; 0: none. */
static int look(const MultipathConfig *m, Seen *ret)
{
        Seen seen = { 0 };
        int r = 0;

        for (int i = 0; r >= 0 && i < 2; i++)
                r = file_cache_glance(m->paths[i], &seen.files[i]);
        if (r < 0)
                return r;
        *ret = seen;
        return seen.files[0].inode != 0 || seen.files[1].inode != 0;
}

/* A busy cluster directory may not answer in time, and no event tells when it does. */
static void look_again(MultipathConfig *m)
{
        duty_want(m->core, &multipath_config_duty, RETRY_USEC);
}

static void apply(MultipathConfig *m);

/* A waiter may query again from its callback. */
static void answer_waiters(MultipathConfig *m)
{
        AUTO_JSON *o = multipath_config_to_json(m->core);
        struct storaged_error err = STORAGED_ERROR_INIT;
        size_t n = m->waiters.n;

        (void) error_set(&err, -ENOMEM, "out of memory");
        m->timer = sd_event_source_disable_unref(m->timer);
        for (; n > 0; n--) {
                Waiter w = m->waiters.items[0];

                VEC_REMOVE(&m->waiters, 0);
                w.fn(w.userdata, o ? &(Reply) { .data = o } : NULL, o ? NULL : &err);
        }
}

static void on_applied(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        MultipathConfig *m = userdata;

        m->is_applying = false;
        m->error[0] = '\0';
        if (err) {
                (void) snprintf(m->error, sizeof(m->error), "%s", err->text);
                log_error("multipath: %s", err->text);
        } else {
                json_object_put(m->result);
                m->result = NULL;
                (void) json_parse(reply->raw, reply->raw_len, &m->result);
                (void) record_store_text(&m->core->paths, RECORD_MULTIPATH_APPLIED, NULL, "1\n", FENCE_NONE, NULL);
                if (json_get_bool(m->result, "changed", false))
                        log_info("multipath: the cluster's configuration was applied");
                luns_touch(m->core, "all");
        }
        if (m->is_old)
                apply(m);
        else
                answer_waiters(m);
}

/* *ret stays NULL if there is no file. */
static int read_text(const MultipathConfig *m, int i, char **ret, struct storaged_error *err)
{
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r = fs_read_file(m->paths[i], MULTIPATH_CONFIG_MAX, &bytes, &len);
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };

        if (i == 0 && (r >= 0 || r == -ENOENT) && multipath_text_check(bytes ?: "", len, &ignored) >= 0)
                ignored_report("multipath.cfg", &ignored);
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return error_set(err, r, "can't read %s: %s", m->paths[i], fs_strerror(r));
        return i == 0 ? multipath_text_read_cfg("multipath.cfg", bytes, len, ret, err)
                      : multipath_text_read("multipath-overrides.conf", bytes, len, ret, err);
}

/* A volume group may be on a partition that this node has not seen yet. NULL: out of memory. */
static char *list_storage_luns(const Core *c)
{
        AUTO(strlist_deinit) StrList luns = STRLIST_INIT;

        for (size_t i = 0; c->config && i < c->config->n_storages; i++) {
                AUTO(vg_record_deinit) VgRecord record = { 0 };

                if (storage_get_volume_group(c->config->storages[i]))
                        group_read_record(c, c->config->storages[i], &record);
                for (size_t k = 0; k < record.n_pvs; k++)
                        if (record.pvs[k].lun[0] && strlist_adds(&luns, record.pvs[k].lun) < 0)
                                return NULL;
        }
        return strlist_join(&luns, ",");
}

static void apply(MultipathConfig *m)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *config = NULL, *overrides = NULL, *luns = list_storage_luns(m->core);
        struct storaged_pair args[3];
        ActionCall call = { .type = "multipath",
                            .action = "config-apply",
                            .args = args,
                            .is_direct = true,
                            .timeout_usec = APPLY_TIMEOUT_USEC };
        char **texts[] = { &config, &overrides };
        static const char *const names[] = { "config", "overrides" };

        assert(!m->is_applying);
        m->is_old = false;
        (void) look(m, &m->seen);
        for (int i = 0; i < 2; i++) {
                if (read_text(m, i, texts[i], &err) < 0) {
                        (void) snprintf(m->error, sizeof(m->error), "%s", err.text);
                        log_error("multipath: %s", err.text);
                        if (err.code == -ETIMEDOUT) {
                                m->seen = (Seen) { 0 };
                                look_again(m);
                        }
                        answer_waiters(m);
                        return;
                }
                if (*texts[i])
                        args[call.n_args++] = (struct storaged_pair) { names[i], *texts[i] };
        }
        if (luns && luns[0])
                args[call.n_args++] = (struct storaged_pair) { "storage-luns", luns };
        m->is_applying = true;
        action_run(m->core, &call, on_applied, m);
}

void multipath_config_freshen(Core *c)
{
        MultipathConfig *m = c->multipath;
        Seen now;
        int r;

        if (!m)
                return;
        r = look(m, &now);
        if (r < 0)
                look_again(m);
        if (r < 0 || (r == 0 && record_exists(&c->paths, RECORD_MULTIPATH_APPLIED, NULL) <= 0))
                return;
        if (memcmp(&now, &m->seen, sizeof(now)) == 0 && (m->result || m->error[0] || m->is_applying))
                return;
        if (m->is_applying) {
                m->is_old = true;
                return;
        }
        apply(m);
}

static void on_file(Core *c, const DutyEvent *e)
{
        MultipathConfig *m = c->multipath;

        /* After a change by another node, the sizes and times in the kernel's cache may still be the same. */
        if (!e->path || e->is_local)
                multipath_config_freshen(c);
        else if (m && m->is_applying)
                m->is_old = true;
        else if (m)
                apply(m);
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        multipath_config_freshen(job_get_core(j));
        return 0;
}

/* Also at the start: another release may have written the drop-ins, and the next boot reads them before we run. */
const Duty multipath_config_duty = { .name = "multipath",
                                     .wake_on = DUTY_ON_READY,
                                     .files = DUTY_FILES("multipath*"),
                                     .on_event = on_file,
                                     .run = run };

static int on_waited(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        answer_waiters(userdata);
        return 0;
}

void multipath_config_query(Core *c, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        MultipathConfig *m = c->multipath;
        AUTO_JSON *o = NULL;

        multipath_config_freshen(c);
        if (m && m->is_applying && VEC_PUSH(&m->waiters, ((Waiter) { fn, userdata })) >= 0) {
                if (!m->timer &&
                    sd_event_add_time_relative(c->event, &m->timer, CLOCK_MONOTONIC, WAIT_USEC, 0, on_waited, m) < 0)
                        answer_waiters(m);
                return;
        }
        o = multipath_config_to_json(c);
        (void) error_set(&err, -ENOMEM, "out of memory");
        fn(userdata, o ? &(Reply) { .data = o } : NULL, o ? NULL : &err);
}

const char *multipath_config_get_error(const Core *c)
{
        return c->multipath && c->multipath->error[0] ? c->multipath->error : NULL;
}

bool multipath_config_is_applied(const Core *c)
{
        return c->multipath && c->multipath->result && !c->multipath->error[0] && !c->multipath->is_applying;
}

json_object *multipath_config_to_json(const Core *c)
{
        const MultipathConfig *m = c->multipath;
        const char *error = m && m->is_applying ? "still being applied" : multipath_config_get_error(c);
        AUTO_JSON *o = NULL;

        if (!m || !m->result)
                o = json_object_new_object();
        else if (json_object_deep_copy(m->result, &o, NULL) < 0)
                return NULL;
        if (json_add_bool01(o, "applied", multipath_config_is_applied(c)) < 0 || json_add_string(o, "error", error) < 0)
                return NULL;
        return TAKE(o);
}

int multipath_config_new(MultipathConfig **ret, Core *c)
{
        AUTO(multipath_config_freep) MultipathConfig *m = calloc(1, sizeof(*m));
        int r;

        if (!m)
                return -ENOMEM;
        m->core = c;
        r = str_printf(&m->paths[0], "%s/multipath.cfg", c->paths.cluster);
        if (r >= 0)
                r = str_printf(&m->paths[1], "%s/multipath-overrides.conf", c->paths.cluster);
        if (r < 0)
                return r;
        *ret = TAKE(m);
        return 0;
}

MultipathConfig *multipath_config_free(MultipathConfig *m)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (!m)
                return NULL;
        (void) sd_event_source_disable_unref(m->timer);
        (void) error_set(&err, -ECANCELED, "storaged is stopping");
        for (size_t i = 0; i < m->waiters.n; i++)
                m->waiters.items[i].fn(m->waiters.items[i].userdata, NULL, &err);
        VEC_DEINIT(&m->waiters);
        json_object_put(m->result);
        free(m->paths[0]);
        free(m->paths[1]);
        free(m);
        return NULL;
}
