/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds and queries the guests that write to block devices. Devices are identified by their device numbers, because
 * taking a snapshot changes their names.
 */
#include "helpers/guest/fill.h"

#include <poll.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/procfs.h"
#include "base/try.h"
#include "base/vec.h"
#include "helpers/guest/qmp.h"
#include "helpers/guest/stack.h"
#include "host/guest-process.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/qemu-args.h"

/* --- finding the guests that use devices */

typedef struct Users {
        json_object *devices;
        size_t index;
        bool has_any;
} Users;

static int add_device(void *userdata, const OpenFile *f)
{
        char device[GUEST_DEVICE_SIZE];
        Users *u = userdata;

        if (!str_skip(f->path, "/dev/") || !guest_process_name_device(f->link, device))
                return 0;
        if (json_get(u->devices, device) && !open_file_is_written(f))
                return 0;
        u->has_any = true;
        JSON_SET(u->devices, J_UINT(device, u->index));
        return 0;
}

/* Adds the absolute path of a guest's socket to its row. `path` may be NULL. */
static void add_socket(json_object *row, const char *key, const char *path)
{
        AUTO(freep) char *whole = NULL;

        if (path && path[0] != '/')
                whole = xasprintf("/proc/%d/cwd/%s", (int) json_get_int(row, "pid", 0), path);
        JSON_SET(row, J_STRING(key, whole ?: path));
}

static int add_user(json_object *process, json_object *guests, json_object *devices)
{
        static const char *const members[] = { "name", "uuid", "pid", "started", NULL };
        json_object *monitors = json_get(process, "monitors"), *row;
        Users u = { devices, json_count_rows(guests) };
        int r = TRY(procfs_each_file_of((pid_t) json_get_int(process, "pid", 0), add_device, &u));

        if (!u.has_any)
                return r;
        row = json_push_object(guests);
        TRY(json_copy_members(row, process, members));
        add_socket(row, "events", json_get_string(process, "events"));
        add_socket(row, "qmp", json_object_get_string(json_get_row(monitors, json_count_rows(monitors) - 1)));
        return 0;
}

typedef struct Writers {
        json_object *unused; /* the devices of the question that no guest has open */
        json_object *found;
} Writers;

static int add_writer(void *userdata, const OpenFile *f)
{
        char device[GUEST_DEVICE_SIZE], name[64];
        Writers *w = userdata;

        if (!str_skip(f->path, "/dev/") || !guest_process_name_device(f->link, device))
                return 0;
        if (json_get(w->unused, device) && open_file_is_written(f) &&
            guest_process_describe_foreign(f->pid, name, sizeof(name)))
                JSON_SET(w->found, J_VALUE(device, JSON_OBJECT(J_UINT("pid", f->pid), J_STRING("name", name))));
        return 0;
}

static int find_writers(json_object *asked, json_object *users)
{
        AUTO_JSON *unused = json_empty_object();
        Writers w = { unused, json_ensure(users, "writers", json_empty_object) };

        if (!asked)
                return 0;
        json_object_object_foreach (asked, device, ignored) {
                (void) ignored;
                if (!json_get(json_get(users, "devices"), device))
                        JSON_SET(unused, J_BOOL01(device, true));
        }
        return json_object_object_length(unused) > 0 ? procfs_each_file(add_writer, &w) : 0;
}

int fill_find_users(const char *root, json_object *asked, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *processes = json_array(), *found = json_empty_object();
        json_object *guests = json_ensure(found, "guests", json_array);
        json_object *devices = json_ensure(found, "devices", json_empty_object);
        int r = guest_process_list_qemu(root, processes);

        for (size_t i = 0; r >= 0 && i < json_count_rows(processes); i++)
                r = add_user(json_get_row(processes, i), guests, devices);
        if (r >= 0)
                r = find_writers(asked, found);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LIST_RUNNING_GUESTS, "can't list the running guests: %s"),
                                 strerror(-r));
        *ret = TAKE(found);
        return 0;
}

/* --- asking QEMU for a guest's state and the write offsets of its drives */

/*
 * Returns whether I/O errors on a writable drive never pause the guest. QEMU reports "io-status" only for a drive whose
 * errors can pause it.
 */
bool fill_never_pauses(json_object *block)
{
        return !json_get(block, "io-status") && !json_get_bool(json_get(block, "inserted"), "ro", false) &&
               (json_get_string(block, "qdev") ?: "")[0];
}

/*
 * Returns whether the drive's werror policy is "report" or "ignore". The presence of "io-status" does not settle this,
 * because rerror=stop alone makes QEMU report it. For a -device, the policy is read through QMP; for a -drive, from the
 * command line.
 */
static bool reports_write_errors(Qmp *q, pid_t pid, json_object *block, const char *path)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", json_get_string(block, "qdev")), J_STRING("property", "werror")),
                  *answer = NULL;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *policy =
                qmp_call(q, "qom-get", args, &answer, &ignored) < 0 ? "auto" : json_object_get_string(answer);
        AUTO(freep) char *words = NULL;
        char file[32];
        size_t len = 0;

        (void) snprintf(file, sizeof(file), "/proc/%d/cmdline", pid);
        if (!str_eq(policy, "auto") || fs_read_file(file, 4u << 20, &words, &len) < 0)
                return str_eq(policy, "report") || str_eq(policy, "ignore");
        for (const char *word = words; word < words + len; word += strlen(word) + 1)
                if (strstr(word, path) && (strstr(word, "werror=report") || strstr(word, "werror=ignore")))
                        return true;
        return false;
}

/*
 * Returns the statistics of the QEMU block node that writes directly to the drive's device. Only that node's offsets
 * are offsets on the device.
 */
static json_object *find_lowest(json_object *all_stats, json_object *block)
{
        const char *device = json_get_string(block, "device") ?: "";
        const char *key = device[0] ? "device" : "qdev";
        json_object *node = json_find_row(all_stats, key, json_get_string(block, key) ?: "");

        while (json_get(node, "parent"))
                node = json_get(node, "parent");
        return node;
}

static int add_drive(Qmp *q, pid_t pid, json_object *block, json_object *node, json_object *disks, json_object *rows,
                     struct storaged_error *err)
{
        json_object *medium = json_get(block, "inserted"), *row;
        AUTO_JSON *file = NULL, *args = json_empty_object();
        const char *name = json_get_string(node, "node-name"), *path;
        char device[GUEST_DEVICE_SIZE];
        uint64_t threshold;

        if (!name || !medium || json_get_bool(medium, "ro", false))
                return 0;
        if (qemu_file_parse(json_get_string(medium, "file") ?: "", &file) < 0)
                return -ENOMEM;
        path = json_get_string(file, "path") ?: "";
        /* Only paths in /dev are examined, because any other path may be on a server that hangs. */
        if (!str_skip(path, "/dev/") || !guest_process_name_device(path, device) || !json_get(disks, device))
                return 0;
        threshold = json_get_uint(json_get(disks, device), "threshold", 0);
        row = json_checked(json_ensure(rows, device, json_empty_object));
        JSON_SET(row, J_UINT("end", json_get_uint(json_get(node, "stats"), "wr_highest_offset", 0)),
                 J_BOOL01("cached", !json_get_bool(json_get(medium, "cache"), "direct", false)),
                 J_IF(json_get_bool(json_get(disks, device), "policy", false),
                      J_BOOL01("never-pauses", fill_never_pauses(block) || reports_write_errors(q, pid, block, path))),
                 J_BOOL01("raw", str_eq(json_get_string(medium, "drv"), "raw")));
        JSON_SET(args, J_STRING("node-name", name), J_UINT("write-threshold", threshold));
        if (threshold == 0)
                return 0;
        TRY(qmp_call(q, "block-set-write-threshold", args, NULL, err));
        JSON_SET(row, J_STRING("alert", name));
        return 0;
}

static int query_guest(json_object *guest, json_object *disks, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object(), *status = NULL, *blocks = NULL, *stats = NULL;
        json_object *rows = json_ensure(answer, "disks", json_empty_object);
        const char *socket = json_get_string(guest, "qmp");
        AUTO(qmp_freep) Qmp *q = NULL;
        const pid_t pid = (pid_t) json_get_int(guest, "pid", 0);

        if (!socket)
                return error_set(err, -ENOTSOCK, MSG(HAS_NO_QMP_SOCKET, "it has no QMP socket"));
        TRY(qmp_new(&q, socket, pid, err));
        /* Read the state first: if the guest is paused, the offsets then include the write that has failed. */
        TRY(qmp_call(q, "query-status", NULL, &status, err));
        TRY(qmp_call(q, "query-block", NULL, &blocks, err));
        TRY(stack_fix_names(q, blocks, err));
        TRY(qmp_call(q, "query-blockstats", NULL, &stats, err));
        JSON_EACH (block, blocks)
                TRY(add_drive(q, pid, block, find_lowest(stats, block), disks, rows, err));
        JSON_SET(answer, J_STRING("state", json_get_string(status, "status")),
                 J_BOOL01("failed", qmp_has_failed_disk(blocks)));
        *ret = TAKE(answer);
        return 0;
}

int fill_ask(json_object *guest, json_object *disks, json_object **ret, struct storaged_error *err)
{
        int r = query_guest(guest, disks, ret, err);

        if (r < 0 && guest_process_has_ended(guest, 0))
                return error_set(err, -ESRCH, MSG(NO_LONGER_RUNNING, "it is no longer running"));
        return r;
}

/* --- listening for QMP events from the guests */

typedef struct Listener {
        char *path;
        Qmp *qmp; /* NULL once the connection has ended */
        bool is_answered;
} Listener;

static VEC(Listener) listeners;

/* Connects to new `sockets`, and closes unwanted connections. Removes the already connected paths from `sockets`. */
static void update_listeners(json_object *sockets)
{
        size_t n = 0;

        VEC_EACH (listener, &listeners) {
                if (listener->qmp && json_get(sockets, listener->path)) {
                        json_object_object_del(sockets, listener->path);
                        listeners.items[n++] = *listener;
                } else {
                        (void) qmp_free(listener->qmp);
                        free(listener->path);
                }
        }
        listeners.n = n;
        json_object_object_foreach (sockets, path, pid) {
                Qmp *q = NULL;

                if (qmp_new_listener(&q, path, json_object_get_int(pid)) >= 0)
                        VEC_APPEND(&listeners, ((Listener) { xstrdup(path), q }));
        }
}

static int read_events(Listener *listener, json_object *events)
{
        for (;;) {
                AUTO_JSON *message = NULL;
                int r = qmp_take_message(listener->qmp, &message);
                const char *event = json_get_string(message, "event");
                bool is_threshold = str_eq(event, "BLOCK_WRITE_THRESHOLD");
                json_object *data = json_get(message, "data"), *row;

                if (r < 0 && r != -ETIMEDOUT)
                        listener->qmp = qmp_free(listener->qmp);
                if (r < 0)
                        return 0;
                listener->is_answered |= json_get(message, "return") != NULL;
                if (!is_threshold && !str_eq(event, "STOP"))
                        continue;
                row = json_push_object(events);
                JSON_SET(row, J_STRING("source", listener->path), J_STRING("alert", json_get_string(data, "node-name")),
                         J_UINT("end",
                                json_get_uint(data, "write-threshold", 0) + json_get_uint(data, "amount-exceeded", 0)));
        }
}

int fill_listen(json_object *sockets, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();
        json_object *events = json_ensure(answer, "events", json_array);
        json_object *heard = json_ensure(answer, "heard", json_empty_object);
        AUTO(freep) struct pollfd *fds = NULL;

        (void) err;
        if (sockets)
                update_listeners(sockets);
        fds = xcalloc(listeners.n, sizeof(*fds));
        for (size_t i = 0; i < listeners.n; i++)
                fds[i] = (struct pollfd) { .fd = qmp_get_fd(listeners.items[i].qmp), .events = POLLIN };
        (void) poll(fds, listeners.n, FILL_LISTEN_MS);
        for (size_t i = 0; i < listeners.n; i++) {
                Listener *listener = &listeners.items[i];

                if (fds[i].revents)
                        TRY(read_events(listener, events));
                if (listener->qmp && listener->is_answered)
                        JSON_SET(heard, J_BOOL01(listener->path, true));
        }
        *ret = TAKE(answer);
        return 0;
}
