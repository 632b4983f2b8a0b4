/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The storage property `on-volume-remove`: a list of KEY=VALUE pairs, whose only key so far is `discard`. */
#include <stdbool.h>

#define ON_REMOVE_PROPERTY "on-volume-remove"

typedef struct OnRemove {
        bool discards;
} OnRemove;

/* Parses the property. Returns -EINVAL for no option, an unknown or repeated option, or a non-boolean value. */
int on_remove_parse(const char *text, OnRemove *ret);
/*
 * Returns whether the property asks for a discard. A NULL or invalid text gives false, as Proxmox VE ignores it, too.
 */
bool on_remove_discards(const char *text);
