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
        json_object *row;

        if (r < 0)
                (void) disk_explain(&c->disk, p, r, &why);
        row = JSON_OBJECT(J_STRING("dev", p->name), J_STRING("status", name_status(r)), J_TEXT("error", why.text));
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
