/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the rules by which observations become a verdict, and which LUNs a verdict applies to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/alloc.h"
#include "modules/lun-test/result.h"
#include "modules/lun-test/rules.h"

#define FRESH_CHECKS                               \
        AUTO(checks_deinit) Checks checks = { 0 }; \
        checks_init(&checks, true)
#define OBSERVE(name, ...) AUTO(observations_deinit) Observations name = observe((const char *[]) { __VA_ARGS__, NULL })

/* Parses JSON that has ' for ". */
static json_object *parse(const char *text)
{
        AUTO(freep) char *copy = xstrdup(text);
        json_object *o = NULL;

        for (char *c = copy; (c = strchr(c, '\''));)
                *c = '"';
        assert_int_equal(json_parse(copy, strlen(copy), &o), 0);
        return o;
}

/* The answers of the nodes n1, n2 and n3, whose keys are k1, k2 and k3. */
static Observations observe(const char **answers)
{
        static const char *const nodes[] = { "n1", "n2", "n3" }, *const keys[] = { "k1", "k2", "k3" };
        Observations list = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(nodes) && answers[i]; i++) {
                AUTO_JSON *answer = parse(answers[i]);
                Observation o = { nodes[i], keys[i] };

                assert_int_equal(observation_parse(answer, &o, NULL), 0);
                VEC_APPEND(&list, o);
        }
        return list;
}

#define PATH(members) "{'paths':[{'dev':'sda','status':'ok'," members "}]}"
#define STATUS(status) "{'paths':[{'dev':'sda','status':'" status "'}]}"
#define MARKS(marks) PATH("'marks':[" marks "]")

static void pass_all(Checks *checks)
{
        for (enum check_id id = 0; id < CHECK_COUNT; id++)
                checks_note(checks, id, CHECK_PASSED, "fine");
}

static void each_failure_has_its_verdict(void **state)
{
        static const enum verdict expected[CHECK_COUNT] = {
                [CHECK_IDENTITY] = VERDICT_UNSAFE,
                [CHECK_SAME_BLOCKS] = VERDICT_UNSAFE,
                [CHECK_DISCARD] = VERDICT_UNSAFE,
                [CHECK_ZERO] = VERDICT_UNSAFE,
                [CHECK_RESERVATIONS] = VERDICT_CANNOT_FENCE,
                [CHECK_KEYS] = VERDICT_CANNOT_FENCE,
                [CHECK_SHARED_KEYS] = VERDICT_CANNOT_FENCE,
                [CHECK_RESERVE] = VERDICT_CANNOT_FENCE,
                [CHECK_FENCE] = VERDICT_CANNOT_FENCE,
                [CHECK_OTHERS_WRITE] = VERDICT_CANNOT_FENCE,
                [CHECK_TRIAL] = VERDICT_CANNOT_FENCE,
                [CHECK_UNFENCE] = VERDICT_CANNOT_FENCE,
                [CHECK_FENCE_DISCARD] = VERDICT_WEAK,
                [CHECK_ABORT] = VERDICT_WEAK,
                [CHECK_POWER_LOSS] = VERDICT_WEAK,
                [CHECK_HELD_FENCE] = VERDICT_WEAK,
                [CHECK_HELD_KEYS] = VERDICT_WEAK,
                [CHECK_HELD_STALL] = VERDICT_WEAK,
        };

        (void) state;
        for (enum check_id id = 0; id < CHECK_COUNT; id++) {
                AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
                FRESH_CHECKS;

                pass_all(&checks);
                assert_int_equal(checks_judge(&checks, 2), VERDICT_SOUND);
                checks_note(&checks, id, CHECK_FAILED, "first");
                checks_note(&checks, id, CHECK_FAILED, "second");
                pass_all(&checks);
                assert_int_equal(checks_judge(&checks, 2), expected[id]);
                assert_int_equal(checks_judge(&checks, 1),
                                 expected[id] == VERDICT_UNSAFE ? VERDICT_UNSAFE : VERDICT_UNTESTED);
                assert_int_equal(checks_explain(&checks, expected[id], &reasons), 1);
                assert_string_equal(reasons.data, "first");
        }
}

static void an_array_whose_fence_was_not_tried_is_not_sound(void **state)
{
        FRESH_CHECKS;

        (void) state;
        for (enum check_id id = 0; id < CHECK_COUNT; id++)
                if (id != CHECK_FENCE)
                        checks_note(&checks, id, CHECK_PASSED, "fine");
        assert_int_equal(checks_judge(&checks, 3), VERDICT_UNTESTED);
}

static void paths_must_agree_and_offer_reservations(void **state)
{
        static const struct {
                const char *second;
                enum check_result identity, reservations;
        } rows[] = {
                { PATH("'size':9,'sector-size':512,'firmware':'2'"), CHECK_PASSED, CHECK_PASSED },
                { STATUS("down"), CHECK_PASSED, CHECK_PASSED },
                { PATH("'size':8,'sector-size':512"), CHECK_FAILED, CHECK_PASSED },
                { PATH("'size':9,'sector-size':4096"), CHECK_FAILED, CHECK_PASSED },
                { PATH("'size':9,'sector-size':512,'model':'other'"), CHECK_FAILED, CHECK_PASSED },
                { PATH("'size':9,'sector-size':512,'reservation':0,'lacks-type':1"), CHECK_PASSED, CHECK_LACKING },
                { PATH("'size':9,'sector-size':512,'reservation-error':'no'"), CHECK_PASSED, CHECK_FAILED },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(facts, PATH("'size':9,'sector-size':512,'reservation':0"), rows[i].second);
                FRESH_CHECKS;

                rules_judge_facts(&checks, &facts);
                assert_int_equal(checks_get(&checks, CHECK_IDENTITY), rows[i].identity);
                assert_int_equal(checks_get(&checks, CHECK_RESERVATIONS), rows[i].reservations);
        }
}

static void every_path_must_show_every_key(void **state)
{
        static const struct {
                const char *second;
                enum check_result keys, shared, power_loss;
        } rows[] = {
                { PATH("'reservation':0,'keys':['k2','k1'],'persists':1"), CHECK_PASSED, CHECK_PASSED, CHECK_PASSED },
                { PATH("'reservation':0,'keys':['k2'],'persists':1"), CHECK_PASSED, CHECK_FAILED, CHECK_PASSED },
                { PATH("'reservation':0,'keys':['k1'],'persists':1"), CHECK_FAILED, CHECK_PASSED, CHECK_PASSED },
                { PATH("'reservation':0,'keys':['k1','k2'],'can-persist':1"), CHECK_PASSED, CHECK_PASSED,
                  CHECK_LACKING },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(facts, PATH("'reservation':0,'keys':['k1','k2'],'persists':1"), rows[i].second);
                FRESH_CHECKS;

                rules_judge_keys(&checks, &facts);
                assert_int_equal(checks_get(&checks, CHECK_KEYS), rows[i].keys);
                assert_int_equal(checks_get(&checks, CHECK_SHARED_KEYS), rows[i].shared);
                assert_int_equal(checks_get(&checks, CHECK_POWER_LOSS), rows[i].power_loss);
        }
}

static void a_write_counts_only_if_every_path_reads_it(void **state)
{
        static const struct {
                const char *write, *second_read;
                enum check_result result;
        } rows[] = {
                { STATUS("ok"), MARKS("7"), CHECK_PASSED },       { STATUS("ok"), STATUS("down"), CHECK_PASSED },
                { STATUS("ok"), MARKS("0"), CHECK_FAILED },       { STATUS("ok"), MARKS("6"), CHECK_FAILED },
                { STATUS("ok"), MARKS(""), CHECK_FAILED },        { STATUS("conflict"), MARKS("7"), CHECK_FAILED },
                { STATUS("down"), MARKS("0"), CHECK_NOT_TESTED },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(writes, rows[i].write, "{}");
                OBSERVE(reads, MARKS("7"), rows[i].second_read);
                FRESH_CHECKS;

                assert_null(rules_judge_writes(&checks, CHECK_RESERVE, &writes, &reads, 7).error);
                assert_int_equal(checks_get(&checks, CHECK_RESERVE), rows[i].result);
        }
}

static void only_a_conflict_on_a_registered_path_fails_a_write(void **state)
{
        static const struct {
                const char *write;
                enum check_id id;
                bool is_finding; /* otherwise the test ends without a result */
        } rows[] = {
                { STATUS("conflict"), CHECK_RESERVE, true },       { STATUS("unregistered"), CHECK_RESERVE, false },
                { STATUS("unregistered"), CHECK_HELD_KEYS, true }, { STATUS("failed"), CHECK_HELD_KEYS, false },
                { STATUS("failed"), CHECK_OTHERS_WRITE, false },   { STATUS("conflict"), CHECK_SAME_BLOCKS, false },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(writes, rows[i].write);
                OBSERVE(reads, MARKS("6"));
                FRESH_CHECKS;
                const NodeError failure = rules_judge_writes(&checks, rows[i].id, &writes, &reads, 7);

                assert_int_equal(failure.error == NULL, rows[i].is_finding);
                assert_int_equal(checks_get(&checks, rows[i].id), rows[i].is_finding ? CHECK_FAILED : CHECK_NOT_TESTED);
        }
}

static void a_write_counts_as_refused_only_after_a_conflict_and_the_old_stamp(void **state)
{
        static const struct {
                const char *attempt, *read;
                enum check_result result;
                bool is_error;
        } rows[] = {
                { STATUS("conflict"), MARKS("5"), CHECK_PASSED },
                { STATUS("unsupported"), MARKS("5"), CHECK_NOT_TESTED, true },
                { STATUS("failed"), MARKS("5"), CHECK_NOT_TESTED, true },
                { STATUS("failed"), MARKS("6"), CHECK_FAILED },
                { STATUS("conflict"), MARKS("6"), CHECK_FAILED }, /* the status lies */
                { STATUS("down"), MARKS("0"), CHECK_FAILED },
                { STATUS("ok"), MARKS("5"), CHECK_FAILED },
                { STATUS("conflict"), STATUS("down"), CHECK_NOT_TESTED },
                { STATUS("down"), MARKS("5"), CHECK_NOT_TESTED },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(o, rows[i].attempt, rows[i].read);
                const Intrusion intrusion = { "WRITE", &o.items[0], &o.items[1], 5 };
                FenceTally tally = { 0 };
                FRESH_CHECKS;

                assert_int_equal(rules_judge_intrusion(&checks, CHECK_FENCE, &intrusion, &tally.writes).error != NULL,
                                 rows[i].is_error);
                rules_conclude_fences(&checks, &tally);
                assert_int_equal(checks_get(&checks, CHECK_FENCE), rows[i].result);
        }
}

static void what_a_fenced_node_could_not_try_is_not_passed(void **state)
{
        OBSERVE(attempts, "{'paths':[{'dev':'sda','status':'conflict'},{'dev':'sdb','status':'down'}]}",
                STATUS("unsupported"), MARKS("5,5"));
        const Observation *refused = &attempts.items[0], *unsupported = &attempts.items[1], *read = &attempts.items[2];
        FenceTally tally = { .n_victims = 2, .longest_ms = 9 };
        FRESH_CHECKS;

        (void) state;
        (void) rules_judge_intrusion(&checks, CHECK_FENCE, &(Intrusion) { "WRITE", refused, read, 5 }, &tally.writes);
        assert_null(rules_judge_intrusion(&checks, CHECK_FENCE_DISCARD, &(Intrusion) { "UNMAP", unsupported, read, 5 },
                                          &tally.discards)
                            .error);
        (void) rules_judge_intrusion(&checks, CHECK_FENCE_DISCARD, &(Intrusion) { "WRITE SAME", refused, read, 5 },
                                     &tally.discards);
        rules_conclude_fences(&checks, &tally);
        assert_string_equal(checks.items[CHECK_FENCE].detail,
                            "2 nodes in turn, on 1 path; not tested: 1 on standby or down; a fence took up to 9 ms");
        assert_int_equal(checks_get(&checks, CHECK_FENCE_DISCARD), CHECK_NOT_TESTED);
        assert_string_equal(checks.items[CHECK_FENCE_DISCARD].detail, "the LUN does not support UNMAP");
}

static void an_error_of_a_stream_is_no_finding(void **state)
{
        OBSERVE(streams, "{'error':'aborted'}", MARKS("40"), "{'error':'lost','refused':1}");
        const Observation *fence = &streams.items[1];
        FRESH_CHECKS;

        (void) state;
        assert_string_equal(rules_judge_fence(&checks, &(FenceRound) { 0, &streams, fence, fence }).node, "n3");
        assert_int_equal(checks_find_worst(&checks), VERDICT_SOUND);
}

static void writes_that_land_after_the_fence(void **state)
{
        static const struct {
                const char *fence, *third_stream, *after;
                enum verdict worst;
                enum check_id culprit;
        } rows[] = {
                { MARKS("40"), "{}", MARKS("40"), VERDICT_SOUND },
                { MARKS("40"), "{}", MARKS("41"), VERDICT_WEAK, CHECK_ABORT },
                { MARKS("-1"), "{}", MARKS("41"), VERDICT_WEAK, CHECK_ABORT },
                { MARKS("40"), "{}", MARKS("42"), VERDICT_CANNOT_FENCE, CHECK_FENCE },
                { MARKS("40"), "{'refused':1}", MARKS("40"), VERDICT_CANNOT_FENCE, CHECK_OTHERS_WRITE },
                { "{'not-aborted':1}", "{}", "{}", VERDICT_WEAK, CHECK_ABORT },
                { "{'refusal':'no'}", "{}", "{}", VERDICT_CANNOT_FENCE, CHECK_FENCE },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(streams, "{'refused':9,'error':'aborted'}", rows[i].fence, rows[i].third_stream);
                OBSERVE(after, rows[i].after);
                FRESH_CHECKS;

                assert_null(rules_judge_fence(&checks, &(FenceRound) { 0, &streams, &streams.items[1], after.items })
                                    .error);
                assert_int_equal(checks_find_worst(&checks), rows[i].worst);
                assert_int_equal(checks_get(&checks, rows[i].culprit) > CHECK_PASSED, rows[i].worst != VERDICT_SOUND);
        }
}

static void the_trial_write_must_agree_with_real_writes(void **state)
{
        static const struct {
                const char *survivor, *victim;
                enum check_result result;
        } rows[] = {
                { "{'accepted':4}", "{'refused':4}", CHECK_PASSED },
                { "{'accepted':4}", "{'accepted':1,'refused':3}", CHECK_FAILED },
                { "{'accepted':3,'refused':1}", "{'refused':4}", CHECK_FAILED },
                { "{'refusal':'unsupported'}", "{'refused':4}", CHECK_FAILED },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(trials, rows[i].survivor, rows[i].victim);
                FRESH_CHECKS;

                rules_judge_trial(&checks, &trials, 1);
                assert_int_equal(checks_get(&checks, CHECK_TRIAL), rows[i].result);
        }
}

static void what_has_happened_during_a_hold(void **state)
{
#define INTACT PATH("'reservation':7,'keys':['k1']")
        static const struct {
                const char *facts, *tally;
                bool is_intact;
                enum verdict worst;
                enum check_result stall;
        } rows[] = {
                { INTACT, "{'accepted':9,'milliseconds':119999}", true, VERDICT_SOUND, CHECK_PASSED },
                { INTACT, "{'milliseconds':120000}", true, VERDICT_WEAK, CHECK_FAILED },
                { INTACT, "{'accepted':9,'refused':1}", true, VERDICT_WEAK, CHECK_PASSED },
                { INTACT, "{}", true, VERDICT_SOUND, CHECK_NOT_TESTED },
                { PATH("'reservation':0"), "{'accepted':9}", false, VERDICT_WEAK, CHECK_PASSED },
                { PATH("'reservation':7,'keys':['k1','k2']"), "{'accepted':9}", false, VERDICT_CANNOT_FENCE,
                  CHECK_PASSED },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(facts, INTACT, rows[i].facts);
                OBSERVE(tallies, rows[i].tally, "{}");
                FRESH_CHECKS;

                assert_int_equal(rules_judge_hold(&checks, &facts, &tallies, 1), rows[i].is_intact);
                assert_int_equal(checks_find_worst(&checks), rows[i].worst);
                assert_int_equal(checks_get(&checks, CHECK_HELD_STALL), rows[i].stall);
        }
}

static void holes_must_spare_their_neighbours(void **state)
{
        static const struct {
                const char *command, *read;
                enum check_result discard, zero;
                bool is_error;
        } rows[] = {
                { STATUS("ok"), MARKS("3,0,0,3"), CHECK_PASSED, CHECK_PASSED },
                { STATUS("ok"), MARKS("3,3,-1,3"), CHECK_PASSED, CHECK_FAILED },
                { STATUS("ok"), MARKS("0,0,0,3"), CHECK_FAILED, CHECK_FAILED },
                { STATUS("ok"), MARKS("3,0,0,-1"), CHECK_FAILED, CHECK_FAILED },
                { STATUS("unsupported"), MARKS("3,3,3,3"), CHECK_NOT_TESTED, CHECK_NOT_TESTED },
                { STATUS("failed"), MARKS("3,3,3,0"), CHECK_FAILED, CHECK_FAILED },
                { STATUS("failed"), MARKS("3,3,3,3"), CHECK_NOT_TESTED, CHECK_NOT_TESTED, true },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                OBSERVE(o, rows[i].command, rows[i].read);
                const Hole hole = { &o.items[0], &o.items[1], .first = 1, .count = 2, .range_size = 4, .mark = 3 };
                FRESH_CHECKS;

                assert_int_equal(rules_judge_hole(&checks, CHECK_DISCARD, &hole).error != NULL, rows[i].is_error);
                assert_int_equal(rules_judge_hole(&checks, CHECK_ZERO, &hole).error != NULL, rows[i].is_error);
                assert_int_equal(checks_get(&checks, CHECK_DISCARD), rows[i].discard);
                assert_int_equal(checks_get(&checks, CHECK_ZERO), rows[i].zero);
        }
}

/* --- the LUNs to which a result applies */

static void add_result(TestResults *list, const char *wwid, const char *verdict, const char *ports)
{
        AUTO(freep)
        char *text =
                xasprintf("{'wwid':'%s','time':%zu,'verdict':'%s','nodes':['secret-node'],'checks':[{'id':'fence',"
                          "'title':'t','result':'%s','detail':'secret-node'}],"
                          "'array':{'vendor':'V','model':'M','firmware':'10,2','ports':[%s]}}",
                          wwid, list->n + 1, verdict, str_eq(verdict, "cannot-fence") ? "failed" : "passed", ports);
        AUTO_JSON *record = parse(text);
        TestResult result = { 0 };

        assert_int_equal(json_struct_read(result_fields, record, &result, NULL), 0);
        VEC_APPEND(list, result);
}

static const char *decided_by(const TestResults *list, const char *model, const char *port, const char *second_port)
{
        AUTO(freep)
        char *text = xasprintf("{'wwid':'x','vendor':'V','product':'%s','nodes':{'n1':{'paths':[{'target':'%s'}]},"
                               "'n2':{'paths':[{'target':'%s'}]}}}",
                               model, port, second_port);
        AUTO_JSON *lun = parse(text);
        const TestResult *result = results_find_for_lun(list, lun);

        return result ? result->wwid : "nothing";
}

static void a_failure_stays_until_a_test_of_the_same_ports_passes(void **state)
{
        AUTO(results_deinit) TestResults list = { 0 };

        (void) state;
        add_result(&list, "failure", "cannot-fence", "'a','b'");
        assert_string_equal(decided_by(&list, "M", "b", "c"), "failure");
        assert_string_equal(decided_by(&list, "M", "c", "d"), "nothing");
        assert_string_equal(decided_by(&list, "other", "a", "b"), "nothing");
        add_result(&list, "one-node", "untested", "'a','b'");
        add_result(&list, "one-port", "sound", "'a'");
        assert_string_equal(decided_by(&list, "M", "a", "b"), "failure");
        assert_string_equal(decided_by(&list, "M", "a", "a"), "failure");
        add_result(&list, "both-ports", "weak", "'a','b'");
        assert_string_equal(decided_by(&list, "M", "a", "b"), "both-ports");
}

/* The members of a result that say what was tested. Each path is that of one node to one port. */
#define SETUP(nodes, ports, paths) \
        "'nodes':[" nodes "],'array':{'vendor':'V','model':'M','ports':[" ports "],'tested-paths':[" paths "]}"
#define WHOLE SETUP("'n1','n2'", "'a','b'", "'n1 a','n1 a','n2 b'")
#define CHECK(id, result) "{'id':'" id "','title':'" id "','result':'" result "'}"

/* Stores a result as the daemon does: `list` then has what the records of all LUNs have. Returns what remains. */
static json_object *store(TestResults *list, const char *wwid, const char *verdict, const char *setup,
                          const char *checks)
{
        static unsigned now;
        AUTO(freep)
        char *text = xasprintf("{'wwid':'%s','time':%u,'verdict':'%s',%s,'checks':[%s]}", wwid, ++now, verdict, setup,
                               checks);
        AUTO_JSON *stored = parse(text), *record = NULL;
        AUTO(result_deinit) TestResult result = { 0 };
        json_object *remaining;

        assert_int_equal(json_struct_read(result_fields, stored, &result, NULL), 0);
        record = results_make_record(list, &result);
        remaining = results_list_remaining(list, &result);
        for (size_t i = list->n; i-- > 0;)
                if (str_eq(list->items[i].wwid, wwid)) {
                        result_deinit(&list->items[i]);
                        VEC_REMOVE(list, i);
                }
        assert_int_equal(results_read_record(record, list), 0);
        return remaining;
}

static enum verdict find_verdict(const TestResults *list, bool can_discard)
{
        AUTO(freep)
        char *text =
                xasprintf("{'wwid':'x','vendor':'V','product':'M','discard':%d,'paths':[{'target':'a'}]}", can_discard);
        AUTO_JSON *lun = parse(text);
        const TestResult *result = results_find_for_lun(list, lun);

        return result ? result->verdict : VERDICT_UNTESTED;
}

static void a_narrower_test_does_not_replace_a_failure(void **state)
{
#define FOUND CHECK("discard", "failed") "," CHECK("held-fence", "failed")
#define REPAIRED CHECK("discard", "passed") "," CHECK("held-fence", "passed")
        static const struct {
                const char *setup, *checks, *gap;
        } rows[] = {
                { SETUP("'n1','n3'", "'a','b'", "'n1 a','n1 a','n3 b'"), REPAIRED, "node n2" },
                { SETUP("'n1','n2'", "'a'", "'n1 a','n1 a','n2 a'"), REPAIRED, "port b" },
                { SETUP("'n1','n2'", "'a','b'", "'n1 a','n1 a','n2 a'"), REPAIRED, "the path 'n2 b'" },
                { SETUP("'n1','n2'", "'a','b'", "'n1 a','n2 b'"), REPAIRED, "the path 'n1 a'" },
                { WHOLE, CHECK("discard", "not-tested") "," CHECK("held-fence", "passed"), "the check 'discard'" },
                { WHOLE, CHECK("discard", "passed"), "the check 'held-fence'" },
        };

        (void) state;
        for (size_t i = 0; i < 2 * ELEMENTSOF(rows); i++) {
                const char *wwid = i % 2 ? "same" : "other";
                AUTO(results_deinit) TestResults list = { 0 };
                AUTO_JSON *narrow = NULL, *whole = NULL;

                json_object_put(store(&list, "same", "unsafe", WHOLE, FOUND));
                narrow = store(&list, wwid, "sound", rows[i / 2].setup, rows[i / 2].checks);
                assert_string_equal(json_get_string(json_get_row(narrow, 0), "not-covered"), rows[i / 2].gap);
                assert_int_equal(find_verdict(&list, false), VERDICT_UNSAFE);

                whole = store(&list, wwid, "sound", WHOLE, REPAIRED);
                assert_int_equal(json_count_rows(whole), 0);
                assert_int_equal(find_verdict(&list, false), VERDICT_SOUND);

                /* Nor does a narrower test bring the failure back. */
                json_object_put(store(&list, wwid, "sound", rows[i / 2].setup, rows[i / 2].checks));
                assert_int_equal(find_verdict(&list, false), VERDICT_SOUND);
        }
}

static void a_repeated_finding_is_stored_once(void **state)
{
        AUTO(results_deinit) TestResults list = { 0 };

        (void) state;
        for (int i = 0; i < 3; i++)
                json_object_put(
                        store(&list, "w", "unsafe", WHOLE, CHECK("zero", "failed") "," CHECK("abort", "lacking")));
        assert_int_equal(list.n, 1);
        json_object_put(store(&list, "w", "weak", WHOLE, CHECK("zero", "passed") "," CHECK("abort", "lacking")));
        assert_int_equal(list.n, 1);
        assert_int_equal(find_verdict(&list, true), VERDICT_WEAK);
}

static void a_thick_lun_does_not_make_thin_ones_sound(void **state)
{
        AUTO(results_deinit) TestResults list = { 0 };

        (void) state;
        json_object_put(store(&list, "thick", "sound", WHOLE, CHECK("discard", "not-tested")));
        assert_int_equal(find_verdict(&list, false), VERDICT_SOUND);
        assert_int_equal(find_verdict(&list, true), VERDICT_UNTESTED);
        json_object_put(store(&list, "thin", "sound", WHOLE, CHECK("discard", "passed")));
        assert_int_equal(find_verdict(&list, true), VERDICT_SOUND);
}

static void a_path_on_standby_is_not_tested(void **state)
{
        AUTO_JSON *lun = parse(
                "{'nodes':{'n1':{'paths':[{'dev':'sda','target':'a','portal':'p'},{'dev':'sdb','target':'b'}]}}}");
        OBSERVE(facts, "{'paths':[{'dev':'sda','status':'ok'},{'dev':'sdb','status':'down'}]}");
        AUTO(array_deinit) ArrayFacts array = { 0 };

        (void) state;
        array_add_tested_paths(&array, lun, &facts);
        assert_int_equal(array.tested_paths.n, 1);
        assert_string_equal(array.tested_paths.items[0], "n1 a p");
}

static void another_firmware_is_noticed(void **state)
{
        AUTO(results_deinit) TestResults list = { 0 };
        OBSERVE(facts, PATH("'firmware':'2'"), PATH("'firmware':'1'"), STATUS("down"));

        (void) state;
        add_result(&list, "w", "sound", "");
        assert_false(array_has_other_firmware(&list.items[0].array, &facts.items[0]));
        assert_true(array_has_other_firmware(&list.items[0].array, &facts.items[1]));
        assert_false(array_has_other_firmware(&list.items[0].array, &facts.items[2]));
}

static void a_public_result_has_no_names(void **state)
{
        AUTO(results_deinit) TestResults list = { 0 };
        AUTO_JSON *public = NULL;

        (void) state;
        add_result(&list, "secret-wwid", "weak", "'secret-port'");
        public = result_to_public_json(list.items);
        assert_null(strstr(json_text(public), "secret"));
        assert_string_equal(json_get_string(json_get(public, "array"), "firmware"), "10,2");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_failure_has_its_verdict),
                cmocka_unit_test(an_array_whose_fence_was_not_tried_is_not_sound),
                cmocka_unit_test(paths_must_agree_and_offer_reservations),
                cmocka_unit_test(every_path_must_show_every_key),
                cmocka_unit_test(a_write_counts_only_if_every_path_reads_it),
                cmocka_unit_test(only_a_conflict_on_a_registered_path_fails_a_write),
                cmocka_unit_test(a_write_counts_as_refused_only_after_a_conflict_and_the_old_stamp),
                cmocka_unit_test(what_a_fenced_node_could_not_try_is_not_passed),
                cmocka_unit_test(an_error_of_a_stream_is_no_finding),
                cmocka_unit_test(writes_that_land_after_the_fence),
                cmocka_unit_test(the_trial_write_must_agree_with_real_writes),
                cmocka_unit_test(what_has_happened_during_a_hold),
                cmocka_unit_test(holes_must_spare_their_neighbours),
                cmocka_unit_test(a_failure_stays_until_a_test_of_the_same_ports_passes),
                cmocka_unit_test(a_narrower_test_does_not_replace_a_failure),
                cmocka_unit_test(a_repeated_finding_is_stored_once),
                cmocka_unit_test(a_thick_lun_does_not_make_thin_ones_sound),
                cmocka_unit_test(a_path_on_standby_is_not_tested),
                cmocka_unit_test(another_firmware_is_noticed),
                cmocka_unit_test(a_public_result_has_no_names),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
