/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps an HA guest's local definition in sync with the cluster's copy. The node that owns the guest remembers the XML
 * of the last synchronization. That distinguishes a local edit, which must be published, from a stale definition left
 * from an earlier time as the owner, which must not.
 */
#include "modules/guest-domain/portable.h"

#include <ctype.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/storage.h"
#include "core/volume/operation-lock.h"
#include "modules/guest-domain/copy.h"
#include "modules/guest-domain/disks-at-loss.h"
#include "modules/guest-domain/outdated.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest/places.h"
#include "modules/guest-domain/switch.h"
#include "modules/guest/volumes.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/ownership.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"
#include "wire/error-objects.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/protocol/guard-protocol.h"
#include "wire/traits.h"
#include "wire/volname.h"

#define SNAPSHOTS_PER_FILE_BYTES (2u << 20) /* half the maximum size of a record */

void portable_deinit(Portable *p)
{
        domain_deinit(&p->domain);
        guest_deinit(&p->guest);
        strlist_deinit(&p->shared);
}

/* Fills in all members of *ret except `domain`, from the helper's description of the guest in `answer`. */
static int complete(Job *j, json_object *answer, Portable *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (guest_from_json(answer, &ret->guest) < 0)
                return error_oom(err);
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared)
                        strlist_append(&ret->shared, c->config->storages[i]->id);
        ret->carries_firmware = true;
        GUEST_EACH_DISK_REF (n, &ret->guest)
                if (n->is_unresolved && n->is_drive && !n->is_cdrom)
                        return error_set(err, -ETIMEDOUT,
                                         MSG(STORAGE_DISK_NOT_ANSWER,
                                             "the storage of disk %s does not answer: see `pvesm status`"),
                                         n->path);
        TRY(job_guest_add_bases(j, &ret->guest, err));
        return job_guest_choose_volumes(j, &ret->guest, err);
}

int job_portable_read(Job *j, const char *name, Portable *ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(job_outdated_read_checked(j, name, &ret->domain, err));
        TRY(job_guest_domain(j, &(Guest) { .id = (char *) name, .uuid = ret->domain.uuid, .owner = GUEST_LIBVIRT },
                             &answer, err));
        if (!answer)
                return error_set_about(err, -ESRCH, ABOUT(.guest = name),
                                       MSG(GUEST_NO_LONGER_DEFINED, "guest %s is no longer defined"), name);
        return complete(j, answer, ret, err);
}

int job_portable_parse(Job *j, const char *name, const char *xml, Portable *ret, struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j)), *answer = NULL;

        ret->domain.is_persistent = true;
        str_assign(&ret->domain.xml, xml);
        JSON_SET(args, J_STRING("guest", name), J_STRING("xml", xml));
        TRY(job_domain_call(j, "read-event", NULL, args, &answer, err));
        return complete(j, answer, ret, err);
}

/* --- finding local files and devices that keep a domain from starting on another node */

static bool is_shared(const DiskRef *n, const StrList *shared)
{
        for (size_t i = 0; i < shared->n; i++)
                if (volid_is_on(n->volid, shared->items[i]))
                        return true;
        return false;
}

static bool has_shared(const Guest *g, enum disk_ref_role role, const StrList *shared)
{
        GUEST_EACH_DISK_REF (n, g)
                if (n->role == role && disk_ref_is_current(n) && is_shared(n, shared))
                        return true;
        return false;
}

static bool has_default_nvram(const char *xml)
{
        return !strstr(xml, "</nvram>") || strstr(xml, "/var/lib/libvirt/qemu/nvram/");
}

static bool has_default_tpm(const char *xml)
{
        const char *backend = strstr(xml, "<backend type='emulator'"),
                   *end = backend ? strstr(backend, "</tpm>") : NULL;

        return end && !memmem(backend, (size_t) (end - backend), "<source ", strlen("<source "));
}

bool portable_is_interchangeable(const char *volid)
{
        return strstr(volid, ":iso/") || strstr(volid, ":snippets/");
}

/* Tells whether the guest can do without a medium, such as the installer's image, and start with an empty drive. */
static bool is_dispensable(const DiskRef *n)
{
        return n->is_cdrom && n->path && path_is_local(n->path) && !path_is_device(n->path) &&
               (!n->volid || portable_is_interchangeable(n->volid));
}

/*
 * Refuses a file that other nodes lack. Read-only files such as firmware come from packages, so every node may have
 * them.
 */
static int check_disk_ref(const DiskRef *n, const StrList *shared, struct storaged_error *err)
{
        const char *what = n->volid ?: n->path;
        const bool is_unique_volume = n->volid && (n->is_drive || !portable_is_interchangeable(n->volid));
        bool has_data = n->role == DISK_REF_BACKING || n->role == DISK_REF_DATA_FILE || n->role == DISK_REF_DIRECTORY ||
                        (n->is_drive && !n->is_readonly);

        if (!disk_ref_is_current(n) || is_shared(n, shared) || is_dispensable(n))
                return 0;
        if (n->is_cdrom)
                return error_set(
                        err, -EINVAL,
                        MSG(MEDIUM_NOT_SHARED_STORAGE, "its medium '%s' in %s is not on a shared storage: eject it"),
                        what, n->slot);
        if (has_data || is_unique_volume)
                return error_set(err, -EINVAL,
                                 MSG(DEVICE_NOT_SHARED_STORAGE,
                                     "'%s' of its device %s is not on a shared storage: move it to one"),
                                 what, n->slot);
        return 0;
}

static bool has_host_device(const char *xml)
{
        return strstr(xml, "<hostdev ") || strstr(xml, "<interface type='hostdev'") ||
               strstr(xml, "<backend type='passthrough'");
}

static bool has_local_nvram(const Portable *p)
{
        const char *xml = p->domain.xml ?: "";
        bool has_flash =
                (strstr(xml, " firmware='efi'") || strstr(xml, " type='pflash'")) && !strstr(xml, " stateless='yes'");

        return (has_flash || strstr(xml, "<nvram")) && !has_shared(&p->guest, DISK_REF_NVRAM, &p->shared);
}

static bool has_local_tpm(const Portable *p)
{
        return strstr(p->domain.xml ?: "", "<tpm ") && !has_shared(&p->guest, DISK_REF_TPM, &p->shared);
}

/*
 * Checks that the domain could start on another node. Searching the XML as text is safe, because libvirt has formatted
 * it and has escaped the user's texts.
 */
int portable_check(const Portable *p, struct storaged_error *err)
{
        const char *xml = p->domain.xml ?: "";

        if (!p->domain.is_persistent)
                return error_set(err, -EINVAL,
                                 MSG(TRANSIENT_DEFINE_VIRSH, "it is transient: define it with virsh define"));
        if (has_host_device(xml))
                return error_set(err, -EINVAL, MSG(USES_DEVICE_HOST, "it uses a device of its host: detach that"));
        if (has_local_nvram(p) && !(p->carries_firmware && has_default_nvram(xml)))
                return error_set(err, -EINVAL,
                                 MSG(NVRAM_LOCAL_PUT_VOLUME_SHARED,
                                     "its NVRAM is local: put it on a volume of a shared storage"));
        if (has_local_tpm(p) && !(p->carries_firmware && has_default_tpm(xml)))
                return error_set(
                        err, -EINVAL,
                        MSG(TPM_STATE_LOCAL, "its TPM state is local: put it on a volume of a shared storage"));
        GUEST_EACH_DISK_REF (n, &p->guest)
                if (check_disk_ref(n, &p->shared, err) < 0)
                        return -EINVAL;
        return 0;
}

static bool is_writable_local_drive(const DiskRef *n)
{
        return disk_ref_is_drive(n) && n->is_configured && !n->is_readonly && !n->is_cdrom && !n->volid &&
               path_is_local(n->path) && !str_skip(n->path, "/dev/disk/by-id/");
}

/*
 * Returns the name of node-local data without which the guest would still start on another node, but with wrong data.
 * Returns NULL if there is none.
 */
static const char *find_local_data(const Portable *p)
{
        GUEST_EACH_DISK_REF (n, &p->guest)
                if (is_writable_local_drive(n))
                        return n->path;
        if (has_local_nvram(p) && !has_default_nvram(p->domain.xml))
                return "NVRAM";
        return has_local_tpm(p) && !has_default_tpm(p->domain.xml) ? "TPM" : NULL;
}

/* Tells whether the guest can start without this disk. */
static bool is_optional(const Portable *p, const DiskRef *n)
{
        if (n->role == DISK_REF_SCRATCH)
                return true;
        return n->is_drive && (!n->is_configured || n->is_optional || (is_dispensable(n) && !is_shared(n, &p->shared)));
}

static int add_storages(const Portable *p, bool of_optional, StrList *storages)
{
        GUEST_EACH_DISK_REF (n, &p->guest) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (!n->volid || !disk_ref_is_current(n) || is_optional(p, n) != of_optional)
                        continue;
                if (volid_split(n->volid, storage, &volname, NULL) >= 0 && !strlist_has(storages, storage))
                        strlist_append(storages, storage);
        }
        return 0;
}

int portable_make_profile(const Portable *p, HaProfile *ret)
{
        const char *local = find_local_data(p);
        size_t n_required;

        TRY(add_storages(p, false, &ret->storages));
        ret->is_known = ret->can_migrate = true;
        /* A guest on huge pages needs no ordinary memory here, because each node checks its free huge pages itself. */
        ret->memory = strstr(p->domain.xml ?: "", "<hugepages") ? 0 : p->domain.memory;
        GUEST_EACH_DISK_REF (n, &p->guest)
                if (n->volid && n->is_configured && disk_ref_is_current(n))
                        strlist_append(&ret->volumes, n->volid);
        if (local)
                ret->tie = xasprintf(MSG(NOT_SHARED_STORAGE, "'%s' is not on a shared storage: move it to one"), local);
        else if (has_host_device(p->domain.xml ?: ""))
                str_assign(&ret->tie, MSG(USES_DEVICE_HOST, "it uses a device of its host: detach that"));
        n_required = ret->storages.n;
        TRY(add_storages(p, true, &ret->storages));
        ret->n_optional = ret->storages.n - n_required;
        return 0;
}

/* --- synchronizing the local definition with the cluster's copy */

int definition_set_aside(const Core *c, const char *id, const char *suffix, const char *xml, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("%s.%s.xml", id, suffix);

        return record_store_text(&c->paths, &ha_synced_record_kind, name, xml, NULL, err);
}

int job_definition_set_aside(Job *j, const char *id, const char *name, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf snapshots = STRBUF_INIT;
        AUTO_JSON *all = NULL;
        const Core *c = job_get_core(j);
        int r = domain_query(c, "etc", name).inode == 0 ? -ESRCH
                                                        : job_domain_call(j, "domain-read-all", name, NULL, &all, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        JSON_EACH (xml, json_get(all, "snapshots")) {
                const bool is_last = xml_i + 1 == json_count_rows(json_get(all, "snapshots"));
                char suffix[32];

                strbuf_adds(&snapshots, json_object_get_string(xml));
                if (!is_last && snapshots.len < SNAPSHOTS_PER_FILE_BYTES)
                        continue;
                (void) snprintf(suffix, sizeof(suffix), is_last ? "snapshots" : "snapshots-%zu", xml_i);
                TRY(strbuf_error(&snapshots) < 0 ? error_oom(err)
                                                 : definition_set_aside(c, id, suffix, snapshots.data, err));
                strbuf_deinit(&snapshots);
        }
        return definition_set_aside(c, id, json_get_string(all, "uuid"), json_get_string(all, "xml"), err);
}

/*
 * Tells whether the disk list that storaged-guard sent from the guest's last node is newer than what storaged has
 * published from that node.
 */
static bool is_news(const GuardNote *note, const HaOwnership *owner, const HaLastRun *last)
{
        /* While HA did not watch the guest, its disks may have changed without a new profile. */
        return note->status_ns > last->status_ns && note->status_ns > owner->definition.disks_ns;
}

/* Returns 1 if the guest's last run had changes that were not published, although its node was not lost. */
static int has_ended_unseen(Job *j, const HaOwnership *owner, const char *xml, const HaLastRun *last,
                            struct storaged_error *err)
{
        AUTO(guard_note_deinit) GuardNote note = { 0 };
        AUTO(ha_store_deinit) HaStore s = { 0 };
        char uuid[DOMAIN_UUID_SIZE];
        int i = HA_NONE;

        domain_xml_read_uuid(xml, uuid);
        TRY(guard_note_read(job_get_core(j)->paths.root, uuid, &note, err));
        if (is_news(&note, owner, last))
                TRY(job_ha_store_load_one(j, owner->id, &s, &i, err));
        return i != HA_NONE && s.records[i].lost_s == 0;
}

/*
 * Replaces the local definition by `xml`. First updates the cluster's record of the guest's last run, because
 * afterwards this node knows no more about that run than the other nodes do.
 */
static int replace_definition(Job *j, HaOwnership *owner, const char *name, const char *xml, struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        const char *id = owner->id;
        int r = job_ha_profile_read(j, id, &profile, err);

        if (r >= 0)
                r = has_ended_unseen(j, owner, xml, &profile.last, err);
        if (r > 0 || (r == 0 && str_eq(profile.last.node, job_get_core(j)->node))) {
                profile.last.has_ended_unseen |= r > 0;
                free(TAKE(profile.last.node));
                r = TRY(job_ha_ownership_write_profile(j, owner, &profile, err));
        }
        if (r < 0)
                return r;
        TRY(job_definition_set_aside(j, id, name, err));
        return job_domain_define(j, xml, err);
}

/*
 * Defines a running guest again after a script has undefined it to run a block job. This is put off until a snapshot or
 * copy has ended, because defining a guest during a snapshot may crash libvirtd.
 */
static int define_running(Job *j, const char *name, const char *copy, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const uint64_t status_ns = domain_query(c, "run", name).mtime_ns;
        AUTO(freep) char *status = domain_read_file(c, "run", name);
        AUTO(domain_deinit) Domain d = { 0 };
        const bool is_switching = status && (domain_xml_is_taking_snapshot(status) || strstr(status, "<mirror "));
        int r;

        TRY(job_domain_read(j, name, &d, err));
        if (d.is_persistent)
                return 0;
        if (domain_query(c, "run", name).mtime_ns != status_ns || is_switching)
                return error_set_about(
                        err, -EAGAIN, ABOUT(.guest = name),
                        MSG(GUEST_TRANSIENT_DEFINE_VIRSH, "guest %s is transient: define it with virsh define"), name);
        r = domain_xml_has_switched(copy, d.xml);
        return r < 0 ? error_oom(err) : job_domain_define(j, r > 0 ? d.xml : copy, err);
}

/*
 * Refuses to define a guest that this node has under a new name. libvirt would refuse that as well, but only after a
 * start of the guest has ended. Such a start waits in the hook until HA has followed the rename, and a call that
 * defines a guest can't be stopped.
 */
static int check_not_renamed(const Core *c, const char *id, const char *name, const char *uuid,
                             struct storaged_error *err)
{
        AUTO(freep) char *found = domain_find_name(c, uuid);

        if (!found || str_eq(found, name))
                return 0;
        return error_set(
                err, -EAGAIN,
                MSG(HA_NOT_FOLLOWED_NEW_NAME_YET, "HA has not followed the new name of %s yet: see `pvesm doctor`"),
                id);
}

/*
 * Defines the domain from the cluster's copy if that has changed. A running guest keeps the disks that libvirt reports.
 */
static int adopt_copy(Job *j, HaOwnership *owner, const char *name, struct storaged_error *err)
{
        const Paths *paths = &job_get_core(j)->paths;
        const char *id = owner->id, *copy = owner->definition.xml;
        AUTO(freep) char *agreed = NULL;
        AUTO(domain_deinit) Domain domain = { 0 };
        char uuid[DOMAIN_UUID_SIZE];
        bool is_new;
        int r;

        TRY(record_load_text(paths, &ha_synced_record_kind, id, &agreed, err));
        if (!copy)
                return 0;
        r = job_domain_get(j, name, &domain, err);
        if (r < 0 && r != -ESRCH)
                return r;
        domain_xml_read_uuid(copy, uuid);
        if (r == -ESRCH && agreed)
                TRY(check_not_renamed(job_get_core(j), id, name, uuid, err));
        is_new = !domain.is_persistent || !str_eq(copy, agreed);
        if (is_new)
                r = TRY(domain.is_active && str_eq(domain.uuid, uuid) ? define_running(j, name, copy, err)
                                                                      : replace_definition(j, owner, name, copy, err));
        if (r >= 0)
                r = TRY(job_domain_restore_history(j, name, copy, is_new, err));
        return r < 0 || str_eq(copy, agreed) ? r
                                             : record_store_text(paths, &ha_synced_record_kind, id, copy, NULL, err);
}

static bool is_silent(Core *c, const DiskRef *n)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (volid_is_on(n->volid, c->config->storages[i]->id))
                        return n->is_unresolved ||
                               storage_get_status(c, c->config->storages[i])->state == STORAGE_UNRESPONSIVE;
        return n->is_unresolved;
}

/*
 * Makes the guest's local media optional, so that libvirt skips those that are missing. A medium on a hung mount is
 * ejected instead, because libvirt would wait for it.
 */
int job_portable_make_media_optional(Job *j, const char *name, Portable *p, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        GUEST_EACH_DISK_REF (n, &p->guest) {
                const bool ejects =
                        n->is_cdrom && n->is_optional && !p->domain.is_active && is_silent(job_get_core(j), n);

                const bool is_local_medium = is_dispensable(n) && !n->is_unresolved && !is_shared(n, &p->shared);

                if (!disk_ref_is_current(n) || !n->is_configured)
                        continue;
                if (!ejects && !is_local_medium)
                        continue;
                if (ejects)
                        log_warning("guest %s: ejecting %s, whose storage does not answer", name, n->volid ?: n->path);
                JSON_SET(json_ensure(args, "slots", json_empty_object), J_STRING(n->slot, ejects ? "eject" : "keep"));
        }
        if (!json_get(args, "slots"))
                return 0;
        TRY(job_domain_call(j, "domain-make-optional", name, args, NULL, err));
        return job_domain_read(j, name, &p->domain, err);
}

int job_definition_get_time(Job *j, const char *id, const HaProfile *profile, uint64_t *ret, struct storaged_error *err)
{
        AUTO(ha_definition_deinit) HaDefinition d = { 0 };

        TRY(profile->last.confirmed_s > 0 ? 0 : job_ha_definition_load(j, id, &d, err));
        *ret = profile->last.confirmed_s ?: d.time_s;
        return 0;
}

/*
 * Adds to `mirrors` that a block job may switch the disk, or its layer `from`, to the image `to`. storaged's own moves
 * and merges are skipped, because they record their switch themselves.
 */
static int note_mirror(Job *j, const DiskRef *disk, const char *from, const char *to, StrList *mirrors,
                       struct storaged_error *err)
{
        GuestVolumeState state = { 0 };
        OpLocks holds = { 0 };

        if (disk->volid)
                TRY(job_guest_volume_state(j, disk->volid, &state, err));
        if (disk->volid && op_locks_find_here(job_get_core(j), disk->volid, &holds) < 0)
                return error_oom(err);
        if (state.is_moving || holds.of[OP_LOCK_SNAPSHOTS].node[0])
                return 0;
        if (!from)
                from = disk->volid ?: disk->path;
        strlist_append(mirrors, from ?: "");
        strlist_append(mirrors, to);
        return 0;
}

/*
 * Records the guest's running backups and block jobs. The node that runs the guest next can then tell their files from
 * images to which the guest switched without publishing it.
 */
static int note_work(Job *j, const Portable *p, uint64_t read_s, const HaLastRun *before, HaLastRun *ret,
                     struct storaged_error *err)
{
        AUTO(freep) char *status = domain_read_file(job_get_core(j), "run", p->guest.name);
        int r = 0;

        str_assign(&ret->node, job_get_core(j)->node);
        ret->has_block_job = status && strstr(status, "<blockjob ");
        ret->has_idle_bases = ret->has_block_job && !strstr(status, "commit'");
        ret->is_taking_snapshot = status && domain_xml_is_taking_snapshot(status);
        GUEST_EACH_DISK_REF (n, &p->guest) {
                if (before->confirmed_s > 0 || n->role == DISK_REF_SCRATCH || n->role == DISK_REF_BACKING)
                        ret->confirmed_s = read_s;
                if (n->role == DISK_REF_SCRATCH && n->path)
                        strlist_append(&ret->scratch, n->path);
                if (r >= 0 && n->mirror)
                        r = note_mirror(j, n, NULL, json_get_string(n->mirror, "path") ?: "the target of its block job",
                                        &ret->mirrors, err);
        }
        return r;
}

static int note_switch(Job *j, const DiskRef *disk, const DomainDisk *defined, const DomainDisk *live, StrList *mirrors,
                       struct storaged_error *err)
{
        bool is_same;

        if (!defined || !live || strstr(live->image, LAYER_PARKING))
                return 0;
        is_same = str_eq(layer_skip_detour(live->image), layer_skip_detour(defined->image));
        if (!is_same)
                TRY(note_mirror(j, disk, NULL, live->image, mirrors, err));
        if (live->mirror)
                TRY(note_mirror(j, disk, is_same ? NULL : live->image, live->mirror, mirrors, err));
        return 0;
}

static int take_guards_note(Job *j, const HaOwnership *owner, const Portable *p, HaLastRun *last,
                            struct storaged_error *err)
{
        AUTO(domain_disks_deinit) DomainDisks defined = { 0 };
        AUTO(guard_note_deinit) GuardNote note = { 0 };
        const Core *c = job_get_core(j);

        TRY(guard_note_read(c->paths.root, p->domain.uuid, &note, err));
        if (!is_news(&note, owner, last))
                return 0;
        if (domain_xml_read_disks(p->domain.xml, &defined) < 0)
                return error_oom(err);
        last->status_ns = note.status_ns;
        last->is_taking_snapshot = note.domain.is_taking_snapshot;
        strlist_deinit(&last->mirrors);
        GUEST_EACH_DISK_REF (n, &p->guest)
                if (disk_ref_is_drive(n))
                        TRY(note_switch(j, n, domain_disks_find(&defined, n->slot),
                                        domain_disks_find(&note.domain, n->slot), &last->mirrors, err));
        return 0;
}

/*
 * Updates what the HA profile of a stopped guest says about its last run. The definition is not marked as confirmed,
 * because a node that has taken the guest over may have rewritten it without checking the images. `before` is the
 * previous definition, or NULL if it has not changed.
 */
static int note_rest(Job *j, const HaOwnership *owner, const Portable *p, const char *before, HaProfile *stored,
                     struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE;

        TRY(job_ha_store_load_one(j, owner->id, &s, &i, err));
        if (i != HA_NONE)
                disks_at_loss_update(&stored->last.at_loss, s.records[i].lost_s, &p->guest, before, p->domain.xml);
        if (before)
                TRY(job_definition_get_time(j, owner->id, stored, &stored->last.confirmed_s, err));
        TRY(take_guards_note(j, owner, p, &stored->last, err));
        if (stored->last.mirrors.n == 0)
                str_assign(&stored->last.node, job_get_core(j)->node);
        return 0;
}

/*
 * Writes the guest's HA profile, which lists the storages that it needs, and the cluster's copy of its definition. The
 * profile is written first, because a failover must verify the fence on every storage that the copy names. But the
 * profile's data on the last run, such as a block job that was about to pivot, must stay for as long as the old copy
 * does.
 */
static int write_copy(Job *j, HaOwnership *owner, const char *name, const Portable *p, bool is_changed,
                      const HaProfile *profile, const HaLastRun *before, struct storaged_error *err)
{
        const HaDefinition *present = &owner->definition;
        const bool is_imported = present->is_separate && str_eq(present->xml, p->domain.xml);
        HaProfile first = *profile;

        if (is_changed || !p->domain.is_active)
                first.last = *before;
        TRY(job_ha_ownership_write_profile(j, owner, &first, err));
        TRY(job_domain_publish_for_ha(j, owner, name, p->domain.xml, is_imported ? present->time_s : 0, err));
        TRY(job_ha_ownership_link(j, owner, p->domain.xml, err));
        return is_changed && p->domain.is_active ? job_ha_ownership_write_profile(j, owner, profile, err) : 0;
}

static int publish(Job *j, HaOwnership *owner, const char *name, struct storaged_error *err)
{
        const char *id = owner->id;
        AUTO(ha_profile_deinit) HaProfile profile = { 0 }, stored = { 0 };
        AUTO(portable_deinit) Portable p = { 0 };
        AUTO(freep) char *agreed = NULL;
        const Paths *paths = &job_get_core(j)->paths;
        const uint64_t read_s = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        bool is_changed;

        profile.last.status_ns = domain_query(job_get_core(j), "run", name).mtime_ns;
        TRY(job_portable_read(j, name, &p, err));
        if (!p.domain.is_persistent)
                return error_set_about(
                        err, -ESRCH, ABOUT(.guest = name),
                        MSG(GUEST_TRANSIENT_DEFINE_VIRSH, "guest %s is transient: define it with virsh define"), name);
        TRY(job_portable_make_media_optional(j, name, &p, err));
        TRY(record_load_text(paths, &ha_synced_record_kind, id, &agreed, err));
        TRY(job_ha_profile_read(j, id, &stored, err));
        if (portable_make_profile(&p, &profile) < 0)
                return error_oom(err);
        is_changed = agreed && !domain_has_definition(&p.domain, agreed);
        if (p.domain.is_active)
                TRY(note_work(j, &p, read_s, &stored.last, &profile.last, err));
        else
                TRY(note_rest(j, owner, &p, is_changed ? agreed : NULL, &stored, err));
        TRY(write_copy(j, owner, name, &p, is_changed, &profile, &stored.last, err));
        if (str_eq(agreed, p.domain.xml))
                return 0;
        return record_store_text(paths, &ha_synced_record_kind, id, p.domain.xml, NULL, err);
}

/* Locks one guest's definition among this node's jobs, so that an older version never overwrites a newer one. */
static int lock_definition(Job *j, const char *id, ClusterLock **ret, struct storaged_error *err)
{
        char name[64];

        (void) snprintf(name, sizeof(name), "ha-definition-%s", id);
        for (char *c = name; *c; c++)
                *c = isalnum((unsigned char) *c) ? *c : '-';
        return job_lock(j, name, true, LOCK_WAIT_EXPIRY_USEC, ret, err);
}

/*
 * Returns 1 if the local definition is unchanged since this node last owned the guest. The cluster's copy is then at
 * least as new.
 */
static int is_leftover(Job *j, const char *id, const char *name, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO(freep) char *agreed = NULL;

        TRY(record_load_text(&job_get_core(j)->paths, &ha_synced_record_kind, id, &agreed, err));
        if (!agreed)
                return 0;
        TRY(job_domain_read(j, name, &d, err));
        return !d.is_active && domain_has_definition(&d, agreed);
}

/* Returns 1 if the definition was synchronized, and 0 if the resource belongs to another node or is gone. */
static int sync_if_owner(Job *j, const char *id, const char *name, bool is_authority, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(ha_ownership_deinit) HaOwnership owner = { 0 };

        TRY(lock_definition(j, id, &lock, err));
        if (TRY(job_ha_ownership_take(j, id, &owner, err)) == 0)
                return 0;
        if (!is_authority || TRY(is_leftover(j, id, name, err)) > 0)
                TRY(adopt_copy(j, &owner, name, err));
        else
                TRY(job_copy_check_domain(j, name, err));
        TRY(publish(j, &owner, name, err));
        return 1;
}

int job_definition_sync(Job *j, const char *id, const char *name, bool is_authority, struct storaged_error *err)
{
        if (TRY(sync_if_owner(j, id, name, is_authority, err)) > 0)
                return 0;
        return ha_ownership_refuse(job_get_core(j), err);
}

/* Finds the id of the guest's HA resource. It is NULL unless HA manages the guest, and has given it to this node. */
static int find_own_resource(Job *j, const char *name, char **ret_id, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE;

        if (ha_is_used(job_get_core(j)))
                TRY(job_ha_store_load_one(j, name, &s, &i, err));
        if (i != HA_NONE && ha_store_is_managed(&s, i) && s.records[i].owner == s.self)
                *ret_id = xstrdup(s.policy.resources[i].section->id);
        return 0;
}

int job_definition_check_owner(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        HaUuid published;
        int i = HA_NONE;

        if (ha_is_used(job_get_core(j)))
                TRY(job_ha_store_load_one(j, g->name, &s, &i, err));
        if (i == HA_NONE || !ha_store_is_managed(&s, i))
                return 0;
        const int owner = s.records[i].owner;

        if (owner == s.self || owner == HA_NONE)
                return 0;
        TRY(job_ha_uuid_read(j, s.policy.resources[i].section->id, &published, err));
        if (!str_eq(published.text, g->uuid)) /* another guest of the same name */
                return 0;
        return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                               MSG(DEFINITION_IS_LEFT_OVER,
                                   "HA has given guest %s to node '%s', and will remove this definition: change the "
                                   "guest there"),
                               g->id, s.policy.nodes[owner]);
}

int job_definition_publish(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *id = NULL;

        TRY(find_own_resource(j, name, &id, err));
        if (id)
                TRY(sync_if_owner(j, id, name, true, err));
        return 0;
}

int job_definition_publish_firmware(Job *j, const char *id, const char *uuid, StrList *ret_paths,
                                    struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(ha_ownership_deinit) HaOwnership owner = { 0 };

        TRY(lock_definition(j, id, &lock, err));
        if (TRY(job_ha_ownership_take(j, id, &owner, err)) == 0)
                return 0;
        return job_domain_publish_firmware(j, &owner, uuid, ret_paths, err);
}

int job_definition_note_arrival(Job *j, const char *id, struct storaged_error *err)
{
        AUTO(freep) char *copy = NULL;
        int r = TRY(job_ha_definition_read(j, id, &copy, err));

        return !copy ? r : record_store_text(&job_get_core(j)->paths, &ha_synced_record_kind, id, copy, NULL, err);
}

int job_definition_check_takeover(Job *j, const char *id, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *copy = NULL, *agreed = NULL;
        Core *c = job_get_core(j);
        int r = TRY(record_load_text(&c->paths, &ha_synced_record_kind, id, &agreed, err));

        if (agreed)
                r = TRY(job_ha_definition_read(j, id, &copy, err));
        /*
         * Report nothing if the cluster's copy names other images by now, because the new owner may have found the
         * right ones.
         */
        if (copy && domain_xml_has_switched(agreed, copy) == 0)
                incidents_check_takeover(c, name, copy);
        return r;
}

void definition_forget(const Core *c, const char *id)
{
        /* Ignore a failure, because a leftover record only wastes space. */
        (void) record_remove(&c->paths, &ha_synced_record_kind, id, NULL, NULL);
}
