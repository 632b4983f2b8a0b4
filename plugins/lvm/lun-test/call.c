/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/lun-test/call.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"

int call_open_disk(TestCall *c, STORAGED_ERR)
{
        disk_close(&c->disk);
        return disk_open(&c->disk, fencing_get(c->request, "wwid"), fencing_get(c->request, "device"), err);
}

int call_check_paths(const TestCall *c, STORAGED_ERR)
{
        DISK_EACH_PATH(p, &c->disk)
        if (p->state == -ESTALE)
                return disk_explain(&c->disk, p, p->state, err);
        if (!disk_find_usable(&c->disk))
                return error_set(err, -ENOLINK, MSG(LUN_TEST_NO_PATH, "no path to LUN %s works: see `pvesm lun show`"),
                                 c->disk.wwid);
        return 0;
}

int call_check_same_paths(TestCall *c, STORAGED_ERR)
{
        AUTO(freep) char *found = NULL;

        TRY(call_open_disk(c, err));
        TRY(call_check_paths(c, err));
        found = disk_name_paths(&c->disk);
        if (str_eq(found, c->path_set))
                return 0;
        return error_set(err, -ENOLINK,
                         MSG(LUN_TEST_PATHS_CHANGED, "the paths to LUN %s have changed from '%s' to '%s' during the "
                                                     "test: wait until they are stable, and run the test again"),
                         c->disk.wwid, c->path_set, found);
}

bool call_is_refused(int r)
{
        return r == -EBADE || r == -EOPNOTSUPP || r == -ENOSPC;
}

/* The list of keys does not show which path a key belongs to, and an array may keep the key of an ended session. */
int call_check_registered(const TestCall *c, const DiskPath *p)
{
        char *name = (char *) p->name;
        Reservation state = { c->disk.reservation.protocol, { .items = &name, .n = 1 } };
        int r;

        TRY(reservation_read(&state));
        if (!reservation_has_key(&state, c->key))
                return 0;
        r = reservation_check_registered(&state, p->name, c->key);
        return r == -EBADE ? -ENOKEY : r;
}

int call_examine_conflict(const TestCall *c, const DiskPath *p, int r)
{
        if (r == -EBADE)
                TRY(call_check_registered(c, p));
        return r;
}

int call_check_unused(const TestCall *c, const DiskPath *p, uint64_t len, STORAGED_ERR)
{
        const int r = disk_is_empty(&c->disk, p, 0, len);

        if (r < 0)
                return disk_explain(&c->disk, p, r, err);
        if (r == 0)
                return error_set(err, -ENOTEMPTY,
                                 MSG(LUN_TEST_TAKEN, "something else has written to the start of LUN %s during the "
                                                     "test: find out what uses the LUN"),
                                 c->disk.wwid);
        return 0;
}

Blocks call_get_blocks(const TestCall *c, const DiskPath *p, uint32_t first, uint32_t n)
{
        return (Blocks) { &c->disk, p, c->test, first, n };
}

static const char *name_status(int r)
{
        switch (r) {
        case 0:
                return "ok";
        case -EBADE:
                return "conflict";
        case -ENOKEY:
                return "unregistered";
        case -ENOLINK:
                return "down";
        case -EOPNOTSUPP:
                return "unsupported";
        default:
                return "failed";
        }
}

json_object *call_report_path(TestCall *c, const DiskPath *p, int r)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const bool has_gone = r == -ENOLINK && p->state == 0; /* only a path that was down before is skipped */
        const char *status = has_gone ? "failed" : name_status(r);
        json_object *row;

        if (r < 0)
                (void) disk_explain(&c->disk, p, r, &why);
        row = JSON_OBJECT(J_STRING("dev", p->name), J_STRING("status", status), J_TEXT("error", why.text));
        if (!json_get(c->answer, "paths"))
                JSON_SET(c->answer, J_VALUE("paths", json_array()));
        json_array_append(json_get(c->answer, "paths"), row);
        return row;
}

int call_read_marks(const Blocks *b, json_object **ret)
{
        AUTO(freep) int64_t *marks = xcalloc(b->n, sizeof(*marks));

        TRY(stamp_read(b, marks));
        *ret = json_array();
        for (uint32_t i = 0; i < b->n; i++)
                json_array_append(*ret, json_checked(json_object_new_int64(marks[i])));
        return 0;
}

void call_report_tally(TestCall *c, const WriteTally *tally)
{
        JSON_SET(c->answer, J_UINT("accepted", tally->n_written), J_UINT("refused", tally->n_refused),
                 J_UINT("milliseconds", tally->longest_ms));
}
