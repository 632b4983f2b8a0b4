/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The entries of Ceph's blocklist, and the records that say which of them storaged has made. Ceph stores only an
 * address and an expiry time, and Ceph's administrator uses the list, too. Times are in seconds since 1970.
 */
#include "base/message.h"
#include "common-ceph/ceph-cluster.h"
#include "wire/json.h"

#define BLOCKLIST_DAY_S INT64_C(86400)
#define BLOCKLIST_YEAR_S (365 * BLOCKLIST_DAY_S)
#define BLOCKLIST_FENCE_S (10 * BLOCKLIST_YEAR_S)
/*
 * How far an entry's expiry time may differ from the intended time. The monitors add the duration to their own clock
 * when the command arrives.
 */
#define BLOCKLIST_TOLERANCE_S 60
#define BLOCKLIST_BOOT_SIZE 37 /* the size of the kernel's boot ID, including the NUL */

enum blocklist_owner {
        BLOCKLIST_ABSENT,   /* the address is not on the list */
        BLOCKLIST_FOREIGN,  /* storaged has no record of adding the entry, so it never removes it */
        BLOCKLIST_TAKEOVER, /* storaged added the entry, and the blocklisted node removes it after a reboot */
        BLOCKLIST_FENCE,    /* `pvesm unfence` lifts the entry */
};

/* storaged's record of a blocklist entry. All members are zero if there is no record. */
typedef struct BlocklistRecord {
        int64_t made_s, end_s;
        bool is_fence;
        /*
         * The boot ID of the blocklisted node at the time when its Ceph clients had to be stopped. "" means all clients
         * that it started up to the time `made_s`.
         */
        char boot[BLOCKLIST_BOOT_SIZE];
} BlocklistRecord;

/* The entry for all clients of one address. */
typedef struct BlocklistEntry {
        enum blocklist_owner owner;
        int64_t end_s;
        char until[48]; /* the expiry time, as Ceph prints it */
        BlocklistRecord record;
} BlocklistEntry;

/* Parses an expiry time such as "2027-11-21T13:33:51.446204+0000". Returns 0 or -EINVAL, and does no I/O. */
int blocklist_parse_time(const char *until, int64_t *ret);
/* Decides who has made a blocklist entry that expires at `end_s`. Does no I/O. */
enum blocklist_owner blocklist_find_owner(const BlocklistRecord *record, int64_t end_s, int64_t now_s);

/* The following functions need a connection. */

/* Reads the blocklist into *ret, an object {ADDRESS: EXPIRY} that the caller frees. */
int blocklist_read(CephCluster *c, json_object **ret, STORAGED_ERR);
/* Looks an address up in the list and in the records. A record that can't be read counts as missing. */
int blocklist_find(CephCluster *c, const char *address, BlocklistEntry *ret, STORAGED_ERR);
/* Sends `osd blocklist add` or `rm`, and changes no record. `seconds` is 0 for the latter. */
int blocklist_command(CephCluster *c, const char *operation, const char *address, int64_t seconds, STORAGED_ERR);
/*
 * Records and adds a blocklist entry, unless the address is listed already. Returns -EBUSY if the existing entry
 * expires within a day, unless a takeover finds the entry of an earlier takeover. `boot` is stored as
 * BlocklistRecord.boot.
 */
int blocklist_add(CephCluster *c, const char *address, int64_t seconds, const char *boot, STORAGED_ERR);
/* Fails as blocklist_add() would for a fence, if the list can't be read or has a short entry. Changes nothing. */
int blocklist_check_fence(CephCluster *c, const char *address, STORAGED_ERR);
/* Removes an entry of storaged's, and its record. Returns 0 only if the list lacks the address afterwards. */
int blocklist_lift(CephCluster *c, const char *address, STORAGED_ERR);

#define BLOCKLIST_REMEDY MSG(ADD_PROFILE_RBD_MON_CAPS_CEPH, "add 'profile rbd' to its mon caps with `ceph auth caps`")
/* The monitors' capability that removing an entry needs. */
#define BLOCKLIST_REMOVAL_CAP "allow command \"osd blocklist\""
