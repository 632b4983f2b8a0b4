/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operation "tune" for plain QEMU and Proxmox VE. tuning.h describes its arguments and its answer. */
#include "helpers/guest/qmp.h"

int tune_guest(Qmp *q, pid_t pid, json_object *disks, json_object **ret, struct storaged_error *err);
