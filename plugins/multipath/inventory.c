/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The inventory of a node. A disk in a multipath map is a path of that map's LUN, even if the disk reports another
 * identity, which is then shown as a problem. Any other disk belongs to the LUN that it reports. The content of a LUN
 * is read when the LUN appears, when its size or map changes, and when the caller says that it may have changed.
 */
#include "multipath/inventory.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "wire/json.h"
#include "multipath/lun.h"
#include "wire/json-rows.h"
#include "common/sysfs.h"

typedef struct LunTable {
        Lun *items;
        size_t n, size;
} LunTable;

static void table_deinit(LunTable *t)
{
        for (size_t i = 0; i < t->n; i++)
                free(t->items[i].paths);
        free(t->items);
}

void inventory_deinit(Inventory *inv)
{
        path_list_deinit(&inv->paths);
        kernel_maps_deinit(&inv->maps);
        for (size_t i = 0; i < inv->n_known; i++)
                content_deinit(&inv->known[i].content);
        free(inv->known);
        *inv = (Inventory) { 0 };
}

/* --- combining disks and maps */

static Lun *table_at(LunTable *t, const char *wwid)
{
        for (size_t i = 0; i < t->n; i++)
                if (strcmp(t->items[i].wwid, wwid) == 0)
                        return &t->items[i];
        if (t->n == t->size) {
                size_t size = t->size ? t->size * 2 : 32;
                Lun *more = reallocarray(t->items, size, sizeof(*more));

                if (!more)
                        return NULL;
                t->items = more;
                t->size = size;
        }
        t->items[t->n] = (Lun) { 0 };
        (void) snprintf(t->items[t->n].wwid, sizeof(t->items[t->n].wwid), "%s", wwid);
        return &t->items[t->n++];
}

static int lun_add_path(Lun *l, const DiskPath *p)
{
        if (l->n_paths == l->size_paths) {
                size_t size = l->size_paths ? l->size_paths * 2 : 8;
                const DiskPath **more = reallocarray(l->paths, size, sizeof(*more));

                if (!more)
                        return -ENOMEM;
                l->paths = more;
                l->size_paths = size;
        }
        l->paths[l->n_paths++] = p;
        return 0;
}

static void put_block(Lun *l, int sys, const char *dm)
{
        char path[64];

        (void) snprintf(l->dm, sizeof(l->dm), "%s", dm);
        (void) snprintf(l->block, sizeof(l->block), "%s", dm);
        (void) snprintf(path, sizeof(path), "block/%.31s/size", dm);
        l->bytes = sysfs_number(sys, path, 0) * 512;
}

/* Adds all maps of the kernel, even if multipathd doesn't report them. */
static int table_add_maps(LunTable *t, const Inventory *inv, const InventoryRound *round)
{
        Lun *l;

        for (size_t i = 0; i < inv->maps.n; i++) {
                const KernelMap *m = &inv->maps.items[i];

                if (!m->wwid || !*m->wwid)
                        continue;
                l = table_at(t, m->wwid);
                if (!l)
                        return -ENOMEM;
                (void) snprintf(l->name, sizeof(l->name), "%s", m->name);
                put_block(l, round->sys, m->dm);
        }
        for (size_t i = 0; i < round->maps->n; i++) {
                if (!vpd_wwid_is_valid(round->maps->maps[i].wwid))
                        continue;
                l = table_at(t, round->maps->maps[i].wwid);
                if (!l)
                        return -ENOMEM;
                l->map = &round->maps->maps[i];
        }
        return 0;
}

/* The LUN of a disk: from its map, else from the disk itself. */
static const char *wwid_of(const LunTable *t, const Inventory *inv, const MapList *maps, const DiskPath *p)
{
        const KernelMap *k = p->map[0] ? kernel_maps_find(&inv->maps, p->map) : NULL;
        const Map *m = NULL;

        if (map_list_find_path(maps, p->dev, &m))
                return m->wwid;
        if (k && k->wwid)
                return k->wwid;
        for (size_t i = 0; i < t->n; i++) /* a path that is not in its map yet */
                if (t->items[i].dm[0] && vpd_has_name(p->names, t->items[i].wwid))
                        return t->items[i].wwid;
        return p->wwid;
}

static int table_add_paths(LunTable *t, const Inventory *inv, const MapList *maps)
{
        for (size_t i = 0; i < inv->paths.n; i++) {
                const DiskPath *p = &inv->paths.items[i];
                const char *wwid = wwid_of(t, inv, maps, p);
                Lun *l;

                if (!vpd_wwid_is_valid(wwid))
                        continue; /* its LUN is unknown */
                l = table_at(t, wwid);
                if (!l || (!p->is_head && lun_add_path(l, p) < 0))
                        return -ENOMEM;
                if (!l->block[0] || p->is_head) {
                        (void) snprintf(l->block, sizeof(l->block), "%s", p->dev);
                        l->bytes = p->bytes;
                }
        }
        return 0;
}

static int by_wwid(const void *a, const void *b)
{
        return strcmp(((const Lun *) a)->wwid, ((const Lun *) b)->wwid);
}

/* --- content */

static bool list_has(const char *words, const char *word)
{
        size_t n = strlen(word);

        for (const char *at = words ? strstr(words, word) : NULL; at; at = strstr(at + 1, word))
                if ((at == words || at[-1] == ' ') && (at[n] == ' ' || at[n] == '\0'))
                        return true;
        return false;
}

static KnownContent *known_at(Inventory *inv, const Lun *l)
{
        KnownContent *k;

        for (size_t i = 0; i < inv->n_known; i++)
                if (strcmp(inv->known[i].wwid, l->wwid) == 0)
                        return &inv->known[i];
        if (inv->n_known == inv->size_known) {
                size_t size = inv->size_known ? inv->size_known * 2 : 32;

                k = reallocarray(inv->known, size, sizeof(*k));
                if (!k)
                        return NULL;
                inv->known = k;
                inv->size_known = size;
        }
        k = &inv->known[inv->n_known++];
        *k = (KnownContent) { .is_stale = true };
        (void) snprintf(k->wwid, sizeof(k->wwid), "%s", l->wwid);
        return k;
}

static bool must_look(const KnownContent *k, const Lun *l, const char *changed)
{
        if (strcmp(k->dev, l->block) != 0 || k->bytes != l->bytes || k->is_stale || list_has(changed, "all") ||
            list_has(changed, l->block))
                return true;
        for (size_t i = 0; i < l->n_paths; i++)
                if (list_has(changed, l->paths[i]->dev))
                        return true;
        return false;
}

/* Holds the device's name, which the probe only borrows. */
typedef struct Wanted {
        ContentProbe probe;
        size_t known;
        char device[320];
} Wanted;

static void want(Inventory *inv, const Lun *l, const char *changed, Wanted *w, size_t *n)
{
        KnownContent *k = known_at(inv, l);

        if (!k)
                return;
        k->is_seen = true;
        if (!must_look(k, l, changed))
                return;
        content_deinit(&k->content);
        k->bytes = l->bytes;
        (void) snprintf(k->dev, sizeof(k->dev), "%s", l->block);
        if (lun_count_usable(l) == 0 || l->bytes == 0) {
                k->content = (Content) { .kind = "unknown", .reason = PUBLIC_MSG(LUN_NO_PATH, "no path is usable") };
                k->is_stale = true; /* read it again when a path returns */
                return;
        }
        k->is_stale = false;
        w[*n].known = (size_t) (k - inv->known);
        if (l->dm[0])
                (void) snprintf(w[*n].device, sizeof(w[*n].device), "/dev/mapper/%s", l->name);
        else
                (void) snprintf(w[*n].device, sizeof(w[*n].device), "/dev/%s", l->block);
        (*n)++;
}

static int look_at_content(Inventory *inv, LunTable *t, const char *changed)
{
        AUTO(freep) Wanted *wanted = calloc(t->n ? t->n : 1, sizeof(*wanted));
        AUTO(freep) ContentProbe *probes = calloc(t->n ? t->n : 1, sizeof(*probes));
        size_t n = 0, kept = 0;

        if (!wanted || !probes)
                return -ENOMEM;
        for (size_t i = 0; i < inv->n_known; i++)
                inv->known[i].is_seen = false;
        for (size_t i = 0; i < t->n; i++)
                want(inv, &t->items[i], changed, wanted, &n);
        for (size_t i = 0; i < n; i++)
                probes[i].device = wanted[i].device;
        content_probe(probes, n);
        for (size_t i = 0; i < n; i++)
                inv->known[wanted[i].known].content = probes[i].content;
        for (size_t i = 0; i < inv->n_known; i++)
                if (inv->known[i].is_seen)
                        inv->known[kept++] = inv->known[i];
                else
                        content_deinit(&inv->known[i].content);
        inv->n_known = kept;
        for (size_t i = 0; i < t->n; i++)
                for (size_t k = 0; k < inv->n_known; k++)
                        if (strcmp(inv->known[k].wwid, t->items[i].wwid) == 0)
                                t->items[i].content = &inv->known[k].content;
        return 0;
}

/* --- everything */

static void distrust(Inventory *inv, const char *changed)
{
        if (list_has(changed, "all")) {
                path_list_distrust(&inv->paths, NULL);
                return;
        }
        for (size_t i = 0; changed && i < inv->paths.n; i++)
                if (list_has(changed, inv->paths.items[i].dev))
                        path_list_distrust(&inv->paths, inv->paths.items[i].dev);
}

bool inventory_needs_daemon(json_object *lun)
{
        const char *t = json_get_string(lun, "transport");

        return json_get(lun, "dm") || str_eq(t, "fc") || str_eq(t, "iscsi") || str_eq(t, "sas");
}

/* The kernel itself joins the paths of NVMe. A SAS disk with one path is inside the node. */
static bool has_only_nvme(json_object *luns)
{
        bool has_nvme = false;
        json_object *lun;

        for (size_t i = 0; (lun = json_get_row(luns, i)); i++) {
                bool is_inside = str_eq(json_get_string(lun, "transport"), "sas") && !json_get(lun, "dm") &&
                                 json_count_rows(json_get(lun, "paths")) == 1;

                if (inventory_needs_daemon(lun) && !is_inside)
                        return false;
                has_nvme |= json_get(lun, "fabric") != NULL;
        }
        return has_nvme;
}

/* absent: multipathd is not running. kernel: the maps come from the kernel, so they are complete without multipathd. */
static json_object *daemon_to_json(const InventoryRound *round, json_object *luns)
{
        json_object *o = json_object_new_object();

        json_add_int(o, "running", round->maps_error == NULL);
        json_add_int(o, "absent", round->has_no_daemon);
        json_add_int(o, "kernel", 1);
        if (!round->has_no_daemon || !has_only_nvme(luns))
                json_add_text(o, "error", round->maps_error);
        return o;
}

/* Disks first: then a map that is created meanwhile is found through its disks. */
static int refresh(Inventory *inv, int sys)
{
        int r = path_list_refresh(&inv->paths, sys);

        if (r >= 0)
                r = kernel_maps_refresh(&inv->maps, sys);
        for (size_t i = 0; r >= 0 && i < inv->paths.n; i++)
                r = kernel_maps_find_holder(&inv->maps, sys, inv->paths.items[i].dev, inv->paths.items[i].map);
        return r == -ENOENT ? 0 : r; /* no /sys/block: no disks */
}

int inventory_collect(Inventory *inv, const InventoryRound *round, json_object **ret)
{
        AUTO(table_deinit) LunTable t = { 0 };
        AUTO_JSON *o = json_object_new_object();
        json_object *rows;
        int r;

        if (!o)
                return -ENOMEM;
        distrust(inv, round->changed);
        r = refresh(inv, round->sys);
        if (r < 0)
                return r;
        /* No event tells that write protection has ended. */
        if (list_has(round->changed, "all") || path_list_has_write_protected(&inv->paths))
                path_list_ask(&inv->paths);
        r = table_add_maps(&t, inv, round);
        if (r >= 0)
                r = table_add_paths(&t, inv, round->maps);
        if (r >= 0 && !round->without_content)
                r = look_at_content(inv, &t, round->changed);
        if (r < 0)
                return r;
        if (t.n > 0)
                qsort(t.items, t.n, sizeof(*t.items), by_wwid);
        rows = json_object_new_array();
        for (size_t i = 0; i < t.n; i++) {
                t.items[i].mountinfo = round->mountinfo;
                json_push(rows, lun_to_json(&t.items[i], round->sys));
        }
        json_add_new(o, "luns", rows);
        json_add_new(o, "ports", inventory_ports(round->sys));
        json_add_new(o, "multipathd", daemon_to_json(round, rows));
        *ret = TAKE(o);
        return 0;
}
