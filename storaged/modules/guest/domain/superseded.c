/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/domain/superseded.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/portable.h"
#include "modules/guest/incidents.h"
#include "modules/guest/record-kinds.h"
#include "wire/json-build.h"

#define NAME_SIZE 128
#define PUBLISH_S 30 /* the time within which a node publishes a new definition */

static const char *make_name(const char *uuid, const char *node, char ret[static NAME_SIZE])
{
        (void) snprintf(ret, NAME_SIZE, "%s-%s", uuid ?: "", node);
        return ret;
}

int job_superseded_note(Job *j, const Guest *g, const char *xml, struct storaged_error *err)
{
        AUTO_JSON *note = json_with(
                TEXTS("node", g->node, "name", g->name, "uuid", g->uuid, "to", job_get_core(j)->node, "xml", xml),
                "time", json_object_new_uint64(clock_usec(CLOCK_REALTIME) / USEC_PER_SEC));
        char name[NAME_SIZE];

        return note ? job_record_write(j, &superseded_record_kind, make_name(g->uuid, g->node, name), note, NULL, err)
                    : error_oom(err);
}

static bool applies(const Core *c, json_object *note)
{
        const FsSeen file = domain_query(c, "etc", json_get_string(note, "name"));

        return file.inode != 0 && file.mtime_ns / 1000 / USEC_PER_SEC <= json_get_uint(note, "time", 0);
}

/*
 * Returns 1 if another node still defines the guest that was recovered from this node, and 0 if that recovery was
 * undone. Returns -EAGAIN if it is too early to tell.
 */
static int has_successor(Job *j, json_object *note, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);

        for (const Member *m = members; m < members + n; m++)
                if (!m->is_local)
                        strlist_append(&nodes, m->name);
        TRY(job_keep_nodes_that_define(j, json_get_string(note, "uuid") ?: "", &nodes, err));
        if (nodes.n > 0)
                return 1;
        if (json_get_uint(note, "time", 0) + PUBLISH_S > clock_usec(CLOCK_REALTIME) / USEC_PER_SEC)
                return error_set(err, -EAGAIN, "%s", strerror(EAGAIN));
        return 0;
}

int job_superseded_check(Job *j, const Guest *g, struct storaged_error *err)
{
        /* Ignoring a failed read is safe, because the guest then can't get a lease either, and so won't start. */
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO_JSON *note = NULL;
        char name[NAME_SIZE];

        (void) job_record_read(j, &superseded_record_kind, make_name(g->uuid, c->node, name), &note, &ignored);
        if (!note || !applies(c, note))
                return 0;
        background_task_schedule(c, &superseded_background_task, 0);
        if (has_successor(j, note, &ignored) == 0)
                return 0;
        return error_set(err, -ESTALE,
                         MSG(RECOVERED_NODE_DEFINITION_OUTDATED,
                             "it was recovered on node %s, so this definition is outdated: migrate it back"),
                         json_get_string(note, "to"));
}

static int undefine(Job *j, json_object *note, struct storaged_error *err)
{
        const char *name = json_get_string(note, "name");
        AUTO(domain_deinit) Domain d = { 0 };
        int r;

        r = applies(job_get_core(j), note) ? has_successor(j, note, err) : 0;
        if (r > 0)
                r = job_domain_get(j, name, &d, err);
        if (r < 0 || !str_eq(d.uuid, json_get_string(note, "uuid")))
                return r;
        TRY(job_definition_set_aside(j, "recovered", name, err));
        if (!applies(job_get_core(j), note))
                return 0;
        incidents_check_takeover(job_get_core(j), name, json_get_string(note, "xml"));
        log_info("guest %s was recovered on node %s: removing its old definition", name, json_get_string(note, "to"));
        return job_domain_do(j, name, DOMAIN_UNDEFINE, err);
}

static int remove_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList notes = { 0 };
        (void) data;
        TRY(job_record_list(j, &superseded_record_kind, &notes, err));
        VEC_EACH (note, &notes) {
                if (!str_eq(json_get_string(note->data, "node"), job_get_core(j)->node))
                        continue;
                TRY(undefine(j, note->data, err));
                TRY(job_record_remove(j, &superseded_record_kind, note->name, NULL, err));
        }
        return 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        char file[DEFINITION_PATH_SIZE];

        (void) e;
        if (c->is_stopping || !membership_is_cluster(c->members))
                return;
        if (membership_is_quorate(c->members) && definitions_find(c, file))
                background_task_schedule(c, &superseded_background_task, USEC_PER_SEC);
}

const BackgroundTask superseded_background_task = {
        .name = "undefine",
        .id = "superseded",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .on_event = on_event,
        .run = remove_all,
        .retry_first_usec = 2 * USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't check for guests that were recovered on another node",
};
