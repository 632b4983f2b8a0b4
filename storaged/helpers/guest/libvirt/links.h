/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the stored definition in step with the links through which a guest opens its layers (decision 0070). */
#include "helpers/guest/libvirt/domain.h"

/*
 * Fails unless libvirt has the same disks in its memory as in its file, whose text is `stored`. A change of one link
 * would save all of them, even those of a revert that storaged has refused.
 */
int links_check_stored(virDomain *domain, const char *stored, struct storaged_error *err);
/*
 * Gives a stopped guest's disks their links, so that it starts on them. That concerns the qcow2 volumes on the storages
 * in args["linked"], which args["places"] describes.
 */
int links_prepare_start(virDomain *domain, json_object *args, struct storaged_error *err);
/*
 * Gives each disk in the stored definition the spelling that the running guest has for the same volume. A guest that
 * does not run gets the volumes' plain paths back, also in libvirt's snapshots.
 */
int links_follow(virDomain *domain, struct storaged_error *err);
/* Returns the first layer of the disk that is a link, or NULL. */
xmlNode *links_find_layer(xmlNode *disk);
/* Replaces the layer's link by the path that a guest starts on, and drops the layers below it. */
void links_restart_layer(xmlNode *layer);
