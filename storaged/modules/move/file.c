/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest can write any header into a raw disk, so the format of a guest's disk comes from the guest's definition. An
 * image without a guest is foreign: it must be intact, and must not refer to other files.
 */
#include "modules/move/file.h"

#include <inttypes.h>
#include <sys/param.h>

#include "access/access.h"
#include "base/macro.h"
#include "core/job/thread.h"
#include "core/storage/storage.h"
#include "modules/guest/agent.h"
#include "modules/guest/guest.h"
#include "modules/guest/host-disk.h"
#include "modules/guest/overlays.h"
#include "modules/guest/places.h"
#include "modules/move/parts.h"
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
        char *path;            /* of the archive, if it is inside one */
        uint64_t offset, size; /* there */
        json_object *found;    /* from helpers/guest/image-file.h */
        char *device_id;
        Inventory guests;
        const Guest *above; /* one of them that has it as a backing file */
        bool is_needed;     /* by any of them, in any way */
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
        int r = job_run(j, argv, TOOL_TIMEOUT_S, ret, err);

        return r < 0 || ret->status == 0 ? r : error_set(err, -EINVAL, "can't read %s: %s", name, ret->last_error);
}

/* --- appliances */

static int fail_without_disk(const char *name, struct storaged_error *err)
{
        return error_set(err, -ENOENT, "can't read a disk inside %s: unpack it with `tar -xf`", name);
}

/* Appends its disks to `names`, and finds f->name among them. */
static int read_archive(Job *j, File *f, StrList *names, struct storaged_error *err)
{
        const char *argv[] = { "env", "LC_ALL=C", "tar", "-tvR", "--numeric-owner", "--quoting-style=literal",
                               "-f",  f->path,    NULL };
        AUTO(proc_result_deinit) ProcResult list = PROC_RESULT_INIT;
        int r = run_tool(j, argv, f->path, &list, err);

        for (char *rest = list.out; r >= 0 && rest;) {
                const char *line = strsep(&rest, "\n");
                AUTO(freep) char *name = NULL;
                uint64_t block, size;
                int end = 0;

                if (sscanf(line, "block %" SCNu64 ": -%*s %*s %" SCNu64 " %*s %*s %n", &block, &size, &end) != 2 ||
                    end == 0 || str_skip(volid_get_file_name(line + end), "._") || HAS_SUFFIX(line, OTHER_SUFFIXES))
                        continue;
                if (!HAS_SUFFIX(line, DISK_SUFFIXES)) { /* it may be a disk in chunks */
                        r = size < SMALLEST_DISK ? 0 : fail_without_disk(f->path, err);
                        continue;
                }
                r = move_check_memory(str_printf(&name, "%s/%s", f->path, line + end) ?: strlist_adds(names, name),
                                      err);
                if (str_eq(name, f->name)) {
                        f->offset = (block + 1) * TAR_BLOCK;
                        f->size = size;
                }
        }
        return r;
}

/* A line is "SHA256(NAME)= HEX". People edit the description, so only the disks are compared. */
static int check_digest(Job *j, const char *path, const char *line, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult sum = PROC_RESULT_INIT;
        char bits[4], name[256], hex[129], command[32];
        int r;

        if (sscanf(line, "SHA%3[0-9] (%255[^=]= %128s", bits, name, hex) != 3 || !strchr(name, ')'))
                return 0;
        *strrchr(name, ')') = '\0';
        if (!HAS_SUFFIX(name, DISK_SUFFIXES))
                return 0;
        job_log(j, "comparing %s with the manifest", name);
        (void) snprintf(command, sizeof(command), "--to-command=sha%ssum", bits);
        r = job_run(j, (const char *[]) { "tar", "-xf", path, command, "--no-anchored", "--", name, NULL },
                    DIGEST_TIMEOUT_S, &sum, err);
        if (r < 0 || (sum.status == 0 && strcasestr(sum.out ?: "", hex)))
                return r;
        return error_set(err, -EBADMSG, "%s in %s does not match the manifest: download it again", name, path);
}

static int check_manifest(Job *j, const char *path, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult manifest = PROC_RESULT_INIT; /* it is optional */
        int r = job_run(
                j,
                (const char *[]) { "tar", "-xOf", path, "--exclude=._*", "--wildcards", "--ignore-case", "*.mf", NULL },
                TOOL_TIMEOUT_S, &manifest, err);

        for (char *rest = manifest.out; r >= 0 && rest;)
                r = check_digest(j, path, strsep(&rest, "\n"), err);
        return r;
}

static int locate(Job *j, File *f, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList members = STRLIST_INIT;
        const char *inside = strstr(f->name, ".ova/");
        int r;

        f->path = strndup(f->name, inside ? (size_t) (inside - f->name) + strlen(".ova") : strlen(f->name));
        if (!f->path || !inside)
                return f->path ? 0 : error_oom(err);
        r = read_archive(j, f, &members, err);
        return r < 0 || f->offset > 0 ? r : fail_without_disk(f->path, err);
}

/* --- what a request means */

static int add_path(Job *j, const char *path, StrList *sources, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(disk_ref_deinit) DiskRef place = { 0 };
        AUTO_JSON *name = NULL;
        size_t n_before = sources->n;
        int r;

        if (str_ends_with(path, ".ova")) {
                r = read_archive(j, &(File) { .path = (char *) path }, sources, err);
                if (r >= 0 && job_get_upid(j))
                        r = check_manifest(j, path, err);
                return r < 0 || sources->n > n_before ? r : fail_without_disk(path, err);
        }
        r = job_guest_locate(j, path, &place, err) ?: job_guest_choose_volume(j, &place, err);
        if (r >= 0 && place.volid && volume_info(job_get_core(j), place.volid, &name, &ignored) >= 0 &&
            str_eq(json_get_string(name, "vtype"), "images"))
                path = place.volid;
        /* A logical volume that was named by hand stays active when its lease ends. */
        else if (r >= 0 && place.volid && path_is_device(path) && access(path, F_OK) < 0)
                r = move_do(j, VOLUME_ACTIVATE, place.volid, err) ?: move_do(j, VOLUME_DEACTIVATE, place.volid, err);
        return r < 0 ? r : move_check_memory(strlist_adds(sources, path), err);
}

/* An RBD image has no path, so it moves by its id, like a volume. */
static int add_named_by_hand(Job *j, const char *volid, StrList *sources, struct storaged_error *err)
{
        AUTO(places_deinit) Places places = { 0 };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(locations_deinit) Locations found = { 0 };
        int r = move_check_memory(places_collect(job_get_core(j), NULL, &places) ?: strlist_adds(&names, volid), err);

        if (r >= 0)
                r = job_guest_locate_all(j, &(LocateQuery) { &places, &names, .with_ids = true }, &found, err);
        if (r < 0)
                return r;
        return found.n > 0 && path_is_local(found.items[0].path) ? add_path(j, found.items[0].path, sources, err)
                                                                 : move_check_memory(strlist_adds(sources, volid), err);
}

static int list_sources(Job *j, const MoveSpec *spec, StrList *ret, struct storaged_error *err)
{
        int r = 0;

        for (const char *const *source = spec->volumes; r >= 0 && *source; source++) {
                AUTO(freep) char *upload = NULL;

                if (path_is_local(*source))
                        r = add_path(j, *source, ret, err);
                else if (volume_is_lease_only(job_get_core(j), *source))
                        r = add_named_by_hand(j, *source, ret, err);
                else if (spec->vmid > 0 && str_skip(strchrnul(*source, ':'), ":import/"))
                        r = move_do(j, VOLUME_STAT, *source, err) ?: move_read_path(j, *source, &upload, err) ?: add_path(j, upload, ret, err);
                else
                        r = move_check_memory(strlist_adds(ret, *source), err);
        }
        return r;
}

static uint32_t vmid_of(Core *c, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *name = NULL;

        return volid && volume_info(c, volid, &name, &ignored) >= 0 ? (uint32_t) json_get_uint(name, "vmid", 0) : 0;
}

static int add_number(json_object *taken, uint64_t number)
{
        char text[24];

        (void) snprintf(text, sizeof(text), "%" PRIu64, number);
        return json_add_bool01(taken, text, true);
}

/* Whoever has rights on a number would get them on the new disk. */
static int add_permitted(const UserConfig *u, json_object *taken)
{
        int r = 0;

        for (size_t i = 0; u && i < u->acls.n; i++)
                r = r ?: json_add_bool01(taken, str_skip(((Acl *) u->acls.items[i])->path, "/vms/") ?: "", true);
        for (size_t i = 0; u && i < u->pools.n; i++)
                VEC_EACH (guest, &((Pool *) u->pools.items[i])->guests)
                        r = r ?: json_add_bool01(taken, *guest, true);
        return r;
}

/* A storage that is down must not hold up the move. */
static int add_owners(Job *j, json_object *taken)
{
        Core *c = job_get_core(j);
        int r = 0;

        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                const StorageConfig *s = core_find_usable(c, c->config->storages[i]->id, NULL);
                AUTO_JSON *volumes = NULL;

                if (s && (s->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)) &&
                    storage_get_status(c, s)->state != STORAGE_UNRESPONSIVE)
                        (void) move_call(j, VOLUME_LIST, s->id, json_object_new_object(), &volumes, &ignored);
                JSON_EACH (row, volumes)
                        r = r ?: add_number(taken, json_get_uint(row, "vmid", 0));
        }
        return r;
}

int move_choose_vmid(Job *j, uint32_t *ret, struct storaged_error *err)
{
        AUTO_JSON *taken = json_object_new_object();
        AUTO(inventory_deinit) Inventory guests = { 0 };
        Core *c = job_get_core(j);
        char text[24];
        int r = job_guests_recorded(j, &guests, err);

        if (r < 0)
                return r;
        r = add_owners(j, taken) ?: add_permitted(access_get_users(c), taken);
        INVENTORY_EACH (g, &guests) {
                r = r ?: json_add_bool01(taken, g->id, true);
                GUEST_EACH_DISK_REF (n, g)
                        r = r ?: add_number(taken, vmid_of(c, n->volid));
        }
        for (*ret = FIRST_VMID; snprintf(text, sizeof(text), "%u", *ret) > 0 && json_get(taken, text);)
                ++*ret;
        return move_check_memory(r, err);
}

int move_file_complete(Job *j, MoveSpec *spec, StrList *sources, struct storaged_error *err)
{
        int r = list_sources(j, spec, sources, err);

        spec->volumes = (const char *const *) sources->items;
        VEC_EACH (source, sources)
                if (r >= 0 && spec->vmid == 0 &&
                    (path_is_local(*source) || volume_is_lease_only(job_get_core(j), *source)))
                        r = move_choose_vmid(j, &spec->vmid, err);
        return r;
}

/* --- who has it */

static int inspect(Job *j, File *f, struct storaged_error *err)
{
        AUTO_JSON *args = json_with(TEXTS("path", f->path), "offset", json_object_new_uint64(f->offset));
        int r = args ? 0 : -ENOMEM;

        INVENTORY_EACH (g, &f->guests)
                GUEST_EACH_DISK_REF (n, g)
                        if (r >= 0 && path_is_local(n->path) && str_eq(g->node, job_get_core(j)->node))
                                r = json_push_unique(json_ensure(args, "names", json_object_new_array), n->path);
        return r < 0 ? error_oom(err) : job_agent(j, AGENT_QEMU, "inspect-file", NULL, args, &f->found, err);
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

/* A node that is offline or older gives only the path. Those by ID mean the same on all nodes. */
static bool is_same_elsewhere(const File *f, const DiskRef *n)
{
        if (n->device_id)
                return str_eq(n->device_id, f->device_id);
        return str_eq(n->path, f->path) &&
               (json_get_bool(f->found, "network", false) || (f->device_id && strstr(f->path, "/by-id/")));
}

/* Gives each guest that would have to follow the file its name as an id, so that the rules for volumes apply. */
static int find_guests(Job *j, File *f, struct storaged_error *err)
{
        InventoryQuery query = { INVENTORY_ALL, .with_layers = true };
        AUTO(disk_ref_deinit) DiskRef place = { 0 };
        const char *here = job_get_core(j)->node;
        int r = locate(j, f, err) ?: inspect(j, f, err) ?: job_guest_locate(j, f->path, &place, err);
        const bool is_network = json_get_bool(f->found, "network", false);

        json_object_put(TAKE(f->found));
        if (r >= 0)
                r = move_check_memory(host_disk_identify(job_get_core(j)->paths.root, f->path, &f->device_id), err);
        query.node = place.volid || is_network || f->device_id ? NULL : here;
        r = r ?: job_inventory(j, &query, &f->guests, err) ?: inspect(j, f, err);
        INVENTORY_EACH (g, &f->guests)
                GUEST_EACH_DISK_REF (n, g) {
                        const StorageConfig *s = place.volid ? move_find_storage(j, place.volid, NULL) : NULL;
                        bool is_same = str_eq(g->node, here)
                                               ? json_get(json_get(f->found, "same"), n->path ?: "") != NULL
                                               : is_same_elsewhere(f, n);

                        if (r < 0 || !(is_same || (s && s->is_shared && disk_ref_has_id(n, place.volid))))
                                continue;
                        f->is_needed = true;
                        if (n->role == DISK_REF_BACKING)
                                f->above = g;
                        if (n->role != DISK_REF_BACKING && n->role != DISK_REF_ARGUMENT)
                                r = move_check_memory(strlist_adds(&n->aliases, f->name)
                                                              ?: str_set(&n->pinned, n->pinned ?: why_pinned(g, n)),
                                                      err);
                }
        return r;
}

static int read_use(const File *f, GuestUse *ret, struct storaged_error *err)
{
        AUTO_JSON *use = NULL;
        int r = guest_find_use(&f->guests, f->name, &use, err) ?: move_check_memory(guest_use_read(use, ret), err);

        if (r < 0 || ret->guest.is_running)
                return r;
        if (json_get(f->found, "writer"))
                return error_set(err, -EBUSY, "process %" PRIu64 " has %s open for writing: stop it first",
                                 json_get_uint(f->found, "writer", 0), f->path);
        return json_get_bool(f->found, "mounted", false)
                       ? error_set(err, -EBUSY, "%s is mounted, or another device is built on it: release it first",
                                   f->path)
                       : 0;
}

int move_file_find_use(Job *j, const char *path, GuestUse *ret, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };

        return find_guests(j, &f, err) ?: read_use(&f, ret, err);
}

int move_file_stat(Job *j, const char *path, VolumeStat *ret, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };
        int r = locate(j, &f, err) ?: inspect(j, &f, err);

        volume_stat_read(f.found, ret);
        return r;
}

int move_file_remove(Job *j, const char *path, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };
        AUTO_JSON *args = TEXTS("path", path);
        int r = args ? find_guests(j, &f, err) ?: job_find_overlays(j, NULL, &f.guests, err) : error_oom(err);

        VEC_EACH (n, &f.guests.overlays)
                if (r >= 0 && json_push_unique(json_ensure(args, "bases", json_object_new_array), n->path ?: "") < 0)
                        return error_oom(err);
        if (r >= 0 && f.is_needed)
                return error_set(err, -EBUSY, "%s is still open, or a guest or another image needs it", path);
        return r < 0 ? r : job_agent(j, AGENT_QEMU, "remove-file", NULL, args, NULL, err);
}

/* --- what it is */

/* The name by which QEMU opens it. The caller frees it; NULL: out of memory. */
static char *make_qemu_name(const File *f)
{
        json_object *part = json_with(TEXTS("driver", "raw"), "file", TEXTS("driver", "file", "filename", f->path));
        AUTO_JSON *top = NULL;
        char *name = NULL;

        part = json_with(part, "offset", json_object_new_uint64(f->offset));
        part = json_with(part, "size", json_object_new_uint64((f->size + TAR_BLOCK - 1) / TAR_BLOCK * TAR_BLOCK));
        top = json_with(json_object_new_object(), "file", part);
        if (top)
                (void) (f->offset > 0 ? str_printf(&name, "json:%s", json_text(top)) : str_set(&name, f->path));
        return name;
}

static int check_foreign(Job *j, const File *f, const char *qemu_name, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult check = PROC_RESULT_INIT;
        int r;

        if (json_get_bool(f->found, "archive", false) || HAS_SUFFIX(f->name, ".lzo", ".ovf", ".iso"))
                return error_set(err, -EINVAL, "%s is not a disk image: unpack it, or name the disk itself", f->name);
        if (json_get_bool(f->found, "truncated", false))
                return error_set(err, -EINVAL, "can't read %s: %s", f->name, "it is truncated");
        if (json_get_bool(f->found, "refers", true))
                return error_set(err, -EINVAL,
                                 "%s has an invalid header, or refers to other files: if you trust it, make one file "
                                 "of it with `qemu-img convert`",
                                 f->name);
        r = job_run(j, (const char *[]) { "qemu-img", "check", "-q", "--", qemu_name, NULL }, TOOL_TIMEOUT_S, &check,
                    err);
        if (r < 0 || check.status == 0 || check.status == CHECK_FOUND_LEAKS || check.status == CHECK_UNSUPPORTED)
                return r;
        if (check.status == CHECK_FOUND_ERRORS)
                return error_set(err, -EINVAL, "can't read %s: %s", f->name,
                                 "it has errors: if its host has crashed, run `qemu-img check -r all` on it");
        return error_set(err, -EINVAL, "can't read %s: %s", f->name, check.last_error);
}

/* QEMU takes whatever it does not recognize for raw. */
static int check_raw(const File *f, struct storaged_error *err)
{
        const char *format = json_get_string(f->found, "resembles") ?: HAS_SUFFIX(f->name, ".vhd") ? "vpc" : NULL;
        const bool is_said = HAS_SUFFIX(f->name, ".raw", "-flat.vmdk");

        if (format)
                return error_set(err, -EINVAL,
                                 "%s seems to be in format %s: make a qcow2 file of it with `qemu-img convert -f %s`",
                                 f->name, format, format);
        if (!is_said && (HAS_SUFFIX(f->name, ".qcow2", ".vmdk", ".vhdx", ".vdi") ||
                         (f->size ?: json_get_uint(f->found, "file-size", 0)) % 512 != 0))
                return error_set(err, -EINVAL, "%s is not a disk image: unpack it, or name the disk itself", f->name);
        return 0;
}

/* `layers`: what `qemu-img info` says of it and its backing files. */
static int take_layers(const File *f, json_object *layers, const char *qemu_name, Source *s, struct storaged_error *err)
{
        json_object *top = json_get_row(layers, 0);
        uint64_t used = 0;
        int r = 0;

        JSON_EACH (layer, layers) {
                used += json_get_uint(layer, "actual-size", 0);
                if (json_get(layer, "backing-filename") && !s->use.guest.is_running &&
                    (s->use.disk.has_fixed_chain || !json_get(layer, "backing-filename-format")))
                        return error_set(
                                err, -EINVAL,
                                "only the running guest knows the backing files of %s: start it, then repeat the move",
                                f->name);
        }
        JSON_EACH (snapshot, json_get(top, "snapshots"))
                r = r ?: strlist_adds(&s->snapshots, json_get_string(snapshot, "name") ?: "");
        if (r >= 0 && !json_get_bool(f->found, "device", false))
                r = json_add_uint(f->found, "used", f->size ?: used);
        if (r >= 0 && json_get(json_get(json_get(top, "format-specific"), "data"), "bitmaps"))
                r = json_add_bool01(f->found, "bitmaps", true);
        if (r >= 0 && json_get_bool(top, "encrypted", false))
                r = json_add_bool01(f->found, "image-encrypted", true);
        if (r < 0 || json_add_string(f->found, "format", json_get_string(top, "format")) < 0 ||
            json_add_string(f->found, "path", qemu_name) < 0 ||
            json_add_uint(f->found, "size", json_get_uint(top, "virtual-size", 0)) < 0)
                return error_oom(err);
        volume_stat_read(f->found, &s->stat);
        if (s->stat.size == 0)
                return error_set(err, -EINVAL, "%s is not a disk image: unpack it, or name the disk itself", f->name);
        return !s->use.has_disk && str_eq(s->stat.format, "raw") ? check_raw(f, err) : 0;
}

static int read_image(Job *j, const File *f, Source *s, struct storaged_error *err)
{
        const bool is_raw = (json_get_bool(f->found, "device", false) && !str_ends_with(f->name, ".qcow2")) ||
                            HAS_SUFFIX(f->name, ".raw", "-flat.vmdk");
        const char *format = s->use.disk.format ?: is_raw ? "raw" : NULL;
        AUTO(freep) char *name = make_qemu_name(f);
        const char *argv[] = { "qemu-img",           "info", "-U", "--backing-chain", "--output=json", name,
                               format ? "-f" : NULL, format, NULL };
        AUTO(proc_result_deinit) ProcResult info = PROC_RESULT_INIT;
        AUTO_JSON *layers = NULL;
        int r = !name ? error_oom(err) : format ? 0 : check_foreign(j, f, name, err);

        if (r >= 0)
                r = run_tool(j, argv, f->name, &info, err);
        if (r >= 0 && json_parse(info.out, info.out_len, &layers) < 0)
                return error_set(err, -EBADMSG, "can't read %s: %s", f->name, "invalid output of qemu-img");
        return r < 0 ? r : take_layers(f, layers, name, s, err);
}

uint32_t move_find_vmid(Core *c, const Inventory *guests, const char *name)
{
        INVENTORY_EACH (g, guests)
                if (guest_find_disk_ref(g, name))
                        GUEST_EACH_DISK_REF (n, g)
                                if (disk_ref_is_drive(n) && disk_ref_is_unshared(n) && vmid_of(c, n->volid) > 0)
                                        return vmid_of(c, n->volid);
        return 0;
}

int move_file_read(Job *j, const char *path, Source *ret, struct storaged_error *err)
{
        AUTO(file_deinit) File f = { path };
        AUTO_JSON *name = TEXTS("storage", "", "vtype", "images");
        int r;

        *ret = (Source) { .use.guest.owner = GUEST_NONE };
        r = find_guests(j, &f, err) ?: read_use(&f, &ret->use, err) ?: read_image(j, &f, ret, err);
        if (r < 0)
                return r;
        if (f.above)
                job_log(j,
                        "warning: %s is only a backing file of guest %s, which keeps using it. The copy lacks what "
                        "that guest has written: to move its disk, use `pvesm guest move`",
                        path, f.above->id);
        if (json_add_uint(name, "vmid", move_find_vmid(job_get_core(j), &f.guests, path)) < 0)
                return error_oom(err);
        volume_name_read(name, &ret->name);
        return move_set_text(&ret->volid, ret->use.disk.path ?: path, err);
}
