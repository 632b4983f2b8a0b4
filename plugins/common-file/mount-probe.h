/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Queries the root directory of a network mount in a thread, so that a dead server does not block the caller. */
#include <stdbool.h>
#include <stdint.h>
#include <sys/statvfs.h>

#define MOUNT_SILENCE_S 15

typedef struct MountProbe MountProbe;

typedef struct MountAnswer {
        struct statvfs space;
        uint64_t usec; /* how long the server took to answer */
} MountAnswer;

/*
 * Queries the mount's space. Returns -EINPROGRESS if there is no answer in time; a later call then collects the answer
 * from *probe. *probe is NULL at first.
 */
int mount_probe(MountProbe **probe, const char *path, unsigned wait_ms, MountAnswer *ret);
/* Returns true if the probe began more than MOUNT_SILENCE_S ago, and false for NULL. */
bool mount_probe_is_overdue(const MountProbe *probe);
/*
 * Checks that a mount answers, and waits only briefly. A mount that is busy or reconnecting counts as good at first.
 * After MOUNT_SILENCE_S without an answer, the result is -ETIMEDOUT. Returns -ESTALE for a stale mount.
 *
 * If the mount answers, *is_nested is set to whether the optional subdirectory `dir` is another file system.
 */
int mount_check(MountProbe **probe, const char *path, const char *dir, bool *is_nested);
/* Releases the probe. Also call this function when the mount changes. */
void mount_probe_drop(MountProbe **probe);
