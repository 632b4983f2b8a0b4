/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The cluster's copy of all that libvirt keeps about a guest on its node: the definition, the snapshots and the
 * checkpoints. There is one for each UUID, and only its owner writes it (guest-record/record.h).
 */
#include "core/job/background-task.h"

typedef struct HaOwnership HaOwnership; /* modules/ha-state/ownership.h */

/* Publishes this node's guests, except those that HA is watching. */
extern const BackgroundTask publish_domains_background_task;
void publish_domains_end(Core *c);
/* Takes the guest's record, and publishes this node's definition in it. The caller knows that to be the right one. */
int job_domain_publish(Job *j, const char *name, struct storaged_error *err);
/*
 * Publishes an HA guest with the definition `xml`, from which its profile was made. Unless `time_s` is 0, it is the
 * time since which the cluster has had that definition.
 */
int job_domain_publish_for_ha(Job *j, const HaOwnership *owner, const char *name, const char *xml, uint64_t time_s,
                              struct storaged_error *err);
/* Changes only the name and the definition in an HA guest's record. */
int job_domain_publish_name(Job *j, const HaOwnership *owner, const char *name, const char *xml,
                            struct storaged_error *err);
/* Fails if the cluster could not keep the UEFI variables and TPM state of this definition. */
int job_domain_try_firmware(Job *j, const char *xml, struct storaged_error *err);
/* Tells whether the cluster's copy of a guest had no space for the guest's snapshots and checkpoints. */
bool job_domain_lacks_history(Job *j, const char *name, const char *uuid);
/* Adds the guest's UEFI variables and TPM state to its published record, and appends the paths of their files. */
int job_domain_publish_firmware(Job *j, const HaOwnership *owner, const char *uuid, StrList *ret_paths,
                                struct storaged_error *err);
/* The hook follow_definitions: gives up the records of the undefined guests, and has the others published. */
int job_domains_follow_list(Job *j, const StrList *undefined, bool has_guests, struct storaged_error *err);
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
