/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A listing needs the size and the parent of every image. librbd would have to open and close each of them: half a
 * minute for 5000 images. So we read two keys of each header object, with many requests in parallel. These are the keys
 * of Ceph's object class `rbd` (cls_rbd), which haven't changed since format 2 exists. Reading them costs an OSD a
 * third less than running two methods of the class.
 */
#include "rbd/header.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>

#include "base/message.h"

#define IN_FLIGHT 128

/* --- requests, many in parallel */

typedef struct Question {
        ImageHeader *about;
        rados_read_op_t op;
        rados_completion_t done;
        rados_omap_iter_t keys; /* result of reading keys */
        char *data;             /* result of a method */
        size_t n;
        int result;
} Question;

/* A kind of request: how to send it, and how to process the result. */
typedef struct Quiz {
        void (*ask)(Question *q, char *object, size_t size);
        int (*hear)(Question *q); /* 0 or negative errno for the header's result */
        /* NULL: asks for all images, and an image without answer is unusable. Else the answer is optional. */
        bool (*is_asked)(const ImageHeader *h, const ImageHeader *like);
} Quiz;

static int question_begin(rados_ioctx_t io, const Quiz *quiz, ImageHeader *h, Question *q)
{
        char object[IMAGE_ID_MAX + 32];
        int r;

        *q = (Question) { .about = h, .op = rados_create_read_op() };
        r = q->op ? rados_aio_create_completion2(NULL, NULL, &q->done) : -ENOMEM;
        if (r >= 0) {
                quiz->ask(q, object, sizeof(object));
                r = rados_aio_read_op_operate(q->op, io, q->done, object, 0);
        }
        if (r < 0) {
                if (q->done)
                        rados_aio_release(q->done);
                if (q->op)
                        rados_release_read_op(q->op);
                *q = (Question) { 0 };
        }
        return r;
}

static int question_end(const Quiz *quiz, Question *q)
{
        int r;

        if (!q->op)
                return 0;
        (void) rados_aio_wait_for_complete(q->done);
        r = rados_aio_get_return_value(q->done);
        if (!quiz->is_asked)
                q->about->result = r < 0 ? r : quiz->hear(q);
        else if (r >= 0)
                (void) quiz->hear(q);
        if (q->keys)
                rados_omap_get_end(q->keys);
        rados_buffer_free(q->data);
        rados_aio_release(q->done);
        rados_release_read_op(q->op);
        *q = (Question) { 0 };
        return r;
}

/* Whether further requests would fail, too. In another pool this user may have no permissions, which is fine. */
static bool is_end(const Quiz *quiz, int r)
{
        return r == -ETIMEDOUT || r == -ESHUTDOWN || (!quiz->is_asked && (r == -EPERM || r == -EACCES));
}

/* Uses a ring: before a request reuses a slot, the previous one must complete. Stops at the first timeout. */
static int quiz_run(RbdStore *s, rados_ioctx_t io, const Quiz *quiz, ImageHeaders *h, const ImageHeader *like,
                    STORAGED_ERR)
{
        Question *ring = calloc(IN_FLIGHT, sizeof(*ring));
        int r = ring ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < h->n; i++) {
                Question *q = &ring[i % IN_FLIGHT];
                int k = question_end(quiz, q);

                if (is_end(quiz, k))
                        r = k;
                else if (!quiz->is_asked || quiz->is_asked(&h->items[i], like))
                        r = question_begin(io, quiz, &h->items[i], q);
                if (i % IN_FLIGHT == 0)
                        ceph_watch_again(&s->cluster.watch);
        }
        for (size_t i = 0; ring && i < IN_FLIGHT; i++) {
                int k = question_end(quiz, &ring[(h->n + i) % IN_FLIGHT]);

                if (r >= 0 && is_end(quiz, k))
                        r = k;
        }
        free(ring);
        return r < 0 ? ceph_fail(&s->cluster, r, err,
                                 ACTION_MSG(TO_READ_HEADERS_IMAGES_POOL, "read the headers of images in pool '%s'"),
                                 s->pool)
                     : 0;
}

static void ask_header(Question *q, char *object, size_t size)
{
        static const char *keys[] = { "size", "parent" };

        (void) snprintf(object, size, "rbd_header.%s", q->about->id);
        rados_read_op_omap_get_vals_by_keys(q->op, keys, 2, &q->keys, &q->result);
}

static int hear_header(Question *q)
{
        ImageHeader found = { .parent_pool = -1 };
        char *key = NULL, *value = NULL;
        bool has_size = false;
        size_t n = 0;
        int r = q->result;

        while (r >= 0 && q->keys && rados_omap_get_next(q->keys, &key, &value, &n) == 0 && key) {
                if (strcmp(key, "size") == 0) {
                        r = header_parse_size(value, n, &found.bytes);
                        has_size = true;
                } else if (strcmp(key, "parent") == 0) {
                        r = header_parse_parent(value, n, &found);
                }
        }
        if (r < 0 || !has_size)
                return r < 0 ? r : -EBADMSG;
        q->about->bytes = found.bytes;
        q->about->parent_pool = found.parent_pool;
        memcpy(q->about->parent_namespace, found.parent_namespace, sizeof(found.parent_namespace));
        q->about->parent_snap = found.parent_snap;
        memcpy(q->about->parent_id, found.parent_id, sizeof(found.parent_id));
        return 0;
}

static const Quiz headers_quiz = { .ask = ask_header, .hear = hear_header };

/* --- parents */

static void ask_snapshot(Question *q, char *object, size_t size)
{
        uint64_t snap = htole64(q->about->parent_snap);

        (void) snprintf(object, size, "rbd_header.%s", q->about->parent_id);
        rados_read_op_exec(q->op, "rbd", "get_snapshot_name", (const char *) &snap, sizeof(snap), &q->data, &q->n,
                           &q->result);
}

static int hear_snapshot(Question *q)
{
        return header_parse_string(q->data, q->n, q->about->parent_snap_name, sizeof(q->about->parent_snap_name));
}

static bool is_of_place(const ImageHeader *h, const ImageHeader *like)
{
        return h->result >= 0 && h->parent_pool >= 0 && h->parent_pool == like->parent_pool &&
               strcmp(h->parent_namespace, like->parent_namespace) == 0;
}

static const Quiz snapshots_quiz = { .ask = ask_snapshot, .hear = hear_snapshot, .is_asked = is_of_place };

static void ask_name(Question *q, char *object, size_t size)
{
        uint32_t n = (uint32_t) strlen(q->about->parent_id), length = htole32(n);
        char id[sizeof(length) + IMAGE_ID_MAX];

        (void) snprintf(object, size, "rbd_directory");
        memcpy(id, &length, sizeof(length));
        memcpy(id + sizeof(length), q->about->parent_id, n);
        rados_read_op_exec(q->op, "rbd", "dir_get_name", id, sizeof(length) + n, &q->data, &q->n, &q->result);
}

static int hear_name(Question *q)
{
        char name[STORAGED_VOLNAME_MAX];
        int r = header_parse_string(q->data, q->n, name, sizeof(name));

        if (r >= 0)
                q->about->parent_name = strdup(name);
        return r;
}

static bool is_nameless(const ImageHeader *h, const ImageHeader *like)
{
        return !h->parent_name && is_of_place(h, like);
}

static const Quiz names_quiz = { .ask = ask_name, .hear = hear_name, .is_asked = is_nameless };

/* Reads all clones whose parents are in the same pool and namespace as that of `like`. */
static int read_place(RbdStore *s, ImageHeaders *h, const ImageHeader *like, STORAGED_ERR)
{
        AUTO(ceph_ioctxp) rados_ioctx_t other = NULL;
        int r;

        if (!like->is_parent_here) {
                r = rados_ioctx_create2(s->cluster.rados, like->parent_pool, &other);
                if (r < 0)
                        return 0; /* the pool was deleted, with the clones' data */
                rados_ioctx_set_namespace(other, like->parent_namespace);
        }
        r = quiz_run(s, other ? other : s->io, &snapshots_quiz, h, like, other ? NULL : err);
        if (r >= 0)
                r = quiz_run(s, other ? other : s->io, &names_quiz, h, like, other ? NULL : err);
        return other ? 0 : r; /* problems with another pool are not errors of this storage */
}

static int compare_ids(const void *a, const void *b)
{
        const ImageHeader *const *x = a, *const *y = b;

        return strcmp((*x)->id, (*y)->id);
}

/* Most parents are in the same listing: sort all ids once, then look up the parent of each clone. */
static int find_parents_here(ImageHeaders *h)
{
        AUTO(freep) const ImageHeader **by_id = calloc(h->n + 1, sizeof(*by_id));

        if (!by_id)
                return -ENOMEM;
        for (size_t i = 0; i < h->n; i++)
                by_id[i] = &h->items[i];
        qsort(by_id, h->n, sizeof(*by_id), compare_ids);
        for (size_t i = 0; i < h->n; i++) {
                ImageHeader key = { 0 }, *clone = &h->items[i];
                const ImageHeader *wanted = &key, **found;

                if (!clone->is_parent_here)
                        continue;
                memcpy(key.id, clone->parent_id, sizeof(key.id));
                found = bsearch(&wanted, by_id, h->n, sizeof(*by_id), compare_ids);
                clone->parent_name = found ? strdup((*found)->name) : NULL;
        }
        return 0;
}

int headers_read_parents(RbdStore *s, ImageHeaders *h, STORAGED_ERR)
{
        const char *namespace = s->namespace ? s->namespace : "";
        int64_t pool = rados_ioctx_get_id(s->io);
        int r;

        for (size_t i = 0; i < h->n; i++)
                h->items[i].is_parent_here =
                        h->items[i].parent_pool == pool && strcmp(h->items[i].parent_namespace, namespace) == 0;
        r = find_parents_here(h);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; r >= 0 && i < h->n; i++) {
                const ImageHeader *like = &h->items[i];

                if (like->result < 0 || like->parent_pool < 0 || like->is_parent_read)
                        continue;
                r = read_place(s, h, like, err);
                for (size_t k = i; k < h->n; k++)
                        h->items[k].is_parent_read |= is_of_place(&h->items[k], like);
        }
        return r;
}

/* --- the images */

void headers_deinit(ImageHeaders *h)
{
        for (size_t i = 0; i < h->n; i++) {
                free(h->items[i].name);
                free(h->items[i].parent_name);
        }
        free(h->items);
        *h = (ImageHeaders) { 0 };
}

static int headers_from_list(rbd_image_spec_t *images, size_t n, ImageHeaders *ret)
{
        ret->items = calloc(n + 1, sizeof(*ret->items));
        if (!ret->items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                ImageHeader *h = &ret->items[ret->n];

                if (strlen(images[i].id) >= sizeof(h->id))
                        continue; /* format 1, without an id: storaged doesn't create such images */
                (void) snprintf(h->id, sizeof(h->id), "%s", images[i].id);
                h->name = strdup(images[i].name);
                if (!h->name)
                        return -ENOMEM;
                ret->n++;
        }
        return 0;
}

int headers_list(RbdStore *s, ImageHeaders *ret, STORAGED_ERR)
{
        AUTO(headers_deinit) ImageHeaders h = { 0 };
        rbd_image_spec_t *images = NULL;
        size_t n = 0;
        int r = image_list_all(s->io, &images, &n);

        if (r >= 0) {
                r = headers_from_list(images, n, &h);
                rbd_image_spec_list_cleanup(images, n);
        }
        free(images);
        if (r < 0)
                return ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_LIST_IMAGES_POOL, "list the images of pool '%s'"),
                                 s->pool);
        r = quiz_run(s, s->io, &headers_quiz, &h, NULL, err);
        if (r < 0)
                return r;
        *ret = h;
        h = (ImageHeaders) { 0 };
        return 0;
}

int image_id(RbdStore *s, const char *name, char ret[static IMAGE_ID_MAX])
{
        char object[STORAGED_VOLNAME_MAX + 16], id[IMAGE_ID_MAX + 4];
        int r;

        (void) snprintf(object, sizeof(object), "rbd_id.%s", name);
        r = rados_read(s->io, object, id, sizeof(id), 0);
        return r < 0 ? r : header_parse_string(id, (size_t) r, ret, IMAGE_ID_MAX);
}

int headers_find(RbdStore *s, const char *name, ImageHeaders *ret, STORAGED_ERR)
{
        AUTO(headers_deinit) ImageHeaders h = { 0 };
        int r;

        h.items = calloc(1, sizeof(*h.items));
        if (!h.items)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        h.n = 1;
        h.items->name = strdup(name);
        r = h.items->name ? image_id(s, name, h.items->id) : -ENOMEM;
        if (r >= 0)
                r = quiz_run(s, s->io, &headers_quiz, &h, NULL, err);
        if (r >= 0)
                r = h.items->result;
        if (r < 0)
                return image_fail(s, r, "read", name, err);
        *ret = h;
        h = (ImageHeaders) { 0 };
        return 0;
}
