/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The storaged-login processes, which hash passwords and ask PAM and LDAP, and the queue for them. */
#include "core/job/job.h"

typedef struct Verifiers Verifiers;

typedef struct VerifierCall {
        const char *op; /* one of the operations in access/verifier/ops.h */
        json_object *args;
        const char *realm;
        const char *address, *user; /* the client's address and user, which set the call's priority; may be NULL */
        bool is_hash;               /* the operation needs nothing but the CPU */
        unsigned timeout_s;         /* 0 means the timeout of a login */
} VerifierCall;

/* `program` is the path of storaged-login. Starts no process yet. */
int verifiers_new(Verifiers **ret, sd_event *event, const char *program);
/* Stops the processes. Call it after all jobs have ended. */
Verifiers *verifiers_free(Verifiers *v);
/*
 * Queues a call to storaged-login and waits for its result. Returns -EAGAIN if too many calls are waiting. `ret` may be
 * NULL.
 */
int job_verify(Job *j, Verifiers *v, const VerifierCall *call, json_object **ret, struct storaged_error *err);
