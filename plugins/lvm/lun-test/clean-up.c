/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes the test's keys, reservation and stamps. Each path is cleaned by itself, because the array may be one whose
 * paths share neither their keys nor their blocks. All of it can be repeated.
 */
#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "lvm/lun-test/call.h"

static size_t count_cluster_keys(const Reservation *r)
{
        size_t n = 0;

        for (size_t i = 0; i < r->n_keys; i++)
                n += reservation_is_lvm_key(r->keys[i]);
        return n;
}

/* CLEAR also removes the keys of nodes that are gone. If another machine has registered, only our own key goes. */
static int remove_keys(Reservation *path, uint64_t key)
{
        const int r = reservation_read(path);

        if (r == -EOPNOTSUPP)
                return 0;
        TRY(r);
        if (count_cluster_keys(path) == 0)
                return 0;
        if (count_cluster_keys(path) < path->n_keys) {
                TRY(reservation_release(path, key));
                return reservation_unregister(path, key);
        }
        path->can_last = false; /* the last registration decides whether the array goes on storing keys */
        TRY(reservation_register(path, key));
        if (reservation_clear(path, key) < 0) { /* each node then removes its own key */
                TRY(reservation_release(path, key));
                return reservation_unregister(path, key);
        }
        TRY(reservation_read(path));
        return path->n_keys == 0 && path->type == 0 ? 0 : -EBUSY;
}

static int remove_all_keys(TestCall *c, STORAGED_ERR)
{
        const Reservation *all = &c->disk.reservation;

        if (c->is_held && all->map[0])
                lvm_fencing_untell_multipathd(c->request->host, all->map);
        VEC_EACH (name, &all->paths) {
                Reservation path = { all->protocol, { .items = name, .n = 1 } };
                const int r = remove_keys(&path, c->key);

                if (r < 0 && r != -ENOLINK)
                        return error_set(err, r,
                                         MSG(LUN_TEST_KEYS_STAY, "can't remove the keys from LUN %s on path %s: %s%s"),
                                         c->disk.wwid, *name, reservation_strerror(r), reservation_get_status(r));
        }
        return 0;
}

/* `count` is the number of nodes in the test. */
static int erase_stamps(TestCall *c, const DiskPath *p)
{
        const Blocks parts[] = {
                call_get_blocks(c, p, LUN_TEST_PATH_BLOCKS, c->count * LUN_TEST_PATHS_MAX),
                call_get_blocks(c, p, LUN_TEST_STREAM_BLOCKS, LUN_TEST_SIGNAL_BLOCK + 1 - LUN_TEST_STREAM_BLOCKS),
                call_get_blocks(c, p, LUN_TEST_FENCED_BLOCKS, LUN_TEST_PATHS_MAX),
                call_get_blocks(c, p, LUN_TEST_RANGE_BLOCKS, LUN_TEST_AREA_BLOCKS - LUN_TEST_RANGE_BLOCKS),
        };

        for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
                TRY(stamp_erase(&parts[i]));
        return stamp_flush(&parts[0]);
}

/* Answers with the paths that were cleaned, which are none if the LUN is out of reach. */
int clean_up_lun(TestCall *c, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const DiskPath *first = disk_find_usable(&c->disk);
        int r;

        if (!first)
                return 0;
        r = call_check_unused(c, first, LUN_TEST_EDGE_SIZE, &why);
        if (r < 0 && r != -ENOTEMPTY && r != -EBADE)
                return error_set(err, r, "%s", why.text);

        /* On a LUN that somebody has taken, the stamps do no harm, and the reservation may be that of a real fence. */
        const bool is_taken = r == -ENOTEMPTY;
        if (is_taken)
                JSON_SET(c->answer, J_STRING("refusal", why.text));
        if (!is_taken || !storaged_config_get_bool(c->request->args, "has-fences"))
                TRY(remove_all_keys(c, err));
        DISK_EACH_PATH(p, &c->disk)
        {
                if (p->state < 0)
                        continue;
                r = is_taken ? 0 : erase_stamps(c, p);
                if (r < 0)
                        return disk_explain(&c->disk, p, r, err);
                (void) call_report_path(c, p, 0);
        }
        return 0;
}
