/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/block-job.h"

#include <poll.h>

#include "base/clock.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/traits.h"
#include "base/str.h"
#include "helpers/guest/libvirt/disk-xml.h"
#include "wire/config/guestconf.h"
#include "wire/json-rows.h"

#define END_WAIT_USEC (60 * USEC_PER_SEC)
#define POLL_MS 5

/*
 * Returns the highest offset written to the target of a block copy, which libvirt lists last among the disk's images.
 */
static uint64_t read_target_end(virDomain *domain, const char *disk)
{
        virDomainStatsRecord **records = NULL;
        unsigned long long end = 0;
        int n = virDomainListGetStats((virDomain *[]) { domain, NULL }, VIR_DOMAIN_STATS_BLOCK, &records,
                                      VIR_CONNECT_GET_ALL_DOMAINS_STATS_BACKING);
        bool is_ours = false;

        for (int i = 0; n > 0 && i < records[0]->nparams; i++) {
                const virTypedParameter *p = &records[0]->params[i];

                if (str_ends_with(p->field, ".name") && p->type == VIR_TYPED_PARAM_STRING)
                        is_ours = str_eq(p->value.s, disk);
                if (is_ours && str_ends_with(p->field, ".allocation"))
                        end = p->value.ul;
        }
        virDomainStatsRecordListFree(records);
        return end;
}

/*
 * Returns whether the block job writes to args["target"]. `copy` is the location of the disk's <mirror>. It is empty
 * for a block-stream job or a merge below the top layer, which have no <mirror>.
 */
static bool has_target(json_object *args, json_object *copy)
{
        const char *target = json_get_string(args, "target"), *path = json_get_string(copy, "path");

        if (json_get(args, "places"))
                return guestconf_disk_is(copy, target);
        return !target || !path || str_eq(path, target);
}

/* Reads the status of the disk's job. This also waits for a request that a killed process has left in libvirtd. */
static int read_status(virDomain *domain, json_object *args, bool with_end, json_object **ret,
                       struct storaged_error *err)
{
        const char *disk = json_get_string(args, "disk") ?: "", *path;
        AUTO_JSON *copy = json_empty_object();
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        virDomainBlockJobInfo job = { 0 };
        const xmlNode *node, *mirror;
        bool is_thin_device;
        int r = virDomainGetBlockJobInfo(domain, disk, &job, VIR_DOMAIN_BLOCK_JOB_INFO_BANDWIDTH_BYTES) < 0
                        ? domain_fail(ACTION_MSG(TO_READ_DISK_JOB, "read the disk's job"), err)
                        : 0;

        if (r < 0 && virDomainIsActive(domain) == 0)
                return error_set(err, -ESRCH, MSG(NO_LONGER_RUNNING, "it is no longer running"));
        if (domain_read_xml(domain, 0, &doc, err) < 0)
                return err->code;
        node = disk_xml_find(doc, disk);
        mirror = xml_child(node, "mirror");
        if (r < 0 && node)
                return r;
        if (mirror && disk_xml_locate(virDomainGetConnect(domain), mirror, json_get(args, "places"), copy) < 0)
                return -ENOMEM;
        if ((job.type == 0 && !mirror) || !has_target(args, copy))
                return (*ret = JSON_OBJECT(J_STRING("state", "none"))) ? 0 : -ENOMEM;
        *ret = JSON_OBJECT(J_STRING("state", str_eq(xml_get(mirror, "ready"), "yes") ? "ready" : "running"));
        path = json_get_string(copy, "path") ?: "";
        is_thin_device = json_get(copy, "volume") && path_is_device(path) && str_ends_with(path, ".qcow2");
        /* Read statistics only if needed: QEMU examines each file for them, so a hung target would stall the guest. */
        if (with_end && is_thin_device) {
                JSON_SET(*ret, J_UINT("target-end", read_target_end(domain, disk)));
                r = 0;
        }
        if (r < 0)
                return r;
        JSON_SET(*ret, J_UINT("done", job.cur), J_UINT("total", job.end), J_UINT("speed", job.bandwidth));
        return 0;
}

static int act(virDomain *domain, const char *op, json_object *args)
{
        const char *disk = json_get_string(args, "disk") ?: "";

        if (str_eq(op, "speed"))
                return virDomainBlockJobSetSpeed(domain, disk, json_get_uint(args, "speed", 0),
                                                 VIR_DOMAIN_BLOCK_JOB_SPEED_BANDWIDTH_BYTES);
        return virDomainBlockJobAbort(domain, disk, str_eq(op, "pivot") ? VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT : 0);
}

/*
 * Runs `op` on the disk's block job, and returns the job's status. If libvirt refuses the operation, the status has
 * "refused". That is not an error, because libvirt refuses while the job is on standby or is already ending.
 */
int block_job_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                            struct storaged_error *err)
{
        struct storaged_error refusal = STORAGED_ERROR_INIT;
        TRY(read_status(domain, args, str_eq(op, "job"), ret, err));
        const char *state = json_get_string(*ret, "state");

        if (str_eq(op, "job"))
                return 0;
        if (str_eq(state, "none") || (str_eq(op, "pivot") && !str_eq(state, "ready"))) {
                JSON_SET(*ret, J_BOOL01("refused", true));
                return 0;
        }
        if (act(domain, op, args) < 0)
                (void) domain_fail("steer the disk's job", &refusal);
        json_object_put(TAKE(*ret));
        TRY(read_status(domain, args, false, ret, err));
        JSON_SET(*ret, J_BOOL01("refused", refusal.code < 0), J_TEXT("error", refusal.text));
        return 0;
}

int block_job_finish_in_domain(virDomain *domain, const char *disk, const char *target, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        JSON_SET(args, J_STRING("disk", disk), J_STRING("target", target));
        for (uint64_t begun = now_usec(); now_usec() - begun < END_WAIT_USEC; (void) poll(NULL, 0, POLL_MS)) {
                AUTO_JSON *status = NULL;

                TRY(block_job_run_in_domain(domain, target ? "pivot" : "abort", args, &status, err));
                if (str_eq(json_get_string(status, "state"), "none"))
                        return 0;
        }
        return error_set(err, -ETIMEDOUT, MSG(LIBVIRT_JOB_HANGS, "libvirt's job on %s hangs: check the storage"), disk);
}
