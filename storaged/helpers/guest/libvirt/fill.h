/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Measures how far libvirt's guests have filled their block devices, with the operations of helpers/guest/fill.h. The
 * "source" of an event is the domain's UUID.
 */
#include "helpers/guest/libvirt/domain.h"

int fill_ask_domain(virDomain *domain, json_object *disks, json_object **ret, struct storaged_error *err);
/*
 * Waits for libvirt's write threshold and I/O error events. The connection stays open between calls, so after a failure
 * the caller must start a new helper process.
 */
int fill_listen_to_libvirt(virConnect *(*connect)(const char *root), const char *root, json_object **ret,
                           struct storaged_error *err);
