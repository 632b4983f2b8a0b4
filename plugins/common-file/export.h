/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Exports what the guest sees of an image, whatever its format. */
#include "common/stream-io.h"

/* Sends the size and the data of the image `rel`, or of a snapshot inside it. Blocks of zeroes are not read. */
int export_guest_view(FileStore *fs, const char *rel, const char *format, const char *snap, Stream *s,
                      struct storaged_error *err);
