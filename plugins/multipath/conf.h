/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Parses a multipath.conf: sections in braces that contain keywords with values. */
#include <stddef.h>

#include <storaged/error.h>

/*
 * Called for each keyword; `section` is "defaults", "devices/device", …. All strings are borrowed. Non-zero stops the
 * parser.
 */
typedef int (*conf_fn)(void *userdata, const char *section, const char *key, const char *value);

/*
 * -EINVAL: unmatched braces, a keyword outside of a section, or an unterminated string; `err` contains the line number.
 */
int conf_read(const char *text, size_t len, conf_fn fn, void *userdata, struct storaged_error *err);
/* The same, and calls `on_end` at the end of each section. */
int conf_read_sections(const char *text, size_t len, conf_fn fn, void (*on_end)(void *userdata), void *userdata,
                       struct storaged_error *err);
