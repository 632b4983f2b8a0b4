/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The answer to SendTargets. libiscsi can't read one that comes in several parts, as LIO's does beyond 32 KiB. Fuzzed.
 */
#include "common-san/target.h"

#define ISCSI_PORT 3260u

/* `address`: "HOST:PORT,GROUP". One that is invalid is left out. */
void send_targets_add(Offers *offers, const char *name, const char *address);
/* Adds a target that was announced without an address. It is at the portal that was asked. */
void send_targets_add_at(Offers *offers, const char *name, const Portal *asked);
/* `fd`: a new discovery session without digests, which blocks and has timeouts. -EPROTO, or -ENOMEM. */
int send_targets_read(int fd, const Portal *asked, Offers *ret);
