/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a record of each entry that storaged adds to Ceph's blocklist. A record is a file in the cluster directory,
 * because a blocklisted node can't read a pool. It is written before the entry is added, so an interrupted fence leaves
 * no entry without a record. A record identifies its entry by address and expiry time. If somebody else replaces the
 * entry, the expiry time changes, and storaged no longer treats the entry as its own.
 */
#include "common-ceph/ceph-blocklist.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-ceph/ceph-mon.h"
#include "wire/json-literal.h"

#define RECORD_DIRECTORY "/etc/pve/priv/storaged/blocklist"
#define RECORD_MAX 1024
#define PATH_SIZE 768

/* --- deciding from its expiry time who added a blocklist entry */

int blocklist_parse_time(const char *until, int64_t *ret)
{
        struct tm t = { 0 };
        const char *rest = strptime(until, "%Y-%m-%dT%H:%M:%S", &t), *zone;
        int hours, minutes;

        if (!rest)
                return -EINVAL;
        zone = strpbrk(rest, "+-");
        if (!zone || sscanf(zone + 1, "%2d%2d", &hours, &minutes) != 2)
                return -EINVAL;
        *ret = timegm(&t) - (int64_t) (zone[0] == '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
        return 0;
}

static bool names_entry(const BlocklistRecord *record, int64_t end_s)
{
        return record->end_s > 0 && record->end_s >= end_s - BLOCKLIST_TOLERANCE_S &&
               record->end_s <= end_s + BLOCKLIST_TOLERANCE_S;
}

enum blocklist_owner blocklist_find_owner(const BlocklistRecord *record, int64_t end_s, int64_t now_s)
{
        if (names_entry(record, end_s))
                return record->is_fence ? BLOCKLIST_FENCE : BLOCKLIST_TAKEOVER;
        /*
         * Recognize the fences of releases up to 0.4.0 by their long duration. Those releases wrote no record for a
         * blocklist entry, and stored only its address in the list of fenced nodes. Only `unfence` lifts such an entry,
         * and only for the addresses in that list.
         *
         * Later releases write a blocklist record for each fence, so this guess never applies to their entries.
         */
        if (record->made_s == 0 && end_s > now_s + BLOCKLIST_FENCE_S / 2 &&
            end_s <= now_s + BLOCKLIST_FENCE_S + BLOCKLIST_TOLERANCE_S)
                return BLOCKLIST_FENCE;
        return BLOCKLIST_FOREIGN;
}

/* --- reading and writing the files that record storaged's blocklist entries */

static void make_record_path(CephCluster *c, const char *address, char ret[static PATH_SIZE])
{
        char fsid[40] = "";

        (void) rados_cluster_fsid(c->rados, fsid, sizeof(fsid));
        (void) snprintf(ret, PATH_SIZE, "%.500s" RECORD_DIRECTORY "/%s-%.*s.json", c->host->root, fsid,
                        (int) strcspn(address, "/"), address);
}

static BlocklistRecord load_record(CephCluster *c, const char *address)
{
        AUTO(closep) int fd = -EBADF;
        AUTO_JSON *o = NULL;
        char path[PATH_SIZE], text[RECORD_MAX];
        BlocklistRecord record;
        ssize_t n;

        make_record_path(c, address, path);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        n = fd < 0 ? -1 : read(fd, text, sizeof(text));
        if (n > 0)
                o = ceph_mon_parse(text, (size_t) n);
        record = (BlocklistRecord) { .made_s = (int64_t) json_get_uint(o, "made", 0),
                                     .end_s = (int64_t) json_get_uint(o, "end", 0),
                                     .is_fence = json_get_bool(o, "fence", false) };
        (void) snprintf(record.boot, sizeof(record.boot), "%s", json_get_string(o, "boot") ?: "");
        return record;
}

static int store_record(CephCluster *c, const char *address, const BlocklistRecord *record)
{
        AUTO(freep) char *directory = NULL, *temporary = NULL;
        AUTO(closep) int fd = -EBADF;
        char path[PATH_SIZE];
        int r;

        make_record_path(c, address, path);
        directory = xasprintf("%s" RECORD_DIRECTORY, c->host->root);
        temporary = xasprintf("%s.tmp.%s.%d", path, c->host->node, getpid());
        (void) mkdir(directory, 0700); /* if the directory is still missing, open() fails */
        fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0)
                return -errno;
        if (dprintf(fd, "{\"made\":%" PRId64 ",\"end\":%" PRId64 ",\"fence\":%d,\"boot\":\"%s\"}\n", record->made_s,
                    record->end_s, record->is_fence, record->boot) > 0 &&
            fsync(fd) == 0 && rename(temporary, path) == 0)
                return 0;
        r = -errno;
        (void) unlink(temporary);
        return r;
}

/* --- reading and changing Ceph's blocklist */

/* Uses `osd dump`, because the output of `osd blocklist ls` has changed its format after Ceph 20. */
int blocklist_read(CephCluster *c, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *map = NULL;

        TRY(ceph_mon(c, &map, err, "osd dump", NULL));
        if (!json_object_is_type(json_get(map, "blocklist"), json_type_object))
                return error_set(
                        err, -EPROTO,
                        "storage '%s': " MSG(CEPH_BLOCKLIST_UNKNOWN_FORM, "Ceph's blocklist has an unknown form"),
                        c->storage);
        *ret = json_object_get(json_get(map, "blocklist"));
        return 0;
}

int blocklist_find(CephCluster *c, const char *address, BlocklistEntry *ret, STORAGED_ERR)
{
        BlocklistEntry entry = { .owner = BLOCKLIST_ABSENT };
        AUTO_JSON *list = NULL;
        const char *until;

        TRY(blocklist_read(c, &list, err));
        until = json_get_string(list, address);
        if (until) {
                const BlocklistRecord record = load_record(c, address);

                if (blocklist_parse_time(until, &entry.end_s) < 0)
                        return error_set(err, -EPROTO,
                                         "storage '%s': " MSG(CEPH_BLOCKLIST_UNKNOWN_FORM,
                                                              "Ceph's blocklist has an unknown form"),
                                         c->storage);
                (void) snprintf(entry.until, sizeof(entry.until), "%s", until);
                entry.owner = blocklist_find_owner(&record, entry.end_s, time(NULL));
                if (names_entry(&record, entry.end_s))
                        entry.record = record;
        }
        *ret = entry;
        return 0;
}

int blocklist_command(CephCluster *c, const char *operation, const char *address, int64_t seconds, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *o = json_empty_object();
        int r;

        (void) json_object_object_add(o, "prefix", json_object_new_string("osd blocklist"));
        (void) json_object_object_add(o, "blocklistop", json_object_new_string(operation));
        (void) json_object_object_add(o, "addr", json_object_new_string(address));
        if (seconds > 0)
                (void) json_object_object_add(o, "expire", json_object_new_double((double) seconds));
        r = ceph_mon_object(c, o, NULL, &why);
        if ((r == -EACCES || r == -EPERM) && str_eq(operation, "add"))
                return error_set(
                        err, r,
                        "storage '%s': " MSG(PERMISSION_DENIED_CLIENT,
                                             "permission denied: client.%s may not add to Ceph's blocklist: %s"),
                        c->storage, c->user, BLOCKLIST_REMEDY);
        return r < 0 ? error_set(err, r, "%s", why.text) : r;
}

/*
 * Records that storaged has added a blocklist entry. A failure is only logged and fencing continues, because the only
 * effect of a missing record is that storaged won't remove the entry.
 */
static void note_entry(CephCluster *c, const char *address, const BlocklistRecord *record)
{
        int r = store_record(c, address, record);

        if (r < 0)
                c->host->log(c->host->handle, STORAGED_LOG_WARNING,
                             "can't record the blocklist entry %s, so it may have to be removed by hand: %s", address,
                             strerror(-r));
}

/* Refuses to rely on an entry that ends within a day. */
static int check_duration(CephCluster *c, const char *address, const BlocklistEntry *entry, STORAGED_ERR)
{
        if (entry->end_s >= time(NULL) + BLOCKLIST_DAY_S - BLOCKLIST_TOLERANCE_S)
                return 0;
        return error_set(err, -EBUSY,
                         "storage '%s': " MSG(BLOCKLISTED_ONLY,
                                              "%s is blocklisted only until %s, and Ceph does not prolong an entry: "
                                              "power the node off, run `ceph osd blocklist rm %s`, then try again"),
                         c->storage, address, entry->until, address);
}

int blocklist_check_fence(CephCluster *c, const char *address, STORAGED_ERR)
{
        BlocklistEntry entry = { 0 };

        TRY(blocklist_find(c, address, &entry, err));
        return entry.owner == BLOCKLIST_ABSENT ? 0 : check_duration(c, address, &entry, err);
}

static int rely_on_foreign_entry(CephCluster *c, const char *address, const BlocklistEntry *entry, STORAGED_ERR)
{
        TRY(check_duration(c, address, entry, err));
        c->host->log(c->host->handle, STORAGED_LOG_WARNING,
                     "somebody else has already blocklisted %s, so the fence ends at %s: reboot the node before then",
                     address, entry->until);
        return 0;
}

/*
 * Adds the address to the blocklist. An existing entry keeps its expiry time, because Ceph ignores a new one. We don't
 * remove and re-add the entry, because the node could write in between.
 */
int blocklist_add(CephCluster *c, const char *address, int64_t seconds, const char *boot, STORAGED_ERR)
{
        const bool is_fence = seconds == BLOCKLIST_FENCE_S;
        BlocklistEntry entry = { 0 };
        int r;

        TRY(blocklist_find(c, address, &entry, err));
        if (entry.owner != BLOCKLIST_ABSENT && entry.record.end_s == 0) {
                TRY(rely_on_foreign_entry(c, address, &entry, err));
                /* Record the fence, but don't mark the blocklist entry as ours, because somebody else has added it. */
                if (is_fence)
                        note_entry(c, address, &(BlocklistRecord) { .made_s = time(NULL) });
                return 0;
        }
        if (entry.owner == BLOCKLIST_ABSENT) {
                const int64_t now_s = time(NULL);
                BlocklistRecord record = { now_s, now_s + seconds, is_fence };

                (void) snprintf(record.boot, sizeof(record.boot), "%s", boot);
                note_entry(c, address, &record);
                return blocklist_command(c, "add", address, seconds, err);
        }
        /*
         * The existing entry was added for a different boot of the node. Clear the recorded boot ID, because the entry
         * must now stop the clients of every boot.
         */
        if (entry.record.boot[0] && !str_eq(entry.record.boot, boot)) {
                entry.record.boot[0] = '\0';
                r = store_record(c, address, &entry.record);
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), RECORD_DIRECTORY,
                                         strerror(-r));
        }
        /* Turn the entry into a fence, so that the blocklisted node no longer removes it after a reboot. */
        if (entry.owner == BLOCKLIST_TAKEOVER && is_fence) {
                entry.record.is_fence = true;
                note_entry(c, address, &entry.record);
        }
        return is_fence ? check_duration(c, address, &entry, err) : 0;
}

int blocklist_lift(CephCluster *c, const char *address, STORAGED_ERR)
{
        AUTO_JSON *list = NULL;
        char path[PATH_SIZE];

        TRY(blocklist_command(c, "rm", address, 0, err));
        TRY(blocklist_read(c, &list, err));
        if (json_get(list, address))
                return error_set(err, -EBUSY, MSG(STILL_CEPH_BLOCKLIST, "%s is still on Ceph's blocklist"), address);
        make_record_path(c, address, path);
        (void) unlink(path); /* a leftover record is harmless, as it matches no entry */
        return 0;
}
