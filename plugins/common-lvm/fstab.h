/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads which devices this host's /etc/fstab mounts. */
#include "base/str.h"

/* Appends the first field of each line, without quotes. `root` is the prefix of --root. 0 or -errno. */
int fstab_list_sources(const char *root, StrList *ret);
/* Whether one of the sources is a path that LVM or udev makes from the LV's name. The LV need not be active. */
bool fstab_names_lv(const StrList *sources, const char *vg, const char *lv);
