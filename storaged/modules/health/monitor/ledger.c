/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Updates the stored list of all alarms, called the ledger.
 *
 * No node is the leader. Each node merges its own findings into the ledger. Before a node sends an alarm's
 * notifications, it claims the alarm in the ledger, so that no other node sends them too. Only a node that currently
 * sees a problem raises or repeats its alarm, and an alarm ends only on evidence that the problem is gone.
 */
#include "modules/health/monitor/ledger.h"

#include <errno.h>

#include "base/macro.h"
#include "core/problem/problem.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define ENDED_RETRY_S 86400

static bool has_object(json_object *o, const char *key)
{
        return json_object_is_type(json_get(o, key), json_type_object);
}

static bool is_well_formed(json_object *alarm)
{
        return json_get_string(alarm, "code") && json_get_string(alarm, "object") &&
               json_get_string(alarm, "severity") && json_get_string(alarm, "summary") && has_object(alarm, "nodes") &&
               has_object(alarm, "sent");
}

json_object *ledger_from_record(json_object *record)
{
        if (!record)
                return json_empty_object();
        json_object_object_foreach (record, id, alarm) {
                if (!is_well_formed(alarm))
                        json_object_object_del(record, id);
        }
        return record;
}

static bool is_open(json_object *alarm)
{
        return alarm && json_object_object_length(json_get(alarm, "nodes")) > 0;
}

bool ledger_is_open(json_object *ledger, const char *id)
{
        return is_open(json_get(ledger, id));
}

bool ledger_has_open(json_object *ledger)
{
        json_object_object_foreach (ledger, id, alarm) {
                (void) id;
                if (is_open(alarm))
                        return true;
        }
        return false;
}

/* Adds the members of `from` that `keys` lists to `to`, by reference. `keys` ends with NULL. */
static void copy_members(json_object *to, json_object *from, const char *const *keys)
{
        for (; *keys; keys++)
                if (json_get(from, *keys))
                        json_set_or_null(to, *keys, json_object_get(json_get(from, *keys)));
}

/* Release 0.6.0 stored no objects with an alarm. For these kinds of its alarms, "object" is a storage or a guest. */
static const char *find_key_of_old_object(const char *code)
{
        static const char *const kinds[][2] = {
                { "storage-", "storage" },   { "health-check", "storage" }, { "thin-disk", "storage" },
                { "stray-disk", "storage" }, { "pvmove-", "storage" },      { "guest-paused", "guest" },
                { "guest-frozen", "guest" }, { "guest-data", "guest" },     { "backup-overdue", "guest" },
        };

        for (size_t i = 0; i < ELEMENTSOF(kinds); i++)
                if (str_skip(code, kinds[i][0]))
                        return kinds[i][1];
        return NULL;
}

static void copy_objects(json_object *row, json_object *alarm)
{
        const char *old_key = find_key_of_old_object(json_get_string(alarm, "code"));

        if (old_key)
                JSON_SET(row, J_STRING(old_key, json_get_string(alarm, "object")));
        copy_members(row, alarm, problem_object_keys);
}

static json_object *row_new(const char *id, json_object *alarm)
{
        static const char *const keys[] = { "code", "object", "severity", "summary", "since", "acknowledged", NULL };
        AUTO_JSON *row = json_empty_object();
        json_object_iter i;

        JSON_SET(row, J_STRING("id", id));
        copy_members(row, alarm, keys);
        copy_objects(row, alarm);
        JSON_SET(row, J_VALUE("nodes", json_array()));
        json_object_object_foreachC (json_get(alarm, "nodes"), i) {
                json_array_append(json_get(row, "nodes"), json_string(i.key));
        }
        return TAKE(row);
}

int ledger_list(json_object *ledger, json_object *rows)
{
        json_object_object_foreach (ledger, id, alarm) {
                if (is_open(alarm))
                        json_array_append(rows, row_new(id, alarm));
        }
        return 0;
}

/* Adds `key`: {`what`: `value`, "time": now}. */
static void add_stamp(json_object *to, const char *key, const char *what, const char *value, int64_t now)
{
        AUTO_JSON *stamp = json_empty_object();

        JSON_SET(stamp, J_STRING(what, value), J_INT("time", now));
        JSON_SET(to, J_VALUE(key, TAKE(stamp)));
}

/*
 * Returns the absolute difference between a stored time and now. Using the absolute value keeps a future time from a
 * wrong clock from blocking anything for ever.
 */
static uint64_t seconds_from(json_object *o, const char *key, int64_t now)
{
        uint64_t then = json_get_uint(o, key, 0);

        return then > (uint64_t) now ? then - (uint64_t) now : (uint64_t) now - then;
}

int ledger_acknowledge(json_object *ledger, const char *id, const char *user, int64_t now)
{
        json_object *alarm = json_get(ledger, id);

        if (!is_open(alarm))
                return -ENOENT;
        if (!json_get(alarm, "acknowledged"))
                add_stamp(alarm, "acknowledged", "user", user, now);
        return 0;
}

/* --- merging a node's findings into the alarms */

static bool set_covers(json_object *set, const char *id, json_object *alarm)
{
        const char *code = json_get_string(alarm, "code");
        char key[512];

        (void) snprintf(key, sizeof(key), "%s:%s", code, json_get_string(alarm, "object"));
        return json_get(set, id) || json_get(set, code) || json_get(set, key);
}

/*
 * Removes the nodes that no longer report the alarm. An offline node stays listed, unless the alarm concerns a shared
 * object that this node has itself found healthy.
 */
static void withdraw(const char *id, json_object *alarm, const Report *report)
{
        bool is_gone = !json_get(report->found, id) && !set_covers(report->unknown, id, alarm),
             is_disproved = is_gone && !json_get(alarm, "owner") && !set_covers(report->elsewhere, id, alarm);
        json_object *nodes = json_get(alarm, "nodes");

        json_object_object_foreach (nodes, node, unused) {
                (void) unused;
                if (str_eq(node, report->node) ? is_gone
                                               : !json_get(report->members, node) ||
                                                         (is_disproved && !json_get_bool(report->members, node, false)))
                        json_object_object_del(nodes, node);
        }
}

/*
 * Returns whether this node is the first online node that reports the alarm. Only that node sets the alarm's text.
 * Nodes describe a shared problem in different words, and would otherwise overwrite each other's text in every periodic
 * check.
 */
static bool is_first_reporter(json_object *alarm, const Report *report)
{
        json_object_iter i;

        json_object_object_foreachC (json_get(alarm, "nodes"), i) {
                if (json_get_bool(report->members, i.key, false))
                        return str_eq(i.key, report->node);
        }
        return true;
}

/* Makes the alarm due again for all targets, even if it was acknowledged. */
static void renew(json_object *alarm)
{
        json_object_iter i;

        json_object_object_del(alarm, "acknowledged");
        json_object_object_foreachC (json_get(alarm, "sent"), i) {
                if (json_get(i.val, "event"))
                        json_object_object_del(i.val, "event");
        }
}

static void confirm(json_object *alarm, json_object *finding, const Report *report)
{
        static const char *const keys[] = { "code", "object", "owner", "severity", "summary", NULL };
        bool is_new = !is_open(alarm), is_error = str_eq(json_get_string(finding, "severity"), "error"),
             is_news = is_new || (is_error && !json_get_bool(alarm, "was_error", false));

        if (is_news) {
                renew(alarm);
                json_object_object_del(alarm, "ended");
                JSON_SET(alarm, J_BOOL01("was_error", is_error));
                if (is_new)
                        JSON_SET(alarm, J_INT("since", report->now));
        }
        if (is_news || is_first_reporter(alarm, report)) {
                for (const char *const *key = problem_object_keys; *key; key++)
                        json_object_object_del(alarm, *key);
                copy_members(alarm, finding, keys);
                copy_members(alarm, finding, problem_object_keys);
        }
        JSON_SET(json_get(alarm, "nodes"), J_INT(report->node, 1));
}

static void add_alarm(json_object *ledger, const char *id)
{
        AUTO_JSON *alarm = JSON_OBJECT(J_VALUE("nodes", json_empty_object()));

        JSON_SET(alarm, J_VALUE("sent", json_empty_object()));
        JSON_SET(ledger, J_VALUE(id, TAKE(alarm)));
}

/*
 * Returns whether the stored list of alarms has room for another alarm with this code. Each code may fill only a
 * quarter of the list, so that a thousand storages on one full disk don't crowd out other problems.
 */
static bool has_space(json_object *ledger, const char *code)
{
        json_object_iter i;
        int n = 0;

        json_object_object_foreachC (ledger, i) {
                n += str_eq(json_get_string(i.val, "code"), code);
        }
        return n < LEDGER_ALARMS_MAX / 4 && json_object_object_length(ledger) < LEDGER_ALARMS_MAX;
}

int ledger_merge(json_object *ledger, const Report *report)
{
        json_object_iter i;
        int n_left_out = 0;

        json_object_object_foreachC (report->found, i) {
                bool is_known = json_get(ledger, i.key);

                if (!is_known && !has_space(ledger, json_get_string(i.val, "code"))) {
                        n_left_out++;
                } else {
                        if (!is_known)
                                add_alarm(ledger, i.key);
                        confirm(json_get(ledger, i.key), i.val, report);
                }
        }
        json_object_object_foreachC (ledger, i) {
                withdraw(i.key, i.val, report);
                if (!is_open(i.val) && !json_get(i.val, "ended"))
                        JSON_SET(i.val, J_INT("ended", report->now));
        }
        return n_left_out;
}

/* --- deciding which notifications are due, and recording the sent ones */

/* Returns the kind of notification, such as "raised", that is due to `target` for this alarm, or NULL if none is. */
static const char *due_event(json_object *alarm, json_object *target, bool is_seen, uint64_t repeat_s, int64_t now)
{
        json_object *sent = json_get(json_get(alarm, "sent"), json_get_string(target, "name"));
        const char *last = json_get_string(sent, "event");

        if (!notify_target_is_usable(target))
                return NULL;
        if (!is_open(alarm))
                return sent && seconds_from(alarm, "ended", now) < ENDED_RETRY_S ? "ended" : NULL;
        if (json_get(alarm, "acknowledged"))
                return sent && !str_eq(last, "acknowledged") ? "acknowledged" : NULL;
        if (!is_seen || (str_eq(json_get_string(target, "severity"), "error") &&
                         !str_eq(json_get_string(alarm, "severity"), "error")))
                return NULL;
        if (!last || str_eq(last, "acknowledged"))
                return "raised";
        return repeat_s > 0 && seconds_from(sent, "time", now) >= repeat_s ? "repeated" : NULL;
}

/* Appends the alarm's due notifications to the outbox, and returns their number. */
static int add_due(const char *id, json_object *alarm, const Report *report, const NotifyConfig *config,
                   json_object *outbox)
{
        int n = 0;

        for (size_t i = 0; i < json_object_array_length(config->targets); i++) {
                json_object *target = json_object_array_get_idx(config->targets, i);
                const char *event =
                        due_event(alarm, target, json_get(report->found, id), config->repeat_s, report->now);

                if (!event)
                        continue;
                json_array_append(outbox,
                                  JSON_OBJECT(J_VALUE("target", json_object_get(target)), J_STRING("event", event),
                                              J_VALUE("alarm", json_checked(row_new(id, alarm)))));
                n++;
        }
        return n;
}

static bool is_claimed_by(json_object *alarm, const char *node)
{
        return str_eq(json_get_string(json_get(alarm, "claim"), "node"), node);
}

int ledger_claim(json_object *ledger, const Report *report, const NotifyConfig *config, json_object *outbox)
{
        json_object_object_foreach (ledger, id, alarm) {
                json_object *claim = json_get(alarm, "claim");
                int n;

                if (claim && !is_claimed_by(alarm, report->node) &&
                    seconds_from(claim, "time", report->now) < LEDGER_CLAIM_S)
                        continue;
                n = add_due(id, alarm, report, config, outbox);
                if (n < 0)
                        return -ENOMEM;
                if (n > 0)
                        add_stamp(alarm, "claim", "node", report->node, report->now);
                if (n == 0 && !is_open(alarm))
                        json_object_object_del(ledger, id);
        }
        return 0;
}

int ledger_reconcile(json_object *ledger, const Report *report, json_object *outbox)
{
        for (size_t i = 0; i < json_object_array_length(outbox); i++) {
                json_object *item = json_object_array_get_idx(outbox, i), *row = json_get(item, "alarm"),
                            *alarm = json_get(ledger, json_get_string(row, "id")), *sent = json_get(alarm, "sent");
                const char *target = json_get_string(json_get(item, "target"), "name"),
                           *event = json_get_string(item, "event");
                bool is_outdated = !str_eq(json_get_string(row, "severity"), json_get_string(alarm, "severity"));

                if (is_claimed_by(alarm, report->node))
                        json_object_object_del(alarm, "claim");
                if (!alarm || !json_get(item, "is_sent"))
                        continue;
                if (str_eq(event, "ended"))
                        json_object_object_del(sent, target);
                else
                        add_stamp(sent, target, "event", is_outdated ? NULL : event, report->now);
        }
        return 0;
}
