/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines the state of a LUN and renders it as JSON. The state is the worst problem, and `reason` explains it.
 * Different sizes or identities of the paths are the worst, because using such a LUN destroys data.
 */
#include "multipath/lun.h"

#include <stdio.h>
#include <string.h>

#include "base/message.h"
#include "wire/json.h"
#include "multipath/nvme.h"
#include "common/sysfs.h"
#include "common/use.h"

static const MapPath *map_path_of(const Lun *l, const DiskPath *p)
{
        for (size_t i = 0; l->map && i < l->map->n_paths; i++)
                if (strcmp(l->map->paths[i].dev, p->dev) == 0)
                        return &l->map->paths[i];
        return NULL;
}

static bool is_usable(const Lun *l, const DiskPath *p)
{
        const MapPath *m = map_path_of(l, p);

        if (strcmp(p->state, "running") != 0 || p->is_gone)
                return false;
        return l->map ? m && map_path_is_usable(m) : nvme_is_usable(p);
}

size_t lun_count_usable(const Lun *l)
{
        size_t n = 0;

        for (size_t i = 0; i < l->n_paths; i++)
                n += is_usable(l, l->paths[i]);
        return n;
}

/* --- problems */

/* Finds a path in the map whose disk now has another identity. */
static bool find_impostor(const Lun *l, char *reason, size_t size)
{
        for (size_t i = 0; i < l->n_paths; i++) {
                const DiskPath *p = l->paths[i];

                if (vpd_is_other(p->live_names[0] ? p->live_names : p->names, p->names, l->wwid)) {
                        (void) snprintf(reason, size,
                                        PUBLIC_MSG(LUN_REASSIGNED,
                                                   "path %s now leads to LUN %s, because the array reassigned the LUN "
                                                   "number; run pvesm lun scan",
                                                   device, wwid),
                                        p->dev, p->wwid);
                        return true;
                }
        }
        return false;
}

static bool find_other_size(const Lun *l, char *reason, size_t size)
{
        for (size_t i = 0; i < l->n_paths; i++) {
                const DiskPath *p = l->paths[i];

                uint64_t bytes = p->live_bytes ? p->live_bytes : p->bytes;

                if (bytes != 0 && bytes != l->bytes && strcmp(p->state, "running") == 0) {
                        (void) snprintf(reason, size,
                                        PUBLIC_MSG(LUN_SIZES_DIFFER,
                                                   "path %s has %llu bytes, but %s has %llu; run pvesm lun resize",
                                                   device, bytes, other, other_bytes),
                                        p->dev, (unsigned long long) bytes, l->block, (unsigned long long) l->bytes);
                        return true;
                }
        }
        return false;
}

static bool is_write_protected(const Lun *l)
{
        for (size_t i = 0; i < l->n_paths; i++)
                if (l->paths[i]->is_write_protected && is_usable(l, l->paths[i]))
                        return true;
        return false;
}

static bool needs_map(const Lun *l)
{
        const char *t = l->n_paths > 0 ? l->paths[0]->transport : "";

        if (strcmp(t, "nvme") == 0) /* uses the kernel's own multipath, or a single controller */
                return l->n_paths > 1 && !strchr(l->paths[0]->dev + strlen("nvme"), 'c');
        return l->n_paths > 1 || strcmp(t, "fc") == 0 || strcmp(t, "iscsi") == 0;
}

static const char *judge(const Lun *l, size_t n_usable, char *reason, size_t size)
{
        if (find_impostor(l, reason, size))
                return "changed";
        if (find_other_size(l, reason, size))
                return "changed";
        if (n_usable == 0) {
                (void) snprintf(reason, size, "%s",
                                l->n_paths == 0        ? PUBLIC_MSG(LUN_MAP_EMPTY, "the map has no path left")
                                : l->paths[0]->is_gone ? PUBLIC_MSG(LUN_GONE, "the array no longer has this LUN")
                                                       : PUBLIC_MSG(LUN_NO_PATH, "no path is usable"));
                return "failed";
        }
        if (!l->dm[0] && needs_map(l)) {
                (void) snprintf(reason, size, PUBLIC_MSG(LUN_NO_MAP, "multipathd has not created a map for it"));
                return "nomap";
        }
        if (is_write_protected(l)) {
                (void) snprintf(reason, size, MSG(ARRAY_HAS_WRITE_PROTECTED, "the array has write-protected it"));
                return "degraded";
        }
        if (n_usable < l->n_paths) {
                (void) snprintf(reason, size, PUBLIC_MSG(LUN_PATHS_LOST, "%zu of %zu paths are usable", count, total),
                                n_usable, l->n_paths);
                return "degraded";
        }
        return "ok";
}

/* --- users */

/* For a working map it is enough to check the map: it holds its paths exclusively. */
static void add_use(json_object *o, const Lun *l, int sys)
{
        Use u = { .sys = sys,
                  .mountinfo = l->mountinfo,
                  .holders = json_object_new_array(),
                  .mounts = json_object_new_array() };

        if (l->dm[0] || l->n_paths == 0)
                use_add(&u, l->block);
        for (size_t i = 0; i < l->n_paths; i++)
                if (!l->dm[0] || strcmp(l->paths[i]->map, l->dm) != 0)
                        use_add(&u, l->paths[i]->dev);
        json_add_new(o, "holders", u.holders);
        json_add_new(o, "mounts", u.mounts);
        if (l->dm[0])
                json_add_int(o, "n_open", u.n_open > 0 ? u.n_open : 0);
}

/* --- output */

/* Returns the address of the node's port, or "". With iSCSI and NVMe, all ports have the same initiator name. */
static const char *get_source(const DiskPath *p, const MapPath *m)
{
        if (m && strcmp(p->transport, "iscsi") == 0 && strcmp(m->adapter, "[undef]") != 0)
                return m->adapter;
        return p->source;
}

static json_object *path_to_json(const Lun *l, const DiskPath *p, int sys)
{
        const MapPath *m = map_path_of(l, p);
        json_object *o = json_object_new_object();

        json_add_text(o, "dev", p->dev);
        json_add_text(o, "hctl", p->hctl);
        json_add_text(o, "transport", p->transport);
        json_add_int(o, "size", (int64_t) p->bytes);
        json_add_text(o, "state", p->state);
        json_add_int(o, "usable", is_usable(l, p));
        if (!is_usable(l, p))
                json_add_uint(o, "timeout", path_read_timeout(p, sys));
        if (m) {
                json_add_text(o, "dm_state", m->dm_state);
                json_add_text(o, "checker", m->checker);
                json_add_int(o, "group", m->group);
                json_add_int(o, "priority", m->priority);
                if (m->is_marginal)
                        json_add_int(o, "marginal", 1);
        }
        json_add_text(o, "alua", p->access_state);
        if (p->port_group >= 0)
                json_add_int(o, "port_group", p->port_group);
        json_add_text(o, "initiator", p->initiator);
        json_add_text(o, "source", get_source(p, m));
        json_add_text(o, "target", p->target);
        json_add_text(o, "portal", p->portal);
        json_add_text(o, "port_state", p->port_state);
        if (p->wwid[0] && strcmp(p->wwid, l->wwid) != 0 && !vpd_has_name(p->names, l->wwid))
                json_add_text(o, "wwid", p->wwid);
        return o;
}

/* The LUN also gets the first of their groups as its own. */
static void add_partitions(json_object *o, const Content *c)
{
        json_object *rows = json_object_new_array();

        for (const ContentPartition *p = c->partitions; p < c->partitions + c->n_partitions; p++) {
                json_object *row = json_object_new_object();

                json_add_int(row, "number", p->number);
                json_add_string(row, "vg", p->label.vg);
                json_add_text(row, "pv_uuid", p->label.pv_uuid);
                json_add_text(row, "vg_uuid", p->label.vg_uuid);
                json_push(rows, row);
                if (p->label.vg[0] && !json_get(o, "vg")) {
                        json_add_text(o, "vg", p->label.vg);
                        json_add_text(o, "lock_type", p->label.lock_type);
                }
        }
        json_add_new(o, "partitions", rows);
}

static void add_content(json_object *o, const Content *c)
{
        json_add_text(o, "content", c ? c->kind : "unknown");
        if (!c)
                return;
        json_add_text(o, "signature", c->signature);
        json_add_text(o, "label", c->label);
        json_add_text(o, "uuid", c->uuid);
        json_add_text(o, "content_reason", c->reason);
        if (c->n_partitions > 0)
                add_partitions(o, c);
        if (strcmp(c->kind, "pv") == 0) {
                json_add_string(o, "vg", c->vg);
                json_add_text(o, "pv_uuid", c->pv_uuid);
                json_add_text(o, "vg_uuid", c->vg_uuid);
                json_add_text(o, "lock_type", c->lock_type);
        }
}

/* The LUN's other names. */
static void add_other_names(json_object *o, const Lun *l)
{
        char names[VPD_NAMES_MAX];
        json_object *list;

        if (l->n_paths == 0 || !l->paths[0]->names[0])
                return;
        list = json_object_new_array();
        memcpy(names, l->paths[0]->names, sizeof(names));
        for (char *at = strtok(names, " "); at; at = strtok(NULL, " "))
                if (strcmp(at, l->wwid) != 0)
                        json_push(list, json_object_new_string(at));
        json_add_new(o, "names", list);
}

static void add_names(json_object *o, const Lun *l)
{
        char text[320];

        add_other_names(o, l);

        if (l->dm[0]) {
                json_add_text(o, "name", l->name);
                (void) snprintf(text, sizeof(text), "/dev/mapper/%s", l->name);
                json_add_text(o, "device", text);
                json_add_text(o, "dm", l->dm);
                (void) snprintf(text, sizeof(text), "/dev/disk/by-id/dm-uuid-mpath-%s", l->wwid);
                json_add_text(o, "by_id", text);
        } else if (l->block[0]) {
                (void) snprintf(text, sizeof(text), "/dev/%s", l->block);
                json_add_text(o, "device", text);
        }
}

static bool can_discard(const Lun *l, int sys)
{
        char path[96];

        (void) snprintf(path, sizeof(path), "block/%.31s/queue/discard_max_bytes", l->block);
        return sysfs_number(sys, path, 0) > 0;
}

json_object *lun_to_json(const Lun *l, int sys)
{
        json_object *o = json_object_new_object(), *paths = json_object_new_array();
        const DiskPath *first = l->n_paths > 0 ? l->paths[0] : NULL;
        size_t n_usable = lun_count_usable(l);
        char reason[512] = "";

        json_add_text(o, "wwid", l->wwid);
        add_names(o, l);
        json_add_int(o, "size", (int64_t) l->bytes);
        if (first) {
                json_add_text(o, "vendor", first->vendor);
                json_add_text(o, "product", first->model);
                json_add_text(o, "serial", first->serial);
                json_add_text(o, "transport", first->transport);
                if (strcmp(first->transport, "nvme") == 0 && first->initiator[0])
                        json_add_int(o, "fabric", 1);
        }
        json_add_text(o, "state", judge(l, n_usable, reason, sizeof(reason)));
        json_add_text(o, "reason", reason);
        json_add_int(o, "n_paths", (int64_t) l->n_paths);
        json_add_int(o, "n_active", (int64_t) n_usable);
        if (is_write_protected(l))
                json_add_int(o, "read_only", 1);
        if (can_discard(l, sys))
                json_add_int(o, "discard", 1);
        if (l->map)
                json_add_text(o, "queueing", l->map->queueing);
        add_content(o, l->content);
        add_use(o, l, sys);
        for (size_t i = 0; i < l->n_paths; i++)
                json_push(paths, path_to_json(l, l->paths[i], sys));
        json_add_new(o, "paths", paths);
        return o;
}
