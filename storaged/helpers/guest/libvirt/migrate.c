/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs live migrations. libvirt's migration call returns only when the migration has ended, so it runs in a thread, and
 * storaged keeps this process alive to poll the progress. If this process dies, libvirtd continues, and any other
 * process can still see the migration job.
 */
#include "helpers/guest/libvirt/migrate.h"

#include <fcntl.h>
#include <libvirt/virterror.h>
#include <pthread.h>
#include <xxhash.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/disk-xml.h"
#include "helpers/guest/libvirt/fit.h"
#include "helpers/guest/libvirt/lifecycle.h"
#include "helpers/guest/libvirt/secret.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

#define HEAD_BYTES (4u << 20)
#define NEWS_NS 300000000L
#define UNLIMITED_MIB (INT64_MAX >> 20)

/*
 * The flags for a migration. They leave defining, undefining and resuming the guest to storaged. UNSAFE skips libvirt's
 * guess at whether a disk is shared, because storaged has already verified that.
 */
#define FLAGS \
        (VIR_MIGRATE_PEER2PEER | VIR_MIGRATE_LIVE | VIR_MIGRATE_AUTO_CONVERGE | VIR_MIGRATE_PAUSED | VIR_MIGRATE_UNSAFE)

/*
 * The migration that this process runs. Until the migration's thread is joined, that thread owns all members except
 * `state` and `thread`.
 */
static struct {
        const char *state; /* NULL, "running", "succeeded" or "failed" */
        pthread_t thread;
        virDomain *domain;
        char *uri;
        unsigned more_flags;
        virTypedParameter *params;
        int n_params, max_params;
        struct storaged_error err;
} call;

static void *migrate(void *data)
{
        if (virDomainMigrateToURI3(call.domain, call.uri, call.params, (unsigned) call.n_params,
                                   FLAGS | call.more_flags) < 0)
                (void) domain_fail(ACTION_MSG(TO_MIGRATE_IT, "migrate it"), &call.err);
        (void) fault_point("guest.libvirt.migrated");
        return data;
}

/* Returns the rate limit in whole MiB/s, which is libvirt's unit. */
static unsigned long get_speed(json_object *args)
{
        uint64_t rate = json_get_uint(args, "rate", 0);

        if (rate == 0)
                return UNLIMITED_MIB;
        return (rate >> 20) ?: 1;
}

static int add_param(const char *name, const char *value)
{
        return value ? virTypedParamsAddString(&call.params, &call.n_params, &call.max_params, name, value) : 0;
}

/*
 * Returns the guest's XML for the target node. *ret stays NULL if the XML needs no change. Copied disks get zero
 * detection, because the mirror sends preallocated clusters as data, which would fill a sparse file.
 */
static int describe_for_target(virDomain *domain, json_object *disks, char **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        int r;

        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_SECURE | VIR_DOMAIN_XML_MIGRATABLE, &doc, err));
        r = TRY(secrets_follow_definition(domain, doc, err));
        if (r == 0 && json_count_rows(disks) == 0)
                return 0;
        DISK_EACH (disk, doc) {
                json_object *row = json_find_row(disks, "slot", xml_get(xml_child(disk, "target"), "dev") ?: "");
                xmlNode *driver = xml_child(disk, "driver"), *source = xml_child(disk, "source");

                if (!row)
                        continue;
                xml_remove(xml_child(disk, "backingStore")); /* the copy gets the data of all layers */
                /*
                 * Allow discards on a sparse target. Otherwise QEMU 9.1 and later allocates the ranges that the mirror
                 * zeroes.
                 */
                if (json_get(row, "sparse") &&
                    !(xml_set(driver, "discard", "unmap") && xml_set(driver, "detect_zeroes", "unmap")))
                        return error_oom(err);
                if (!xml_set(source, xml_get(source, "dev") ? "dev" : "file", json_get_string(row, "to") ?: ""))
                        return error_oom(err);
                if (!str_eq(xml_get(driver, "detect_zeroes"), "unmap") && !xml_set(driver, "detect_zeroes", "on"))
                        return error_oom(err);
        }
        *ret = xml_to_text(doc);
        return *ret ? 0 : error_oom(err);
}

/*
 * Whether the disk can use migrate_disks_detect_zeroes. libvirt must support it on both nodes, and the target must read
 * as zeroes, as a new file does.
 */
static bool can_skip_zeroes(virDomain *domain, json_object *args, json_object *disk)
{
        const unsigned long since = 10009000;
        unsigned long version = 0;

        return virConnectGetLibVersion(virDomainGetConnect(domain), &version) == 0 && version >= since &&
               json_get_uint(args, "libvirt", 0) >= since && !path_is_device(json_get_string(disk, "to") ?: "");
}

static int add_disk_params(virDomain *domain, json_object *args)
{
        TRY(add_param(VIR_MIGRATE_PARAM_DISKS_URI, json_get_string(args, "disks-uri")));
        JSON_EACH (disk, json_get(args, "disks")) {
                TRY(add_param(VIR_MIGRATE_PARAM_MIGRATE_DISKS, json_get_string(disk, "slot")));
                if (can_skip_zeroes(domain, args, disk))
                        TRY(add_param("migrate_disks_detect_zeroes", json_get_string(disk, "slot")));
        }
        return 0;
}

static int add_disks(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(freep) char *xml = NULL;

        TRY(describe_for_target(domain, json_get(args, "disks"), &xml, err));
        if (add_param(VIR_MIGRATE_PARAM_DEST_XML, xml) < 0)
                return error_oom(err);
        if (json_count_rows(json_get(args, "disks")) == 0)
                return 0;
        call.more_flags = VIR_MIGRATE_NON_SHARED_DISK;
        return add_disk_params(domain, args) < 0 ? error_oom(err) : 0;
}

static int begin(virDomain *domain, json_object *args, struct storaged_error *err)
{
        if (call.state)
                return error_set(err, -EBUSY,
                                 MSG(PROCESS_ALREADY_BEGUN_MIGRATION, "this process has already begun a migration"));
        if (add_disks(domain, args, err) < 0)
                return err->code;
        str_assign(&call.uri, json_get_string(args, "uri"));
        if (add_param(VIR_MIGRATE_PARAM_URI, json_get_string(args, "memory")) < 0 ||
            add_param(VIR_MIGRATE_PARAM_LISTEN_ADDRESS, json_get_string(args, "listen")) < 0 ||
            virTypedParamsAddULLong(&call.params, &call.n_params, &call.max_params, VIR_MIGRATE_PARAM_BANDWIDTH,
                                    get_speed(args)) < 0)
                return error_oom(err);
        if (virDomainRef(domain) < 0)
                return error_oom(err);
        call.domain = domain;
        if (pthread_create(&call.thread, NULL, migrate, NULL) != 0)
                return error_set(err, -EAGAIN, MSG(CANNOT_START_THREAD, "can't start a thread"));
        call.state = "running";
        return 0;
}

static void wait_for_call(void)
{
        struct timespec end;

        (void) clock_gettime(CLOCK_MONOTONIC, &end);
        end.tv_sec += (end.tv_nsec + NEWS_NS) / 1000000000L;
        end.tv_nsec = (end.tv_nsec + NEWS_NS) % 1000000000L;
        if (pthread_clockjoin_np(call.thread, NULL, CLOCK_MONOTONIC, &end) == 0)
                call.state = call.err.code < 0 ? "failed" : "succeeded";
}

static int add_job(virDomain *domain, json_object *o, struct storaged_error *err)
{
        unsigned long long total = 0, remaining = 0;
        virTypedParameter *stats = NULL;
        int type, n = 0, operation = VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT;

        if (virDomainGetJobStats(domain, &type, &stats, &n, 0) < 0) {
                int r = domain_fail(ACTION_MSG(TO_READ_STATE_MIGRATION, "read the state of the migration"), err);

                return virDomainIsActive(domain) == 0 ? 0 : r;
        }
        (void) virTypedParamsGetInt(stats, n, VIR_DOMAIN_JOB_OPERATION, &operation);
        (void) virTypedParamsGetULLong(stats, n, VIR_DOMAIN_JOB_DATA_TOTAL, &total);
        (void) virTypedParamsGetULLong(stats, n, VIR_DOMAIN_JOB_DATA_REMAINING, &remaining);
        virTypedParamsFree(stats, n);
        if (type == VIR_DOMAIN_JOB_NONE || operation != VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT) {
                JSON_SET(o, J_BOOL01("migrating", false));
                return 0;
        }
        JSON_SET(o, J_BOOL01("migrating", true), J_UINT("total", total), J_UINT("remaining", remaining));
        return 0;
}

/* Returns the migration's progress: {"call"?, "error"?, "migrating"?, "total"?, "remaining"?}. */
static int read_progress(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *domain = NULL;
        int r;

        if (str_eq(call.state, "running"))
                wait_for_call();
        *ret = json_empty_object();
        JSON_SET(*ret, J_STRING("call", call.state));
        if (str_eq(call.state, "failed"))
                JSON_SET(*ret, J_STRING("error", call.err.text));
        if (str_eq(call.state, "succeeded"))
                return 0;
        r = lifecycle_find(connection, args, &domain, err);
        if (r >= 0)
                r = add_job(domain, *ret, err);
        return r == -ESRCH || str_eq(call.state, "running") ? 0 : r;
}

/*
 * Sets the speed of the local disks' mirrors by QMP. libvirt sets it only once, and refuses calls for these jobs during
 * a migration.
 */
static int limit_disks(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO_JSON *jobs = NULL;

        if (call.more_flags)
                TRY(domain_run_qmp(domain, "query-block-jobs", json_empty_object(), &jobs, err));
        JSON_EACH (job, jobs)
                TRY(domain_run_qmp(domain, "block-job-set-speed",
                                   JSON_OBJECT(J_STRING("device", json_get_string(job, "device")),
                                               J_UINT("speed", (uint64_t) get_speed(args) << 20)),
                                   NULL, err));
        return 0;
}

int migrate_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *domain = NULL;

        if (str_eq(op, "fit"))
                return fit_check(connection, args, ret, err);
        if (str_eq(op, "look"))
                return read_progress(connection, args, ret, err);
        TRY(lifecycle_find(connection, args, &domain, err));
        if (str_eq(op, "describe"))
                return fit_describe(domain, ret, err);
        if (str_eq(op, "begin"))
                return begin(domain, args, err);
        if (str_eq(op, "cancel"))
                return virDomainAbortJob(domain) < 0
                               ? domain_fail(ACTION_MSG(TO_CANCEL_MIGRATION, "cancel the migration"), err)
                               : 0;
        if (str_eq(op, "limit"))
                return virDomainMigrateSetMaxSpeed(domain, get_speed(args), 0) < 0
                               ? domain_fail(ACTION_MSG(TO_LIMIT_MIGRATION, "limit the migration"), err)
                               : limit_disks(domain, args, err);
        return error_set(err, -EOPNOTSUPP, "storaged-libvirt has no operation 'migrate-%s'", op);
}

/*
 * Computes a fingerprint of a file. Hashing the start of the file is usually enough: it holds an ISO image's name,
 * creation time and directories, and all of a cloud-init seed.
 */
int migrate_fingerprint(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *path = json_get_string(args, "path") ?: "";
        AUTO(freep) char *piece = malloc(HEAD_BYTES);
        AUTO(closep) int fd = piece ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -EBADF;
        unsigned long long sum = 0;
        ssize_t n = -1;
        char text[48];

        while (fd >= 0 && (n = read(fd, piece, HEAD_BYTES)) > 0) {
                sum = XXH3_64bits_withSeed(piece, (size_t) n, sum);
                if (!json_get(args, "whole"))
                        break;
        }
        if (n < 0)
                return error_set(err, -errno, MSG(CANNOT_READ, "can't read %s: %m"), path);
        (void) snprintf(text, sizeof(text), "%lld:%llx", (long long) lseek(fd, 0, SEEK_END), sum);
        return (*ret = JSON_OBJECT(J_STRING("fingerprint", text))) ? 0 : -ENOMEM;
}
