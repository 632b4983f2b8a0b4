/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The text by which the core recognizes a warning from a plugin's test of a storage. */

/*
 * When a plugin tests a storage, its warning begins with these words if root can use the storage, but libvirt's QEMU
 * can't.
 */
#define TRIAL_QEMU_DENIED "QEMU's user can't open files there"
