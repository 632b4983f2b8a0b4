/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An action fails only if it could not be carried out. What the array has refused is a finding, and is part of the
 * answer: the status of each path, or the member "refusal". A lost path or an I/O error is no refusal.
 */
#include "lvm/lun-test/actions.h"

#include <errno.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "lvm/lun-test/call.h"

/* --- the permit */

static int begin(TestCall *c, STORAGED_ERR)
{
        return permit_grant(c->request->host, c->test, err);
}

static int end(TestCall *c, STORAGED_ERR)
{
        WriteTally tally;

        TRY(permit_revoke(c->request->host, c->test, &tally, err));
        call_report_tally(c, &tally);
        return 0;
}

/* --- reading and writing blocks */

static int read_blocks(TestCall *c, STORAGED_ERR)
{
        DISK_EACH_PATH(p, &c->disk)
        {
                const Blocks blocks = call_get_blocks(c, p, c->block, c->count);
                json_object *marks = NULL;
                const int r = call_read_marks(&blocks, &marks);

                if (r < 0 && p->state == 0)
                        return disk_explain(&c->disk, p, r, err);
                JSON_SET(call_report_path(c, p, r), J_VALUE("marks", marks));
        }
        return 0;
}

static int write_and_flush(const Blocks *blocks, int64_t mark)
{
        TRY(stamp_write(blocks, mark));
        (void) stamp_flush(blocks); /* the answer is about the write, which may have landed even if the flush fails */
        return 0;
}

static int fill(TestCall *c, STORAGED_ERR)
{
        const Blocks blocks = call_get_blocks(c, disk_find_usable(&c->disk), c->block, c->count);
        const int r = write_and_flush(&blocks, c->mark);

        return r < 0 ? disk_explain(&c->disk, blocks.path, r, err) : 0;
}

static int zero_blocks(const Blocks *blocks, int64_t mark)
{
        (void) mark;
        return stamp_destroy(blocks, DISK_ZERO);
}

static int discard_blocks(const Blocks *blocks, int64_t mark)
{
        (void) mark;
        return stamp_destroy(blocks, DISK_DISCARD);
}

/* The first path changes the first block, and so on. */
static int change_on_each_path(TestCall *c, int (*change)(const Blocks *blocks, int64_t mark), STORAGED_ERR)
{
        DISK_EACH_PATH(p, &c->disk)
        {
                const Blocks own = call_get_blocks(c, p, c->block + (uint32_t) (p - c->disk.paths), 1);
                const int r = change(&own, c->mark);

                if (r == -ESTALE)
                        return disk_explain(&c->disk, p, r, err);
                (void) call_report_path(c, p, call_examine_conflict(c, p, r));
        }
        return 0;
}

static int write_each(TestCall *c, STORAGED_ERR)
{
        return change_on_each_path(c, write_and_flush, err);
}

static int zero_each(TestCall *c, STORAGED_ERR)
{
        return change_on_each_path(c, zero_blocks, err);
}

static int discard_each(TestCall *c, STORAGED_ERR)
{
        return change_on_each_path(c, discard_blocks, err);
}

static int destroy_range(TestCall *c, enum disk_command_type type)
{
        const Blocks blocks = call_get_blocks(c, disk_find_usable(&c->disk), c->block, c->count);

        (void) call_report_path(c, blocks.path, stamp_destroy(&blocks, type));
        return 0;
}

static int zero_range(TestCall *c, STORAGED_ERR)
{
        (void) err;
        return destroy_range(c, DISK_ZERO);
}

static int unmap_range(TestCall *c, STORAGED_ERR)
{
        (void) err;
        return destroy_range(c, DISK_ZERO_UNMAP);
}

static uint32_t get_number(const TestCall *c, const char *name)
{
        return (uint32_t) strtoul(fencing_get(c->request, name), NULL, 10);
}

/* The first node discards, and the next `streams` - 1 nodes write meanwhile. */
static int discard_range(TestCall *c, STORAGED_ERR)
{
        const Blocks blocks = call_get_blocks(c, disk_find_usable(&c->disk), c->block, c->count);
        const int r = stream_await_all(c, LUN_TEST_STREAM_BLOCKS, get_number(c, "streams"), err);

        if (r >= 0)
                (void) call_report_path(c, blocks.path, stamp_destroy(&blocks, DISK_DISCARD));
        stream_signal_end(c);
        return r;
}

/* --- the steps of fencing */

/* Another machine's key makes a fence fail, but says nothing about the array. */
static int check_no_stranger(Reservation *lun, const char *wwid, STORAGED_ERR)
{
        if (reservation_read(lun) < 0)
                return 0;
        for (size_t i = 0; i < lun->n_keys; i++)
                if (!reservation_is_lvm_key(lun->keys[i]))
                        return error_set(err, -EBUSY,
                                         MSG(LUN_TEST_STRANGER,
                                             "another machine has registered the key 0x%016" PRIx64
                                             " on LUN %s during the test: find out what uses the LUN"),
                                         lun->keys[i], wwid);
        return 0;
}

/* Whether a failed step shows a fault of the array: it has refused a command, or shows wrong keys or reservations. */
static bool is_refusal(int r)
{
        static const int wrong_states[] = { EBUSY, ENOKEY, EXDEV, EPROTONOSUPPORT, ESHUTDOWN };

        for (size_t i = 0; i < sizeof(wrong_states) / sizeof(wrong_states[0]); i++)
                if (r == -wrong_states[i])
                        return true;
        return call_is_refused(r);
}

/* Fails if a path has lost its key, because a conflict on that path says nothing about the array. */
static int check_all_registered(const TestCall *c, STORAGED_ERR)
{
        DISK_EACH_PATH(p, &c->disk)
        {
                const int r = p->state == 0 ? call_check_registered(c, p) : 0;

                if (r < 0)
                        return disk_explain(&c->disk, p, r, err);
        }
        return 0;
}

static int run_fencing_step(TestCall *c, enum lun_fencing_step step, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        LunFencing f = { c->request->host, "the LUN", c->key, fencing_get(c->request, "staying"), c->is_held };
        uint64_t start_usec;
        bool has_conflict;
        int r;

        if (!reservation_is_lvm_key(c->key))
                return error_set_param(err, -EINVAL, "key",
                                       MSG(LUN_TEST_INVALID_KEY, "invalid reservation key 0x%" PRIx64), c->key);
        TRY(check_no_stranger(&c->disk.reservation, c->disk.wwid, err));
        start_usec = now_usec();
        r = lvm_fencing_run_step(&f, step, &c->disk.reservation, &why);
        if (r < 0 && !is_refusal(r))
                return error_set(err, r, "%s", why.text);
        JSON_SET(c->answer, J_IF(r < 0, J_STRING("refusal", why.text)), J_UINT("accepted", f.n_accepted),
                 J_UINT("refused", f.n_refused), J_BOOL01("not-aborted", f.is_not_aborted),
                 J_UINT("milliseconds", (now_usec() - start_usec) / USEC_PER_MSEC));
        has_conflict = r == -EBADE || f.n_refused > 0;
        if (has_conflict && step != LUN_FENCING_REGISTER)
                TRY(check_all_registered(c, err));
        return 0;
}

static int register_key(TestCall *c, STORAGED_ERR)
{
        return run_fencing_step(c, LUN_FENCING_REGISTER, err);
}

static int probe(TestCall *c, STORAGED_ERR)
{
        return run_fencing_step(c, LUN_FENCING_PROBE, err);
}

static int try_write(TestCall *c, STORAGED_ERR)
{
        return run_fencing_step(c, LUN_FENCING_TRY, err);
}

static int release(TestCall *c, STORAGED_ERR)
{
        return run_fencing_step(c, LUN_FENCING_RELEASE, err);
}

/* Answers with the marks that the streams had reached when the fence was confirmed. */
static int fence_amid_streams(TestCall *c, STORAGED_ERR)
{
        json_object *marks = NULL;
        Blocks streams;
        int r;

        TRY(stream_await_all(c, c->block, c->count, err));
        TRY(call_check_same_paths(c, err)); /* checks the identity of each path again, after the wait */
        TRY(run_fencing_step(c, LUN_FENCING_FENCE, err));
        streams = call_get_blocks(c, disk_find_usable(&c->disk), LUN_TEST_STREAM_BLOCKS, c->count);
        r = call_read_marks(&streams, &marks);
        if (r < 0)
                return disk_explain(&c->disk, streams.path, r, err);
        JSON_SET(call_report_path(c, streams.path, 0), J_VALUE("marks", marks));
        return 0;
}

/* With a `count` of nodes, all of them but this one, whose stream has the number `block`, are writing. */
static int fence(TestCall *c, STORAGED_ERR)
{
        int r;

        if (c->count == 0)
                return run_fencing_step(c, LUN_FENCING_FENCE, err);
        r = fence_amid_streams(c, err);
        stream_signal_end(c);
        return r;
}

/* --- the table of actions */

enum {
        NEEDS_ID = 1 << 0,
        NEEDS_PERMIT = 1 << 1,
        NEEDS_DISK = 1 << 2,   /* the paths are opened */
        NEEDS_PATHS = 1 << 3,  /* some path must work, and none may lead to another LUN */
        NEEDS_UNUSED = 1 << 4, /* the LUN's first MiB must still be empty */
        NEEDS_STABLE = 1 << 5, /* the action skips a path that goes away, so the paths are compared after it */
        READS = NEEDS_ID | NEEDS_DISK | NEEDS_PATHS,
        CHANGES = READS | NEEDS_PERMIT | NEEDS_UNUSED,
};

typedef struct Action {
        const char *name;
        int (*run)(TestCall *c, STORAGED_ERR);
        unsigned needs;
} Action;

static const Action actions[] = {
        { "facts", facts_report, NEEDS_DISK },
        { "check", facts_check_testable, NEEDS_DISK | NEEDS_PATHS },
        { "read", read_blocks, READS },
        { "begin", begin, NEEDS_ID },
        { "end", end, NEEDS_ID },
        { "fill", fill, CHANGES },
        { "write", write_each, CHANGES },
        { "zero", zero_each, CHANGES },
        { "discard", discard_each, CHANGES },
        { "zero-range", zero_range, CHANGES },
        { "unmap-range", unmap_range, CHANGES },
        { "discard-range", discard_range, CHANGES },
        { "stream", stream_run, CHANGES },
        { "watch", stream_watch, NEEDS_ID | NEEDS_PERMIT },
        { "register", register_key, CHANGES | NEEDS_STABLE },
        { "probe", probe, CHANGES | NEEDS_STABLE },
        { "fence", fence, CHANGES | NEEDS_STABLE },
        { "try", try_write, CHANGES | NEEDS_STABLE },
        { "release", release, CHANGES | NEEDS_STABLE },
        { "clean-up", clean_up_lun, NEEDS_ID | NEEDS_DISK },
};

#define TEXT_PARAM(name_, length, text) \
        { .name = (name_), .type = STORAGED_PROPERTY_STRING, .max_length = (length), .description = (text) }
#define NUMBER_PARAM(name_, max_, text) \
        { .name = (name_), .type = STORAGED_PROPERTY_INTEGER, .min = 0, .max = (max_), .description = (text) }

const struct storaged_property lun_test_params[] = {
        TEXT_PARAM("wwid", 255, "The LUN's WWID."),
        TEXT_PARAM("device", 1024, "The LUN's multipath map on this node, or its paths with commas."),
        TEXT_PARAM("test", STAMP_ID_SIZE - 1, "The test's id."),
        TEXT_PARAM("key", 24, "This node's reservation key."),
        TEXT_PARAM("staying", 32768, "NODE=KEY of each node that is not fenced, with commas."),
        NUMBER_PARAM("block", LUN_TEST_AREA_BLOCKS - 1, "The first block in the test area."),
        NUMBER_PARAM("count", LUN_TEST_AREA_BLOCKS, "The number of blocks, or of nodes."),
        NUMBER_PARAM("streams", LUN_TEST_NODES_MAX, "The number of nodes that take part in the discard."),
        NUMBER_PARAM("mark", INT32_MAX, "The mark of the stamps."),
        { .name = "held", .type = STORAGED_PROPERTY_BOOLEAN, .description = "The test was started with --hold." },
        { .name = "has-fences", .type = STORAGED_PROPERTY_BOOLEAN, .description = "The cluster has fenced a node." },
        { 0 },
};

static int prepare(TestCall *c, unsigned needs, STORAGED_ERR)
{
        const bool is_id = strlen(c->test) == STAMP_ID_SIZE - 1 && !c->test[strspn(c->test, "0123456789abcdef")];

        if ((needs & NEEDS_ID) && !is_id)
                return error_set_param(err, -EINVAL, "test",
                                       MSG(LUN_TEST_INVALID_ID, "invalid id '%s': use 16 hexadecimal digits"), c->test);
        if (needs & NEEDS_PERMIT)
                TRY(permit_open(&c->permit, c->request->host, c->test, err));
        if (needs & NEEDS_DISK) {
                TRY(call_open_disk(c, err));
                c->path_set = disk_name_paths(&c->disk);
                JSON_SET(c->answer, J_STRING("path-set", c->path_set));
        }
        if (needs & NEEDS_PATHS)
                TRY(call_check_paths(c, err));
        if (needs & NEEDS_UNUSED)
                TRY(call_check_unused(c, disk_find_usable(&c->disk), LUN_TEST_EDGE_SIZE, err));
        return 0;
}

static void call_deinit(TestCall *c)
{
        disk_close(&c->disk);
        free(c->path_set);
        permit_close(&c->permit);
        json_object_put(c->answer);
}

int lun_test_act(const FencingCall *request, STORAGED_ERR)
{
        AUTO(call_deinit)
        TestCall c = { .request = request,
                       .test = fencing_get(request, "test"),
                       .key = strtoull(fencing_get(request, "key"), NULL, 16),
                       .is_held = storaged_config_get_bool(request->args, "held"),
                       .permit = PERMIT_INIT,
                       .answer = json_empty_object() };

        c.block = get_number(&c, "block");
        c.count = get_number(&c, "count");
        c.mark = get_number(&c, "mark");
        for (const Action *a = actions; a < actions + sizeof(actions) / sizeof(actions[0]); a++) {
                const char *text;

                if (!str_eq(str_skip(request->action, LUN_TEST_PREFIX), a->name))
                        continue;
                TRY(prepare(&c, a->needs, err));
                TRY(a->run(&c, err));
                if (a->needs & NEEDS_STABLE)
                        TRY(call_check_same_paths(&c, err));
                text = json_text(c.answer);
                return text ? request->fn(request->userdata, text, strlen(text)) : -ENOMEM;
        }
        return -EOPNOTSUPP;
}
