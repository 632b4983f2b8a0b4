/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/lapse.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/nodes/node-call.h"
#include "core/record-kinds.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "wire/volname.h"

int job_lapse_ask(Job *j, const char *volid, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        NodeCall call = { .method = "POST",
                          .path = { "storage", storage, "release" },
                          .form = { { "volume", volid }, { "if-lapsed", "1" } } };
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *holder = NULL;
        const Core *c = job_get_core(j);
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        TRY(job_read_lease(j, volid, &v, err));
        call.node = volume_get_holder(v);
        if (volume_get_place(v, c->node) != HELD_ELSEWHERE)
                return 0;
        /* Read the boot id of the node that holds the lease. If its record can't be read, the lease is kept. */
        (void) job_record_read(j, &fence_node_record_kind, call.node, &holder, &why);
        if (!volume_may_have_lapsed(v, json_get_string(holder, "boot")))
                return 0;
        if (job_node_call(j, &call, NULL, &why) >= 0)
                return 1;
        log_info("%s", why.text);
        return job_check_stop(j, err);
}

int job_lapse_drop(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_lock_volume(j, volid, LOCK_RELEASE, LOCK_WAIT_BRIEF_USEC, &lock, err));
        TRY(job_read_lease(j, volid, &v, err));
        if (!v->lease.is_followed || v->lease.pid > 0 || ticket_is_for(&v->ticket, &v->lease))
                return 0;
        if (!lease_leave(&v->lease, job_get_core(j)->node))
                return 0;
        return job_store_records(j, v, RECORDS_LEASE, lock, err);
}
