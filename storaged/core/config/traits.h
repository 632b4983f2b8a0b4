/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the core may ask about a storage, instead of comparing the name of its type. The answers come from the traits
 * that its plugin declares, or from schema-pve.c; none waits for a worker. A storage may be NULL, and has no traits
 * then.
 */
#include "core/config/config.h"
#include "wire/traits.h"

/* The plugins whose actions manage volume groups and LUNs, whichever type of storage uses them. */
#define VOLUME_GROUP_PLUGIN "lvm"
#define LUN_PLUGIN "multipath"
#define VOLUME_GROUP_PROPERTY "vgname"
#define CONFIG_LOCAL_TYPE "dir" /* the type of the storage `local` */

/* Returns the storage's traits, never NULL. The traits belong to the schema, so they stay valid across a wait. */
const struct storaged_traits *storage_get_traits(const StorageConfig *s);
bool storage_has_trait(const StorageConfig *s, enum storaged_trait trait);

/* Returns the name of the storage's LVM volume group, or NULL. */
const char *storage_get_volume_group(const StorageConfig *s);
/* Returns the storage's server, which is the last property that the trait `source` names, or NULL. */
const char *storage_get_server(const StorageConfig *s);
/* Tells whether the kernel maps the storage's RBD images, which QEMU would otherwise open itself. */
bool storage_maps_images(const StorageConfig *s);
/* Tells whether the storage's new qcow2 volumes are thin disks (modules/thin/thin.h). */
bool storage_is_thin(const StorageConfig *s);
/* Returns the smallest step by which the storage's thin disks grow, in bytes. */
uint64_t storage_get_thin_step(const StorageConfig *s);
/* Estimates the bytes that a thin disk takes on the storage: its data, its tables, and free space in each layer. */
uint64_t storage_count_thin(const StorageConfig *s, uint64_t size, uint64_t data, uint64_t n_layers);
/* Tells whether the storage keeps the snapshots of qcow2 volumes as a chain of volumes. */
bool storage_has_chains(const StorageConfig *s);
/* Returns false if the storage's type needs volume chains for snapshots, and chains are not enabled. */
bool storage_can_hold_snapshots(const StorageConfig *s);
/* Returns false if the storage's mount options rule out punching holes into files. */
bool storage_can_punch_holes(const StorageConfig *s);
/* Returns the block driver with which QEMU opens the path of a volume, or NULL if the driver is unknown. */
const char *storage_get_qemu_driver(const StorageConfig *s, const char *path);
/* Tells whether the storage logs this node in to a SAN target, whose LUNs other storages may use. */
bool storage_has_sessions(const StorageConfig *s);
/*
 * Tells whether the plugin's calls may be repeated after a timeout, and are completed by the actions `purge` and
 * `finish-rollback`. The plugin contract does not define these actions, so other plugins may use the names for
 * anything.
 */
bool storage_has_follow_ups(const StorageConfig *s);
/* Tells whether the storage's volumes are whole LUNs, named by their WWIDs. */
bool storage_has_whole_luns(const StorageConfig *s);
/* Fills the storage's properties into a template. Returns -ENOENT if the template is NULL or a property is not set. */
int storage_expand(const StorageConfig *s, const char *template, char **ret);
/* Whether `other` has the same data as `s`, or one lies within the other, as far as the definitions show. */
bool storage_overlaps(const StorageConfig *s, const StorageConfig *other);
/*
 * Returns a digest of the properties that locate the storage's disks. The result is "" if the definition has no such
 * properties, or if the disks are whole LUNs.
 */
const char *storage_get_source(const StorageConfig *s);
/* Tells whether two storages keep a content ("images", "iso" or "snippets") in the same subdirectory. */
bool storage_has_same_dir(const StorageConfig *a, const StorageConfig *b, const char *content);
/* Tells whether the next definition puts the content into another pool, namespace or directory. `now` may be NULL. */
bool storage_changes_place(const StorageConfig *now, const StorageConfig *next, const char *content);
/* Tells whether some node may use both storages. */
bool storage_has_common_node(const StorageConfig *a, const StorageConfig *b);
/* Returns a placeholder storage for a file that is on no storage. Its type is NULL if the schema lacks `dir`. */
StorageConfig storage_of_plain_files(const Schema *schema);
