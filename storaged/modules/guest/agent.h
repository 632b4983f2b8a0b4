/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Calls to storaged-guest and storaged-libvirt, the processes that talk to guests. */
#include "core/job/job.h"
#include "host/worker.h"
#include "wire/guest.h"

enum guest_agent { AGENT_QEMU, AGENT_LIBVIRT, AGENT_MAX };

/*
 * Keeps one connection to a QEMU monitor open across several commands, so that no other client gets in between. Hold it
 * only briefly, because a monitor serves one client at a time. A zeroed struct has no connection.
 */
typedef struct QmpHold {
        Worker *worker;
} QmpHold;
/* Closes the connection. */
void qmp_hold_deinit(QmpHold *h);

/*
 * Runs a QMP command in a guest. `hold`, `args` (borrowed) and `ret` may be NULL. A stopped task still
 * waits for the answer. -ESRCH: that QEMU process has ended; -EREMOTEIO: QEMU refused the command, and `err` ends with
 * its reason. After any other error the command may or may not have run.
 */
int job_qmp(Job *j, QmpHold *hold, const Guest *guest, const char *command, json_object *args, json_object **ret,
            struct storaged_error *err);

/* Runs an operation in one of the two helper programs. `guest`, `args` and `ret` may be NULL. */
int job_agent(Job *j, enum guest_agent agent, const char *op, const Guest *guest, json_object *args, json_object **ret,
              struct storaged_error *err);
/* Like job_agent(), in a process that `hold` keeps for the next call. */
int job_agent_held(Job *j, QmpHold *hold, enum guest_agent agent, const char *op, const Guest *guest, json_object *args,
                   json_object **ret, struct storaged_error *err);
/*
 * Runs an operation in storaged-libvirt or storaged-guest, depending on what manages the guest. Takes ownership of
 * `args`. `hold` and `ret` may be NULL.
 */
int job_guest_agent(Job *j, const Guest *guest, QmpHold *hold, const char *op, json_object *args, json_object **ret,
                    struct storaged_error *err);
/* Runs an operation of storaged-guest that may hang with a storage. Returns -ETIMEDOUT after the timeout. */
int job_agent_within(Job *j, uint64_t timeout_usec, const char *op, json_object *args, json_object **ret,
                     struct storaged_error *err);
/* Runs an operation of storaged-libvirt, which may hang with libvirtd, within a timeout. */
int job_libvirt_within(Job *j, uint64_t timeout_usec, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err);

/* Ends the helper processes. Call this after the jobs have ended. */
void guest_agents_end(Core *c);
