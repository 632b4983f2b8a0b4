/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What monitoring remembers about each storage in storage.cfg. */
#include "base/strmap.h"
#include "core/core.h"
#include "modules/health/monitor/series.h"

typedef struct Monitor Monitor;

typedef struct WatchedStorage {
        LIST_ENTRY(WatchedStorage) entry;
        StrMapEntry by_id;
        /* hashes of the storage's definition, location and state, to detect changes */
        uint64_t definition, location, state;
        uint64_t published_used, published_total, published_usec;
        bool is_touched;   /* a volume has changed, so the status is to be refreshed */
        json_object *luns; /* the LUNs that the storage is on, as its status shows them; or NULL */
        /* [{wwid, kind, pvs}]: LUNs with a copy of the volume group, or another group of its name; or NULL */
        json_object *lookalikes;
        json_object *open_twice; /* [{volume, node}]: volumes that are open both here and on that node; or NULL */
        bool are_openers_known;
        char namesake[64];       /* another node with this node's initiator name, or "" */
        uint64_t initiator_usec; /* when the names were last compared */

        SeriesPoint minute; /* samples that are not in the history yet */
        Forecast forecast;

        uint64_t inspected_usec; /* when the health checks and volume count last ran, or 0 if they are due */
        char *health;            /* JSON array of the checks that warn or fail; NULL: unknown */
        bool is_inspection_requested;
        unsigned n_postponements; /* rounds that have left out its due inspection, because it was busy */
        bool locks_guests_out;    /* a health check says that guests can't write their disks */
        unsigned n_warnings, n_errors;
        bool are_volumes_known;
        uint64_t n_volumes, volume_bytes;
        char id[];
} WatchedStorage;

typedef struct StorageWatch {
        LIST_HEAD(, WatchedStorage) items;
        StrMap by_id;
        sd_event_source *timer;
        json_object *unseen_pvs; /* the UUIDs of lookalikes' physical volumes that LVM does not see; or NULL */
} StorageWatch;

/* Forgets all storages. */
void storage_watch_deinit(StorageWatch *w);
/* Returns the storage's entry or NULL. The entry is valid until storage.cfg is read again. */
WatchedStorage *storage_watch_find(const Monitor *m, const char *id);
/* Updates the entries after storage.cfg has changed. */
void storage_watch_sync(Monitor *m);
/* Records and publishes the storage's status after a refresh. */
void storage_watch_take_status(Monitor *m, const char *id);
/* Schedules a refresh, because one of the storage's volumes has changed. */
void storage_watch_touch(Monitor *m, const char *id);
/* Assigns the LUNs of a new inventory to their storages. */
void storage_watch_take_luns(Monitor *m);
/* Returns the storage's LUNs, borrowed, or NULL. */
json_object *storage_watch_get_luns(const Core *c, const char *id);
/* Publishes the storage's status because its problems have changed, although the plugin's status has not. */
void storage_watch_announce(Monitor *m, const char *id);
