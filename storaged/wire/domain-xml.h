/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads libvirt's domain definitions and status files, for callers that can't wait for libvirtd. Pure; fuzzed. */
#include "wire/json-struct.h"

#define DOMAIN_UUID_SIZE 37
#define DOMAIN_STATUS_MAX (16u << 20)
/* the file with the domain's definition in the directory of an exported guest */
#define EXPORT_DEFINITION "domain.xml"

/*
 * One disk of a libvirt domain. Its images are given as paths, or as names of volumes in a pool or on the network. A
 * link to a layer (wire/image/layer-link.h) is given as the path of its volume.
 */
typedef struct DomainDisk {
        char *slot, *image;
        char *mirror; /* the image to which a block job may pivot; or NULL */
} DomainDisk;

/* The disks that a domain writes to, and that are not meant for several guests. */
typedef struct DomainDisks {
        char uuid[DOMAIN_UUID_SIZE];
        VEC(DomainDisk) all;
        bool is_taking_snapshot; /* each disk may be about to get an overlay */
} DomainDisks;

/* What a status file shows of a node's copy of a guest. During a migration, two nodes have a copy. */
enum domain_copy {
        DOMAIN_COPY_NONE,
        DOMAIN_COPY_ENDING,
        DOMAIN_COPY_WAITING,     /* libvirt is migrating the guest to this node, where it has not run yet */
        DOMAIN_COPY_MIGRATING,   /* libvirt is migrating the guest away, or to this node by post-copy */
        DOMAIN_COPY_LEFT_PAUSED, /* a migration has paused the guest, and its job has ended */
        DOMAIN_COPY_ACTIVE,      /* the guest runs, or is paused for another reason */
};

extern const JsonField domain_disks_fields[];

void domain_disks_deinit(DomainDisks *d);
/* Returns the disk in this slot, borrowed, or NULL. */
const DomainDisk *domain_disks_find(const DomainDisks *d, const char *slot);
/* Whether both have the same images in the same slots. */
bool domain_disks_are_same(const DomainDisks *a, const DomainDisks *b);
/* Reads the domain's disks into a zeroed struct. Returns 0 or -ENOMEM. */
int domain_xml_read_disks(const char *xml, DomainDisks *ret);
/*
 * Compares two versions of a domain's XML. Returns 1 if a disk has switched to another image, as after a snapshot or a
 * block job's pivot, 0 if not, or -ENOMEM.
 */
int domain_xml_has_switched(const char *before, const char *after);
/* Whether the image is a disk, a layer of one, or the target of a copy. */
bool domain_xml_has_source(const char *xml, const char *image);
/*
 * Whether a disk's link in the stored definition is not the one that the running guest has for that volume, lists
 * layers below it, or lacks an overlay. `status` is NULL if the guest does not run, and then each link counts.
 */
bool domain_xml_has_other_links(const char *stored, const char *status);
/* Whether the running guest has an overlay on the link to a volume that is its disk in the stored definition. */
bool domain_xml_lacks_overlay(const char *stored, const char *status);
/* Reads the domain's UUID. The result is "" if there is no UUID or `xml` is NULL. */
void domain_xml_read_uuid(const char *xml, char ret[static DOMAIN_UUID_SIZE]);
/* Returns QEMU's process id from a status file, or 0. */
int domain_xml_read_pid(const char *xml);
/* `status` is NULL if the guest has no status file. */
enum domain_copy domain_xml_read_copy(const char *status);
bool domain_xml_is_taking_snapshot(const char *xml);
void domain_xml_unescape(char *text);
