/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The same as helpers/guest/fill.h, through libvirt. The "source" of an event is the domain's UUID. */
#include "helpers/guest/libvirt/domain.h"

int fill_ask_domain(virDomain *domain, json_object *disks, json_object **ret, struct storaged_error *err);
/* Connects at the first call, and stays connected. After a failure the process must be replaced. */
int fill_listen_to_libvirt(virConnect *(*connect)(const char *root), const char *root, json_object **ret,
                           struct storaged_error *err);
