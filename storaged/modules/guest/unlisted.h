/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks a storage's listing before something relies on a volume being absent from it.
 *
 * A listing does not prove that a volume is gone. GlusterFS, for example, lists what its running bricks have, and
 * reports no error. So the volumes that guests name are looked up one by one, and only "no such file" counts.
 */
#include "modules/guest/inventory.h"

/* Fails with -EBUSY if the storage's status on `node` says that it lacks one of its parts. */
int job_check_storage_parts(Job *j, const char *node, const char *storage, struct storaged_error *err);
/* Looks up a volume that the guest names, and that the listing on `node` lacks. Fails with -EBUSY unless it is gone. */
int job_check_volume_is_gone(Job *j, const char *node, const Guest *g, const char *volid, struct storaged_error *err);
/*
 * Fails with -EBUSY if the listing on `node` may lack a volume of one of the `contents` (enum storaged_content). Call
 * this before a storage is called empty. It does not ask libvirtd, so it may run under the storage's lock.
 */
int job_check_listing(Job *j, const char *node, const char *storage, uint32_t contents, struct storaged_error *err);
/*
 * Fails with -EBUSY if the volume is a template, and its storage may have a linked clone that it does not list. Call
 * this before a volume is removed or renamed.
 */
int job_check_unlisted_clones(Job *j, const char *volid, struct storaged_error *err);
