/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This node's addresses on the cluster's links. */
#include "core/job/job.h"
#include "wire/config/coroconf.h"

/* The parameters link0 to link7. An address "" means that the link was not given. */
typedef struct LinkSet {
        CoroLink items[COROCONF_LINKS];
        unsigned n;
} LinkSet;

extern const char *const link_params[COROCONF_LINKS];

/* Parses the parameters link0 to link7, without resolving names. */
int link_set_parse(json_object *args, LinkSet *ret, struct storaged_error *err);
/*
 * Makes the address numeric, and checks that this node has it. "" becomes the address of the node's name or, if that is
 * a loopback address as on Debian, the node's only IPv4 address.
 */
int job_address_resolve(Job *j, CoroLink *link, struct storaged_error *err);
/* Parses and resolves all links. If none was given, ret->n is 0 and the first item has the default address. */
int job_link_set_resolve(Job *j, json_object *args, LinkSet *ret, struct storaged_error *err);
/* Appends a node with these links. 0 or -ENOMEM. */
int link_set_add_node(const LinkSet *links, json_object *conf, const char *name, uint64_t id, uint64_t votes);
/* Creates the link's interface section if it is missing. 0 or -ENOMEM. */
int link_set_priority(json_object *conf, unsigned link, uint64_t priority);
