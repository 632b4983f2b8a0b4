/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The cluster's copy of all that libvirt keeps about a guest on its node: the definition, the snapshots and the
 * checkpoints. There is one for each UUID, written by the node that has defined the guest first, or run it last.
 */
#include "core/job/background-task.h"

typedef struct HaOwnership HaOwnership; /* modules/ha-state/ownership.h */

/* Publishes this node's guests, except those that HA is watching. */
extern const BackgroundTask publish_domains_background_task;
void publish_domains_end(Core *c);
/* Publishes one guest. `owner` is NULL unless HA manages it. */
int job_domain_publish(Job *j, const HaOwnership *owner, const char *name, struct storaged_error *err);
/* Fails if the cluster could not keep the UEFI variables and TPM state of this definition. */
int job_domain_try_firmware(Job *j, const char *xml, struct storaged_error *err);
/* Tells whether the cluster's copy of a guest had no space for the guest's snapshots and checkpoints. */
bool job_domain_lacks_history(Job *j, const char *name, const char *uuid);
/* Adds the guest's UEFI variables and TPM state to its published record, and appends the paths of their files. */
int job_domain_publish_firmware(Job *j, const HaOwnership *owner, const char *uuid, StrList *ret_paths,
                                struct storaged_error *err);
/* Removes the published record of a guest that this node no longer has. */
int job_domain_withdraw(Job *j, const char *uuid, struct storaged_error *err);
/*
 * Restores the published firmware state of a guest that comes from another node, and the snapshots and checkpoints that
 * were published with this definition. Set `is_new` if the guest was just defined. It then lacks them even if this node
 * was the last to publish them.
 */
int job_domain_restore_history(Job *j, const char *name, const char *xml, bool is_new, struct storaged_error *err);
/*
 * Gives a guest that was defined here by hand the firmware state and snapshots that it lacks. They come from the record
 * that the guest's dead node has published.
 */
int job_domain_inherit(Job *j, const char *name, struct storaged_error *err);
