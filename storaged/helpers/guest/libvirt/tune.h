/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operation "tune" for libvirt's guests. helpers/guest/tuning.h describes its arguments and its answer. */
#include "helpers/guest/libvirt/domain.h"

int tune_domain(virDomain *domain, pid_t pid, json_object *disks, json_object **ret, struct storaged_error *err);
