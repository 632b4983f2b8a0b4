/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The result of a finished test, and the LUNs to which it applies. Pure. */
#include "modules/lun-test/checks.h"
#include "modules/lun-test/observation.h"

/* An array is known by its vendor, its model and its target ports. */
typedef struct ArrayFacts {
        char *vendor, *model, *transport;
        StrList ports;
        /* only in a result */
        char *firmware; /* the versions of all controllers, with commas */
        char *queueing; /* what multipath does without a path */
        StrList alua;   /* the access states of the paths */
        uint32_t sector_size, physical_sector_size, n_paths;
        uint64_t discard_granularity, discard_max;
} ArrayFacts;

typedef struct TestResult {
        char *wwid;
        uint64_t time; /* seconds since 1970 */
        char *release, *kernel;
        enum verdict verdict;
        ArrayFacts array;
        StrList nodes;
        Checks checks;
} TestResult;

typedef VEC(TestResult) TestResults;

extern const JsonField array_fields[], result_fields[];

void array_deinit(ArrayFacts *a);
/* Names the array of a LUN, which is either a row of job_luns(), or the LUN as one node sees it. */
void array_identify(json_object *lun, ArrayFacts *ret);
/* Adds what the nodes have read from the LUN's paths. */
void array_add_facts(ArrayFacts *a, const Observations *facts);
/* Whether a path reports a firmware that was not tested. */
bool array_has_other_firmware(const ArrayFacts *tested, const Observation *facts);

void result_deinit(TestResult *r);
void results_deinit(TestResults *list);
/*
 * Returns the newest result with a verdict that applies to the LUN, or NULL. A failure applies if the LUN uses one of
 * the tested ports. A success applies only if the LUN uses no other port, because that port may be the faulty one.
 */
const TestResult *results_find_for_lun(const TestResults *list, json_object *lun);
/* Returns the result as it is stored. */
json_object *result_to_json(const TestResult *r);
/* Returns only what a site can publish: no WWIDs, ports or names, and so no details of checks. */
json_object *result_to_public_json(const TestResult *r);
