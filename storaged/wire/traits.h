/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and writes the traits of a storage type, which are the flags and strings by which its plugin describes it. Also
 * classifies volume paths. Does no I/O.
 */
#include <storaged/plugin.h>

#include "wire/json.h"

/* Writes the traits as an object. `t` may come from an older or newer plugin contract. */
void traits_write(const struct storaged_traits *t, StrBuf *b);
/*
 * Reads the traits, and ignores unknown ones. Texts are borrowed from `o`. On -EINVAL, *ret_key is the invalid member.
 */
int traits_from_json(json_object *o, struct storaged_traits *ret, const char **ret_key);
/*
 * Fills in a template with what `get` returns for each key. -ENOENT: a key has neither a value nor a default;
 * -EINVAL: a brace is not closed.
 */
int traits_expand(const char *template, const char *(*get)(const void *userdata, const char *key), const void *userdata,
                  char **ret);

/* Returns whether any program of this node can open the path. Other paths are file names for a protocol of QEMU. */
static inline bool path_is_local(const char *path)
{
        return path && path[0] == '/';
}

/* Returns whether the path is a device. Only the name is checked, because the device may not be active. */
static inline bool path_is_device(const char *path)
{
        return path && str_skip(path, "/dev/") && !str_skip(path, "/dev/shm/");
}
