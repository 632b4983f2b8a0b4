/* SPDX-License-Identifier: GPL-2.0-or-later */
/* luns_merge() for one LUN at a time. As trees, the inventories of a large cluster would take hundreds of megabytes. */
#include <errno.h>

#include "base/message.h"
#include "base/vec.h"
#include "modules/san/lun/lun-cluster.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"

/* One LUN as one node sees it. */
typedef struct Sighting {
        Slice wwid, text;
        size_t node;
} Sighting;

typedef struct Merge {
        Answers heads; /* what the nodes say about themselves, and "luns" with only the current LUN */
        VEC(Sighting) sightings;
} Merge;

static void merge_deinit(Merge *m)
{
        answers_deinit(&m->heads);
        VEC_DEINIT(&m->sightings);
}

static int compare_wwids(const Sighting *a, const Sighting *b)
{
        /* With their quotes, none is the beginning of another. */
        return memcmp(a->wwid.data, b->wwid.data, a->wwid.len < b->wwid.len ? a->wwid.len : b->wwid.len);
}

static int compare_sightings(const void *pa, const void *pb)
{
        const Sighting *a = pa, *b = pb;

        return compare_wwids(a, b) ?: (a->text.data > b->text.data) - (a->text.data < b->text.data);
}

static int read_luns(Merge *m, size_t node, Slice luns)
{
        JsonScan s;
        int r = 0;

        if (json_scan_begin(&s, luns, '['))
                while ((r = json_scan_next(&s)) > 0) {
                        Sighting one = { json_scan_find(s.value, "wwid"), s.value, node };

                        if (one.wwid.len > 1 && one.wwid.data[0] == '"' && VEC_PUSH(&m->sightings, one) < 0)
                                return -ENOMEM;
                }
        return r;
}

static int read_node(Merge *m, size_t node, Slice text)
{
        AUTO(strbuf_deinit) StrBuf head = STRBUF_INIT;
        JsonScan s;
        int r;

        if (!json_scan_begin(&s, text, '{'))
                return -EINVAL;
        jsonw_object_begin(&head);
        while ((r = json_scan_next(&s)) > 0) {
                if (!json_scan_is_named(&s, "luns"))
                        jsonw_raw(&head, s.name.data, (size_t) (s.value.data + s.value.len - s.name.data));
                else if ((r = read_luns(m, node, s.value)) < 0)
                        break;
        }
        jsonw_object_end(&head);
        return r ?: strbuf_error(&head) ?: json_parse(head.data, head.len, &m->heads.items[node].data);
}

static int read_nodes(Merge *m, const NodeAnswer *answers, size_t n)
{
        m->heads.items = calloc(n + 1, sizeof(*answers));
        if (!m->heads.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                json_object *data = answers[i].data;
                NodeAnswer *head = &m->heads.items[m->heads.n++];
                const char *text =
                        json_object_is_type(data, json_type_string) ? json_object_get_string(data) : json_text(data);
                size_t before = m->sightings.n;
                int r;

                *head = answers[i];
                head->data = NULL;
                r = !data ? 0 : text ? read_node(m, i, (Slice) { text, strlen(text) }) : -ENOMEM;
                if (r == -ENOMEM)
                        return r;
                if (r < 0) {
                        m->sightings.n = before;
                        (void) error_set(&head->err, -EPROTO,
                                         MSG(NODE_SENT_INVALID_LIST_OF_LUNS, "node '%s' sent an invalid list of LUNs"),
                                         head->node);
                }
        }
        if (m->sightings.n > 0)
                qsort(m->sightings.items, m->sightings.n, sizeof(Sighting), compare_sightings);
        return 0;
}

/* Merges the LUN of sighting *next, and moves on to the following one. */
static int write_lun(Merge *m, size_t *next, const LunFilter *f, StrBuf *to)
{
        const Sighting *first = &m->sightings.items[*next];
        AUTO_JSON *merged = NULL;
        json_object *row;

        for (size_t i = 0; i < m->heads.n; i++)
                if (m->heads.items[i].data)
                        json_object_object_del(m->heads.items[i].data, "luns");
        for (; *next < m->sightings.n && compare_wwids(first, &m->sightings.items[*next]) == 0; ++*next) {
                const Sighting *s = &m->sightings.items[*next];
                json_object *lun = NULL;
                int r = json_parse(s->text.data, s->text.len, &lun);

                if (r >= 0)
                        r = json_push(json_ensure(m->heads.items[s->node].data, "luns", json_object_new_array), lun);
                if (r < 0)
                        return r;
        }
        merged = luns_merge(m->heads.items, m->heads.n, f->wwid);
        row = json_get_row(json_get(merged, "luns"), 0);
        if (row && (!f->transport || str_eq(json_get_string(row, "transport"), f->transport))) {
                if (f->tested && strlist_has(f->tested, json_get_string(row, "wwid")))
                        JSON_SET(row, J_BOOL01("tested", true));
                if (f->trim)
                        f->trim(row);
                jsonw_tree(to, row);
        }
        return merged ? 0 : -ENOMEM;
}

int luns_merge_text(const NodeAnswer *answers, size_t n, const LunFilter *f, StrBuf *to, struct storaged_error *err)
{
        AUTO(merge_deinit) Merge m = { 0 };
        int r = read_nodes(&m, answers, n);
        AUTO_JSON *without_luns = r < 0 ? NULL : luns_merge(m.heads.items, n, NULL);

        if (!without_luns)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (const NodeAnswer *head = m.heads.items; f->detached && head < m.heads.items + n; head++)
                if (head->data && strlist_has(f->detached, head->node))
                        JSON_SET(head->data, J_BOOL01("detached", true));
        jsonw_key(to, "nodes");
        jsonw_tree(to, json_get(without_luns, "nodes"));
        jsonw_key(to, "luns");
        jsonw_array_begin(to);
        for (size_t next = 0; r >= 0 && next < m.sightings.n;)
                r = write_lun(&m, &next, f, to);
        jsonw_array_end(to);
        if (r == -EINVAL)
                return error_set(err, -EPROTO, MSG(NODE_SENT_INVALID_LIST_LUNS, "a node sent an invalid list of LUNs"));
        return r < 0 || strbuf_error(to) < 0 ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}
