/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the changes of a libvirt guest's disks have in common. */
#include "modules/guest/inventory.h"

/* A guest of this node whose disks are about to change. Zero it before job_edit_begin(). */
typedef struct DiskEdit {
        char *uuid;
        ClusterLock *lock; /* keeps migrations and other changes of this guest's disks waiting */
        Inventory guests;
        const Guest *guest; /* points into `guests`, so job_edit_refresh() replaces it */
} DiskEdit;

void disk_edit_deinit(DiskEdit *e);
/* Finds and locks the guest. Fails if it is not libvirt's, or if its disks can't change now. */
int job_edit_begin(Job *j, const char *name, DiskEdit *ret, struct storaged_error *err);
/* Reads the guest from libvirt again. After a failure, e->guest is unchanged. */
int job_edit_refresh(Job *j, DiskEdit *e, struct storaged_error *err);
/* Finds a disk by its name, such as vdb, or by its volume id. The result is borrowed. Returns NULL after an error. */
const DiskRef *edit_find_disk(const DiskEdit *e, const char *name, struct storaged_error *err);
/* Returns whether the volume id names a disk image, and not a template or other content. */
bool volume_is_writable_disk(Core *c, const char *volid);
/*
 * Fails unless the disk is a volume that `user` may enlarge or destroy. Rights on a guest extend only to the disks that
 * it alone writes to; any other volume needs Datastore.Allocate.
 */
int edit_check_volume(Core *c, const DiskRef *disk, const char *user, struct storaged_error *err);

/* Runs an operation of helpers/guest/libvirt/plug.h. Takes ownership of `args`. `ret` may be NULL. */
int job_edit_call(Job *j, const DiskEdit *e, const char *op, json_object *args, json_object **ret,
                  struct storaged_error *err);
/* Publishes the guest's new definition, so that a failover starts the guest with its present disks. */
int job_edit_publish(Job *j, const DiskEdit *e, struct storaged_error *err);
/* Deactivates the volume, unless a guest uses it. A failure is only logged, because another node can still claim it. */
void job_edit_release(Job *j, const char *volid);
/* Frees the volume, unless a guest has it. */
int job_edit_free(Job *j, const char *volid, struct storaged_error *err);
