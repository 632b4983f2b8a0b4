/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds values in JSON text without building a tree. For answers with ten thousand rows, of which a table only needs a
 * few members. It follows the structure but does not validate the values. Pure; fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

typedef struct Span {
        const char *p; /* NULL: no value */
        size_t len;
} Span;

#define SPAN_NONE (Span){ 0 }

/* The value at the start of `text`, without leading whitespace; SPAN_NONE if it is incomplete. */
Span span_value(const char *text, size_t len);

/*
 * The next member of an object. *at is 0 at first, and is moved past the member. Returns 1 with the outputs, 0 at the
 * end, when *at is after the closing bracket, or -EINVAL. The key has no quotes, and its escapes are not decoded.
 * `object` may extend past its end.
 */
int span_next_member(Span object, size_t *at, Span *ret_key, Span *ret_value);
/*
 * The next element of an array. *ret extends to the end of `array`, so that nothing is read twice: the caller finds the
 * end of the element and calls span_move(). Returns as span_next_member().
 */
int span_next_element(Span array, size_t *at, Span *ret);
static inline void span_move(Span array, size_t *at, Span element, size_t len)
{
        *at = (size_t) (element.p - array.p) + len;
}
/* From the value of `key` to the end of `object`; or SPAN_NONE. */
Span span_member(Span object, const char *key);

static inline bool span_is(Span s, const char *text)
{
        return s.p && strlen(text) == s.len && memcmp(s.p, text, s.len) == 0;
}

bool span_is_string(Span s);
/* The content of a string value. False if it is not a string, or has escapes: then use json-c. */
bool span_plain_string(Span s, Span *ret);
/* False if it is not a number of digits only. */
bool span_uint(Span s, uint64_t *ret);
