/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The actions that read a copy of a volume group's LUNs, such as an array's snapshot. None of them writes to the copy.
 */
#include "common-lvm/store.h"

extern const struct storaged_property copy_identify_params[], copy_read_params[], copy_unmap_params[];

/* clang-format off */
#define LUN_COPY_ACTIONS \
        { "copy-identify", "Show which state of a volume group's metadata some LUNs have.", \
          STORAGED_ACTION_READ | STORAGED_ACTION_SERIES, copy_identify_params }, \
        { "copy-list", "List the volumes on a copy of a volume group.", \
          STORAGED_ACTION_READ | STORAGED_ACTION_SLOW | STORAGED_ACTION_SERIES, copy_read_params }, \
        { "copy-map", "Make read-only devices for the layers of a volume on such a copy.", \
          STORAGED_ACTION_SLOW | STORAGED_ACTION_SERIES, copy_read_params }, \
        { "copy-unmap", "Remove those devices.", STORAGED_ACTION_SLOW, copy_unmap_params }
/* clang-format on */

/* Runs one of LUN_COPY_ACTIONS. The caller owns *ret. */
int lun_copy_act(const struct storaged_host *host, const char *action, const struct storaged_config *args,
                 json_object **ret, STORAGED_ERR);
