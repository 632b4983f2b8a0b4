/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A test that has begun. Its journal exists from before the first write until the LUN is clean, and keeps `vg add`,
 * `vg extend` and `lun remove` away meanwhile. Only the holder of the test's lock changes the journal.
 */
#include "core/job/job.h"
#include "modules/lun-test/result.h"

#define LUN_TEST_STEP_HOLD "hold"
#define LUN_TEST_STEP_CLEAN_UP "clean-up"

typedef struct TestNode {
        char *name, *key;
        char *device;   /* the LUN's map or its paths there, or NULL; not stored, because the names change at a boot */
        char *path_set; /* the paths that each action must find there, or NULL; not stored either */
} TestNode;

typedef struct LunTest {
        char *wwid;
        char *id;          /* random; it is part of each stamp */
        char *node, *upid; /* who runs the test, or cleans up after it */
        char *step;
        char *error;       /* why the clean-up is unfinished */
        bool is_held;      /* the test was started with --hold */
        bool was_cleaned;  /* the LUN was cleaned, but a node that is offline may still write to it */
        uint32_t n_rounds; /* of stamps so far */
        uint32_t victim;   /* the index of the node that was fenced last */
        VEC(TestNode) nodes;
        ArrayFacts array;
        Checks checks;

        ClusterLock *lock;
        json_object *outcome; /* "result" and "remaining", once the test has a result */
} LunTest;

/* Also releases the lock. */
void lun_test_deinit(LunTest *t);
/* Reads a journal into *ret, of which only the lock may be set. -EBADMSG. */
int lun_test_parse(json_object *record, LunTest *ret);
/* Returns the node's entry, or NULL if it takes no part. */
const TestNode *lun_test_find_node(const LunTest *t, const char *node);

/* Takes the lock of a LUN's test, as t->lock. */
int job_lun_test_lock(Job *j, const char *wwid, LunTest *t, struct storaged_error *err);
/* Reads the journal into *ret, as lun_test_parse() does. Returns 1, or 0 if the LUN is not being tested. */
int job_lun_test_load(Job *j, const char *wwid, LunTest *ret, struct storaged_error *err);
/* Writes the journal, with `step`, and with this node and the job's task as its owner. */
int job_lun_test_save(Job *j, LunTest *t, const char *step, struct storaged_error *err);
/* The hook check_lun_not_tested. */
int job_lun_test_check_none(Job *j, const char *wwid, struct storaged_error *err);
/* The hook list_tested_luns. */
int job_lun_test_list_luns(Job *j, StrList *ret, struct storaged_error *err);
