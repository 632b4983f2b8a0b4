/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One action of a LUN's test on this node: what the files of this folder share. */
#include "common/fencing.h"
#include "lvm/fencing/fencing.h"
#include "lvm/lun-test/permit.h"
#include "lvm/lun-test/stamp.h"
#include "wire/json-literal.h"

typedef struct TestCall {
        const FencingCall *request;
        const char *test; /* the test's id */
        uint64_t key;     /* this node's reservation key */
        uint32_t block, count;
        int64_t mark;
        bool is_held; /* the test was started with --hold, so multipathd knows the key */
        Disk disk;
        char *path_set; /* the paths that answered when the action began */
        Permit permit;
        json_object *answer; /* see storaged/modules/lun-test/observation.h */
} TestCall;

/* --- call.c */

/* Opens the LUN's paths, or opens them again. */
int call_open_disk(TestCall *c, STORAGED_ERR);
/* Fails if a path leads to another LUN, or if no path works. */
int call_check_paths(const TestCall *c, STORAGED_ERR);
/* Opens the paths again, and fails unless they are those with which the action began. */
int call_check_same_paths(TestCall *c, STORAGED_ERR);
/* Whether the error `r` of a command is the array's own refusal: a reservation conflict, or an ILLEGAL REQUEST. */
bool call_is_refused(int r);
/* Returns -ENOKEY if the node's key is on the LUN, but this path is not registered. */
int call_check_registered(const TestCall *c, const DiskPath *p);
/*
 * Returns the result `r` of a write on that path, but -ENOKEY for a conflict that is only due to the path's lost
 * registration.
 */
int call_examine_conflict(const TestCall *c, const DiskPath *p, int r);
/* Fails with -ENOTEMPTY if the first `len` bytes of the LUN have data, because then somebody has begun to use it. */
int call_check_unused(const TestCall *c, const DiskPath *p, uint64_t len, STORAGED_ERR);
Blocks call_get_blocks(const TestCall *c, const DiskPath *p, uint32_t first, uint32_t n);
/* Adds a path to the answer, with the result `r` of a command on it. Returns the path's row, borrowed. */
json_object *call_report_path(TestCall *c, const DiskPath *p, int r);
/* Reads blocks, and sets *ret to a new array with their marks. */
int call_read_marks(const Blocks *b, json_object **ret);
void call_report_tally(TestCall *c, const WriteTally *tally);

/* --- facts.c: these only read */

int facts_report(TestCall *c, STORAGED_ERR);
/* Fails unless the LUN is empty, and has no keys and no reservation, on every path. */
int facts_check_testable(TestCall *c, STORAGED_ERR);

/* --- stream.c */

/* Writes this node's block continuously, until another node calls stream_signal_end(). */
int stream_run(TestCall *c, STORAGED_ERR);
/* Waits until the streams of all `count` nodes have begun. This node's own block counts as begun. */
int stream_await_all(TestCall *c, uint32_t own_block, uint32_t count, STORAGED_ERR);
void stream_signal_end(TestCall *c);
/* Writes for some seconds as a guest would, and adds the stalls and refusals to the permit's tally. */
int stream_watch(TestCall *c, STORAGED_ERR);

/* --- clean-up.c */

int clean_up_lun(TestCall *c, STORAGED_ERR);
