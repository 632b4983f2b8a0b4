/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists volumes, and describes a single one. Rows without the required members are refused. */
#include "host/worker/call.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "host/worker/rows.h"
#include "wire/volname-types.h"
#include "wire/volname.h"

#define LAST_BYTES_MAX (1u << 20)

/* --- listing */

typedef struct ListFilter {
        struct storaged_list_filter filter;
        uint32_t *vmids;
        uint32_t whole_contents; /* those that were asked for by their own name */
        StrList volume_types;    /* those that were asked for; plugins do not know them */
} ListFilter;

static void list_filter_deinit(ListFilter *f)
{
        free(f->vmids);
        strlist_deinit(&f->volume_types);
}

static int list_filter_contents(ListFilter *f, json_object *words, struct storaged_error *err)
{
        if (!words) {
                f->filter.contents = STORAGED_CONTENT_ANY;
                return 0;
        }
        for (size_t i = 0; json_object_is_type(words, json_type_array) && i < json_object_array_length(words); i++) {
                const char *word = json_object_get_string(json_object_array_get_idx(words, i));
                uint32_t bit = word ? content_from_string(word) : 0;

                if (bit == 0)
                        return error_set_param(err, -EINVAL, "contents",
                                               MSG(UNKNOWN_CONTENT_TYPE, "unknown content type '%.64s'"),
                                               word ? word : "");
                if (!content_is_volume_type(word))
                        f->whole_contents |= bit;
                else if (strlist_adds(&f->volume_types, word) < 0)
                        return -ENOMEM;
        }
        f->filter.contents = f->whole_contents;
        if (f->volume_types.n > 0) /* a subvolume without its container may be listed under `images` */
                f->filter.contents |= STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR;
        return 0;
}

static bool list_filter_passes(const ListFilter *f, const struct storaged_volume *v)
{
        return f->volume_types.n == 0 || (v->content & f->whole_contents) ||
               strlist_has(&f->volume_types, volume_type_of(v->content, v->volname, v->format));
}

static int compare_vmids(const void *a, const void *b)
{
        uint32_t x = *(const uint32_t *) a, y = *(const uint32_t *) b;

        return (x > y) - (x < y);
}

static int list_filter_init(ListFilter *f, json_object *args, struct storaged_error *err)
{
        json_object *vmids = json_get(args, "ct_vmids");
        size_t n = json_object_is_type(vmids, json_type_array) ? json_object_array_length(vmids) : 0;
        uint64_t vmid = json_get_uint(args, "vmid", 0);

        f->filter.size = sizeof(f->filter);
        if (vmid > 999999999)
                return error_set_param(err, -EINVAL, "vmid", MSG(VMID_MUST, "vmid must be from 100 to 999999999"));
        f->filter.vmid = (uint32_t) vmid;
        f->vmids = calloc(n + 1, sizeof(*f->vmids));
        if (!f->vmids)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                f->vmids[i] = (uint32_t) json_object_get_uint64(json_object_array_get_idx(vmids, i));
        qsort(f->vmids, n, sizeof(*f->vmids), compare_vmids);
        f->filter.container_vmids = f->vmids;
        f->filter.n_container_vmids = n;
        return list_filter_contents(f, json_get(args, "contents"), err);
}

typedef struct Listing {
        const char *storage;
        const ListFilter *filter;
        Rows rows;
} Listing;

static void listing_deinit(Listing *l)
{
        rows_deinit(&l->rows);
}

/* Copies a row, whose struct may have another size in the plugin. False if a required member is missing. */
static bool volume_copy(const struct storaged_volume *from, struct storaged_volume *to)
{
        *to = (struct storaged_volume) { 0 };
        memcpy(to, from, from->size < sizeof(*to) ? from->size : sizeof(*to));
        return to->volname && to->format && content_to_string(to->content);
}

static int list_row(void *userdata, const struct storaged_volume *volume)
{
        Listing *l = userdata;
        struct storaged_volume v;

        if (!volume_copy(volume, &v))
                return -EBADMSG;
        return list_filter_passes(l->filter, &v) ? rows_add(&l->rows, l->storage, &v) : 0;
}

static int row_error(Call *c, int r)
{
        if (r == -EBADMSG && !c->err->text[0])
                return error_set(c->err, -EIO,
                                 MSG(PLUGIN_RETURNED_ROW_WITHOUT_SIZE,
                                     "plugin %s returned a row without size, volume name, format or content"),
                                 c->ops->name);
        return r;
}

/* The last list, with the stamp by which the plugin can tell that it is still valid. */
static struct {
        uint64_t stamp; /* 0: there is none */
        char *filter, *rows;
        size_t len;
} last;

void call_forget_list(void)
{
        free(last.filter);
        free(last.rows);
        memset(&last, 0, sizeof(last));
}

/* Keeps the list, unless it would take too much of the worker's memory. */
static void last_keep(uint64_t stamp, const char *filter, const char *rows, size_t len)
{
        call_forget_list();
        if (stamp == 0 || len > LAST_BYTES_MAX)
                return;
        last.filter = strdup(filter);
        last.rows = malloc(len);
        if (!last.filter || !last.rows) {
                call_forget_list();
                return;
        }
        memcpy(last.rows, rows, len);
        last.len = len;
        last.stamp = stamp;
}

static int list_all(Call *c, rows_flush_fn flush)
{
        AUTO(list_filter_deinit) ListFilter f = { 0 };
        AUTO(listing_deinit) Listing l = { .storage = c->target->storage, .filter = &f };
        int r;

        r = list_filter_init(&f, c->args, c->err);
        if (r < 0)
                return r;
        r = c->ops->list(c->self, &f.filter, list_row, &l, c->err);
        if (r < 0)
                return row_error(c, r);
        return rows_write(&l.rows, c->reply, flush, c->target->flush_userdata);
}

int call_list(Call *c)
{
        const char *filter = json_text(c->args);
        size_t before = c->reply->len;
        uint64_t stamp = 0;
        int r = c->ops->list_stamp ? c->ops->list_stamp(c->self, &stamp, c->err) : 0;

        if (r < 0)
                return r;
        if (stamp != 0 && stamp == last.stamp && filter && str_eq(filter, last.filter)) {
                jsonw_raw(c->reply, last.rows, last.len);
                return strbuf_error(c->reply);
        }
        r = list_all(c, stamp != 0 ? NULL : c->target->flush); /* a list that is kept must stay whole */
        if (r >= 0 && stamp != 0 && filter && strbuf_error(c->reply) >= 0)
                last_keep(stamp, filter, c->reply->data + before, c->reply->len - before);
        return r;
}

typedef struct StatRow {
        Call *call;
        const char *path;
        bool is_found;
} StatRow;

static int stat_row(void *userdata, const struct storaged_volume *volume)
{
        StatRow *row = userdata;
        struct storaged_volume v;

        if (row->is_found || !volume_copy(volume, &v))
                return -EBADMSG;
        row->is_found = true;
        row_write(row->call->reply, row->call->target->storage, &v, row->path);
        return strbuf_error(row->call->reply);
}

int call_stat(Call *c)
{
        struct storaged_volname vol;
        char path[PATH_MAX] = "";
        StatRow row = { .call = c, .path = path };
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = c->ops->path(c->self, &vol, NULL, path, sizeof(path), c->err);
        if (r >= 0)
                r = c->ops->stat(c->self, &vol, stat_row, &row, c->err);
        if (r < 0)
                return row_error(c, r);
        if (!row.is_found)
                return error_set(c->err, -EIO,
                                 MSG(PLUGIN_RETURNED_NO_ROW_VOLUME, "plugin %s returned no row for volume '%.200s'"),
                                 c->ops->name, vol.volname);
        return 0;
}
