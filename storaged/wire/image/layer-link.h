/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A snapshot or a merge renames the images of a volume, but QEMU opens an image again by its path whenever it becomes
 * read-only or writable. So the guest first gets links that follow each image: LAYER_LINKS/GROUP@VOLUME@UUID. They
 * exist on one node only. libvirt's hook turns them back into /dev/GROUP/VOLUME when the guest arrives elsewhere.
 */
#define LAYER_LINKS "/dev/storaged/layers"
