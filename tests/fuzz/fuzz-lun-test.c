/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the rules of a LUN's test with another node's answer, and the stored result. */
#include <stdint.h>

#include "base/alloc.h"
#include "modules/lun-test/result.h"
#include "modules/lun-test/rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void judge(json_object *answer)
{
        AUTO(observations_deinit) Observations list = { 0 };
        AUTO(checks_deinit) Checks checks = { 0 };
        FenceTally tally = { 0 };
        Observation *o;

        VEC_APPEND(&list, ((Observation) { "n1", "0x1000000000000001" }));
        o = list.items;
        if (observation_parse(answer, o, NULL) < 0)
                return;
        checks_init(&checks, true);
        rules_judge_facts(&checks, &list);
        rules_judge_keys(&checks, &list);
        (void) rules_judge_writes(&checks, CHECK_SAME_BLOCKS, &list, &list, 1);
        (void) rules_judge_intrusion(&checks, CHECK_FENCE, &(Intrusion) { "WRITE", o, o, 1 }, &tally.writes);
        rules_conclude_fences(&checks, &tally);
        (void) rules_judge_fence(&checks, &(FenceRound) { 0, &list, o, o });
        rules_judge_trial(&checks, &list, 0);
        (void) rules_judge_hold(&checks, &list, &list, 0);
        (void) rules_judge_hole(&checks, CHECK_DISCARD, &(Hole) { o, o, 1, 1, 3, 1, o });
        if (checks_judge(&checks, 2) == VERDICT_SOUND) /* the LUN was never reserved or released */
                __builtin_trap();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(results_deinit) TestResults results = { 0 };
        AUTO_JSON *input = NULL;

        if (json_parse((const char *) data, size, &input) < 0)
                return 0;
        judge(input);
        (void) results_read_record(input, &results);
        VEC_EACH (result, &results)
                json_object_put(result_to_public_json(result));
        if (results.n > 0) {
                json_object_put(results_make_record(&results, results.items));
                json_object_put(results_list_remaining(&results, results.items));
        }
        return 0;
}
