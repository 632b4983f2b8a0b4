/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Resources, groups and rules as Proxmox VE's API shows them. */
#include "modules/ha-state/store.h"

typedef struct HaSectionFilter {
        const char *id, *type, *resource; /* NULL matches every section */
} HaSectionFilter;

/* Appends the matching sections as a JSON array, or one object if the filter has an id. An unknown id is -ENOENT. */
int ha_sections_write(const HaStore *s, enum ha_file file, const HaSectionFilter *filter, StrBuf *b,
                      struct storaged_error *err);
