/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Freezes, thaws and kills a guest. Only /proc and /sys are touched, so nothing here waits for a disk. */
#include "wire/protocol/guard-protocol.h"

/* Checks that the guard could freeze the guest, and records the start time of its process. */
int guest_identify(GuardGuest *g, struct storaged_error *err);
/* Both functions return true if the guest's state can't be read. */
bool guest_has_process(const GuardGuest *g);
bool guest_runs(const GuardGuest *g);
/* Freezes the guest until guest_thaw(). Returns -EINPROGRESS if the guest is starting and can't be frozen yet. */
int guest_freeze(const GuardGuest *g);
int guest_thaw(const GuardGuest *g);
int guest_kill(const GuardGuest *g);
