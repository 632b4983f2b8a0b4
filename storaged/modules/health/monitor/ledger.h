/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The record of the alarms: which are open, who sees them, and what each target was told. Pure; fuzzed.
 *
 * A ledger is a JSON object that maps ids to alarms:
 *   code, object, severity, summary, since   as in GET /cluster/alarms
 *   owner          the node that it concerns; absent if it concerns something that nodes share
 *   nodes          {node: 1} of those that report it; empty: it has ended, at the time in `ended`
 *   was_error      it has had that severity
 *   acknowledged   {user, time}
 *   sent           {target: {event, time}} of the last notification that arrived
 *   claim          {node, time} of the node that is sending
 */
#include "modules/health/monitor/notify-config.h"

#define LEDGER_ALARMS_MAX 256
#define LEDGER_CLAIM_S 180 /* after this time, another node takes over from one that died while it was sending */

/* What one node has found in one round. */
typedef struct Report {
        const char *node;
        int64_t now;
        json_object *found; /* the problems found: {id: {code, object, severity, summary, owner?}} */
        /*
         * The next two members are sets of alarm ids, each of the form "code" or "code:object". An alarm that is in
         * neither set, nor in `found`, is known not to apply.
         */
        json_object *unknown;   /* the alarms that this node can't evaluate at the moment */
        json_object *elsewhere; /* the alarms whose object does not exist on this node */
        json_object *members;   /* {node: whether it is online} */
} Report;

/*
 * Builds a ledger from its stored record, which may be NULL, and leaves out damaged entries. Returns NULL if out of
 * memory.
 */
json_object *ledger_from_record(json_object *record);
/* Whether a node reports that alarm. */
bool ledger_is_open(json_object *ledger, const char *id);
/* Whether that node reports an alarm. */
bool ledger_names_node(json_object *ledger, const char *node);
/* Appends the open alarms as GET /cluster/alarms shows them. */
int ledger_list(json_object *ledger, json_object *rows);

/* Raises and ends alarms. Returns how many did not fit, or -ENOMEM. */
int ledger_merge(json_object *ledger, const Report *report);
/* Marks an alarm as acknowledged. Fails with -ENOENT if the alarm is not open. */
int ledger_acknowledge(json_object *ledger, const char *id, const char *user, int64_t now);
/*
 * Appends the notifications that this node has to send to `outbox`, as {target, event, alarm}, and claims their alarms.
 */
int ledger_claim(json_object *ledger, const Report *report, const NotifyConfig *config, json_object *outbox);
/*
 * Records the notifications in `outbox` that have "is_sent" as delivered, and releases this node's claims on their
 * alarms.
 */
int ledger_reconcile(json_object *ledger, const Report *report, json_object *outbox);
