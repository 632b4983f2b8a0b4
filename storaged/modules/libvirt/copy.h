/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * While libvirt migrates a guest, each of the two nodes has a copy of it: a QEMU process with the guest's memory. If
 * virsh abandons the migration, libvirt leaves both copies as they are. With these functions, one node asks about the
 * other node's copy, and has it ended or resumed. arrival.h decides which copy stays.
 */
#include "core/job/job.h"
#include "core/volume/ticket.h"
#include "wire/domain-xml.h"

enum copy_action {
        COPY_END,    /* the target's copy has run, so the source's memory is outdated */
        COPY_RESUME, /* the target's copy has ended without ever running */
};

/* The names of the states and actions in the API. Both lists end with NULL. */
extern const char *const copy_states[];
extern const char *const copy_actions[];

/* Returns the state of this node's copy. It is read from libvirt's files, so libvirt's hook may wait for the answer. */
enum domain_copy copy_get_state(const Core *c, const char *uuid);
/* Returns the enum domain_copy of another node's copy, or an error. */
int job_copy_ask_state(Job *j, const char *node, const char *uuid, struct storaged_error *err);

/* On the target of the migration ticket `t`: has the source end its copy. */
int job_copy_end_on_source(Job *j, const Ticket *t, const char *uuid, struct storaged_error *err);
/*
 * On the target of the migration ticket `t`: has the source resume its copy, if libvirt leaves that copy paused. The
 * request is repeated in the background for a while, because the ticket has to be aborted first.
 */
void copy_resume_on_source(Core *c, const Ticket *t, const char *uuid);

/*
 * On the source: does what the target has asked for. `volid` is the volume of the migration ticket. -EAGAIN: the
 * migration has not ended yet.
 */
int job_copy_act(Job *j, enum copy_action action, const char *uuid, const char *volid, struct storaged_error *err);
