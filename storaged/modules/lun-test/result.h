/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The result of a finished test, and the LUNs to which it applies. Pure. */
#include "modules/lun-test/checks.h"
#include "modules/lun-test/observation.h"

/* An array is known by its vendor, its model and its target ports. */
typedef struct ArrayFacts {
        char *vendor, *model, *transport;
        StrList ports;
        bool can_discard; /* only of a LUN that is looked up; not stored */
        /* only in a result */
        char *firmware;       /* the versions of all controllers, with commas */
        char *queueing;       /* what multipath does without a path */
        StrList alua;         /* the access states of the paths */
        StrList tested_paths; /* "NODE PORT [PORTAL]" for each path that was neither on standby nor down */
        uint32_t sector_size, physical_sector_size, n_paths;
        uint64_t discard_granularity, discard_max;
} ArrayFacts;

typedef struct TestResult {
        char *wwid;
        uint64_t time; /* seconds since 1970 */
        char *release, *kernel;
        enum verdict verdict;
        bool is_acknowledged; /* the administrator knows of the weaknesses */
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
/* Adds the paths that can be tested. `lun` is a row of job_luns(). */
void array_add_tested_paths(ArrayFacts *a, json_object *lun, const Observations *facts);
/* Whether a path reports a firmware that was not tested. */
bool array_has_other_firmware(const ArrayFacts *tested, const Observation *facts);

void result_deinit(TestResult *r);
void results_deinit(TestResults *list);
/*
 * Appends the results in a LUN's record: that of its last test, and then the earlier ones that still matter. Returns
 * -EBADMSG if one is damaged.
 */
int results_read_record(json_object *record, TestResults *ret);
/* Returns the record that stores `result`, which is newer than all in `list`. */
json_object *results_make_record(const TestResults *list, const TestResult *result);

/*
 * Returns what the test `later` has left out of the test `earlier`, as in "node n3", or NULL: a node, a port, a path,
 * or a check that had found something. Only a test that leaves out nothing replaces the earlier result. The caller
 * frees the text.
 */
char *result_find_gap(const TestResult *earlier, const TestResult *later);
/* Whether `r` has the worse verdict, or the same one and is newer. */
bool result_outranks(const TestResult *r, const TestResult *other);
/*
 * Returns the worst result that applies to the LUN and was not replaced, or NULL. A failure applies if the LUN uses one
 * of the tested ports. A success applies only if the LUN uses no other port, because that port may be the faulty one.
 * A LUN that can discard is `sound` only by a test that has discarded.
 */
const TestResult *results_find_for_lun(const TestResults *list, json_object *lun);
/* Returns the failures and worse verdicts in `list` that stay in force for the array despite the new `result`. */
json_object *results_list_remaining(const TestResults *list, const TestResult *result);
/* Returns the result with all its members. */
json_object *result_to_json(const TestResult *r);
/* Returns only what a site can publish: no WWIDs, ports or names, and so no details of checks. */
json_object *result_to_public_json(const TestResult *r);
