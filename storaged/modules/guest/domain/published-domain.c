/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Publishes each libvirt guest's definition and history in the cluster directory. A record is {"node", "name", "xml",
 * "snapshots"?, "current"?, "checkpoints"?, "firmware"?, "lacks-history"?, "autostart"?}. history.h and firmware.h in
 * helpers/guest/libvirt describe the members.
 */
#include "modules/guest/domain/published-domain.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/domain/lineage.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/module-state.h"
#include "modules/guest/record-kinds.h"
#include "modules/ha-state/ownership.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"
#include "wire/domain-xml.h"
#include "wire/json-build.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/*
 * The size limit of one record. The cluster file system allows 1 MiB per file and 128 MiB in total, and must always
 * have space for the leases.
 */
#define RECORD_BYTES_MAX (900u << 10)
#define CLUSTER_BYTES_MAX (48u << 20)
/* An HA guest's published record may grow only while all guests' records together stay below this size. */
#define HA_BYTES_MAX (96u << 20)
#define GROWTH_STEP (8u << 10)
#define ARRIVAL_USEC (2 * USEC_PER_SEC)
/* A periodic check is needed, because libvirt does not touch the definition for a snapshot or a checkpoint. */
#define PERIOD_USEC (60 * USEC_PER_SEC)

/* --- publishing and restoring the record of one guest */

static const char *const history[] = { "snapshots", "current", "checkpoints", NULL };

static size_t get_size(json_object *record)
{
        return strlen(json_text(record) ?: "");
}

static void drop_history(json_object *record)
{
        if (json_get(record, "snapshots") || json_get(record, "checkpoints"))
                (void) json_add_bool01(record, "lacks-history", true);
        for (const char *const *key = history; *key; key++)
                json_object_object_del(record, *key);
}

static void make_fit(json_object *record)
{
        if (get_size(record) <= RECORD_BYTES_MAX)
                return;
        log_warning("guest %s has too many snapshots or checkpoints to take them to another node",
                    json_get_string(record, "name"));
        drop_history(record);
}

/*
 * Adds the snapshots that a running migration has temporarily removed from the guest, so that they survive if this node
 * dies meanwhile.
 */
static int add_migrating_snapshots(const Core *c, const char *uuid, json_object *record)
{
        AUTO(record_list_deinit) RecordList journals = { 0 };

        if (json_get(record, "snapshots"))
                return 0;
        /* Ignore unreadable migration journals, because the `doctor` command reports them. */
        (void) record_list(&c->paths, &migration_record_kind, &journals, NULL);
        VEC_EACH (journal, &journals)
                if (str_eq(json_get_string(journal->data, "uuid"), uuid))
                        return json_copy_members(record, json_get(journal->data, "snapshots"), history);
        return 0;
}

static int read_domain(Job *j, const char *name, json_object **ret_domain, json_object **ret_record,
                       struct storaged_error *err)
{
        TRY(job_domain_call(j, "domain-read-all", name, NULL, ret_domain, err));
        *ret_record = TEXTS("node", job_get_core(j)->node, "name", name, "xml", json_get_string(*ret_domain, "xml"));
        if (json_add_uint(*ret_record, "version", domain_record_kind.version) < 0 ||
            json_copy_members(*ret_record, *ret_domain, history) < 0 ||
            json_add_string(*ret_record, "snapshots", json_get_string(*ret_domain, "packed")) < 0)
                return error_oom(err);
        if (add_migrating_snapshots(job_get_core(j), json_get_string(*ret_domain, "uuid"), *ret_record) < 0)
                return error_oom(err);
        make_fit(*ret_record);
        return 0;
}

/* Writes `record` in place of `old`. Of an HA guest's record, only the owner may, and only if `old` is still there. */
static int write_if_changed(Job *j, const HaOwnership *owner, const char *uuid, json_object *record, json_object *old,
                            struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *present = NULL;

        if (json_object_equal(record, old))
                return 0;
        if (owner) {
                TRY(job_ha_ownership_lock(j, owner, &lock, err));
                TRY(job_record_read(j, &domain_record_kind, uuid, &present, err));
                if (!json_object_equal(present, old))
                        return ha_ownership_refuse(job_get_core(j), err);
        }
        return job_record_write(j, &domain_record_kind, uuid, record, lock, err);
}

static bool is_ours(Job *j, json_object *record)
{
        return str_eq(json_get_string(record, "node"), job_get_core(j)->node);
}

/*
 * Copies the UEFI variables and TPM state into the guest's published record. If they don't fit, the snapshots and
 * checkpoints are dropped, because a guest may not boot without its firmware state.
 */
static int set_firmware(json_object *record, json_object *from, struct storaged_error *err)
{
        json_object_object_del(record, "firmware");
        if (!json_get(from, "firmware"))
                return 0;
        if (json_add(record, "firmware", json_object_get(json_get(from, "firmware"))) < 0)
                return error_oom(err);
        make_fit(record);
        return 0;
}

static bool is_outdated(Job *j, const char *uuid, json_object *record)
{
        AUTO(freep) char *text = NULL;

        return record_load_text(&job_get_core(j)->paths, &ha_synced_record_kind, uuid, &text, NULL) >= 0 && text &&
               str_eq(text, json_text(json_get(record, "firmware")));
}

/*
 * Remembers that the firmware state in the published `record` is outdated, because this node has failed to update it.
 * This node's files then count as newer than that copy, even after the guest has been on another node. Pass NULL for
 * `record` once the published state is up to date.
 */
static void note_outdated(Job *j, const char *uuid, json_object *record)
{
        const Paths *p = &job_get_core(j)->paths;

        if (!json_get(record, "firmware"))
                (void) record_remove(p, &ha_synced_record_kind, uuid, NULL, NULL);
        else if (!is_outdated(j, uuid, record))
                (void) record_store_text(p, &ha_synced_record_kind, uuid, json_text(json_get(record, "firmware")) ?: "",
                                         NULL, NULL);
}

static int write_firmware(Job *j, const char *xml, json_object *record, bool replaces, struct storaged_error *err)
{
        AUTO_JSON *args = TEXTS("xml", xml);

        if (json_add_bool01(args, "replace", replaces) < 0 ||
            json_copy_members(args, record, (const char *[]) { "firmware", NULL }) < 0)
                return error_oom(err);
        return job_domain_call(j, "write-firmware", NULL, args, NULL, err);
}

/*
 * Returns whether missing firmware files may mean that an administrator has deleted them to reset the firmware. That
 * requires a guest that is stopped and still defined, because `virsh undefine` deletes the files, too.
 */
static bool may_be_reset(const Core *c, const char *name)
{
        return name && domain_query(c, "etc", name).inode != 0 && domain_query(c, "run", name).inode == 0;
}

/* Reads the guest's UEFI variables and TPM state from this node. *ret is set even after -EFBIG. */
static int read_firmware(Job *j, json_object *record, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        const char *name = json_get_string(record, "name");
        const bool may_reset = may_be_reset(job_get_core(j), name);

        if (json_copy_members(args, record, (const char *[]) { "xml", "firmware", NULL }) < 0 ||
            json_add_bool01(args, "may-reset", may_reset) < 0)
                return error_oom(err);
        TRY(job_domain_call(j, "read-firmware", NULL, args, ret, err));
        if (may_reset && !may_be_reset(job_get_core(j), name))
                return error_set(err, -EAGAIN,
                                 MSG(HAS_JUST_STARTED_STOPPED, "it has just been started or stopped: try again"));
        if (get_size(*ret) > RECORD_BYTES_MAX)
                return error_set(err, -EFBIG,
                                 MSG(UEFI_VARIABLES_TPM_STATE_TOO_LARGE,
                                     "its UEFI variables and TPM state are too large for "
                                     "the cluster directory: put them on a shared storage"));
        return 0;
}

static int check_total_size(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = record_list_names(&c->paths, &domain_record_kind, &names, err);
        uint64_t bytes = 0;

        (void) data;
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                AUTO(freep) char *path = NULL;
                FsSeen seen;

                r = record_path(&c->paths, &domain_record_kind, names.items[i], &path);
                if (r >= 0)
                        r = fs_look(path, &seen);
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_READ_DEFINITION, "can't read the definition of %s: %s"),
                                         names.items[i], fs_strerror(r));
                bytes += seen.bytes;
        }
        if (bytes > HA_BYTES_MAX)
                return error_set(err, -ENOSPC,
                                 MSG(COPIES_LIBVIRT_GUESTS_USED_UP_ROOM,
                                     "the copies of libvirt's guests have used up their room in the cluster directory: "
                                     "delete snapshots or checkpoints"));
        return r;
}

/*
 * Checks that all guests' published records together still fit into the cluster file system. The check is slow, so it
 * runs only when this record has grown by a fixed increment.
 */
static int check_growth(Job *j, size_t old_size, json_object *record, struct storaged_error *err)
{
        return get_size(record) / GROWTH_STEP > old_size / GROWTH_STEP
                       ? job_in_io_thread(j, check_total_size, NULL, err)
                       : 0;
}

int job_domain_try_firmware(Job *j, const char *xml, struct storaged_error *err)
{
        AUTO_JSON *record = TEXTS("xml", xml), *answer = NULL;
        int r = record ? read_firmware(j, record, &answer, err) : error_oom(err);

        if (r < 0)
                /* Accept -EAGAIN, which only means that the guest is writing its firmware files right now. */
                return r == -EAGAIN ? 0 : r;
        return json_get(answer, "firmware") ? check_growth(j, 0, answer, err) : 0;
}

/* Writes `record` in place of `old`, with the firmware's state from `firmware`, if the cluster has space for that. */
static int replace_record(Job *j, const HaOwnership *owner, const char *uuid, json_object *record,
                          json_object *firmware, json_object *old, struct storaged_error *err)
{
        TRY(set_firmware(record, firmware, err));
        TRY(check_growth(j, get_size(old), record, err));
        return write_if_changed(j, owner, uuid, record, old, err);
}

int job_domain_publish_firmware(Job *j, const HaOwnership *owner, const char *uuid, StrList *ret_paths,
                                struct storaged_error *err)
{
        AUTO_JSON *old = NULL, *record = NULL, *answer = NULL;
        int r;

        TRY(job_record_read(j, &domain_record_kind, uuid, &old, err));
        if (!is_ours(j, old) && !is_outdated(j, uuid, old))
                return 0;
        r = read_firmware(j, old, &answer, err);
        JSON_EACH (path, json_get(answer, "paths"))
                strlist_append(ret_paths, json_object_get_string(path));
        if (json_object_deep_copy(old, &record, NULL) < 0)
                return error_oom(err);
        if (r >= 0)
                r = replace_record(j, owner, uuid, record, answer, old, err);
        if (r == -EBUSY) /* a later owner's state is newer than this node's files */
                return r;
        if (r < 0)
                note_outdated(j, uuid, old);
        else
                note_outdated(j, uuid, is_ours(j, old) ? NULL : record);
        return r;
}

int job_domain_publish(Job *j, const HaOwnership *owner, const char *name, struct storaged_error *err)
{
        AUTO_JSON *domain = NULL, *record = NULL, *old = NULL;
        int r = read_domain(j, name, &domain, &record, err);
        const char *uuid = json_get_string(domain, "uuid");

        if (r >= 0)
                r = job_record_read(j, &domain_record_kind, uuid, &old, err);
        if (r >= 0)
                r = replace_record(j, owner, uuid, record, old, old, err);
        if (r != -ENOSPC && r != -EFBIG)
                return r;
        log_warning("guest %s would lose its snapshots and checkpoints in a failover: %s", name, err->text);
        if (!record)
                return 0;
        drop_history(record);
        (void) write_if_changed(j, owner, uuid, record, old, err); /* note_outdated() covers a failure */
        return 0;
}

bool job_domain_lacks_history(Job *j, const char *name, const char *uuid)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *record = NULL;

        if (domain_query_history(c, "snapshot", name).inode != 0 ||
            domain_query_history(c, "checkpoint", name).inode != 0)
                (void) job_record_read(j, &domain_record_kind, uuid, &record,
                                       &(struct storaged_error) STORAGED_ERROR_INIT);
        return json_get_bool(record, "lacks-history", false);
}

int job_domain_withdraw(Job *j, const char *uuid, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList under_ha = STRLIST_INIT;
        AUTO_JSON *record = NULL;

        TRY(job_list_ha_domains(j, &under_ha, err));
        TRY(job_record_read(j, &domain_record_kind, uuid, &record, err));
        /* Keep a record that another node has published, and that of an HA guest, which the guest's next node needs. */
        if (strlist_has(&under_ha, uuid) || !is_ours(j, record))
                return 0;
        return job_record_remove(j, &domain_record_kind, uuid, NULL, err);
}

/*
 * Restores the guest's published firmware state, snapshots and checkpoints. If libvirt refuses the snapshots, the guest
 * may still start, because it runs as well without them.
 */
int job_domain_restore_history(Job *j, const char *name, const char *xml, bool is_new, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *record = NULL;
        int r;

        TRY(job_domain_get(j, name, &d, err));
        TRY(job_record_read(j, &domain_record_kind, d.uuid, &record, err));
        if (!record || (is_ours(j, record) && !is_new))
                return 0;
        if (!d.is_active && json_get(record, "firmware"))
                TRY(write_firmware(j, xml, record, !is_ours(j, record) && !is_outdated(j, d.uuid, record), err));
        /*
         * Mark the other node's record as outdated in advance, because the cluster may lack the space for this node's
         * own version.
         */
        if (!is_ours(j, record))
                note_outdated(j, d.uuid, record);
        r = job_domain_call(j, d.is_active ? "domain-add-snapshots" : "domain-set-history", name, record, NULL, err);
        if (r != -EIO)
                return r;
        log_warning("%s", err->text);
        job_log(j, "warning: %s", err->text);
        return 0;
}

int job_domain_inherit(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *record = NULL;
        const Member *last;
        int r = 0;

        TRY(job_domain_read(j, name, &d, err));
        TRY(job_record_read(j, &domain_record_kind, d.uuid, &record, err));
        if (!record || is_ours(j, record))
                return 0;
        last = membership_find(job_get_core(j)->members, json_get_string(record, "node") ?: "");
        if (last && last->is_online)
                return 0;
        if (json_get(record, "firmware") && !d.is_active)
                r = write_firmware(j, d.xml, record, false, err);
        if (r >= 0 && json_get(record, "snapshots") && domain_has_definition(&d, json_get_string(record, "xml")))
                r = job_domain_call(j, "domain-add-snapshots", name, record, NULL, err);
        return r == -EIO ? 0 : r;
}

/*
 * --- publishing all guests of this node. So that only changed guests are read, the module's `published_domains` caches
 * {NAME: {"seen", "beside", "paths"?, "uuid"?, "restored"?, "active", "bytes"}}.
 */

void publish_domains_end(Core *c)
{
        json_object_put(TAKE(guest_module_state(c)->published_domains));
}

typedef struct Round {
        json_object *before, *after;
        StrList under_ha;
        StrList uuids; /* the sorted UUIDs of all published records */
        bool has_read_ha;
        bool awaits_record; /* the previous node of a guest is about to remove its published record */
        uint64_t bytes;     /* the total size of this node's records */
} Round;

static void round_deinit(Round *round)
{
        json_object_put(round->before);
        json_object_put(round->after);
        strlist_deinit(&round->under_ha);
        strlist_deinit(&round->uuids);
}

static uint64_t get_share(const Core *c)
{
        size_t n = 0;

        (void) membership_get_members(c->members, &n);
        return CLUSTER_BYTES_MAX / (n ?: 1);
}

/* Adds the autostart flag and the firmware's state for `guest recover`. A state that does not fit is left out. */
static int add_for_recovery(Job *j, json_object *record, json_object *domain, json_object *old, uint64_t free_bytes,
                            json_object *row, struct storaged_error *err)
{
        const char *xml = json_get_string(record, "xml") ?: "";
        AUTO_JSON *answer = NULL;
        int r = 0;

        if (json_get_bool(domain, "autostart", false) && json_add_bool01(record, "autostart", true) < 0)
                return error_oom(err);
        if (domain_has_firmware_state(xml))
                r = read_firmware(j, record, &answer, err);
        if (json_copy_members(row, answer, (const char *[]) { "paths", NULL }) < 0)
                return error_oom(err);
        /* Skip the firmware files while the guest is writing them. The task's next run sees that change. */
        if (r == -EAGAIN)
                return set_firmware(record, is_ours(j, old) ? old : NULL, err);
        if (r >= 0 && get_size(record) + get_size(answer) <= free_bytes)
                return set_firmware(record, answer, err);
        if (answer || r < 0)
                log_warning("guest %s could not be recovered with its UEFI variables and TPM state: %s",
                            json_get_string(record, "name"), r < 0 ? err->text : "the cluster has no room for them");
        return job_check_stop(j, err);
}

static bool is_just_defined(const Core *c, const char *name)
{
        return domain_query(c, "etc", name).mtime_ns / 1000 + 2 * PERIOD_USEC > clock_usec(CLOCK_REALTIME);
}

static bool has_same_disks(json_object *record, json_object *old)
{
        AUTO(domain_disks_deinit) DomainDisks ours = { 0 }, theirs = { 0 };

        if (domain_xml_read_disks(json_get_string(record, "xml") ?: "", &ours) < 0 ||
            domain_xml_read_disks(json_get_string(old, "xml") ?: "", &theirs) < 0)
                return false;
        VEC_EACH (disk, &ours.all) {
                const DomainDisk *other = domain_disks_find(&theirs, disk->slot);

                if (!other || !str_eq(other->image, disk->image))
                        return false;
        }
        return true;
}

/*
 * 1 if another member defines this UUID with unrelated disks, so that the domain here is a restored copy; else 0. With
 * an `owner`, only that member counts.
 */
static int is_restored_copy(Job *j, const char *uuid, const char *owner, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory all = { 0 };
        const Guest *ours = NULL;

        TRY(job_add_recorded_domains(j, &all, err));
        INVENTORY_EACH (g, &all)
                if (str_eq(g->uuid, uuid) && str_eq(g->node, job_get_core(j)->node))
                        ours = g;
        if (!ours) /* the domain has just been undefined, or its disks are unknown */
                return 1;
        INVENTORY_EACH (g, &all) {
                if (!str_eq(g->uuid, uuid) || (owner && !str_eq(g->node, owner)))
                        continue;
                if (!lineage_is_shared(ours, g))
                        return 1;
        }
        return 0;
}

/*
 * Returns 1 if this node may write the guest's published record, else 0.
 *
 * Merely defining the guest does not take the record over from another node, because many nodes may define it,
 * including the target of a migration that then fails. Starting the guest does take it over. So does adding a layer to
 * its disks, because libvirt's hook learns from the record which node has changed the disks last.
 *
 * A copy of the guest that was restored from an export never takes the record over.
 */
static int may_write(Job *j, const Round *round, json_object *old, json_object *record, json_object *domain,
                     struct storaged_error *err)
{
        const char *name = json_get_string(record, "name"), *owner = json_get_string(old, "node");
        int r;

        /*
         * Don't create a missing record for a copy that was restored from an export. The record may be missing only
         * because the original guest, which has the same UUID, is migrating.
         */
        if (is_ours(j, old) || (!old && !json_get(json_get(round->before, name), "restored")))
                return 1;
        if (old && !membership_find(job_get_core(j)->members, owner))
                return 1;
        if (old && has_same_disks(record, old))
                return json_get_bool(domain, "running", false);
        r = is_restored_copy(j, json_get_string(domain, "uuid"), owner, err);
        if (r < 0)
                return r;
        if (r == 0)
                return round->before || json_get_bool(domain, "running", false);
        return json_add_bool01(json_get(round->after, name), "restored", true) < 0 ? error_oom(err) : 0;
}

static bool can_inherit(Job *j, const char *name, json_object *old)
{
        return !is_ours(j, old) && (json_get(old, "firmware") || json_get(old, "snapshots")) &&
               is_just_defined(job_get_core(j), name);
}

/* Publishes a guest that has changed. Returns the size of its record, or 0 if the record is not this node's. */
static int publish_changed(Job *j, Round *round, const char *name, json_object *row, struct storaged_error *err)
{
        AUTO_JSON *domain = NULL, *record = NULL, *old = NULL;
        const uint64_t share = get_share(job_get_core(j)), free_bytes = share - MIN(round->bytes, share);
        int r = read_domain(j, name, &domain, &record, err);
        const char *uuid = json_get_string(domain, "uuid");

        if (r >= 0 && !round->has_read_ha)
                round->has_read_ha = (r = job_list_watched_domains(j, &round->under_ha, err)) >= 0;
        if (r < 0 || sorted_has(&round->under_ha, uuid))
                return r == -ESRCH ? 0 : r;
        r = job_record_read(j, &domain_record_kind, uuid, &old, err);
        if (r >= 0 && can_inherit(j, name, old))
                r = job_domain_inherit(j, name, err);
        if (json_add_string(row, "uuid", uuid) < 0)
                return error_oom(err);
        if (r >= 0)
                r = may_write(j, round, old, record, domain, err);
        if (r <= 0)
                return r;
        if (get_size(record) > free_bytes) {
                json_object_object_del(row, "uuid");
                log_warning("the cluster has no room for a copy of the definition of guest %s", name);
                return is_ours(j, old) ? job_record_remove(j, &domain_record_kind, uuid, NULL, err) : 0;
        }
        TRY(add_for_recovery(j, record, domain, old, free_bytes, row, err));
        TRY(write_if_changed(j, NULL, uuid, record, old, err));
        return (int) get_size(record);
}

/* Returns a number that changes with the guest's autostart link, and with the firmware files that `row` names. */
static uint64_t stat_other_files(const Core *c, const char *name, json_object *row)
{
        AUTO(freep) char *link = NULL;
        uint64_t sum = str_printf(&link, "autostart/%s", name) < 0 ? 0 : domain_query(c, "etc", link).inode;

        JSON_EACH (path, json_get(row, "paths")) {
                FsSeen seen;

                sum += fs_look(json_object_get_string(path), &seen) < 0 ? 0 : seen.inode + seen.mtime_ns;
        }
        return sum;
}

static int publish_one(Job *j, Round *round, const char *name, struct storaged_error *err)
{
        const FsSeen seen = domain_query_all(job_get_core(j), name);
        json_object *known = json_get(round->before, name),
                    *row = json_ensure(round->after, name, json_object_new_object);
        const uint64_t beside = stat_other_files(job_get_core(j), name, known);
        const bool is_redefined = json_get_uint(known, "seen", 0) != seen.mtime_ns + seen.inode;
        const bool is_withdrawn = json_get(known, "uuid") && !sorted_has(&round->uuids, json_get_string(known, "uuid"));
        int bytes = (int) json_get_int(known, "bytes", 0);
        const bool is_active = domain_query(job_get_core(j), "run", name).inode != 0;
        /* Once the guest has started here, this node takes over its published record from any other node. */
        const bool has_started =
                is_active && json_get(known, "uuid") && (bytes == 0 || !json_get_bool(known, "active", false));
        const bool has_new_files = is_redefined || json_get_uint(known, "beside", 0) != beside;

        if (has_new_files || is_withdrawn || has_started)
                bytes = publish_changed(j, round, name, row, err);
        else if (json_copy_members(row, known, (const char *[]) { "paths", "uuid", "restored", NULL }) < 0)
                return error_oom(err);
        /* Republish the guests' volumes too, because a snapshot may refer to additional volumes. */
        if (is_redefined && round->before)
                background_task_schedule(job_get_core(j), &definitions_background_task, 0);
        if (bytes < 0)
                return bytes;
        round->awaits_record |= bytes == 0 && json_get(row, "uuid") && is_just_defined(job_get_core(j), name);
        round->bytes += (uint64_t) bytes;
        JSON_SET(row, J_UINT("seen", seen.mtime_ns + seen.inode), J_UINT("beside", beside),
                 J_BOOL01("active", is_active), J_INT("bytes", bytes));
        return 0;
}

static int list_records(Core *c, void *uuids, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();

        return record_list_names(&c->paths, &domain_record_kind, uuids, err);
}

static int publish_all(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(round_deinit)
        Round round = { json_object_get(guest_module_state(c)->published_domains), json_object_new_object() };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = round.after ? domain_list_names(c, "etc", &names, err) : error_oom(err);

        (void) data;
        if (r >= 0 && names.n > 0)
                r = job_in_io_thread(j, list_records, &round.uuids, err);
        strlist_sort(&round.uuids);
        for (size_t i = 0; r >= 0 && i < names.n; i++)
                r = publish_one(j, &round, names.items[i], err);
        if (r < 0)
                return r;
        json_object_put(guest_module_state(c)->published_domains);
        guest_module_state(c)->published_domains = TAKE(round.after);
        if (names.n > 0)
                background_task_schedule(c, &publish_domains_background_task,
                                         round.awaits_record ? ARRIVAL_USEC : PERIOD_USEC);
        return 0;
}

/* Publishes this node's libvirt guests. definitions.c schedules this task whenever a definition has changed. */
const BackgroundTask publish_domains_background_task = {
        .name = "publish",
        .id = "domains",
        .run = publish_all,
        .is_paced = true,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 300 * USEC_PER_SEC,
        .failure = "can't publish the definitions of libvirt's guests",
};
