/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gives each guest one row and one status, although several nodes may have a copy of it. These functions do no I/O. */
#include "wire/json.h"

typedef struct GuestFacts {
        /*
         * The guests as the nodes have listed them (NodeGuest in docs/reference/api.md). Those of a node that can't be
         * asked are from its records, and have "unasked".
         */
        json_object *copies;
        /* Those under way, each {"source", "target"} with the "volume" of a ticket or the "uuid" of a journal. */
        json_object *migrations;
        json_object *homes;      /* {UUID: the node that has the guest according to the cluster's record} */
        json_object *restarting; /* {name: true} of the guests that HA has yet to restart after the loss of a node */
} GuestFacts;

/* Returns a new {key: the copies of one guest}. The key is the guest's UUID if it has one. */
json_object *guest_states_group(json_object *copies);
size_t guest_states_count_running(json_object *group);
/* Whether only GuestFacts.homes can tell which of the copies of a guest counts. */
bool guest_states_need_home(json_object *group);
/*
 * Returns a new array of ClusterGuest (docs/reference/api.md), made of the copies that count. A guest that runs on two
 * nodes without a migration keeps both rows, because that must not go unnoticed.
 */
json_object *guest_states_judge(const GuestFacts *facts);
