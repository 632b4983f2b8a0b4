/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries a guest's disk references, and converts guests to and from JSON.
 *
 * In the JSON, the member "needs" lists all disk references. The members "disks", "volumes" and "open" are derived from
 * that list. Journals from release 0.2.0 have only these three lists. The helper processes that talk to guests
 * (storaged/helpers/guest) answer with the same JSON.
 */
#include "wire/guest.h"

#include <assert.h>
#include <storaged/types.h>

#include "base/alloc.h"
#include "base/try.h"
#include "wire/config/guestconf.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"
#include "wire/volname.h"

#define RAW STORAGED_FORMAT_RAW
#define ANY_IMAGE (STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK)
#define FILE_SYSTEM (STORAGED_FORMAT_RAW | STORAGED_FORMAT_SUBVOL)
#define OF_VMID_CONF                                                                                   \
        { [DISK_REF_DISK] = ANY_IMAGE,      [DISK_REF_UNUSED] = ANY_IMAGE, [DISK_REF_EFI] = ANY_IMAGE, \
          [DISK_REF_CLOUDINIT] = ANY_IMAGE, [DISK_REF_TPM] = RAW,          [DISK_REF_MEMORY] = RAW }

const GuestOwner guest_owners[GUEST_OWNER_MAX] = {
        [GUEST_QEMU] = { "qemu", OF_VMID_CONF },
        [GUEST_LIBVIRT] = { "libvirt", { [DISK_REF_DISK] = ANY_IMAGE } },
        [GUEST_PVE] = { "pve", OF_VMID_CONF, { [DISK_REF_DISK] = FILE_SYSTEM, [DISK_REF_UNUSED] = FILE_SYSTEM } },
        [GUEST_NONE] = { "none" },
};

static const char *const roles[DISK_REF_ROLE_MAX] = {
        [DISK_REF_UNKNOWN] = "unknown",   [DISK_REF_DISK] = "disk",
        [DISK_REF_BACKING] = "backing",   [DISK_REF_DATA_FILE] = "data-file",
        [DISK_REF_UNUSED] = "unused",     [DISK_REF_MEMORY] = "memory",
        [DISK_REF_EFI] = "efi",           [DISK_REF_TPM] = "tpm",
        [DISK_REF_NVRAM] = "nvram",       [DISK_REF_DIRECTORY] = "directory",
        [DISK_REF_MEDIUM] = "medium",     [DISK_REF_CLOUDINIT] = "cloud-init",
        [DISK_REF_SNIPPET] = "snippet",   [DISK_REF_HOOK] = "hookscript",
        [DISK_REF_ARGUMENT] = "argument", [DISK_REF_SCRATCH] = "scratch",
        [DISK_REF_FILE] = "file",
};

static const JsonField disk_ref_fields[] = {
        JSON_STRING(DiskRef, slot, "key", JSON_LENIENT),
        JSON_STRING(DiskRef, section, "section", JSON_LENIENT),
        JSON_STRING(DiskRef, volid, "volume", JSON_LENIENT),
        JSON_STRING(DiskRef, path, "path", JSON_LENIENT),
        JSON_STRING(DiskRef, format, "format", JSON_LENIENT),
        JSON_STRING(DiskRef, serial, "serial", JSON_LENIENT),
        JSON_STRING(DiskRef, host_disk, "host-disk", JSON_LENIENT),
        JSON_STRING(DiskRef, device_id, "device-id", JSON_LENIENT),
        JSON_STRING(DiskRef, pinned, "pinned", JSON_LENIENT),
        JSON_STRING(DiskRef, io_status, "io-status", JSON_LENIENT),
        JSON_STRING(DiskRef, device, "device", JSON_LENIENT),
        JSON_STRING(DiskRef, qdev, "qdev", JSON_LENIENT),
        JSON_STRING(DiskRef, node_name, "node-name", JSON_LENIENT),
        JSON_UINT(DiskRef, size, "size", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_drive, "drive", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_configured, "configured", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_attached, "attached", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_written, "written", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_in_snapshot, "snapshot", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_everywhere, "shared", JSON_LENIENT),
        JSON_BOOL(DiskRef, has_fixed_chain, "fixed-chain", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_unresolved, "unresolved", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_optional, "optional", JSON_LENIENT),
        JSON_BOOL(DiskRef, never_pauses, "never-pauses", JSON_LENIENT),
        JSON_BOOL(DiskRef, can_unmap, "unmaps", JSON_LENIENT),
        JSON_BOOL(DiskRef, has_zero_detection, "detect-zeroes", JSON_LENIENT),
        JSON_BOOL(DiskRef, is_readonly, "readonly", JSON_LENIENT, JSON_ALWAYS),
        JSON_BOOL(DiskRef, is_cdrom, "cdrom", JSON_LENIENT, JSON_ALWAYS),
        JSON_BOOL(DiskRef, is_shareable, "shareable", JSON_LENIENT, JSON_ALWAYS),
        JSON_STRINGS(DiskRef, aliases, "aliases", JSON_LENIENT),
        JSON_TREE(DiskRef, mirror, "mirror"),
        { 0 },
};

static const JsonField guest_fields[] = {
        JSON_STRING(Guest, id, "id", JSON_LENIENT),
        JSON_STRING(Guest, name, "name", JSON_LENIENT),
        JSON_STRING(Guest, uuid, "uuid", JSON_LENIENT),
        JSON_STRING(Guest, node, "node", JSON_LENIENT),
        JSON_STRING(Guest, state, "state", JSON_LENIENT),
        JSON_STRING(Guest, started, "started", JSON_LENIENT),
        JSON_STRING(Guest, qmp, "qmp", JSON_LENIENT),
        JSON_STRING(Guest, problem, "problem", JSON_LENIENT),
        JSON_STRING(Guest, pinned, "pinned", JSON_LENIENT),
        JSON_STRING(Guest, lock, "lock", JSON_LENIENT),
        JSON_STRING(Guest, state_storage, "vmstatestorage", JSON_LENIENT),
        JSON_UINT(Guest, vmid, "vmid", JSON_LENIENT),
        JSON_UINT(Guest, pid, "pid", JSON_LENIENT),
        JSON_BOOL(Guest, is_running, "running", JSON_LENIENT, JSON_ALWAYS),
        JSON_BOOL(Guest, has_hook, "hook", JSON_LENIENT),
        JSON_BOOL(Guest, has_old_machine, "old-machine", JSON_LENIENT),
        JSON_BOOL(Guest, has_old_snapshot, "old-snapshot", JSON_LENIENT),
        JSON_UINT(Guest, order, "order", JSON_LENIENT, JSON_IF(Guest, has_order)),
        { 0 },
};

void disk_ref_deinit(DiskRef *n)
{
        json_struct_deinit(disk_ref_fields, n);
        *n = (DiskRef) { 0 };
}

void guest_deinit(Guest *g)
{
        json_struct_deinit(guest_fields, g);
        for (size_t i = 0; i < g->disk_refs.n; i++)
                disk_ref_deinit(&g->disk_refs.items[i]);
        VEC_DEINIT(&g->disk_refs);
        strlist_deinit(&g->comments);
        *g = (Guest) { 0 };
}

int guest_set_id(Guest *g)
{
        char shown[GUESTCONF_NAME_MAX];

        if (g->name) {
                g->id = xasprintf("%s", str_show(g->name, strlen(g->name), shown, sizeof(shown)));
                return 0;
        }
        g->id = xasprintf("pid-%llu", (unsigned long long) g->pid);
        return 0;
}

int guest_add_disk_ref(Guest *g, DiskRef *n)
{
        int r = n->slot ? VEC_PUSH(&g->disk_refs, *n) : -ENOMEM;

        if (r < 0)
                disk_ref_deinit(n);
        *n = (DiskRef) { 0 };
        return r;
}

/* --- querying a guest's disk references and volume ids */

const char *disk_ref_role_to_string(enum disk_ref_role role)
{
        return roles[role];
}

/*
 * Returns true for a Proxmox VE guest with a machine version below 10.0. Proxmox VE passes such a guest's drives with
 * -drive, and refuses snapshot chains for them. An EFI disk is exempt, because Proxmox VE does not check it.
 */
bool disk_ref_rules_out_chains(const Guest *g, const DiskRef *n)
{
        return g->owner == GUEST_PVE && n->role != DISK_REF_EFI && n->role != DISK_REF_TPM &&
               n->role != DISK_REF_BACKING && (n->is_in_snapshot ? g->has_old_snapshot : g->has_old_machine);
}

uint32_t disk_ref_get_formats(const Guest *g, const DiskRef *n)
{
        const GuestOwner *owner = &guest_owners[g->owner];

        return (g->is_container ? owner->container_formats : owner->formats)[n->role];
}

const char *volid_get_file_name(const char *volid)
{
        const char *slash = strrchr(volid, '/'), *colon = strchr(volid, ':');

        if (slash)
                return slash + 1;
        return colon ? colon + 1 : volid;
}

bool volid_is_on(const char *volid, const char *storage)
{
        return volid && (str_skip(volid, storage) ?: "")[0] == ':';
}

static bool has_word(const char *text, const char *word)
{
        size_t len = strlen(word);

        for (const char *at = text; len > 0 && (at = strstr(at, word)); at++)
                if ((at == text || strchr(GUEST_WORD_ENDS, at[-1])) && strchr(GUEST_WORD_ENDS, at[len]))
                        return true;
        return false;
}

bool disk_ref_has_id(const DiskRef *n, const char *volid)
{
        for (size_t i = 0; i < n->aliases.n; i++)
                if (volid_is_same(n->aliases.items[i], volid))
                        return true;
        return n->volid && volid_is_same(n->volid, volid);
}

bool disk_ref_is_on(const DiskRef *n, const char *volid)
{
        if (disk_ref_has_id(n, volid))
                return true;
        if (n->role == DISK_REF_DIRECTORY && n->volid && (str_skip(volid, n->volid) ?: "")[0] == '/')
                return true; /* the volume lies in a directory that the guest refers to */
        return !n->volid && n->role == DISK_REF_UNKNOWN && n->path && has_word(n->path, volid_get_file_name(volid));
}

bool disk_ref_names_storage(const DiskRef *n, const char *storage)
{
        if (n->volid || n->role != DISK_REF_UNKNOWN || !n->path)
                return volid_is_on(n->volid, storage);
        for (const char *at = n->path; *at; at++)
                if ((at == n->path || strchr(GUEST_WORD_ENDS, at[-1])) && volid_is_on(at, storage))
                        return true;
        return false;
}

bool file_is_snapshot_of(const char *name, const char *volume_name)
{
        const char *rest = str_skip(name, "snap-"), *lv = str_skip(name, "snap_");
        size_t len = strlen(volume_name);

        if (lv && str_ends_with(lv, ".qcow2") && str_ends_with(volume_name, ".qcow2")) {
                len -= strlen(".qcow2");
                return strncmp(lv, volume_name, len) == 0 && lv[len] == '_';
        }
        return rest && strlen(rest) > len + 1 && str_ends_with(rest, volume_name) &&
               rest[strlen(rest) - len - 1] == '-';
}

static bool is_snapshot_of(const char *file, const char *volid)
{
        const char *name = volid_get_file_name(file);
        AUTO(freep) char *owner = NULL;

        if (!str_skip(name, "snap") || !file_is_snapshot_of(name, volid_get_file_name(volid)))
                return false;
        owner = xasprintf("%.*s%s", (int) (name - file), file, volid_get_file_name(volid));
        return volid_is_same(owner, volid);
}

bool disk_ref_is_on_snapshot_of(const DiskRef *n, const char *volid)
{
        for (size_t i = 0; i < n->aliases.n; i++)
                if (is_snapshot_of(n->aliases.items[i], volid))
                        return true;
        return n->volid && is_snapshot_of(n->volid, volid);
}

/* Returns whether the id names a snapshot file. The prefix is not enough, as users name overlays like snap-1.qcow2. */
static bool is_snapshot_file(const char *volid)
{
        const char *name = volid_get_file_name(volid), *rest = str_skip(name, "snap-") ?: "";

        return !volid_is_loose(volid) && (strstr(rest, "-vm-") || str_skip(name, "snap_vm-")) &&
               str_ends_with(name, ".qcow2");
}

bool disk_ref_is_snapshot_as_drive(const DiskRef *n)
{
        return n->is_drive && n->volid && is_snapshot_file(n->volid);
}

bool disk_ref_is_current(const DiskRef *n)
{
        return !n->section && n->role != DISK_REF_UNUSED && n->role != DISK_REF_MEMORY && n->role != DISK_REF_SCRATCH;
}

bool disk_ref_is_in_use(const Guest *g, const DiskRef *n)
{
        if (n->is_attached || n->is_written)
                return true;
        if (!disk_ref_is_current(n) || (!g->is_running && !g->is_unasked))
                return false;
        /*
         * Don't count a libvirt guest of which only the definition is known. Many nodes may have that definition, so
         * only the volume's lease shows whether the volume is in use.
         */
        if (g->is_unasked && g->owner == GUEST_LIBVIRT)
                return false;
        if (g->is_unasked || g->is_container || g->problem)
                return true;
        /*
         * A configured disk that the running QEMU does not report counts as unused, because Proxmox VE frees an
         * unplugged disk before it removes the disk from the configuration. The exceptions are files that other
         * programs open for QEMU.
         */
        return n->role == DISK_REF_TPM || n->role == DISK_REF_DIRECTORY || n->role == DISK_REF_HOOK ||
               n->role == DISK_REF_SNIPPET || n->role == DISK_REF_UNKNOWN;
}

bool disk_ref_is_drive(const DiskRef *n)
{
        return n->is_drive && !n->section;
}

bool disk_ref_is_unshared(const DiskRef *n)
{
        return !n->is_readonly && !n->is_cdrom && !n->is_shareable;
}

bool disk_ref_is_exclusive(const DiskRef *n)
{
        bool is_disk = n->role == DISK_REF_DISK || n->role == DISK_REF_EFI || n->role == DISK_REF_TPM;

        return (is_disk || n->role == DISK_REF_DATA_FILE) && !n->is_readonly && !n->is_shareable;
}

char *volid_without_snapshot(const char *volid)
{
        const char *name = volid_get_file_name(volid), *start = name, *end = strrchr(name, '.');
        char *volume = NULL;

        if (!is_snapshot_file(volid))
                return xstrdup(volid);
        if (str_skip(name, "snap_vm-")) {
                start += strlen("snap_");
                end = start + strcspn(start, "_.");
        }
        for (const char *p = str_skip(name, "snap-"); p && (p = strstr(p, "-vm-"));)
                start = ++p;
        volume = xasprintf("%.*s%.*s.qcow2", (int) (name - volid), volid, (int) (end - start), start);
        return volume;
}

char *volid_of_snapshot(const char *volid, const char *snapshot)
{
        const char *name = volid_get_file_name(volid);
        const int n_head = (int) (name - volid), n_stem = (int) (strlen(name) - strlen(".qcow2"));
        char *file = NULL;

        assert(str_ends_with(name, ".qcow2"));
        if (strchr(volid, '/'))
                file = xasprintf("%.*ssnap-%s-%s", n_head, volid, snapshot, name);
        else
                file = xasprintf("%.*ssnap_%.*s_%s.qcow2", n_head, volid, n_stem, name, snapshot);
        return file;
}

bool volid_is_overlay(const char *volid)
{
        const char *suffix = strchr(volid, '/') ? strrchr(volid_get_file_name(volid), '.') : NULL;

        return volid_is_loose(volid) || (suffix && !format_from_string(suffix + 1));
}

bool disk_ref_may_be_overlay(const DiskRef *n)
{
        return disk_ref_is_unshared(n) && (!n->volid || volid_is_overlay(n->volid));
}

bool file_has_same_stem(const char *overlay, const char *base)
{
        const char *dot = overlay && base ? strrchr(volid_get_file_name(base), '.') : NULL;

        return dot && strncmp(overlay, base, (size_t) (dot + 1 - base)) == 0;
}

/* Returns whether a running guest has the disk open, or a stopped guest would open it. */
static bool is_effective(const Guest *g, const DiskRef *n)
{
        return disk_ref_is_current(n) && (n->is_attached || !g->is_running);
}

static bool is_active_overlay(const Guest *g, const DiskRef *n)
{
        return (n->is_drive || n->is_written) && is_effective(g, n) && disk_ref_may_be_overlay(n);
}

static bool is_named_after(const DiskRef *overlay, const DiskRef *base)
{
        return file_has_same_stem(overlay->path, base->path) || file_has_same_stem(overlay->volid, base->volid);
}

bool disk_ref_is_below_overlay(const Guest *g, const DiskRef *n)
{
        /*
         * Skip a file outside the storage's naming scheme, because a similar name does not prove that an overlay
         * belongs to it alone: debian.web1 may be one of many clones of debian.qcow2.
         */
        if (volid_is_loose(n->volid))
                return false;
        GUEST_EACH_DISK_REF (top, g)
                if (top != n && is_active_overlay(g, top) && is_named_after(top, n))
                        return true;
        return false;
}

const DiskRef *guest_find_slot(const Guest *g, const DiskRef *n)
{
        GUEST_EACH_DISK_REF (drive, g)
                if (drive->is_drive && is_effective(g, drive) && str_eq(drive->slot, n->slot))
                        return drive;
        return NULL;
}

/*
 * Returns whether the reference is a drive's top layer or that layer's data file. A data file is listed after its
 * layer.
 */
static bool is_in_top_layer(const Guest *g, const DiskRef *n)
{
        for (const DiskRef *above = g->disk_refs.items; n->role == DISK_REF_DATA_FILE && above < n; above++)
                if (above->role == DISK_REF_BACKING && str_eq(above->slot, n->slot))
                        return false;
        return n->is_drive || n->role == DISK_REF_DATA_FILE;
}

static bool is_backing_in_slot(const Guest *g, const DiskRef *n, const char *slot)
{
        return n->role == DISK_REF_BACKING && is_effective(g, n) && str_eq(n->slot, slot);
}

/*
 * Returns whether the overlay `n` lies on a backing layer that it is named after, whose lease then also covers the
 * overlay. After `virsh blockpull`, there is no such layer any more.
 */
static bool has_leased_base(const Guest *g, const DiskRef *n)
{
        for (const DiskRef *below = n + 1; volid_is_overlay(n->volid) && below < g->disk_refs.items + g->disk_refs.n;
             below++)
                if (is_backing_in_slot(g, below, n->slot) && file_has_same_stem(n->volid, below->volid) &&
                    !str_eq(n->volid, below->volid))
                        return true;
        return false;
}

enum disk_ref_lease disk_ref_get_lease(const Guest *g, const DiskRef *n)
{
        const DiskRef *drive = n->is_drive ? n : guest_find_slot(g, n);

        if (!drive)
                drive = n;
        if (!n->volid || !is_effective(g, n))
                return DISK_REF_LEASE_NONE;
        if (drive->is_cdrom || drive->is_shareable)
                return DISK_REF_LEASE_NONE;
        if (!volid_is_loose(n->volid) && has_leased_base(g, n))
                return DISK_REF_LEASE_KEEP;
        if (is_in_top_layer(g, n))
                return drive->is_readonly ? DISK_REF_LEASE_READ : DISK_REF_LEASE_TAKE;
        if (drive->is_readonly || str_skip(volid_get_file_name(n->volid), "base-"))
                return DISK_REF_LEASE_NONE;
        if (n->role == DISK_REF_BACKING && disk_ref_is_below_overlay(g, n))
                return DISK_REF_LEASE_TAKE;
        /* Take no lease for a snapshot file, because the image may be built on a snapshot of another guest's volume. */
        return is_snapshot_file(n->volid) ? DISK_REF_LEASE_NONE : DISK_REF_LEASE_KEEP;
}

const DiskRef *guest_find_nvram(const Guest *g)
{
        const DiskRef *last = NULL; /* take the last match, as the NVRAM template has the same role and comes first */

        GUEST_EACH_DISK_REF (n, g)
                if (n->role == DISK_REF_NVRAM && disk_ref_is_current(n))
                        last = n;
        return last;
}

const DiskRef *guest_find_disk_ref(const Guest *g, const char *volid)
{
        const DiskRef *best = NULL;
        int best_rank = -1;

        for (size_t i = 0; i < g->disk_refs.n; i++) {
                const DiskRef *n = &g->disk_refs.items[i];
                int rank = 4 * disk_ref_is_in_use(g, n) + 2 * disk_ref_is_current(n) + n->is_drive;

                if (rank > best_rank && disk_ref_is_on(n, volid)) {
                        best = n;
                        best_rank = rank;
                }
        }
        for (size_t i = 0; !best && i < g->disk_refs.n; i++)
                if (disk_ref_is_on_snapshot_of(&g->disk_refs.items[i], volid))
                        best = &g->disk_refs.items[i];
        return best;
}

const DiskRef *guest_find_drive(const Guest *g, const char *volid)
{
        if (!g || !volid)
                return NULL;
        GUEST_EACH_DISK_REF (n, g)
                if (disk_ref_is_drive(n) && (disk_ref_has_id(n, volid) || str_eq(n->path, volid)))
                        return n;
        return NULL;
}

const DiskRef *guest_find_failed_disk(const Guest *g)
{
        GUEST_EACH_DISK_REF (disk, g)
                if (disk->io_status)
                        return disk;
        return NULL;
}

bool guest_state_is_after_save(const char *state)
{
        return str_eq(state, "finish-migrate") || str_eq(state, "postmigrate");
}

bool guest_is_stalled(const Guest *g)
{
        if (guest_state_is_after_save(g->state))
                return g->owner == GUEST_PVE && !str_eq(g->lock, "migrate") && guest_find_failed_disk(g);
        return str_eq(g->state, "io-error") || g->is_paused_for_outage;
}

bool guest_has_name(const Guest *g, const char *name)
{
        bool is_number = name && !name[strspn(name, "0123456789")];

        return str_eq(g->id, name) || (!is_number && (str_eq(g->name, name) || str_eq(g->uuid, name)));
}

/* --- parsing a guest from JSON */

/* Reads a reference's role. A role that a later release has added becomes DISK_REF_UNKNOWN. */
static enum disk_ref_role role_from_json(json_object *o)
{
        const char *name = json_get_string(o, "role");

        for (enum disk_ref_role role = 0; role < DISK_REF_ROLE_MAX; role++)
                if (str_eq(roles[role], name))
                        return role;
        if (name)
                return DISK_REF_UNKNOWN;
        if (str_eq(json_get_string(o, "key"), "tpmstate0"))
                return DISK_REF_TPM;
        return json_get_bool(o, "cdrom", false) ? DISK_REF_MEDIUM : DISK_REF_DISK;
}

/* Reads a struct. A value that is not an object counts as an empty object. */
static int read_fields(const JsonField *fields, json_object *o, void *ret)
{
        return json_object_is_type(o, json_type_object) ? json_struct_read(fields, o, ret, NULL) : 0;
}

int disk_ref_from_json(json_object *o, DiskRef *ret)
{
        int r = read_fields(disk_ref_fields, o, ret);

        ret->role = role_from_json(o);
        ret->is_drive |= !json_get(o, "role");
        if (r < 0 || ret->slot)
                return r;
        ret->slot = xasprintf("%s", roles[ret->role]);
        return 0;
}

/* Adds a reference like `model` for each of these volumes, unless the guest already has such a reference. */
static int add_listed(Guest *g, json_object *volids, const DiskRef *model)
{
        for (size_t i = 0; i < json_count_rows(volids); i++) {
                const char *volid = json_object_get_string(json_get_row(volids, i)) ?: "";
                DiskRef *known = (DiskRef *) guest_find_disk_ref(g, volid), n = *model;

                if (known && (!model->is_attached || known->is_attached)) {
                        known->is_written |= model->is_written;
                        continue;
                }
                n.volid = xstrdup(volid);
                n.slot = n.volid ? xstrdup(model->slot) : NULL;
                TRY(guest_add_disk_ref(g, &n));
        }
        return 0;
}

int guest_from_json(json_object *o, Guest *ret)
{
        static const DiskRef written = { DISK_REF_FILE, "open file", .is_attached = true, .is_written = true };
        static const DiskRef read = { DISK_REF_FILE, "open file", .is_attached = true, .is_readonly = true };
        static const DiskRef unused = { DISK_REF_UNUSED, "unused", .is_configured = true };
        json_object *rows = json_get(o, "needs");

        if (!rows)
                rows = json_get(o, "disks");
        TRY(read_fields(guest_fields, o, ret));
        for (enum guest_owner owner = 0; owner < GUEST_OWNER_MAX; owner++)
                if (str_eq(guest_owners[owner].name, json_get_string(o, "owner")))
                        ret->owner = owner;
        ret->is_container = str_eq(json_get_string(o, "type"), "lxc");
        ret->is_persistent = json_get_bool(o, "persistent", false);
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                AUTO(disk_ref_deinit) DiskRef n = { 0 };

                TRY(disk_ref_from_json(json_get_row(rows, i), &n));
                TRY(guest_add_disk_ref(ret, &n));
        }
        TRY(add_listed(ret, json_get(o, "open"), &written));
        TRY(add_listed(ret, json_get(o, "read"), &read));
        return add_listed(ret, json_get(o, "volumes"), &unused);
}

/* --- converting a guest to JSON */

static int push_all(json_object *array, const StrList *texts)
{
        if (!array)
                return -ENOMEM;
        for (size_t i = 0; i < texts->n; i++)
                TRY(json_push_unique(array, texts->items[i]));
        return 0;
}

json_object *disk_ref_to_json(const Guest *g, const DiskRef *n)
{
        AUTO_JSON *o = json_empty_object();
        uint32_t formats = disk_ref_get_formats(g, n);
        int r = json_struct_write(disk_ref_fields, n, o);

        if (r >= 0)
                JSON_SET(o, J_STRING("role", roles[n->role]));
        for (uint32_t format = 1; r >= 0 && format <= formats; format <<= 1)
                if (formats & format)
                        r = json_push_unique(json_ensure(o, "formats", json_array), format_to_string(format));
        return r < 0 ? NULL : TAKE(o);
}

bool disk_ref_is_own(const DiskRef *n)
{
        return n->is_drive || n->is_written || n->role == DISK_REF_UNUSED || n->role == DISK_REF_MEMORY;
}

/*
 * While a running guest gets a snapshot, one of its two definitions has the snapshot's file in the drive, and the other
 * one has the volume. That is still one drive.
 */
static bool is_passing_layer(const Guest *g, const DiskRef *n)
{
        if (!disk_ref_is_snapshot_as_drive(n))
                return false;
        GUEST_EACH_DISK_REF (other, g)
                if (disk_ref_is_drive(other) && !disk_ref_is_snapshot_as_drive(other) && str_eq(other->slot, n->slot))
                        return true;
        return false;
}

static int add_views(const Guest *g, const DiskRef *n, json_object *row, json_object *o)
{
        json_object *volumes = json_get(o, "volumes"), *open = json_get(o, "open");
        bool is_listed = false;

        if (disk_ref_is_drive(n) && !is_passing_layer(g, n))
                json_array_append(json_get(o, "disks"), json_object_get(row));
        if (!n->volid || !disk_ref_is_own(n))
                return 0;
        for (size_t i = 0; !is_listed && i < json_count_rows(volumes); i++)
                is_listed = volid_is_same(json_object_get_string(json_get_row(volumes, i)), n->volid);
        if (!is_listed)
                TRY(json_push_unique(volumes, n->volid));
        if (open && n->is_written) {
                TRY(json_push_unique(open, n->volid));
                TRY(push_all(open, &n->aliases));
        }
        return 0;
}

json_object *guest_to_json(const Guest *g)
{
        json_object *disk_refs = json_array();
        AUTO_JSON *o = JSON_OBJECT(J_VALUE("needs", disk_refs));

        if (json_struct_write(guest_fields, g, o) < 0)
                return NULL;
        JSON_SET(o, J_STRING("type", g->is_container ? "lxc" : "qemu"), J_STRING("owner", guest_owners[g->owner].name),
                 J_IF(g->owner == GUEST_LIBVIRT, J_BOOL01("persistent", g->is_persistent)),
                 J_VALUE("disks", json_array()), J_VALUE("volumes", json_array()),
                 J_IF(g->pid > 0, J_VALUE("open", json_array())));
        for (size_t i = 0; i < g->disk_refs.n; i++) {
                json_object *row = disk_ref_to_json(g, &g->disk_refs.items[i]);

                if (!row)
                        return NULL;
                json_array_append(disk_refs, row);
                if (add_views(g, &g->disk_refs.items[i], row, o) < 0)
                        return NULL;
        }
        return TAKE(o);
}

bool file_is_template(const char *name)
{
        const char *rest = str_skip(name, "base-");
        const size_t n_digits = rest ? strspn(rest, "0123456789") : 0;

        return n_digits > 0 && rest[n_digits] == '-';
}
