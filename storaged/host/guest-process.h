/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What /proc says about guests. */
#include <sys/types.h>

#include "wire/json.h"

/*
 * Appends the QEMU processes: qemu_args_parse() with "pid" and "started". With a `root`, only those that have their
 * monitor or pid file below it, or STORAGED_ROOT=root in their environment.
 */
int guest_process_list_qemu(const char *root, json_object *rows);
/* The "started" of a process, which tells it from a later one with the same id. -ESRCH: it has ended. */
int guest_process_get_start(pid_t pid, char **ret);
/* Whether there may be one. On the real system (root ""), it reads nothing that a hung process could block. */
bool guest_process_any_qemu(const char *root);
/* Appends the VMIDs of Proxmox VE's running containers. */
int guest_process_list_containers(const char *root, json_object *vmids);
/* Appends the files that it has open for writing, and those that it only reads. */
int guest_process_list_open(pid_t pid, StrList *ret_written, StrList *ret_read);
/* Whether the process with this "pid" and "started" has certainly ended, now or within `wait_ms`. */
bool guest_process_has_ended(json_object *process, int wait_ms);
