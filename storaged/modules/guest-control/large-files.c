/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-control/large-files.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/log.h"
#include "core/storage/consent.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/module-state.h"
#include "wire/image/l2-cache.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

static bool is_written_qcow2_file(const DiskRef *disk)
{
        const bool is_written = disk->is_attached && !disk->is_readonly;
        const bool is_file = str_skip(disk->path ?: "", "/") && !str_skip(disk->path, "/dev/");

        return is_written && is_file && disk->volid && str_eq(disk->format, "qcow2");
}

/* libvirt's XML has no sizes, so the storage is asked. If it does not answer, the next round asks again. */
static bool is_large(Job *j, const DiskRef *disk)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *volume = NULL;

        if (disk->size == 0 &&
            job_volume_by_id(j, (VolumeCall) { VOLUME_STAT }, disk->volid, json_empty_object(), &volume, &err) < 0)
                log_debug("can't read the size of '%s' now: %s", disk->volid, err.text);
        return l2_cache_get_extra(json_get_uint(volume, "size", disk->size), L2_CACHE_ANY_CLUSTER) > 0;
}

static bool may_tune(Job *j, const DiskRef *disk)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList changeable = STRLIST_INIT;
        char storage[STORAGE_ID_MAX];
        const char *volname;

        return volid_split(disk->volid, storage, &volname, NULL) >= 0 &&
               job_consent_list(j, (ConsentFacts) { CONSENT_UPKEEP }, &changeable, &ignored) >= 0 &&
               strlist_has(&changeable, storage);
}

/* Returns the fingerprints of the guest's large files, given the earlier ones. Both have the form of the operation's
 * arguments. */
static json_object *tune_guest(Job *j, const Guest *g, json_object *earlier)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *files = json_empty_object();
        AUTO_JSON *answer = NULL;

        GUEST_EACH_DISK_REF (disk, g) {
                char name[L2_CACHE_NAME_SIZE];

                if (!is_written_qcow2_file(disk) || !is_large(j, disk) || !may_tune(j, disk))
                        continue;
                l2_cache_name_file(disk->path, name);
                JSON_SET(files, J_UINT(name, json_get_uint(earlier, name, 0)));
        }
        if (json_object_object_length(files) == 0)
                return files;
        if (job_guest_agent(j, g, NULL, "tune", json_object_get(files), &answer, &err) < 0)
                log_debug("guest %s: can't tune its large disks now: %s", g->id, err.text);
        if (!answer)
                return files;
        json_object_object_foreach (answer, name, row) {
                if (json_get_string(row, "failure"))
                        log_warning("guest %s: can't tune the cache of a large disk: %s", g->id,
                                    json_get_string(row, "failure"));
                JSON_SET(files, J_UINT(name, json_get_uint(row, "fingerprint", 0)));
        }
        return files;
}

void job_large_files_tune(Job *j, const Inventory *guests)
{
        GuestControlModuleState *state = guest_control_module_state(job_get_core(j));
        AUTO_JSON *earlier = json_object_get(state->tuned_files), *tuned = json_empty_object();

        INVENTORY_EACH (g, guests) {
                AUTO(freep) char *process = xasprintf("%" PRIu64 "-%s", g->pid, g->started ?: "");

                if (str_eq(g->state, "running"))
                        JSON_SET(tuned, J_VALUE(process, tune_guest(j, g, json_get(earlier, process))));
        }
        json_object_put(state->tuned_files);
        state->tuned_files = TAKE(tuned);
}
