/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Answers questions about how a storage behaves, so that the core need not compare type names. The answers come from
 * the characteristics ("traits") that the storage's plugin declares, or from schema-pve.c. No function waits for a
 * worker. The storage may be NULL, and then has no traits.
 */
#include "core/config/config.h"
#include "wire/traits.h"

/* The plugins whose actions manage volume groups and LUNs, whichever type of storage uses them. */
#define VOLUME_GROUP_PLUGIN "lvm"
#define LUN_PLUGIN "multipath"
#define VOLUME_GROUP_PROPERTY "vgname"
#define CONFIG_LOCAL_TYPE "dir" /* the type of the storage `local` */

/*
 * Returns the characteristics that the storage's plugin declares, never NULL. They belong to the schema and not to the
 * configuration, so they stay valid while a job waits.
 */
const struct storaged_traits *storage_get_traits(const StorageConfig *s);
bool storage_has_trait(const StorageConfig *s, enum storaged_trait trait);

/* Returns the name of the storage's LVM volume group, or NULL. */
const char *storage_get_volume_group(const StorageConfig *s);
/*
 * Returns the storage's server, or NULL. The plugin lists the properties that locate its data in
 * storaged_traits.source, and the server is the value of the last one.
 */
const char *storage_get_server(const StorageConfig *s);
/* Tells whether the kernel maps the storage's RBD images, which QEMU would otherwise open itself. */
bool storage_maps_images(const StorageConfig *s);
/* Tells whether the storage's new qcow2 volumes are thin disks (modules/thin/thin.h). */
bool storage_is_thin(const StorageConfig *s);
/* Tells whether the storage's plugin zeroes the space of new and enlarged raw volumes, which takes time. */
bool storage_zeroes_new_space(const StorageConfig *s);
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
 * Returns whether the plugin's calls may be repeated after a timeout, and whether the daemon completes them by running
 * the actions `purge` and `finish-rollback`. It is not enough that a plugin has actions with these names. The plugin
 * contract does not define them, so other plugins may use the names for anything.
 */
bool storage_has_follow_ups(const StorageConfig *s);
/* Tells whether the type's volumes are files in a directory tree. `type` may be NULL. */
bool type_has_files(const Type *type);
/* Tells the same for a storage. */
bool storage_has_files(const StorageConfig *s);
/* Tells whether the storage is shared through a server, whose death this node notices only when it asks for something.
 */
bool storage_depends_on_server(const StorageConfig *s);
/* Tells whether the plugin has the action `inode`, which gives inode-like numbers to disks that are not files. */
bool storage_numbers_disks(const StorageConfig *s);
/*
 * Tells whether a disk can be renamed while it is open, and leaves no device of its old name by which other nodes could
 * notice that. Only the disk's number then identifies it.
 */
bool storage_hides_renames(const StorageConfig *s);
/* Tells whether a volume's name without an extension means that the volume is raw. */
bool storage_has_raw_by_name(const StorageConfig *s);
/* Returns the format of new volumes if neither the caller nor the property `format` names one. `s` must have a type. */
uint32_t storage_get_default_format(const StorageConfig *s);
/* Tells whether the storage's volumes are whole LUNs, named by their WWIDs. */
bool storage_has_whole_luns(const StorageConfig *s);
/*
 * Replaces the placeholders in the string `template` with the storage's properties. Returns -ENOENT if `template` is
 * NULL or a property is not set.
 */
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
/*
 * Returns whether changing a storage's definition from `now` to `next` puts the content type into another pool,
 * namespace or directory. `now` may be NULL.
 */
bool storage_changes_place(const StorageConfig *now, const StorageConfig *next, const char *content);
/* Tells whether some node may use both storages. */
bool storage_has_common_node(const StorageConfig *a, const StorageConfig *b);
/* Returns a placeholder storage for a file that is on no storage. Its type is NULL if the schema lacks `dir`. */
StorageConfig storage_of_plain_files(const Schema *schema);
