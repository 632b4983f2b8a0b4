/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes the stack of images below a disk of a QEMU guest without libvirt. Each layer is a qcow2 block node on top of
 * the block node of a device.
 *
 * The operation "pin" reopens the layers through symbolic links that stay valid when the images are renamed. QEMU can't
 * change the path of a node, nor reopen a node that it has named itself. So the paused guest is first "parked", which
 * means switched to an empty overlay. The overlay then gets the reopened layers as its backing chain, and is committed.
 * No data moves.
 */
#include "helpers/guest/stack.h"

#include <inttypes.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/proc.h"
#include "base/try.h"
#include "helpers/guest/block-job.h"
#include "wire/guest.h"
#include "wire/image/image.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PARKING "storaged-parking"
#define PROBE "storaged-probe"
#define NAME_SIZE 32

/* Iterates over a disk's layers from the top down. A layer is an object in the answer to query-blockstats. */
#define LAYER_EACH(layer, top) for (json_object *layer = (top); layer; layer = json_get(layer, "backing"))

typedef struct Stack {
        Qmp *qmp;
        pid_t pid;
        char parking[64]; /* the path of the empty overlay */
        json_object *args, **ret;
        json_object *devices, *nodes; /* the answers to query-blockstats and query-named-block-nodes */
        json_object *top;             /* the disk's top layer, borrowed from `devices` */
        struct storaged_error *err;
} Stack;

static void stack_deinit(Stack *s)
{
        json_object_put(TAKE(s->devices));
        json_object_put(TAKE(s->nodes));
}

/* Runs a QMP command, and takes the reference to `args`. */
static int execute(const Stack *s, const char *command, json_object *args, json_object **ret)
{
        AUTO_JSON *owned = args;

        return owned ? qmp_call(s->qmp, command, owned, ret, s->err) : error_oom(s->err);
}

/* Runs a QMP command, and ignores a refusal by QEMU. */
static int attempt(const Stack *s, const char *command, json_object *args)
{
        int r = execute(s, command, args, NULL);

        return r == -EREMOTEIO ? 0 : r;
}

static json_object *with_flag(json_object *o, const char *key, bool value)
{
        return JSON_WITH(o, J_BOOLEAN(key, value));
}

static json_object *with_no_backing(json_object *o)
{
        json_set_or_null(o, "backing", NULL);
        return o;
}

/* --- reading the block graph */

static const char *get_name(json_object *layer)
{
        return json_get_string(layer, "node-name") ?: "";
}

static json_object *get_node(const Stack *s, json_object *layer)
{
        return json_find_row(s->nodes, "node-name", get_name(layer));
}

static json_object *get_file(const Stack *s, json_object *layer)
{
        return get_node(s, json_get(layer, "parent"));
}

static const char *get_path(const Stack *s, json_object *layer)
{
        return json_get_string(get_file(s, layer), "file") ?: "";
}

static json_object *get_bitmaps(const Stack *s, const char *node)
{
        return json_get(json_find_row(s->nodes, "node-name", node), "dirty-bitmaps");
}

/*
 * Reads QEMU's devices and block nodes. The jobs and QEMU's version are checked first, because QEMU 7.2 crashes on this
 * query while a block-stream job is in the state "concluded". QEMU 10 does not.
 */
static int read_graph(Stack *s)
{
        AUTO_JSON *jobs = NULL, *version = NULL;

        stack_deinit(s);
        TRY(qmp_call(s->qmp, "query-jobs", NULL, &jobs, s->err));
        if (json_find_row(jobs, "type", "stream"))
                TRY(qmp_call(s->qmp, "query-version", NULL, &version, s->err));
        if (version && json_get_uint(json_get(version, "qemu"), "major", 0) < 10)
                return error_set(s->err, -EBUSY,
                                 MSG(QEMU_HAS_STREAM_JOB, "QEMU has a stream job: wait for it, and dismiss it"));
        TRY(qmp_call(s->qmp, "query-blockstats", NULL, &s->devices, s->err));
        return execute(s, "query-named-block-nodes", with_flag(json_empty_object(), "flat", true), &s->nodes);
}

static int find_top(Stack *s, json_object *args)
{
        const char *disk = json_get_string(args, "disk") ?: "?";

        s->top = json_find_row(s->devices, "device", disk);
        if (!s->top)
                s->top = json_find_row(s->devices, "qdev", disk);
        return s->top ? 0 : error_set(s->err, -ENODEV, MSG(NO_LONGER_HAS_DISK, "it no longer has the disk %s"), disk);
}

static int read_disk(Stack *s)
{
        TRY(read_graph(s));
        return find_top(s, s->args);
}

int stack_fix_names(Qmp *q, json_object *blocks, struct storaged_error *err)
{
        AUTO(stack_deinit) Stack s = { .qmp = q, .err = err };

        JSON_EACH (block, blocks) {
                json_object *medium = json_get(block, "inserted"), *node;
                const char *file = json_get_string(medium, "file") ?: "";

                if (!str_skip(file, "json:") || str_ends_with(file, "}"))
                        continue;
                if (!s.nodes)
                        TRY(read_graph(&s));
                node = json_find_row(s.devices, "node-name", get_name(medium));
                while (json_get(node, "parent")) /* descend through the filter and format nodes */
                        node = json_get(node, "parent");
                JSON_SET(medium, J_TEXT("file", json_get_string(get_node(&s, node), "file")));
        }
        return 0;
}

static bool sets_backing(const char *word)
{
        return strstr(word, "backing=") || strstr(word, "backing.") || strstr(word, "\"backing\"");
}

/*
 * Fails if QEMU's command line sets a disk's backing file. `backing: null` would hide a snapshot's data at the next
 * start, and QMP does not report that option.
 */
static int check_command_line(const Stack *s)
{
        AUTO(freep) char *text = NULL;
        const char *option = "";
        char path[64];
        size_t len = 0;
        int r;

        (void) snprintf(path, sizeof(path), "/proc/%d/cmdline", s->pid);
        r = fs_read_file(path, 4u << 20, &text, &len);
        if (r < 0)
                return error_set(s->err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r));
        for (const char *word = text; word < text + len; option = word, word += strlen(word) + 1)
                if ((str_ends_with(option, "-drive") || str_ends_with(option, "-blockdev")) && sets_backing(word))
                        return error_set(s->err, -EOPNOTSUPP,
                                         MSG(COMMAND_LINE_SETS_BACKING,
                                             "its command line sets 'backing', so its next start would use the wrong "
                                             "layers: restart it without that option"));
        return 0;
}

/* Returns the user that QEMU runs as, which is not root after -runas. */
static uid_t get_user(const Stack *s)
{
        char path[32];
        struct stat st;

        (void) snprintf(path, sizeof(path), "/proc/%d", s->pid);
        return stat(path, &st) < 0 ? 0 : st.st_uid;
}

/*
 * Checks that QEMU still has permission to open its disk. Otherwise a guest that was switched to a temporary overlay
 * could not return to the disk.
 */
static int check_access(const Stack *s)
{
        const char *path = get_path(s, s->top);
        int r = attempt(s, "blockdev-del", JSON_OBJECT(J_STRING("node-name", PROBE)));

        if (r >= 0)
                r = execute(s, "blockdev-add",
                            JSON_OBJECT(J_STRING("driver", "host_device"), J_STRING("node-name", PROBE),
                                        J_STRING("filename", path), J_STRING("locking", "off")),
                            NULL);
        if (r == -EREMOTEIO)
                return error_set(s->err, -EBUSY,
                                 MSG(QEMU_RUNS_USER_WHO_CANNOT_OPEN,
                                     "QEMU runs as user %u, who can't open %s: give that user "
                                     "access to the volume group's devices, or stop the guest"),
                                 get_user(s), path);
        if (r < 0)
                return r;
        return execute(s, "blockdev-del", JSON_OBJECT(J_STRING("node-name", PROBE)), NULL);
}

static int op_check(Stack *s)
{
        AUTO_JSON *jobs = NULL;

        TRY(check_command_line(s));
        TRY(qmp_call(s->qmp, "query-jobs", NULL, &jobs, s->err));
        if (json_count_rows(jobs) > 0)
                return error_set(s->err, -EBUSY,
                                 MSG(QEMU_HAS_JOB, "QEMU has the job '%s': wait for it, and dismiss it"),
                                 json_get_string(json_get_row(jobs, 0), "id") ?: "?");
        TRY(read_disk(s));
        if (!str_eq(json_get_string(get_node(s, s->top), "drv"), "qcow2") ||
            !str_eq(json_get_string(get_file(s, s->top), "drv"), "host_device"))
                return error_set(s->err, -EOPNOTSUPP,
                                 MSG(DISK_FILTER_NOT_OPENED_QCOW2,
                                     "its disk %s has a filter, or is not opened as qcow2: stop the guest first"),
                                 json_get_string(s->args, "disk"));
        JSON_EACH (bitmap, get_bitmaps(s, get_name(s->top)))
                /*
                 * Refuse if a dirty bitmap is in use. It would stay in the old layer and miss later writes, but still
                 * look valid.
                 */
                if (json_get_bool(bitmap, "busy", false))
                        return error_set(s->err, -EBUSY,
                                         MSG(DISK_DIRTY_BITMAP_IN_USE,
                                             "its disk %s has a dirty bitmap in use: wait for the end of the backup"),
                                         json_get_string(s->args, "disk"));
        return get_user(s) == 0 ? 0 : check_access(s);
}

static int op_show(Stack *s)
{
        json_object *paths = json_ensure(*s->ret = json_empty_object(), "layers", json_array);

        if (!paths)
                return -ENOMEM;
        TRY(read_disk(s));
        LAYER_EACH (layer, s->top)
                json_array_append(paths, json_string(get_path(s, layer)));
        JSON_SET(*s->ret, J_UINT("written",
                                 json_get_uint(json_get(json_get(s->top, "parent"), "stats"), "wr_highest_offset", 0)));
        return 0;
}

/* --- building QMP transactions */

/* Appends an action to a QMP transaction, and takes the reference to `data`. */
static void add_action(json_object *actions, const char *type, json_object *data)
{
        json_array_append(actions, JSON_OBJECT(J_STRING("type", type), J_VALUE("data", data)));
}

static int add_bitmap_copy(json_object *actions, json_object *bitmap, const char *from, const char *to)
{
        const char *name = json_get_string(bitmap, "name");
        AUTO_JSON *merge = JSON_OBJECT(J_STRING("node", to), J_STRING("target", name));
        AUTO_JSON *copy = with_flag(JSON_OBJECT(J_STRING("node", to), J_STRING("name", name)), "disabled",
                                    !json_get_bool(bitmap, "recording", true));

        TRY(json_copy_members(copy, bitmap, (const char *const[]) { "granularity", "persistent", NULL }));
        json_array_append(json_ensure(merge, "bitmaps", json_array),
                          JSON_OBJECT(J_STRING("node", from), J_STRING("name", name)));
        add_action(actions, "block-dirty-bitmap-add", TAKE(copy));
        add_action(actions, "block-dirty-bitmap-merge", TAKE(merge));
        return 0;
}

/*
 * Adds the actions that copy or move backup tools' dirty bitmaps to the layer that is written next. The bitmaps of
 * QEMU's own jobs have no name, and are skipped.
 */
static int add_bitmaps(const Stack *s, json_object *actions, const char *from, const char *to, bool moves)
{
        JSON_EACH (bitmap, get_bitmaps(s, from)) {
                const char *name = json_get_string(bitmap, "name");

                if (!name || json_get_bool(bitmap, "busy", false))
                        continue;
                if (json_find_row(get_bitmaps(s, to), "name", name))
                        TRY(execute(s, "block-dirty-bitmap-remove",
                                    JSON_OBJECT(J_STRING("node", to), J_STRING("name", name)), NULL));
                if (!json_get_bool(bitmap, "inconsistent", false))
                        TRY(add_bitmap_copy(actions, bitmap, from, to));
                if (moves)
                        add_action(actions, "block-dirty-bitmap-remove",
                                   JSON_OBJECT(J_STRING("node", from), J_STRING("name", name)));
        }
        return 0;
}

static int add_switch(const Stack *s, json_object *actions, const char *overlay)
{
        add_action(actions, "blockdev-snapshot",
                   JSON_OBJECT(J_STRING("node", get_name(s->top)), J_STRING("overlay", overlay)));
        return add_bitmaps(s, actions, get_name(s->top), overlay, true);
}

/* --- opening images as new QEMU block nodes */

static void make_name(char ret[static NAME_SIZE])
{
        static unsigned n;

        (void) snprintf(ret, NAME_SIZE, STACK_NODE_PREFIX "%" PRIx64 "-%x", now_usec(), n++ % 256);
}

/*
 * Returns the options for a new QEMU block node. Any layer may become the top layer, so each gets the current top
 * layer's cache mode. Discards are always enabled, because QEMU does not report the top layer's discard setting.
 */
static json_object *describe_node(const Stack *s, const char *driver, const char *name)
{
        json_object *cache = json_get(get_file(s, s->top), "cache"), *copy = json_empty_object();

        copy = with_flag(copy, "direct", json_get_bool(cache, "direct", true));
        copy = with_flag(copy, "no-flush", json_get_bool(cache, "no-flush", false));
        return JSON_OBJECT(J_STRING("driver", driver), J_STRING("node-name", name), J_STRING("discard", "unmap"),
                           J_VALUE("cache", copy));
}

static json_object *describe_device(const Stack *s, const char *name, const char *path)
{
        return JSON_WITH(describe_node(s, "host_device", name), J_STRING("filename", path),
                         J_BOOLEAN("auto-read-only", true));
}

/*
 * Returns the options for a layer. A qcow2 layer detects zeroes, or a commit into it would write trimmed areas as data.
 */
static json_object *describe_layer(const Stack *s, const char *driver, const char *path)
{
        bool unmaps = str_eq(json_get_string(get_node(s, s->top), "detect_zeroes"), "unmap");
        char name[NAME_SIZE], file[NAME_SIZE];
        json_object *node;

        make_name(name);
        make_name(file);
        node = JSON_WITH(describe_node(s, driver, name), J_VALUE("file", describe_device(s, file, path)));
        if (!str_eq(driver, "qcow2"))
                return node;
        return JSON_WITH(node, J_STRING("detect-zeroes", unmaps ? "unmap" : "on"),
                         J_UINT("l2-cache-size", IMAGE_L2_CACHE_MAX));
}

static int add_overlay(const Stack *s, const char *path, json_object *actions)
{
        AUTO_JSON *overlay = with_no_backing(describe_layer(s, "qcow2", path));

        TRY(add_switch(s, actions, get_name(overlay)));
        return execute(s, "blockdev-add", TAKE(overlay), NULL);
}

static int op_push(Stack *s)
{
        AUTO_JSON *args = json_empty_object();
        json_object *actions = json_ensure(args, "actions", json_array);

        TRY(read_graph(s));
        JSON_EACH (disk, json_get(s->args, "disks")) {
                TRY(find_top(s, disk));
                TRY(add_overlay(s, json_get_string(disk, "path") ?: "", actions));
        }
        TRY(fault_point("snap.added"));
        return execute(s, "transaction", TAKE(args), NULL);
}

static int op_inside(Stack *s)
{
        TRY(read_disk(s));
        return execute(
                s,
                json_get(s->args, "remove") ? "blockdev-snapshot-delete-internal-sync"
                                            : "blockdev-snapshot-internal-sync",
                JSON_OBJECT(J_STRING("device", get_name(s->top)), J_STRING("name", json_get_string(s->args, "name"))),
                NULL);
}

static int op_resize(Stack *s)
{
        TRY(read_disk(s));
        return execute(s, "block_resize", JSON_OBJECT(J_STRING("node-name", get_name(s->top)), J_COPY("size", s->args)),
                       NULL);
}

/* --- merging a layer into its backing image */

/*
 * Returns the node name of the layer at the path args[key]. Returns "", which QEMU refuses, if there is no such layer.
 */
static const char *find_layer(const Stack *s, const char *key)
{
        LAYER_EACH (layer, s->top)
                if (str_eq(get_path(s, layer), json_get_string(s->args, key)))
                        return get_name(layer);
        return "";
}

static json_object *with_speed(const Stack *s, json_object *o)
{
        return JSON_WITH(o, J_UINT("speed", json_get_uint(s->args, "speed", 0)));
}

/* Flushes a node through the human monitor, as QMP has no such command. That monitor reports errors as output. */
static int flush_node(const Stack *s, const char *name)
{
        AUTO_JSON *output = NULL;
        char line[2 * NAME_SIZE];
        const char *text;
        int r;

        (void) snprintf(line, sizeof(line), "qemu-io \"%s\" flush", name);
        r = execute(s, "human-monitor-command", JSON_OBJECT(J_STRING("command-line", line)), &output);
        text = json_object_get_string(output) ?: "";
        if (text[0])
                return error_set(s->err, -EREMOTEIO,
                                 MSG(QEMU_CANNOT_FLUSH_NODE, "QEMU can't flush its node '%s': %.*s"), name,
                                 (int) strcspn(text, "\r\n"), text);
        return r;
}

static int op_flush(Stack *s)
{
        return flush_node(s, json_get_string(s->args, "node") ?: "");
}

static int op_flush_all(Stack *s)
{
        TRY(execute(s, "query-named-block-nodes", with_flag(json_empty_object(), "flat", true), &s->nodes));
        JSON_EACH (node, s->nodes)
                if (str_eq(json_get_string(node, "drv"), "qcow2") && !json_get_bool(node, "ro", false))
                        TRY(flush_node(s, json_get_string(node, "node-name") ?: ""));
        return 0;
}

/*
 * Starts a merge. The base image is flushed first, because an earlier attempt may have run out of space on it (decision
 * 0076).
 */
static int op_commit(Stack *s)
{
        json_object *args;

        TRY(read_disk(s));
        TRY(flush_node(s, find_layer(s, "base")));
        args = JSON_OBJECT(J_STRING("job-id", GUEST_MERGE_JOB), J_STRING("device", get_name(s->top)),
                           J_STRING("top-node", find_layer(s, "top")), J_STRING("base-node", find_layer(s, "base")),
                           J_STRING("backing-file", json_get_string(s->args, "backing")));
        return execute(s, "block-commit", with_flag(with_speed(s, args), "auto-dismiss", false), NULL);
}

static int carry(const Stack *s, const char *from, const char *to, bool moves)
{
        AUTO_JSON *args = json_empty_object();
        int r = TRY(add_bitmaps(s, json_ensure(args, "actions", json_array), from, to, moves));

        return !get_bitmaps(s, from) ? r : execute(s, "transaction", TAKE(args), NULL);
}

static int op_carry(Stack *s)
{
        TRY(read_disk(s));
        return carry(s, find_layer(s, "top"), find_layer(s, "base"), false);
}

static bool is_ours(const Stack *s, const char *path)
{
        return path && (str_skip(path, LAYER_LINKS "/") || str_eq(basename(path), json_get_string(s->args, "volname")));
}

/* Cancels the merge, and tries to delete all nodes of the volume. QEMU refuses to delete the nodes that are in use. */
static int close_unused(Stack *s)
{
        AUTO_JSON *layers = NULL;

        TRY(block_job_finish(s->qmp, "abort", GUEST_MERGE_JOB, s->err));
        TRY(read_graph(s));
        TRY(execute(s, "query-blockstats", with_flag(json_empty_object(), "query-nodes", true), &layers));
        JSON_EACH (layer, layers)
                if (is_ours(s, get_path(s, layer)) || str_eq(get_name(layer), PARKING))
                        TRY(attempt(s, "blockdev-del", JSON_OBJECT(J_STRING("node-name", get_name(layer)))));
        JSON_EACH (node, s->nodes)
                if (is_ours(s, json_get_string(node, "file")))
                        TRY(attempt(s, "blockdev-del", JSON_OBJECT(J_STRING("node-name", get_name(node)))));
        return 0;
}

/* --- parking the guest on an empty overlay */

static bool is_parked(const Stack *s)
{
        return json_find_row(s->devices, "node-name", PARKING);
}

/*
 * Commits the temporary, empty overlay on which the guest was parked into the disk. If the guest was resumed meanwhile,
 * this also saves its writes.
 */
static int unpark(Stack *s)
{
        TRY(close_unused(s));
        json_object *base = json_get(json_find_row(s->devices, "node-name", PARKING), "backing");

        if (!is_parked(s))
                return 0;
        TRY(execute(s, "block-commit",
                    JSON_OBJECT(J_STRING("job-id", GUEST_MERGE_JOB), J_STRING("device", PARKING),
                                J_STRING("base-node", get_name(base))),
                    NULL));
        (void) carry(s, PARKING, get_name(base), true); /* a failure loses only the dirty bitmaps */
        TRY(block_job_finish(s->qmp, "pivot", GUEST_MERGE_JOB, s->err));
        TRY(close_unused(s));
        return is_parked(s)
                       ? error_set(s->err, -EIO,
                                   MSG(QEMU_CANNOT_RETURN_DISK, "QEMU can't return to its disk: check the storage"))
                       : 0;
}

static int op_tidy(Stack *s)
{
        TRY(unpark(s));
        (void) unlink(s->parking); /* usually the file does not exist */
        return 0;
}

static json_object *describe_parking(json_object *file)
{
        return JSON_OBJECT(J_STRING("driver", "qcow2"), J_STRING("node-name", PARKING), J_VALUE("file", file));
}

/*
 * Puts an empty overlay on the disk. The dirty bitmaps move to the overlay, or the guest would wait while QEMU stores
 * and reloads them.
 */
static int park(const Stack *s)
{
        AUTO_JSON *args = json_empty_object();
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        ProcSpec spec = PROC_SPEC_INIT;
        const char *path = s->parking;
        char size[32];

        (void) snprintf(size, sizeof(size), "%" PRIu64,
                        json_get_uint(json_get(get_node(s, s->top), "image"), "virtual-size", 0));
        spec.argv = (const char *const[]) { "qemu-img", "create", "-q", "-f", "qcow2", path, size, NULL };
        TRY(proc_run(&spec, &result, s->err));
        if (result.status != 0)
                return error_set(s->err, -EIO, MSG(CANNOT_CREATE, "can't create %s: %s"), path, result.last_error);
        if (get_user(s) != 0 && lchown(path, get_user(s), (gid_t) -1) < 0)
                return error_set(s->err, -errno, "can't give %s to QEMU's user: %s", path, strerror(errno));
        TRY(execute(s, "blockdev-add",
                    with_no_backing(describe_parking(JSON_OBJECT(J_STRING("driver", "file"),
                                                                 J_STRING("node-name", (PARKING "-file")),
                                                                 J_STRING("filename", path)))),
                    NULL));
        TRY(add_switch(s, json_ensure(args, "actions", json_array), PARKING));
        return execute(s, "transaction", TAKE(args), NULL);
}

/*
 * Returns the options that open a chain of layers by their links. A template's images are never renamed, and have no
 * links.
 */
static json_object *describe_by_links(const Stack *s, json_object *layer)
{
        const char *path = get_path(s, layer);
        json_object *node = describe_layer(s, json_get_string(get_node(s, layer), "drv"),
                                           json_get_string(json_get(s->args, "links"), path) ?: path);

        return json_get(layer, "backing")
                       ? JSON_WITH(node, J_VALUE("backing", describe_by_links(s, json_get(layer, "backing"))))
                       : node;
}

static int op_pin(Stack *s)
{
        AUTO_JSON *stack = NULL, *changes = json_array();

        TRY(read_disk(s));
        TRY(park(s));
        TRY(fault_point("snap.parked"));
        stack = with_flag(describe_by_links(s, s->top), "read-only", true);
        json_array_append(changes, JSON_WITH(describe_parking(json_string(PARKING "-file")),
                                             J_STRING("backing", get_name(stack))));
        TRY(execute(s, "blockdev-add", TAKE(stack), NULL));
        TRY(execute(s, "blockdev-reopen", JSON_OBJECT(J_VALUE("options", TAKE(changes))), NULL));
        return op_tidy(s);
}

int stack_run(Qmp *q, pid_t pid, const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        static const struct {
                const char *name;
                int (*run)(Stack *s);

        } ops[] = {
                { "check", op_check },         { "inside", op_inside }, { "show", op_show },   { "pin", op_pin },
                { "push", op_push },           { "commit", op_commit }, { "tidy", op_tidy },   { "flush", op_flush },
                { "flush-all", op_flush_all }, { "resize", op_resize }, { "carry", op_carry },
        };
        AUTO(stack_deinit) Stack s = { .qmp = q, .pid = pid, .args = args, .ret = ret, .err = err };

        (void) snprintf(s.parking, sizeof(s.parking), "/run/" PARKING "-%d.qcow2", pid);
        for (size_t i = 0; i < ELEMENTSOF(ops); i++)
                if (str_eq(ops[i].name, op))
                        return ops[i].run(&s);
        return error_set(err, -EOPNOTSUPP, "storaged-guest has no operation 'stack-%s'", op);
}
