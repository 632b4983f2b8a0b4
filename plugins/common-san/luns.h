/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The LUNs of a target as volumes. They are created and removed on the array. */
#include "common-san/target.h"
#include "common/open-files.h"

/*
 * Adds the block device `dev`, or the multipath map that contains it. The caller fills in the volume name and the
 * device's own link in `d`.
 */
void luns_add_disk(const Target *t, const char *dev, Disk *d, Disks *disks);
/* Appends a Disk to `ret` for each path, that is, for each LUN of each session. */
int luns_read_disks(const Target *t, const Sessions *sessions, Disks *ret, STORAGED_ERR);
int luns_make_link(const Target *t, const Disk *d);
bool luns_is_used(const Target *t, const Disk *d, const OpenFiles *files);
/* Updates the links to the LUNs, by which the daemon finds out which volume a guest's device is. */
void luns_keep_links(Target *t);
/* Returns -EBUSY if anything on this node uses a LUN of these sessions. */
int luns_check_unused(const Target *t, const Sessions *sessions, STORAGED_ERR);
/* Returns -EBUSY if replacing the session would leave a user of its LUNs with a dead device. */
int luns_check_replaceable(const Target *t, const Session *s, STORAGED_ERR);

/* Operations of the plugin contract; `self` is a Target. */
extern const struct storaged_feature_row luns_features[];
int luns_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
              STORAGED_ERR);
int luns_list_stamp(void *self, uint64_t *ret, STORAGED_ERR);
int luns_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
int luns_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR);
int luns_activate(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
int luns_deactivate(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int luns_export(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots, int fd,
                STORAGED_ERR);
