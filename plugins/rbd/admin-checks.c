/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A row for each known check: its meaning for storages, advice, a function that finds details, and a repair, if there
 * is one that is safe with only the cluster's own information. Checks without a row are shown with Ceph's own text.
 */
#include "rbd/admin.h"

#include <errno.h>
#include <ifaddrs.h>
#include <arpa/inet.h>
#include <rbd/librbd.h>

#include "common-ceph/ceph-blocklist.h"
#include "common-ceph/ceph-fence.h"
#include "wire/json-rows.h"

#define LARGEST 5u /* number of volumes listed for a full pool */
#define IMAGES_MAX 2000u

/* --- POOL_APP_NOT_ENABLED */

static int explain_application(Admin *a, json_object *detail, json_object *lines, json_object *pools, STORAGED_ERR)
{
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        json_object *all;
        int r = pool_map_read(a, &m, err);
        bool is_empty_counted;

        (void) lines;
        if (r < 0)
                return r;
        is_empty_counted = pool_map_counts_empty(&m, detail);
        all = json_get(m.osd_map, "pools");
        for (size_t i = 0; i < json_object_array_length(all); i++) {
                json_object *pool = json_object_array_get_idx(all, i);

                if (pool_is_untagged(&m, pool, is_empty_counted))
                        json_append(pools, "%s", json_get_string(pool, "pool_name"));
        }
        return 0;
}

/* --- full pools and OSDs */

typedef struct Largest {
        char name[128];
        uint64_t bytes;
} Largest;

static void keep_largest(Largest *all, const char *pool, const char *image, uint64_t bytes)
{
        size_t i = LARGEST;

        while (i > 0 && all[i - 1].bytes < bytes)
                i--;
        if (i == LARGEST)
                return;
        memmove(all + i + 1, all + i, (LARGEST - i - 1) * sizeof(*all));
        (void) snprintf(all[i].name, sizeof(all[i].name), "%s/%s", pool, image);
        all[i].bytes = bytes;
}

static uint64_t image_size(rados_ioctx_t io, const char *name)
{
        rbd_image_t image;
        uint64_t bytes = 0;

        if (rbd_open_read_only(io, name, &image, NULL) < 0)
                return 0;
        if (rbd_get_size(image, &bytes) < 0)
                bytes = 0;
        (void) rbd_close(image);
        return bytes;
}

static int look_at_images(Admin *a, const char *pool, Largest *all, STORAGED_ERR)
{
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        AUTO(freep) rbd_image_spec_t *images = NULL;
        size_t n = IMAGES_MAX;
        int r = ceph_cluster_open_pool(&a->cluster, pool, NULL, &io, err);

        if (r < 0)
                return r;
        images = calloc(n, sizeof(*images));
        if (!images)
                return -ENOMEM;
        r = rbd_list2(io, images, &n);
        if (r < 0)
                return r == -ENOENT ? 0
                                    : ceph_fail(&a->cluster, r, err,
                                                ACTION_MSG(TO_LIST_IMAGES_POOL, "list the images of pool '%s'"), pool);
        for (size_t i = 0; i < n; i++) {
                keep_largest(all, pool, images[i].name, image_size(io, images[i].name));
                ceph_watch_again(&a->cluster.watch);
        }
        rbd_image_spec_list_cleanup(images, n);
        return 0;
}

static int explain_full(Admin *a, json_object *detail, json_object *lines, json_object *pools, STORAGED_ERR)
{
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        Largest largest[LARGEST + 1] = { 0 };
        json_object *all;
        int r = pool_map_read(a, &m, err);

        (void) detail;
        if (r < 0)
                return r;
        all = json_get(m.osd_map, "pools");
        for (size_t i = 0; i < json_object_array_length(all) && r >= 0; i++) {
                json_object *pool = json_object_array_get_idx(all, i);
                json_object *flags = json_get(pool, "flags_names");
                const char *name = json_get_string(pool, "pool_name"), *words = json_object_get_string(flags);

                if (name && words && (strstr(words, "full") || strstr(words, "nearfull")))
                        json_append(pools, "%s", name);
                if (name && json_get(json_get(pool, "application_metadata"), "rbd") && !pool_is_erasure(pool))
                        r = look_at_images(a, name, largest, err);
        }
        for (size_t i = 0; i < LARGEST && largest[i].bytes > 0; i++)
                json_append(lines, "one of the largest volumes: %s, %llu MiB", largest[i].name,
                            (unsigned long long) (largest[i].bytes >> 20));
        return r;
}

/* --- AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED */

static int require_option(Admin *a, const char *option, STORAGED_ERR)
{
        AUTO_JSON *all = NULL;
        int r = ceph_mon(&a->cluster, &all, err, "config dump", NULL);

        JSON_EACH (row, all)
                if (str_eq(json_get_string(row, "name"), option) && str_eq(json_get_string(row, "value"), "false"))
                        return error_set(err, -EBUSY,
                                         MSG(CEPH_NOT_REPORT_CLIENTS_LOCKED_OUT,
                                             "Ceph does not report the clients that would be locked out, because %s is "
                                             "off: turn it on, or mute this check"),
                                         option);
        return r;
}

/* Clients that need the insecure way would be locked out; the other check lists those that are connected. */
static int repair_global_id(Admin *a, bool dry_run, json_object *steps, STORAGED_ERR)
{
        AUTO_JSON *health = NULL;
        int r = require_option(a, "auth_expose_insecure_global_id_reclaim", err);

        if (r >= 0)
                r = require_option(a, "mon_warn_on_insecure_global_id_reclaim", err);
        if (r >= 0)
                r = health_read(a, &health, err);
        if (r < 0)
                return r;
        if (json_get(json_get(health, "checks"), "AUTH_INSECURE_GLOBAL_ID_RECLAIM"))
                return error_set(err, -EBUSY,
                                 MSG(SOME_CONNECTED_CLIENTS_NEED,
                                     "some connected clients still need the insecure way "
                                     "(AUTH_INSECURE_GLOBAL_ID_RECLAIM lists them): update them first"));
        json_append(steps,
                    MSG(NO_CONNECTED_CLIENT_NEEDS_INSECURE,
                        "no connected client needs the insecure way (AUTH_INSECURE_GLOBAL_ID_RECLAIM is not raised)"));
        json_append(steps, "%s: config set mon auth_allow_insecure_global_id_reclaim false",
                    dry_run ? "would do" : "done");
        if (dry_run)
                return 0;
        r = ceph_mon(&a->cluster, NULL, err, "config set", "who", "mon", "name",
                     "auth_allow_insecure_global_id_reclaim", "value", "false", NULL);
        return r < 0 ? r : health_wait_cleared(a, "AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED", 60000, NULL, err);
}

/* --- MON_CLOCK_SKEW */

static int explain_clock_skew(Admin *a, json_object *detail, json_object *lines, json_object *pools, STORAGED_ERR)
{
        AUTO_JSON *sync = NULL;
        json_object *mons;
        int r = ceph_mon(&a->cluster, &sync, err, "time-sync-status", NULL);

        (void) detail;
        (void) pools;
        mons = json_get(sync, "time_skew_status");
        if (r < 0 || !json_object_is_type(mons, json_type_object))
                return r;
        json_object_object_foreach (mons, name, mon) {
                json_append(lines, "the clock of monitor %s differs from the leader's by %+.3f s", name,
                            json_object_get_double(json_get(mon, "skew")));
        }
        return 0;
}

/* --- STORAGED_BLOCKLISTED: this node's whole address is fenced */

/* The address in "A:PORT/NONCE" or "A:0/0"; an IPv6 address is in brackets. */
static bool entry_address(const char *entry, char *ret, size_t size)
{
        const char *begin = *entry == '[' ? entry + 1 : entry;
        const char *end = *entry == '[' ? strchr(begin, ']') : strrchr(begin, ':');

        if (!end || (size_t) (end - begin) >= size)
                return false;
        memcpy(ret, begin, (size_t) (end - begin));
        ret[end - begin] = '\0';
        return true;
}

/* Nonce 0 stands for all present and future clients of this address. */
static bool entry_is_whole_address(const char *entry)
{
        size_t n = strlen(entry);

        return n > 4 && strcmp(entry + n - 4, ":0/0") == 0;
}

static bool address_is_ours(const char *address)
{
        struct ifaddrs *all = NULL;
        bool found = false;

        if (getifaddrs(&all) < 0)
                return false;
        for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
                char text[INET6_ADDRSTRLEN] = "";

                if (i->ifa_addr && i->ifa_addr->sa_family == AF_INET)
                        (void) inet_ntop(AF_INET, &((struct sockaddr_in *) (void *) i->ifa_addr)->sin_addr, text,
                                         sizeof(text));
                else if (i->ifa_addr && i->ifa_addr->sa_family == AF_INET6)
                        (void) inet_ntop(AF_INET6, &((struct sockaddr_in6 *) (void *) i->ifa_addr)->sin6_addr, text,
                                         sizeof(text));
                found = *text && strcmp(text, address) == 0;
        }
        freeifaddrs(all);
        return found;
}

/* Entries of the blocklist that fence all of this node: {"A:0/0": "until"}. */
static int our_entries(Admin *a, json_object *found, STORAGED_ERR)
{
        AUTO_JSON *entries = NULL;
        int r = blocklist_read(&a->cluster, &entries, err);

        if (r < 0)
                return r;
        json_object_object_foreach (entries, entry, until) {
                char address[INET6_ADDRSTRLEN];

                if (entry_is_whole_address(entry) && entry_address(entry, address, sizeof(address)) &&
                    address_is_ours(address))
                        json_append(found, "%s until %s", entry, json_object_get_string(until));
        }
        return 0;
}

static int is_blocklisted(Admin *a, bool *ret, STORAGED_ERR)
{
        AUTO_JSON *found = json_object_new_array();
        int r = our_entries(a, found, err);

        if (r >= 0)
                *ret = json_object_array_length(found) > 0;
        return r;
}

static int explain_blocklisted(Admin *a, json_object *detail, json_object *lines, json_object *pools, STORAGED_ERR)
{
        (void) detail;
        (void) pools;
        return our_entries(a, lines, err);
}

/* Safe if a takeover has made the entry before this node's last boot: the clients that it had to stop are gone. */
static int repair_blocklisted(Admin *a, bool dry_run, json_object *steps, STORAGED_ERR)
{
        AUTO_JSON *left = json_object_new_array();
        char entry[CEPH_ENTRY_MAX];
        int r = ceph_unfence_check(&a->cluster, entry, err);

        if (r < 0)
                return r;
        if (r == 0) {
                json_append(steps, MSG(NODE_ADDRESS_NOT_BLOCKLIST, "this node's address is not on the blocklist"));
                return 0;
        }
        json_append(steps,
                    MSG(OLDER_THAN_NODE_LAST_BOOT,
                        "%s is older than this node's last boot: the clients that it had to stop are gone"),
                    entry);
        json_append(steps, "%s: osd blocklist rm %s", dry_run ? "would do" : "done", entry);
        if (dry_run)
                return 0;
        r = ceph_unfence_self(&a->cluster, err);
        if (r >= 0)
                r = our_entries(a, left, err);
        if (r < 0 || json_object_array_length(left) == 0)
                return r < 0 ? r : 0;
        return error_set(err, -EBUSY, MSG(THIS_NODE_STILL_FENCED, "this node is still fenced: %s"),
                         json_object_get_string(json_object_array_get_idx(left, 0)));
}

/* --- the table */

#define FULL_ADVICE "Remove or move volumes, or add OSDs; the detail lists the largest volumes."

const Check checks[] = {
        { .code = "POOL_APP_NOT_ENABLED",
          .meaning = "Pools with data have no application set, so Ceph doesn't know what they are for. Volumes work.",
          .advice = "`pvesm ceph repair` finds out the application and enables it.",
          .explain = explain_application,
          .repair = repair_applications },
        { .code = "POOL_FULL",
          .meaning = "Writes to these pools are blocked: guests on them hang until there is space.",
          .advice = FULL_ADVICE " A quota may be the cause: `pvesm ceph pool set NAME --quota-bytes N`.",
          .explain = explain_full },
        { .code = "POOL_NEARFULL", /* because of their OSDs */
          .meaning = "These pools are nearly full. When they are full, guests on them hang.",
          .advice = FULL_ADVICE,
          .explain = explain_full },
        { .code = "POOL_BACKFILLFULL",
          .meaning = "OSDs of these pools are too full to receive copies from others. When they are full, guests hang.",
          .advice = FULL_ADVICE,
          .explain = explain_full },
        { .code = "POOL_NEAR_FULL", /* because of their quota */
          .meaning = "These pools have nearly reached their quota. When they have, guests on them hang.",
          .advice = FULL_ADVICE " To raise the quota: `pvesm ceph pool set NAME --quota-bytes N`.",
          .explain = explain_full },
        { .code = "OSD_FULL",
          .meaning = "An OSD is full, so writes to all its pools are blocked: guests hang until there is space.",
          .advice = FULL_ADVICE,
          .explain = explain_full },
        { .code = "OSD_BACKFILLFULL",
          .meaning = "An OSD is too full to receive copies from others, so lost redundancy can't be restored.",
          .advice = FULL_ADVICE,
          .explain = explain_full },
        { .code = "OSD_NEARFULL",
          .meaning = "An OSD is nearly full. When it is full, guests hang.",
          .advice = FULL_ADVICE,
          .explain = explain_full },
        { .code = "AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED",
          .meaning = "Ceph lets old clients connect in an insecure way, by which they could take over another client's "
                     "identity (CVE-2021-20288).",
          .advice = "`pvesm ceph repair --check AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED` forbids this, if no client "
                    "needs it.",
          .repair = repair_global_id },
        { .code = "AUTH_INSECURE_GLOBAL_ID_RECLAIM",
          .meaning = "The clients in the detail are too old to prove their identity.",
          .advice = "Update and restart them, then forbid the insecure way." },
        { .code = "MON_CLOCK_SKEW",
          .meaning = "The clocks of the monitors differ. If they differ too much, the monitors lose their quorum.",
          .advice = "Synchronise the clocks of all monitors' machines with the same time server (chrony). The detail "
                    "shows the differences.",
          .explain = explain_clock_skew },
        { .code = "MON_DOWN",
          .meaning = "Monitors are down. Storages work as long as more than half of them are up.",
          .advice = "Start the monitors listed in the detail." },
        { .code = "OSD_DOWN",
          .meaning = "OSDs are down, so their data has fewer copies. Where too few copies are left, guests hang.",
          .advice = "Start the OSDs listed in the detail, or replace their disks." },
        { .code = "PG_AVAILABILITY",
          .meaning = "Part of the data is not available: guests that access it hang.",
          .advice = "Start the OSDs that are down (see OSD_DOWN)." },
        { .code = "PG_DEGRADED",
          .meaning = "Part of the data has fewer copies than it should. Storages work.",
          .advice = "Ceph restores the copies itself once enough OSDs are up." },
        { .code = "POOL_NO_REDUNDANCY",
          .meaning = "These pools keep only one copy of their data: if one disk fails, data is lost.",
          .advice = "`pvesm ceph pool set NAME --size 3`" },
        { .code = "STORAGED_BLOCKLISTED",
          .meaning = "The cluster has fenced this node: none of its storages works here.",
          .advice = "Reboot this node, so that all fenced clients end. Then its storages recover automatically, or run "
                    "`pvesm ceph repair --check STORAGED_BLOCKLISTED`.",
          .explain = explain_blocklisted,
          .repair = repair_blocklisted,
          .is_there = is_blocklisted },
        { 0 },
};

const Check *check_find(const char *code)
{
        for (const Check *c = checks; c->code; c++)
                if (strcmp(c->code, code) == 0)
                        return c;
        return NULL;
}
