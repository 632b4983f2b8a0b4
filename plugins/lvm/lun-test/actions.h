/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One node's parts of `pvesm lun test`. storaged/modules/lun-test combines them, and judges their answers. */
#include "common/fencing.h"

#define LUN_TEST_PREFIX "lun-test-"

extern const struct storaged_property lun_test_params[];

#define LUN_TEST_ACTION(name, flags, summary) \
        { LUN_TEST_PREFIX name, summary, (flags) | STORAGED_ACTION_SLOW | STORAGED_ACTION_SERIES, lun_test_params }
#define LUN_TEST_ACTIONS                                                                                           \
        LUN_TEST_ACTION("facts", STORAGED_ACTION_READ, "Show a LUN's firmware, limits and keys on each path."),    \
                LUN_TEST_ACTION("check", STORAGED_ACTION_READ, "Check that a LUN is empty and has no keys."),      \
                LUN_TEST_ACTION("read", STORAGED_ACTION_READ, "Read blocks of the test area on each path."),       \
                LUN_TEST_ACTION("begin", 0, "Permit a test to change the LUN from this node."),                    \
                LUN_TEST_ACTION("end", 0, "Revoke that permit, and wait for the test's writes."),                  \
                LUN_TEST_ACTION("fill", 0, "Stamp a range of blocks."),                                            \
                LUN_TEST_ACTION("write", 0, "Stamp one block on each path."),                                      \
                LUN_TEST_ACTION("zero", 0, "Zero one block on each path."),                                        \
                LUN_TEST_ACTION("discard", 0, "Discard one block on each path."),                                  \
                LUN_TEST_ACTION("zero-range", 0, "Zero a range of blocks."),                                       \
                LUN_TEST_ACTION("unmap-range", 0, "Zero a range of blocks, and let the array free its space."),    \
                LUN_TEST_ACTION("discard-range", 0, "Discard a range of blocks while another node writes."),       \
                LUN_TEST_ACTION("stream", 0, "Write continuously while another node fences or discards."),         \
                LUN_TEST_ACTION("watch", 0, "Write for some seconds, and note the longest stall."),                \
                LUN_TEST_ACTION("register", 0, "Register this node's reservation key on all paths."),              \
                LUN_TEST_ACTION("probe", 0, "Run the dry run of a fence."),                                        \
                LUN_TEST_ACTION("fence", 0, "Reserve the LUN, and remove the keys of the nodes that don't stay."), \
                LUN_TEST_ACTION("try", 0, "Send the trial write of a fence on each path."),                        \
                LUN_TEST_ACTION("release", 0, "Release the reservation."),                                         \
                LUN_TEST_ACTION("clean-up", 0, "Remove the test's keys, reservation and stamps.")

int lun_test_act(const FencingCall *request, STORAGED_ERR);
