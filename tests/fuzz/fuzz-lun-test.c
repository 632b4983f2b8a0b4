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
        Observation *o;

        VEC_APPEND(&list, ((Observation) { "n1", "0x1000000000000001" }));
        o = list.items;
        if (observation_parse(answer, o, NULL) < 0)
                return;
        checks_init(&checks, true);
        rules_judge_facts(&checks, &list);
        rules_judge_keys(&checks, &list);
        rules_judge_writes(&checks, CHECK_SAME_BLOCKS, &list, &list, 1);
        rules_judge_intrusion(&checks, CHECK_FENCE, &(Intrusion) { "WRITE", o, o, 1 });
        rules_judge_fence(&checks, &(FenceRound) { 0, &list, o, o });
        rules_judge_trial(&checks, &list, 0);
        (void) rules_judge_hold(&checks, &list, &list, 0);
        rules_judge_hole(&checks, CHECK_DISCARD, &(Hole) { o, o, 1, 1, 3, 1, o });
        if (checks_judge(&checks, 2) == VERDICT_SOUND) /* the LUN was never reserved or released */
                __builtin_trap();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(result_deinit) TestResult result = { 0 };
        AUTO_JSON *input = NULL;

        if (json_parse((const char *) data, size, &input) < 0)
                return 0;
        judge(input);
        if (json_struct_read(result_fields, input, &result, NULL) >= 0)
                json_object_put(result_to_public_json(&result));
        return 0;
}
