/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds and describes the libvirt guest of this node from which a backup or a clone is made. */
#include "modules/guest/inventory.h"

/* Finds the guest by its name or UUID. *ret points into `guests`, which the caller owns. */
int job_original_find(Job *j, const char *name, Inventory *guests, const Guest **ret, struct storaged_error *err);
/* Makes the helper's call "backup-describe" (helpers/guest/libvirt/backup.h). Takes ownership of `options`. */
int job_original_describe(Job *j, const Guest *g, json_object *options, json_object **ret, struct storaged_error *err);
/* Reports that two descriptions of the guest differ. */
int original_fail_changed(const Guest *g, struct storaged_error *err);
