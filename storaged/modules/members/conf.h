/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checked changes of the cluster's corosync.conf. */
#include "core/job/job.h"
#include "wire/config/coroconf.h"

#define CONF_E_UNCHANGED 1

/* Edits the configuration under the file's lock, and may wait. Returns 0, CONF_E_UNCHANGED or a negative errno. */
typedef int (*conf_edit_fn)(Job *j, json_object *conf, void *data, struct storaged_error *err);

/*
 * Reads corosync.conf from the cluster directory, as a new reference. Returns -ENOENT if this node is not in a cluster.
 */
int job_conf_read(Job *j, json_object **ret, struct storaged_error *err);
/* Like job_conf_read(), but succeeds without a cluster, and then leaves *ret alone. */
int job_conf_read_if_any(Job *j, json_object **ret, struct storaged_error *err);
/*
 * Changes corosync.conf: locks and reads the file, calls `edit`, raises config_version, and verifies and writes the
 * result. Then waits until Corosync uses that version on every online node, even if nothing was changed. Returns -ETIME
 * if the file was written, but the nodes named in `err` don't use it.
 */
int job_conf_change(Job *j, conf_edit_fn edit, void *data, struct storaged_error *err);

/*
 * The next two functions set a node's votes and remove a node. Both are idempotent, and refuse if there is a quorum
 * device or if the online nodes would lose their quorum.
 */
int job_conf_set_votes(Job *j, const char *node, unsigned votes, struct storaged_error *err);
int job_conf_remove_node(Job *j, const char *node, struct storaged_error *err);
/*
 * Like job_conf_remove_node(), but instead of refusing, removes the quorum device, and if necessary takes the votes of
 * the other offline nodes.
 */
int job_conf_remove_lost_node(Job *j, const char *node, struct storaged_error *err);

/*
 * Recounts the votes in `conf` after a change of members or votes. Returns -EBUSY if there is a quorum device, or if
 * the online nodes would lose their quorum.
 */
int conf_recount(const Core *c, json_object *conf, struct storaged_error *err);
/* Returns -EHOSTDOWN if a node of `conf` is offline. The error message names that node. */
int conf_check_online(const Core *c, json_object *conf, struct storaged_error *err);
/* -EBUSY if there is a quorum device: members and votes can only change without one. */
int conf_check_no_device(json_object *conf, struct storaged_error *err);
/* Validates `conf` with storaged's checks and then with Corosync's. *ret is the file's text, which the caller frees. */
int job_conf_verify(Job *j, json_object *conf, char **ret, struct storaged_error *err);
/*
 * Turns off the options two_node and expected_votes. They override the sum of the votes, so after a change both sides
 * of a split cluster could be quorate.
 */
int conf_drop_overrides(json_object *conf);
