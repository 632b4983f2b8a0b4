/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Freezes, thaws and kills a guest. Only /proc and /sys are touched, so nothing here waits for a disk. */
#include "wire/protocol/guard-protocol.h"

/* Checks that the guard could freeze it, and notes when its process started. */
int guest_identify(GuardGuest *g, struct storaged_error *err);
/* These say true if they can't tell. */
bool guest_has_process(const GuardGuest *g);
bool guest_runs(const GuardGuest *g);
/* 0: it executes nothing more until it is thawed. -EINPROGRESS: it is starting, and there is nothing to freeze yet. */
int guest_freeze(const GuardGuest *g);
int guest_thaw(const GuardGuest *g);
int guest_kill(const GuardGuest *g);
