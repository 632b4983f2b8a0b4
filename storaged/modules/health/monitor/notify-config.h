/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses notifications.cfg, which says where alarms are sent, and has the settings of monitoring. These functions do no
 * I/O, and are fuzz-tested.
 */
#include <json-c/json.h>
#include <storaged/error.h>
#include <storaged/types.h>

#include "base/ignored.h"
#include "base/str.h"

#define NOTIFY_TARGETS_MAX 16u
#define NOTIFY_SETTINGS_TYPE "settings"
#define NOTIFY_SETTINGS_NAME "monitor"

typedef struct NotifyConfig {
        /* [{"name", "type", each property as text, "error"?: why it can't be used}]. Never changed after parsing. */
        json_object *targets;
        unsigned n_usable;
        IgnoredLines ignored;

        bool is_always;
        uint64_t interval_s, delay_s, repeat_s, full_percent;
        StrList metrics_from;
} NotifyConfig;

/*
 * Parses the text of notifications.cfg. Any text is accepted: an invalid target is not used, and an invalid setting
 * keeps its default.
 */
int notify_config_parse(const char *text, size_t len, NotifyConfig *ret);
void notify_config_deinit(NotifyConfig *c);
/* Adds a script target that the file does not have. A target of that name in the file takes its place. */
void notify_config_add_builtin(NotifyConfig *c, const char *name, const char *script);
/* Returns the target with this name, borrowed, or NULL. */
json_object *notify_config_find(const NotifyConfig *c, const char *name);
bool notify_target_is_usable(json_object *target);
/*
 * Converts a target for the API, with numeric properties as numbers, and without secrets. Returns a new reference, or
 * NULL if out of memory.
 */
json_object *notify_target_to_json(json_object *target);
/* Whether this numeric address may read the metrics without a login. */
bool notify_config_allows(const NotifyConfig *c, const char *address);

/* --- validating names and properties, for notify-edit.c */

bool notify_name_is_valid(const char *name);
/* Checks a property's value. If `value` is NULL, checks only that the type has this property. */
int notify_check_property(const char *type, const char *key, const char *value, struct storaged_error *err);
/* Whether all properties that are needed are there. */
int notify_check_target(json_object *target, struct storaged_error *err);
