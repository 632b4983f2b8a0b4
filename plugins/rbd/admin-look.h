/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Helpers for the views of a Ceph cluster in Proxmox VE's format. */
#include "rbd/admin.h"

static inline json_object *look_element(json_object *array, size_t i)
{
        return json_object_array_get_idx(array, i);
}

/* Copies members: pairs of the new and the old name, NULL ends. */
static inline void look_copy(json_object *to, json_object *from, const char *const (*keys)[2])
{
        for (; (*keys)[0]; keys++)
                json_add_new(to, (*keys)[0], json_object_get(json_get(from, (*keys)[1])));
}

/* admin-look-osd.c */
int look_osd(Admin *a, json_object **ret, STORAGED_ERR);
int look_osd_metadata(Admin *a, json_object **ret, STORAGED_ERR);
int look_flags(Admin *a, json_object **ret, STORAGED_ERR);
