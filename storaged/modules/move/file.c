/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Inspects image files and devices that are not volumes of a storage, before they are moved.
 *
 * The format of a guest's disk is taken from the guest's definition and not from the image, because a guest can write
 * any header into a raw disk. An image that belongs to no guest is not trusted: it must be intact, and must not refer
 * to other files.
 */
#include "modules/move/file.h"

#include <inttypes.h>
#include <sys/param.h>

#include "access/access.h"
#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "core/storage/storage.h"
#include "modules/guest/agent.h"
#include "modules/guest/guest.h"
#include "modules/guest/host-disk.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/overlays.h"
#include "modules/guest/places.h"
#include "modules/move/parts.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

#define TOOL_TIMEOUT_S 600
#define TAR_BLOCK 512
#define DIGEST_TIMEOUT_S (24 * 3600)
#define SMALLEST_DISK (64u << 10)
#define DISK_SUFFIXES ".vmdk", ".qcow2", ".vhd", ".vhdx", ".vdi", ".raw", ".img", ".gz"
#define OTHER_SUFFIXES ".ovf", ".mf", ".cert", ".nvram", ".iso", ".xml", ".json", ".txt", ".pdf", ".png"
#define FIRST_VMID 100
#define CHECK_FOUND_LEAKS 3 /* exit statuses of `qemu-img check` */
#define CHECK_FOUND_ERRORS 2
#define CHECK_UNSUPPORTED 63

typedef struct File {
        const char *name;
        char *path;            /* the file's path, or the archive's path if the file is in an archive */
        uint64_t offset, size; /* the file's place in the archive */
        json_object *found;    /* the answer of "inspect-file" (helpers/guest/image-file.h) */
        char *device_id;
        Inventory guests;
        const Guest *above; /* a guest that uses the file as a backing file, or NULL */
        bool is_needed;     /* some guest refers to the file, in any way */
} File;

static void file_deinit(File *f)
{
        free(f->path);
        free(f->device_id);
        json_object_put(f->found);
        inventory_deinit(&f->guests);
}

static bool has_any_suffix(const char *name, const char *const *suffixes)
{
        while (*suffixes && strcasecmp(name + strlen(name) - MIN(strlen(name), strlen(*suffixes)), *suffixes) != 0)
                suffixes++;
        return *suffixes;
}

#define HAS_SUFFIX(name, ...) has_any_suffix(name, (const char *const[]) { __VA_ARGS__, NULL })

static int run_tool(Job *j, const char *const *argv, const char *name, ProcResult *ret, struct storaged_error *err)
{
        TRY(job_run(j, argv, TOOL_TIMEOUT_S, ret, err));
        if (ret->status != 0)
                return error_set(err, -EINVAL, MSG(CANNOT_READ, "can't read %s: %s"), name, ret->last_error);
        return 0;
}

/* --- finding and verifying the disks in an OVA appliance */

static int fail_without_disk(const char *name, struct storaged_error *err)
{
        return error_set(err, -ENOENT,
                         MSG(CANNOT_READ_DISK_INSIDE, "can't read a disk inside %s: unpack it with `tar -xf`"), name);
}

/* Appends the disks in the archive f->path to `names`. If f->name is among the disks, sets f->offset and f->size. */
static int read_archive(Job *j, File *f, StrList *names, struct storaged_error *err)
{
        const char *argv[] = { "env", "LC_ALL=C", "tar", "-tvR", "--numeric-owner", "--quoting-style=literal",
                               "-f",  f->path,    NULL };
        AUTO(proc_result_deinit) ProcResult list = PROC_RESULT_INIT;

        TRY(run_tool(j, argv, f->path, &list, err));
        for (char *rest = list.out; rest;) {
                const char *line = strsep(&rest, "\n");
                AUTO(freep) char *name = NULL;
                uint64_t block, size;
                int end = 0;

                if (sscanf(line, "block %" SCNu64 ": -%*s %*s %" SCNu64 " %*s %*s %n", &block, &size, &end) != 2 ||
                    end == 0)
                        continue;
                if (str_skip(volid_get_file_name(line + end), "._") || HAS_SUFFIX(line, OTHER_SUFFIXES))
                        continue;
                if (!HAS_SUFFIX(line, DISK_SUFFIXES)) {
                        if (size >= SMALLEST_DISK) /* a large member of unknown type may be a chunk of a disk */
                                return fail_without_disk(f->path, err);
                        continue;
                }
                name = xasprintf("%s/%s", f->path, line + end);
                strlist_append(names, name);
                if (str_eq(name, f->name)) {
                        f->offset = (block + 1) * TAR_BLOCK;
                        f->size = size;
                }
        }
        return 0;
}

/*
 * Compares a member of the archive with its line in the manifest, "SHA256(NAME)= HEX". Only disks are compared, because
 * people edit the appliance's description.
 */
static int check_digest(Job *j, const char *path, const char *line, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult sum = PROC_RESULT_INIT;
        char bits[4], name[256], hex[129], command[32];

        if (sscanf(line, "SHA%3[0-9] (%255[^=]= %128s", bits, name, hex) != 3 || !strchr(name, ')'))
                return 0;
        *strrchr(name, ')') = '\0';
        if (!HAS_SUFFIX(name, DISK_SUFFIXES))
                return 0;
        job_log(j, "comparing %s with the manifest", name);
        (void) snprintf(command, sizeof(command), "--to-command=sha%ssum", bits);
        TRY(job_run(j, (const char *[]) { "tar", "-xf", path, command, "--no-anchored", "--", name, NULL },
                    DIGEST_TIMEOUT_S, &sum, err));
        if (sum.status == 0 && strcasestr(sum.out ?: "", hex))
                return 0;
        return error_set(err, -EBADMSG,
                         MSG(NOT_MATCH_MANIFEST, "%s in %s does not match the manifest: download it again"), name,
                         path);
}

/* Compares the disks of an appliance with its manifest. The manifest is optional, so tar's exit status is ignored. */
static int check_manifest(Job *j, const char *path, struct storaged_error *err)
{
        const char *argv[] = { "tar", "-xOf", path, "--exclude=._*", "--wildcards", "--ignore-case", "*.mf", NULL };
        AUTO(proc_result_deinit) ProcResult manifest = PROC_RESULT_INIT;

        TRY(job_run(j, argv, TOOL_TIMEOUT_S, &manifest, err));
        for (char *rest = manifest.out; rest;)
                TRY(check_digest(j, path, strsep(&rest, "\n"), err));
        return 0;
}

static int locate_file(Job *j, File *f, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList members = STRLIST_INIT;
        const char *inside = strstr(f->name, ".ova/");

        if (!inside) {
                f->path = xstrdup(f->name);
                return 0;
        }
        f->path = xstrndup(f->name, (size_t) (inside - f->name) + strlen(".ova"));
        TRY(read_archive(j, f, &members, err));
        return f->offset > 0 ? 0 : fail_without_disk(f->path, err);
}

/* --- resolving the sources of a request */

static int add_appliance(Job *j, const char *path, StrList *sources, struct storaged_error *err)
{
        size_t n_before = sources->n;

        TRY(read_archive(j, &(File) { .path = (char *) path }, sources, err));
        if (job_get_upid(j))
                TRY(check_manifest(j, path, err));
        return sources->n > n_before ? 0 : fail_without_disk(path, err);
}

static int add_path(Job *j, const char *path, StrList *sources, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(disk_ref_deinit) DiskRef place = { 0 };
        AUTO_JSON *name = NULL;

        if (str_ends_with(path, ".ova"))
                return add_appliance(j, path, sources, err);
        TRY(job_guest_locate(j, path, &place, err));
        TRY(job_guest_choose_volume(j, &place, err));
        if (place.volid && volume_info(job_get_core(j), place.volid, &name, &ignored) >= 0 &&
            str_eq(json_get_string(name, "vtype"), "images")) {
                path = place.volid;
        } else if (place.volid && path_is_device(path) && access(path, F_OK) < 0) {
                /*
                 * Activate the volume so that its device appears, and then release the lease. The device remains,
                 * because a logical volume with a name of the administrator's choice stays active after its lease ends.
                 */
                TRY(move_do(j, VOLUME_ACTIVATE, place.volid, err));
                TRY(move_do(j, VOLUME_DEACTIVATE, place.volid, err));
        }
        strlist_append(sources, path);
        return 0;
}

/*
 * Adds the path of a disk to `sources`. The disk was named by hand, outside the storage's naming scheme. An RBD image
 * has no path, so its volume id is added instead.
 */
static int add_named_by_hand(Job *j, const char *volid, StrList *sources, struct storaged_error *err)
{
        AUTO(places_deinit) Places places = { 0 };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(locations_deinit) Locations found = { 0 };

        if (places_collect(job_get_core(j), NULL, &places) < 0)
                return error_oom(err);
        strlist_append(&names, volid);
        TRY(job_guest_locate_all(j, &(LocateQuery) { &places, &names, .with_ids = true }, &found, err));
        if (found.n > 0 && path_is_local(found.items[0].path))
                return add_path(j, found.items[0].path, sources, err);
        strlist_append(sources, volid);
        return 0;
}

static int add_upload(Job *j, const char *volid, StrList *sources, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        TRY(move_do(j, VOLUME_STAT, volid, err));
        TRY(move_read_path(j, volid, &path, err));
        return add_path(j, path, sources, err);
}

static int list_sources(Job *j, const MoveSpec *spec, StrList *ret, struct storaged_error *err)
{
        for (const char *const *source = spec->volumes; *source; source++) {
                if (path_is_local(*source))
                        TRY(add_path(j, *source, ret, err));
                else if (volume_is_lease_only(job_get_core(j), *source))
                        TRY(add_named_by_hand(j, *source, ret, err));
                else if (spec->vmid > 0 && str_skip(strchrnul(*source, ':'), ":import/"))
                        TRY(add_upload(j, *source, ret, err));
                else
                        strlist_append(ret, *source);
        }
        return 0;
}

static uint32_t vmid_of(Core *c, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *name = NULL;

        return volid && volume_info(c, volid, &name, &ignored) >= 0 ? (uint32_t) json_get_uint(name, "vmid", 0) : 0;
}

/* Adds a guest's id to the set `taken`, which is a JSON object with the ids as keys. */
static void add_id(json_object *taken, const char *id)
{
        JSON_SET(taken, J_BOOL01(id, true));
}

static void add_number(json_object *taken, uint64_t number)
{
        char text[24];

        (void) snprintf(text, sizeof(text), "%" PRIu64, number);
        add_id(taken, text);
}

/* Adds the VMIDs in ACLs and pools to `taken`, because whoever has rights on a VMID would get them on the new disk. */
static void add_permitted(const UserConfig *u, json_object *taken)
{
        if (!u)
                return;
        for (size_t i = 0; i < u->acls.n; i++)
                add_id(taken, str_skip(((Acl *) u->acls.items[i])->path, "/vms/") ?: "");
        for (size_t i = 0; i < u->pools.n; i++)
                VEC_EACH (guest, &((Pool *) u->pools.items[i])->guests)
                        add_id(taken, *guest);
}

/* Adds the VMIDs of all volumes to `taken`. A storage that is down is skipped, so that it does not delay the move. */
static void add_owners(Job *j, json_object *taken)
{
        Core *c = job_get_core(j);

        for (size_t i = 0; i < c->config->n_storages; i++) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                const StorageConfig *s = core_find_usable(c, c->config->storages[i]->id, NULL);
                AUTO_JSON *volumes = NULL;

                if (s && (s->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)) &&
                    storage_get_status(c, s)->state != STORAGE_UNRESPONSIVE)
                        (void) move_call(j, VOLUME_LIST, s->id, json_empty_object(), &volumes, &ignored);
                JSON_EACH (row, volumes)
                        add_number(taken, json_get_uint(row, "vmid", 0));
        }
}

int move_choose_vmid_after(Job *j, uint32_t last, uint32_t *ret, struct storaged_error *err)
{
        AUTO_JSON *taken = json_empty_object();
        AUTO(inventory_deinit) Inventory guests = { 0 };
        Core *c = job_get_core(j);
        char text[24];

        TRY(job_guests_recorded(j, &guests, err));
        add_owners(j, taken);
        add_permitted(access_get_users(c), taken);
        INVENTORY_EACH (g, &guests) {
                add_id(taken, g->id);
                GUEST_EACH_DISK_REF (n, g)
                        add_number(taken, vmid_of(c, n->volid));
        }
        for (*ret = last < FIRST_VMID ? FIRST_VMID : last + 1;; ++*ret) {
                (void) snprintf(text, sizeof(text), "%u", *ret);
                if (!json_get(taken, text))
                        return 0;
        }
}

int move_choose_vmid(Job *j, uint32_t *ret, struct storaged_error *err)
{
        return move_choose_vmid_after(j, 0, ret, err);
}

int move_file_complete(Job *j, MoveSpec *spec, StrList *sources, struct storaged_error *err)
{
        if (spec->images)
                return 0;
        TRY(list_sources(j, spec, sources, err));
        spec->volumes = (const char *const *) sources->items;
        VEC_EACH (source, sources)
                if (spec->vmid == 0 && (path_is_local(*source) || volume_is_lease_only(job_get_core(j), *source)))
                        TRY(move_choose_vmid(j, &spec->vmid, err));
        return 0;
}

/* --- finding the users of a file */

/* Appends a path to the array `key` in `args`, unless the array has that path. Creates the array if it is missing. */
static void append_unique(json_object *args, const char *key, const char *path)
{
        alloc_check(json_push_unique(json_ensure(args, key, json_array), path) >= 0);
}

static int inspect_file(Job *j, File *f, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", f->path), J_UINT("offset", f->offset));

        INVENTORY_EACH (g, &f->guests)
                GUEST_EACH_DISK_REF (n, g)
                        if (path_is_local(n->path) && str_eq(g->node, job_get_core(j)->node))
                                append_unique(args, "names", n->path);
        return job_agent(j, AGENT_QEMU, "inspect-file", NULL, args, &f->found, err);
}

static const char *why_pinned(const Guest *g, const DiskRef *n)
{
        if (g->vmid > 0)
                return "its configuration has the path: detach the disk, move it with --vmid, and attach the new "
                       "volume";
        if (!n->is_drive || n->is_cdrom)
                return "it is not a disk: copy it to the storage, and change the guest's definition";
        return n->format ? NULL : "its definition does not say which format the disk has: add that";
}

/*
 * Returns true if the disk `n` of a guest on another node is the file `f`. A node that is offline or runs an older
 * release provides only the disk's path. The path suffices if it is on a network file system or below /by-id/, because
 * such a path means the same file on all nodes.
 */
static bool is_same_elsewhere(const File *f, const DiskRef *n)
{
        if (n->device_id)
                return str_eq(n->device_id, f->device_id);
        return str_eq(n->path, f->path) &&
               (json_get_bool(f->found, "network", false) || (f->device_id && strstr(f->path, "/by-id/")));
}

/* Returns true if the guest's disk reference `n` means the file. `volid` is the file's id on a storage, or NULL. */
static bool refers_to_file(const Job *j, const File *f, const char *volid, const Guest *g, const DiskRef *n)
{
        const StorageConfig *s = volid ? move_find_storage(j, volid, NULL) : NULL;

        if (s && s->is_shared && disk_ref_has_id(n, volid))
                return true;
        if (str_eq(g->node, job_get_core(j)->node))
                return json_get(json_get(f->found, "same"), n->path ?: "") != NULL;
        return is_same_elsewhere(f, n);
}

/*
 * Records in `f` that the guest `g` refers to the file. If the disk reference `n` has to be changed when the file
 * moves, the file's name is added to its aliases, so that it is found and treated like a reference to a volume.
 */
static void note_reference(File *f, const Guest *g, DiskRef *n)
{
        f->is_needed = true;
        if (n->role == DISK_REF_BACKING) {
                f->above = g;
        } else if (n->role != DISK_REF_ARGUMENT) {
                strlist_append(&n->aliases, f->name);
                if (!n->pinned)
                        n->pinned = xstrdup(why_pinned(g, n));
        }
}

/* Finds the guests that refer to the file. Other nodes are asked only if they might reach the file. */
static int find_guests(Job *j, File *f, struct storaged_error *err)
{
        InventoryQuery query = { INVENTORY_ALL, .with_layers = true };
        AUTO(disk_ref_deinit) DiskRef place = { 0 };
        bool is_network;

        TRY(locate_file(j, f, err));
        TRY(inspect_file(j, f, err));
        TRY(job_guest_locate(j, f->path, &place, err));
        is_network = json_get_bool(f->found, "network", false);
        json_object_put(TAKE(f->found));
        host_disk_identify(job_get_core(j)->paths.root, f->path, &f->device_id);
        if (!place.volid && !is_network && !f->device_id)
                query.node = job_get_core(j)->node;

        TRY(job_inventory(j, &query, &f->guests, err));
        TRY(inspect_file(j, f, err)); /* the second inspection compares the file with the paths of the guests */
        INVENTORY_EACH (g, &f->guests)
                GUEST_EACH_DISK_REF (n, g)
                        if (refers_to_file(j, f, place.volid, g, n))
                                note_reference(f, g, n);
        return 0;
}

static int read_use(const File *f, GuestUse *ret, struct storaged_error *err)
{
        AUTO_JSON *use = NULL;

        TRY(guest_find_use(&f->guests, f->name, &use, err));
        if (guest_use_read(use, ret) < 0)
                return error_oom(err);
        if (ret->guest.is_running)
                return 0;
        if (json_get(f->found, "writer"))
                return error_set(err, -EBUSY, "process %" PRIu64 " has %s open for writing: stop it first",
                                 json_get_uint(f->found, "writer", 0), f->path);
        if (json_get_bool(f->found, "mounted", false))
                return error_set(err, -EBUSY,
                                 MSG(MOUNTED_ANOTHER_DEVICE_BUILT,
                                     "%s is mounted, or another device is built on it: release it first"),
                                 f->path);
        return 0;
}

int move_file_find_use(Job *j, const char *path, GuestUse *ret, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };

        TRY(find_guests(j, &f, err));
        return read_use(&f, ret, err);
}

int move_file_stat(Job *j, const char *path, VolumeStat *ret, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };

        volume_stat_deinit(ret);
        TRY(locate_file(j, &f, err));
        TRY(inspect_file(j, &f, err));
        volume_stat_read(f.found, ret);
        return 0;
}

int move_file_remove(Job *j, const char *path, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", path));

        TRY(find_guests(j, &f, err));
        TRY(job_find_overlays(j, NULL, &f.guests, err));
        VEC_EACH (n, &f.guests.overlays)
                append_unique(args, "bases", n->path ?: "");
        if (f.is_needed)
                return error_set(
                        err, -EBUSY,
                        MSG(OPEN_GUEST_ANOTHER_IMAGE_NEEDS, "%s is still open, or a guest or another image needs it"),
                        path);
        return job_agent(j, AGENT_QEMU, "remove-file", NULL, args, NULL, err);
}

/* --- reading the format and size of an image */

/* Returns the name by which QEMU opens the file, or its part of an archive. The caller frees the name. */
static char *make_qemu_name(const File *f)
{
        AUTO_JSON *top = NULL;
        json_object *archive, *part;

        if (f->offset == 0)
                return xstrdup(f->path);
        archive = JSON_OBJECT(J_STRING("driver", "file"), J_STRING("filename", f->path));
        part = JSON_OBJECT(J_STRING("driver", "raw"), J_VALUE("file", archive), J_UINT("offset", f->offset),
                           J_UINT("size", (f->size + TAR_BLOCK - 1) / TAR_BLOCK * TAR_BLOCK));
        top = JSON_OBJECT(J_VALUE("file", part));
        return xasprintf("json:%s", json_text(top));
}

static int check_foreign(Job *j, const File *f, const char *qemu_name, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult check = PROC_RESULT_INIT;

        if (json_get_bool(f->found, "archive", false) || HAS_SUFFIX(f->name, ".lzo", ".ovf", ".iso"))
                return error_set(err, -EINVAL,
                                 MSG(NOT_DISK_IMAGE, "%s is not a disk image: unpack it, or name the disk itself"),
                                 f->name);
        if (json_get_bool(f->found, "truncated", false))
                return error_set(err, -EINVAL, MSG(CANNOT_READ, "can't read %s: %s"), f->name,
                                 MSG(IT_IS_TRUNCATED, "it is truncated"));
        if (json_get_bool(f->found, "refers", true))
                return error_set(err, -EINVAL,
                                 MSG(INVALID_HEADER_REFERS_OTHER_FILES,
                                     "%s has an invalid header, or refers to other files: if you trust it, make one "
                                     "file of it with `qemu-img convert`"),
                                 f->name);
        TRY(job_run(j, (const char *[]) { "qemu-img", "check", "-q", "--", qemu_name, NULL }, TOOL_TIMEOUT_S, &check,
                    err));
        if (check.status == 0 || check.status == CHECK_FOUND_LEAKS || check.status == CHECK_UNSUPPORTED)
                return 0;
        if (check.status == CHECK_FOUND_ERRORS)
                return error_set(err, -EINVAL, MSG(CANNOT_READ, "can't read %s: %s"), f->name,
                                 MSG(HAS_ERRORS_IF_HOST_CRASHED_RUN,
                                     "it has errors: if its host has crashed, run `qemu-img check -r all` on it"));
        return error_set(err, -EINVAL, MSG(CANNOT_READ, "can't read %s: %s"), f->name, check.last_error);
}

/* Refuses a file that is probably not a raw disk. QEMU reports every file that it does not recognize as raw. */
static int check_raw(const File *f, struct storaged_error *err)
{
        const char *format = json_get_string(f->found, "resembles");
        const bool is_named_raw = HAS_SUFFIX(f->name, ".raw", "-flat.vmdk");

        if (!format && HAS_SUFFIX(f->name, ".vhd"))
                format = "vpc";
        if (format)
                return error_set(
                        err, -EINVAL,
                        MSG(SEEMS_FORMAT_MAKE_QCOW2_FILE_QEMU,
                            "%s seems to be in format %s: make a qcow2 file of it with `qemu-img convert -f %s`"),
                        f->name, format, format);
        if (!is_named_raw && (HAS_SUFFIX(f->name, ".qcow2", ".vmdk", ".vhdx", ".vdi") ||
                              (f->size ?: json_get_uint(f->found, "file-size", 0)) % 512 != 0))
                return error_set(err, -EINVAL,
                                 MSG(NOT_DISK_IMAGE, "%s is not a disk image: unpack it, or name the disk itself"),
                                 f->name);
        return 0;
}

/* Fills s->stat and s->snapshots from `layers`, the output of `qemu-img info` for the image and its backing files. */
static int read_layers(const File *f, json_object *layers, const char *qemu_name, Source *s, struct storaged_error *err)
{
        json_object *top = json_get_row(layers, 0);
        const bool has_bitmaps = json_get(json_get(json_get(top, "format-specific"), "data"), "bitmaps");
        uint64_t used = 0;

        JSON_EACH (layer, layers) {
                const bool is_header_unreliable =
                        s->use.disk.has_fixed_chain || !json_get(layer, "backing-filename-format");

                used += json_get_uint(layer, "actual-size", 0);
                if (json_get(layer, "backing-filename") && !s->use.guest.is_running && is_header_unreliable)
                        return error_set(err, -EINVAL,
                                         MSG(ONLY_RUNNING_GUEST_KNOWS_BACKING,
                                             "only the running guest knows the backing files "
                                             "of %s: start it, then repeat the move"),
                                         f->name);
        }
        JSON_EACH (snapshot, json_get(top, "snapshots"))
                strlist_append(&s->snapshots, json_get_string(snapshot, "name") ?: "");
        JSON_SET(f->found, J_IF(!json_get_bool(f->found, "device", false), J_UINT("used", f->size ?: used)),
                 J_IF(has_bitmaps, J_BOOL01("bitmaps", true)),
                 J_IF(json_get_bool(top, "encrypted", false), J_BOOL01("image-encrypted", true)),
                 J_STRING("format", json_get_string(top, "format")), J_STRING("path", qemu_name),
                 J_UINT("size", json_get_uint(top, "virtual-size", 0)));
        volume_stat_read(f->found, &s->stat);
        if (s->stat.size == 0)
                return error_set(err, -EINVAL,
                                 MSG(NOT_DISK_IMAGE, "%s is not a disk image: unpack it, or name the disk itself"),
                                 f->name);
        return !s->use.has_disk && str_eq(s->stat.format, "raw") ? check_raw(f, err) : 0;
}

static int read_image(Job *j, const File *f, Source *s, struct storaged_error *err)
{
        const bool is_raw = (json_get_bool(f->found, "device", false) && !str_ends_with(f->name, ".qcow2")) ||
                            HAS_SUFFIX(f->name, ".raw", "-flat.vmdk");
        const char *implied_format = is_raw ? "raw" : NULL;
        const char *format = s->use.disk.format ?: implied_format;
        AUTO(freep) char *name = make_qemu_name(f);
        const char *argv[] = { "qemu-img",           "info", "-U", "--backing-chain", "--output=json", name,
                               format ? "-f" : NULL, format, NULL };
        AUTO(proc_result_deinit) ProcResult info = PROC_RESULT_INIT;
        AUTO_JSON *layers = NULL;

        if (!format)
                TRY(check_foreign(j, f, name, err));
        TRY(run_tool(j, argv, f->name, &info, err));
        if (json_parse(info.out, info.out_len, &layers) < 0)
                return error_set(err, -EBADMSG, MSG(CANNOT_READ, "can't read %s: %s"), f->name,
                                 MSG(INVALID_OUTPUT_QEMU_IMG, "invalid output of qemu-img"));
        return read_layers(f, layers, name, s, err);
}

uint32_t move_find_vmid(Core *c, const Inventory *guests, const char *name)
{
        INVENTORY_EACH_WITH_VOLUME (g, guests, name)
                if (guest_find_disk_ref(g, name))
                        GUEST_EACH_DISK_REF (n, g)
                                if (disk_ref_is_drive(n) && disk_ref_is_unshared(n) && vmid_of(c, n->volid) > 0)
                                        return vmid_of(c, n->volid);
        return 0;
}

int move_file_read(Job *j, const char *path, Source *ret, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };
        AUTO_JSON *name = JSON_OBJECT(J_STRING("storage", ""), J_STRING("vtype", "images"));

        *ret = (Source) { .use.guest.owner = GUEST_NONE };
        TRY(find_guests(j, &f, err));
        TRY(read_use(&f, &ret->use, err));
        TRY(read_image(j, &f, ret, err));
        if (f.above)
                job_log(j,
                        "warning: %s is only a backing file of guest %s, which keeps using it. The copy lacks what "
                        "that guest has written: to move its disk, use `pvesm guest move`",
                        path, f.above->id);
        JSON_SET(name, J_UINT("vmid", move_find_vmid(job_get_core(j), &f.guests, path)));
        volume_name_read(name, &ret->name);
        ret->volid = xstrdup(ret->use.disk.path ?: path);
        return source_read_listed_layers(j, ret, err);
}
