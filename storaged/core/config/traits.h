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
#define CONFIG_LOCAL_TYPE "dir" /* of the storage `local` */

/* Never NULL. They belong to the schema, so they stay valid across a wait. */
const struct storaged_traits *storage_get_traits(const StorageConfig *s);
bool storage_has_trait(const StorageConfig *s, enum storaged_trait trait);

/* The LVM volume group that it is on, or NULL. */
const char *storage_get_volume_group(const StorageConfig *s);
/* Where the name of its data is valid, by the last property of the trait `source`; or NULL. */
const char *storage_get_server(const StorageConfig *s);
/* Whether the kernel maps its images, which QEMU would otherwise open itself. */
bool storage_maps_images(const StorageConfig *s);
/* Whether its new qcow2 volumes are thin disks (modules/thin/thin.h). */
bool storage_is_thin(const StorageConfig *s);
/* The least by which they grow, in bytes. */
uint64_t storage_get_thin_step(const StorageConfig *s);
/* What a thin disk of that size takes there: its data, its tables, and the free room of its layers. */
uint64_t storage_count_thin(const StorageConfig *s, uint64_t size, uint64_t data, uint64_t n_layers);
/* Whether the snapshots of its qcow2 volumes are a chain of volumes. */
bool storage_has_chains(const StorageConfig *s);
/* False if its type needs chains for snapshots, and they are not enabled. */
bool storage_can_hold_snapshots(const StorageConfig *s);
/* False if its mount options rule that out. */
bool storage_can_punch_holes(const StorageConfig *s);
/* The block driver with which QEMU opens that path of one of its volumes; NULL: unknown. */
const char *storage_get_qemu_driver(const StorageConfig *s, const char *path);
/* It logs the node in to a target, whose LUNs other storages may be on. */
bool storage_has_sessions(const StorageConfig *s);
/*
 * Its calls may be repeated after a timeout, and are completed by the actions `purge` and `finish-rollback`. That is
 * not part of the contract, so other plugins may use these names for anything.
 */
bool storage_has_follow_ups(const StorageConfig *s);
/* Its volumes are whole LUNs, named by their WWIDs. */
bool storage_has_whole_luns(const StorageConfig *s);
/* Fills in a template of its traits. -ENOENT: the template is NULL, or a property is not set. */
int storage_expand(const StorageConfig *s, const char *template, char **ret);
/* Whether `other` has the same data as `s`, or one lies within the other, as far as the definitions show. */
bool storage_overlaps(const StorageConfig *s, const StorageConfig *other);
/* A digest of where the definition says that its disks are; "" if it does not say, or if they are whole LUNs. */
const char *storage_get_source(const StorageConfig *s);
/* Whether both keep that content in the same subdirectory: "images", "iso" or "snippets". */
bool storage_has_same_dir(const StorageConfig *a, const StorageConfig *b, const char *content);
/* Whether a change gives such content another pool, namespace or directory. `now` may be NULL. */
bool storage_changes_place(const StorageConfig *now, const StorageConfig *next, const char *content);
/* Whether some node may have both. */
bool storage_has_common_node(const StorageConfig *a, const StorageConfig *b);
/* Stands for the place of a file that is on no storage. It has no type if that of directories is missing. */
StorageConfig storage_of_plain_files(const Schema *schema);
