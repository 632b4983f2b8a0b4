/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Has the nodes of a test run the actions of plugins/lvm/lun-test. */
#include "modules/lun-test/journal.h"

#define NO_NODE SIZE_MAX

/* An action with its parameters, except those that name the test and the LUN. Zero and NULL are left out. */
typedef struct Order {
        const char *action; /* without the prefix "lun-test-" */
        uint32_t block, count, n_streams;
        uint32_t blocks_per_node; /* each node's `block` is this much higher than that of the node before it */
        int64_t mark;
        const char *staying;
        bool has_fences;
} Order;

/*
 * Runs the order on the node with that index. `ret` may be NULL. An error names the node. The order fails if the node
 * has other paths than order_expect_paths() has noted.
 */
int job_order(Job *j, const LunTest *t, size_t node, const Order *order, Observation *ret, struct storaged_error *err);
/* Runs it on all nodes at once, apart from the node `except`, which may be NO_NODE. `ret` may be NULL. */
int job_order_all(Job *j, const LunTest *t, size_t except, const Order *order, Observations *ret,
                  struct storaged_error *err);
/* Notes the paths that all nodes have reported in `answers`. */
void order_expect_paths(LunTest *t, const Observations *answers);
/* Gives an empty list one empty entry for each node of the test. */
void order_prepare_answers(const LunTest *t, Observations *ret);

/*
 * Returns what the plugin opens to reach a LUN: its multipath map, or else its paths. `view` is the LUN as one node
 * sees it. The caller frees the result, which is NULL if the node has no device for the LUN.
 */
char *order_name_device(json_object *view);
/* Sets TestNode.device of all nodes from the LUN's row of job_luns(), which may be NULL. */
void order_take_devices(LunTest *t, json_object *lun);
/* Reads the LUN on all nodes, and calls order_take_devices(). */
int job_order_find_devices(Job *j, LunTest *t, struct storaged_error *err);
/* Reads the facts of any LUN on one node, without a test. *ret is the plugin's answer. */
int job_order_facts(Job *j, const char *node, json_object *view, json_object **ret, struct storaged_error *err);
