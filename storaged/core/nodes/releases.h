/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Which members run a release that this one can work with. A cluster mixes only this release and the previous one.
 *
 * A member is in one of three states:
 * - announced: its record for fencing shows the previous release or a newer one.
 * - too old: it is online, and its storaged answers with an older version. The node is reported, and whatever needs its
 *   cooperation is refused.
 * - unknown: it is offline, has just joined, or only votes. Nothing is refused because of it. But an old storaged may
 *   start there at any moment, so changes take the storage's lock, which every release respects.
 */
#include "core/job/background-task.h"

#define RELEASE_PREVIOUS "0.6.0"

/* Tells whether a version is older than the previous release. Returns false for NULL. */
bool release_is_too_old(const char *version);

bool release_is_announced(const Core *c, const char *node);
/*
 * Returns whether there is no sign that storaged ever ran on the node: it has no record, and has not reported an
 * outdated version either.
 */
bool release_is_absent(const Core *c, const char *node);
/*
 * Returns whether the records of all other members, including offline ones, show the previous release or a newer one.
 */
bool releases_are_announced(const Core *c);

/*
 * Every special case for the previous release asks one of the next three functions, and writes `release` as a literal:
 * the first release that does not need the case. tests/system/project/test_release_cases.py then fails as soon as no
 * supported release needs it. Members on which storaged has never run don't count.
 */
/* Tells whether a cluster may have a node of a release before `release`. This is for what is written in any case. */
bool release_is_supported_before(const char *release);
/* Tells whether the node last ran a release before `release`. */
bool release_is_before(const Core *c, const char *node, const char *release);
/* Returns a member that last ran a release before `release`, or NULL. */
const char *releases_find_before(const Core *c, const char *release);

/* Returns -EOPNOTSUPP with the refusal of a node that runs `version`, which is too old. */
int release_refuse(const char *node, const char *version, struct storaged_error *err);
/*
 * Returns -EOPNOTSUPP, with advice on the upgrade, if the node last reported a release of storaged that is too old.
 * `err` may be NULL.
 */
int release_check(const Core *c, const char *node, struct storaged_error *err);
/* Runs release_check() for all members. */
int releases_check(const Core *c, struct storaged_error *err);
/*
 * Asks the node for its version now, and then returns the result of release_check(). If the node does not answer,
 * returns the error of the request.
 */
int job_release_check(Job *j, const char *node, struct storaged_error *err);

/* Polls the version of each online member that has not recorded a supported release, until no such member is left. */
extern const BackgroundTask releases_background_task;
