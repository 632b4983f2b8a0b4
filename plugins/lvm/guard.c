/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the host's own LVM away from guests' disks. A guest may have a volume group on its disk. If the host sees that
 * group, it may activate it at boot, write to it, or confuse its name with a group of its own.
 *
 * Some protection always exists: LVM doesn't scan logical volumes (scan_lvs), guests' volumes are not activated at boot
 * and are marked for udev (57-storaged-dm.rules), and storaged's own commands only access the devices of their group.
 * This leaves LUNs and RBD images that a guest uses as a whole. Against these, `guard` creates a list of the devices
 * that LVM may use: those of storages' groups, and of groups that are shared or in use on this node. It changes nothing
 * if an administrator has configured a filter or a list. `doctor` checks the configuration, and which groups LVM
 * actually sees.
 */
#include "lvm/guard.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common-lvm/disk.h"
#include "common-lvm/dm.h"
#include "common-lvm/search.h"
#include "lvm/host-lvm.h"
#include "lvm/locks/dlm.h"
#include "lvm/locks/lock-daemons.h"

#define RULES "rules.d/57-storaged-dm.rules"

const struct storaged_property guard_params[] = {
        { .name = "vgname",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 1024,
          .description = "Additional volume groups of this node, separated by commas." },
        { .name = "off", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Undo what this command has set up." },
        { 0 }
};

typedef struct HostPv {
        const char *device, *vg, *lock_type, *uuid; /* of the VG; "" */
        const char *pv_uuid;
} HostPv;

/* What the host's LVM sees with its own configuration, but without hints, which lack groups created by other nodes. */
typedef struct HostPvs {
        json_object *report; /* owned; contains the strings */
        HostPv *pvs;
        size_t n;
} HostPvs;

static void host_pvs_deinit(HostPvs *p)
{
        free(p->pvs);
        json_object_put(p->report);
}

static const char *text(json_object *row, const char *key)
{
        const char *s = json_object_get_string(json_object_object_get(row, key));

        return s ? s : "";
}

static int host_pvs_read(HostPvs *ret, struct storaged_error *err)
{
        LvmCmd cmd = { .what = "the host's LVM", .is_hosts = true };
        json_object *rows;
        int r = lvm_cmd_report(&cmd, ACTION_MSG(TO_LIST_PHYSICAL_VOLUMES, "list physical volumes"), &ret->report, err,
                               "pvs -a --reportformat json -o pv_name,pv_uuid,vg_name,vg_lock_type,vg_uuid "
                               "--config 'devices { hints=\"none\" }'");

        lvm_cmd_deinit(&cmd);
        if (r < 0)
                return r;
        rows = json_object_object_get(json_object_array_get_idx(json_object_object_get(ret->report, "report"), 0),
                                      "pv");
        ret->pvs = calloc((rows ? json_object_array_length(rows) : 0) + 1, sizeof(*ret->pvs));
        if (!ret->pvs)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; rows && i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                if (!text(row, "pv_uuid")[0]) /* -a shows duplicates, but also all other disks */
                        continue;
                ret->pvs[ret->n++] = (HostPv) { text(row, "pv_name"), text(row, "vg_name"), text(row, "vg_lock_type"),
                                                text(row, "vg_uuid"), text(row, "pv_uuid") };
        }
        return 0;
}

/* --- guests' devices */

/*
 * A guest's disk (a logical volume, an RBD image or a ZFS volume): only the guest can have created a physical volume on
 * it.
 */
static bool is_guests(const char *device)
{
        static const char *const parts[] = { "-vm--", "-base--", "/vm-", "/base-" };
        char real[PATH_MAX];

        if (strncmp(device, "/dev/rbd", 8) == 0 || strncmp(device, "/dev/zd", 7) == 0 ||
            strncmp(device, "/dev/zvol/", 10) == 0)
                return true;
        if (realpath(device, real) && (strncmp(real, "/dev/rbd", 8) == 0 || strncmp(real, "/dev/zd", 7) == 0))
                return true;
        for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
                const char *at = strncmp(device, "/dev/", 5) == 0 ? strstr(device, parts[i]) : NULL;

                if (at && isdigit((unsigned char) at[strlen(parts[i])])) /* followed by the VMID */
                        return true;
        }
        return false;
}

static int note_active(void *userdata, const char *lv, const DmDevice *d)
{
        (void) lv;
        (void) d;
        *(bool *) userdata = true;
        return 1;
}

static bool is_active(const HostPv *pv)
{
        bool found = false;

        (void) dm_each(pv->vg, pv->uuid, note_active, &found, NULL);
        return found;
}

static int note_open(void *userdata, const char *lv, const DmDevice *d)
{
        (void) userdata;
        (void) lv;
        return d->n_open > 0;
}

static bool is_among(const HostPvs *all, const HostPv *pv)
{
        for (size_t i = 0; i < all->n; i++)
                if (str_eq(all->pvs[i].pv_uuid, pv->pv_uuid))
                        return true;
        return false;
}

static bool is_named(const char *list, const char *vg)
{
        size_t n = strlen(vg);

        for (const char *p = list; n > 0 && p && *p; p = strpbrk(p, ",; ") ? strpbrk(p, ",; ") + 1 : "")
                if (strncmp(p, vg, n) == 0 && (p[n] == '\0' || strchr(",; ", p[n])))
                        return true;
        return false;
}

static bool is_hosts_own(const struct storaged_host *host, const HostPv *pv, bool is_wanted)
{
        AUTO(lvm_cmd_deinit) LvmCmd cmd = { .pin.host = host };
        char lun[WWID_SIZE];

        if (!pv->vg[0])
                return false;
        if (is_guests(pv->device)) /* or an RBD image or ZFS volume of the host's own */
                return dm_each(pv->vg, pv->uuid, note_open, NULL, NULL) > 0;
        if (pin_load(&cmd.pin, pv->vg, NULL) > 0) { /* a storage's group, but no copy or namesake of it */
                enum vg_match kin;

                disk_get_lun(pv->device, lun);
                kin = vg_record_match(&cmd.pin.record, &(VgFound) { pv->vg, pv->uuid, pv->pv_uuid, lun });
                if (kin != VG_MATCH_NAME_CONFLICT)
                        return kin == VG_MATCH_OWN || kin == VG_MATCH_ADDED;
                return is_active(pv); /* the host may have booted from it */
        }
        return is_wanted || (pv->lock_type[0] && strcmp(pv->lock_type, "none") != 0) || is_active(pv);
}

/* --- guard */

static void add_text(json_object *o, const char *key, const char *value)
{
        json_object_object_add(o, key, json_object_new_string(value));
}

/* With --devicesfile LVM uses the file regardless of its configuration. */
static int list_device(const char *device, bool is_added, struct storaged_error *err)
{
        LvmCmd cmd = { .what = "the host's LVM", .is_hosts = true };
        int r = lvm_cmd(&cmd,
                        is_added ? ACTION_MSG(TO_ADD_DEVICE_LIST, "add a device to the list")
                                 : ACTION_MSG(TO_REMOVE_DEVICE_LIST, "remove a device from the list"),
                        err, "lvmdevices -y --devicesfile system.devices %s %s", is_added ? "--adddev" : "--deldev",
                        device);

        lvm_cmd_deinit(&cmd);
        return r;
}

bool guard_is_ours(const struct storaged_host *host)
{
        HostLvm h;

        host_lvm_read(host, &h);
        return h.is_ours && h.has_devices_file;
}

void guard_follow(const struct storaged_host *host, const char *device, bool is_added)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (guard_is_ours(host) && list_device(device, is_added, &err) < 0)
                host->log(host->handle, STORAGED_LOG_WARNING, "%s", err.text);
}

void guard_follow_group(const struct storaged_host *host, const Vg *v)
{
        if (!guard_is_ours(host))
                return;
        for (const VgPv *pv = v->pvs; pv < v->pvs + v->n_pvs; pv++)
                if (!pv->is_missing && !host_lvm_lists(host, pv->uuid))
                        guard_follow(host, pv->device, true);
}

static int set_up(const struct storaged_host *host, const char *named, const HostPvs *before, json_object *answer,
                  struct storaged_error *err)
{
        __attribute__((cleanup(host_pvs_deinit))) HostPvs all = { 0 };
        json_object *listed = json_object_new_array(), *others = json_object_new_array();
        int r;

        json_object_object_add(answer, "devices", listed);
        json_object_object_add(answer, "left-out", others);
        r = host_pvs_read(&all, err);
        if (r == 0)
                r = host_lvm_begin_list(host, err);
        for (size_t i = 0; r == 0 && i < all.n; i++) {
                bool is_own = is_hosts_own(host, &all.pvs[i],
                                           is_named(named, all.pvs[i].vg) || is_among(before, &all.pvs[i]));
                json_object *o = json_object_new_object();

                add_text(o, "device", all.pvs[i].device);
                add_text(o, "vg", all.pvs[i].vg);
                (void) json_object_array_add(is_own ? listed : others, o);
                if (is_own)
                        r = list_device(all.pvs[i].device, true, err);
        }
        if (r == 0)
                r = host_lvm_limit(host, err);
        if (r < 0)
                (void) host_lvm_release(host, NULL); /* report the first error */
        return r;
}

static int act_guard(const struct storaged_host *host, const struct storaged_config *args, json_object *answer,
                     struct storaged_error *err)
{
        AUTO(host_pvs_deinit) HostPvs before = { 0 };
        HostLvm h;

        if (storaged_config_get_bool(args, "off")) {
                add_text(answer, "state", "off");
                return host_lvm_release(host, err);
        }
        host_lvm_read(host, &h);
        if (h.error[0])
                return error_set(err, -EPROTO, "node %s: %s; nothing was changed", host->node, h.error);
        if (h.has_filter || h.says_devices || (h.has_list && !h.is_ours)) {
                add_text(answer, "state", "by-hand");
                add_text(answer, "reason",
                         h.has_filter     ? "lvm.conf contains a filter"
                         : h.says_devices ? "lvm.conf sets use_devicesfile"
                                          : "a devices file exists");
                return 0;
        }
        if (h.is_ours) { /* recreate it from what LVM sees without it */
                int r = h.has_devices_file ? host_pvs_read(&before, err) : 0;

                if (r == 0)
                        r = host_lvm_release(host, err);
                if (r < 0)
                        return r;
        }
        add_text(answer, "state", "on");
        return set_up(host, storaged_config_get(args, "vgname"), &before, answer, err);
}

/* --- doctor */

static void row(json_object *rows, const char *severity, const char *code, const char *object, const char *action,
                const char *fmt, ...) __attribute__((format(printf, 6, 7)));

static void row(json_object *rows, const char *severity, const char *code, const char *object, const char *action,
                const char *fmt, ...)
{
        json_object *o = json_object_new_object();
        char summary[400];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(summary, sizeof(summary), fmt, ap);
        va_end(ap);
        add_text(o, "code", code);
        add_text(o, "severity", severity);
        if (object)
                add_text(o, "object", object);
        add_text(o, "summary", summary);
        if (action)
                add_text(o, "action", action);
        (void) json_object_array_add(rows, o);
}

static bool has_rules(const struct storaged_host *host)
{
        static const char *const dirs[] = { "/etc/udev/", "/run/udev/", "/usr/lib/udev/", "/lib/udev/" };
        char path[PATH_MAX];

        for (size_t i = 0; i < sizeof(dirs) / sizeof(dirs[0]); i++) {
                (void) snprintf(path, sizeof(path), "%s%s" RULES, host->root, dirs[i]);
                if (access(path, F_OK) == 0)
                        return true;
        }
        return false;
}

/* Reports guests' groups that LVM actually sees. */
static size_t check_seen(const HostPvs *all, json_object *rows)
{
        size_t n = 0;

        for (size_t i = 0; i < all->n; i++) {
                const HostPv *pv = &all->pvs[i];

                if (!is_guests(pv->device))
                        continue;
                n++;
                row(rows, "error", "LVM_SEES_GUEST", pv->vg[0] ? pv->vg : pv->device,
                    MSG(SET_SCAN_LVS_ETC_LVM_CONF_FILTER,
                        "set scan_lvs = 0 in /etc/lvm/lvm.conf, or a filter that keeps guests' disks out"),
                    MSG(LVM_NODE_SEES_VG,
                        "LVM on this node sees volume group \"%s\" on %s, which is a guest's disk: it may activate the "
                        "group at boot, write to it, or confuse it with a group of its own"),
                    pv->vg, pv->device);
        }
        return n;
}

static void add_stopped(void *userdata, const char *lockspace, const char *why)
{
        row(userdata, "error", "DLM_STOPPED", lockspace, DLM_ACTION,
            MSG(DLM_LOCKSPACE_UNTIL_ALL_LVM,
                "DLM lockspace %s %s: until then all LVM commands on its volume group hang"),
            lockspace, why);
}

static void check_lock_daemons(const struct storaged_host *host, json_object *rows)
{
        json_object *ids = dlm_list_awaited(host);

        for (size_t i = 0; ids && i < json_object_array_length(ids); i++) {
                const char *id = json_object_get_string(json_object_array_get_idx(ids, i));

                row(rows, "error", "DLM_FENCE_PENDING", id,
                    MSG(RUN_FENCE_NODE, "run `pvesm fence NODE`; if DLM still waits, power that node off, then run "
                                        "`dlm_tool fence_ack ID`"),
                    MSG(DLM_WAITS_UNTIL_NODE_ID_FENCED,
                        "DLM waits until the node with id %s is fenced: until then no lockspace can be joined or left"),
                    id);
        }
        json_object_put(ids);
        if (sanlock_lacks_watchdog(host))
                row(rows, "warning", "SANLOCK_NO_WATCHDOG", NULL,
                    MSG(ENABLE_WDMD_REMOVE_W_SANLOCK,
                        "enable wdmd, remove -w 0 from sanlock's options, and reboot the node when it has no guests"),
                    MSG(SANLOCK_RUNS_WITHOUT_WATCHDOG, "sanlock runs without a watchdog: if this node hangs, it may "
                                                       "still write after another one has taken over its leases"));
}

static int act_doctor(const struct storaged_host *host, json_object *rows, struct storaged_error *err)
{
        __attribute__((cleanup(host_pvs_deinit))) HostPvs all = { 0 };
        size_t n_bad = 0;
        HostLvm h;
        int r = 0;

        check_lock_daemons(host, rows);
        if (!host->root[0] && dlm_each_stopped(add_stopped, rows))
                return 0; /* LVM would hang, too */
        host_lvm_read(host, &h);
        if (h.error[0])
                row(rows, "warning", "LVM_CONFIG", NULL, MSG(FIX_FILE, "fix the file"), "%s", h.error);
        if (h.scans_lvs) {
                row(rows, "warning", "LVM_SCANS_VOLUMES", NULL,
                    MSG(SET_SCAN_LVS_ETC_LVM_CONF, "set scan_lvs = 0 in /etc/lvm/lvm.conf"),
                    MSG(LVM_NODE_SCANS_LOGICAL_VOLUMES,
                        "LVM on this node scans logical volumes, including guests' disks"));
                n_bad++;
        }
        if (!host->root[0]) /* with --root, ignore the machine's own LVM */
                r = host_pvs_read(&all, err);
        if (r < 0)
                return r;
        n_bad += check_seen(&all, rows);
        if (all.n > 0 && !has_rules(host))
                row(rows, "warning", "LVM_UDEV_RULES", NULL,
                    MSG(REINSTALL_PACKAGE_STORAGED, "reinstall the package storaged, which has the udev rules"),
                    MSG(UDEV_SCANS_GUESTS_DISKS, "udev scans guests' disks, because 57-storaged-dm.rules is missing"));
        if (n_bad > 0)
                return 0;
        if (h.has_filter || h.has_devices_file)
                row(rows, "ok", "LVM_GUARD", NULL, NULL, "LVM on this node only uses %s%s",
                    h.has_devices_file ? "the devices in its devices file" : "the devices that its filter accepts",
                    h.is_ours            ? MSG(SET_UP_STORAGED, " (set up by storaged)")
                    : h.has_devices_file ? MSG(SET_UP_ADMINISTRATOR, " (set up by an administrator)")
                                         : "");
        else
                row(rows, "info", "LVM_GUARD", NULL,
                    MSG(RUN_VG_GUARD_LIMIT_DISKS_OWN,
                        "run `pvesm vg guard` to limit it to the disks of its own volume groups"),
                    MSG(LVM_NODE_SCANS_EVERY_DISK,
                        "LVM on this node scans every disk: if a guest uses a whole LUN as a physical volume, LVM's "
                        "commands on this node see the guest's volume group"));
        return 0;
}

bool guard_act(const struct storaged_host *host, const char *action, const struct storaged_config *args,
               storaged_json_fn fn, void *userdata, int *ret, struct storaged_error *err)
{
        json_object *answer;

        if (str_eq(action, "guard")) {
                answer = json_object_new_object();
                *ret = act_guard(host, args, answer, err);
        } else if (str_eq(action, "doctor")) {
                answer = json_object_new_array();
                *ret = act_doctor(host, answer, err);
        } else if (str_eq(action, "host-pvs")) {
                answer = json_object_new_array();
                *ret = search_list_hosts_pvs(answer, err);
        } else {
                return false;
        }
        if (*ret == 0) {
                const char *json = json_object_to_json_string_ext(answer, JSON_C_TO_STRING_PLAIN);

                *ret = fn(userdata, json, strlen(json));
        }
        json_object_put(answer);
        return true;
}
