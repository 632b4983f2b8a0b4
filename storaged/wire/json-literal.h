/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Builds JSON as one expression:
 *
 *      return JSON_OBJECT(J_STRING("volid", volid), J_UINT("size", size), J_IF(is_shared, J_BOOL01("shared", true)));
 *
 * The members keep their order. A member whose value is NULL is left out. Every function returns a new reference, and
 * aborts if memory is short (base/alloc.h).
 */
#include "wire/json.h"

/* A key with its value. The member owns the value until an object takes it. */
typedef struct JsonMember {
        const char *key;
        json_object *value;
} JsonMember;

/* Takes the reference to `value`. */
#define J_VALUE(key, value) ((JsonMember) { (key), (value) })
#define J_STRING(key, text) J_VALUE(key, json_string(text))
/* Like J_STRING(), but an empty string is left out, too. */
#define J_TEXT(key, text) J_VALUE(key, json_nonempty_string(text))
#define J_INT(key, number) J_VALUE(key, json_checked(json_object_new_int64(number)))
#define J_UINT(key, number) J_VALUE(key, json_checked(json_object_new_uint64(number)))
/* A boolean as Proxmox VE writes it: 1 or 0. */
#define J_BOOL01(key, flag) J_INT(key, (bool) (flag))
/* A boolean as JSON writes it: true or false. */
#define J_BOOLEAN(key, flag) J_VALUE(key, json_checked(json_object_new_boolean((bool) (flag))))
/* Adds the member `key` of the object `from` under the same name. The value is shared by reference, not copied. */
#define J_COPY(key, from) J_VALUE(key, json_object_get(json_get(from, key)))
/* Evaluates and adds `member` only if the condition holds. */
#define J_IF(condition, member) ((condition) ? (member) : J_VALUE("", NULL))

/* Adds members to an existing object, or replaces them, and yields that object. */
#define JSON_WITH(object, ...) json_set_members(object, (const JsonMember[]) { __VA_ARGS__, { 0 } })
/* The same as a statement. */
#define JSON_SET(object, ...) ((void) JSON_WITH(object, __VA_ARGS__))
#define JSON_OBJECT(...) JSON_WITH(json_empty_object(), __VA_ARGS__)

/* Returns `value`, the result of a constructor of json-c, and aborts if that has failed. */
json_object *json_checked(json_object *value);
json_object *json_empty_object(void);
json_object *json_array(void);
/* Replaces invalid UTF-8 as json_new_text() does. A NULL text gives NULL. */
json_object *json_string(const char *text);
json_object *json_nonempty_string(const char *text);
/* Appends `value`, which must not be NULL, and takes the reference to it. */
void json_array_append(json_object *array, json_object *value);
/* Sets one member like JSON_SET(), but a NULL value becomes null. Takes the reference to `value`. */
void json_set_or_null(json_object *object, const char *key, json_object *value);
/*
 * Adds `members` to the object. The list ends with an entry without a key. Returns `object`, without taking a new
 * reference to it.
 */
json_object *json_set_members(json_object *object, const JsonMember *members);
