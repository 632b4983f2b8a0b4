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
/* Finds repeated keys. With any other mistake, the plugin refuses the whole file. */
int multipath_text_check(const char *bytes, size_t len, IgnoredLines *ignored);
/*
 * Appends the file with that LUN in it, and with that alias unless it is NULL. Other settings of its section are kept.
 * 1: changed; 0: nothing to change; -errno.
 */
int multipath_text_allow(const char *bytes, size_t len, const char *wwid, const char *alias, StrBuf *ret);
/* Appends the file without the LUN's sections, in any spelling; comments stay. -ENOENT: it has none. */
int multipath_text_disallow(const char *bytes, size_t len, const char *wwid, StrBuf *ret);
