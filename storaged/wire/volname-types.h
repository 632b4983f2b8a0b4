/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Volume types, which Proxmox VE has since its storage API 17: vm-vol and vm-state are parts of the content `images`,
 * and ct-vol is a part of `rootdir`. They are content types too. content_from_string() returns the wider content for
 * them, so a mask of contents does not tell them apart. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

bool content_is_volume_type(const char *word);
/* Returns the type of a listed volume, or its content type if the volume belongs to no guest. */
const char *volume_type_of(uint32_t content, const char *volname, const char *format);
/*
 * Whether a storage with these content types, separated by commas, allows `word`. A volume type needs itself or its
 * wider content; a wider content is allowed by any of its volume types. `list` may be NULL.
 */
bool content_list_allows(const char *list, const char *word);
/*
 * Joins content types as storage.cfg has them: sorted, each once, and no volume type beside its wider content. Returns
 * NULL if memory is short.
 */
char *content_list_join(const StrList *words);
