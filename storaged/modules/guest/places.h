/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lists the locations ("places") where this node's storages keep their volumes, and uses them to find out which volume
 * a guest's file is.
 */
#include "core/job/job.h"
#include "wire/guest.h"

/* A location that contains volumes: either a directory, or a prefix of the file names that QEMU uses. */
typedef struct Place {
        char *storage, *dir;
        char *prefix;   /* the prefix of the volumes' names, such as "iso/"; NULL for images */
        StrList hints;  /* the servers that distinguish this place from another with the same `dir` */
        bool is_flat;   /* the place has no subdirectories for guests */
        bool is_strict; /* matches only valid volume names; another Place matches the other files */
        bool is_remote; /* access to the directory may hang, so it is never accessed */
        bool is_whole;  /* the place covers `dir` itself and everything below it, volume or not */
} Place;

typedef struct Places {
        VEC(Place) all;
        char *volid;        /* the only volume that matters, or NULL */
        bool with_watchers; /* includes the storages that list LUNs without offering them to guests */
} Places;

void places_deinit(Places *p);
/*
 * Collects the locations where this node's storages keep their volumes. If `volid` is set, only the directories of that
 * volume's storage are accessed. Returns 0 or -ENOMEM.
 */
int places_collect(const Core *c, const char *volid, Places *ret);
/* Collects the volume locations of all storages in `config`, on whichever node. Returns 0 or -ENOMEM. */
int places_collect_all(const Core *c, const struct Config *config, Places *ret);
/*
 * Adds a place that covers the storage's whole directory, if it has one. In a volume id from that place, only the
 * storage's name is meaningful. Returns 0 or -ENOMEM.
 */
int places_add_whole(const Core *c, const struct StorageConfig *s, Places *places);
/*
 * Adds a storage's volume location by asking its plugin for the path of a volume. This is done only if the plugin
 * declares no traits and the storage's properties don't show the location. `subject` is the id of the storage or of one
 * of its volumes.
 */
int job_places_ask_plugin(Job *j, const char *subject, Places *places, struct storaged_error *err);
/* Returns the places as new arguments for a helper process, {"places", "volume"?}, or NULL if memory is short. */
json_object *places_to_args(const Places *p);
/* Like places_to_args(), for all places of this node. */
json_object *places_make_args(const Core *c);

/* The volumes that file names lead to. Only `volid` and `aliases` of each item are set. */
typedef VEC(DiskRef) Locations;
void locations_deinit(Locations *l);

typedef struct LocateQuery {
        const Places *places;
        const StrList *names; /* file names of QEMU */
        bool with_ids;        /* names that are not paths are volume ids */
        /*
         * If set to a volume or storage, only indirect paths to it, such as through a bind mount, are searched for. May
         * be NULL.
         */
        const char *subject;
} LocateQuery;

/* Appends one location for each name. */
int job_guest_locate_all(Job *j, const LocateQuery *q, Locations *ret, struct storaged_error *err);
/* Finds the volume of one file name of QEMU. The caller zeroes *ret. */
int job_guest_locate(Job *j, const char *name, DiskRef *ret, struct storaged_error *err);
/*
 * Chooses, among the possible volume ids of a disk reference, the id whose volume exists. There may be several ids
 * because storages of two types may share a volume group. For a whole LUN, the id that has a lease is preferred,
 * because the LUN can't be activated under another id.
 */
int job_guest_choose_volume(Job *j, DiskRef *n, struct storaged_error *err);
/* Calls job_guest_choose_volume() for each disk reference of the guest. */
int job_guest_choose_volumes(Job *j, Guest *g, struct storaged_error *err);
/*
 * Drops the guest's volume ids on storages that list LUNs without offering them to guests, unless the id has a lease.
 * Use this on references that were located with `with_watchers`.
 */
void job_guest_drop_watchers(Job *j, Guest *g);
/*
 * Returns 1 if `storage` also contains the volume `volid`, because it uses the same directory, volume group or pool as
 * the volume's own storage. Otherwise returns 0.
 */
int job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err);
/* 1 if the volume is a symbolic link, else 0. */
int job_is_link(Job *j, const char *volid, struct storaged_error *err);
/* Returns the id of the volume that has this file name of QEMU, as a JSON string. Without one, *ret is not set. */
int job_guest_find_volid(Job *j, const char *name, json_object **ret, struct storaged_error *err);
