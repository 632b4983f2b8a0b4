/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The checks of a test, and the verdict that follows from their results. Pure. */
#include "wire/json-struct.h"

/* In the order in which they are shown. */
enum check_id {
        CHECK_IDENTITY,
        CHECK_SAME_BLOCKS,
        CHECK_RESERVATIONS,
        CHECK_KEYS,
        CHECK_SHARED_KEYS,
        CHECK_RESERVE,
        CHECK_FENCE,
        CHECK_OTHERS_WRITE,
        CHECK_FENCE_DISCARD,
        CHECK_ABORT,
        CHECK_POWER_LOSS,
        CHECK_TRIAL,
        CHECK_HELD_FENCE,
        CHECK_HELD_KEYS,
        CHECK_HELD_STALL,
        CHECK_UNFENCE,
        CHECK_DISCARD,
        CHECK_ZERO,
        CHECK_COUNT,
};

/* From the least to the most important: a later finding never replaces a more important one. */
enum check_result {
        CHECK_NOT_TESTED,
        CHECK_PASSED,
        CHECK_LACKING, /* the array says itself that it lacks the feature */
        CHECK_FAILED,
};

/* From harmless to dangerous. */
enum verdict {
        VERDICT_UNTESTED, /* also the result of a test with one node, which can't try a fence */
        VERDICT_SOUND,
        VERDICT_WEAK,
        VERDICT_CANNOT_FENCE,
        VERDICT_UNSAFE,
        VERDICT_COUNT,
};

typedef struct Check {
        char *id, *title, *detail; /* stored as text, so that a result of a newer release can be shown */
        enum check_result result;
} Check;

typedef VEC(Check) Checks;

extern const JsonField check_fields[];
extern const char *const verdict_names[VERDICT_COUNT];

/* Adds the checks of a new test, as not tested. Those of --hold are added only with `is_held`. */
void checks_init(Checks *checks, bool is_held);
void checks_deinit(Checks *checks);
/* Records a finding. Of two failures the first one stays, and of two successes the second. */
void checks_note(Checks *checks, enum check_id id, enum check_result result, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
enum check_result checks_get(const Checks *checks, enum check_id id);
/* Returns the worst consequence of the checks that have not passed so far, or VERDICT_SOUND. */
enum verdict checks_find_worst(const Checks *checks);
/* Returns the verdict of a finished test. */
enum verdict checks_judge(const Checks *checks, size_t n_nodes);
/* Returns the first check that has found something in `earlier`, and that `later` has not tested again, or NULL. */
const Check *checks_find_unrepeated(const Checks *earlier, const Checks *later);
/* Appends the details of the checks that have led to `verdict`, separated by semicolons. Returns their number. */
size_t checks_explain(const Checks *checks, enum verdict verdict, StrBuf *ret);
