/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster's multipath configuration. The daemon only passes on the text (multipath-text.c); the plugin checks and
 * applies it (plugins/multipath/act-apply.c), once at a time. A change that comes meanwhile is applied next. Queries
 * wait until everything is applied. Where Proxmox VE manages multipath, the plugin hands the node over to it instead
 * (act-hand-over.c).
 */
#include "modules/san/multipath/multipath-config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/vec.h"
#include "cluster/file-cache.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/config/pve-features.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "modules/fencing/upkeep.h"
#include "modules/san/lun/lun.h"
#include "modules/san/module-state.h"
#include "modules/san/multipath/multipath-pve.h"
#include "modules/san/multipath/multipath-recheck.h"
#include "modules/san/multipath/multipath-text.h"
#include "modules/san/record-kinds.h"
#include "wire/json.h"

#define APPLY_TIMEOUT_USEC (90 * USEC_PER_SEC)
#define WAIT_USEC (15 * USEC_PER_SEC)
#define RETRY_USEC (2 * USEC_PER_SEC)
#define PVE_POLL_USEC (5 * USEC_PER_SEC)

/* The files that an application depends on. Those from PVE_MODULE on are the node's own. */
enum file { CONFIG, OVERRIDES, EXTRAS, PVE_MODULE, PVE_ALIASES, PVE_OVERRIDES, N_FILES };

static const char *const file_names[N_FILES] = {
        [CONFIG] = MULTIPATH_FILE,
        [OVERRIDES] = MULTIPATH_OVERRIDES_FILE,
        [EXTRAS] = MULTIPATH_EXTRAS_FILE,
        [PVE_MODULE] = PVE_MULTIPATH_MODULE,
        [PVE_ALIASES] = "/etc/multipath/conf.d/pve-aliases.conf",
        [PVE_OVERRIDES] = "/etc/multipath/conf.d/pve-overrides.conf",
};

typedef struct Seen {
        FsSeen files[N_FILES];
} Seen;

/* Of the plugin's action; each may be NULL. */
typedef struct Arguments {
        char *config, *overrides, *storage_luns, *entries;
} Arguments;

typedef struct Waiter {
        reply_fn fn;
        void *userdata;
} Waiter;

struct MultipathConfig {
        Core *core;
        char *paths[N_FILES];
        Seen seen;
        bool is_applying;
        bool is_old; /* a file has changed since the application began */
        json_object *result;
        char error[STORAGED_ERROR_TEXT];
        VEC(Waiter) waiters;
        sd_event_source *timer; /* the end of their wait */
};

/* 1: multipath.cfg or the overrides exist; 0: neither does. */
static int look(const MultipathConfig *m, Seen *ret)
{
        Seen seen = { 0 };
        bool is_used;
        int r = 0;

        for (enum file i = CONFIG; r >= 0 && i <= OVERRIDES; i++)
                r = file_cache_glance(m->paths[i], &seen.files[i]);
        is_used = seen.files[CONFIG].inode != 0 || seen.files[OVERRIDES].inode != 0;
        if (r >= 0 && is_used)
                r = file_cache_glance(m->paths[EXTRAS], &seen.files[EXTRAS]);
        if (r < 0)
                return r;
        for (enum file i = PVE_MODULE; is_used && i < N_FILES; i++)
                (void) fs_look(m->paths[i], &seen.files[i]); /* the plugin reports what it can't read */
        *ret = seen;
        return is_used;
}

/* A busy cluster directory may not answer in time, and no event tells when it does. */
static void look_again(MultipathConfig *m)
{
        background_task_schedule(m->core, &multipath_config_background_task, RETRY_USEC);
}

static void apply(MultipathConfig *m);

/* A waiter may query again from its callback. */
static void answer_waiters(MultipathConfig *m)
{
        AUTO_JSON *o = multipath_config_to_json(m->core);
        struct storaged_error err = STORAGED_ERROR_INIT;
        size_t n = m->waiters.n;

        (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        m->timer = sd_event_source_disable_unref(m->timer);
        for (; n > 0; n--) {
                Waiter w = m->waiters.items[0];

                VEC_REMOVE(&m->waiters, 0);
                w.fn(w.userdata, o ? &(Reply) { .data = o } : NULL, o ? NULL : &err);
        }
}

/* The node's record must show the other nodes that Proxmox VE has taken over here. */
static void follow_handover(Core *c)
{
        if (!json_get_bool(json_get(c->node_records, c->node), PVE_MULTIPATH_ABILITY, false))
                background_task_schedule(c, &fencing_background_task, 0);
        background_task_schedule(c, &multipath_migrate_background_task, 0);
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
                (void) record_store_text(&m->core->paths, &multipath_applied_record_kind, NULL, "1\n", FENCE_NONE,
                                         NULL);
                if (json_get_bool(m->result, "changed", false))
                        log_info("multipath: the cluster's configuration was applied");
                luns_touch(m->core, "all");
                multipath_recheck_soon(m->core);
                if (json_get_bool(m->result, "pve", false))
                        follow_handover(m->core);
        }
        if (m->is_old)
                apply(m);
        else
                answer_waiters(m);
}

/* *ret stays NULL if there is no file. */
static int read_text(const MultipathConfig *m, enum file i, char **ret, MultipathEntries *entries,
                     struct storaged_error *err)
{
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r = fs_read_file(m->paths[i], MULTIPATH_CONFIG_MAX, &bytes, &len);
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };

        if (i == CONFIG && (r >= 0 || r == -ENOENT) && multipath_text_check(bytes ?: "", len, &ignored) >= 0)
                ignored_report(MULTIPATH_FILE, &ignored);
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), m->paths[i], fs_strerror(r));
        if (i == OVERRIDES)
                return multipath_text_read(file_names[i], bytes, len, ret, err);
        r = multipath_text_read_cfg(file_names[i], bytes, len, ret, err);
        if (r >= 0 && multipath_entries_parse(entries, bytes, len, NULL) < 0)
                return error_oom(err);
        return r;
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

static void arguments_deinit(Arguments *a)
{
        free(a->config);
        free(a->overrides);
        free(a->storage_luns);
        free(a->entries);
}

/* For `config-hand-over` if Proxmox VE manages multipath, else for `config-apply`. */
static int read_arguments(const MultipathConfig *m, bool is_pve, Arguments *a, struct storaged_error *err)
{
        AUTO(multipath_entries_deinit) MultipathEntries file = { 0 }, extras = { 0 };
        AUTO(freep) char *file_text = NULL, *extras_text = NULL;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int r = read_text(m, CONFIG, &file_text, &file, err);

        if (r >= 0)
                r = read_text(m, OVERRIDES, &a->overrides, NULL, err);
        if (r >= 0)
                r = read_text(m, EXTRAS, &extras_text, &extras, err);
        if (r < 0)
                return r;

        if (is_pve)
                a->config = TAKE(extras_text);
        a->storage_luns = list_storage_luns(m->core);
        if (!file_text)
                return 0;

        if (is_pve) {
                multipath_entries_summarize(&file, &b);
                strbuf_addc(&b, '\n');
                a->entries = strbuf_take(&b);
                return a->entries ? 0 : error_oom(err);
        }
        /* Proxmox VE on another node may have deleted keys from the file. */
        strbuf_adds(&b, file_text);
        multipath_entries_write_missing(&file, &extras, &b);
        a->config = strbuf_take(&b);
        return a->config ? 0 : error_oom(err);
}

static void apply(MultipathConfig *m)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(arguments_deinit) Arguments a = { 0 };
        struct storaged_pair args[4];
        ActionCall call = { .type = "multipath", .args = args, .is_direct = true, .timeout_usec = APPLY_TIMEOUT_USEC };
        bool is_pve;

        assert(!m->is_applying);
        m->is_old = false;
        (void) look(m, &m->seen);
        is_pve = pve_manages_multipath(m->core);
        if (read_arguments(m, is_pve, &a, &err) < 0) {
                (void) snprintf(m->error, sizeof(m->error), "%s", err.text);
                log_error("multipath: %s", err.text);
                if (err.code == -ETIMEDOUT) {
                        m->seen = (Seen) { 0 };
                        look_again(m);
                }
                answer_waiters(m);
                return;
        }
        if (a.config)
                args[call.n_args++] = (struct storaged_pair) { "config", a.config };
        if (a.overrides)
                args[call.n_args++] = (struct storaged_pair) { "overrides", a.overrides };
        if (a.storage_luns && a.storage_luns[0])
                args[call.n_args++] = (struct storaged_pair) { "storage-luns", a.storage_luns };
        if (a.entries)
                args[call.n_args++] = (struct storaged_pair) { "entries", a.entries };
        call.action = is_pve ? "config-hand-over" : "config-apply";
        m->is_applying = true;
        action_run(m->core, &call, on_applied, m);
}

void multipath_config_freshen(Core *c)
{
        MultipathConfig *m = san_module_state(c)->multipath;
        Seen now;
        int r;

        if (!m)
                return;
        r = look(m, &now);
        if (r < 0)
                look_again(m);
        if (r < 0 || (r == 0 && record_exists(&c->paths, &multipath_applied_record_kind, NULL) <= 0))
                return;
        /* No event tells that Proxmox VE was upgraded, or that it has written its drop-ins. */
        if (r > 0 && (schema_is_beside_pve(c->schema) || now.files[PVE_MODULE].inode != 0))
                background_task_schedule(c, &multipath_config_background_task, PVE_POLL_USEC);
        if (memcmp(&now, &m->seen, sizeof(now)) == 0 && (m->result || m->error[0] || m->is_applying))
                return;
        if (m->is_applying) {
                m->is_old = true;
                return;
        }
        apply(m);
}

static void on_file(Core *c, const BackgroundEvent *e)
{
        MultipathConfig *m = san_module_state(c)->multipath;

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
const BackgroundTask multipath_config_background_task = { .name = "multipath",
                                                          .wake_on = WAKE_ON_READY,
                                                          .files = WATCHED_FILES("multipath*"),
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
        MultipathConfig *m = san_module_state(c)->multipath;
        AUTO_JSON *o = NULL;

        multipath_config_freshen(c);
        if (m && m->is_applying && VEC_PUSH(&m->waiters, ((Waiter) { fn, userdata })) >= 0) {
                if (!m->timer &&
                    sd_event_add_time_relative(c->event, &m->timer, CLOCK_MONOTONIC, WAIT_USEC, 0, on_waited, m) < 0)
                        answer_waiters(m);
                return;
        }
        o = multipath_config_to_json(c);
        (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        fn(userdata, o ? &(Reply) { .data = o } : NULL, o ? NULL : &err);
}

const char *multipath_config_get_error(const Core *c)
{
        return san_module_state(c)->multipath && san_module_state(c)->multipath->error[0]
                       ? san_module_state(c)->multipath->error
                       : NULL;
}

bool multipath_config_is_applied(const Core *c)
{
        return san_module_state(c)->multipath && san_module_state(c)->multipath->result &&
               !san_module_state(c)->multipath->error[0] && !san_module_state(c)->multipath->is_applying;
}

json_object *multipath_config_to_json(const Core *c)
{
        const MultipathConfig *m = san_module_state(c)->multipath;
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
        int r = 0;

        if (!m)
                return -ENOMEM;
        m->core = c;
        for (enum file i = CONFIG; r >= 0 && i < N_FILES; i++)
                r = i < PVE_MODULE ? str_printf(&m->paths[i], "%s/%s", c->paths.cluster, file_names[i])
                                   : str_printf(&m->paths[i], "%s%s", c->paths.root, file_names[i]);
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
        (void) error_set(&err, -ECANCELED, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        for (size_t i = 0; i < m->waiters.n; i++)
                m->waiters.items[i].fn(m->waiters.items[i].userdata, NULL, &err);
        VEC_DEINIT(&m->waiters);
        json_object_put(m->result);
        for (enum file i = CONFIG; i < N_FILES; i++)
                free(m->paths[i]);
        free(m);
        return NULL;
}
