/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operation "io-counters": the requests that the running guests have made to their disks. */
#include "helpers/guest/libvirt/domain.h"

/*
 * Returns {UUID: {DISK: {"read": COUNT, "write": COUNT}}}, where COUNT is {"requests", "bytes", "msec"}. A flush counts
 * as a write, as it does for the kernel. A guest that is busy with another call of libvirt has no disks.
 */
int io_counters_list(virConnect *connection, json_object **ret, struct storaged_error *err);
