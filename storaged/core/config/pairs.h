/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A list of properties of a storage, or of parameters of an action. */
#include <storaged/types.h>

#include "base/vec.h"

/*
 * A list of key-value pairs. The functions below copy and free the strings; for borrowed strings, use VEC_PUSH() and
 * VEC_DEINIT() instead.
 */
typedef VEC(struct storaged_pair) Pairs;

/* Appends copies of the key and of the value, which may be NULL. Returns 0 or -ENOMEM. */
int pairs_add(Pairs *p, const char *key, const char *value);
const char *pairs_get(const Pairs *p, const char *key);
/* Frees the list. The values may be secrets, so they are overwritten first. */
void pairs_deinit(Pairs *p);
