/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Tells whether the copy of a move's old volume still exists. If it does not, the old volume may have the only data. */
#include "core/job/background-task.h"
#include "core/module.h"
#include "core/volume/move-state.h"

/* Call this when a move has made the volume `copy`, whose name may have been freed just before. */
void old_volume_note_new_copy(Core *c, const char *copy);
/* Records that an old volume's copy is gone, if it still has the move state of the move `id`. In move-states.c. */
int move_states_note_lost_copy(Job *j, const char *volid, const char *id, struct storaged_error *err);

/* Notes in an old volume's move state that its copy was freed or renamed, because a new volume may reuse the name. */
extern const BackgroundTask lost_copy_background_task;
extern ModuleState old_volume_state;
void old_volume_deinit(Core *c);
