/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds out from the kernel which volumes are open on this node. `places` says where the storages keep their volumes
 * (place.h).
 */
#include <sys/stat.h>

#include "wire/json.h"

/* The volume that a scan is limited to, if it is a file or a device. A zeroed Subject means all volumes. */
typedef struct Subject {
        const char *volid;
        char *path;
        /*
         * Whether `st` has been filled. The lookup is put off until an open file may match, because the storage may
         * hang.
         */
        bool is_looked_up;
        struct stat st; /* st_ino is 0 if the volume is not a file, or can't be reached */
} Subject;

/* Limits a scan to the volume `volid`, which is borrowed. NULL selects all volumes. */
void subject_init(Subject *s, json_object *places, const char *volid);
void subject_deinit(Subject *s);

/* Appends the ids of the volumes that a guest's process has open. */
int open_files_of_guest(pid_t pid, json_object *places, Subject *s, json_object *written, json_object *read);
/*
 * The same without the block devices. Returns 1 if the guest has a file open that may be an image, even if no storage
 * has that path, else 0.
 */
int open_files_survey_guest(pid_t pid, json_object *places, json_object *written, json_object *read);
/*
 * Appends the other processes, the loop devices and the mounts that have a volume open, as guests (wire/guest.h) of the
 * owner "none". storaged's own processes are left out.
 */
int open_files_of_others(json_object *places, Subject *s, json_object *guests);
