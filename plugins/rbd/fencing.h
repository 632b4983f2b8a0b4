/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Fences whole nodes from a pool. */
#include "common/fencing.h"
#include "rbd/store.h"

int rbdstore_fencing_act(RbdStore *s, const FencingCall *f, STORAGED_ERR);
