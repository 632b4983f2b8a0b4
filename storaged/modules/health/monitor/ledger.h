/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The record of the alarms: which are open, who sees them, and what each target was told. Pure; fuzzed.
 *
 * A ledger is a JSON object that maps ids to alarms:
 *   code, object, severity, summary, since   as in GET /cluster/alarms
 *   storage, lun, member, guest, volume, job   the objects of its problem, each optional
 *   owner          the node that it concerns; absent if it concerns something that nodes share
 *   nodes          {node: 1} of those that report it; empty: it has ended, at the time in `ended`
 *   was_error      it has had that severity
 *   acknowledged   {user, time}
 *   sent           {target: {event, time}} of the last notification that arrived
 *   claim          {node, time} of the node that is sending
 */
#include "modules/health/monitor/notify-config.h"

#define LEDGER_ALARMS_MAX 256
/* After this time, another node sends the notifications of a node that has died while it was sending them. */
#define LEDGER_CLAIM_S 180

/* The problems that one node has found in one periodic check. */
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
 * Builds the list of alarms from its stored record, which may be NULL, and leaves out damaged entries. Returns NULL if
 * out of memory.
 */
json_object *ledger_from_record(json_object *record);
/* Returns whether the alarm `id` is open, which means that at least one node reports it. */
bool ledger_is_open(json_object *ledger, const char *id);
bool ledger_has_open(json_object *ledger);
/* Appends the open alarms as GET /cluster/alarms shows them. */
int ledger_list(json_object *ledger, json_object *rows);

/*
 * Raises and ends alarms according to one node's report. Returns the number of alarms that did not fit into the list,
 * or -ENOMEM.
 */
int ledger_merge(json_object *ledger, const Report *report);
/* Marks an alarm as acknowledged. Fails with -ENOENT if the alarm is not open. */
int ledger_acknowledge(json_object *ledger, const char *id, const char *user, int64_t now);
/*
 * Appends the notifications that this node has to send to `outbox`, as {target, event, alarm}. Marks their alarms as
 * claimed by this node, so that no other node sends the same notifications.
 */
int ledger_claim(json_object *ledger, const Report *report, const NotifyConfig *config, json_object *outbox);
/*
 * Records the notifications in `outbox` that have "is_sent" as delivered. Also removes the claims with which
 * ledger_claim() has reserved their alarms for this node.
 */
int ledger_reconcile(json_object *ledger, const Report *report, json_object *outbox);
