/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cached inventory of this node's LUNs. Nothing happens until the first request; from then on we receive the
 * kernel's device events, and one worker stays alive, which caches what never changes of a disk. An event only
 * invalidates the inventory. The next request reads it again, once for all who wait. So an idle daemon does nothing, a
 * path that failed is in the very next answer, and a thousand events in a row cost one reading. If a reading hangs, its
 * worker is abandoned, and those who wait get the cached inventory with the reason.
 */
#include "modules/san/lun/lun.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/vec.h"
#include "core/config/config.h"
#include "core/job/background-task.h"
#include "core/storage/storage.h"
#include "host/uevents.h"
#include "host/worker.h"
#include "modules/san/lun/array-space.h"
#include "modules/san/lun/lun-journal.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/san/lun/lun-summary.h"
#include "modules/san/lun/lun-watch.h"
#include "modules/san/module-state.h"
#include "wire/json.h"

#define PLUGIN "multipath"
#define READ_TIMEOUT_USEC (25 * USEC_PER_SEC)
/* Some states of multipathd's checkers cause no event: after this time a request starts a reading in the background. */
#define FRESH_FOR_USEC (2 * USEC_PER_SEC)
#define USABLE_FOR_USEC (60 * USEC_PER_SEC)  /* then a request waits for a reading, even without an event */
#define AFTERMATH_USEC (500 * USEC_PER_MSEC) /* multipathd gets an event when we do, but handles it later */
#define CHANGED_MAX 4096u                    /* bytes of names; more become "all" */

typedef struct Waiter {
        reply_fn fn;
        void *userdata;
        uint64_t reading; /* the first one that is new enough */
} Waiter;

struct Luns {
        Core *core;
        Uevents *uevents;
        Worker *worker;
        json_object *known;              /* the last inventory; NULL: there is none yet */
        json_object *lost, *failures;    /* since when paths are lost; when maps lost one since the last reading */
        uint64_t known_usec, event_usec; /* when it was read; when the last event came */
        uint64_t n_begun, n_done;        /* readings */
        bool is_reading, is_old;
        StrBuf changed; /* kernel names of disks that the next reading must not take from its cache */
        VEC(Waiter) waiters;
};

/* --- what only the daemon knows about LUNs */

static int mark_one(json_object *lun, const StrList *held)
{
        json_object_object_del(lun, "held");
        if (strlist_has(held, json_get_string(lun, "wwid")) && json_add_bool01(lun, "held", true) < 0)
                return -ENOMEM;
        return 0;
}

static void collect(void *userdata, const char *wwid)
{
        (void) strlist_adds(userdata, wwid);
}

/* Adds "storages" to each LUN of the array, and "held" where a removal is under way. 0 or -ENOMEM. */
static int lun_mark_all(const Core *c, json_object *luns)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        int r = 0;

        lun_journal_each(c, collect, &held);

        for (size_t i = 0; luns && r >= 0 && i < json_object_array_length(luns); i++)
                r = mark_one(json_object_array_get_idx(luns, i), &held);
        return r < 0 ? r : luns_mark_storages(c, luns);
}

/* --- the worker */

static void reading_begin(Luns *l);
static void add_changed(Luns *l, const char *name);

static void luns_answer(Luns *l, const Waiter *w, const struct storaged_error *err)
{
        Reply reply = { .data = l->known };

        if (l->known) {
                json_object_object_del(l->known, "stale");
                if (err)
                        (void) json_add_string(l->known, "stale", err->text);
                (void) json_add_uint(l->known, "age", (now_usec() - l->known_usec) / USEC_PER_MSEC);
                (void) lun_mark_all(l->core, json_get(l->known, "luns"));
                w->fn(w->userdata, &reply, NULL);
        } else {
                w->fn(w->userdata, NULL, err);
        }
}

/* Answers all whose reading is done. Callbacks may add new waiters at the end. */
static void luns_answer_waiters(Luns *l, const struct storaged_error *err)
{
        for (size_t i = 0; i < l->waiters.n;) {
                Waiter w = l->waiters.items[i];

                if (w.reading > l->n_done) {
                        i++;
                        continue;
                }
                VEC_REMOVE(&l->waiters, i);
                luns_answer(l, &w, err);
        }
}

static void luns_report(const Luns *l, json_object *inventory)
{
        if (lun_watch_get(l->core))
                lun_watch_update(lun_watch_get(l->core), inventory);
        background_tasks_notify(l->core, &(BackgroundEvent) { WAKE_ON_LUNS, .inventory = inventory });
}

static void reading_end(Luns *l, const struct storaged_error *err)
{
        l->is_reading = false;
        l->n_done = l->n_begun;
        if (err)
                l->is_old = true;
        luns_answer_waiters(l, err);
        if (l->waiters.n > 0 && !l->is_reading)
                reading_begin(l);
}

static void date_lost_paths(Luns *l)
{
        AUTO_JSON *before = l->lost;
        AUTO_JSON *failures = l->failures;

        l->lost = luns_date_lost_paths(l->known, before, failures, time(NULL));
        l->failures = json_object_new_object();
}

static void on_read(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *known = NULL;
        Luns *l = userdata;

        if (!err &&
            (json_parse(body, len, &known) < 0 || !json_object_is_type(json_get(known, "luns"), json_type_array))) {
                (void) error_set(
                        &why, -EPROTO,
                        MSG(WORKER_SENT_INVALID_INVENTORY_LUNS, "the worker sent an invalid inventory of LUNs"));
                json_object_put(known);
                err = &why;
        } else if (!err) {
                json_object_put(l->known);
                l->known = known;
                l->known_usec = now_usec();
                date_lost_paths(l);
                luns_report(l, known);
                if (l->is_old)
                        luns_report(l, NULL);
        }
        reading_end(l, err);
}

/* If a call was running, it has ended with an error and answered those who wait. */
static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        Luns *l = userdata;

        log_warning("%s", why->text);
        if (l->worker == w)
                l->worker = NULL;
        (void) worker_free(w);
}

static void on_log(void *userdata, int level, const char *text)
{
        (void) userdata;
        log_full(level, 0, NULL, "%s", text);
}

static int worker_start(Luns *l, struct storaged_error *err)
{
        const Type *type = schema_find(l->core->schema, PLUGIN);
        WorkerSpec spec = { .label = "luns", .is_lasting = true, .gone = on_gone, .log = on_log, .userdata = l };
        AUTO_JSON *start = NULL;

        if (l->worker)
                return 0;
        if (!type || !type->has_plugin)
                return error_set(
                        err, -EOPNOTSUPP,
                        PUBLIC_MSG(NO_PLUGIN_ON_NODE, "no plugin for type '%s' is installed on node '%s'", type, node),
                        PLUGIN, l->core->node);
        start = storage_start_args(l->core, NULL);
        if (!start)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        spec.plugin_path = type->plugin_path;
        spec.start = start;
        return worker_new(l->core->workers, &spec, &l->worker, err);
}

static int reading_args(Luns *l, json_object **ret)
{
        AUTO_JSON *o = json_object_new_object();
        json_object *params = json_object_new_object();
        AUTO(strlist_deinit) StrList outdated = STRLIST_INIT;
        int r = o && params ? 0 : -ENOMEM;

        luns_list_outdated(l->core, json_get(l->known, "luns"), &outdated);
        VEC_EACH (disk, &outdated)
                add_changed(l, *disk);
        if (r >= 0 && l->changed.len > 0)
                r = json_add_string(params, "changed", l->changed.data);
        if (r >= 0)
                r = json_add_string(o, "action", "inventory");
        if (r < 0)
                json_object_put(params);
        else
                r = json_add(o, "params", params);
        if (r >= 0)
                *ret = TAKE(o);
        return r;
}

static void reading_begin(Luns *l)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        WorkerCall call = { .op = "act", .fd = -1, .timeout_usec = READ_TIMEOUT_USEC, .done = on_read, .userdata = l };
        AUTO_JSON *args = NULL;
        int r = worker_start(l, &err);

        l->is_reading = true;
        l->is_old = now_usec() < l->event_usec + AFTERMATH_USEC;
        l->n_begun++;
        if (r >= 0 && reading_args(l, &args) < 0)
                r = error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        call.args = args;
        if (r >= 0)
                r = worker_call(l->worker, &call, &err);
        if (r < 0)
                reading_end(l, &err);
        else
                strbuf_deinit(&l->changed);
}

/* --- events of the kernel */

static bool is_changed(const Luns *l, const char *name)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        return strlist_split(&names, l->changed.data ?: "", " ") >= 0 && strlist_has(&names, name);
}

static void add_changed(Luns *l, const char *name)
{
        if (l->changed.len > CHANGED_MAX || str_eq(name, "all")) {
                strbuf_deinit(&l->changed);
                strbuf_adds(&l->changed, "all");
        } else if (name[0] && !is_changed(l, name)) {
                strbuf_addf(&l->changed, "%s%s", l->changed.len > 0 ? " " : "", name);
        }
}

static void log_path_event(const Uevent *e)
{
        bool is_down = !str_eq(e->dm_action, "PATH_REINSTATED");

        log_full(is_down ? LOG_WARNING : LOG_INFO, 0, NULL, "LUN %s: path %s %s, %s active paths left", e->dm_name,
                 e->dm_path, is_down ? "failed" : "was reinstated", e->dm_valid_paths);
}

static void set_old(Luns *l)
{
        l->is_old = true;
        l->event_usec = now_usec();
        luns_report(l, NULL);
}

static bool is_disk(const char *name)
{
        return str_skip(name, "sd") || str_skip(name, "dm-") || str_skip(name, "nvme");
}

static void on_uevent(void *userdata, const Uevent *e)
{
        static const char *const subsystems[] = { "scsi",          "scsi_device",      "fc_host", "fc_remote_ports",
                                                  "iscsi_session", "iscsi_connection", "nvme" };
        Luns *l = userdata;

        if (!e) {
                add_changed(l, "all");
                set_old(l);
                return;
        }
        if (str_eq(e->subsystem, "block") && is_disk(e->name)) {
                if (str_eq(e->dm_action, "PATH_FAILED"))
                        (void) json_add_int(l->failures, e->dm_name, time(NULL));
                if (str_skip(e->dm_action, "PATH_"))
                        log_path_event(e); /* the content of the LUN is the same */
                else if (!str_eq(e->action, "remove"))
                        add_changed(l, e->name);
                set_old(l);
        }
        for (size_t i = 0; i < sizeof(subsystems) / sizeof(subsystems[0]); i++)
                if (str_eq(e->subsystem, subsystems[i]))
                        set_old(l);
        if (*e->attention) {
                log_info("%s: unit attention: %s", e->devpath, e->attention);
                array_space_note_event(l->core, l->known, e);
                add_changed(l, "all");
        }
}

/* --- requests */

static int luns_listen(Luns *l, struct storaged_error *err)
{
        return l->uevents ? 0 : uevents_new(&l->uevents, l->core->event, on_uevent, l, err);
}

void luns_query(Core *c, unsigned flags, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Luns *l = san_module_state(c)->luns;
        Waiter w = { fn, userdata, 0 };

        if (!l) {
                (void) error_set(&err, -EOPNOTSUPP,
                                 MSG(ONLY_RUNNING_STORAGED_KNOWS_LUNS, "only a running storaged knows the LUNs"));
                fn(userdata, NULL, &err);
                return;
        }
        if (luns_listen(l, &err) < 0) {
                log_warning("%s", err.text);
                l->is_old = true; /* without events the inventory may always be outdated */
        }
        if (flags & LUNS_FRESH)
                add_changed(l, "all");
        if (l->known && !l->is_old && !(flags & (LUNS_FRESH | LUNS_CURRENT)) &&
            now_usec() - l->known_usec < USABLE_FOR_USEC) {
                if (!l->is_reading && now_usec() - l->known_usec >= FRESH_FOR_USEC)
                        reading_begin(l);
                luns_answer(l, &w, NULL);
                return;
        }
        w.reading = l->n_begun + 1; /* one under way may have missed the change */
        if (VEC_PUSH(&l->waiters, w) < 0) {
                (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                fn(userdata, NULL, &err);
        } else if (!l->is_reading) {
                reading_begin(l);
        }
}

static json_object *find_exactly(json_object *luns, const char *wwid)
{
        for (size_t i = 0; luns && i < json_object_array_length(luns); i++)
                if (str_eq(json_get_string(json_object_array_get_idx(luns, i), "wwid"), wwid))
                        return json_object_array_get_idx(luns, i);
        return NULL;
}

bool luns_is_also_called(json_object *lun, const char *name)
{
        json_object *names = json_get(lun, "names");

        for (size_t i = 0; names && i < json_object_array_length(names); i++)
                if (str_eq(json_object_get_string(json_object_array_get_idx(names, i)), name))
                        return true;
        return false;
}

bool luns_is_volume(json_object *lun, const char *volid)
{
        const char *name = wwid_in_volid(volid ?: ""), *serial = json_get_string(lun, "serial");

        if (name[0] == 'S' && serial && str_ends_with(name + 1, serial) &&
            name[strlen(name) - strlen(serial) - 1] == '_')
                return true; /* SVENDOR_MODEL_SERIAL */
        return name[0] && (wwid_is_same(name, json_get_string(lun, "wwid") ?: "") || luns_is_also_called(lun, name));
}

json_object *luns_find_in(json_object *inventory, const char *wwid)
{
        json_object *luns = json_get(inventory, "luns"), *found = find_exactly(luns, wwid);
        struct storaged_error err = STORAGED_ERROR_INIT;
        char read[WWID_SIZE];
        size_t n_found = 0;

        if (found || wwid_read(wwid, read, &err) < 0)
                return found;
        found = find_exactly(luns, read);
        for (size_t i = 0; !found && luns && i < json_object_array_length(luns); i++) /* NVMe keeps "eui.…" */
                if (wwid_is_same(json_get_string(json_object_array_get_idx(luns, i), "wwid"), read))
                        found = json_object_array_get_idx(luns, i);
        for (size_t i = 0; !found && luns && i < json_object_array_length(luns); i++)
                n_found += luns_is_also_called(json_object_array_get_idx(luns, i), read);
        for (size_t i = 0; n_found == 1 && !found; i++)
                if (luns_is_also_called(json_object_array_get_idx(luns, i), read))
                        found = json_object_array_get_idx(luns, i);
        return found;
}

int luns_resolve(const Core *c, const char *text, char ret[static WWID_SIZE], struct storaged_error *err)
{
        const char *known = json_get_string(luns_find(c, text), "wwid");

        if (!known || !wwid_is_valid(known))
                return wwid_read(text, ret, err);
        (void) snprintf(ret, WWID_SIZE, "%s", known);
        return 0;
}

json_object *luns_find(const Core *c, const char *wwid)
{
        return san_module_state(c)->luns ? luns_find_in(san_module_state(c)->luns->known, wwid) : NULL;
}

void luns_touch(Core *c, const char *names)
{
        if (!san_module_state(c)->luns)
                return;
        san_module_state(c)->luns->is_old = true;
        add_changed(san_module_state(c)->luns, names);
        luns_report(san_module_state(c)->luns, NULL);
}

int luns_new(Luns **ret, Core *c)
{
        Luns *l = calloc(1, sizeof(*l));

        if (!l)
                return -ENOMEM;
        l->core = c;
        *ret = l;
        return 0;
}

Luns *luns_free(Luns *l)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (!l)
                return NULL;
        (void) error_set(&err, -ECANCELED, MSG(STORAGED_STOPS, "storaged stops"));
        for (size_t i = 0; i < l->waiters.n; i++)
                l->waiters.items[i].fn(l->waiters.items[i].userdata, NULL, &err);
        VEC_DEINIT(&l->waiters);
        (void) uevents_free(l->uevents);
        (void) worker_free(l->worker);
        json_object_put(l->known);
        json_object_put(l->lost);
        json_object_put(l->failures);
        strbuf_deinit(&l->changed);
        free(l);
        return NULL;
}
