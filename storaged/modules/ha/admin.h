/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The changes that administrators make: edits of the files below ha/, the mode, and commands. */
#include "modules/ha-state/rules/edit.h"
#include "modules/ha/manager/view.h"

/* Edits a file. `warnings` gets the guests that can then not fail over. It may be NULL if only a state is set. */
int job_ha_configure(Job *j, const HaEdit *edit, StrList *warnings, struct storaged_error *err);
/* Makes the checks of job_ha_configure(), and changes nothing. */
int job_ha_try_edit(Job *j, const HaEdit *edit, StrList *warnings, struct storaged_error *err);
/* Requests a migration or relocation. *ret gets {"sid", "requested-node", "comigrated-resources"?}. */
int job_ha_move(Job *j, const char *id, const char *node, bool is_live, json_object **ret, struct storaged_error *err);
/* The dry run of job_ha_move() for each node. *ret gets [{"node", "reason"?: why it would be refused}]. */
int job_ha_list_targets(Job *j, const char *id, bool is_live, json_object **ret, struct storaged_error *err);
int job_ha_stop(Job *j, const char *id, unsigned timeout_s, struct storaged_error *err);
int job_ha_set_maintenance(Job *j, const char *node, bool is_on, struct storaged_error *err);
int job_ha_confirm_off(Job *j, const char *node, struct storaged_error *err);
int job_ha_set_mode(Job *j, enum ha_mode mode, struct storaged_error *err);

/* Returns the index of a node, or -EINVAL with an error about the parameter `param`. */
int ha_locate_node(const HaPolicy *p, const char *param, const char *name, struct storaged_error *err);
/* Sets the `domain` of a resource whose guest was renamed. Users can't change that option. */
int job_ha_set_domain(Job *j, const char *id, const char *name, struct storaged_error *err);
