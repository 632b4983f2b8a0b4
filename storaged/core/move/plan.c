/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides whether and how a volume can move to a storage. A move and its dry run use the same row. */
#include "core/move/parts.h"

#include <inttypes.h>
#include <sys/param.h>

#include "access/access.h"
#include "core/config/config.h"
#include "core/guest/places.h"
#include "core/nodes/nodes.h"
#include "core/storage/draining.h"
#include "core/storage/status.h"
#include "host/args.h"
#include "wire/volname.h"

/* After a mirror, the guest sees the disk's size and not what the target has rounded it up to. */
#define FILE_ROUNDING_BYTES UINT64_C(1024)
#define ROUNDING_BYTES (UINT64_C(1) << 20)
#define LVM_ROUNDING_BYTES (UINT64_C(64) << 20)

typedef struct Plan {
        Core *core;
        const MoveSpec *spec;
        json_object *source, *stat, *use, *status;
        const StorageConfig *from, *to;
        const char *volid, *old_format;
        size_t n_snapshots;
        bool is_running;

        const char *format, *stream; /* stream: that carries the volume as it is; NULL: it is copied by blocks */
        const char *loss;            /* why its snapshots can't go along */
        bool is_linked;
        uint64_t needed;
        const char *code, *remedy, *node;
        struct storaged_error why;
} Plan;

__attribute__((format(printf, 4, 5))) static bool refuse(Plan *p, const char *code, const char *remedy, const char *fmt,
                                                         ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(&p->why, -EINVAL, NULL, fmt, ap);
        va_end(ap);
        p->code = code;
        p->remedy = remedy;
        return false;
}

static bool has_chains(const StorageConfig *s)
{
        return str_eq(storage_config_get(s, "snapshot-as-volume-chain"), "1");
}

static bool has_format(const StorageConfig *s, const char *format)
{
        return (s->type->formats & format_from_string(format)) &&
               (s->type->naming != STORAGED_NAMING_LVM || !str_eq(format, "qcow2") || has_chains(s));
}

static bool has_feature(const StorageConfig *s, const char *format, uint32_t feature)
{
        const Feature *f = type_find_feature(s->type, format, false);

        return f && (f->current & feature) && has_format(s, format);
}

static bool check_mark(Plan *p)
{
        json_object *mark = json_get(p->source, "mark");

        if (marks_is_stale(mark, p->stat))
                return refuse(p, "changed", "delete it with `pvesm free`, or keep it with `pvesm unmark`",
                              "it has moved to '%s', but was changed or replaced since", json_get_string(mark, "to"));
        if (str_eq(json_get_string(mark, "state"), "moved"))
                return refuse(p, "moved", "delete it with `pvesm free`", "it is the old copy of '%s'",
                              json_get_string(mark, "to"));
        if (mark)
                return refuse(p, "moving", "wait for that move, or stop its task",
                              "it is part of an unfinished move on node '%s'", json_get_string(mark, "node"));
        return true;
}

static bool check_link(Plan *p)
{
        return !json_get(p->source, "is_link") ||
               refuse(p, "link", "make the same link on the other storage with `ln -s`", "it is a symbolic link");
}

static bool check_backing(Plan *p)
{
        const char *parent = json_get_string(p->stat, "parent"), *overlay = json_get_string(p->source, "overlay");

        if (overlay)
                return refuse(p, "backing", "detach that one with `qemu-img rebase -b ''` or `qemu-img convert`",
                              "the image %s is built on it", overlay);
        if (parent && !p->is_running && p->from->type->naming == STORAGED_NAMING_FILE && !strstr(parent, "base-") &&
            !str_skip(parent, "snap-"))
                return refuse(p, "backing", "detach it with `qemu-img rebase -b ''`",
                              "its backing file '%s' is not a template", parent);
        return true;
}

static bool check_storage(Plan *p)
{
        const char *id = json_get_string(p->status, "storage"), *reason = json_get_string(p->status, "reason");
        const char *content = json_get_string(json_get(p->source, "name"), "vtype");
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (str_eq(id, p->from->id))
                return refuse(p, "same-storage", "choose another storage", "it is on storage '%s' already", id);
        p->to = core_find_usable(p->core, id, &why);
        if (!p->to || draining_check(p->core, id, &why) < 0 || node_check_quorum(p->core, p->to, &why) < 0 ||
            node_check_quorum(p->core, p->from, &why) < 0)
                return refuse(p, "unusable", "see `pvesm status`", "%s", why.text);
        if (source_is_image(p->source))
                content = str_eq(json_get_string(p->use, "type"), "lxc") || str_eq(p->old_format, "subvol") ||
                                          !(p->from->contents & STORAGED_CONTENT_IMAGES)
                                  ? "rootdir"
                                  : "images";
        if (!(p->to->contents & content_from_string(content)))
                return refuse(p, "content", "allow it with `pvesm set --content`, or choose another storage",
                              "storage '%s' does not hold content '%s'", id, content);
        if (!json_get_bool(p->status, "active", false) && !str_eq(json_get_string(p->status, "state"), "unknown"))
                return refuse(p, "unusable", "see `pvesm doctor`", "storage '%s' is not active: %s", id,
                              reason ? reason : "it does not answer");
        if (!type_has_op(p->to->type, SCHEMA_OP_ALLOC) || !type_has_op(p->to->type, SCHEMA_OP_RENAME))
                return refuse(p, "unsupported", "choose another storage", "type '%s' can't create and rename volumes",
                              p->to->type_name);
        if (source_is_image(p->source) &&
            !json_get_uint(json_get(p->source, "name"), "vmid", json_get_uint(p->use, "vmid", 0)))
                return refuse(p, "unsupported", "use `pvesm copy` with a name for the copy",
                              "it belongs to no guest with a VMID");
        return true;
}

static bool guest_accepts(const Plan *p, const char *format)
{
        json_object *formats = json_get(p->use, "formats");

        for (size_t i = 0; i < json_count_rows(formats); i++)
                if (str_eq(json_object_get_string(json_get_row(formats, i)), format))
                        return true;
        return !formats || str_eq(format, p->old_format);
}

static bool choose_format(Plan *p)
{
        const char *wish = p->spec->format;
        bool is_disk = source_is_image(p->source) && !str_eq(p->old_format, "subvol");

        if (!p->old_format || str_eq(p->old_format, "invalid"))
                return refuse(p, "format", "run `qemu-img check` on it", "its header can't be read");
        if (json_get(p->stat, "image-encrypted"))
                return refuse(p, "format", "copy its file, and change the guest by hand",
                              "it is encrypted, and storaged has no key");
        if (json_get(p->stat, "data-file"))
                return refuse(p, "format", "make one file of it with `qemu-img convert`",
                              "it keeps its data in another file");
        if (wish && !str_eq(wish, p->old_format) && !is_disk)
                return refuse(p, "format", "leave the format out", "format '%s' can't be converted", p->old_format);
        p->format = wish ? wish : p->old_format;
        if (!is_disk)
                p->stream = source_is_image(p->source) ? "tar+size" : "raw+size";
        else if (!wish && p->n_snapshots > 0 && has_feature(p->to, "qcow2", STORAGED_FEATURE_SNAPSHOT) &&
                 guest_accepts(p, "qcow2"))
                p->format = "qcow2";
        else if (!wish && !has_format(p->to, p->format))
                p->format = format_to_string(p->to->type->default_format);
        if (source_is_image(p->source) && !has_format(p->to, p->format))
                return refuse(p, "format", "choose another format or storage", "storage '%s' has no format '%s'",
                              p->to->id, p->format);
        if (is_disk && !guest_accepts(p, p->format))
                return refuse(p, "format", "leave the format out", "guest %s can't use it in format '%s'",
                              json_get_string(p->use, "id"), p->format);
        return true;
}

/* A clone of files is always qcow2. */
static void choose_link(Plan *p)
{
        const char *base = json_get_string(p->source, "base"), *rest = base ? str_skip(base, p->to->id) : NULL;
        const char *format = p->to->type->naming == STORAGED_NAMING_FILE ? "qcow2" : "raw";

        p->is_linked = rest && *rest == ':' && strstr(rest, "base-") && !p->is_running && !p->stream &&
                       !source_is_template(p->source) && type_has_op(p->to->type, SCHEMA_OP_CLONE) &&
                       (!p->spec->format || str_eq(p->spec->format, format));
        if (p->is_linked)
                p->format = format;
}

/* QEMU accepts any name. A snapshot that is recreated has to follow stricter rules than one that is only read. */
static bool has_valid_names(const Plan *p, bool (*is_valid)(const char *name))
{
        for (size_t i = 0; i < p->n_snapshots; i++)
                if (!is_valid(json_object_get_string(json_get_row(json_get(p->source, "snapshots"), i))))
                        return false;
        return true;
}

static void choose_snapshots(Plan *p)
{
        const Feature *from = type_find_feature(p->from->type, p->old_format, false);
        const Feature *to = type_find_feature(p->to->type, p->format, false);
        bool is_file = p->from->type->naming == STORAGED_NAMING_FILE;

        if (p->n_snapshots == 0)
                return;
        if (!from || !has_feature(p->to, p->format, STORAGED_FEATURE_SNAPSHOT))
                p->loss = "the target has no snapshots in this format";
        else if (source_is_template(p->source))
                p->loss = "a new template can't have snapshots";
        else if (p->is_running && !str_eq(json_get_string(p->use, "owner"), "qemu"))
                p->loss = "the guest's manager copies only the current state while the guest runs";
        else if (json_get(p->stat, "inner-snapshots"))
                p->loss = "the files of its chain contain further snapshots, which `qemu-img snapshot -l` shows";
        else if (p->is_running && is_file && !json_get(p->stat, "chain-used"))
                p->loss = "snapshots inside a qcow2 file can't be read while the guest runs";
        else if (!p->is_running && !p->is_linked && !json_get(p->stat, "parent") && !has_chains(p->from) &&
                 has_valid_names(p, args_is_snapshot) && !has_chains(p->to) && *to->exports_with_snapshots &&
                 str_eq(from->exports_with_snapshots, to->exports_with_snapshots))
                p->stream = to->exports_with_snapshots;
        else if (!has_valid_names(p, snapshot_name_is_valid))
                p->loss = "one has a name that is not 2 to 40 letters, digits, - or _, beginning with a letter";
        else if (json_get(p->source, "has_vmstate"))
                p->loss = "they contain the guest's memory, which only a copy of the whole qcow2 file keeps";
}

static bool check_guest(Plan *p)
{
        const char *holder = json_get_string(p->source, "holder"), *id = json_get_string(p->use, "id");
        const char *node = json_get_string(p->use, "node"), *problem = json_get_string(p->use, "problem");
        json_object *disk = json_get(p->use, "disk");

        p->node = holder && !str_eq(holder, p->core->node) ? holder
                  : node && !str_eq(node, p->core->node)   ? node
                                                           : NULL;
        if (p->node)
                return refuse(p, "elsewhere", "move it there, with --node", "it is used on node '%s'", p->node);
        if (json_get(p->source, "problem"))
                return refuse(p, "in-use", "see `pvesm guest list`", "%s", json_get_string(p->source, "problem"));
        if (json_get(p->use, "lock"))
                return refuse(p, "in-use", "wait until it is unlocked", "guest %s is locked (%s)", id,
                              json_get_string(p->use, "lock"));
        if (json_get(p->use, "needs_file") && p->to->type->naming != STORAGED_NAMING_FILE)
                return refuse(p, "format", "choose a directory or NFS storage",
                              "it holds the UEFI variables of guest %s, which must stay a file", id);
        if (!p->is_running && source_is_image(p->source) && json_get(disk, "format") &&
            !str_eq(json_get_string(disk, "format"), p->old_format))
                return refuse(p, "format", "use `pvesm copy`, and change the guest by hand",
                              "guest %s uses it as %s, but it is listed as %s", id, json_get_string(disk, "format"),
                              p->old_format);
        if (!p->is_running)
                return true;
        if (problem)
                return refuse(p, "in-use", "stop the guest", "guest %s: %s", id, problem);
        if (!disk || p->stream || !mirror_has_driver(p->use) || !str_eq(json_get_string(p->use, "type"), "qemu") ||
            !source_needs_lease(p->source) || str_eq(json_get_string(disk, "key"), "tpmstate0") ||
            json_get_bool(disk, "readonly", false) || json_get_bool(disk, "cdrom", false) ||
            json_get_bool(disk, "shareable", false))
                return refuse(p, "in-use", "stop the guest, or detach the volume",
                              "guest %s runs, and only writable, unshared disks of virtual machines can be mirrored",
                              id);
        return true;
}

static uint64_t get_size(const Plan *p)
{
        return json_get_uint(p->stat, "size", json_get_uint(p->stat, "approximate-size", 0));
}

/* A mirror copies only what the guest sees. Proxmox VE shows only the used part of an EFI disk. */
static bool check_visible(Plan *p)
{
        uint64_t size = get_size(p), seen = json_get_uint(json_get(p->use, "disk"), "size", size);
        uint64_t rounding = p->from->type->naming == STORAGED_NAMING_LVM    ? LVM_ROUNDING_BYTES
                            : p->from->type->naming == STORAGED_NAMING_FILE ? FILE_ROUNDING_BYTES
                                                                            : ROUNDING_BYTES;

        if (p->is_running && seen + rounding <= size &&
            !str_eq(json_get_string(json_get(p->use, "disk"), "key"), "efidisk0"))
                return refuse(p, "in-use", "stop the guest, or tell it the volume's size",
                              "guest %s sees only %" PRIu64 " of its %" PRIu64 " MiB", json_get_string(p->use, "id"),
                              seen >> 20, size >> 20);
        return true;
}

/* What the volume takes now, with the snapshots in its chain and the part of its template that the copy has to hold. */
static uint64_t count_data(const Plan *p)
{
        uint64_t used = json_get_uint(p->stat, "used", get_size(p)) + json_get_uint(p->stat, "chain-used", 0);

        if (!p->is_linked)
                used += json_get_uint(p->source, "base_used", 0);
        if (p->n_snapshots == 0 || p->loss)
                return source_is_image(p->source) && get_size(p) > 0 ? MIN(used, get_size(p)) : used;
        /* A mirror shares data with the last snapshot only if it can copy just the top of a chain. */
        return p->is_running && !json_get(p->stat, "chain-used") ? used + MIN(used, get_size(p)) : used;
}

/* Older versions have no hole punching. Without a version, the server decides. */
static bool is_old_nfs(const StorageConfig *s)
{
        const char *version = strstr(storage_config_get(s, "options") ?: "", "vers=") ?: "";

        return str_eq(s->type_name, "nfs") &&
               (str_skip(version, "vers=3") || str_skip(version, "vers=4.0") || str_skip(version, "vers=4.1"));
}

/* Whether the mirror allocates its target where it zeroes it. */
static bool mirror_fills_holes(const Plan *p)
{
        const char *owner = json_get_string(p->use, "owner");
        bool is_raw_file = str_eq(p->format, "raw") && p->to->type->naming == STORAGED_NAMING_FILE;
        bool is_readable = str_eq(p->old_format, "raw") && (json_get_string(p->stat, "path") ?: "")[0] == '/';

        if (str_eq(p->to->type_name, "lvmthin")) /* a thin LV can't unmap zeroes */
                return true;
        if (str_eq(owner, "libvirt") && str_eq(p->format, "raw") && !json_get(json_get(p->use, "disk"), "unmaps"))
                return true;
        /* Proxmox VE skips the zeroing, and so do we if we can read the source ourselves. */
        return is_raw_file && is_old_nfs(p->to) && !str_eq(owner, "pve") && !(str_eq(owner, "qemu") && is_readable);
}

/* Proxmox VE gives a target the disk's settings since it uses -blockdev, with which drives have no name. */
static bool mirror_detects_zeroes(const Plan *p)
{
        const char *owner = json_get_string(p->use, "owner");
        json_object *disk = json_get(p->use, "disk");

        return str_eq(owner, "qemu") || json_get(disk, "detect-zeroes") ||
               (str_eq(owner, "pve") && !json_get(disk, "device"));
}

static bool is_preallocated(const Plan *p)
{
        const char *mode = storage_config_get(p->to, "preallocation");

        return (str_eq(mode, "full") || str_eq(mode, "falloc")) && !p->stream && !p->is_linked;
}

/* If it is not known how much of a thin volume is used, the move is tried. */
static bool check_space(Plan *p)
{
        bool is_thin = !source_is_image(p->source) || has_feature(p->to, p->format, STORAGED_FEATURE_SPARSEINIT);
        bool is_known = !is_thin || json_get(p->stat, "used") ||
                        !has_feature(p->from, p->old_format, STORAGED_FEATURE_SPARSEINIT);
        uint64_t avail = json_get_uint(p->status, "avail", 0);

        p->needed = is_thin ? count_data(p) : get_size(p) * (p->loss ? 1 : 1 + p->n_snapshots);
        /* Clusters that were preallocated count as data, although they are holes in the file. */
        if (is_thin && p->is_running && !mirror_detects_zeroes(p))
                p->needed = MAX(p->needed, MIN(get_size(p), json_get_uint(p->stat, "file-size", 0) +
                                                                    json_get_uint(p->source, "base_used", 0)));
        if (is_preallocated(p) || (p->is_running && mirror_fills_holes(p))) {
                p->needed = MAX(p->needed, get_size(p));
                is_known = true;
        }
        if (is_known && p->needed > avail && json_get_bool(p->status, "active", false))
                return refuse(p, "space", "free some space, or choose another storage",
                              "it needs %" PRIu64 " MiB, and storage '%s' has %" PRIu64 " MiB free",
                              (p->needed + (1 << 20) - 1) >> 20, p->to->id, avail >> 20);
        return true;
}

int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err)
{
        return access_require_content(c, user ?: ROOT_USER, storage, json_get_string(name, "vtype"),
                                      (uint32_t) json_get_uint(name, "vmid", 0), err);
}

int move_require_guests(Core *c, const char *user, json_object *use, struct storaged_error *err)
{
        const char *id = json_get_string(use, "id");
        json_object *followers = json_get(use, "followers");
        int r = id ? access_require_guest(c, user ?: ROOT_USER, id, err) : 0;

        for (size_t i = 0; r >= 0 && i < json_count_rows(followers); i++)
                r = move_require_guests(c, user, json_get_row(followers, i), err);
        return r;
}

static bool check_rights(Plan *p)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (move_require_target(p->core, p->spec->user, json_get(p->source, "name"), p->to->id, &why) < 0 ||
            move_require_guests(p->core, p->spec->user, p->use, &why) < 0)
                return refuse(p, "forbidden", "ask an administrator for this privilege", "%s", why.text);
        return true;
}

static void decide(Plan *p)
{
        if (!check_mark(p) || !check_link(p) || !check_storage(p) || !check_rights(p) || !check_backing(p) ||
            !choose_format(p))
                return;
        choose_link(p);
        choose_snapshots(p);
        if (check_guest(p) && check_visible(p) && check_space(p) && p->loss && !p->spec->drop_snapshots)
                (void) refuse(p, "snapshots", "use --drop-snapshots to move it without them",
                              "its snapshots can't go along: %s", p->loss);
}

static json_object *plan_to_json(const Plan *p)
{
        bool is_clone = json_get(json_get(p->source, "name"), "basename");
        json_object *snapshots = TEXTS("fate",
                                       p->n_snapshots == 0     ? "none"
                                       : p->loss || !p->format ? "lost"
                                                               : "moved",
                                       "reason", p->loss);
        json_object *row =
                TEXTS("storage", json_get_string(p->status, "storage"), "type", json_get_string(p->status, "type"));

        if (p->loss && json_get(p->source, "is_in_guest_snapshot"))
                snapshots = move_with(snapshots, "referenced", json_object_new_int(1));
        if (json_add_bool01(row, "possible", !p->code) < 0 || json_add_string(row, "code", p->code) < 0 ||
            json_add_text(row, "reason", p->why.text) < 0 || json_add_string(row, "remedy", p->remedy) < 0 ||
            json_add_string(row, "node", p->node) < 0 || json_add_string(row, "format", p->format) < 0 ||
            json_add_string(row, "method", p->is_running ? "mirror" : "copy") < 0 ||
            json_add_string(row, "stream", p->stream) < 0 ||
            json_add_string(row, "linked",
                            p->is_linked ? "kept"
                            : is_clone   ? "flattened"
                                         : NULL) < 0 ||
            json_add_uint(row, "size", get_size(p)) < 0 || json_add_uint(row, "needed", p->needed) < 0 ||
            json_add_uint(row, "avail", json_get_uint(p->status, "avail", 0)) < 0)
                json_object_put(TAKE(row));
        return move_with(row, "snapshots",
                         move_with(snapshots, "names", json_object_get(json_get(p->source, "snapshots"))));
}

/* This waits, like check_name(). */
static int check_place(Job *j, Plan *p, struct storaged_error *err)
{
        const char *id = json_get_string(p->status, "storage");
        int r = p->code || p->from->type->naming != p->to->type->naming ? 0 : job_is_also_on(j, p->volid, id, err);

        if (r > 0)
                (void) refuse(p, "same-place", "choose another storage",
                              "storage '%s' is the same place, and has this very volume", id);
        return r;
}

/* A file keeps its name. This waits, so afterwards the storages of the plan must not be used. */
static void check_name(Job *j, Plan *p)
{
        AUTO(freep) char *volid = NULL;

        if (p->code || source_is_image(p->source) ||
            str_printf(&volid, "%s%s", json_get_string(p->status, "storage"), strchr(p->volid, ':')) < 0)
                return;
        if (move_do(j, VOLUME_STAT, volid, &p->why) >= 0)
                (void) refuse(p, "exists", "delete one of the two", "volume '%s' exists already", volid);
        else
                p->why.text[0] = '\0';
}

static int read_status(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        JobCall *call;

        if (storage && !config_find(job_get_core(j)->config, storage))
                return error_set_param(err, -ENOENT, "target-storage", "storage '%s' does not exist", storage);
        call = job_call_new(j, err, "reading the status of the storages");
        if (!call)
                return err->code;
        status_query(job_get_core(j), &(StatusFilter) { .storage = storage, .is_fresh = storage != NULL },
                     job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, ret, err);
}

int plan_make(Job *j, const MoveSpec *spec, json_object *source, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *statuses = NULL, *rows = json_object_new_array();
        int r = read_status(j, spec->storage, &statuses, err);

        if (r >= 0 && spec->storage && json_count_rows(statuses) != 1)
                return error_set_param(err, -ENOENT, "target-storage", "storage '%s' is not available on this node",
                                       spec->storage);
        for (size_t i = 0; r >= 0 && i < json_count_rows(statuses); i++) {
                Plan p = { .core = job_get_core(j),
                           .spec = spec,
                           .source = source,
                           .stat = json_get(source, "row"),
                           .use = json_get(source, "use"),
                           .status = json_get_row(statuses, i),
                           .volid = json_get_string(source, "volid"),
                           .n_snapshots = json_count_rows(json_get(source, "snapshots")),
                           .why = STORAGED_ERROR_INIT };

                p.from = move_find_storage(j, p.volid, err);
                if (!p.from)
                        return err->code;
                p.old_format = json_get_string(p.stat, "format");
                p.is_running = json_get_bool(p.use, "running", false);
                decide(&p);
                if (check_place(j, &p, err) < 0)
                        return err->code;
                check_name(j, &p);
                r = move_check_memory(json_push(rows, plan_to_json(&p)), err);
        }
        if (r >= 0)
                *ret = TAKE(rows);
        return r;
}

int job_move_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *source = NULL;
        int r = source_read(j, spec->guests, spec->volumes[0], &source, err);

        return r < 0 ? r : plan_make(j, spec, source, ret, err);
}
