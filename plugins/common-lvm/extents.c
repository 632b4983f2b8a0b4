/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The text is parsed by libdevmapper, as in LVM itself. A report on all segments would tell the same, but would double
 * the time that a guest waits for its thin disk to grow.
 */
#include "common-lvm/extents.h"

#include <stdlib.h>
#include <string.h>

#include <libdevmapper.h>

#include "base/alloc.h"
#include "base/str.h"

#define UUID_LETTERS 32

typedef struct dm_config_node Node;

struct ExtentMap {
        struct dm_config_tree *tree;
        const Node *pvs, *lvs; /* the first section of each kind, or NULL */
        uint64_t extent;       /* sectors */
        uint64_t seqno;
};

static const Node *find_member(const Node *section, const char *key)
{
        for (const Node *n = section ? section->child : NULL; n; n = n->sib)
                if (str_eq(n->key, key))
                        return n;
        return NULL;
}

static const struct dm_config_value *get_value(const Node *section, const char *key)
{
        const Node *n = find_member(section, key);

        return n ? n->v : NULL;
}

static uint64_t to_number(const struct dm_config_value *v)
{
        return v && v->type == DM_CFG_INT ? (uint64_t) v->v.i : 0;
}

static const char *to_text(const struct dm_config_value *v)
{
        return v && v->type == DM_CFG_STRING ? v->v.str : "";
}

static const Node *get_first(const Node *group, const char *key)
{
        const Node *list = find_member(group, key);

        return list ? list->child : NULL;
}

static bool is_same_uuid(const char *a, const char *b)
{
        for (int i = 0; i < UUID_LETTERS; i++, a++, b++) {
                a += *a == '-';
                b += *b == '-';
                if (!*a || *a != *b)
                        return false;
        }
        return true;
}

static const Node *find_by_uuid(const Node *first, const char *uuid)
{
        for (const Node *n = first; n; n = n->sib)
                if (is_same_uuid(to_text(get_value(n, "id")), uuid))
                        return n;
        return NULL;
}

void extent_map_freep(ExtentMap **map)
{
        if (*map && (*map)->tree)
                dm_config_destroy((*map)->tree);
        free(*map);
        *map = NULL;
}

ExtentMap *extent_map_parse(const char *text)
{
        ExtentMap *map = xcalloc(1, sizeof(*map));
        const Node *group = NULL;

        map->tree = dm_config_create();
        if (map->tree && dm_config_parse_without_dup_node_check(map->tree, text, text + strlen(text)))
                group = map->tree->root;
        while (group && !find_member(group, "extent_size"))
                group = group->sib;
        map->extent = to_number(get_value(group, "extent_size"));
        map->seqno = to_number(get_value(group, "seqno"));
        map->pvs = get_first(group, "physical_volumes");
        map->lvs = get_first(group, "logical_volumes");
        if (map->extent == 0 || !map->pvs)
                extent_map_freep(&map);
        return map;
}

uint64_t extent_map_get_seqno(const ExtentMap *map)
{
        return map->seqno;
}

/* Returns the name of the physical volume and the first extent there, or NULL if the segment is not linear. */
static const struct dm_config_value *get_area(const Node *segment)
{
        const struct dm_config_value *area = get_value(segment, "stripes");

        return area && to_number(get_value(segment, "stripe_count")) == 1 ? area : NULL;
}

static bool is_pv(const ExtentMap *map, const char *name)
{
        for (const Node *pv = map->pvs; pv; pv = pv->sib)
                if (str_eq(pv->key, name))
                        return true;
        return false;
}

/* While pvmove runs, segments lie on its temporary volume instead of a physical one. */
static bool is_linear(const ExtentMap *map, const Node *lv)
{
        for (const Node *segment = lv->child; segment; segment = segment->sib)
                if (segment->child && (!get_area(segment) || !is_pv(map, to_text(get_area(segment)))))
                        return false;
        return true;
}

enum extent_verdict extent_map_judge(const ExtentMap *map, const char *lv_uuid, const ExtentRange *range)
{
        const Node *lv = find_by_uuid(map->lvs, lv_uuid), *pv = find_by_uuid(map->pvs, range->pv_uuid);
        const uint64_t end = range->start + range->length;
        uint64_t lv_end = 0;

        if (!lv)
                return EXTENTS_NO_VOLUME;
        if (!is_linear(map, lv))
                return EXTENTS_UNKNOWN;
        for (const Node *segment = lv->child; segment; segment = segment->sib) {
                const struct dm_config_value *area = get_area(segment);
                uint64_t start, offset;

                if (!area)
                        continue;
                start = to_number(get_value(segment, "start_extent")) * map->extent;
                lv_end = start + to_number(get_value(segment, "extent_count")) * map->extent;
                if (lv_end <= range->start || start >= end)
                        continue;
                offset = to_number(get_value(pv, "pe_start")) + to_number(area->next) * map->extent;
                if (!pv || !str_eq(pv->key, to_text(area)) || offset + range->start != range->offset + start)
                        return EXTENTS_ELSEWHERE;
        }
        return end > lv_end ? EXTENTS_BEYOND : EXTENTS_OWN;
}
