/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The storage property `on-volume-remove`: a list of KEY=VALUE pairs, whose only key so far is `discard`. */
#include <stdbool.h>

#define ON_REMOVE_PROPERTY "on-volume-remove"

typedef struct OnRemove {
        bool discards;
} OnRemove;

/* -EINVAL: the text has no option, an unknown or repeated one, or a value that is not a boolean. */
int on_remove_parse(const char *text, OnRemove *ret);
/* False also if `text` is NULL or invalid: Proxmox VE ignores an invalid line of storage.cfg, too. */
bool on_remove_discards(const char *text);
