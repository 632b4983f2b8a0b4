/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Creates the symbolic links to a volume's layers that wire/image/layer-link.h describes. */
#include "lvm/lvm.h"

/*
 * Creates a link for each layer of the volume's own chain. *ret gets {"stored": [{"name", "path", "link", "device"}]},
 * with the top layer first. "device" is what each link to that layer points to.
 */
int layer_links_make(Lvm *l, const char *volume, json_object **ret, STORAGED_ERR);
/*
 * Points `link` to the volume's top layer, and the rest of its set to the layers of those names. `below` is NULL, or
 * has a path for each lower layer, separated by commas; the links among them are pointed to those layers. Refuses to
 * take a link from a layer that is open.
 */
int layer_links_prepare_start(Lvm *l, STORAGED_VOL, const char *link, const char *below, STORAGED_ERR);
/*
 * Creates the sets that a guest's own overlay may name as its backing file, if they are missing. A failure is ignored,
 * because most users of a volume need no link.
 */
void layer_links_add(Lvm *l, STORAGED_VOL);
/* Points the links to layers that a merge has removed to the layers that now have their names. */
void layer_links_renew(Lvm *l, STORAGED_VOL);
/* Removes all links of a volume that is no longer active. */
void layer_links_remove(const Lvm *l, const char *volume);
