/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Shared by the files of this room. All that a move knows is in its journal, so recovery runs the same code:
 *
 * {"version", "id", "storage", "method", "state": "copying", "switching" or "settled"; "disks": [disk]}
 * A disk is its row of the plan, with {"id", "from", "from_path", "use", "source": see source_read(); "notes": the
 *   driver's; "to"?, "to_path"?, "to_size"?, "temporary"?, "is_marked"?: see target.c; "side"?: the live one}
 */
#include <errno.h>

#include "base/clock.h"
#include "core/guest/switch.h"
#include "core/move/move.h"
#include "core/storage/limit.h"
#include "core/volume/volume.h"
#include "wire/json-rows.h"
#include "wire/json.h"

typedef struct Move {
        LIST_ENTRY(Move) entry;
        char *path;
        json_object *journal, *disks; /* the second is borrowed from the first */
        const MoveSpec *spec;         /* NULL: it is being recovered */
        Limit *limit;
} Move;

#define MOVE_EACH_DISK(d, m)                                                                                         \
        for (size_t d##_i = 0; ((d) = d##_i < json_count_rows((m)->disks) ? json_get_row((m)->disks, d##_i) : NULL); \
             d##_i++)

/* --- calls.c */
/* A new object from keys and texts; a NULL text is left out. NULL: out of memory. */
#define TEXTS(...) move_texts((const char *const[]) { __VA_ARGS__, NULL })
json_object *move_texts(const char *const *pairs);
/* Adds a member. Takes both references; NULL if one of them is. */
json_object *move_with(json_object *o, const char *key, json_object *value);
/* Passes r on; if it is negative, memory has run out. */
int move_check_memory(int r, struct storaged_error *err);
/* Passes the result of a fault point on. */
int move_check_fault(int r, struct storaged_error *err);
/* An operation on a volume, or on a storage. Takes `args`. */
int move_call(Job *j, enum volume_op op, const char *volid, json_object *args, json_object **ret,
              struct storaged_error *err);
/* The same without arguments and result. */
int move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err);
/* Puts the path of the volume into o[key]. */
int move_note_path(Job *j, const char *volid, json_object *o, const char *key, struct storaged_error *err);
const StorageConfig *move_find_storage(const Job *j, const char *volid, struct storaged_error *err);
void move_report(const Job *j, const Move *m, uint64_t done, uint64_t total);
void move_reach(const Job *j, const Move *m, const char *step);

/* --- journal.c */
int move_new(Core *c, const MoveSpec *spec, const char *method, Move **ret, struct storaged_error *err);
int move_load(const char *path, Move **ret);
Move *move_free(Move *m);
DEFINE_CLEANUP(Move *, move_free)
/* state NULL: unchanged. */
int move_save(Job *j, Move *m, const char *state, struct storaged_error *err);
int move_remove_journal(Job *j, Move *m, struct storaged_error *err);
/* The unfinished move of this node that has the volume as a source or target; or NULL. */
const Move *move_find(const char *volid);

/* --- marks.c */
/* *ret stays NULL if there is none. */
int marks_read(Job *j, const char *volid, json_object **ret, struct storaged_error *err);
/* Whether an old volume, whose stat is `row`, has changed. Other tools may have deleted it and reused its name. */
bool marks_is_stale(json_object *mark, json_object *row);
/* 1 if the volume has the mark of this move, 0 if not. */
int marks_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err);
/* Whether the volume that the mark of an old template names as its copy is still that copy. */
bool marks_knows_copy(Job *j, json_object *mark);
/* Marks disk[side], "from" or "to". state NULL removes the mark, if it is ours. -EBUSY: another move has one. */
int marks_set(Job *j, const Move *m, json_object *disk, const char *side, const char *state,
              struct storaged_error *err);

/* --- source.c */
/*
 * {"volid", "row": its stat, "name": see volume_info(); "snapshots": [name], "has_vmstate"?, "holder"?: of its lease,
 * "mark"?, "use" or "problem", "is_in_guest_snapshot"?, "base_used"?: by its template, "base"?: where that has moved
 * to; "overlay"?: the path of an image that is built on it}
 */
int source_read(Job *j, const Inventory *guests, const char *volid, json_object **ret, struct storaged_error *err);
/* Sets source["holder"] anew. */
int source_read_holder(Job *j, json_object *source, struct storaged_error *err);
/* -EBUSY if it was resized or its snapshots have changed since it was read. */
int source_check_unchanged(Job *j, json_object *source, struct storaged_error *err);
bool source_is_image(json_object *source);
bool source_is_template(json_object *source);
/* Templates and files are only read, by any number of nodes. */
bool source_needs_lease(json_object *source);

/* --- plan.c: the rows of job_move_plan() */
int plan_make(Job *j, const MoveSpec *spec, json_object *source, json_object **ret, struct storaged_error *err);
/* -EACCES unless the user may change each guest that would follow the volume */
int move_require_guests(Core *c, const char *user, json_object *use, struct storaged_error *err);

/* --- target.c */
/* Journals disk["temporary"], the volume id under which the target is to be created. */
int target_announce(Job *j, Move *m, json_object *disk, struct storaged_error *err);
/* Gives that volume its final name, and marks it. */
int target_name(Job *j, Move *m, json_object *disk, struct storaged_error *err);
/* Takes a volume that was just created under its final name. */
int target_adopt(Job *j, Move *m, json_object *disk, const char *volid, struct storaged_error *err);
/* An empty volume or a linked clone, named, marked and active. */
int target_create(Job *j, Move *m, json_object *disk, struct storaged_error *err);
int target_make_template(Job *j, Move *m, json_object *disk, struct storaged_error *err);
int target_remove(Job *j, Move *m, json_object *disk, struct storaged_error *err);

/* --- copy.c */
/* Creates the target of a mirror, with all that the mirror does not copy: snapshots and attributes. */
int copy_prepare_mirror(Job *j, Move *m, json_object *disk, struct storaged_error *err);
/* Copies what is not zero from a raw source to its empty target, while a paused mirror notes the guest's writes. */
int copy_first_pass(Job *j, Move *m, json_object *disk, struct storaged_error *err);
/* Creates the target of a volume that nobody writes to, fills it and verifies it. */
int copy_volume(Job *j, Move *m, json_object *disk, struct storaged_error *err);

/* --- mirror.c */
bool mirror_has_driver(json_object *use);
int mirror_run(Job *j, Move *m, struct storaged_error *err);
/* Sets "side" of each disk. */
int mirror_settle(Job *j, Move *m, struct storaged_error *err);

/* --- settle.c */
/* Writes the intent to switch. */
int move_announce_switch(Job *j, Move *m, struct storaged_error *err);
/* Copies and switches a volume that no guest has attached. */
int move_run_stopped(Job *j, Move *m, struct storaged_error *err);
/* Like job_guest_which(), but fails without quorum, when the answer could be outdated. */
int move_read_config(Job *j, json_object *use, const char *from, const char *to, enum guest_names *ret,
                     struct storaged_error *err);
/* Finishes or undoes the move from any point, and removes its journal. After an error it must be repeated. */
int move_settle(Job *j, Move *m, struct storaged_error *err);
/* Takes the move, and repeats that in the background until it succeeds. */
void move_settle_later(Core *c, Move *m);
