/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Says whether the watchdog of automatic fencing has reset a lost node. With HA, modules/ha-state says that instead. */
#include "core/nodes/proof.h"

/* The hook `add_evidence`. */
void watchdog_add_evidence(Job *j, const ProofQuestion *q, Evidence *e);
