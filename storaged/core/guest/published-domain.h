/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The cluster's copy of all that libvirt keeps about a guest on its node: the definition, the snapshots and the
 * checkpoints. There is one for each UUID, written by the node on which the guest has changed last.
 */
#include "core/job/duty.h"

/* Publishes this node's guests, except those of HA. */
extern const Duty publish_domains_duty;
void publish_domains_end(Core *c);
/* For the owner of an HA guest. */
int job_domain_publish(Job *j, const char *name, struct storaged_error *err);
/* After that, before a start. -EAGAIN: there was no room to take its UEFI variables and TPM state over. */
int job_domain_check_firmware(Job *j, const char *uuid, struct storaged_error *err);
/* Also after it: adds the UEFI variables and the TPM state that it has on this node, and appends their paths. */
int job_domain_publish_firmware(Job *j, const char *uuid, StrList *ret_paths, struct storaged_error *err);
/* This node no longer has the guest. */
int job_domain_withdraw(Job *j, const char *uuid, struct storaged_error *err);
/* Gives a stopped guest its firmware's state, and the snapshots and checkpoints published with this definition. */
int job_domain_restore_history(Job *j, const char *name, const char *xml, struct storaged_error *err);
