/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operations on a cluster's members. Each is a job whose parameters are a JSON object of strings. */
#include <storaged/types.h>

#include "core/job/steps.h"
#include "core/nodes/everywhere.h"

#define JOIN_API_VERSION 1
/* The version that a joining node sends. A member of 0.6.0 that uses HA requires it. */
#define JOIN_API_VERSION_HA 2

typedef struct MemberCommand {
        const char *lock; /* the cluster lock to hold, or NULL */
        bool has_task;
        bool is_sync;      /* as in TaskSpec: the reply waits for the task's end */
        bool is_change;    /* the command is allowed only where storaged manages the cluster's services */
        bool is_exclusive; /* only one such command runs at a time on this node */
        /* checks the parameters before the task begins; or NULL */
        int (*check)(json_object *args, struct storaged_error *err);
        int (*run)(Job *j, json_object *args, json_object **ret, struct storaged_error *err);
} MemberCommand;

/* Runs the command as the whole work of a job. If the command has a task, the job becomes one, which `user` owns. */
int job_member_run(Job *j, const MemberCommand *command, json_object *args, const char *user, json_object **ret,
                   struct storaged_error *err);
/*
 * POST /nodes/{node}`path` on one node, or on all if `node` is NULL. `params` ends with a NULL key. Returns the first
 * error, with the name of its node.
 */
int job_member_ask(Job *j, const char *node, const char *path, const struct storaged_pair *params,
                   struct storaged_error *err);
/* A boolean parameter; false if it is missing or invalid. */
bool member_get_flag(json_object *args, const char *name);
/*
 * Logs what the cluster loses with the removal of a node or, if `node` is NULL, of its quorum device. With the
 * parameter `dry-run`, it puts the warnings into the answer instead, and returns true: the command must then change
 * nothing.
 */
bool job_member_warn_of_removal(Job *j, json_object *args, const char *node, json_object **ret);

extern const MemberCommand command_create, command_join, command_fingerprint, command_token, command_admit;
extern const MemberCommand command_remove, command_remove_task, command_update_certificates;
extern const MemberCommand command_remove_dry_run, command_qdevice_remove_dry_run;
extern const MemberCommand command_set_votes, command_reload, command_expected;
extern const MemberCommand command_nodes, command_totem, command_join_info, command_quorum;
extern const MemberCommand command_link_list, command_link_check, command_link_add, command_link_set,
        command_link_remove;
extern const Procedure link_procedure; /* the steps of adding, changing and removing a link */
extern const MemberCommand command_qdevice_status, command_qdevice_service, command_qdevice_remove;
extern const MemberCommand command_qdevice_request, command_qdevice_store, command_qdevice_setup;
