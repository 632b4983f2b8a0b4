/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Leaves the LUN as the test has found it, whatever step the test has reached. */
#include "modules/lun-test/journal.h"

/*
 * Cleans the LUN and removes the journal. The job must have the test's lock. After a failure the journal stays, with
 * the reason. With `may_give_up`, a LUN that no node can reach any more is no failure.
 */
int job_lun_test_clean_up(Job *j, LunTest *t, bool may_give_up, struct storaged_error *err);
/* Returns a node of the test that is offline and may still write to the LUN, or NULL. */
const char *lun_test_find_absent_node(const Core *c, const LunTest *t);
