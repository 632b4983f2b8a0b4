/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operations of helpers/guest/fill.h for libvirt. The "source" of an event is the domain's UUID. */
#include "helpers/guest/libvirt/domain.h"

int fill_ask_domain(virDomain *domain, json_object *disks, json_object **ret, struct storaged_error *err);
/* Waits for thresholds and I/O errors. The connection stays open, so after a failure the process must be replaced. */
int fill_listen_to_libvirt(virConnect *(*connect)(const char *root), const char *root, json_object **ret,
                           struct storaged_error *err);
