/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The actions that the storage types lvm and lvmthin share. They record which volume group a storage uses, and list its
 * active volumes.
 */
#include "common-lvm/store.h"

#define P_VG                                   \
        { .name = "vgname",                    \
          .type = STORAGED_PROPERTY_STRING,    \
          .flags = STORAGED_PROPERTY_REQUIRED, \
          .format = "storage-vgname",          \
          .max_length = 127,                   \
          .description = "The volume group." }

extern const struct storaged_property group_active_params[], group_accept_params[], group_no_params[];

/* clang-format off */
#define GROUP_ACTIONS \
        { "vg-active", "List the volumes of a volume group that are active on this node, without reading the group.", \
          STORAGED_ACTION_READ | STORAGED_ACTION_SERIES, group_active_params }, \
        { "vg-accept", "Record the volume group that this node sees now as that of a storage.", \
          STORAGED_ACTION_SLOW, group_accept_params }, \
        { "vg-reload", "Read the record of the storage's volume group again.", \
          STORAGED_ACTION_STORAGE, group_no_params }
/* clang-format on */

/* Runs `action` if it is one of GROUP_ACTIONS, and stores its result in *ret. Returns false for any other action. */
bool group_act(const struct storaged_host *host, Lvm *l, const char *action, const struct storaged_config *args,
               storaged_json_fn fn, void *userdata, int *ret, STORAGED_ERR);
