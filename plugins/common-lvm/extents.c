/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The text is parsed by libdevmapper, as in LVM itself. A report on all segments would tell the same, but would double
 * the time that a guest waits for its thin disk to grow.
 */
#include "common-lvm/extents.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <libdevmapper.h>

#include "base/alloc.h"
#include "base/str.h"
#include "wire/json-literal.h"

#define UUID_LETTERS 32
#define SECTOR 512

typedef struct dm_config_node Node;

struct ExtentMap {
        struct dm_config_tree *tree;
        const Node *group;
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
        map->group = group;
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

static uint64_t get_start(const ExtentMap *map, const Node *segment)
{
        return to_number(get_value(segment, "start_extent")) * map->extent;
}

static uint64_t get_length(const ExtentMap *map, const Node *segment)
{
        return to_number(get_value(segment, "extent_count")) * map->extent;
}

static bool overlaps(uint64_t a, uint64_t a_length, uint64_t b, uint64_t b_length)
{
        return a < b + b_length && b < a + a_length;
}

static bool is_moving(const ExtentMap *map, const Node *lv, const ExtentRange *range)
{
        for (const Node *segment = lv->child; segment; segment = segment->sib) {
                const char *below = to_text(get_area(segment));

                if (str_skip(below, "pvmove") && !is_pv(map, below) &&
                    overlaps(get_start(map, segment), get_length(map, segment), range->start, range->length))
                        return true;
        }
        return false;
}

enum extent_verdict extent_map_judge(const ExtentMap *map, const char *lv_uuid, const ExtentRange *range)
{
        const Node *lv = find_by_uuid(map->lvs, lv_uuid), *pv = find_by_uuid(map->pvs, range->pv_uuid);
        const uint64_t end = range->start + range->length;
        uint64_t lv_end = 0;

        if (!lv)
                return EXTENTS_NO_VOLUME;
        if (is_moving(map, lv, range))
                return EXTENTS_MOVING;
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

/* Returns false unless the segment lies in one piece on a physical volume. */
static bool read_segment(const ExtentMap *map, const Node *segment, ExtentRange *ret)
{
        const struct dm_config_value *area = get_area(segment);

        for (const Node *pv = map->pvs; area && pv; pv = pv->sib)
                if (str_eq(pv->key, to_text(area))) {
                        *ret = (ExtentRange) { get_start(map, segment), get_length(map, segment),
                                               to_text(get_value(pv, "id")),
                                               to_number(get_value(pv, "pe_start")) +
                                                       to_number(area->next) * map->extent };
                        return true;
                }
        return false;
}

bool extent_map_find_sector(const ExtentMap *map, const char *lv_uuid, uint64_t start, ExtentRange *ret)
{
        const Node *lv = find_by_uuid(map->lvs, lv_uuid);
        ExtentRange all;

        for (const Node *segment = lv ? lv->child : NULL; segment; segment = segment->sib)
                if (read_segment(map, segment, &all) && overlaps(all.start, all.length, start, 1)) {
                        *ret = (ExtentRange) { start, all.start + all.length - start, all.pv_uuid,
                                               all.offset + start - all.start };
                        return true;
                }
        return false;
}

/* Whether a segment with several stripes names the physical volume. */
static bool has_stripe_on(const Node *segment, const Node *pv)
{
        for (const struct dm_config_value *v = get_value(segment, "stripes"); v; v = v->next)
                if (str_eq(to_text(v), pv->key))
                        return true;
        return false;
}

bool extent_map_is_used(const ExtentMap *map, const ExtentRange *range)
{
        const Node *pv = find_by_uuid(map->pvs, range->pv_uuid);
        ExtentRange other;

        for (const Node *lv = pv ? map->lvs : NULL; lv; lv = lv->sib)
                for (const Node *segment = lv->child; segment; segment = segment->sib) {
                        if (!has_stripe_on(segment, pv))
                                continue;
                        if (!read_segment(map, segment, &other) ||
                            overlaps(other.offset, other.length, range->offset, range->length))
                                return true;
                }
        return false;
}

bool extent_map_is_from_pvmove(const ExtentMap *map)
{
        const Node *top = map->tree->root;
        const char *command;
        size_t len;

        while (top && !str_eq(top->key, "description"))
                top = top->sib;
        /* A command's first commit says "Write from COMMAND.", and its second one "Write[2] from COMMAND.". */
        command = top ? str_skip(to_text(top->v), "Write") : NULL;
        command = command ? str_skip(command + strspn(command, "[0123456789]"), " from ") : NULL;
        if (!command)
                return false;
        len = strcspn(command, " .");
        if (len >= strlen("pvmove") && str_skip(command + len - strlen("pvmove"), "pvmove"))
                return true;
        return strstr(command, "lvpoll ") && strstr(command, "--polloperation pvmove");
}

bool extent_map_locate(const ExtentMap *map, const char *lv_uuid, ExtentRange *ret)
{
        const Node *lv = find_by_uuid(map->lvs, lv_uuid), *segment = find_member(lv, "segment1");
        const struct dm_config_value *area = get_area(segment);

        if (!area || !area->next || to_number(get_value(lv, "segment_count")) != 1)
                return false;
        for (const Node *pv = map->pvs; pv; pv = pv->sib) {
                const uint64_t first = to_number(area->next), n = to_number(get_value(segment, "extent_count"));
                const uint64_t begin = to_number(get_value(pv, "pe_start"));
                const uint64_t n_on_pv = to_number(get_value(pv, "pe_count"));
                const bool fits = n > 0 && n <= n_on_pv && first <= n_on_pv - n;

                if (!str_eq(pv->key, to_text(area)))
                        continue;
                if (begin == 0 || !fits)
                        return false;
                *ret = (ExtentRange) { .length = n * map->extent,
                                       .pv_uuid = to_text(get_value(pv, "id")),
                                       .offset = begin + first * map->extent };
                return true;
        }
        return false;
}

/* --- the volumes as LVM would report them */

static bool is_among(const char *word, const char *const *words)
{
        while (*words && !str_eq(*words, word))
                words++;
        return *words != NULL;
}

/* Whether the list has no other words than these. */
static bool has_only(const struct dm_config_value *list, const char *const *words)
{
        for (const struct dm_config_value *v = list; v; v = v->next)
                if (v->type != DM_CFG_EMPTY_ARRAY && !is_among(to_text(v), words))
                        return false;
        return true;
}

static bool has_word(const struct dm_config_value *list, const char *word)
{
        for (const struct dm_config_value *v = list; v; v = v->next)
                if (str_eq(to_text(v), word))
                        return true;
        return false;
}

static bool is_plain(const ExtentMap *map, const Node *lv)
{
        static const char *const keys[] = {
                "id", "status", "flags", "tags", "creation_time", "creation_host", "segment_count", NULL
        };
        static const char *const states[] = { "READ", "WRITE", "VISIBLE", NULL };
        static const char *const flags[] = { "ACTIVATION_SKIP", "NOAUTOACTIVATE", NULL };
        uint64_t n_segments = 0;

        for (const Node *member = lv->child; member; member = member->sib) {
                if (member->child ? !str_eq(to_text(get_value(member, "type")), "striped")
                                  : !is_among(member->key, keys))
                        return false;
                n_segments += member->child != NULL;
        }
        if (n_segments == 0 || n_segments != to_number(get_value(lv, "segment_count")) || !is_linear(map, lv))
                return false;
        return has_word(get_value(lv, "status"), "VISIBLE") && has_only(get_value(lv, "status"), states) &&
               has_only(get_value(lv, "flags"), flags);
}

/* Adds up a number that each of these sections has. */
static uint64_t sum_up(const Node *first, const char *key)
{
        uint64_t sum = 0;

        for (const Node *n = first; n; n = n->sib)
                sum += to_number(get_value(n, key));
        return sum;
}

static int by_text(const void *a, const void *b)
{
        return strcmp(*(char *const *) a, *(char *const *) b);
}

/* LVM reports the tags in alphabetical order. */
static char *join_tags(const Node *lv)
{
        AUTO(strlist_deinit) StrList tags = STRLIST_INIT;

        for (const struct dm_config_value *v = get_value(lv, "tags"); v; v = v->next)
                if (v->type == DM_CFG_STRING)
                        strlist_append(&tags, v->v.str);
        if (tags.n == 0)
                return xstrdup("");
        qsort(tags.items, tags.n, sizeof(*tags.items), by_text);
        return strlist_join(&tags, ",");
}

json_object *extent_map_report_volumes(const ExtentMap *map, uint64_t *ret_free_bytes)
{
        AUTO_JSON *rows = json_array();
        uint64_t n_free = sum_up(map->pvs, "pe_count");

        for (const Node *lv = map->lvs; lv; lv = lv->sib) {
                const struct dm_config_value *flags = get_value(lv, "flags");
                const uint64_t n_extents = sum_up(lv->child, "extent_count");
                AUTO(freep) char *tags = join_tags(lv);

                if (!tags || !is_plain(map, lv) || n_extents > n_free)
                        return NULL;
                n_free -= n_extents;
                json_array_append(rows,
                                  JSON_OBJECT(J_STRING("lv_name", lv->key),
                                              J_STRING("lv_uuid", to_text(get_value(lv, "id"))),
                                              J_STRING("lv_tags", tags), J_STRING("lv_layout", "linear"),
                                              J_UINT("lv_size", n_extents * map->extent * SECTOR),
                                              J_UINT("lv_time", to_number(get_value(lv, "creation_time"))),
                                              J_BOOL01("lv_autoactivation", !has_word(flags, "NOAUTOACTIVATE")),
                                              J_BOOL01("lv_skip_activation", has_word(flags, "ACTIVATION_SKIP"))));
        }
        *ret_free_bytes = n_free * map->extent * SECTOR;
        return TAKE(rows);
}

/* Leaves out the name that a physical volume has on the node that has written the metadata. */
static int add_line(const char *line, void *text)
{
        if (!str_skip(line + strspn(line, " \t"), "device="))
                strbuf_addf(text, "%s\n", line);
        return 1;
}

char *extent_map_describe_group(const ExtentMap *map)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        strbuf_addf(&text, "%s\n", map->group->key);
        for (const Node *n = map->group->child; n; n = n->sib) {
                if (str_eq(n->key, "seqno") || str_eq(n->key, "logical_volumes"))
                        continue;
                if (!dm_config_write_one_node(n, add_line, &text))
                        return NULL;
        }
        return strbuf_error(&text) < 0 ? NULL : xstrdup(text.data);
}
