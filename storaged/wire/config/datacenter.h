/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* datacenter.cfg, the options of a Proxmox VE cluster, and cluster.cfg: lines of "key: value". Pure; fuzzed. */
#include <storaged/types.h>

#include "base/ignored.h"
#include "base/str.h"
#include "wire/json.h"

typedef struct OptionsFormat {
        bool allows_indent;
        /* NULL, or why that line has no effect. */
        const char *(*check)(const char *key, const char *value);
} OptionsFormat;

extern const OptionsFormat datacenter_format;

/* The options as GET /cluster/options shows them, also those that fail the check. `ignored` may be NULL. */
int datacenter_parse(const char *text, size_t len, const OptionsFormat *format, json_object **ret,
                     IgnoredLines *ignored);

/* NULL, or why storaged does not write that line into datacenter.cfg. */
const char *datacenter_judge(const char *key, const char *value);
/* Appends the text with the lines of these keys replaced; a value of NULL removes them. 0 or -ENOMEM. */
int datacenter_edit(const char *text, size_t len, const struct storaged_pair *pairs, size_t n_pairs, StrBuf *ret);
