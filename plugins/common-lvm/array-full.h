/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Remembers that the array has refused a storage's write for lack of space. The note is a file, because the worker of a
 * task may meet the refusal, while the storage's own worker reports the status. A pin without a storage has no note.
 */
#include "common-lvm/pin.h"

void array_full_note(const VgPin *pin);
void array_full_forget(const VgPin *pin);
/* Whether the refusal is recent enough to be reported. */
bool array_full_is_noted(const VgPin *pin);
