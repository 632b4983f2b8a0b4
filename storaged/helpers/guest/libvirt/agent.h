/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Talks to QEMU's guest agent, through libvirt. */
#pragma once

#include "helpers/guest/libvirt/domain.h"

bool agent_may_be_connected(virDomain *domain);

/*
 * Asks the agent to freeze the file systems. If the outcome is certain, *ret is {"frozen"?, "off"?, "reason"?}. "off"
 * is the guest's switch, and the reason says why else a guest with an agent's channel is not frozen. After an error the
 * guest may be frozen, now or later, so the caller must repeat agent_thaw() until that succeeds.
 */
int agent_freeze(virDomain *domain, json_object **ret, struct storaged_error *err);

/* What the caller knows about the freeze that it undoes. That decides which failures of a thaw count. */
enum agent_freezing {
        FREEZE_UNKNOWN,   /* it fails only if a connected agent does not answer */
        FREEZE_HAD_AGENT, /* an agent was connected before the freeze, so it also fails if that agent has gone */
        FREEZE_CERTAIN,   /* the agent has just confirmed the freeze, so every failure counts */
};

/* Reads that value from the arguments "frozen" and "had-agent" of an operation. */
enum agent_freezing agent_read_freezing(json_object *args);
/* Thaws the file systems. */
int agent_thaw(virDomain *domain, enum agent_freezing known, struct storaged_error *err);

/*
 * Runs "agent-NAME":
 *
 *   freeze     is agent_freeze();
 *   switch     stores args["freeze"] in the guest's definition, which says whether the guest is ever frozen;
 *   mounts     returns {DISK: its mount points}, which is empty if no agent tells;
 *   set-clock  sets the guest's clock if a pause of args["seconds"] has left it behind. Fails while the guest is
 * frozen.
 */
int agent_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                        struct storaged_error *err);
