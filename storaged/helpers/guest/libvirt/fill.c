/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Measures how far libvirt's guests have filled their block devices. libvirt reports the highest offset that QEMU has
 * written to a block device as its "allocation".
 */
#include "helpers/guest/libvirt/fill.h"

#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/message.h"
#include "helpers/guest/fill.h"
#include "helpers/guest/libvirt/stack.h"
#include "host/guest-process.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

DEFINE_CLEANUP(virDomainStatsRecord **, virDomainStatsRecordListFree)

static const virTypedParameter *get_field(const virDomainStatsRecord *stats, unsigned i, const char *name)
{
        char key[VIR_TYPED_PARAM_FIELD_LENGTH];

        (void) snprintf(key, sizeof(key), "block.%u.%s", i, name);
        return virTypedParamsGet(stats->params, stats->nparams, key);
}

/* Whether the domain has no job. During a migration, setting a threshold would block until the migration ends. */
static bool is_free(virDomain *domain)
{
        virDomainJobInfo job;

        return virDomainGetJobInfo(domain, &job) == 0 && job.type == VIR_DOMAIN_JOB_NONE;
}

/*
 * Makes a disk's snapshots read-only, and adds its error policy and format to `row`. This runs once for each disk,
 * because a hot-plugged disk has not passed through storaged's libvirt hook.
 */
static void admit_disk(virDomain *domain, const char *slot, json_object *row)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        if (domain_read_xml(domain, 0, &doc, &ignored) < 0)
                return; /* storaged repeats the query later */
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "dev"), slot) && stack_protect(disk, &ignored) == 0) {
                        JSON_SET(row, J_BOOL01("never-pauses", disk_xml_never_pauses(disk)));
                        JSON_SET(row, J_BOOL01("raw", str_eq(xml_get(xml_child(disk, "driver"), "type"), "raw")));
                        return;
                }
}

static uint64_t get_number(const virDomainStatsRecord *stats, unsigned i, const char *key)
{
        const virTypedParameter *field = get_field(stats, i, key);

        return field ? field->value.ul : 0;
}

/*
 * Estimates how much data an overlay holds. For a file, the estimate is its length. The alternatives would be too low:
 * the allocated size omits the holes in clusters, and QEMU knows only the end of its own writes. A preallocated file is
 * the exception, because its length does not depend on its data.
 */
static uint64_t measure_overlay(const virDomainStatsRecord *stats, unsigned i)
{
        const virTypedParameter *path = get_field(stats, i, "path");
        struct statx st;

        if (!path || statx(AT_FDCWD, path->value.s, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_SIZE, &st) < 0 ||
            !S_ISREG(st.stx_mode))
                return get_number(stats, i, "allocation");
        if (st.stx_size >= get_number(stats, i, "capacity"))
                return get_number(stats, i, "physical");
        return MAX(st.stx_size, get_number(stats, i, "allocation"));
}

/* Sums the overlays above layer `i`. The statistics list a drive's layers under the drive's name, from the top down. */
static uint64_t measure_overlays(const virDomainStatsRecord *stats, unsigned i, const char *drive)
{
        const virTypedParameter *name;
        uint64_t sum = 0;

        while (i-- > 0 && (name = get_field(stats, i, "name")) && str_eq(name->value.s, drive))
                sum += measure_overlay(stats, i) ?: 1;
        return sum;
}

/*
 * Whether the path is a backing layer in the domain's XML. The statistics can't show that: they list the target of a
 * block copy, and a backup's scratch image, like the lowest layer.
 */
static bool is_backing(virDomain *domain, const char *path)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        if (domain_read_xml(domain, 0, &doc, &ignored) < 0)
                return false; /* storaged repeats the query later */
        DISK_EACH (disk, doc)
                for (const xmlNode *layer = disk; (layer = xml_child(layer, "backingStore"));) {
                        const xmlNode *source = xml_child(layer, "source");

                        if (str_eq(xml_get_either(source, "dev", "file"), path))
                                return true;
                }
        return false;
}

static void add_drive(const virDomainStatsRecord *stats, unsigned i, json_object *disks, json_object *rows)
{
        const virTypedParameter *name = get_field(stats, i, "name"), *path = get_field(stats, i, "path");
        const virTypedParameter *end = get_field(stats, i, "allocation");
        char device[GUEST_DEVICE_SIZE];
        uint64_t threshold, above;
        bool needs_threshold;
        json_object *row;

        if (!name || !path || !end)
                return;
        if (!str_skip(path->value.s, "/dev/") || !guest_process_name_device(path->value.s, device) ||
            !json_get(disks, device))
                return;
        threshold = json_get_uint(json_get(disks, device), "threshold", 0);
        above = measure_overlays(stats, i, name->value.s);
        if (above > 0 && !is_backing(stats->dom, path->value.s))
                return;
        row = json_ensure(rows, device, json_empty_object);
        needs_threshold = threshold > 0 && above == 0;
        if (needs_threshold && is_free(stats->dom) &&
            virDomainSetBlockThreshold(stats->dom, name->value.s, threshold, 0) == 0)
                JSON_SET(row, J_STRING("alert", name->value.s));
        if (json_get_bool(json_get(disks, device), "policy", false))
                admit_disk(stats->dom, name->value.s, row);
        JSON_SET(row, J_UINT("end", end->value.ul), J_UINT("above", above));
}

/* Translates libvirt's state of an active domain into QEMU's name for that state. */
static const char *name_state(int state, int reason)
{
        if (state != VIR_DOMAIN_PAUSED)
                return "running";
        if (reason == VIR_DOMAIN_PAUSED_MIGRATION || reason == VIR_DOMAIN_PAUSED_STARTING_UP)
                return "inmigrate";
        return reason == VIR_DOMAIN_PAUSED_IOERROR ? "io-error" : "paused";
}

int fill_ask_domain(virDomain *domain, json_object *disks, json_object **ret, struct storaged_error *err)
{
        AUTO(virDomainStatsRecordListFreep) virDomainStatsRecord **stats = NULL;
        AUTO_JSON *answer = json_empty_object();
        json_object *rows = json_ensure(answer, "disks", json_empty_object);
        virDomain *domains[] = { domain, NULL };
        const unsigned flags = VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT | VIR_CONNECT_GET_ALL_DOMAINS_STATS_BACKING;
        int state, reason;
        unsigned n = 0;

        if (virDomainGetState(domain, &state, &reason, 0) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        if (state == VIR_DOMAIN_SHUTOFF)
                return error_set(err, -ESRCH, MSG(NO_LONGER_RUNNING, "it is no longer running"));
        if (virDomainListGetStats(domains, VIR_DOMAIN_STATS_BLOCK, &stats, flags) < 1)
                return domain_fail(ACTION_MSG(TO_READ_STATISTICS_DISKS, "read the statistics of its disks"), err);
        (void) virTypedParamsGetUInt(stats[0]->params, stats[0]->nparams, "block.count", &n);
        JSON_SET(answer, J_STRING("state", name_state(state, reason)));
        for (unsigned i = 0; i < n; i++)
                add_drive(stats[0], i, disks, rows);
        *ret = TAKE(answer);
        return 0;
}

/* --- listening for libvirt's write threshold and I/O error events */

static virConnect *connection;
static json_object *events; /* the events that the current call has collected */

static void on_threshold(virConnect *c, virDomain *domain, const char *drive, const char *path,
                         unsigned long long threshold, unsigned long long excess, void *userdata)
{
        json_object *row = json_push_object(events);
        char uuid[VIR_UUID_STRING_BUFLEN] = "";

        (void) c, (void) path, (void) userdata;
        (void) virDomainGetUUIDString(domain, uuid);
        if (row) /* an event that is dropped for lack of memory only causes a delay */
                JSON_SET(row, J_STRING("source", uuid), J_STRING("alert", drive), J_UINT("end", threshold + excess));
}

static void on_io_error(virConnect *c, virDomain *domain, const char *path, const char *alias, int action,
                        void *userdata)
{
        (void) alias, (void) action;
        on_threshold(c, domain, NULL, path, 0, 0, userdata);
}

static void on_timeout(int timer, void *is_over)
{
        (void) timer;
        *(bool *) is_over = true;
}

static bool subscribe(int event, void (*fn)(void))
{
        return virConnectDomainEventRegisterAny(connection, NULL, event, (virConnectDomainEventGenericCallback) fn,
                                                NULL, NULL) >= 0;
}

static bool start_listening(virConnect *(*connect)(const char *root), const char *root)
{
        if (virEventRegisterDefaultImpl() < 0)
                return false;
        connection = connect(root);
        return connection && subscribe(VIR_DOMAIN_EVENT_ID_BLOCK_THRESHOLD, (void (*)(void)) on_threshold) &&
               subscribe(VIR_DOMAIN_EVENT_ID_IO_ERROR, (void (*)(void)) on_io_error);
}

int fill_listen_to_libvirt(virConnect *(*connect)(const char *root), const char *root, json_object **ret,
                           struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();
        bool is_over = false;
        int timer;

        if (!connection && !start_listening(connect, root))
                return domain_fail(ACTION_MSG(TO_SUBSCRIBE_EVENTS, "subscribe to events"), err);
        timer = virEventAddTimeout(FILL_LISTEN_MS, on_timeout, &is_over, NULL);
        if (timer < 0)
                return domain_fail(ACTION_MSG(TO_SET_TIMER, "set a timer"), err);
        events = json_ensure(answer, "events", json_array);
        while (!is_over && json_count_rows(events) == 0)
                if (virEventRunDefaultImpl() < 0)
                        break;
        events = NULL;
        (void) virEventRemoveTimeout(timer);
        if (virConnectIsAlive(connection) != 1)
                return error_set(err, -ECONNRESET,
                                 MSG(LIBVIRT_HAS_CLOSED_CONNECTION, "libvirt has closed the connection"));
        *ret = TAKE(answer);
        return 0;
}
