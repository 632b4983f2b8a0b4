/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each step gives orders to the nodes, and passes their answers to rules.c. A step fails only if it could not be
 * carried out, and the test then has no result. A fault of the array is a failed check, after which the steps that
 * depend on that check are skipped.
 */
#include "modules/lun-test/steps.h"

#include <inttypes.h>
#include <sys/utsname.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/each.h"
#include "core/nodes/releases.h"
#include "core/storage/action.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/rules.h"
#include "modules/lun-test/verdicts.h"
#include "wire/json-literal.h"
#include "wire/lun-test-area.h"

#define VICTIMS_MAX 4u

/*
 * The holes in the stamped range. The discard covers two whole MiB and one more block at each end, so an array that
 * rounds outward to its granularity damages the neighbours.
 */
#define RANGE_SIZE (LUN_TEST_AREA_BLOCKS - LUN_TEST_RANGE_BLOCKS)
#define DISCARD_FIRST 255u
#define DISCARD_COUNT 514u
#define ZERO_FIRST 901u
#define ZERO_COUNT 7u

/* --- what the steps share */

/* Returns a mark that no block has yet. */
static int64_t next_mark(LunTest *t)
{
        return (int64_t) ++t->n_rounds * LUN_TEST_MARKS_PER_ROUND;
}

static bool may_fence(const LunTest *t)
{
        return checks_find_worst(&t->checks) < VERDICT_CANNOT_FENCE;
}

/* The node that fences the victim, and that reads what the victim has tried to write. */
static size_t get_fencer(const LunTest *t)
{
        return (t->victim + 1) % t->nodes.n;
}

/* Lists the nodes and their keys for a fence of `victim`, which may be NO_NODE. The caller frees the result. */
static char *list_staying(const LunTest *t, size_t victim)
{
        AUTO(strbuf_deinit) StrBuf list = STRBUF_INIT;
        char *text;

        for (size_t i = 0; i < t->nodes.n; i++)
                if (i != victim)
                        strbuf_addf(&list, "%s=%s,", t->nodes.items[i].name, t->nodes.items[i].key);
        text = strbuf_take(&list);
        alloc_check(text);
        return text;
}

/* Runs a step of fencing on one node. If the array refuses it, the check `id` fails. */
static int run_fencing_step(Job *j, LunTest *t, size_t node, const Order *order, enum check_id id,
                            struct storaged_error *err)
{
        AUTO(observation_deinit) Observation answer = { 0 };

        TRY(job_order(j, t, node, order, &answer, err));
        (void) rules_judge_refusal(&t->checks, id, &answer);
        return 0;
}

/* Ends the test if a rule has met an error that says nothing about the array, such as a full pool. */
static int check_no_error(NodeError failure, struct storaged_error *err)
{
        if (!failure.error)
                return 0;
        return error_set(err, -EIO, PUBLIC_MSG(ON_NODE, "node %s: %.900s", node, reason), failure.node, failure.error);
}

/* Has all nodes but `except` write on each path, and all nodes read that on each path. */
static int check_writes(Job *j, LunTest *t, size_t except, enum check_id id, struct storaged_error *err)
{
        AUTO(observations_deinit) Observations writes = { 0 }, reads = { 0 };
        const int64_t mark = next_mark(t);
        const Order write = { "write", LUN_TEST_PATH_BLOCKS, .blocks_per_node = LUN_TEST_PATHS_MAX, .mark = mark };
        const Order read = { "read", LUN_TEST_PATH_BLOCKS, (uint32_t) t->nodes.n * LUN_TEST_PATHS_MAX };

        TRY(job_order_all(j, t, except, &write, &writes, err));
        TRY(job_order_all(j, t, NO_NODE, &read, &reads, err));
        return check_no_error(rules_judge_writes(&t->checks, id, &writes, &reads, mark), err);
}

/* One node runs an order, while the other nodes among the first `n_nodes` write continuously. */
typedef struct OrderUnderLoad {
        const LunTest *test;
        size_t actor, n_nodes;
        Order order;
        Observations answers; /* the actor's entry is its answer to the order */
} OrderUnderLoad;

static void order_under_load_deinit(OrderUnderLoad *u)
{
        observations_deinit(&u->answers);
}

static int play_part(Job *j, size_t node, void *data, struct storaged_error *err)
{
        OrderUnderLoad *u = data;
        const Order stream = { "stream", LUN_TEST_STREAM_BLOCKS, .blocks_per_node = 1, .mark = u->order.mark };

        return job_order(j, u->test, node, node == u->actor ? &u->order : &stream, &u->answers.items[node], err);
}

static int run_under_load(Job *j, OrderUnderLoad *u, struct storaged_error *err)
{
        order_prepare_answers(u->test, &u->answers);
        return job_each(j, u->n_nodes, u->n_nodes, play_part, u, err);
}

/* --- the steps before the fence */

static int step_same_blocks(Job *j, void *data, struct storaged_error *err)
{
        LunTest *t = data;

        TRY(job_order_all(j, t, NO_NODE, &(Order) { "begin" }, NULL, err));
        return check_writes(j, t, NO_NODE, CHECK_SAME_BLOCKS, err);
}

/* Without this setting, a path that returns during the hold would lack its key. */
static int enable_multipath_keys(Job *j, const LunTest *t, struct storaged_error *err)
{
        job_log(j, "--hold sets `reservation_key file` for multipath, as the first fence does; the setting stays");
        VEC_EACH (node, &t->nodes) {
                AUTO(answers_deinit) Answers answers = { 0 };

                TRY(job_act(j, &(JobAction) { LUN_PLUGIN, "config-keys", node->name }, &answers, err));
        }
        return 0;
}

static int step_keys(Job *j, void *data, struct storaged_error *err)
{
        AUTO(observations_deinit) Observations facts = { 0 };
        LunTest *t = data;
        AUTO(freep) char *all = list_staying(t, NO_NODE);

        if (t->is_held)
                TRY(enable_multipath_keys(j, t, err));
        for (size_t i = 0; i < t->nodes.n; i++)
                TRY(run_fencing_step(j, t, i, &(Order) { "register" }, CHECK_KEYS, err));
        if (!may_fence(t))
                return 0;
        TRY(job_order_all(j, t, NO_NODE, &(Order) { "facts" }, &facts, err));
        rules_judge_keys(&t->checks, &facts);
        /* One node at a time, because the dry run watches a counter that each registration changes. */
        for (size_t i = 0; may_fence(t) && i < t->nodes.n; i++)
                TRY(run_fencing_step(j, t, i, &(Order) { "probe", .staying = all }, CHECK_SHARED_KEYS, err));
        return 0;
}

static int step_reserve(Job *j, void *data, struct storaged_error *err)
{
        LunTest *t = data;
        AUTO(freep) char *all = list_staying(t, NO_NODE);

        TRY(run_fencing_step(j, t, get_fencer(t), &(Order) { "fence", .staying = all }, CHECK_RESERVE, err));
        return may_fence(t) ? check_writes(j, t, NO_NODE, CHECK_RESERVE, err) : 0;
}

/* --- the fence */

static const struct {
        const char *action, *scsi_name, *nvme_name;
        enum check_id id;
} intrusions[] = {
        { "write", "WRITE", "Write", CHECK_FENCE },
        { "discard", "UNMAP", "Dataset Management", CHECK_FENCE_DISCARD },
        { "zero", "WRITE SAME", "Write Zeroes", CHECK_FENCE_DISCARD },
};

/* Has the fenced node try each kind of write on each path. */
static int try_intrusions(Job *j, LunTest *t, FenceTally *tally, struct storaged_error *err)
{
        const bool is_nvme = str_eq(t->array.transport, "nvme");

        for (size_t i = 0; i < ELEMENTSOF(intrusions); i++) {
                AUTO(observation_deinit) Observation attempt = { 0 }, read = { 0 };
                const int64_t old_mark = next_mark(t);
                const Order fill = { "fill", LUN_TEST_FENCED_BLOCKS, LUN_TEST_PATHS_MAX, .mark = old_mark };
                const Order intrude = { intrusions[i].action, LUN_TEST_FENCED_BLOCKS, .mark = next_mark(t) };
                const char *command = is_nvme ? intrusions[i].nvme_name : intrusions[i].scsi_name;
                const Intrusion intrusion = { command, &attempt, &read, old_mark };
                IntrusionTally *own = intrusions[i].id == CHECK_FENCE ? &tally->writes : &tally->discards;

                TRY(job_order(j, t, get_fencer(t), &fill, NULL, err));
                TRY(job_order(j, t, t->victim, &intrude, &attempt, err));
                TRY(job_order(j, t, get_fencer(t), &(Order) { "read", fill.block, fill.count }, &read, err));
                TRY(check_no_error(rules_judge_intrusion(&t->checks, intrusions[i].id, &intrusion, own), err));
        }
        return 0;
}

static int fence_victim(Job *j, LunTest *t, FenceTally *tally, struct storaged_error *err)
{
        const uint32_t n = (uint32_t) t->nodes.n;
        const size_t fencer = get_fencer(t);
        AUTO(freep) char *staying = list_staying(t, t->victim);
        AUTO(observation_deinit) Observation after = { 0 };
        AUTO(order_under_load_deinit)
        OrderUnderLoad u = { t, fencer, n,
                             (Order) { "fence", LUN_TEST_STREAM_BLOCKS, n, .blocks_per_node = 1, .mark = next_mark(t),
                                       .staying = staying } };

        job_log(j, "%s removes the key of %s from the LUN", t->nodes.items[fencer].name,
                t->nodes.items[t->victim].name);
        TRY(run_under_load(j, &u, err));
        TRY(job_order(j, t, fencer, &(Order) { "read", LUN_TEST_STREAM_BLOCKS, n }, &after, err));

        const FenceRound round = { t->victim, &u.answers, &u.answers.items[fencer], &after };
        TRY(check_no_error(rules_judge_fence(&t->checks, &round), err));
        if (round.fence->milliseconds > tally->longest_ms)
                tally->longest_ms = round.fence->milliseconds;
        if (may_fence(t))
                TRY(check_writes(j, t, t->victim, CHECK_OTHERS_WRITE, err));
        return may_fence(t) ? try_intrusions(j, t, tally, err) : 0;
}

/*
 * Admits the victim while the LUN stays reserved, as `unfence` does while another node is fenced. Then the reservation
 * is released, so that the next fencer makes its own, as in a real fence. Removing the key of the node that has made
 * the reservation would damage the memory of tgt, and so endanger its other LUNs.
 */
static int admit_victim(Job *j, LunTest *t, struct storaged_error *err)
{
        TRY(run_fencing_step(j, t, t->victim, &(Order) { "register" }, CHECK_UNFENCE, err));
        if (!may_fence(t))
                return 0;
        TRY(check_writes(j, t, NO_NODE, CHECK_UNFENCE, err));
        return run_fencing_step(j, t, get_fencer(t), &(Order) { "release" }, CHECK_UNFENCE, err);
}

/* The last victim stays fenced, for the next steps. */
static int step_fence(Job *j, void *data, struct storaged_error *err)
{
        LunTest *t = data;
        const uint32_t n_victims = t->nodes.n < VICTIMS_MAX ? (uint32_t) t->nodes.n : VICTIMS_MAX;
        FenceTally tally = { n_victims };

        for (uint32_t i = 0; i < n_victims && may_fence(t); i++) {
                t->victim = i;
                TRY(fence_victim(j, t, &tally, err));
                if (may_fence(t) && i + 1 < n_victims)
                        TRY(admit_victim(j, t, err));
        }
        if (may_fence(t))
                rules_conclude_fences(&t->checks, &tally);
        return 0;
}

static int step_trial(Job *j, void *data, struct storaged_error *err)
{
        AUTO(observations_deinit) Observations trials = { 0 };
        LunTest *t = data;

        TRY(job_order_all(j, t, NO_NODE, &(Order) { "try" }, &trials, err));
        rules_judge_trial(&t->checks, &trials, t->victim);
        return 0;
}

/* --- the steps after the fence */

static int step_after_hold(Job *j, void *data, struct storaged_error *err)
{
        AUTO(observations_deinit) Observations tallies = { 0 }, facts = { 0 };
        LunTest *t = data;

        TRY(job_order_all(j, t, NO_NODE, &(Order) { "end" }, &tallies, err));
        TRY(job_order_all(j, t, NO_NODE, &(Order) { "begin" }, NULL, err));
        TRY(job_order_all(j, t, NO_NODE, &(Order) { "facts" }, &facts, err));
        if (!rules_judge_hold(&t->checks, &facts, &tallies, t->victim))
                return 0;
        TRY(check_writes(j, t, t->victim, CHECK_HELD_KEYS, err));
        /* The fencer has to write the old stamps, also if one of its paths has returned without a key. */
        TRY(run_fencing_step(j, t, get_fencer(t), &(Order) { "register" }, CHECK_KEYS, err));
        if (!may_fence(t))
                return 0;
        TRY(try_intrusions(j, t, &(FenceTally) { 0 }, err));
        if (!may_fence(t))
                checks_note(&t->checks, CHECK_HELD_FENCE, CHECK_FAILED, "%s can write again",
                            t->nodes.items[t->victim].name);
        return 0;
}

/* As after the last `unfence`, the victim writes without a key. */
static int step_unfence(Job *j, void *data, struct storaged_error *err)
{
        AUTO(observations_deinit) Observations facts = { 0 };
        LunTest *t = data;

        TRY(run_fencing_step(j, t, get_fencer(t), &(Order) { "release" }, CHECK_UNFENCE, err));
        TRY(job_order_all(j, t, NO_NODE, &(Order) { "facts" }, &facts, err));
        rules_judge_release(&t->checks, &facts);
        return check_writes(j, t, NO_NODE, CHECK_UNFENCE, err);
}

static uint32_t count_discarded(const LunTest *t)
{
        const uint64_t most = t->array.discard_max / LUN_TEST_BLOCK_SIZE;

        return most > 0 && most < DISCARD_COUNT ? (uint32_t) most : DISCARD_COUNT;
}

/* Stamps the range, and has the first node zero `count` blocks in it with `action`. The second node reads the range. */
static int check_zeroing(Job *j, LunTest *t, const char *action, uint32_t first, uint32_t count,
                         struct storaged_error *err)
{
        AUTO(observation_deinit) Observation zeroing = { 0 }, read = { 0 };
        const Order fill = { "fill", LUN_TEST_RANGE_BLOCKS, RANGE_SIZE, .mark = next_mark(t) };
        const Hole zeroed = { .command = &zeroing,
                              .read = &read,
                              .first = first,
                              .count = count,
                              .range_size = RANGE_SIZE,
                              .mark = fill.mark };

        TRY(job_order(j, t, 0, &fill, NULL, err));
        TRY(job_order(j, t, 0, &(Order) { action, LUN_TEST_RANGE_BLOCKS + first, count }, &zeroing, err));
        TRY(job_order(j, t, t->nodes.n > 1 ? 1 : 0, &(Order) { "read", LUN_TEST_RANGE_BLOCKS, RANGE_SIZE }, &read,
                      err));
        return check_no_error(rules_judge_hole(&t->checks, CHECK_ZERO, &zeroed), err);
}

/* The first node makes the holes, and the second reads them. */
static int step_discard(Job *j, void *data, struct storaged_error *err)
{
        AUTO(observation_deinit) Observation read = { 0 };
        LunTest *t = data;
        const uint32_t n = t->nodes.n > 1 ? 2 : 1;
        const Order fill = { "fill", LUN_TEST_RANGE_BLOCKS, RANGE_SIZE, .mark = next_mark(t) };
        const Order read_all = { "read", LUN_TEST_RANGE_BLOCKS, RANGE_SIZE };
        AUTO(order_under_load_deinit)
        OrderUnderLoad u = { t, 0, n,
                             (Order) { "discard-range", LUN_TEST_RANGE_BLOCKS + DISCARD_FIRST, count_discarded(t),
                                       .n_streams = n, .mark = next_mark(t) } };

        TRY(job_order(j, t, 0, &fill, NULL, err));
        TRY(run_under_load(j, &u, err));
        TRY(job_order(j, t, n - 1, &read_all, &read, err));

        const Hole discarded = { .command = &u.answers.items[0],
                                 .read = &read,
                                 .first = DISCARD_FIRST,
                                 .count = u.order.count,
                                 .range_size = RANGE_SIZE,
                                 .mark = fill.mark,
                                 .stream = n > 1 ? &u.answers.items[1] : NULL };
        TRY(check_no_error(rules_judge_hole(&t->checks, CHECK_DISCARD, &discarded), err));

        /* New volumes are zeroed with this command. A node of 0.6.0 can't send it. */
        if (!release_is_before(job_get_core(j), t->nodes.items[0].name, "0.7.0"))
                TRY(check_zeroing(j, t, "unmap-range", DISCARD_FIRST, count_discarded(t), err));
        /* This comes last. It replaces what unmapping has left, which the clean-up would not recognize as ours. */
        return check_zeroing(j, t, "zero-range", ZERO_FIRST, ZERO_COUNT, err);
}

static int step_result(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        json_object *remaining = NULL;
        struct utsname system = { 0 };
        LunTest *t = data;

        (void) uname(&system);
        VEC_EACH (node, &t->nodes)
                strlist_append(&nodes, node->name);

        /* This borrows all its members. */
        TestResult result = { .wwid = t->wwid,
                              .time = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC,
                              .release = STORAGED_VERSION,
                              .kernel = system.release,
                              .verdict = checks_judge(&t->checks, t->nodes.n),
                              .array = t->array,
                              .nodes = nodes,
                              .checks = t->checks };
        TRY(job_verdicts_store(j, &result, t->lock, &remaining, err));
        t->outcome = JSON_OBJECT(J_VALUE("result", result_to_json(&result)), J_VALUE("remaining", remaining));
        return 0;
}

/* --- the procedure */

/* What a step needs, as Step.flags. */
enum {
        NEEDS_SAME_LUN = 1 << 0, /* nothing has shown the array to be unsafe */
        NEEDS_FENCING = 1 << 1,  /* nothing has shown that it can't fence */
        NEEDS_TWO_NODES = 1 << 2,
        NEEDS_HOLD = 1 << 3,
        NEEDS_RESERVATION = 1 << 4, /* the test has tried to reserve the LUN */
        NEEDS_RELEASE = 1 << 5,     /* no reservation is left */
        NEEDS_VICTIM = NEEDS_FENCING | NEEDS_TWO_NODES,
};

static const Step steps[] = {
        { "same-blocks", "writing and reading on all paths", step_same_blocks, .flags = NEEDS_SAME_LUN },
        { "keys", "registering the nodes' keys", step_keys, .flags = NEEDS_FENCING },
        { "reserve", "reserving the LUN", step_reserve, .flags = NEEDS_FENCING },
        { "fence", "fencing the nodes in turn, on this LUN only", step_fence, .flags = NEEDS_VICTIM },
        { "trial", "comparing the trial write with real writes", step_trial, .flags = NEEDS_VICTIM },
        { LUN_TEST_STEP_HOLD, "holding the fence", .flags = NEEDS_VICTIM | NEEDS_HOLD },
        { LUN_TEST_STEP_AFTER_HOLD, "checking the held fence", step_after_hold, .flags = NEEDS_VICTIM | NEEDS_HOLD },
        { "unfence", "releasing the reservation", step_unfence, .flags = NEEDS_RESERVATION },
        { "discard", "discarding and zeroing blocks", step_discard, .flags = NEEDS_SAME_LUN | NEEDS_RELEASE },
        { "result", "storing the result", step_result },
        { 0 },
};

static bool is_skipped(const StepRun *run)
{
        const LunTest *t = run->data;
        unsigned given = 0;

        given |= checks_find_worst(&t->checks) < VERDICT_UNSAFE ? NEEDS_SAME_LUN : 0;
        given |= may_fence(t) ? NEEDS_FENCING : 0;
        given |= t->nodes.n > 1 ? NEEDS_TWO_NODES : 0;
        given |= t->is_held ? NEEDS_HOLD : 0;
        given |= checks_get(&t->checks, CHECK_RESERVE) != CHECK_NOT_TESTED ? NEEDS_RESERVATION : 0;
        given |= checks_get(&t->checks, CHECK_UNFENCE) != CHECK_FAILED ? NEEDS_RELEASE : 0;
        return (run->step->flags & ~given) != 0;
}

static int save(Job *j, StepRun *run, struct storaged_error *err)
{
        job_log(j, "%s", run->step->title);
        job_progress(j, (uint64_t) (run->step - steps), ELEMENTSOF(steps));
        return job_lun_test_save(j, run->data, run->step->name, err);
}

const Procedure lun_test_procedure = {
        .steps = steps,
        .fault_before = "lun-test.*.before",
        .fault_after = "lun-test.*.after",
        .is_skipped = is_skipped,
        .save = save,
};
