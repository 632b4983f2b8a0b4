/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the records in which nodes publish their running guests. A record is {"boot", "guests": […], "followed"?:
 * volumes}. It is valid only if its node has written it since the node's last boot or upgrade.
 */
#include "core/nodes/running.h"

#include "base/alloc.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "cluster/watch.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "core/nodes/node-call.h"
#include "core/nodes/releases.h"
#include "core/record-kinds.h"
#include "wire/guest.h"

static int probe(Job *j, void *node, struct storaged_error *err)
{
        const NodeCall call = { .node = node, .method = "GET", .path = { "version" } };

        return job_node_call(j, &call, NULL, err) == -ETIMEDOUT ? BACKGROUND_E_AGAIN : 0;
}

static const BackgroundTask late_background_task = {
        .name = "await",
        .run = probe,
        .free_data = free,
        /* A short delay is enough, because each request to the node takes seconds to time out. */
        .retry_first_usec = 100 * USEC_PER_MSEC,
        .retry_max_usec = USEC_PER_SEC,
};

bool running_is_late(const Core *c, const char *node)
{
        return background_task_has(c, &late_background_task, node);
}

/*
 * Tells whether a node has written its record of running guests since its last boot. A release that is too old never
 * updates that record.
 */
static bool is_current(const Core *c, const char *node, json_object *record)
{
        const char *boot = json_get_string(json_get(c->node_records, node), "boot");

        return boot && release_is_announced(c, node) && str_eq(json_get_string(record, "boot"), boot);
}

json_object *job_running_stand_in(Job *j, const char *node, int error)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *record = NULL;
        Core *c = job_get_core(j);

        /*
         * Fall back on the node's published list of guests only if the node did not answer. Any other error means that
         * its storaged runs but may be unable to see its guests, so the list can't be trusted.
         */
        if (error != -ETIMEDOUT && error != -EHOSTDOWN)
                return NULL;
        if (job_record_read(j, &running_record_kind, node, &record, &ignored) < 0 || !is_current(c, node, record))
                return NULL;
        if (error == -ETIMEDOUT && !running_is_late(c, node))
                (void) background_task_add(c, &late_background_task, node, xstrdup(node));
        return json_object_get(json_get(record, "guests"));
}

static bool has_name(json_object *guest, const char *volume)
{
        JSON_EACH (disk_ref, json_get(guest, "needs"))
                if (str_eq(volid_get_file_name(json_get_string(disk_ref, "volume") ?: ""), volid_get_file_name(volume)))
                        return true;
        return false;
}

bool running_has_name(json_object *guests, const char *volume, bool with_others)
{
        JSON_EACH (guest, guests)
                if ((with_others || !str_eq(json_get_string(guest, "owner"), guest_owners[GUEST_NONE].name)) &&
                    has_name(guest, volume))
                        return true;
        return false;
}

static int list_records(Core *c, void *records, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();

        return record_list(&c->paths, &running_record_kind, records, err);
}

static int read_ahead(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList records = { 0 };

        (void) data;
        if (watch_is_told(job_get_core(j)->watch))
                /*
                 * Ignore a failure, because this only fills the cache. The next guest's start then reads the records
                 * itself.
                 */
                (void) job_in_io_thread(j, list_records, &records, &ignored);
        return job_check_stop(j, err);
}

const BackgroundTask running_records_background_task = {
        .name = "read",
        .id = "running guests",
        .wake_on = WAKE_ON_READY,
        .files = WATCHED_FILES("priv/storaged/running*"),
        .run = read_ahead,
};

int job_running_find_nodes(Job *j, const char *volume, StrList *ret, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList records = { 0 };

        (void) job_in_io_thread(j, list_records, &records, &ignored);
        VEC_EACH (record, &records) {
                const Member *m = membership_find(job_get_core(j)->members, record->name);

                if (!m || !m->is_online || m->is_local)
                        continue;
                if (running_has_name(json_get(record->data, "guests"), volume, false))
                        strlist_append(ret, m->name);
        }
        return job_check_stop(j, err);
}
