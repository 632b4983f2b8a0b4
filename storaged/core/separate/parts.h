/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The steps, and the parts of them that run on other nodes ("work"), by file. */
#include "core/config/config.h"
#include "core/guest/inventory.h"
#include "core/separate/ask.h"
#include "core/separate/journal.h"
#include "core/separate/rows.h"

typedef int step_fn(Job *j, Separation *s, struct storaged_error *err);
typedef int work_fn(Job *j, void *args, json_object **ret, struct storaged_error *err);

/* plan.c */
json_object *plan_new(void);
int plan_separation(Job *j, json_object *request, json_object **ret, struct storaged_error *err);
/* A new plan with all that does not concern the target. */
int plan_survey(Job *j, const char *node, json_object **ret, struct storaged_error *err);
work_fn ready_work;

/* plan-managers.c: HA and replication */
int plan_add_managers(Core *c, void *plan, struct storaged_error *err);

/* survey.c: the node's guests and their volumes on shared storages */
work_fn survey_work;

/* survey-needs.c: all that they need from there */
/* Whether the volume goes along with the guest: one of its own, or a snippet. */
bool survey_guest_has(json_object *guest, const char *volid);
/* Adds blockers. The plan has its "volumes". */
void survey_check_needs(const Core *c, const Inventory *guests, json_object *plan);

/* target.c: the dedicated storage */
int target_plan(Job *j, json_object *request, json_object *plan, struct storaged_error *err);
step_fn target_define, target_undefine;

/* volumes.c */
step_fn volumes_move, volumes_return, volumes_check_moved, volumes_delete_old;
work_fn attributes_work, media_work, delete_work;

/* sides.c: which storage belongs to which side */
bool side_is_node(const StorageConfig *s, const char *node);
bool side_is_cluster(const StorageConfig *s, const char *node);
bool side_lists(const StorageConfig *s, const char *node);
bool side_is_provable(const StorageConfig *s);
/* The members other than `node` that the storage (NULL: any) is for. */
int side_get_others(const Core *c, const StorageConfig *s, const char *node, StrList *ret, struct storaged_error *err);
/* Rereads storage.cfg, and appends {"storage", "type", "vg"?, "nodes"} for each storage that `rows` lacks. */
int side_collect(Job *j, bool (*is_wanted)(const StorageConfig *s, const char *node), const char *node,
                 json_object *rows, struct storaged_error *err);
int side_remove_storage(Job *j, const char *id, struct storaged_error *err);
step_fn sides_split, sides_join, sides_clean;

/* luns.c: the LUNs of a volume group, on one node. `row` has "vg" and gets "wwids". */
int luns_note(Job *j, const char *node, bool is_own, json_object *row, struct storaged_error *err);
int luns_release(Job *j, const char *node, json_object *row, struct storaged_error *err);
/* Scans the SAN; returns how many of them the node sees. */
int luns_rescan(Job *j, const char *node, json_object *row, struct storaged_error *err);
/* After a scan: assembles their maps, and waits for them. */
int luns_restore(Job *j, const char *node, json_object *row, struct storaged_error *err);
/* "lock-start" or "lock-stop", if the group has locks. Returns whether the node sees the group. */
int luns_switch_locks(Job *j, const char *node, json_object *row, const char *action, struct storaged_error *err);

/* detach.c */
step_fn detach_release, detach_attach, detach_cut_off, detach_let_in;
work_fn deactivate_work;

/* probe.c: *ret is the reply of the worker's "try", or {"errno", "reason"}. mark: "none", "write", "look", "remove" */
int probe_storage(Job *j, const char *node, const char *storage, const char *mark, const char *name, json_object **ret,
                  struct storaged_error *err);
/* Whether `seen` has found the data that `written` has marked. */
bool probe_is_same(json_object *written, json_object *seen);
work_fn probe_work;

/* verify.c */
#define PROOF_UNMAPPED "the LUN is not mapped"
step_fn verify_own, verify_all;

/* reservations.c */
/* Releases the reservations of the LUNs that the last proof has found unmapped. A failure is only logged. */
void reservations_release_unmapped(Job *j, Separation *s);
/* Appends the storages whose LUNs are still reserved against the node. */
int reservations_list(Job *j, const char *node, StrList *ret, struct storaged_error *err);

/* leave.c */
step_fn leave_order;
work_fn leave_work;
/* On the node: fails unless it has rejoined. */
int rejoin_work(Job *j, void *args, json_object **ret, struct storaged_error *err);
/* In the cluster: withdraws the order to leave if the node has rejoined. */
void rejoin_notice(Job *j, Separation *s);
