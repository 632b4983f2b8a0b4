/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds and identifies the processes of guests in /proc. */
#include <sys/types.h>

#include "wire/json.h"

/*
 * Appends a row for each QEMU process: the result of qemu_args_parse(), plus "pid" and "started". If `root` is not
 * empty, a process is listed only if its monitor or pid file is below `root`, or its environment has
 * STORAGED_ROOT=root.
 */
int guest_process_list_qemu(const char *root, json_object *rows);
/*
 * Gets a process's start time as a text, the member "started", which distinguishes the process from a later one with
 * the same id. Returns -ESRCH if the process has ended.
 */
int guest_process_get_start(pid_t pid, char **ret);
/* Returns whether the process with the start time `started` began after the calling process. */
bool guest_process_is_younger(const char *started);
/* Returns the bytes that the process has written to storage, including the page cache, or 0 if that is unknown. */
uint64_t guest_process_get_written(pid_t pid);
bool guest_process_is_qemu(pid_t pid);
/*
 * Writes "process PID (NAME)" and returns `buf`. Returns NULL if the process has ended, or is storaged or a descendant
 * of storaged.
 */
const char *guest_process_describe_foreign(pid_t pid, char *buf, size_t size);
/* Returns whether a QEMU may be running. On the real system (root ""), no hung process can block this check. */
bool guest_process_any_qemu(const char *root);
/* Whether a task of Proxmox VE, such as "qmsnapshot", may be running for this guest. */
bool guest_process_has_task(unsigned vmid, const char *type);
/* Appends the VMIDs of Proxmox VE's running containers. */
int guest_process_list_containers(const char *root, json_object *vmids);
#define GUEST_DEVICE_SIZE 24
/* Formats the number of the block device at `path`, and accesses the file for that. Returns false for other files. */
bool guest_process_name_device(const char *path, char ret[static GUEST_DEVICE_SIZE]);
/* Whether the process with this "pid" and "started" has certainly ended, now or within `wait_ms`. */
bool guest_process_has_ended(json_object *process, int wait_ms);
/* Sends SIGKILL to the process with this "pid" and "started", if it still exists. */
void guest_process_kill(json_object *process);
