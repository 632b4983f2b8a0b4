/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Creates symbolic links that name a layer by its UUID; see wire/image/layer-link.h. */
#include "lvm/lvm.h"

/*
 * Creates the links for the volume's own chain. *ret gets {"stored": [{"name", "path", "link"}]}, with the top layer
 * first.
 */
int layer_links_make(Lvm *l, const char *volume, json_object **ret, STORAGED_ERR);
