/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/superseded.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/releases.h"
#include "modules/guest-record/record.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest-domain/record-kinds.h"
#include "wire/domain-xml.h"
#include "wire/json-literal.h"

#define NAME_SIZE 128
#define PUBLISH_S 30 /* the time within which a node publishes a new definition */

static const char *make_name(const char *uuid, const char *node, char ret[static NAME_SIZE])
{
        (void) snprintf(ret, NAME_SIZE, "%s-%s", uuid ?: "", node);
        return ret;
}

int job_superseded_take(Job *j, const Guest *g, json_object *record, const char *xml, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *note = JSON_OBJECT(J_STRING("node", g->node), J_STRING("name", g->name), J_STRING("uuid", g->uuid),
                                      J_STRING("to", c->node), J_STRING("xml", xml));
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        char name[NAME_SIZE];

        JSON_SET(note, J_UINT("time", clock_usec(CLOCK_REALTIME) / USEC_PER_SEC));
        TRY(job_guest_record_lock_unchanged(j, g->uuid, record, &lock, err));
        JSON_SET(json_ensure(record, "superseded", json_empty_object), J_VALUE(g->node, json_object_get(note)));
        json_object_object_del(record, "owner"); /* an earlier attempt of this node needs a new epoch, too */
        TRY(job_guest_record_take(j, g->uuid, record, lock, err));
        /* A node of 0.6.0 does not read the note in the record, and drops it when it publishes the guest. */
        if (!releases_find_before(c, "0.7.0"))
                return 0;
        return job_record_write(j, &superseded_record_kind, make_name(g->uuid, g->node, name), note, NULL, err);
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
static int has_successor(Job *j, json_object *note, json_object *record, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const bool is_unfinished =
                json_get(record, "superseded") && str_eq(json_get_string(record, "node"), job_get_core(j)->node);

        MEMBER_EACH (m, job_get_core(j)->members)
                if (!m->is_local)
                        strlist_append(&nodes, m->name);
        TRY(job_keep_nodes_that_define(j, json_get_string(note, "uuid") ?: "", &nodes, err));
        /* A recovery ends by publishing the guest. So one that has left our definition in the record has failed. */
        if (nodes.n > 0 && !is_unfinished)
                return 1;
        if (json_get_uint(note, "time", 0) + PUBLISH_S > clock_usec(CLOCK_REALTIME) / USEC_PER_SEC)
                return error_set(err, -EAGAIN, "%s", strerror(EAGAIN));
        return 0;
}

/* Finds the note that outdates this node's definition. *ret is NULL if there is none. */
static void find_note(Job *j, const char *uuid, json_object *record, json_object **ret)
{
        /* Ignoring a failed read is safe, because the guest then can't get a lease either, and so won't start. */
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        json_object *in_record = json_get(json_get(record, "superseded"), c->node);
        AUTO_JSON *separate = NULL;
        char name[NAME_SIZE];

        if (json_get_string(in_record, "name") && applies(c, in_record)) {
                *ret = json_object_get(in_record);
                return;
        }
        if (!membership_is_cluster(c->members))
                return;
        (void) job_record_read(j, &superseded_record_kind, make_name(uuid, c->node, name), &separate, &ignored);
        if (separate && applies(c, separate))
                *ret = TAKE(separate);
}

int job_superseded_applies(Job *j, const char *uuid, json_object *record, struct storaged_error *err)
{
        AUTO_JSON *note = NULL;

        find_note(j, uuid, record, &note);
        if (!note || has_successor(j, note, record, &(struct storaged_error) STORAGED_ERROR_INIT) == 0)
                return job_check_stop(j, err);
        background_task_schedule(job_get_core(j), &superseded_background_task, 0);
        return 1;
}

int job_superseded_refuse(Job *j, const char *uuid, json_object *record, struct storaged_error *err)
{
        AUTO_JSON *note = NULL;

        find_note(j, uuid, record, &note);
        return error_set(err, -ESTALE,
                         MSG(RECOVERED_NODE_DEFINITION_OUTDATED,
                             "it was recovered on node %s, so this definition is outdated: migrate it back"),
                         json_get_string(note, "to") ?: "?");
}

static int undefine(Job *j, json_object *note, json_object *record, struct storaged_error *err)
{
        const char *name = json_get_string(note, "name");
        AUTO(domain_deinit) Domain d = { 0 };
        int r = has_successor(j, note, record, err);

        if (r > 0)
                r = TRY(job_domain_get(j, name, &d, err));
        if (r < 0 || !str_eq(d.uuid, json_get_string(note, "uuid")))
                return r;
        TRY(job_definition_set_aside(j, "recovered", name, err));
        if (!applies(job_get_core(j), note))
                return 0;
        incidents_check_takeover(job_get_core(j), name, json_get_string(note, "xml"));
        log_info("guest %s was recovered on node %s: removing its old definition", name, json_get_string(note, "to"));
        return job_domain_do(j, name, DOMAIN_UNDEFINE, err);
}

static int remove_if_superseded(Job *j, const char *name, struct storaged_error *err)
{
        AUTO_JSON *record = NULL, *note = NULL;
        char uuid[DOMAIN_UUID_SIZE];

        domain_read_uuid(job_get_core(j), name, uuid);
        if (!uuid[0])
                return 0;
        TRY(job_record_read(j, &domain_record_kind, uuid, &record, err));
        find_note(j, uuid, record, &note);
        return note ? undefine(j, note, record, err) : 0;
}

static int remove_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList notes = { 0 };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) data;
        TRY(job_record_list(j, &superseded_record_kind, &notes, err));
        TRY(domain_list_names(job_get_core(j), "etc", &names, err));
        VEC_EACH (name, &names)
                TRY(remove_if_superseded(j, *name, err));
        VEC_EACH (note, &notes)
                if (str_eq(json_get_string(note->data, "node"), job_get_core(j)->node))
                        TRY(job_record_remove(j, &superseded_record_kind, note->name, NULL, err));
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
