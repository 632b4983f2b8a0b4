/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Defines a storage that consists of one iSCSI or NVMe target with several portals, and the operations that each
 * transport must implement.
 */
#include <storaged/plugin.h>

#include "base/macro.h"
#include "base/str.h"
#include "base/vec.h"
#include "common-san/portal.h"

#define TARGET_NAME_MAX 224 /* an IQN or NQN, with the NUL */
#define PVE_MULTIPATH_MODULE "Multipath/Config.pm"

/* The kernel's connection to one portal: an iSCSI session or an NVMe controller. */
typedef struct Session {
        char name[32]; /* the session's name in sysfs */
        Portal portal;
        bool is_live;
        bool is_new;  /* some of the session's disks may not have appeared yet */
        bool is_ours; /* made for this storage; storaged never ends other sessions */
} Session;

/* A target and one of its portals, as announced by discovery. */
typedef struct Offer {
        char target[TARGET_NAME_MAX];
        Portal portal;
        unsigned group; /* iSCSI's portal group tag */
} Offer;

/* A LUN as seen through one session. */
typedef struct Disk {
        char volname[256];
        char path[32];  /* the block device of this path */
        char block[32]; /* the device to use: the multipath map, if there is one */
        char link[320]; /* udev's symlink to `block`; it is named after the WWID */
        uint64_t bytes;
} Disk;

typedef VEC(Session) Sessions;
typedef VEC(Offer) Offers;
typedef VEC(Disk) Disks;
typedef struct Target Target;

/*
 * The operations of iSCSI or NVMe. Their messages give only the cause, and the caller names the portal. They return
 * -EHOSTUNREACH if the portal doesn't answer, and -EKEYREJECTED if it refuses the node.
 */
typedef struct Transport {
        const char *type;
        unsigned port;
        const char *name_key;      /* the property with the target's name; NULL means "target" */
        const char *portals_key;   /* the scan column with the portals; NULL means "portal" */
        const char *volume_prefix; /* optional: precedes an NVMe namespace's WWID in a volume name */
        const char *initiator_file, *id_file;
        /* Optional: returns true if Proxmox VE makes the storage's sessions, so that storaged only uses them. */
        bool (*is_left_to_pve)(const Target *t);
        int (*compare_names)(const char *a, const char *b);
        /* The next four operations never wait for the network. */
        int (*get_initiator)(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
        /* Optional: reads the node's second unique identifier from `id_file`. */
        int (*get_id)(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
        int (*list_sessions)(const Target *t, Sessions *ret);
        int (*list_disks)(const Target *t, const Session *s, Disks *ret);
        /* The remaining operations may wait for the network. */
        int (*discover)(const Target *t, const Portal *p, Offers *ret, STORAGED_ERR);
        /* Tests whether the target would accept this node. Leaves no session. */
        int (*try_login)(const Target *t, const Offer *o, STORAGED_ERR);
        int (*login)(const Target *t, const Offer *o, STORAGED_ERR);
        int (*logout)(const Target *t, const Session *s, STORAGED_ERR);
        /* Optional: returns true if the session reconnects with a secret that the storage no longer has. */
        bool (*is_outdated)(const Target *t, const Session *s);
        /* Optional: does the periodic maintenance of a portal that has a session. */
        void (*update)(const Target *t, const Session *s, const Offer *o);
        /* Optional: removes what logins have stored on the node. */
        void (*forget)(const Target *t);
} Transport;

struct Target {
        const struct storaged_host *host;
        const Transport *transport;
        char *storage;
        StrList config;                     /* the properties, as alternating keys and values */
        const char *name;                   /* the target's name; NULL in a scan */
        StrList portals;                    /* the configured portals */
        char *run_dir;                      /* the directory with the result of the last login attempt at each portal */
        char *state_dir;                    /* the directory with the portals that discovery has found at each portal */
        char *link_dir;                     /* the directory with a symlink to each volume's device */
        int sys;                            /* a descriptor of /sys */
        uint64_t linked_stamp, linked_usec; /* when the links were last updated */
        void *lun_owner;                    /* a plugin that scans and links single LUNs itself; or NULL */
};

int target_new(const struct storaged_host *host, const Transport *transport, const struct storaged_config *config,
               Target **ret, STORAGED_ERR);
void target_free(void *self);
DEFINE_CLEANUP(Target *, target_free)

const char *target_get(const Target *t, const char *key);
/* The name of the property that has the target's name. */
const char *target_get_name_key(const Target *t);
/* Whether the node has that Perl module of Proxmox VE, such as "Multipath/Config.pm". */
bool target_has_pve_module(const Target *t, const char *module);
bool target_is_left_to_pve(const Target *t);
/* Reads a secret of one line. The result is "" if the storage has no such secret. */
int target_read_secret(const Target *t, const char *key, char *ret, size_t size, STORAGED_ERR);
int target_list_sessions(const Target *t, Sessions *ret, STORAGED_ERR);
/* Returns true if the name is safe as a file name, an argument, and a value in a list of options. */
bool target_name_is_valid(const char *name);
/* Returns a hash of the storage's ID and `text`, for use in names of limited length. */
uint32_t target_hash(const Target *t, const char *text);

/* Returns true if the session's entry in sysfs is recent. The result is for Session.is_new. */
bool session_entry_is_new(const Target *t, int dir, const char *name);
/* Finds a session to `portal`, or to any portal if that is NULL. Prefers a live session. */
const Session *sessions_find(const Sessions *sessions, const char *portal);

static inline bool disk_has_map(const Disk *d)
{
        return !str_eq(d->block, d->path);
}

static inline void sessions_deinit(Sessions *v)
{
        VEC_DEINIT(v);
}

static inline void offers_deinit(Offers *v)
{
        VEC_DEINIT(v);
}

static inline void disks_deinit(Disks *v)
{
        VEC_DEINIT(v);
}
