/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Handles the volume types that Proxmox VE has since its storage API 17. They subdivide content types: vm-vol and
 * vm-state are parts of `images`, and ct-vol is a part of `rootdir`.
 *
 * A volume type is also valid as a content type. content_from_string() maps it to `images` or `rootdir`, so a bit mask
 * of contents can't tell volume types apart. Does no I/O.
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

bool content_is_volume_type(const char *word);
/* Returns the type of a listed volume, or its content type if the volume belongs to no guest. */
const char *volume_type_of(uint32_t content, const char *volname, const char *format);
/*
 * Returns true if a storage with the comma-separated content types in `list` allows the type `word`. A volume type such
 * as vm-vol is allowed if the list has it, or has the content type that includes it (`images`). Such a content type is
 * also allowed if the list has any of its volume types. `list` may be NULL.
 */
bool content_list_allows(const char *list, const char *word);
/*
 * Joins content types into a list for storage.cfg, sorted and without duplicates. A volume type such as vm-vol is left
 * out if the list has the content type that includes it (`images`). Returns NULL if memory is short.
 */
char *content_list_join(const StrList *words);
