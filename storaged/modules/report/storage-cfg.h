/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* storage.cfg for a support report. Pure. */
#include "core/config/config.h"

/*
 * Returns the storages in the syntax of storage.cfg. Only values that are known to be harmless appear: those of valid,
 * declared properties that are not secret, and well-known mount options. The caller frees the text.
 */
char *storage_cfg_for_report(const Config *config);
