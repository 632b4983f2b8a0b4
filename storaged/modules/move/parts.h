/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Declarations that only the files of the module `move` share. The state of a move is in journal.h. */
#include <errno.h>

#include "base/clock.h"
#include "core/volume/volume.h"
#include "modules/guest-domain/switch.h"
#include "modules/move/journal.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"
#include "wire/json.h"
#include "wire/traits.h"

/* --- calls.c: running volume operations and reporting progress */
/* Turns a negative result of fault_point() into an error with a message. */
int move_check_fault(int r, struct storaged_error *err);
/* Runs an operation on a volume, or on a storage if `volid` is a storage id. Takes the reference to `args`. */
int move_call(Job *j, enum volume_op op, const char *volid, json_object *args, json_object **ret,
              struct storaged_error *err);
/* Runs a volume operation that has neither arguments nor a result. */
int move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err);
/* Runs a function that calls job_undo(), which would otherwise make the rest of the job unstoppable, too. */
int move_run_as_part(Job *j, job_part part, void *data, struct storaged_error *err);
/* Replaces *path with the volume's path, as `pvesm path` prints it. */
int move_read_path(Job *j, const char *volid, char **path, struct storaged_error *err);
/* Returns the storage for a volume id or storage id, or NULL if it is unusable. Valid until the job's next wait. */
const StorageConfig *move_find_storage(const Job *j, const char *volid, struct storaged_error *err);

enum move_phase { PHASE_PREPARE, PHASE_COPY, PHASE_VERIFY, PHASE_SWITCH, PHASE_CLEAN_UP };

/* Declares which steps the move's task has, for the display of its progress. */
void move_show_steps(const Job *j);
/*
 * Enters a phase of the task, and begins a pass over the data, such as a copy or a verification. The pass counts for
 * the next `length` bytes of the task's progress.
 */
void move_begin_pass(const Job *j, const Move *m, enum move_phase phase, uint64_t length);
/* Reports the progress of the current pass in any unit. `total` may change. If `total` is 0, `done` is in bytes. */
void move_report_progress(const Job *j, const Move *m, uint64_t done, uint64_t total);
/* Counts the current pass as finished. Without this call, the next pass covers the same bytes of the progress again. */
void move_finish_pass(const Move *m);

/* --- source.c: collecting the facts about a source */
/* Like source_read(), for one of spec->volumes, which may be one of spec->images. */
int source_read_requested(Job *j, const MoveSpec *spec, const char *volid, Source *ret, struct storaged_error *err);

/* --- guests.c: moving all disks of a guest */
/*
 * Moves the disks of one guest or all guests, and returns the rows of job_move(). A dry run returns the rows of
 * job_move_plan(), with "guest" and "source" added.
 */
int move_guests(Job *j, const MoveSpec *spec, bool is_dry_run, json_object **ret, struct storaged_error *err);

/* --- move-states.c: reading and writing move states. A file that is given by its path has no move state. */
/* Reads the volume's move state into *ret, which must be empty. Without a move state, ret->state is MOVE_PHASE_NONE. */
int move_states_read(Job *j, const char *volid, VolumeMoveState *ret, struct storaged_error *err);
/* Returns 1 if the volume has a move state that belongs to the move `m`, and 0 if not. */
int move_states_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err);
/*
 * Returns the volume's ctime, or 0 if unknown. The ctime distinguishes the volume from a later volume of the same name.
 * Writing to a file changes its ctime, too.
 */
int64_t move_read_identity(Job *j, const char *volid);
/* Returns true if the volume `move_state->to` is still the copy that the move has made. */
bool move_states_knows_copy(Job *j, const VolumeMoveState *move_state);
/*
 * Sets the move state of the disk's source or target. MOVE_PHASE_NONE removes the state, if it belongs to `m`. Returns
 * -EBUSY if the volume is part of another move.
 */
int move_states_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                    struct storaged_error *err);
/* Marks the target as one that is to be dropped, if its move state belongs to `m`. */
int move_states_abandon(Job *j, const Move *m, const char *target, struct storaged_error *err);

/* --- lost.c: settling the moves of lost nodes */
/*
 * Finds out from the source's move state which copy has the current data, for a move whose node is lost. *ret may be
 * SIDE_UNKNOWN.
 */
int lost_find_live(Job *j, const VolumeMoveState *source, enum move_side *ret, struct storaged_error *err);

/* --- target.c: creating, naming and removing the target volume */
/* Chooses d->temporary, the volume id under which the target will be created, and writes the journal. */
int target_announce(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Renames the volume d->temporary to its final name, and gives it the move state "incomplete". */
int target_name(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Records a volume that was just created under its final name as the target. */
int target_adopt(Job *j, Move *m, MoveDisk *d, const char *volid, struct storaged_error *err);
/* Creates the target as an empty volume or a linked clone, with its final name and a move state, and activates it. */
int target_create(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Turns the finished copy into a template, if the storage type has templates. The copy is renamed as a result. */
int target_make_template(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/*
 * Deletes the target under its temporary or final name, but only with proof that this move created it. Can be repeated.
 */
int target_remove(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Deletes the volume d->to if its move state proves that this move created it. */
int target_remove_if_ours(Job *j, const Move *m, const MoveDisk *d, struct storaged_error *err);

/* --- target-tag.c: noting on the storage itself that the target is incomplete */
int target_tag(Job *j, const char *volid, struct storaged_error *err);
/* Tells the storage that a target which it has not zeroed has its move state now. */
int target_report_guarded(Job *j, const char *volid, struct storaged_error *err);
/* Removes the note, once the target has lost its move state. If that fails, it is repeated in the background. */
void target_untag(Job *j, const char *volid);
void target_untag_later(Core *c, const char *volid);

/* --- copy.c: copying data and snapshots to the target */
/* Returns how many bytes of the task's progress remain for the disk's current data after its snapshots were copied. */
uint64_t copy_get_last_share(const MoveDisk *d);
/* Creates the target of a mirror, with all that the mirror does not copy: snapshots and attributes. */
int copy_prepare_mirror(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Copies the non-zero data of a raw source to its empty target, while a paused mirror tracks the guest's writes. */
int copy_first_pass(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Fails unless the image, which has just been copied, has stayed as it was. See MoveImages. */
int copy_check_image(Job *j, Move *m, const MoveDisk *d, struct storaged_error *err);
/* Creates the target of a volume that nobody writes to, fills it and verifies it. */
int copy_volume(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);

/* --- guest-backup.c: moving the backup of a libvirt guest */
bool source_is_guest_backup(const Source *s);
/* Completes a plan that has no obstacle so far with the space that the backup needs, beside what the target has. */
int backup_move_measure(Job *j, const Source *source, MovePlan *plan, struct storaged_error *err);
int backup_move_copy(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
int backup_move_free(Job *j, const char *volid, struct storaged_error *err);

/* --- free-space.c: extending a thin target */
/* Extends the device of a thin target to at least `bytes`, or else to its full size. */
int free_space_ensure(Job *j, MoveDisk *d, uint64_t bytes, struct storaged_error *err);
/* Extends a thin target that is full by one step. */
int free_space_add(Job *j, MoveDisk *d, struct storaged_error *err);
/*
 * Extends a thin target by up to one growth step before the guest switches to it. That space takes the guest's writes
 * until the module `thin` begins to extend the volume.
 */
int free_space_add_for_guest(Job *j, MoveDisk *d, struct storaged_error *err);
/* Reads the offset at which the image on a thin target ends, as of QEMU's last flush. */
int free_space_read_end(Job *j, const MoveDisk *d, uint64_t *ret, struct storaged_error *err);

/* --- mirror.c: moving the disks of a running guest */
/* Copies and switches the disks of a running guest. */
int mirror_run(Job *j, Move *m, struct storaged_error *err);
/* Ends the mirror, and records for each disk whether the source or the target has the current data. */
int mirror_reconcile(Job *j, Move *m, struct storaged_error *err);

/* --- reconcile.c: switching to the target, and finishing or undoing a move */
/* Returns the change that makes a guest's configuration name the given side. The strings are borrowed from the disk. */
GuestSwitch move_disk_switch_to(const MoveDisk *d, enum move_side side);
/* Records the intent to switch, in the move states of the sources and in the journal. */
int move_announce_switch(Job *j, Move *m, struct storaged_error *err);
/* Like move_announce_switch(), for a driver that switches one disk after another. */
int move_announce_disk(Job *j, Move *m, MoveDisk *d, struct storaged_error *err);
/* Copies and switches a volume that no guest has attached. */
int move_run_stopped(Job *j, Move *m, struct storaged_error *err);
/* Reads which copy the guest's configuration names. Fails without quorum, because the answer could be outdated. */
int move_read_config(Job *j, const GuestUse *use, const MoveDisk *d, enum guest_names *ret, struct storaged_error *err);
/* Finishes or undoes the move from any point, and removes its journal. After an error, the call must be repeated. */
int move_reconcile(Job *j, Move *m, struct storaged_error *err);
/* Takes ownership of the move, and repeats move_reconcile() in the background until it succeeds. */
void move_reconcile_later(Core *c, Move *m);
