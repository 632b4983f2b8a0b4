/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * HTTP as text: request targets, percent-encoding, forms, media types, and what json-c can't tell about a JSON body.
 * Pure; does not trust its input; fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/cleanup.h>

/* A part of another text, not terminated by a NUL. */
typedef struct Slice {
        const char *data;
        size_t len;
} Slice;

/* Splits a request target into path and query, both still encoded; either may be empty. Cuts off a fragment. */
void http_split_target(const char *target, Slice *ret_path, Slice *ret_query);

/*
 * Undoes percent-encoding; *ret is the caller's to free. -EINVAL: a `%` without two hex digits, a NUL byte (encoded or
 * not), or text that is not UTF-8; -ENOMEM.
 */
int http_decode(const char *s, size_t len, bool plus_is_space, char **ret);

/*
 * Takes the next name=value from a form or query and moves `rest` past it. 1: both are set and the caller's to free; 0:
 * the end; -EINVAL: *ret_name is set if only the value is bad, and NULL if the name is; -ENOMEM.
 */
int http_form_next(Slice *rest, char **ret_name, char **ret_value);

/* True if the Content-Type `header` (may be NULL) is this media type, with or without parameters. */
bool http_is_media_type(const char *header, const char *type);

/*
 * The value of `; NAME=VALUE` in a header such as Content-Type, without its quotes; *ret is the caller's to free.
 * -ENOENT, -ENOMEM.
 */
int http_get_parameter(const char *header, const char *name, char **ret);

/*
 * True if the outermost object of this well-formed JSON text has two members with the same name, of which json-c would
 * silently keep the last. ret_name is that name as written.
 */
bool http_json_find_duplicate(const char *text, size_t len, Slice *ret_name);

/*
 * Turns the name of an uploaded file into the one that Proxmox VE gives it: the last part of the path, with _ in place
 * of all characters but [A-Za-z0-9_.-]. *ret is the caller's to free. -EINVAL: nothing usable is left; -ENAMETOOLONG;
 * -ENOMEM.
 */
int http_normalize_filename(const char *name, char **ret);

/* True if the Accept-Encoding `header` (may be NULL) names this coding with a weight above 0. */
bool http_accepts_encoding(const char *header, const char *coding);

/* Replaces each run of slashes in the path of a request target by one slash. */
void http_merge_slashes(char *target);

/* The response that sends the request in `head` to the same URL with https. -EINVAL: no usable target or Host. */
int http_redirect_to_https(const char *head, char **ret);
