/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A rename is noted on its node before it begins, so that the guests' configurations follow it after a crash. */
#include "core/job/background-task.h"

/* `vmid`: the new owner; 0: it stays. `guests` (borrowed): those that follow, each from guest_to_json(). */
int job_rename_note(Job *j, const char *volid, uint64_t vmid, json_object *guests, struct storaged_error *err);
/* All guests have followed. */
int job_rename_forget(Job *j, const char *volid, struct storaged_error *err);
/* After any other end. */
void rename_reconcile_later(Core *c, const char *volid);

extern const BackgroundTask rename_background_task;
