/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Who has an image open. */
#include "common-file/filestore.h"
#include "common/open-files.h"

/* Reads QEMU's locks on the file in the data tree; enum HolderState or a negative errno. */
int holders_query(FileStore *fs, const char *rel);
/* -EBUSY if a process uses the image. 0 without a data tree. */
int holders_refuse_busy(FileStore *fs, STORAGED_VOL, const char *rel, struct storaged_error *err);
