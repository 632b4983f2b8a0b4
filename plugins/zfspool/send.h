/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The plugin operations that export and import volumes, with support for the stream format `zfs`. */
#include "zfspool/local.h"

int send_export(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots, int fd,
                STORAGED_ERR);
int send_export_difference(void *self, STORAGED_VOL, const struct storaged_difference_spec *spec, int fd, STORAGED_ERR);
int send_import(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd, ZFS_RET, STORAGED_ERR);
