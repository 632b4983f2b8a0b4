/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of an RBD image. Each client that has an image open for writing watches the image's header.
 * rbd-mirror does so too while it copies the image to another cluster, but it must not count as a user.
 *
 * Ceph's own commands recognise rbd-mirror because it also watches the pool's object for mirroring. We can't list that
 * object's watchers, because the C library only lists those of an image's header.
 *
 * Instead we send a message to that object's watchers, and the reply lists who received it. The message has an unknown
 * type, which rbd-mirror confirms and ignores.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "rbd/watchers.h"

#include <errno.h>
#include <inttypes.h>

#define ANSWER_MS 1000 /* how long to wait for the watchers' answers; silent watchers are still listed */

/*
 * A message of a type that Ceph doesn't know: version, oldest compatible version, length, type. Ceph's own types count
 * from 0.
 */
static const char unknown_message[] = "\1\1\4\0\0\0stor";

typedef struct Mirrors {
        struct notify_ack_t *acks;
        struct notify_timeout_t *timeouts;
        size_t n_acks, n_timeouts;
} Mirrors;

static void mirrors_deinit(Mirrors *m)
{
        if (m->acks || m->timeouts)
                rados_free_notify_response(m->acks, m->n_acks, m->timeouts);
        *m = (Mirrors) { 0 };
}

/* Finds the pool's rbd-mirror daemons. If this fails, every watcher counts as a user. */
static void mirrors_find(rados_ioctx_t io, Mirrors *ret)
{
        char *answer = NULL;
        size_t n = 0;

        (void) rados_notify2(io, "rbd_mirroring", unknown_message, sizeof(unknown_message) - 1, ANSWER_MS, &answer, &n);
        if (answer && n > 0)
                (void) rados_decode_notify_response(answer, n, &ret->acks, &ret->n_acks, &ret->timeouts,
                                                    &ret->n_timeouts);
        rados_buffer_free(answer);
}

static bool is_mirror(const Mirrors *m, const rbd_image_watcher_t *w)
{
        for (size_t i = 0; i < m->n_acks; i++)
                if (m->acks[i].notifier_id == (uint64_t) w->id)
                        return true;
        for (size_t i = 0; i < m->n_timeouts; i++)
                if (m->timeouts[i].notifier_id == (uint64_t) w->id)
                        return true;
        return false;
}

static void drop(Watchers *w, size_t i)
{
        rbd_watchers_list_cleanup(&w->items[i], 1);
        w->items[i] = w->items[--w->n];
}

int watchers_read(rados_ioctx_t io, rbd_image_t image, Watchers *ret)
{
        AUTO(mirrors_deinit) Mirrors mirrors = { 0 };
        size_t n = WATCHERS_MAX;

        TRY(rbd_watchers_list(image, ret->items, &n));
        ret->n = n;
        if (n > 0)
                mirrors_find(io, &mirrors);
        while (n-- > 0)
                if (is_mirror(&mirrors, &ret->items[n]))
                        drop(ret, n);
        return 0;
}

static int list_lockers(rbd_image_t image, bool by_name, StrList *ret)
{
        char tag[128], ids[1024], cookies[1024], addresses[1024];
        size_t n_tag = sizeof(tag), n_ids = sizeof(ids), n_cookies = sizeof(cookies), n_addresses = sizeof(addresses);
        int exclusive;
        ssize_t n = rbd_list_lockers(image, &exclusive, tag, &n_tag, ids, &n_ids, cookies, &n_cookies, addresses,
                                     &n_addresses);

        for (const char *at = by_name ? ids : addresses; n > 0; n--, at += strlen(at) + 1)
                strlist_append(ret, at);
        return n == -ENOENT ? 0 : (int) n;
}

int watchers_list_lockers(rbd_image_t image, StrList *ret)
{
        return list_lockers(image, false, ret);
}

bool watchers_is_locker(rbd_image_t image, uint64_t client)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        char name[32];

        (void) snprintf(name, sizeof(name), "client.%" PRIu64, client);
        return list_lockers(image, true, &names) >= 0 && strlist_has(&names, name);
}

int watchers_read_writers(rados_ioctx_t io, rbd_image_t image, Watchers *ret)
{
        AUTO(strlist_deinit) StrList lockers = STRLIST_INIT;
        uint64_t features = 0;

        TRY(watchers_read(io, image, ret));
        TRY(rbd_get_features(image, &features));
        if (!(features & RBD_FEATURE_EXCLUSIVE_LOCK))
                return 0;
        TRY(watchers_list_lockers(image, &lockers));
        for (size_t i = ret->n; i-- > 0;)
                if (!strlist_has(&lockers, ret->items[i].addr))
                        drop(ret, i);
        return 0;
}

void watchers_deinit(Watchers *w)
{
        rbd_watchers_list_cleanup(w->items, w->n);
        w->n = 0;
}
