/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Status of this node's storages. Each storage is asked again, but only for some milliseconds; if it does not answer in
 * time, its last known state is given, with its age. So the answer is as new as possible, and never late
 * (docs/dev/decisions/0002).
 */
#include "core/storage/status.h"

#include <stdlib.h>
#include <strings.h>
#include <sys/param.h>

#include "base/clock.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/problem/problem.h"
#include "core/storage/proof.h"
#include "core/storage/storage.h"
#include "wire/message-codes.h"
#include "wire/json.h"
#include "wire/space.h"
#include "wire/volname.h"

#define FRESH_USEC (200 * USEC_PER_MSEC)        /* newer figures are used as they are */
#define GRACE_KNOWN_USEC (8 * USEC_PER_MSEC)    /* for storages with a known state */
#define GRACE_UNKNOWN_USEC (45 * USEC_PER_MSEC) /* for storages that were never asked */
#define GRACE_CHANGED_USEC USEC_PER_SEC         /* at most, for storages that this node has changed */
#define GRACE_FRESH_USEC (5 * USEC_PER_SEC)     /* longer than a status may take */
#define GRACE_EACH_USEC UINT64_C(50)            /* added for each storage that is asked */

typedef struct StatusQuery {
        Core *core;
        StatusFilter filter;
        char *storage, *target;
        reply_fn fn;
        void *userdata;
        sd_event_source *timer;
        unsigned n_pending; /* refreshes that have not called back yet */
        bool is_answered;
} StatusQuery;

static void query_unref(StatusQuery *q)
{
        if (!q->is_answered || q->n_pending > 0)
                return;
        (void) sd_event_source_disable_unref(q->timer);
        free(q->storage);
        free(q->target);
        free(q);
}

static bool storage_is_wanted(const StatusQuery *q, const StorageConfig *s)
{
        if (q->storage && !str_eq(q->storage, s->id))
                return false;
        if (q->filter.contents && !(q->filter.contents & s->contents))
                return false;
        if (q->filter.only_enabled && s->is_disabled)
                return false;
        if (q->target && !str_eq(q->target, q->core->node) &&
            (!s->is_shared || !storage_config_is_enabled_on(s, q->target)))
                return false;
        return !q->filter.is_visible || q->filter.is_visible(q->userdata, s->id);
}

static void add_formats(StrBuf *row, const StorageConfig *s)
{
        const char *configured = storage_config_get(s, "format");

        jsonw_key(row, "formats");
        jsonw_object_begin(row);
        jsonw_key(row, "supported");
        jsonw_array_begin(row);
        for (uint32_t bit = 1; bit <= STORAGED_FORMAT_SUBVOL; bit <<= 1)
                if (s->type->formats & bit)
                        jsonw_string(row, format_to_string(bit));
        jsonw_array_end(row);
        jsonw_add_string(row, "default", configured ? configured : format_to_string(s->type->default_format));
        jsonw_object_end(row);
}

/* Reasons are sentences that begin with the storage's name; the row has that name already. */
static const char *reason_without_name(const char *reason, const char *id)
{
        AUTO(freep) char *prefix = NULL;
        const char *rest = NULL;

        if (reason && str_printf(&prefix, "storage '%s': ", id) >= 0)
                rest = str_skip(reason, prefix);
        return rest ? rest : reason;
}

/* --- what the list of problems adds to the plugin's status */

typedef struct Trouble {
        Problems problems;
        char reason[STORAGED_ERROR_TEXT];
        uint64_t since; /* 0: not known */
} Trouble;

static void trouble_deinit(Trouble *t)
{
        problems_deinit(&t->problems);
}

/* The cause of a failure replaces the plugin's reason, which only names the symptom, unless volumes were cut off. */
static void find_trouble(Core *c, const StorageConfig *s, Trouble *t)
{
        const StorageFacts *facts = storage_table_get_facts(c->storages);
        const StorageStatus *known = storage_get_status(c, s);
        bool is_active = known->state == STORAGE_ACTIVE;
        bool keeps_reason = is_active || strstr(known->reason, "were cut off");

        t->problems = (Problems) { c, .check = "storages" };
        t->since = !is_active || known->reason[0] ? known->since : 0;
        (void) snprintf(t->reason, sizeof(t->reason), "%s", known->reason);
        if (facts)
                facts->find_problems(&t->problems, s);
        PROBLEMS_EACH (p, &t->problems) {
                size_t used = keeps_reason ? strlen(t->reason) : 0;
                bool is_cause = str_eq(p->code, "STORAGE_LUN_BROKEN") || str_eq(p->code, "INITIATOR_NAME_SHARED");

                if (!p->reason || (!is_active && !is_cause))
                        continue;
                (void) snprintf(t->reason + used, sizeof(t->reason) - used, "%s%s", used ? "; " : "", p->reason);
                t->since = t->since ?: p->since;
        }
}

bool status_is_degraded(Core *c, const StorageConfig *s)
{
        AUTO(trouble_deinit) Trouble t = { 0 };

        find_trouble(c, s, &t);
        return t.reason[0] != '\0';
}

static void add_json(StrBuf *row, const char *key, json_object *o)
{
        const char *text = o ? json_text(o) : NULL;

        if (!text)
                return;
        jsonw_key(row, key);
        jsonw_raw(row, text, strlen(text));
}

static void add_facts(StrBuf *row, Core *c, const StorageConfig *s, const Problems *problems)
{
        const StorageFacts *facts = storage_table_get_facts(c->storages);
        AUTO_JSON *rows = problems->found.n > 0 ? json_object_new_array() : NULL;

        /* A plugin's findings name volumes, which not every reader of the status may see. */
        PROBLEMS_EACH (p, problems) {
                Problem shown = *p;

                if (p->is_cached && p->alarm.detail)
                        shown.summary = PUBLIC_MSG(HEALTH_CHECK_FAILED, "a health check has failed");
                (void) json_push(rows, problem_to_json(&shown, c->node));
        }
        add_json(row, "problems", rows);
        add_json(row, "luns", facts ? facts->get_luns(c, s->id) : NULL);
}

/* --- rows */

static void add_last_figures(StrBuf *row, const StorageStatus *known)
{
        if (known->state == STORAGE_ACTIVE || known->last.time == 0)
                return;
        jsonw_key(row, "last");
        jsonw_object_begin(row);
        jsonw_add_uint(row, "total", known->last.total_bytes);
        jsonw_add_uint(row, "used", known->last.used_bytes);
        jsonw_add_uint(row, "avail", known->last.avail_bytes);
        jsonw_add_uint(row, "time", known->last.time);
        jsonw_object_end(row);
}

/* Exact, and much faster than printing a double. */
static void add_seconds(StrBuf *row, const char *key, uint64_t usec)
{
        jsonw_add_uint(row, key, usec / USEC_PER_SEC);
        strbuf_addc(row, '.');
        for (uint64_t unit = USEC_PER_SEC / 10; unit > 0; unit /= 10)
                strbuf_addc(row, (char) ('0' + usec / unit % 10));
}

/* The state, its reason, and, if it is active, the figures. */
static void add_state(StrBuf *row, Core *c, const StorageConfig *s)
{
        const StorageStatus *known = storage_get_status(c, s);
        const bool asked = storage_config_is_usable_on(s, c->node), is_fenced = strlist_has(&c->fenced_storages, s->id);
        const bool active = asked && known->state == STORAGE_ACTIVE && !is_fenced;
        const char *word = storage_state_to_string(known->state), *reason;
        AUTO(trouble_deinit) Trouble trouble = { 0 };
        char unsupported[STORAGED_ERROR_TEXT];

        find_trouble(c, s, &trouble);
        reason = trouble.reason;
        if (!s->type || !s->type->has_plugin) {
                (void) snprintf(unsupported, sizeof(unsupported),
                                PUBLIC_MSG(NO_PLUGIN, "no plugin for type '%s' is installed", type), s->type_name);
                word = "unsupported";
                reason = storage_is_foreign(c->schema, s) ? FOREIGN_REASON : unsupported;
        } else if (s->broken) {
                word = "broken";
                reason = s->broken;
        } else if (is_fenced) {
                word = storage_state_to_string(STORAGE_INACTIVE);
                reason = MSG(THIS_NODE_IS_FENCED, "this node is fenced, so the storage refuses its writes; see `pvesm "
                                                  "fencing list`");
        }
        if (!storage_config_is_enabled_on(s, c->node)) {
                word = "disabled";
                reason = NULL;
        }
        if (active && *trouble.reason)
                word = "degraded";
        jsonw_add_uint(row, "active", active);
        jsonw_add_string(row, "state", word);
        if (is_fenced && asked)
                jsonw_add_uint(row, "fenced", 1);
        if (reason && *reason) {
                reason = reason_without_name(reason, s->id);
                jsonw_add_string(row, "reason", reason);
                message_code_write(row, "reason_msg", reason);
        }
        if (asked && trouble.since)
                jsonw_add_uint(row, "since", trouble.since);
        if (asked)
                add_last_figures(row, known);
        jsonw_add_uint(row, "total", active ? known->total_bytes : 0);
        jsonw_add_uint(row, "used", active ? known->used_bytes : 0);
        jsonw_add_uint(row, "avail", active ? known->avail_bytes : 0);
        if (active && known->total_bytes > 0)
                jsonw_add_double(row, "used_fraction", (double) known->used_bytes / (double) known->total_bytes);
        if (active)
                space_write(row, &known->space);
        proof_add_to_row(c, s->id, row);
        add_facts(row, c, s, &trouble.problems);
        if (asked && known->checked_usec)
                add_seconds(row, "age", now_usec() - known->checked_usec);
}

static int add_row(StrBuf *b, const StatusQuery *q, const StorageConfig *s)
{
        AUTO(freep) char *contents = content_mask_to_text(s->contents);

        if (!contents)
                return -ENOMEM;
        jsonw_object_begin(b);
        jsonw_add_string(b, "storage", s->id);
        jsonw_add_string(b, "type", s->type_name);
        jsonw_add_string(b, "content", contents);
        jsonw_add_uint(b, "enabled", storage_config_is_enabled_on(s, q->core->node)); /* as in Proxmox VE */
        jsonw_add_uint(b, "shared", s->is_shared);
        add_state(b, q->core, s);
        if (q->filter.with_formats && s->type)
                add_formats(b, s);
        jsonw_object_end(b);
        return 0;
}

int status_add_row(StrBuf *b, Core *c, const StorageConfig *s)
{
        return add_row(b, &(StatusQuery) { .core = c }, s);
}

static int compare_ids(const void *a, const void *b)
{
        return strcmp((*(const StorageConfig *const *) a)->id, (*(const StorageConfig *const *) b)->id);
}

static int add_rows(StrBuf *b, const StatusQuery *q)
{
        const Config *config = q->core->config;
        AUTO(freep) const StorageConfig **wanted = calloc(config->n_storages + 1, sizeof(*wanted));
        size_t n = 0;
        int r = 0;

        if (!wanted)
                return -ENOMEM;
        for (size_t i = 0; i < config->n_storages; i++)
                if (storage_is_wanted(q, config->storages[i]))
                        wanted[n++] = config->storages[i];
        qsort(wanted, n, sizeof(*wanted), compare_ids);
        jsonw_array_begin(b);
        for (size_t i = 0; i < n && r >= 0; i++)
                r = add_row(b, q, wanted[i]);
        jsonw_array_end(b);
        return r < 0 ? r : strbuf_error(b);
}

static void query_answer(StatusQuery *q)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO_JSON *rows = NULL;
        int r = add_rows(&text, q);
        Reply reply = { .raw = text.data, .raw_len = text.len };

        q->is_answered = true;
        if (r >= 0 && !q->filter.as_text) {
                r = json_parse(text.data, text.len, &rows);
                reply = (Reply) { .data = rows };
        }
        if (r < 0) {
                (void) error_set(&err, r, "status: " MSG(OUT_OF_MEMORY, "out of memory"));
                q->fn(q->userdata, NULL, &err);
                return;
        }
        q->fn(q->userdata, &reply, NULL);
}

static void on_refreshed(void *userdata)
{
        StatusQuery *q = userdata;

        q->n_pending--;
        if (!q->is_answered && q->n_pending == 0)
                query_answer(q);
        query_unref(q);
}

static int on_grace_over(sd_event_source *source, uint64_t usec, void *userdata)
{
        StatusQuery *q = userdata;

        (void) source;
        (void) usec;
        if (!q->is_answered)
                query_answer(q);
        query_unref(q);
        return 0;
}

/* How long to wait for the refresh that is running. */
static uint64_t grace_for(const StorageConfig *s, const StorageStatus *known)
{
        const bool has_changed = known->state == STORAGE_ACTIVE && known->checked_usec == 0; /* see storage_touch() */
        const bool is_unknown = known->state == STORAGE_UNKNOWN; /* the storage is new, or has new settings */
        const uint64_t waited = now_usec() - known->asked_usec;

        /* In both cases LVM has to read the group, which takes much longer than a status from its cache. */
        if ((has_changed || is_unknown) && storage_get_volume_group(s))
                return MAX(GRACE_CHANGED_USEC - MIN(waited, GRACE_CHANGED_USEC), GRACE_KNOWN_USEC);
        if (has_changed)
                return MIN(GRACE_UNKNOWN_USEC + 10 * known->latency_usec, GRACE_CHANGED_USEC);
        return is_unknown ? GRACE_UNKNOWN_USEC : GRACE_KNOWN_USEC;
}

/* Returns how long to wait for the answers. */
static uint64_t query_refresh(StatusQuery *q)
{
        uint64_t now = now_usec(), grace = 0;

        for (size_t i = 0; i < q->core->config->n_storages; i++) {
                const StorageConfig *s = q->core->config->storages[i];
                const StorageStatus *known;

                if (!storage_is_wanted(q, s) || !storage_config_is_usable_on(s, q->core->node))
                        continue;
                known = storage_get_status(q->core, s);
                /* An unresponsive storage is asked by its own timer. */
                if (!q->filter.is_fresh &&
                    (known->state == STORAGE_UNRESPONSIVE ||
                     (!q->filter.is_patient && known->checked_usec && now - known->checked_usec < FRESH_USEC)))
                        continue;
                q->n_pending++;
                storage_refresh(q->core, s, on_refreshed, q);
                grace = MAX(grace, grace_for(s, known));
        }
        return grace;
}

void status_query(Core *c, const StatusFilter *filter, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        StatusQuery *q = calloc(1, sizeof(*q));
        uint64_t grace;

        if (!q) {
                (void) error_set(&err, -ENOMEM, "status: " MSG(OUT_OF_MEMORY, "out of memory"));
                fn(userdata, NULL, &err);
                return;
        }
        *q = (StatusQuery) { .core = c, .filter = *filter, .fn = fn, .userdata = userdata };
        q->storage = filter->storage ? strdup(filter->storage) : NULL;
        q->target = filter->target ? strdup(filter->target) : NULL;
        if (q->storage && !config_find(c->config, q->storage)) {
                (void) error_set_param(&err, -ENOENT, "storage", STATUS_NO_STORAGE, q->storage);
                q->is_answered = true;
                fn(userdata, NULL, &err);
                query_unref(q);
                return;
        }
        q->n_pending = 1; /* held until all are asked */
        grace = query_refresh(q);
        if (filter->is_fresh || filter->is_patient)
                grace = GRACE_FRESH_USEC;
        q->n_pending--;
        if (q->n_pending == 0) {
                query_answer(q);
                query_unref(q);
                return;
        }
        if (sd_event_add_time_relative(c->event, &q->timer, CLOCK_MONOTONIC, grace + q->n_pending * GRACE_EACH_USEC, 1,
                                       on_grace_over, q) < 0) {
                query_answer(q);
                query_unref(q);
        }
}
