/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The options of this node's daemon that `pvesm daemon set` stores. They are lines of the form "key: value" in
 * /etc/storaged/daemon.cfg, and mean the same as the options on storaged's command line. They apply from the next
 * start.
 */
#include <storaged/types.h>

#include "api/params.h"
#include "base/paths.h"
#include "base/str.h"

/* The options, and `delete`. */
extern const ParamSpec daemon_option_params[];
#define DAEMON_OPTIONS_MAX 16

/* Reads the valid options into a new object, and reports the other lines. A missing file has no options. */
int daemon_options_read(const Paths *p, json_object **ret, struct storaged_error *err);
/* Sets these options, and removes those whose value is NULL. Other lines stay. */
int daemon_options_change(const Paths *p, const struct storaged_pair *pairs, size_t n_pairs,
                          struct storaged_error *err);
/* Appends the valid options as words of a command line, such as "--max-workers=64". */
int daemon_options_list_words(const char *root, StrList *ret, struct storaged_error *err);
