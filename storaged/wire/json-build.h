/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Builds the arguments of a call in one expression. */
#include "wire/json.h"

/* Builds an object from keys and texts, and leaves out NULL texts. Returns NULL if memory is short. */
#define TEXTS(...) json_texts((const char *const[]) { __VA_ARGS__, NULL })
json_object *json_texts(const char *const *pairs);
/* Adds a member, and returns the object. Takes both references, and returns NULL if either is NULL. */
json_object *json_with(json_object *o, const char *key, json_object *value);
