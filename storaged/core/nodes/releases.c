/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/nodes/releases.h"

#include <string.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "base/vec.h"
#include "cluster/membership.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/node-call.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/* Maps each node that last reported a release that is too old to that version: {NODE: version}. */
static json_object *old_versions;

bool release_is_too_old(const char *version)
{
        return version && strverscmp(version, RELEASE_PREVIOUS) < 0;
}

/* Tells whether the record that the node publishes for fencing shows this release or a newer one. */
static bool has_release(const Core *c, const char *node, const char *release)
{
        const char *recorded = json_get_string(json_get(c->node_records, node), "release");

        return recorded && strverscmp(recorded, release) >= 0;
}

bool release_is_announced(const Core *c, const char *node)
{
        return has_release(c, node, RELEASE_PREVIOUS);
}

bool release_is_absent(const Core *c, const char *node)
{
        return c->node_records && !json_get(c->node_records, node) && !json_get(old_versions, node);
}

bool releases_are_announced(const Core *c)
{
        MEMBER_EACH (m, c->members)
                if (!m->is_local && !release_is_announced(c, m->name))
                        return false;
        return true;
}

bool release_is_supported_before(const char *release)
{
        return strverscmp(RELEASE_PREVIOUS, release) < 0;
}

bool release_is_before(const Core *c, const char *node, const char *release)
{
        return !str_eq(node, c->node) && !has_release(c, node, release) && !release_is_absent(c, node);
}

const char *releases_find_before(const Core *c, const char *release)
{
        MEMBER_EACH (m, c->members)
                if (!m->is_local && release_is_before(c, m->name, release))
                        return m->name;
        return NULL;
}

int release_refuse(const char *node, const char *version, struct storaged_error *err)
{
        return error_set(
                err, -EOPNOTSUPP,
                PUBLIC_MSG(NODE_TOO_OLD,
                           "node '%s' runs storaged %s, which is too old for this cluster: upgrade it to %s or newer",
                           node, version, previous),
                node, version, RELEASE_PREVIOUS);
}

int release_check(const Core *c, const char *node, struct storaged_error *err)
{
        const char *version = json_get_string(old_versions, node);
        const Member *m = version ? membership_find(c->members, node) : NULL;

        if (!m || !m->is_online)
                return 0;
        return release_refuse(node, version, err);
}

int releases_check(const Core *c, struct storaged_error *err)
{
        MEMBER_EACH (m, c->members)
                if (release_check(c, m->name, err) < 0)
                        return -EOPNOTSUPP;
        return 0;
}

/*
 * Remembers whether a node runs a release of storaged that is too old. `answer` is the node's answer to GET /clock, or
 * NULL if it gave none.
 */
static void note_answer(const char *node, json_object *answer)
{
        const char *version = json_get_string(answer, "version");

        if (!release_is_too_old(version)) {
                if (old_versions)
                        json_object_object_del(old_versions, node);
                return;
        }
        if (!old_versions)
                old_versions = json_empty_object();
        JSON_SET(old_versions, J_STRING(node, version));
}

int job_release_check(Job *j, const char *node, struct storaged_error *err)
{
        const NodeCall call = { .node = node, .method = "GET", .path = { "clock" } };
        AUTO_JSON *answer = NULL;

        TRY(job_node_call(j, &call, &answer, err));
        note_answer(node, answer);
        return release_check(job_get_core(j), node, err);
}

/*
 * Returns whether to ask the member for its version. A node whose release was too old is asked until it reports a newer
 * one, regardless of its record.
 */
static bool needs_asking(const Core *c, const Member *m)
{
        return m->is_online && !m->is_local && (!release_is_announced(c, m->name) || json_get(old_versions, m->name));
}

static int ask_members(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        EverywhereCall call = { .method = "GET", .path = "/clock" };
        const Core *c = job_get_core(j);

        (void) data, (void) err;
        MEMBER_EACH (m, c->members)
                if (needs_asking(c, m))
                        strlist_append(&nodes, m->name);
        if (nodes.n == 0)
                return 0;

        call.nodes = (const char *const *) nodes.items;
        (void) job_ask(j, &call, &answers, &ignored); /* Ignore errors, because a node need not run storaged. */
        VEC_EACH (answer, &answers)
                note_answer(answer->node, answer->data);
        return BACKGROUND_E_AGAIN;
}

/*
 * Polls the versions of the nodes that have not recorded a supported release. Polling is needed because no event
 * reports that storaged has started or stopped on such a node.
 */
const BackgroundTask releases_background_task = {
        .name = "ask",
        .id = "releases",
        .wake_on = WAKE_ON_MEMBERS,
        .delay_usec = USEC_PER_SEC, /* gives a node that has just joined time to record its release */
        .run = ask_members,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
};
