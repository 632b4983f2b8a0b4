/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The record that identifies a storage's volume group: the group's UUID, and the LUN of each physical volume. The
 * group's name is not enough, because an array's snapshot of a LUN has the same name and UUIDs, and a guest can create
 * a group of any name. Does no I/O, and is fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/error.h>

#include "base/str.h"
#include "wire/wwid.h"

/*
 * The directories, relative to the root directory, that have the record of each storage's volume group. Only shared
 * storages have a record in the cluster directory.
 */
#define VG_RECORDS_CLUSTER "/etc/pve/priv/storaged/vgs"
#define VG_RECORDS_LOCAL "/var/lib/storaged/vgs"
#define VG_RECORDS_FORMER "/var/lib/storaged/former-vgs" /* the records of removed storages, by UUID */
/*
 * These directories have a file GROUP@NODE while a node changes a shared volume group without a lock manager. The file
 * in the cluster directory is the writer lock, which excludes other nodes. The worker that makes the change holds an
 * flock on the local file.
 */
#define VG_WRITERS_CLUSTER "/etc/pve/priv/storaged/vg-writers"
#define VG_WRITERS_LOCAL "/run/storaged/vg-writers"
/* This directory has a file GROUP@NODE.json while that node has stray devices (plugins/common-lvm/stray.h). */
#define VG_STRAY_CLUSTER "/etc/pve/priv/storaged/vg-stray"
/* This directory has a file GROUP.json with the extents that this node's stray devices have mapped. */
#define VG_STRAY_LOCAL "/var/lib/storaged/vg-stray"
/* This directory has a file for each storage whose new disks get LVM's activation-skip flag. */
#define VG_ACTIVATION_SKIP "/etc/pve/priv/storaged/activation-skip"
/*
 * One lock for all groups, as LVM has no lock that protects the creation of the first sanlock group and its global
 * lock.
 */
#define VG_LOCK_NAME "storaged-vgs"
#define VG_RECORD_SUFFIX ".json"
#define VG_RECORD_BYTES_MAX (1u << 20)
#define VG_RECORD_UUID_SIZE 40

typedef struct VgRecordPv {
        char uuid[VG_RECORD_UUID_SIZE];
        char lun[WWID_SIZE]; /* the disk's WWID, or "" if the disk has none */
        char device[256];    /* where this node last found the physical volume, or "" */
} VgRecordPv;

typedef struct VgRecord {
        char name[128];
        char uuid[VG_RECORD_UUID_SIZE]; /* empty if there is no record */
        bool has_locks;
        uint64_t seqno;       /* the metadata's sequence number when the record last changed */
        uint64_t chosen_usec; /* CLOCK_REALTIME: when the group was first recorded, or accepted; 0: not known */
        VgRecordPv *pvs;
        size_t n_pvs;
} VgRecord;

/* A physical volume that was found on a disk. A member that is absent or unknown is "", never NULL. */
typedef struct VgFound {
        const char *vg, *vg_uuid, *pv_uuid, *lun;
} VgFound;

enum vg_match {
        VG_MATCH_NONE,
        VG_MATCH_OWN,           /* a physical volume that matches the record */
        VG_MATCH_ADDED,         /* a physical volume of the group that is not in the record */
        VG_MATCH_COPY,          /* a recorded physical volume on another LUN */
        VG_MATCH_NAME_CONFLICT, /* a physical volume of another group with the same name */
};

static inline bool vg_record_exists(const VgRecord *r)
{
        return r->uuid[0] != '\0';
}

void vg_record_deinit(VgRecord *r);
/* Adds a physical volume to the record. Returns 0 or -ENOMEM. */
int vg_record_add(VgRecord *r, const char *uuid, const char *lun, const char *device);
const VgRecordPv *vg_record_find(const VgRecord *r, const char *pv_uuid);
/* Parses a record. Fails with -EBADMSG or -ENOMEM. */
int vg_record_parse(const char *text, size_t len, VgRecord *ret);
/* Formats the record as JSON, which the caller frees. Returns NULL if memory is short. */
char *vg_record_format(const VgRecord *r, bool with_devices);
/* Compares two records, and ignores the devices, the sequence number and the time. */
bool vg_record_equal(const VgRecord *a, const VgRecord *b);
enum vg_match vg_record_match(const VgRecord *r, const VgFound *pv);
/* Whether `now`, the group as LVM reports it, is the recorded one, or what vgextend and vgreduce have made of it. */
bool vg_record_admits(const VgRecord *r, const VgRecord *now);
/*
 * Returns true if `other` was recorded before `r` and names a different group or different LUNs, as a record from a
 * backup may.
 */
bool vg_record_supersedes(const VgRecord *r, const VgRecord *other);
/* Appends the record's LUNs, separated by commas. A disk without a WWID is named by its device. */
void vg_record_list_luns(const VgRecord *r, StrBuf *b);
/* Sets the error with which an allocation is refused because `node` has a stray device. Returns -EUCLEAN. */
int vg_record_refuse_stray(const char *vg, const char *node, struct storaged_error *err);
