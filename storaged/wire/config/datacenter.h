/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* datacenter.cfg, the options of a Proxmox VE cluster, and cluster.cfg: lines of "key: value". Pure; fuzzed. */
#include <storaged/types.h>

#include "base/ignored.h"
#include "base/str.h"
#include "wire/json.h"

typedef struct OptionsFormat {
        bool allows_indent;
        /* Returns why the line with this key and value has no effect, or NULL if the line is valid. */
        const char *(*check)(const char *key, const char *value);
} OptionsFormat;

extern const OptionsFormat datacenter_format;

/* Parses the options, including invalid ones, into the form of GET /cluster/options. `ignored` may be NULL. */
int datacenter_parse(const char *text, size_t len, const OptionsFormat *format, json_object **ret,
                     IgnoredLines *ignored);

/* Returns why storaged refuses to write this option into datacenter.cfg, or NULL if the option is valid. */
const char *datacenter_check_option(const char *key, const char *value);
/* Appends the text with the lines of these keys replaced; a value of NULL removes them. 0 or -ENOMEM. */
int datacenter_edit(const char *text, size_t len, const struct storaged_pair *pairs, size_t n_pairs, StrBuf *ret);
