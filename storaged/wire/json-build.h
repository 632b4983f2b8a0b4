/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Builds the arguments of a call in one expression. */
#include "wire/json.h"

/* A new object from keys and texts; a NULL text is left out. NULL: out of memory. */
#define TEXTS(...) json_texts((const char *const[]) { __VA_ARGS__, NULL })
json_object *json_texts(const char *const *pairs);
/* Adds a member. Takes both references; NULL if one of them is. */
json_object *json_with(json_object *o, const char *key, json_object *value);
