/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A storage that is one target behind several portals, and what its transport has to provide. */
#include <storaged/plugin.h>

#include "base/macro.h"
#include "base/str.h"
#include "base/vec.h"
#include "common-san/portal.h"

#define TARGET_NAME_MAX 224 /* an IQN or NQN, with the NUL */
#define PVE_MULTIPATH_MODULE "Multipath/Config.pm"

/* The kernel's connection to one portal: an iSCSI session or an NVMe controller. */
typedef struct Session {
        char name[32]; /* in sysfs */
        Portal portal;
        bool is_live;
        bool is_new;  /* its disks may still be on their way */
        bool is_ours; /* made for this storage; no other is ever ended */
} Session;

/* What a portal announces. */
typedef struct Offer {
        char target[TARGET_NAME_MAX];
        Portal portal;
        unsigned group; /* iSCSI's portal group tag */
} Offer;

/* A LUN, as one session has it. */
typedef struct Disk {
        char volname[256];
        char path[32];  /* its own device */
        char block[32]; /* the device to use: its multipath map, if it has one */
        char link[320]; /* udev's link to that; it follows the WWID */
        uint64_t bytes;
} Disk;

typedef VEC(Session) Sessions;
typedef VEC(Offer) Offers;
typedef VEC(Disk) Disks;
typedef struct Target Target;

/* Errors give only the cause; the caller names the portal. -EHOSTUNREACH: no answer; -EKEYREJECTED: refused. */
typedef struct Transport {
        const char *type;
        unsigned port;
        const char *name_key;      /* the property with the target's name; NULL: "target" */
        const char *portals_key;   /* the column of a scan with its portals; NULL: "portal" */
        const char *volume_prefix; /* before the WWID of an NVMe namespace; or NULL */
        const char *initiator_file, *id_file;
        /* Whether Proxmox VE makes the storage's sessions, so that storaged only uses them; or NULL. */
        bool (*is_left_to_pve)(const Target *t);
        int (*compare_names)(const char *a, const char *b);
        /* These never wait for the network. */
        int (*get_initiator)(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
        /* A second name that must be unique, from `id_file`; or NULL. */
        int (*get_id)(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
        int (*list_sessions)(const Target *t, Sessions *ret);
        int (*list_disks)(const Target *t, const Session *s, Disks *ret);
        /* These may. */
        int (*discover)(const Target *t, const Portal *p, Offers *ret, STORAGED_ERR);
        /* Whether the target would accept this node. Leaves no session. */
        int (*try_login)(const Target *t, const Offer *o, STORAGED_ERR);
        int (*login)(const Target *t, const Offer *o, STORAGED_ERR);
        int (*logout)(const Target *t, const Session *s, STORAGED_ERR);
        /* Whether the session reconnects with a secret that the storage no longer has; or NULL. */
        bool (*is_outdated)(const Target *t, const Session *s);
        /* Upkeep of a portal that has a session; or NULL. */
        void (*update)(const Target *t, const Session *s, const Offer *o);
        /* Removes what logins have stored on the node; or NULL. */
        void (*forget)(const Target *t);
} Transport;

struct Target {
        const struct storaged_host *host;
        const Transport *transport;
        char *storage;
        StrList config;                     /* key, value, key, … */
        const char *name;                   /* NULL in a scan */
        StrList portals;                    /* the configured ones */
        char *run_dir;                      /* the last attempt on each portal */
        char *state_dir;                    /* what each portal has announced */
        char *link_dir;                     /* a link for each volume */
        int sys;                            /* /sys */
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
/* A secret of one line; "" if the storage has none. */
int target_read_secret(const Target *t, const char *key, char *ret, size_t size, STORAGED_ERR);
int target_list_sessions(const Target *t, Sessions *ret, STORAGED_ERR);
/* Such a name is safe as a file name, an argument, and a value in a list of options. */
bool target_name_is_valid(const char *name);
/* Stands for the storage and `text` in names of limited length. */
uint32_t target_hash(const Target *t, const char *text);

/* For Session.is_new, from its entry in sysfs. */
bool session_entry_is_new(const Target *t, int dir, const char *name);
/* Prefers a live one. `portal` NULL: to any portal. */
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
