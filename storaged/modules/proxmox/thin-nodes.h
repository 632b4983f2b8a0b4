/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the nodes that can't extend a thin disk. The check serves only to inform the administrator, because such a node
 * can't use thin disks in any case.
 */
#include "base/message.h"
#include "core/storage/definition.h"

/* 1 if the storage is thin, or `node` (NULL: any) still sees thin disks on it; 0 if not. */
int job_thin_is_used(Job *j, const StorageConfig *s, const char *node, struct storaged_error *err);
/*
 * Checks that the storage's online nodes support thin disks. The error names the first node that is too old or can't be
 * asked. Here and in job_thin_is_used(), `s` need only stay valid until the job's first wait.
 */
int job_thin_check_nodes(Job *j, const StorageConfig *s, struct storaged_error *err);
/* The hook that checks a thin storage's nodes before the storage is defined. */
int thin_on_defining(Job *j, Defining *d, struct storaged_error *err);

#define THIN_VOTE_REMEDY MSG(ADD_NODE_QUORUM_DEVICE, "add a node or a quorum device")
/* Says how the loss of one node would stop the growth of the storage's thin disks; NULL if it would not. */
const char *thin_describe_vote_risk(const Core *c, const StorageConfig *s);
