/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Publishes each libvirt guest's definition and history in the cluster directory. A record is {"name", "xml",
 * "snapshots"?, "current"?, "checkpoints"?, "firmware"?, "lacks-history"?, "autostart"?}, and has the members of
 * guest-record/record.h. history.h and firmware.h in helpers/guest/libvirt describe the others.
 */
#include "modules/guest-domain/published-domain.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/releases.h"
#include "modules/guest-record/record.h"
#include "modules/guest-domain/copy.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest-domain/module-state.h"
#include "modules/guest/record-kinds.h"
#include "modules/ha-state/ownership.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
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
                JSON_SET(record, J_BOOL01("lacks-history", true));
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

/* One replacement of a guest's record. */
typedef struct Update {
        const HaOwnership *ha; /* NULL unless HA's agent publishes the guest */
        char uuid[DOMAIN_UUID_SIZE];
        json_object *old;    /* the record as it was before libvirt was asked; NULL if there was none */
        json_object *domain; /* libvirt's answer */
        json_object *record;
        uint64_t read_ns; /* when libvirt was asked */
} Update;

static void update_deinit(Update *u)
{
        json_object_put(u->old);
        json_object_put(u->domain);
        json_object_put(u->record);
}

/* Reads the guest's record, and then what libvirt has. Returns -ESRCH if the guest is not defined. */
static int read_domain(Job *j, const char *name, Update *u, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        domain_read_uuid(c, name, u->uuid);
        if (u->uuid[0])
                TRY(job_record_read(j, &domain_record_kind, u->uuid, &u->old, err));
        u->read_ns = clock_usec(CLOCK_REALTIME) * 1000;
        TRY(job_domain_call(j, "domain-read-all", name, NULL, &u->domain, err));
        if (!str_eq(json_get_string(u->domain, "uuid"), u->uuid))
                return error_set_about(err, u->uuid[0] ? -EAGAIN : -ESRCH, ABOUT(.guest = name),
                                       MSG(GUEST_NO_LONGER_DEFINED, "guest %s is no longer defined"), name);
        u->record = JSON_OBJECT(J_STRING("node", c->node), J_STRING("name", name),
                                J_STRING("xml", json_get_string(u->domain, "xml")));
        JSON_SET(u->record, J_UINT("version", domain_record_kind.version));
        if (json_copy_members(u->record, u->domain, history) < 0)
                return error_oom(err);
        JSON_SET(u->record, J_STRING("snapshots", json_get_string(u->domain, "packed")));
        if (add_migrating_snapshots(c, u->uuid, u->record) < 0)
                return error_oom(err);
        make_fit(u->record);
        return 0;
}

/* The only function that publishes a guest. It makes this node the record's owner, unless the record has changed. */
static int write_update(Job *j, const Update *u, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        guest_record_stamp(job_get_core(j), u->record, u->old, u->read_ns);
        if (json_object_equal(u->record, u->old))
                return 0;
        TRY(job_guest_record_lock_unchanged(j, u->uuid, u->old, &lock, err));
        if (u->ha)
                TRY(job_ha_ownership_check(j, u->ha, u->uuid, u->old, err));
        return job_record_write(j, &domain_record_kind, u->uuid, u->record, lock, err);
}

static bool is_ours(Job *j, json_object *record)
{
        return str_eq(json_get_string(record, "node"), job_get_core(j)->node);
}

/*
 * Copies the UEFI variables and TPM state into the guest's published record. If they don't fit, the snapshots and
 * checkpoints are dropped, because a guest may not boot without its firmware state.
 */
static void set_firmware(json_object *record, json_object *from)
{
        json_object_object_del(record, "firmware");
        if (!json_get(from, "firmware"))
                return;
        json_set_or_null(record, "firmware", json_object_get(json_get(from, "firmware")));
        make_fit(record);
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
        AUTO_JSON *args = JSON_OBJECT(J_STRING("xml", xml));

        JSON_SET(args, J_BOOL01("replace", replaces));
        if (json_copy_members(args, record, (const char *[]) { "firmware", NULL }) < 0)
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
        AUTO_JSON *args = json_empty_object();
        const char *name = json_get_string(record, "name");
        const bool may_reset = may_be_reset(job_get_core(j), name);

        if (json_copy_members(args, record, (const char *[]) { "xml", "firmware", NULL }) < 0)
                return error_oom(err);
        JSON_SET(args, J_BOOL01("may-reset", may_reset));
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
        AUTO_JSON *record = JSON_OBJECT(J_STRING("xml", xml)), *answer = NULL;
        int r = read_firmware(j, record, &answer, err);

        if (r < 0)
                /* Accept -EAGAIN, which only means that the guest is writing its firmware files right now. */
                return r == -EAGAIN ? 0 : r;
        return json_get(answer, "firmware") ? check_growth(j, 0, answer, err) : 0;
}

/* Writes the update with the firmware's state from `firmware`, if the cluster has space for that. */
static int write_with_firmware(Job *j, const Update *u, json_object *firmware, struct storaged_error *err)
{
        set_firmware(u->record, firmware);
        TRY(check_growth(j, get_size(u->old), u->record, err));
        return write_update(j, u, err);
}

/* Begins an update that changes only some members of the record. u->record is NULL if there is none. */
static int read_record(Job *j, const char *uuid, Update *u, struct storaged_error *err)
{
        (void) snprintf(u->uuid, sizeof(u->uuid), "%s", uuid);
        u->read_ns = clock_usec(CLOCK_REALTIME) * 1000;
        TRY(job_record_read(j, &domain_record_kind, uuid, &u->old, err));
        if (u->old)
                alloc_check(json_object_deep_copy(u->old, &u->record, NULL) >= 0);
        return 0;
}

int job_domain_publish_firmware(Job *j, const HaOwnership *owner, const char *uuid, StrList *ret_paths,
                                struct storaged_error *err)
{
        AUTO(update_deinit) Update u = { owner };
        AUTO_JSON *answer = NULL;
        int r;

        TRY(read_record(j, uuid, &u, err));
        if (!u.old || (!is_ours(j, u.old) && !is_outdated(j, uuid, u.old)))
                return 0;
        r = read_firmware(j, u.old, &answer, err);
        JSON_EACH (path, json_get(answer, "paths"))
                strlist_append(ret_paths, json_object_get_string(path));
        if (r >= 0)
                r = write_with_firmware(j, &u, answer, err);
        if (r == -EBUSY) /* a later owner's state is newer than this node's files */
                return r;
        if (r < 0)
                note_outdated(j, uuid, u.old);
        else
                note_outdated(j, uuid, is_ours(j, u.old) ? NULL : u.record);
        return r;
}

int job_domain_publish_name(Job *j, const HaOwnership *owner, const char *name, const char *xml,
                            struct storaged_error *err)
{
        AUTO(update_deinit) Update u = { owner };

        TRY(read_record(j, owner->definition.uuid, &u, err));
        if (!u.old)
                return 0;
        JSON_SET(u.record, J_STRING("name", name), J_STRING("xml", xml));
        return write_update(j, &u, err);
}

/* A full cluster directory costs the guest its snapshots, and then its firmware state, but never its definition. */
static int write_or_drop_history(Job *j, const Update *u, struct storaged_error *err)
{
        int r = write_with_firmware(j, u, u->old, err);

        if (r == -ENOSPC || r == -EFBIG) {
                log_warning("guest %s would lose its snapshots and checkpoints in a failover: %s",
                            json_get_string(u->record, "name"), err->text);
                drop_history(u->record);
                r = write_update(j, u, err);
        }
        /* The record may stay as it is if it has this definition. note_outdated() covers its firmware state. */
        if (r == -ENOSPC && str_eq(json_get_string(u->record, "xml"), json_get_string(u->old, "xml")))
                return 0;
        if (r == -ENOSPC && json_get(u->record, "firmware")) {
                log_warning("guest %s would lose its UEFI variables and TPM state in a failover: %s",
                            json_get_string(u->record, "name"), err->text);
                json_object_object_del(u->record, "firmware");
                r = TRY(write_update(j, u, err));
        }
        if (r >= 0)
                copy_remember(job_get_core(j), u->uuid, u->record);
        return r;
}

int job_domain_publish(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(update_deinit) Update u = { 0 };
        int r = -EBUSY;

        /* This node's background task may publish the guest at the same time. */
        for (int i = 0; r == -EBUSY && i < 3; i++) {
                update_deinit(&u);
                u = (Update) { 0 };
                TRY(read_domain(j, name, &u, err));
                r = write_or_drop_history(j, &u, err);
        }
        return r;
}

int job_domain_publish_for_ha(Job *j, const HaOwnership *owner, const char *name, const char *xml, uint64_t time_s,
                              struct storaged_error *err)
{
        AUTO(update_deinit) Update u = { owner };

        TRY(read_domain(j, name, &u, err));
        JSON_SET(u.record, J_STRING("xml", xml), J_IF(time_s > 0, J_UINT("time", time_s)));
        return write_or_drop_history(j, &u, err);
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

/* Returns 1 if the guest's record must outlast its definition on this node, else 0. */
static int is_needed_elsewhere(Job *j, const char *uuid, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList resources = STRLIST_INIT, nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);

        /* A node of 0.6.0 publishes a stopped guest only if that has no record. */
        if (releases_find_before(c, "0.7.0"))
                return 0;
        MEMBER_EACH (m, c->members)
                if (!m->is_local)
                        strlist_append(&nodes, m->name);
        TRY(job_keep_nodes_that_define(j, uuid, &nodes, err));
        TRY(job_list_ignored_domains(j, &resources, err));
        return nodes.n > 0 || strlist_has(&resources, uuid);
}

/*
 * Gives up the record of a guest that this node no longer has. While another node defines the guest, the record stays
 * without an owner, so that an outdated definition there is still refused.
 */
static int withdraw(Job *j, const char *uuid, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList under_ha = STRLIST_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *record = NULL;
        const char *owner;

        copy_forget(job_get_core(j), uuid);
        TRY(job_list_ha_domains(j, &under_ha, err));
        TRY(job_record_read(j, &domain_record_kind, uuid, &record, err));
        owner = guest_record_get_owner(record);
        /* Keep another node's record, and that of an HA guest, which the guest's next node needs. */
        if (!record || strlist_has(&under_ha, uuid))
                return 0;
        if (owner && !str_eq(owner, job_get_core(j)->node))
                return 0;
        /* A recovery that has failed here leaves the guest to the node that has published it. */
        const bool is_needed = TRY(is_needed_elsewhere(j, uuid, err)) > 0 || (owner && !is_ours(j, record));
        if (is_needed && !owner)
                return 0;
        TRY(job_guest_record_lock_unchanged(j, uuid, record, &lock, err));
        if (!is_needed)
                return job_record_remove(j, &domain_record_kind, uuid, lock, err);
        guest_record_release(record);
        return job_record_write(j, &domain_record_kind, uuid, record, lock, err);
}

int job_domains_follow_list(Job *j, const StrList *undefined, bool has_guests, struct storaged_error *err)
{
        VEC_EACH (uuid, undefined)
                TRY(withdraw(j, *uuid, err));
        if (has_guests)
                background_task_schedule(job_get_core(j), &publish_domains_background_task, 0);
        return 0;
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
        json_object_put(TAKE(guest_domain_module_state(c)->published_domains));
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

        if (json_get_bool(domain, "autostart", false))
                JSON_SET(record, J_BOOL01("autostart", true));
        if (domain_has_firmware_state(xml))
                r = read_firmware(j, record, &answer, err);
        if (json_copy_members(row, answer, (const char *[]) { "paths", NULL }) < 0)
                return error_oom(err);
        /* Skip the firmware files while the guest is writing them. The task's next run sees that change. */
        if (r == -EAGAIN) {
                set_firmware(record, is_ours(j, old) ? old : NULL);
                return 0;
        }
        if (r >= 0 && get_size(record) + get_size(answer) <= free_bytes) {
                set_firmware(record, answer);
                return 0;
        }
        if (answer || r < 0)
                log_warning("guest %s could not be recovered with its UEFI variables and TPM state: %s",
                            json_get_string(record, "name"), r < 0 ? err->text : "the cluster has no room for them");
        return job_check_stop(j, err);
}

static bool is_just_defined(const Core *c, const char *name)
{
        return domain_query(c, "etc", name).mtime_ns / 1000 + 2 * PERIOD_USEC > clock_usec(CLOCK_REALTIME);
}

static bool is_online(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return m && m->is_online;
}

/*
 * Returns 1 if this node takes a record that it does not own, or keeps one that it does, else 0. The definition here
 * has been found current.
 *
 * Merely defining the guest does not take the record from another node, because many nodes may define it, including the
 * target of a migration that then fails. Starting the guest does take it. So does a change of its disks, which outdates
 * the other nodes' definitions.
 */
static int wants_record(Job *j, const Round *round, const Copy *copy, json_object *old, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const char *owner = guest_record_get_owner(old);

        /* The record may lack an owner only because the original of a restored copy is migrating. */
        if (!owner && json_get(json_get(round->before, copy->name), "restored"))
                return TRY(job_copy_is_unrelated(j, copy, NULL, err)) == 0;
        if (!owner || copy->is_running || !membership_find(c->members, owner))
                return 1;
        /* While `guest recover` takes the guest from a dead node, libvirt still lacks its snapshots. */
        if (str_eq(owner, c->node))
                return is_ours(j, old) || is_online(c, json_get_string(old, "node"));
        return round->before && !guest_record_has_same_disks(copy->xml, json_get_string(old, "xml"));
}

/* Returns 1 if this node may write the update, else 0. */
static int may_write(Job *j, const Round *round, const Update *u, struct storaged_error *err)
{
        const Copy copy = { u->uuid, json_get_string(u->record, "name"), json_get_string(u->record, "xml"),
                            .is_running = json_get_bool(u->domain, "running", false) };
        json_object *row = json_get(round->after, copy.name);
        const int verdict = TRY(job_copy_judge(j, &copy, u->old, err));
        const int r = verdict == COPY_CURRENT ? TRY(wants_record(j, round, &copy, u->old, err)) : 0;
        const bool is_kept_out = verdict == COPY_CURRENT && r == 0 && !guest_record_get_owner(u->old);

        if (verdict == COPY_UNRELATED || is_kept_out)
                JSON_SET(row, J_BOOL01("restored", true));
        if (u->old && guest_record_has_same_disks(copy.xml, json_get_string(u->old, "xml")))
                copy_remember(job_get_core(j), u->uuid, u->old);
        return r;
}

/* Whether the record's disks will be those of a stopped guest's edit, while another node may be running the guest. */
static bool is_idle_edit(Job *j, const Update *u)
{
        if (!u->old || json_get_bool(u->domain, "running", false))
                return false;
        if (str_eq(guest_record_get_owner(u->old), job_get_core(j)->node))
                return is_ours(j, u->old) && json_get_bool(u->old, "idle", false);
        return true;
}

static bool can_inherit(Job *j, const char *name, json_object *old)
{
        return !is_ours(j, old) && (json_get(old, "firmware") || json_get(old, "snapshots")) &&
               is_just_defined(job_get_core(j), name);
}

/* Publishes a guest that has changed. Returns the size of its record, or 0 if the record is not this node's. */
static int publish_changed(Job *j, Round *round, const char *name, json_object *row, struct storaged_error *err)
{
        AUTO(update_deinit) Update u = { 0 };
        const uint64_t share = get_share(job_get_core(j)), free_bytes = share - MIN(round->bytes, share);
        int r = read_domain(j, name, &u, err);

        if (r >= 0 && !round->has_read_ha)
                round->has_read_ha = (r = job_list_watched_domains(j, &round->under_ha, err)) >= 0;
        if (r < 0 || sorted_has(&round->under_ha, u.uuid))
                return r == -ESRCH ? 0 : r;
        if (can_inherit(j, name, u.old))
                TRY(job_domain_inherit(j, name, err));
        JSON_SET(row, J_STRING("uuid", u.uuid));
        if (TRY(may_write(j, round, &u, err)) == 0)
                return 0;
        if (get_size(u.record) > free_bytes)
                drop_history(u.record);
        /* An existing record is kept current, because an outdated one would let an outdated definition start. */
        if (get_size(u.record) > free_bytes && !u.old) {
                json_object_object_del(row, "uuid");
                log_warning("the cluster has no room for a copy of the definition of guest %s", name);
                return 0;
        }
        TRY(add_for_recovery(j, u.record, u.domain, u.old, free_bytes, row, err));
        JSON_SET(u.record, J_IF(is_idle_edit(j, &u), J_BOOL01("idle", true)));
        TRY(write_update(j, &u, err));
        copy_remember(job_get_core(j), u.uuid, u.record);
        return (int) get_size(u.record);
}

/* Returns 1 if a guest that this node defines, but has not published, has a record without an owner. */
static int is_released(Job *j, json_object *known, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        if (!json_get(known, "uuid") || json_get_int(known, "bytes", 0) > 0)
                return 0;
        TRY(job_record_read(j, &domain_record_kind, json_get_string(known, "uuid"), &record, err));
        return record && !guest_record_get_owner(record);
}

/* Returns a number that changes with the guest's autostart link, and with the firmware files that `row` names. */
static uint64_t stat_other_files(const Core *c, const char *name, json_object *row)
{
        AUTO(freep) char *link = xasprintf("autostart/%s", name);
        uint64_t sum = domain_query(c, "etc", link).inode;

        JSON_EACH (path, json_get(row, "paths")) {
                FsSeen seen;

                sum += fs_look(json_object_get_string(path), &seen) < 0 ? 0 : seen.inode + seen.mtime_ns;
        }
        return sum;
}

static int publish_one(Job *j, Round *round, const char *name, struct storaged_error *err)
{
        const FsSeen seen = domain_query_all(job_get_core(j), name);
        json_object *known = json_get(round->before, name), *row = json_ensure(round->after, name, json_empty_object);
        const uint64_t beside = stat_other_files(job_get_core(j), name, known);
        const bool is_redefined = json_get_uint(known, "seen", 0) != seen.mtime_ns + seen.inode;
        const bool is_missing = json_get(known, "uuid") && !sorted_has(&round->uuids, json_get_string(known, "uuid"));
        const bool is_withdrawn = is_missing || TRY(is_released(j, known, err)) > 0;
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
        Round round = { json_object_get(guest_domain_module_state(c)->published_domains), json_empty_object() };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = round.after ? domain_list_names(c, "etc", &names, err) : error_oom(err);

        (void) data;
        if (r >= 0 && names.n > 0)
                r = job_in_io_thread(j, list_records, &round.uuids, err);
        strlist_sort(&round.uuids);
        for (size_t i = 0; r >= 0 && i < names.n; i++)
                TRY(publish_one(j, &round, names.items[i], err));
        if (r < 0)
                return r;
        json_object_put(guest_domain_module_state(c)->published_domains);
        guest_domain_module_state(c)->published_domains = TAKE(round.after);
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
