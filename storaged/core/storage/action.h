/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What plugins do besides operations on volumes: actions, and scans for storage that is not defined yet. They run in
 * workers, because they may take long or hang; actions declared as long are tasks.
 */
#include <storaged/types.h>

#include "core/core.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"

typedef struct ActionCall {
        const char *type, *action;        /* declared by the plugin of that type */
        const char *storage;              /* for actions on a storage; else NULL */
        const struct storaged_pair *args; /* must match the declaration */
        size_t n_args;
        const char *user;      /* whose task it is; NULL: root@pam */
        uint64_t timeout_usec; /* 0: as declared; a long action has none */
        bool is_direct;        /* a long one gets no task of its own and replies with its result: a step of a task */
        bool needs_activation; /* of its storage, first */
        void (*log)(void *userdata, int level, const char *text); /* of a direct call without a storage; or NULL */
} ActionCall;

/* Copies everything. Reply: the plugin's answer, or a UPID. `fn` is called once, maybe before this returns. */
void action_run(Core *c, const ActionCall *call, reply_fn fn, void *userdata);
/*
 * `kind`: a type whose plugin declares a scan. `secrets`: {parameter: text} that it gets as files, or NULL. Reply: an
 * array of objects, as that plugin declares its columns.
 */
void action_scan(Core *c, const char *kind, const struct storaged_pair *args, size_t n_args, json_object *secrets,
                 reply_fn fn, void *userdata);

/*
 * An action on this node, as a step of a job; its log goes to the job's task. Even a stopped task waits for its result.
 */
int job_act_here(Job *j, const ActionCall *action, json_object **ret, struct storaged_error *err);

/* An action on one node or more, as a step of a job; a pair without a value is left out. */
typedef struct JobAction {
        const char *type, *action;
        const char *node;         /* the only one; or NULL */
        const char *const *nodes; /* several, ends with NULL; or NULL: all members */
        const char *user;         /* on this node; the others are asked as root@pam */
        bool is_question;         /* changes nothing */
        struct storaged_pair args[10];
        const char *storage; /* for an action on a storage; else NULL */
} JobAction;
int job_act(Job *j, const JobAction *action, Answers *ret, struct storaged_error *err);
