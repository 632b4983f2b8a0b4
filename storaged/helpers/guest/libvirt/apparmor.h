/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Corrects the AppArmor rules that libvirt generates for a running guest (decision 0105).
 *
 * libvirt writes a rule `deny "PATH" w` for each image below a disk's top. When a job needs to write to such an image,
 * libvirt appends a rule that allows it, but the denial takes precedence. Both functions succeed if the guest has no
 * generated rules.
 */
#include "helpers/guest/libvirt/domain.h"

/* Fails if storaged can't change the guest's rules. Changes nothing. */
int apparmor_check_rules(virDomain *domain, const char *root, struct storaged_error *err);
/*
 * Removes the denial of writes to `path`. That alone grants nothing: call it just before the request for which libvirt
 * grants the access and reloads the profile. libvirt restores its denials when the job ends.
 */
int apparmor_remove_denial(virDomain *domain, const char *root, const char *path, struct storaged_error *err);
