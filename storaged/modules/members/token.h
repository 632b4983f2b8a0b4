/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Join tokens. Each token lets one node join the cluster, and is valid for 15 minutes. */
#include "core/job/job.h"

/* -EACCES unless the secret is that of a valid token. */
int job_token_check(Job *j, const char *secret, struct storaged_error *err);
/* Checks the token, and uses it up. The caller holds the lock of corosync.conf. */
int job_token_spend(Job *j, const char *secret, struct storaged_error *err);
/* Corosync's key; empty if the cluster has none. */
int job_read_authkey(Job *j, StrBuf *ret, struct storaged_error *err);
