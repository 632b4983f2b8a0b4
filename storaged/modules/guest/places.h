/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where this node's storages keep their volumes, and so which volume a guest's file is. */
#include "core/job/job.h"
#include "wire/guest.h"

/* A directory, or the beginning of QEMU's file names, in which volumes are entries. */
typedef struct Place {
        char *storage, *dir;
        char *prefix;   /* of the volumes' names: "iso/"; NULL: they are images */
        StrList hints;  /* the servers that tell it from another place with the same `dir` */
        bool is_flat;   /* it has no subdirectories for guests */
        bool is_strict; /* a file without a valid name is left to the place for loose files */
        bool is_remote; /* it is not touched, because it may hang */
        bool is_whole;  /* it has `dir` itself and all that is below it, volume or not */
} Place;

typedef struct Places {
        VEC(Place) all;
        char *volid;        /* the only volume that matters, or NULL */
        bool with_watchers; /* also the storages that only watch LUNs */
} Places;

void places_deinit(Places *p);
/* Those of this node. With `volid`, the directories of other storages are not touched. 0 or -ENOMEM. */
int places_collect(const Core *c, const char *volid, Places *ret);
/* Those of all nodes, as `config` defines them. 0 or -ENOMEM. */
int places_collect_all(const Core *c, const struct Config *config, Places *ret);
/* Adds the storage's whole directory, if it has one. Of an id found there, only the storage counts. 0 or -ENOMEM. */
int places_add_whole(const Core *c, const struct StorageConfig *s, Places *places);
/*
 * Adds the place of a storage whose plugin declares no traits, if its properties don't show one. That plugin is asked
 * for the path of a volume. `subject` is the storage or one of its volumes.
 */
int job_places_ask_plugin(Job *j, const char *subject, Places *places, struct storaged_error *err);
/* The arguments that tell them to an agent: {"places", "volume"?}. New reference; NULL: out of memory. */
json_object *places_to_args(const Places *p);
/* The same for all places of this node. */
json_object *places_make_args(const Core *c);

/* Only their `volid` and `aliases` matter. */
typedef VEC(DiskRef) Locations;
void locations_deinit(Locations *l);

typedef struct LocateQuery {
        const Places *places;
        const StrList *names; /* file names of QEMU */
        bool with_ids;        /* those that are no paths are volume ids */
        const char *subject; /* a volume or storage: looks only for a second way to it, such as a bind mount; or NULL */
} LocateQuery;

/* Appends one location for each name. */
int job_guest_locate_all(Job *j, const LocateQuery *q, Locations *ret, struct storaged_error *err);
/* The location of one file name of QEMU. *ret is zeroed before. */
int job_guest_locate(Job *j, const char *name, DiskRef *ret, struct storaged_error *err);
/*
 * Of its aliases, picks the one that exists: storages of two types may share a volume group. For a whole LUN, the one
 * that has a lease comes first, as no other can be activated.
 */
int job_guest_choose_volume(Job *j, DiskRef *n, struct storaged_error *err);
/* The same for each need of the guest. */
int job_guest_choose_volumes(Job *j, Guest *g, struct storaged_error *err);
/* For needs that were located `with_watchers`: keeps the id on such a storage only if it has a lease. */
int job_guest_drop_watchers(Job *j, Guest *g, struct storaged_error *err);
/* 1 if that storage has this very volume, too, because both are on one directory, volume group or pool; else 0. */
int job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err);
/* 1 if the volume is a symbolic link, else 0. */
int job_is_link(Job *j, const char *volid, struct storaged_error *err);
/* Replies with the id of the volume that has this file name of QEMU, or with null. */
void guest_locate(Core *c, const char *name, reply_fn fn, void *userdata);
