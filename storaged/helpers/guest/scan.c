/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries the QEMU processes of this node. Each QEMU gets its own thread, so that several hung processes delay the scan
 * by only one timeout.
 */
#include "helpers/guest/scan.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/try.h"
#include "helpers/guest/fill.h"
#include "helpers/guest/open-files.h"
#include "helpers/guest/place.h"
#include "helpers/guest/qmp.h"
#include "helpers/guest/stack.h"
#include "host/guest-process.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/qemu-args.h"
#include "wire/traits.h"
#include "wire/volname.h"

typedef struct Probe {
        json_object *process; /* the description of the QEMU process; borrowed */
        pid_t pid;
        pthread_t thread;
        bool is_asked, has_thread;
        bool skips_disks;            /* only the guest's state is asked for */
        json_object *written, *read; /* the volumes that the process has open */
        char *socket;
        json_object *status, *blocks; /* `blocks` is NULL if QEMU did not answer */
        struct storaged_error err;
} Probe;

static void make_absolute(const Probe *p, const char *name, char **ret)
{
        bool has_protocol = name[strcspn(name, ":/")] == ':';

        if (name[0] == '/' || has_protocol) {
                *ret = xasprintf("%s", name);
                return;
        }
        *ret = xasprintf("/proc/%d/cwd/%s", p->pid, name);
}

static void *ask(void *data)
{
        Probe *p = data;
        json_object *monitors = json_get(p->process, "monitors");

        (void) error_set(&p->err, -ENOTSOCK,
                         MSG(HAS_NO_QMP_SOCKET_START,
                             "it has no QMP socket: start it with -qmp unix:PATH,server=on,wait=off; a "
                             "guest of libvirt needs libvirtd and the package storaged-libvirt"));
        /*
         * Try the last monitor first, because a monitor that was added for storaged is listed after the one that the
         * guest's management tool uses.
         */
        for (size_t i = json_count_rows(monitors); i > 0 && !p->blocks; i--) {
                AUTO(qmp_freep) Qmp *q = NULL;

                free(TAKE(p->socket));
                json_object_put(TAKE(p->status));
                make_absolute(p, json_object_get_string(json_get_row(monitors, i - 1)), &p->socket);
                if (qmp_new(&q, p->socket, p->pid, &p->err) < 0 ||
                    qmp_call(q, "query-status", NULL, &p->status, &p->err) < 0)
                        continue;
                if (p->skips_disks)
                        p->blocks = json_array();
                else
                        (void) qmp_call(q, "query-block", NULL, &p->blocks, &p->err);
                (void) stack_fix_names(q, p->blocks, &p->err); /* on failure, the open files still show the volume */
        }
        return NULL;
}

/* Appends a disk reference for a layer. A repeated path is skipped, as a filter has the name of the image below it. */
static int add_layer(const Probe *p, json_object *places, const char *role, const char *file, json_object *disk,
                     json_object *disk_refs)
{
        AUTO_JSON *layer = json_empty_object();
        AUTO(freep) char *name = NULL;
        json_object *above = json_get_row(disk_refs, json_count_rows(disk_refs) - 1);

        if (!file)
                return 0;
        make_absolute(p, file, &name);
        if (place_describe(places, name, layer) < 0 ||
            json_copy_members(layer, disk, (const char *const[]) { "key", "attached", "readonly", NULL }) < 0)
                return -ENOMEM;
        JSON_SET(layer, J_STRING("role", role), J_IF(str_eq(role, "backing"), J_BOOL01("readonly", true)));
        if (str_eq(json_get_string(layer, "path"), json_get_string(above, "path")) ||
            str_eq(json_get_string(layer, "path"), json_get_string(disk, "path")))
                return 0;
        json_array_append(disk_refs, TAKE(layer));
        return 0;
}

static int add_layers(const Probe *p, json_object *places, json_object *image, json_object *disk,
                      json_object *disk_refs)
{
        int r = 0;

        for (; r >= 0 && image; image = json_get(image, "backing-image")) {
                json_object *qcow2 = json_get(json_get(image, "format-specific"), "data");

                r = add_layer(p, places, "data-file", json_get_string(qcow2, "data-file"), disk, disk_refs);
                if (r >= 0)
                        r = add_layer(p, places, "backing",
                                      json_get_string(json_get(image, "backing-image"), "filename"), disk, disk_refs);
        }
        return r;
}

/*
 * Returns whether any layer of the image is encrypted. QEMU lists filters as layers, but shows the nodes below a raw
 * node only in that node's "json:" file name, so the name is examined too.
 */
static bool is_encrypted(json_object *image)
{
        for (; image; image = json_get(image, "backing-image")) {
                const char *graph = str_skip(json_get_string(image, "filename") ?: "", "json:") ?: "";

                if (json_get_bool(image, "encrypted", false) || strstr(graph, "\"luks\"") ||
                    strstr(graph, "encrypt.key-secret"))
                        return true;
        }
        return false;
}

/*
 * Marks a volume as unmovable if the guest has it attached through two separate QEMU block nodes. Two devices that
 * share one block node are fine, because a move switches them together.
 */
static int pin_second_paths(json_object *disks, json_object *disk)
{
        const char *volid = json_get_string(disk, "volume");

        for (size_t i = 0; volid && i < json_count_rows(disks); i++) {
                json_object *other = json_get_row(disks, i);
                const char *node = json_get_string(other, "node-name");

                if (node && !str_eq(node, json_get_string(disk, "node-name")) &&
                    volid_is_same(json_get_string(other, "volume"), volid)) {
                        JSON_SET(other, J_STRING("pinned", GUEST_ATTACHED_TWICE));
                        JSON_SET(disk, J_STRING("pinned", GUEST_ATTACHED_TWICE));
                }
        }
        return 0;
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
        if (device[0])
                key = xstrdup(device);
        else
                key = id ? xstrndup(id, strcspn(id, "/")) : xstrdup(qdev);
        disk = JSON_OBJECT(J_STRING("key", key), J_TEXT("device", device), J_TEXT("qdev", qdev),
                           J_BOOL01("attached", true), J_STRING("node-name", json_get_string(medium, "node-name")),
                           J_STRING("format", json_get_string(medium, "drv")),
                           J_UINT("size", json_get_uint(json_get(medium, "image"), "virtual-size", 0)),
                           J_BOOL01("readonly", is_readonly),
                           J_BOOL01("cdrom", is_readonly && json_get(block, "tray_open")),
                           J_IF(!str_eq(status, "ok"), J_STRING("io-status", status)),
                           J_IF(fill_never_pauses(block), J_BOOL01("never-pauses", true)));
        json_array_append(disks, disk);
        if (is_encrypted(json_get(medium, "image")))
                JSON_SET(disk,
                         J_STRING("pinned",
                                  MSG(QEMU_DECRYPTS_MIRROR_WRITE_CLEAR,
                                      "QEMU decrypts it, so a mirror would write clear text: stop the guest first")));
        make_absolute(p, json_get_string(medium, "file") ?: "", &name);
        TRY(place_describe(places, name, disk));
        TRY(pin_second_paths(disks, disk));
        return add_layers(p, places, json_get(medium, "image"), disk, disks);
}

/*
 * Adds the network disks on QEMU's command line. They have no descriptor, so without a monitor nothing else shows them.
 */
static int add_arguments(const Probe *p, json_object *places, json_object *disk_refs)
{
        json_object *files = json_get(p->process, "files");

        for (size_t i = 0; i < json_count_rows(files); i++) {
                const char *name = json_object_get_string(json_get_row(files, i));
                AUTO_JSON *disk_ref = json_empty_object(), *file = NULL;
                const char *path;

                if (qemu_file_parse(name, &file) < 0)
                        return -ENOMEM;
                path = json_get_string(file, "path");
                if (!path || path[strcspn(path, ":/")] != ':')
                        continue;
                if (place_describe(places, name, disk_ref) < 0)
                        return -ENOMEM;
                JSON_SET(disk_ref, J_STRING("role", "argument"), J_STRING("key", "command line"),
                         J_BOOL01("written", true));
                if (json_get(disk_ref, "volume") || str_skip(path, "rbd:"))
                        json_array_append(disk_refs, TAKE(disk_ref));
        }
        return 0;
}

typedef struct ScanFilter {
        Subject subject;
        const char *storage;
        bool is_survey; /* see modules/guest/survey.h */
} ScanFilter;

static void filter_deinit(ScanFilter *f)
{
        subject_deinit(&f->subject);
}

static bool has_wanted(json_object *volids, const ScanFilter *only)
{
        for (size_t i = 0; i < json_count_rows(volids); i++) {
                const char *volid = json_object_get_string(json_get_row(volids, i));

                if (only->subject.volid && volid_is_same(volid, only->subject.volid))
                        return true;
                if (!only->subject.volid && (str_skip(volid, only->storage) ?: "")[0] == ':')
                        return true;
        }
        return false;
}

/* Whether QEMU can open the wanted volume or storage with a built-in client, which leaves no descriptor. */
static bool has_qemu_place(json_object *places, const ScanFilter *only)
{
        for (size_t i = 0; i < json_count_rows(places); i++) {
                json_object *place = json_get_row(places, i);
                const char *storage = json_get_string(place, "storage") ?: "";

                if (!path_is_local(json_get_string(place, "dir")) &&
                    (str_eq(storage, only->storage) || volid_is_on(only->subject.volid, storage)))
                        return true;
        }
        return false;
}

/*
 * Starts querying a guest. A guest that can't have the volume is skipped, so its monitor is not disturbed or awaited.
 */
static int begin_probe(Probe *p, json_object *places, ScanFilter *only)
{
        bool wants_all = (!only->subject.volid && !only->storage) || has_qemu_place(places, only);
        int r;

        p->pid = (pid_t) json_get_int(p->process, "pid", 0);
        p->written = json_array();
        p->read = json_array();
        if (only->is_survey)
                r = open_files_survey_guest(p->pid, places, p->written, p->read);
        else
                r = open_files_of_guest(p->pid, places, &only->subject, p->written, p->read);
        TRY(r);
        p->skips_disks = only->is_survey && r == 0;
        p->is_asked = wants_all || has_wanted(p->written, only) || has_wanted(p->read, only);
        p->has_thread = p->is_asked && pthread_create(&p->thread, NULL, ask, p) == 0;
        return 0;
}

/* Leaves an empty list out, because the answer may have thousands of guests. */
static void add_list(json_object *guest, const char *key, json_object *list)
{
        if (json_count_rows(list) > 0)
                JSON_SET(guest, J_VALUE(key, json_object_get(list)));
}

static int add_guest(const Probe *p, json_object *places, json_object *guests)
{
        static const char *const members[] = { "name", "uuid", "pid", "started", "monitors", NULL };
        AUTO_JSON *guest = json_empty_object(), *disk_refs = json_array();
        int r;

        TRY(json_copy_members(guest, p->process, members));
        JSON_SET(guest, J_BOOL01("running", true), J_STRING("qmp", p->socket),
                 J_STRING("state", json_get_string(p->status, "status")),
                 J_IF(!p->blocks && p->is_asked, J_STRING("problem", p->err.text)));
        r = p->blocks ? 0 : add_arguments(p, places, disk_refs);
        for (size_t i = 0; r >= 0 && i < json_count_rows(p->blocks); i++)
                r = add_disk(p, places, json_get_row(p->blocks, i), disk_refs);
        /* A guest that was not asked does not have the volume, so it does not matter if it has ended meanwhile. */
        if (p->is_asked && guest_process_has_ended(p->process, p->err.code == -ECONNRESET ? 1000 : 0))
                return 0;
        if (r < 0)
                return r;
        add_list(guest, "needs", disk_refs);
        add_list(guest, "open", p->written);
        add_list(guest, "read", p->read);
        json_array_append(guests, TAKE(guest));
        return 0;
}

static bool has_descriptors(json_object *places, const char *storage)
{
        return path_is_local(json_get_string(json_find_row(places, "storage", storage), "dir"));
}

int scan_guests(const char *root, json_object *args, json_object *guests, json_object *others)
{
        json_object *places = json_get(args, "places");
        const char *storage = json_get_string(args, "storage");
        AUTO(filter_deinit)
        ScanFilter only = { .storage = storage && has_descriptors(places, storage) ? storage : NULL,
                            .is_survey = json_get_bool(args, "survey", false) };
        AUTO_JSON *processes = json_array();
        int r = guest_process_list_qemu(root, processes);
        size_t n = json_count_rows(processes);
        AUTO(freep) Probe *probes = calloc(n + 1, sizeof(*probes));

        if (r < 0 || !probes) {
                if (r < 0)
                        return r;
                return -ENOMEM;
        }
        if (n > 0 || others)
                subject_init(&only.subject, places, json_get_string(args, "volume"));
        if (others)
                r = open_files_of_others(places, &only.subject, others);
        for (size_t i = 0; r >= 0 && i < n; i++) {
                probes[i].process = json_get_row(processes, i);
                r = begin_probe(&probes[i], places, &only);
        }
        for (Probe *p = probes; p < probes + n; p++) {
                if (p->has_thread)
                        (void) pthread_join(p->thread, NULL);
                else if (p->is_asked)
                        (void) ask(p);
                if (r >= 0)
                        r = add_guest(p, places, guests);
                free(p->socket);
                json_object_put(p->status);
                json_object_put(p->blocks);
                json_object_put(p->written);
                json_object_put(p->read);
        }
        return r;
}
