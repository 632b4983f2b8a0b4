/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the LUNs of this node that are copies of a storage's volume group, and reads what is on them. */
#include <storaged/types.h>

#include "base/str.h"
#include "core/job/job.h"

/* The copy of one volume group, on one LUN or more. A zeroed struct is empty. */
typedef struct LunCopy {
        StrList wwids;
        StrList storages; /* those on the original group */
        StrList devices;
        StrList original_devices; /* as far as this node has them */
        char *vg;
        char *stamp;   /* identifies the state of the metadata in which the copy was found */
        uint64_t time; /* of the last change of that metadata */
} LunCopy;

void lun_copy_deinit(LunCopy *copy);
/* Finds the LUNs, which `wwids` lists with commas, and checks that together they are one copy. Deinit *ret in any case.
 */
int job_lun_copy_find(Job *j, const char *wwids, LunCopy *ret, struct storaged_error *err);
/*
 * Runs an action of the plugin `lvm` that reads the copy's volume group. `more` ends with a pair without a key, and a
 * pair without a value is left out. Fails if the metadata is no longer the one that job_lun_copy_find() has seen.
 */
int job_lun_copy_act(Job *j, const LunCopy *copy, const char *action, const struct storaged_pair *more,
                     json_object **ret, struct storaged_error *err);
/* Lists the original's volumes, as lun_copy_index_volumes() returns them. Returns NULL if they can't be read. */
json_object *job_lun_copy_list_original(Job *j, const LunCopy *copy);
/* Fails if the array has changed the copy's metadata since job_lun_copy_find(). */
int job_lun_copy_check_unchanged(Job *j, const LunCopy *copy, struct storaged_error *err);

/* The answers of the routes; lun-copy.answers describes them. */
int job_lun_copy_list(Job *j, json_object **ret, struct storaged_error *err);
int job_lun_copy_show(Job *j, const char *wwids, json_object **ret, struct storaged_error *err);
