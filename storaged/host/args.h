/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Takes the arguments of a call from JSON and checks them before a plugin sees them. All functions return 0, -EINVAL
 * with the argument named in `err`, or -ENOMEM. Strings are borrowed from `args`.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/error.h>
#include <storaged/types.h>

#include "wire/json.h"

/* A required string. */
int args_string(json_object *args, const char *key, const char **ret, struct storaged_error *err);
int args_volume(json_object *args, uint32_t naming, struct storaged_volname *ret, struct storaged_error *err);
bool args_is_snapshot(const char *name);
/* NULL if absent and not required. */
int args_snapshot(json_object *args, bool is_required, const char **ret, struct storaged_error *err);
int args_vmid(json_object *args, uint32_t *ret, struct storaged_error *err);
/* The size of a volume: a multiple of `unit` that fits off_t; 0 only if `may_be_zero`. */
int args_size(json_object *args, bool may_be_zero, unsigned unit, uint64_t *ret, struct storaged_error *err);
/* The name of a file or logical volume: a single component of a path; NULL if absent. */
int args_name(json_object *args, const char *key, const char **ret, struct storaged_error *err);
int args_stream_format(json_object *args, const char **ret, struct storaged_error *err);
int args_absolute_path(json_object *args, const char *key, const char **ret, struct storaged_error *err);

/* A configuration as plugins get it. The strings are borrowed from the JSON, which must live longer. */
typedef struct ArgsConfig {
        struct storaged_config config;
        struct storaged_pair *pairs;
} ArgsConfig;

void args_config_deinit(ArgsConfig *c);
/*
 * Reads "storage", "config" and, if present, "secrets". A secret is a pair: the name of its property and the path of
 * the file with its value. All values are text, as in storage.cfg.
 */
int args_config(json_object *args, ArgsConfig *ret, struct storaged_error *err);
/* Reads the members of `args` themselves: the parameters of a scan or an action. */
int args_params(json_object *args, ArgsConfig *ret, struct storaged_error *err);
