/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each QEMU is asked in a thread of its own, so that those that hang cost one timeout together. */
#include "guest/scan.h"

#include <pthread.h>

#include "guest/place.h"
#include "guest/qmp.h"
#include "host/guest-process.h"
#include "wire/json-rows.h"

typedef struct Probe {
        json_object *process; /* borrowed */
        pid_t pid;
        pthread_t thread;
        bool has_thread;
        char *socket;
        json_object *status, *blocks; /* `blocks` is NULL if it did not answer */
        struct storaged_error err;
} Probe;

static int make_absolute(const Probe *p, const char *name, char **ret)
{
        bool has_protocol = name[strcspn(name, ":/")] == ':';

        return name[0] == '/' || has_protocol ? str_printf(ret, "%s", name)
                                              : str_printf(ret, "/proc/%d/cwd/%s", p->pid, name);
}

static void *ask(void *data)
{
        Probe *p = data;
        json_object *monitors = json_get(p->process, "monitors");

        (void) error_set(&p->err, -ENOTSOCK,
                         "it has no QMP socket: start it with -qmp unix:PATH,server=on,wait=off; "
                         "a guest of libvirt needs libvirtd and the package storaged-libvirt");
        /* The last one first: a monitor that was added for us follows that of the guest's manager. */
        for (size_t i = json_count_rows(monitors); i > 0 && !p->blocks; i--) {
                AUTO(qmp_freep) Qmp *q = NULL;

                free(TAKE(p->socket));
                json_object_put(TAKE(p->status));
                if (make_absolute(p, json_object_get_string(json_get_row(monitors, i - 1)), &p->socket) >= 0 &&
                    qmp_new(&q, p->socket, p->pid, &p->err) >= 0 &&
                    qmp_call(q, "query-status", NULL, &p->status, &p->err) >= 0)
                        (void) qmp_call(q, "query-block", NULL, &p->blocks, &p->err);
        }
        return NULL;
}

static int add_disk(const Probe *p, json_object *places, json_object *block, json_object *disks)
{
        json_object *medium = json_get(block, "inserted"), *disk;
        const char *device = json_get_string(block, "device") ?: "", *qdev = json_get_string(block, "qdev") ?: "";
        const char *id = str_skip(qdev, "/machine/peripheral/"), *status = json_get_string(block, "io-status");
        bool is_readonly = json_get_bool(medium, "ro", false);
        AUTO(freep) char *name = NULL, *key = NULL;

        if (!medium)
                return 0;
        key = device[0] ? strdup(device) : id ? strndup(id, strcspn(id, "/")) : strdup(qdev);
        disk = json_push_object(disks);
        if (!key || json_add_string(disk, "key", key) < 0 || json_add_text(disk, "device", device) < 0 ||
            json_add_text(disk, "qdev", qdev) < 0 || json_add_bool01(disk, "attached", true) < 0 ||
            json_add_string(disk, "node-name", json_get_string(medium, "node-name")) < 0 ||
            json_add_string(disk, "format", json_get_string(medium, "drv")) < 0 ||
            json_add_uint(disk, "size", json_get_uint(json_get(medium, "image"), "virtual-size", 0)) < 0 ||
            json_add_bool01(disk, "readonly", is_readonly) < 0 ||
            json_add_bool01(disk, "cdrom", is_readonly && json_get(block, "tray_open")) < 0 ||
            json_add_string(disk, "io-status", str_eq(status, "ok") ? NULL : status) < 0 ||
            make_absolute(p, json_get_string(medium, "file") ?: "", &name) < 0)
                return -ENOMEM;
        return place_describe(places, name, disk);
}

/* librbd has no descriptor for an image: without a monitor, only the command line tells. */
static int add_open(const Probe *p, json_object *places, json_object *volids)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        json_object *files = p->blocks ? NULL : json_get(p->process, "files");
        int r = volids ? guest_process_list_written(p->pid, &paths) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < paths.n; i++)
                r = place_find(places, paths.items[i], volids);
        for (size_t i = 0; r >= 0 && i < json_count_rows(files); i++)
                r = place_find(places, json_object_get_string(json_get_row(files, i)), volids);
        return r;
}

static int add_guest(const Probe *p, json_object *places, json_object *guests)
{
        static const char *const members[] = { "name", "uuid", "pid", "started", "monitors", NULL };
        AUTO_JSON *guest = json_object_new_object();
        json_object *disks = json_ensure(guest, "disks", json_object_new_array);
        int r;

        if (!disks || json_copy_members(guest, p->process, members) < 0 ||
            json_add_bool01(guest, "running", true) < 0 || json_add_string(guest, "qmp", p->socket) < 0 ||
            json_add_string(guest, "state", json_get_string(p->status, "status")) < 0 ||
            json_add_string(guest, "problem", p->blocks ? NULL : p->err.text) < 0)
                return -ENOMEM;
        r = add_open(p, places, json_ensure(guest, "open", json_object_new_array));
        for (size_t i = 0; r >= 0 && i < json_count_rows(p->blocks); i++)
                r = add_disk(p, places, json_get_row(p->blocks, i), disks);
        if (guest_process_has_ended(p->process, p->err.code == -ECONNRESET ? 1000 : 0))
                return 0;
        return r < 0 ? r : json_push(guests, TAKE(guest));
}

int scan_guests(const char *root, json_object *places, json_object *guests)
{
        AUTO_JSON *processes = json_object_new_array();
        int r = processes ? guest_process_list_qemu(root, processes) : -ENOMEM;
        size_t n = json_count_rows(processes);
        AUTO(freep) Probe *probes = calloc(n + 1, sizeof(*probes));

        if (r < 0 || !probes)
                return r < 0 ? r : -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                probes[i].process = json_get_row(processes, i);
                probes[i].pid = (pid_t) json_get_int(probes[i].process, "pid", 0);
                probes[i].has_thread = pthread_create(&probes[i].thread, NULL, ask, &probes[i]) == 0;
        }
        for (Probe *p = probes; p < probes + n; p++) {
                if (p->has_thread)
                        (void) pthread_join(p->thread, NULL);
                else
                        (void) ask(p);
                if (r >= 0)
                        r = add_guest(p, places, guests);
                free(p->socket);
                json_object_put(p->status);
                json_object_put(p->blocks);
        }
        return r;
}
