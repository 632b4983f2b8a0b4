/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * corosync.conf as a JSON object: a section is an object, a value is a string, and whatever is repeated is an array.
 * `node` and `interface` are always arrays.
 */
#include <storaged/error.h>

#include "wire/json.h"

#define COROCONF_LINKS 8u

int coroconf_parse(const char *text, json_object **ret, struct storaged_error *err);
/*
 * Returns whether the configuration has a single node with only this machine's local addresses. Debian's package
 * installs such a file, so it does not mean that a cluster was set up. Only the lines with addresses count, so a
 * mistake elsewhere does not change the answer.
 */
bool coroconf_is_alone(const char *text);
/* Returns the first config_version in the text, or 0. The text may have mistakes, and need not end with NUL. */
uint64_t coroconf_scan_version(const char *text, size_t len);
/* Formats the file as Proxmox VE does: sorted, without comments. Returns a new string, or NULL if memory is short. */
char *coroconf_format(json_object *conf);
/* Returns -EINVAL if the nodes, links and votes do not fit together. */
int coroconf_verify(json_object *conf, struct storaged_error *err);

/* The getters below return borrowed values, or NULL if the value does not exist. */
json_object *coroconf_get_node(json_object *conf, size_t index);
size_t coroconf_count_nodes(json_object *conf);
/* Finds a node by its name, or by its address on any link. */
json_object *coroconf_find_node(json_object *conf, const char *name);
json_object *coroconf_find_interface(json_object *conf, unsigned link);
json_object *coroconf_get_device(json_object *conf);
const char *coroconf_get_name(json_object *node);
const char *coroconf_get_address(json_object *node, unsigned link);
uint64_t coroconf_get_votes(json_object *node);
uint64_t coroconf_get_version(json_object *conf);
uint64_t coroconf_get_number(json_object *section, const char *key, uint64_t dflt);
bool coroconf_has_link(json_object *conf, unsigned link);

int coroconf_set_number(json_object *section, const char *key, uint64_t value);
/* Sets the node's address on a link, or removes it if `address` is NULL. */
int coroconf_set_address(json_object *node, unsigned link, const char *address);
/* Appends an empty `node` or `interface` to its section and returns it, borrowed. NULL: out of memory. */
json_object *coroconf_append(json_object *section, const char *key);
void coroconf_remove(json_object *section, const char *key, const json_object *item);

typedef struct CoroLink {
        char address[256];
        unsigned priority;
} CoroLink;

/* Parses the value of an option such as --link0: [address=]ADDRESS[,priority=N]. */
int coroconf_parse_link(const char *param, const char *text, CoroLink *ret, struct storaged_error *err);
/* Returns whether the text is a host name or a numeric address. */
bool coroconf_is_address(const char *text);
/* Returns whether the text is a valid name for a node or a cluster. */
bool coroconf_is_name(const char *text);
