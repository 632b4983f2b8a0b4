/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's iSCSI sessions and their disks, from sysfs. */
#include "common-san/target.h"

#define IFACE_MAX 64

/* The name of the open-iscsi interface that marks a session as this storage's. */
void session_name_iface(const Target *t, const Portal *p, char ret[static IFACE_MAX]);
int session_list(const Target *t, Sessions *ret);
int session_list_disks(const Target *t, const Session *s, Disks *ret);
bool session_is_outdated(const Target *t, const Session *s);
/* Returns for how many seconds the kernel queues I/O after the session has lost its connection. */
unsigned long session_get_timeout(const Target *t, const Session *s);
