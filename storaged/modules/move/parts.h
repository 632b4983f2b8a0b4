/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the files of this room. The state of a move is in journal.h. */
#include <errno.h>

#include "base/clock.h"
#include "core/volume/volume.h"
#include "modules/guest/switch.h"
#include "modules/move/journal.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"
#include "wire/json.h"
#include "wire/traits.h"

/* --- calls.c */
#define move_with json_with
/* Passes r on; if it is negative, memory has run out. */
int move_check_memory(int r, struct storaged_error *err);
/* Passes the result of a fault point on. */
int move_check_fault(int r, struct storaged_error *err);
/* Replaces *text by a copy of `value`, which may be NULL or point into it. */
int move_set_text(char **text, const char *value, struct storaged_error *err);
/* An operation on a volume, or on a storage. Takes `args`. */
int move_call(Job *j, enum volume_op op, const char *volid, json_object *args, json_object **ret,
              struct storaged_error *err);
/* The same without arguments and result. */
int move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err);
/* Replaces *path by that of the volume, as `pvesm path` prints it. */
int move_read_path(Job *j, const char *volid, char **path, struct storaged_error *err);
/* Of a volume id or a storage id, if it is usable. Valid until the next wait. */
const StorageConfig *move_find_storage(const Job *j, const char *volid, struct storaged_error *err);

enum move_phase { PHASE_PREPARE, PHASE_COPY, PHASE_VERIFY, PHASE_SWITCH, PHASE_CLEAN_UP };

/* Announces the steps of the task. */
void move_show_steps(const Job *j);
/* Begins a pass that stands for `length` bytes of the progress, after those that are finished. */
void move_reach(const Job *j, const Move *m, enum move_phase phase, uint64_t length);
/* How far that pass is, in its own units. Its total may change; 0: `done` is in bytes. */
void move_report(const Job *j, const Move *m, uint64_t done, uint64_t total);
/* The next pass comes after this one. Without this call, it covers the same bytes again. */
void move_finish_pass(const Move *m);

/* --- guests.c */
/* The rows of job_move(); or those of job_move_plan(), with "guest" and "source". */
int move_guests(Job *j, const MoveSpec *spec, bool is_dry_run, json_object **ret, struct storaged_error *err);

/* --- move-states.c. A file has none. */
/* Its state is MOVE_PHASE_NONE if there is none. *ret must be empty. */
int move_states_read(Job *j, const char *volid, VolumeMoveState *ret, struct storaged_error *err);
/* 1 if the volume has the mark of this move, 0 if not. */
int move_states_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err);
/* Its ctime, which tells it from a later volume of the same name. Writing to a file changes it, too. 0: unknown. */
int64_t marks_identify(Job *j, const char *volid);
/* Whether the volume that the mark of an old volume names as its copy is still that copy. */
bool move_states_knows_copy(Job *j, const VolumeMoveState *move_state);
/* Marks one side of the disk. MOVE_PHASE_NONE removes the mark, if it is ours. -EBUSY: another move has one. */
int move_states_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                    struct storaged_error *err);

/* --- lost.c */
/* Which side is live, by the source's mark, if the move's node is lost. It may be SIDE_UNKNOWN. */
int lost_find_live(Job *j, const VolumeMoveState *source, enum move_side *ret, struct storaged_error *err);

/* --- target.c */
/* Journals d->temporary, the volume id under which the target is to be created. */
int target_announce(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Gives that volume its final name, and marks it. */
int target_name(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Takes a volume that was just created under its final name. */
int target_adopt(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err);
/* An empty volume or a linked clone, named, marked and active. */
int target_create(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Turns the finished copy into a template, if its type has those. That renames it. */
int target_make_template(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Deletes the target under either name, but only with proof that it is ours. Can be repeated. */
int target_remove(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* The same if only the mark on d->to can be that proof. */
int target_remove_marked(Job *j, const Move *m, const MoveDisk *d, struct storaged_error *err);

/* --- copy.c */
/* What is left of the disk's share of the progress after its snapshots were copied. */
uint64_t copy_get_last_share(const MoveDisk *d);
/* Creates the target of a mirror, with all that the mirror does not copy: snapshots and attributes. */
int copy_prepare_mirror(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Copies what is not zero from a raw source to its empty target, while a paused mirror notes the guest's writes. */
int copy_first_pass(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Creates the target of a volume that nobody writes to, fills it and verifies it. */
int copy_volume(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);

/* --- free-space.c */
/* Makes the device of a thin target at least that large, or full-size. */
int free_space_need(Job *j, MoveDisk *d, uint64_t bytes, struct storaged_error *err);
/* Adds a step to one that is full. */
int free_space_add(Job *j, MoveDisk *d, struct storaged_error *err);
/* Before the switch: up to a step more, for the guest until the watcher has taken over. */
int free_space_add_for_guest(Job *j, MoveDisk *d, struct storaged_error *err);
/* Where its image ends, as of QEMU's last flush. */
int free_space_read_end(Job *j, const MoveDisk *d, uint64_t *ret, struct storaged_error *err);

/* --- mirror.c */
/* Copies and switches the disks of a running guest. */
int mirror_run(Job *j, Move *m, struct storaged_error *err);
/* Ends the mirror, and sets the live side of each disk. */
int mirror_reconcile(Job *j, Move *m, struct storaged_error *err);

/* --- reconcile.c */
/* What makes a guest's configuration name that side. It borrows from the disk. */
GuestSwitch move_disk_switch_to(const MoveDisk *d, enum move_side side);
/* Writes the intent to switch. */
int move_announce_switch(Job *j, Move *m, struct storaged_error *err);
/* Copies and switches a volume that no guest has attached. */
int move_run_stopped(Job *j, Move *m, struct storaged_error *err);
/* Like job_guest_which(), but fails without quorum, when the answer could be outdated. */
int move_read_config(Job *j, const GuestUse *use, const MoveDisk *d, enum guest_names *ret, struct storaged_error *err);
/* Finishes or undoes the move from any point, and removes its journal. After an error it must be repeated. */
int move_reconcile(Job *j, Move *m, struct storaged_error *err);
/* Takes the move, and repeats that in the background until it succeeds. */
void move_reconcile_later(Core *c, Move *m);
