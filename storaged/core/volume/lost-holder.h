/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Asks core/nodes/proof.h about one volume, with what the volume's lease says about the node. */
#include "core/nodes/proof.h"

/* Returns an enum proof, which is PROOF_NONE if the node may still write to the volume. */
int job_volume_find_proof(Job *j, const char *volid, const char *node, enum proof_word word,
                          struct storaged_error *err);
/* Like job_volume_find_proof(), but fails in place of PROOF_NONE. */
int job_volume_require_proof(Job *j, const char *volid, const char *node, enum proof_word word,
                             struct storaged_error *err);
/* Like job_proof_find(), but takes the question's `storage` and `boot` from its `volid`. */
int job_volume_ask_proof(Job *j, const ProofQuestion *q, struct storaged_error *err);
