/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * In JSON, "needs" has everything. "disks", "volumes" and "open" are views of it, and are all that 0.2.0 sends and
 * reads. The processes that talk to guests (storaged/guest) answer in the same form.
 */
#include "wire/guest.h"

#include <storaged/types.h>

#include "wire/guestconf.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define RAW STORAGED_FORMAT_RAW
#define ANY_IMAGE (STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK)
#define FILE_SYSTEM (STORAGED_FORMAT_RAW | STORAGED_FORMAT_SUBVOL)
#define OF_VMID_CONF                                                                       \
        { [NEED_DISK] = ANY_IMAGE,      [NEED_UNUSED] = ANY_IMAGE, [NEED_EFI] = ANY_IMAGE, \
          [NEED_CLOUDINIT] = ANY_IMAGE, [NEED_TPM] = RAW,          [NEED_MEMORY] = RAW }

const GuestOwner guest_owners[GUEST_OWNER_MAX] = {
        [GUEST_QEMU] = { "qemu", OF_VMID_CONF },
        [GUEST_LIBVIRT] = { "libvirt", { [NEED_DISK] = ANY_IMAGE } },
        [GUEST_PVE] = { "pve", OF_VMID_CONF, { [NEED_DISK] = FILE_SYSTEM, [NEED_UNUSED] = FILE_SYSTEM } },
        [GUEST_NONE] = { "none" },
};

static const char *const roles[NEED_ROLE_MAX] = {
        [NEED_UNKNOWN] = "unknown",   [NEED_DISK] = "disk",
        [NEED_BACKING] = "backing",   [NEED_DATA_FILE] = "data-file",
        [NEED_UNUSED] = "unused",     [NEED_MEMORY] = "memory",
        [NEED_EFI] = "efi",           [NEED_TPM] = "tpm",
        [NEED_NVRAM] = "nvram",       [NEED_DIRECTORY] = "directory",
        [NEED_MEDIUM] = "medium",     [NEED_CLOUDINIT] = "cloud-init",
        [NEED_SNIPPET] = "snippet",   [NEED_HOOK] = "hookscript",
        [NEED_ARGUMENT] = "argument", [NEED_SCRATCH] = "scratch",
        [NEED_FILE] = "file",
};

/* A member of a struct. A number or a flag is left out while it is 0, unless it is FIELD_BOOL. */
typedef struct Field {
        const char *key;
        enum { FIELD_TEXT, FIELD_NUMBER, FIELD_FLAG, FIELD_BOOL } type;
        size_t offset;
} Field;

static const Field need_fields[] = {
        { "key", FIELD_TEXT, offsetof(Need, slot) },
        { "section", FIELD_TEXT, offsetof(Need, section) },
        { "volume", FIELD_TEXT, offsetof(Need, volid) },
        { "path", FIELD_TEXT, offsetof(Need, path) },
        { "format", FIELD_TEXT, offsetof(Need, format) },
        { "pinned", FIELD_TEXT, offsetof(Need, pinned) },
        { "io-status", FIELD_TEXT, offsetof(Need, io_status) },
        { "device", FIELD_TEXT, offsetof(Need, device) },
        { "qdev", FIELD_TEXT, offsetof(Need, qdev) },
        { "node-name", FIELD_TEXT, offsetof(Need, node_name) },
        { "size", FIELD_NUMBER, offsetof(Need, size) },
        { "drive", FIELD_FLAG, offsetof(Need, is_drive) },
        { "configured", FIELD_FLAG, offsetof(Need, is_configured) },
        { "attached", FIELD_FLAG, offsetof(Need, is_attached) },
        { "written", FIELD_FLAG, offsetof(Need, is_written) },
        { "snapshot", FIELD_FLAG, offsetof(Need, is_in_snapshot) },
        { "shared", FIELD_FLAG, offsetof(Need, is_everywhere) },
        { "fixed-chain", FIELD_FLAG, offsetof(Need, has_fixed_chain) },
        { "unmaps", FIELD_FLAG, offsetof(Need, can_unmap) },
        { "detect-zeroes", FIELD_FLAG, offsetof(Need, has_zero_detection) },
        { "readonly", FIELD_BOOL, offsetof(Need, is_readonly) },
        { "cdrom", FIELD_BOOL, offsetof(Need, is_cdrom) },
        { "shareable", FIELD_BOOL, offsetof(Need, is_shareable) },
        { 0 },
};

static const Field guest_fields[] = {
        { "id", FIELD_TEXT, offsetof(Guest, id) },
        { "name", FIELD_TEXT, offsetof(Guest, name) },
        { "uuid", FIELD_TEXT, offsetof(Guest, uuid) },
        { "node", FIELD_TEXT, offsetof(Guest, node) },
        { "state", FIELD_TEXT, offsetof(Guest, state) },
        { "started", FIELD_TEXT, offsetof(Guest, started) },
        { "qmp", FIELD_TEXT, offsetof(Guest, qmp) },
        { "problem", FIELD_TEXT, offsetof(Guest, problem) },
        { "pinned", FIELD_TEXT, offsetof(Guest, pinned) },
        { "lock", FIELD_TEXT, offsetof(Guest, lock) },
        { "vmstatestorage", FIELD_TEXT, offsetof(Guest, state_storage) },
        { "vmid", FIELD_NUMBER, offsetof(Guest, vmid) },
        { "pid", FIELD_NUMBER, offsetof(Guest, pid) },
        { "running", FIELD_BOOL, offsetof(Guest, is_running) },
        { 0 },
};

#define MEMBER(type, base, field) ((type *) ((const char *) (base) + (field)->offset))

static void fields_free(const Field *fields, void *base)
{
        for (const Field *f = fields; f->key; f++)
                if (f->type == FIELD_TEXT)
                        free(*MEMBER(char *, base, f));
}

static int fields_read(const Field *fields, json_object *o, void *base)
{
        for (const Field *f = fields; f->key; f++) {
                const char *text = f->type == FIELD_TEXT ? json_get_string(o, f->key) : NULL;

                if (text && !(*MEMBER(char *, base, f) = strdup(text)))
                        return -ENOMEM;
                if (f->type == FIELD_NUMBER)
                        *MEMBER(uint64_t, base, f) = json_get_uint(o, f->key, 0);
                else if (f->type != FIELD_TEXT)
                        *MEMBER(bool, base, f) = json_get_bool(o, f->key, false);
        }
        return 0;
}

static int fields_write(const Field *fields, const void *base, json_object *o)
{
        int r = o ? 0 : -ENOMEM;

        for (const Field *f = fields; r >= 0 && f->key; f++)
                if (f->type == FIELD_TEXT)
                        r = json_add_string(o, f->key, *MEMBER(char *const, base, f));
                else if (f->type == FIELD_NUMBER && *MEMBER(const uint64_t, base, f) > 0)
                        r = json_add_uint(o, f->key, *MEMBER(const uint64_t, base, f));
                else if (f->type == FIELD_BOOL || (f->type == FIELD_FLAG && *MEMBER(const bool, base, f)))
                        r = json_add_bool01(o, f->key, *MEMBER(const bool, base, f));
        return r;
}

void need_deinit(Need *n)
{
        fields_free(need_fields, n);
        strlist_deinit(&n->aliases);
        json_object_put(n->mirror);
        *n = (Need) { 0 };
}

void guest_deinit(Guest *g)
{
        fields_free(guest_fields, g);
        for (size_t i = 0; i < g->needs.n; i++)
                need_deinit(&g->needs.items[i]);
        VEC_DEINIT(&g->needs);
        strlist_deinit(&g->comments);
        *g = (Guest) { 0 };
}

int guest_set_id(Guest *g)
{
        char shown[GUESTCONF_NAME_MAX];

        if (g->name)
                return str_printf(&g->id, "%s", str_show(g->name, strlen(g->name), shown, sizeof(shown)));
        return str_printf(&g->id, "pid-%llu", (unsigned long long) g->pid);
}

int guest_add_need(Guest *g, Need *n)
{
        int r = n->slot ? VEC_PUSH(&g->needs, *n) : -ENOMEM;

        if (r < 0)
                need_deinit(n);
        *n = (Need) { 0 };
        return r;
}

/* --- questions */

const char *need_role_to_string(enum need_role role)
{
        return roles[role];
}

uint32_t need_get_formats(const Guest *g, const Need *n)
{
        const GuestOwner *owner = &guest_owners[g->owner];

        return (g->is_container ? owner->container_formats : owner->formats)[n->role];
}

const char *volid_get_file_name(const char *volid)
{
        const char *slash = strrchr(volid, '/'), *colon = strchr(volid, ':');

        return slash ? slash + 1 : colon ? colon + 1 : volid;
}

static bool has_word(const char *text, const char *word)
{
        size_t len = strlen(word);

        for (const char *at = text; len > 0 && (at = strstr(at, word)); at++)
                if ((at == text || strchr(GUEST_WORD_ENDS, at[-1])) && strchr(GUEST_WORD_ENDS, at[len]))
                        return true;
        return false;
}

bool need_is_on(const Need *n, const char *volid)
{
        for (size_t i = 0; i < n->aliases.n; i++)
                if (volid_is_same(n->aliases.items[i], volid))
                        return true;
        if (n->role == NEED_DIRECTORY && n->volid && (str_skip(volid, n->volid) ?: "")[0] == '/')
                return true; /* the directory of a guest's images */
        if (n->volid)
                return volid_is_same(n->volid, volid);
        return n->role == NEED_UNKNOWN && n->path && has_word(n->path, volid_get_file_name(volid));
}

bool file_is_snapshot_of(const char *name, const char *volume_name)
{
        const char *rest = str_skip(name, "snap-");
        size_t len = strlen(volume_name);

        return rest && strlen(rest) > len + 1 && str_ends_with(rest, volume_name) &&
               rest[strlen(rest) - len - 1] == '-';
}

static bool is_snapshot_of(const char *file, const char *volid)
{
        const char *name = volid_get_file_name(file);
        AUTO(freep) char *owner = NULL;

        if (!str_skip(name, "snap-") || !file_is_snapshot_of(name, volid_get_file_name(volid)))
                return false;
        return str_printf(&owner, "%.*s%s", (int) (name - file), file, volid_get_file_name(volid)) < 0 ||
               volid_is_same(owner, volid);
}

bool need_is_on_snapshot_of(const Need *n, const char *volid)
{
        for (size_t i = 0; i < n->aliases.n; i++)
                if (is_snapshot_of(n->aliases.items[i], volid))
                        return true;
        return n->volid && !n->is_drive && is_snapshot_of(n->volid, volid);
}

bool need_is_current(const Need *n)
{
        return !n->section && n->role != NEED_UNUSED && n->role != NEED_MEMORY && n->role != NEED_SCRATCH;
}

bool need_is_in_use(const Guest *g, const Need *n)
{
        if (n->is_attached || n->is_written)
                return true;
        if (!need_is_current(n) || (!g->is_running && !g->is_unasked))
                return false;
        if (g->is_unasked || g->is_container || g->problem)
                return true;
        /* Proxmox VE frees an unplugged disk before it drops its line. But QEMU does not show what others open for it.
         */
        return n->role == NEED_TPM || n->role == NEED_DIRECTORY || n->role == NEED_HOOK || n->role == NEED_SNIPPET ||
               n->role == NEED_UNKNOWN;
}

bool need_is_exclusive(const Need *n)
{
        bool is_disk = n->role == NEED_DISK || n->role == NEED_EFI || n->role == NEED_TPM;

        return (is_disk || n->role == NEED_DATA_FILE) && !n->is_readonly && !n->is_shareable;
}

const Need *guest_find_need(const Guest *g, const char *volid)
{
        const Need *best = NULL;
        int best_rank = -1;

        for (size_t i = 0; i < g->needs.n; i++) {
                const Need *n = &g->needs.items[i];
                int rank = 4 * need_is_in_use(g, n) + 2 * need_is_current(n) + n->is_drive;

                if (rank > best_rank && need_is_on(n, volid)) {
                        best = n;
                        best_rank = rank;
                }
        }
        for (size_t i = 0; !best && i < g->needs.n; i++)
                if (need_is_on_snapshot_of(&g->needs.items[i], volid))
                        best = &g->needs.items[i];
        return best;
}

/* --- from JSON */

/* A role of a later release is not understood. */
static enum need_role role_from_json(json_object *o)
{
        const char *name = json_get_string(o, "role");

        for (enum need_role role = 0; role < NEED_ROLE_MAX; role++)
                if (str_eq(roles[role], name))
                        return role;
        if (name)
                return NEED_UNKNOWN;
        if (str_eq(json_get_string(o, "key"), "tpmstate0"))
                return NEED_TPM;
        return json_get_bool(o, "cdrom", false) ? NEED_MEDIUM : NEED_DISK;
}

int need_from_json(json_object *o, Need *ret)
{
        json_object *aliases = json_get(o, "aliases");
        int r = fields_read(need_fields, o, ret);

        ret->role = role_from_json(o);
        ret->is_drive |= !json_get(o, "role");
        ret->mirror = json_object_get(json_get(o, "mirror"));
        for (size_t i = 0; r >= 0 && i < json_count_rows(aliases); i++)
                r = strlist_adds(&ret->aliases, json_object_get_string(json_get_row(aliases, i)) ?: "");
        return r < 0 || ret->slot ? r : str_printf(&ret->slot, "%s", roles[ret->role]);
}

/* Adds a need like `model` for each of these volumes that the guest does not have in that way yet. */
static int add_listed(Guest *g, json_object *volids, const Need *model)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_count_rows(volids); i++) {
                const char *volid = json_object_get_string(json_get_row(volids, i)) ?: "";
                Need *known = (Need *) guest_find_need(g, volid), n = *model;

                if (known && (!model->is_attached || known->is_attached)) {
                        known->is_written |= model->is_written;
                        continue;
                }
                n.volid = strdup(volid);
                n.slot = n.volid ? strdup(model->slot) : NULL;
                r = guest_add_need(g, &n);
        }
        return r;
}

int guest_from_json(json_object *o, Guest *ret)
{
        static const Need written = { NEED_FILE, "open file", .is_attached = true, .is_written = true };
        static const Need read = { NEED_FILE, "open file", .is_attached = true, .is_readonly = true };
        static const Need unused = { NEED_UNUSED, "unused", .is_configured = true };
        json_object *rows = json_get(o, "needs") ?: json_get(o, "disks");
        int r = fields_read(guest_fields, o, ret);

        for (enum guest_owner owner = 0; owner < GUEST_OWNER_MAX; owner++)
                if (str_eq(guest_owners[owner].name, json_get_string(o, "owner")))
                        ret->owner = owner;
        ret->is_container = str_eq(json_get_string(o, "type"), "lxc");
        ret->is_persistent = json_get_bool(o, "persistent", false);
        ret->has_order = json_get(o, "order");
        ret->order = json_get_uint(o, "order", 0);
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++) {
                AUTO(need_deinit) Need n = { 0 };

                r = need_from_json(json_get_row(rows, i), &n);
                if (r >= 0)
                        r = guest_add_need(ret, &n);
        }
        if (r >= 0)
                r = add_listed(ret, json_get(o, "open"), &written);
        if (r >= 0)
                r = add_listed(ret, json_get(o, "read"), &read);
        return r < 0 ? r : add_listed(ret, json_get(o, "volumes"), &unused);
}

/* --- to JSON */

static int push_all(json_object *array, const StrList *texts)
{
        int r = array ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < texts->n; i++)
                r = json_push_unique(array, texts->items[i]);
        return r;
}

json_object *need_to_json(const Guest *g, const Need *n)
{
        AUTO_JSON *o = json_object_new_object();
        uint32_t formats = need_get_formats(g, n);
        int r = fields_write(need_fields, n, o);

        if (r >= 0)
                r = json_add_string(o, "role", roles[n->role]);
        if (r >= 0 && n->mirror)
                r = json_add(o, "mirror", json_object_get(n->mirror));
        if (r >= 0 && n->aliases.n > 0)
                r = push_all(json_ensure(o, "aliases", json_object_new_array), &n->aliases);
        for (uint32_t format = 1; r >= 0 && format <= formats; format <<= 1)
                if (formats & format)
                        r = json_push_unique(json_ensure(o, "formats", json_object_new_array),
                                             format_to_string(format));
        return r < 0 ? NULL : TAKE(o);
}

/* "volumes" are the guest's own: not its templates, nor files that it shares with others. */
static bool is_own(const Need *n)
{
        return n->is_drive || n->is_written || n->role == NEED_UNUSED || n->role == NEED_MEMORY;
}

static int add_views(const Need *n, json_object *row, json_object *o)
{
        json_object *volumes = json_get(o, "volumes"), *open = json_get(o, "open");
        bool is_listed = false;
        int r = n->is_drive && !n->section ? json_push(json_get(o, "disks"), json_object_get(row)) : 0;

        if (r < 0 || !n->volid || !is_own(n))
                return r;
        for (size_t i = 0; !is_listed && i < json_count_rows(volumes); i++)
                is_listed = volid_is_same(json_object_get_string(json_get_row(volumes, i)), n->volid);
        if (!is_listed)
                r = json_push_unique(volumes, n->volid);
        if (r >= 0 && open && n->is_written)
                r = json_push_unique(open, n->volid) ?: push_all(open, &n->aliases);
        return r;
}

json_object *guest_to_json(const Guest *g)
{
        AUTO_JSON *o = json_object_new_object();
        json_object *needs = json_ensure(o, "needs", json_object_new_array);

        if (!needs || fields_write(guest_fields, g, o) < 0 ||
            json_add_string(o, "type", g->is_container ? "lxc" : "qemu") < 0 ||
            json_add_string(o, "owner", guest_owners[g->owner].name) < 0 ||
            (g->owner == GUEST_LIBVIRT && json_add_bool01(o, "persistent", g->is_persistent) < 0) ||
            (g->has_order && json_add_uint(o, "order", g->order) < 0) ||
            !json_ensure(o, "disks", json_object_new_array) || !json_ensure(o, "volumes", json_object_new_array) ||
            (g->pid > 0 && !json_ensure(o, "open", json_object_new_array)))
                return NULL;
        for (size_t i = 0; i < g->needs.n; i++) {
                json_object *row = need_to_json(g, &g->needs.items[i]);

                if (!row || json_push(needs, row) < 0 || add_views(&g->needs.items[i], row, o) < 0)
                        return NULL;
        }
        return TAKE(o);
}
