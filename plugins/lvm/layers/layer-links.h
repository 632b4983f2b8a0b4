/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The links of wire/image/layer-link.h. */
#include "lvm/lvm.h"

/* Makes them for the volume's own chain. *ret: {"stored": [{"name", "path", "link"}]}, top down. */
int layer_links_make(Lvm *l, const char *volume, json_object **ret, STORAGED_ERR);
