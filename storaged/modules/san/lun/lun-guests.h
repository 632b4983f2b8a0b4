/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Protects guests that use a LUN directly as a disk. While such a guest is stopped, only its configuration shows that
 * it needs the LUN.
 */
#include "core/job/job.h"
#include "modules/guest/inventory.h"

enum lun_change {
        LUN_TAKEN,         /* the LUN is overwritten or removed */
        LUN_TAKEN_BY_SOME, /* like LUN_TAKEN, but not all nodes have to answer */
        LUN_RENAMED,       /* the LUN's map gets another name */
};

/* Fails with -EBUSY if the change would take a disk from a guest. `lun` is a row of job_luns(), or NULL. */
int job_lun_check_guests(Job *j, json_object *lun, enum lun_change change, struct storaged_error *err);
/* Whether one of these guests has the LUN as a disk. */
bool lun_is_of_guest(json_object *lun, const char *node, const Inventory *guests);
