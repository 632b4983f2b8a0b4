/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses and writes a drop-in configuration file for multipathd. The defaults and the settings of single LUNs are kept
 * in one flat list. The functions do no I/O, and are fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/error.h>

typedef struct Setting {
        char wwid[256]; /* "" for a default */
        char key[256], value[256];
        bool is_from_cluster; /* from multipath-storaged.cfg */
} Setting;

typedef struct Settings {
        Setting *items;
        size_t n;
} Settings;

void settings_deinit(Settings *s);
/* Finds a setting, or returns NULL. The result is borrowed. */
const Setting *settings_find(const Settings *s, const char *wwid, const char *key);
/* Adds or replaces a setting. Returns 0 or -ENOMEM. */
int settings_set(Settings *s, const char *wwid, const char *key, const char *value, bool is_from_cluster);
/*
 * Adds the settings of a drop-in file; `text` may be NULL. Settings that settings_render() has marked as coming from
 * the cluster's multipath-storaged.cfg are skipped, so that they disappear when they are deleted from that file.
 * Returns -EINVAL for a syntax error or an unsupported kind of section.
 */
int settings_read(Settings *s, const char *text, struct storaged_error *err);
/* The text of a drop-in. The caller frees it; NULL: out of memory. */
char *settings_render(const Settings *s);
