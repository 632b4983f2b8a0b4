/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the answer to SendTargets. libiscsi can't read an answer that comes in several parts, as LIO's does beyond 32
 * KiB. This parser is fuzzed.
 */
#include "common-san/target.h"

#define ISCSI_PORT 3260u

/* Adds a target with an address of the form "HOST:PORT,GROUP". An invalid address is left out. */
void send_targets_add(Offers *offers, const char *name, const char *address);
/* Adds a target that was announced without an address. It is at the portal that was asked. */
void send_targets_add_at(Offers *offers, const char *name, const Portal *asked);
/*
 * Sends SendTargets and reads the answer. `fd` is a new discovery session without digests, which blocks and has
 * timeouts. Fails with -EPROTO or -ENOMEM.
 */
int send_targets_read(int fd, const Portal *asked, Offers *ret);
