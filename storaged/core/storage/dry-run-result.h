/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The answer of a dry run: {"ok", "errors": {FIELD: text}, "errors_msg", "nodes": [{"node", "ok", "reason"?, …}]}. */
#include <stdbool.h>

#include <json-c/json.h>
#include <storaged/error.h>

/* Creates a result without errors or nodes. */
json_object *dry_run_result_new(void);
/* Records `err` in the result as the error of the field err->param, unless that field has an error already. */
void dry_run_result_refuse_field(void *verdict, const struct storaged_error *err);
bool dry_run_result_has_errors(json_object *verdict);
/* Returns the node's entry in the dry run's result, as a borrowed object. A missing entry is added with "ok" set. */
json_object *dry_run_result_get_node(json_object *verdict, const char *node);
/* Marks the node's row as failed, and keeps only the first reason. `fix` is a suggested remedy, or NULL. */
void dry_run_result_refuse_node(json_object *row, const char *reason, const char *fix);
/*
 * Computes the result's overall "ok". It is true if no field is wrong, at least one node has passed the test, and all
 * other nodes have passed or are "offline".
 */
void dry_run_result_finish(json_object *verdict);
