/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Asks the server for the root of a mount, through that mount, without hanging on it. */
#include <stdbool.h>
#include <stdint.h>
#include <sys/statvfs.h>

#define MOUNT_SILENCE_S 15

typedef struct MountProbe MountProbe;

typedef struct MountAnswer {
        struct statvfs space;
        uint64_t usec; /* how long it took */
} MountAnswer;

/* -EINPROGRESS: there was no answer in time, and a later call takes it from *probe, which is NULL at first. */
int mount_probe(MountProbe **probe, const char *path, unsigned wait_ms, MountAnswer *ret);
/* Whether it began more than MOUNT_SILENCE_S ago. False for NULL. */
bool mount_probe_is_overdue(const MountProbe *probe);
/*
 * Waits for a short time only. A mount that is busy or reconnects counts as good; -ETIMEDOUT: it has been so for
 * MOUNT_SILENCE_S; -ESTALE. An answer updates *is_nested: whether `dir` below it, or NULL, is another file system.
 */
int mount_check(MountProbe **probe, const char *path, const char *dir, bool *is_nested);
/* Call it when the mount changes, too. */
void mount_probe_drop(MountProbe **probe);
