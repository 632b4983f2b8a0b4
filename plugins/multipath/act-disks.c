/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists all disks of this node, including local ones. The data comes from lsblk, and gets Proxmox VE's field names. */
#include <errno.h>
#include <unistd.h>

#include "base/message.h"
#include "base/try.h"
#include "multipath/actions.h"
#include "wire/json-literal.h"

#define COLUMNS "NAME,TYPE,SIZE,MODEL,VENDOR,SERIAL,WWN,ROTA,TRAN,PTTYPE,FSTYPE,MOUNTPOINT"

/*
 * Returns what uses the disk, or NULL if nothing does. lsblk learns a disk's content from udev, so without udev no disk
 * is called unused.
 */
static const char *find_use(json_object *device, bool has_udev)
{
        const char *signature = json_get_string(device, "fstype");
        json_object *children = json_get(device, "children");

        if (str_eq(signature, "LVM2_member"))
                return "LVM";
        if (str_eq(signature, "zfs_member"))
                return "ZFS";
        if (signature)
                return signature;
        if (json_get(device, "mountpoint"))
                return "mounted";
        if (children)
                return str_eq(act_text(json_object_array_get_idx(children, 0), "type"), "part") ? "partitions"
                                                                                                : "Device Mapper";
        return has_udev ? NULL : "unknown";
}

static const char *find_type(json_object *disk)
{
        const char *transport = act_text(disk, "tran");

        if (str_eq(transport, "nvme") || str_eq(transport, "usb"))
                return transport;
        return json_get_bool(disk, "rota", false) ? "hdd" : "ssd";
}

static void add_row(json_object *rows, json_object *device, const char *parent, bool has_udev)
{
        static const char *const texts[] = { "model", "vendor", "serial", "wwn" };
        AUTO_JSON *row = json_empty_object();

        JSON_SET(row, J_STRING("devpath", act_text(device, "name")), J_STRING("parent", parent),
                 J_STRING("type", parent ? "partition" : find_type(device)),
                 J_UINT("size", json_get_uint(device, "size", 0)),
                 J_BOOL01("gpt", str_eq(act_text(device, "pttype"), "gpt")),
                 J_BOOL01("mounted", json_get(device, "mountpoint") != NULL),
                 J_STRING("used", find_use(device, has_udev)));
        for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
                JSON_SET(row, J_STRING(texts[i], json_get(device, texts[i]) ? act_text(device, texts[i]) : "unknown"));
        json_array_append(rows, TAKE(row));
}

static int add_devices(json_object *rows, json_object *devices, const char *parent, bool has_udev)
{
        for (size_t i = 0; devices && i < json_object_array_length(devices); i++) {
                json_object *device = json_object_array_get_idx(devices, i);

                if (!str_eq(act_text(device, "type"), parent ? "part" : "disk"))
                        continue;
                add_row(rows, device, parent, has_udev);
                if (!parent)
                        TRY(add_devices(rows, json_get(device, "children"), act_text(device, "name"), has_udev));
        }
        return 0;
}

int act_disks(Act *a)
{
        const char *const argv[] = { "lsblk", "--json", "--bytes", "--paths", "--output", COLUMNS, NULL };
        struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        TRY(a->host->proc_run(a->host->handle, &proc, &result, a->err));
        AUTO(freep) char *out = result.out;
        AUTO_JSON *rows = json_array();
        AUTO_JSON *report = NULL;

        if (result.status != 0 || (result.out_len > 0 && json_parse(out, result.out_len, &report) < 0))
                return error_set(a->err, -EIO, MSG(CANNOT_LIST_DISKS, "can't list the disks: %s"),
                                 result.status ? result.last_error
                                               : MSG(LSBLK_PRINTED_INVALID_JSON, "lsblk printed invalid JSON"));
        TRY(add_devices(rows, json_get(report, "blockdevices"), NULL, access("/run/udev/data", F_OK) == 0));
        JSON_SET(a->reply, J_VALUE("disks", TAKE(rows)));
        return 0;
}
