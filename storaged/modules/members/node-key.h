/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Replaces the cluster's certificate authority, this node's key, and the key of login tickets. */
#include "core/job/job.h"

/* Replaces the cluster's certificate authority. */
int job_authority_renew(Job *j, struct storaged_error *err);
/* Gives this node a new key and certificate. Requests between nodes continue meanwhile. */
int job_node_key_renew(Job *j, struct storaged_error *err);
/* Revokes the key of login tickets, which invalidates all tickets. The next login creates a new key. */
int job_ticket_key_revoke(Job *j, struct storaged_error *err);
