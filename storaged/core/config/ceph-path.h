/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <stdbool.h>

/* Tells whether the path names an RBD image or a file on CephFS. Touches no mount, and follows no link. */
bool ceph_has_path(const char *path);
