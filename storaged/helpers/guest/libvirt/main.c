/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-libvirt: talks to libvirt's guests through its API. It is a program of its own so that nodes without libvirt
 * don't need its library. It is called like storaged-guest, and keeps no state.
 */
#include <libvirt/virterror.h>
#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/agent.h"
#include "helpers/guest/libvirt/backup.h"
#include "helpers/guest/libvirt/bitmap.h"
#include "helpers/guest/libvirt/block-job.h"
#include "helpers/guest/libvirt/ceph.h"
#include "helpers/guest/libvirt/control.h"
#include "helpers/guest/libvirt/definition.h"
#include "helpers/guest/libvirt/domain.h"
#include "helpers/guest/libvirt/event.h"
#include "helpers/guest/libvirt/export.h"
#include "helpers/guest/libvirt/fill.h"
#include "helpers/guest/libvirt/firmware.h"
#include "helpers/guest/libvirt/fit.h"
#include "helpers/guest/libvirt/grant.h"
#include "helpers/guest/libvirt/io-counters.h"
#include "helpers/guest/libvirt/lifecycle.h"
#include "helpers/guest/libvirt/list.h"
#include "helpers/guest/libvirt/migrate.h"
#include "helpers/guest/libvirt/plug.h"
#include "helpers/guest/libvirt/pools.h"
#include "helpers/guest/libvirt/scratch.h"
#include "helpers/guest/libvirt/secret.h"
#include "helpers/guest/libvirt/stack.h"
#include "helpers/guest/libvirt/stored.h"
#include "helpers/guest/libvirt/tune.h"
#include "helpers/guest/lookup.h"
#include "host/serve.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

DEFINE_CLEANUP(virConnect *, virConnectClose)

typedef struct Call {
        virDomain *domain;
        json_object *args, *places;
        const char *disk; /* the disk's target, such as vda */
        json_object **ret;
} Call;

static int op_describe(const Call *c, struct storaged_error *err)
{
        return domain_describe(c->domain, c->places, c->ret, err);
}

static int op_switch(const Call *c, struct storaged_error *err)
{
        return domain_switch(c->domain, c->places, json_get(c->args, "pairs"), err);
}

static int op_chain(const Call *c, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        TRY(domain_read_xml(c->domain, VIR_DOMAIN_XML_INACTIVE, &doc, err));
        *c->ret = disk_xml_describe_chain(virDomainGetConnect(c->domain), disk_xml_find(doc, c->disk), c->places);
        return 0;
}

/* Checks that libvirt would accept the guest's definition if the disk had args["format"]. */
static int op_try_format(const Call *c, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *text = NULL;

        TRY(domain_read_xml(c->domain, VIR_DOMAIN_XML_INACTIVE, &doc, err));
        xmlNode *disk = disk_xml_find(doc, c->disk);
        if (!disk)
                return 0;
        disk_xml_set_format(disk, json_get_string(c->args, "format") ?: "raw");
        xml_remove(xml_child(disk, "backingStore"));
        text = xml_to_text(doc);
        alloc_check(text);
        return definition_check(virDomainGetConnect(c->domain), text, err);
}

/* Starts a block copy. SYNCHRONOUS_WRITES is not used, because cancelling such a copy can crash QEMU 7.2. */
static int op_copy(const Call *c, struct storaged_error *err)
{
        virTypedParameter params[] = {
                { VIR_DOMAIN_BLOCK_COPY_BANDWIDTH, VIR_TYPED_PARAM_ULLONG,
                  .value.ul = json_get_uint(c->args, "speed", 0) },
                { VIR_DOMAIN_BLOCK_COPY_BUF_SIZE, VIR_TYPED_PARAM_ULLONG,
                  .value.ul = json_get_uint(c->args, "buffer", 0) },
        };
        AUTO(xmlFreeDocp) xmlDoc *doc = xmlReadDoc(BAD_CAST "<disk/>", NULL, NULL, 0), *live = NULL;
        AUTO(freep) char *text = NULL;
        virDomainBlockInfo info;

        alloc_check(doc);
        /*
         * Compare the sizes, because QEMU needs a target of exactly the disk's size, but a storage may have rounded the
         * size up.
         */
        if (virDomainGetBlockInfo(c->domain, c->disk, &info, 0) < 0)
                return domain_fail(ACTION_MSG(TO_READ_SIZE_DISK, "read the size of the disk"), err);
        if (json_get_uint(c->args, "size", 0) > info.capacity) {
                if (!str_eq(json_get_string(c->args, "format"), "raw"))
                        return error_set(err, -EINVAL,
                                         MSG(TARGET_STORAGE_CANNOT_MAKE_IMAGE,
                                             "the target storage can't make an image of exactly %llu bytes, which "
                                             "libvirt needs: use --format raw, or stop the guest"),
                                         info.capacity);
                JSON_SET(c->args, J_UINT("slice", info.capacity));
        }
        TRY(disk_xml_set_source(virDomainGetConnect(c->domain), xmlDocGetRootElement(doc), c->args, err));
        TRY(domain_read_xml(c->domain, 0, &live, err));
        if (!disk_xml_cache_tables(xmlDocGetRootElement(doc), disk_xml_find(live, c->disk), info.capacity))
                return -ENOMEM;
        text = xml_to_text(doc);
        int r = virDomainBlockCopy(c->domain, c->disk, text, params, ELEMENTSOF(params),
                                   VIR_DOMAIN_BLOCK_COPY_REUSE_EXT | VIR_DOMAIN_BLOCK_COPY_TRANSIENT_JOB);
        return r < 0 ? domain_fail(ACTION_MSG(TO_START_COPY, "start the copy"), err) : 0;
}

static int op_destroy(const Call *c, struct storaged_error *err)
{
        return virDomainDestroy(c->domain) < 0 ? domain_fail(ACTION_MSG(TO_END_IT, "end it"), err) : 0;
}

static const struct {
        const char *name;
        int (*run)(const Call *c, struct storaged_error *err);
} ops[] = {
        { "describe", op_describe },     { "switch", op_switch }, { "chain", op_chain },
        { "try-format", op_try_format }, { "copy", op_copy },     { "destroy", op_destroy },
};

static virConnect *connect_below(const char *root)
{
        AUTO(freep) char *uri = NULL;

        if (!root[0])
                return virConnectOpen("qemu:///system");
        uri = xasprintf("qemu+unix:///system?socket=%s/run/libvirt/libvirt-sock", root);
        return virConnectOpen(uri);
}

static bool is_control(const char *op)
{
        return str_eq(op, "state") || str_eq(op, "progress") || str_eq(op, "suspend") || str_eq(op, "resume") ||
               str_eq(op, "has-agent");
}

static int run_connected(virConnect *connection, const char *op, json_object *call, json_object **ret,
                         struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *domain = NULL;
        json_object *guest = json_get(call, "guest"), *args = json_get(call, "args");
        Call c = { NULL, args, json_get(args, "places"), json_get_string(args, "disk"), ret };
        const bool is_for_block_job =
                str_eq(op, "job") || str_eq(op, "speed") || str_eq(op, "pivot") || str_eq(op, "abort");
        char point[64];

        if (str_eq(op, "list"))
                return list_domains(connection, json_get_string(args, "domain"), c.places, ret, err);
        if (str_eq(op, "io-counters"))
                return io_counters_list(connection, ret, err);
        if (str_eq(op, "new-disk"))
                return disk_xml_describe_new(connection, args, ret, err);
        if (str_eq(op, "ceph-check"))
                return ceph_check_storage(connection, args, err);
        if (str_eq(op, "ceph-provide"))
                return ceph_provide_secret(connection, args, err);
        if (str_eq(op, "ceph-renew"))
                return ceph_renew_storage(connection, args, ret, err);
        if (str_eq(op, "ceph-forget"))
                return secret_remove_ours(connection, json_get_string(args, "storage") ?: "", ret, err);
        if (str_eq(op, "fit"))
                return fit_check_definition(connection, json_get_string(call, "root") ?: "", args, ret, err);
        if (str_eq(op, "backup-define"))
                return backup_define(connection, json_get_string(call, "root") ?: "", args, ret, err);
        if (str_eq(op, "pool-disks"))
                return pools_list_disks(connection, args, ret, err);
        if (str_skip(op, "migrate-"))
                return migrate_run(connection, str_skip(op, "migrate-"), args, ret, err);
        if (str_skip(op, "domain-"))
                return lifecycle_run(connection, str_skip(op, "domain-"), args, ret, err);
        c.domain = domain = virDomainLookupByUUIDString(connection, json_get_string(guest, "uuid"));
        if (!domain)
                return domain_fail(ACTION_MSG(TO_FIND_IT, "find it"), err);
        if (str_skip(op, "stack-"))
                return stack_run_in_domain(domain, json_get_string(call, "root") ?: "", str_skip(op, "stack-"), args,
                                           ret, err);
        if (str_skip(op, "export-"))
                return export_run_in_domain(domain, json_get_string(call, "root") ?: "", str_skip(op, "export-"), args,
                                            ret, err);
        if (str_skip(op, "bitmap-"))
                return bitmap_run_in_domain(domain, str_skip(op, "bitmap-"), args, ret, err);
        if (str_skip(op, "agent-"))
                return agent_run_in_domain(domain, str_skip(op, "agent-"), args, ret, err);
        if (str_skip(op, "plug-"))
                return plug_run_in_domain(domain, str_skip(op, "plug-"), args, ret, err);
        if (str_eq(op, "backup-describe"))
                return backup_describe(domain, json_get_string(call, "root") ?: "", args, ret, err);
        if (str_eq(op, "copy-nvram"))
                return firmware_copy_nvram(domain, json_get_string(call, "root") ?: "", args, ret, err);
        if (str_eq(op, "grant"))
                return grant_disk(domain, json_get_string(call, "root") ?: "", args, err);
        if (str_eq(op, "tune"))
                return tune_domain(domain, (pid_t) json_get_int(guest, "pid", 0), args, ret, err);
        if (str_eq(op, "fill"))
                return fill_ask_domain(domain, args, ret, err);
        (void) snprintf(point, sizeof(point), "guest.libvirt.sent.%s", op);
        if (is_for_block_job) {
                TRY(block_job_run_in_domain(domain, op, args, ret, err));
                return fault_point(point);
        }
        if (is_control(op)) {
                TRY(control_run_in_domain(domain, op, args, ret, err));
                return fault_point(point);
        }
        for (size_t i = 0; i < sizeof(ops) / sizeof(ops[0]); i++)
                if (str_eq(ops[i].name, op)) {
                        TRY(ops[i].run(&c, err));
                        return fault_point(point);
                }
        return error_set(err, -EOPNOTSUPP, MSG(STORAGED_LIBVIRT_NO_OPERATION, "storaged-libvirt has no operation '%s'"),
                         op);
}

static int connect_and_run(const char *op, json_object *call, json_object **ret, struct storaged_error *err)
{
        AUTO(virConnectClosep) virConnect *connection = connect_below(json_get_string(call, "root") ?: "");
        int r;

        if (!connection)
                return error_set(err, -ECONNREFUSED, MSG(CANNOT_CONNECT_LIBVIRT, "can't connect to libvirt: %s"),
                                 virGetLastErrorMessage());
        r = run_connected(connection, op, call, ret, err);
        /* Querying a job changes nothing, so a lost connection is reported as if the request was never sent. */
        if (r < 0 && str_eq(op, "job") && virConnectIsAlive(connection) != 1)
                r = err->code = -ECONNREFUSED;
        return r;
}

static int run(const char *op, json_object *call, json_object **ret, struct storaged_error *err)
{
        if (str_eq(op, "listen"))
                return fill_listen_to_libvirt(connect_below, json_get_string(call, "root") ?: "", ret, err);
        lookup_forget(json_get_string(call, "root") ?: "");
        if (str_eq(op, "read-event"))
                return event_read(json_get_string(call, "root") ?: "", json_get(call, "args"), ret, err);
        if (str_eq(op, "read-firmware"))
                return firmware_read(json_get_string(call, "root") ?: "", json_get(call, "args"), ret, err);
        if (str_eq(op, "write-firmware"))
                return firmware_write(json_get_string(call, "root") ?: "", json_get(call, "args"), err);
        if (str_eq(op, "export-scratch"))
                return scratch_run(json_get_string(call, "root") ?: "",
                                   json_get_string(json_get(call, "guest"), "uuid"), json_get(call, "args"), ret, err);
        if (str_eq(op, "fingerprint"))
                return migrate_fingerprint(json_get(call, "args"), ret, err);
        if (str_eq(op, "probe"))
                return event_probe(json_get(call, "args"), ret);
        if (str_eq(op, "read-status"))
                return stored_read_status(json_get_string(call, "root") ?: "", json_get(call, "args"), ret, err);
        if (str_eq(op, "list-stored"))
                return stored_list(json_get_string(call, "root") ?: "", json_get(json_get(call, "args"), "places"), ret,
                                   err);
        return connect_and_run(op, call, ret, err);
}

static void ignore_error(void *userdata, virError *error)
{
        (void) userdata, (void) error; /* the caller of the failed function reports the error */
}

int main(void)
{
        virSetErrorFunc(NULL, ignore_error);
        return serve_calls("storaged-libvirt", run);
}
