/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <stdbool.h>

/* Whether it is an RBD image or a file on CephFS, of any cluster. It touches no mount, and follows no link. */
bool ceph_has_path(const char *path);
