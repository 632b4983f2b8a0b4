/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The text of multipath.cfg: decoded for the plugin, and edited for one LUN at a time, which leaves all other lines as
 * they are. Pure.
 */
#include <stddef.h>

#include "base/ignored.h"
#include "base/str.h"
#include <storaged/error.h>

/*
 * Decodes the file to UTF-8, line for line, so that the plugin's errors have the file's line numbers. Fails with
 * -EINVAL if a line can't be decoded; in comments any byte is accepted.
 */
int multipath_text_read(const char *name, const char *bytes, size_t len, char **ret, struct storaged_error *err);
/*
 * Like multipath_text_read(), and spells WWIDs as multipath does. A LUN's second section in another spelling gets the
 * header `again: WWID`.
 */
int multipath_text_read_cfg(const char *name, const char *bytes, size_t len, char **ret, struct storaged_error *err);
/*
 * Adds the lines that repeat a key to `ignored`. No other mistake is looked for, because any other mistake makes the
 * multipath plugin refuse the whole file.
 */
int multipath_text_check(const char *bytes, size_t len, IgnoredLines *ignored);
/*
 * Adds the LUN `wwid` to the file's text in `bytes`, and appends the result to `ret`. The LUN gets `alias` unless that
 * is NULL, and keeps its other settings. Returns 1 if the text has changed, 0 if not, or a negative errno.
 */
int multipath_text_allow(const char *bytes, size_t len, const char *wwid, const char *alias, StrBuf *ret);
/*
 * Removes the LUN's sections, under any spelling of `wwid`, from the file's text in `bytes`, and appends the result to
 * `ret`. Comments are kept. Returns -ENOENT if the LUN has no section.
 */
int multipath_text_disallow(const char *bytes, size_t len, const char *wwid, StrBuf *ret);
