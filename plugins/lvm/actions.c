/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Actions on volume groups, each for one node: create, extend, reduce, remove, convert, start and stop locks, show what
 * is active here, drop a stale device, cut all volumes off from a lost storage. The core decides in which order and on
 * which nodes they run.
 *
 * A device becomes a physical volume only if libblkid finds nothing on it, or exactly the signature that the caller
 * named. LVM runs with -qq, which answers all its questions with no, so it never overwrites anything itself.
 */
#include "lvm/actions.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/try.h"
#include "common-lvm/disk.h"
#include "common-lvm/dm.h"
#include "common-lvm/group.h"
#include "common-lvm/lockd.h"
#include "common-lvm/search.h"
#include "common-lvm/signatures.h"
#include "common-lvm/stray-record.h"
#include "common-lvm/stray.h"
#include "common-lvm/writer.h"
#include "lvm/blank.h"
#include "lvm/discard.h"
#include "lvm/fencing/fencing.h"
#include "lvm/follow-pvmove.h"
#include "lvm/grow.h"
#include "lvm/guard.h"
#include "lvm/host-lvm.h"
#include "lvm/incomplete.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/inflate.h"
#include "lvm/layers/layer-links.h"
#include "lvm/leftovers.h"
#include "lvm/locks/cutoff.h"
#include "lvm/locks/dlm.h"
#include "lvm/locks/lock-daemons.h"
#include "lvm/locks/locks.h"
#include "lvm/lun-copy/lun-copy.h"
#include "lvm/lun-test/actions.h"
#include "lvm/reach.h"
#include "lvm/free-space.h"
#include "lvm/skip.h"
#include "lvm/thin.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* Enough for more than 10000 volumes: each needs about 700 bytes, and there are always two copies. */
#define METADATA_SIZE "16m"
#define WIPES_MAX 16
#define SHARED_TAG "storaged-shared" /* of a group without a lock manager that is meant for several nodes */

typedef struct Act {
        const struct storaged_host *host;
        Lvm *l; /* only for actions with a storage; else NULL */
        const struct storaged_config *args;
        const char *vg;
        LvmCmd cmd;
        json_object *answer;
        struct storaged_error *err;
} Act;

static const char *arg(const Act *a, const char *key)
{
        const char *v = storaged_config_get(a->args, key);

        return v && *v ? v : NULL;
}

/* The device, which becomes part of a command line: a path below /dev without special characters. */
static int device_arg(const Act *a, const char **ret)
{
        const char *d = arg(a, "device");
        struct stat st;

        if (!d || strncmp(d, "/dev/", 5) != 0 || strstr(d, "/../") ||
            strspn(d, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_.:+-") != strlen(d))
                return error_set_param(a->err, -EINVAL, "device",
                                       MSG(NOT_DEVICE_BELOW_DEV, "'%s' is not a device below /dev"), d ? d : "");
        if (stat(d, &st) < 0)
                return error_set_param(a->err, -errno, "device", "node %s: %s: %s", a->host->node, d, strerror(errno));
        if (!S_ISBLK(st.st_mode))
                return error_set_param(a->err, -ENOTBLK, "device",
                                       "node %s: " MSG(NOT_BLOCK_DEVICE, "%s is not a block device"), a->host->node, d);
        *ret = d;
        return 0;
}

/* --- what is on a device */

static int check_blank(Act *a)
{
        const char *device = NULL;

        TRY(device_arg(a, &device));
        return blank_examine(device, &a->answer, a->err);
}

/*
 * Wipes the signature that the caller named, and refuses all others. O_EXCL fails if the device is mounted or part of
 * another device. Opens it read-only unless something is to be wiped: after a writer closes a device, udev scans it
 * again, which would disturb LVM.
 */
static int make_empty(const Act *a, const char *device, const char *wipe)
{
        AUTO(closep) int fd = open(device, (wipe ? O_RDWR : O_RDONLY) | O_EXCL | O_CLOEXEC);
        AUTO(blkid_free_probep) blkid_probe p = NULL;

        if (fd < 0)
                return error_set_param(a->err, -errno, "device",
                                       "node %s: " MSG(IN_USE_LUN_SHOW_LISTS_WHOM,
                                                       "%s is in use (%s); `pvesm lun show` lists by whom"),
                                       a->host->node, device, strerror(errno));
        p = signatures_new_probe(fd, 0, 0);
        if (!p)
                return error_set(a->err, -EIO, "node %s: " MSG(CANNOT_CHECK_CONTENT, "cannot check the content of %s"),
                                 a->host->node, device);
        for (unsigned i = 0; i < WIPES_MAX; i++) {
                const char *type = NULL;
                int r = blkid_do_probe(p);

                if (r < 0)
                        return error_set(a->err, -EIO,
                                         "node %s: " MSG(CANNOT_READ_CONTENT, "cannot read the content of %s"),
                                         a->host->node, device);
                if (r == 1)
                        return 0;
                if (blkid_probe_lookup_value(p, "TYPE", &type, NULL) < 0 &&
                    blkid_probe_lookup_value(p, "PTTYPE", &type, NULL) < 0)
                        type = "unknown";
                if (!wipe || strcmp(wipe, type) != 0)
                        return error_set_param(a->err, -EEXIST, "wipe-signature",
                                               "node %s: " MSG(NOT_EMPTY_SIGNATURE_TYPE,
                                                               "%s is not empty: it has a signature of type \"%s\"; to "
                                                               "delete its content, use --force --wipe-signature %s"),
                                               a->host->node, device, type, type);
                a->host->log(a->host->handle, STORAGED_LOG_WARNING, "wiping the %s signature from %s", type, device);
                if (blkid_do_wipe(p, 0) < 0)
                        return error_set(a->err, -EIO,
                                         "node %s: " MSG(CANNOT_WIPE_SIGNATURE, "cannot wipe the %s signature from %s"),
                                         a->host->node, type, device);
        }
        return error_set(a->err, -EIO,
                         "node %s: " MSG(SIGNATURE_AFTER_WIPING_REPEATEDLY,
                                         "%s still has a signature after wiping it repeatedly"),
                         a->host->node, device);
}

/* --- the actions */

static const char *locking(const Act *a)
{
        const char *l = arg(a, "locking");

        return l ? l : "none";
}

/* If a volume group is named, the answer also says whether it exists: {"exists", "host_id"?}. */
/* LVM puts a group's links into /dev/NAME, and refuses a new group if that exists. */
static bool is_name_in_dev(const char *vg)
{
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "/dev/%s", vg);
        return access(path, F_OK) == 0;
}

static int check_locking(Act *a)
{
        struct storaged_error none = STORAGED_ERROR_INIT;
        int r = locks_check(a->host, locking(a), &a->answer, a->err);
        Vg v = { 0 };

        if (r == 0 && !a->answer)
                a->answer = json_object_new_object();
        if (r == 0 && locks_add_rivals(a->host, locking(a), a->answer) < 0)
                return error_set(a->err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r < 0 || !a->vg)
                return r;
        a->cmd.pin.host = NULL; /* any group of that name counts */
        r = vg_refresh(&v, &a->cmd, a->vg, &none);
        r = r == -ENOTUNIQ ? 0 : r;
        vg_deinit(&v);
        if (r < 0 && r != -ENOENT)
                return error_set(a->err, r, "%s", none.text);
        (void) json_object_object_add(a->answer, "exists", json_object_new_boolean(r == 0));
        (void) json_object_object_add(a->answer, "in-dev", json_object_new_boolean(is_name_in_dev(a->vg)));
        return 0;
}

/* Before a group is created with locks, or converted to them. */
static int need_locks(Act *a)
{
        json_object *answer = NULL;
        int r = locks_check(a->host, locking(a), &answer, a->err);

        json_object_put(answer);
        return r == 0 && a->cmd.host_id ? locks_configure(a->host, a->cmd.host_id, a->err) : r;
}

static int vg_create(Act *a)
{
        const char *device = NULL;
        const char *tag = storaged_config_get_bool(a->args, "shared") ? "--addtag " SHARED_TAG : "";
        bool has_locks = strcmp(locking(a), "none") != 0;
        int r = device_arg(a, &device);

        if (r == 0 && is_name_in_dev(a->vg))
                return error_set_param(a->err, -EEXIST, "vgname",
                                       MSG(VG_NAME_IN_DEV, "/dev/%s exists: choose another name for the volume group"),
                                       a->vg);
        if (r == 0)
                r = need_locks(a);
        if (r == 0)
                r = make_empty(a, device, arg(a, "wipe-signature"));
        if (r < 0)
                return r;
        if (str_eq(locking(a), "sanlock"))
                (void) locks_leave_dlm(a->vg);
        r = lvm_cmd(&a->cmd, ACTION_MSG(TO_CREATE_VG, "create the volume group"), a->err,
                    "vgcreate -qq %s%s --metadatasize " METADATA_SIZE " --setautoactivation n %s %s",
                    has_locks ? "--locktype " : "", has_locks ? locking(a) : tag, a->vg, device);
        if (r == 0)
                guard_follow(a->host, device, true);
        return r;
}

/* Limits LVM to the group's devices and `more`. If that is NULL, only for a group that a storage has recorded. */
static int limit_to_record(Act *a, const char *more)
{
        AUTO(vg_deinit) Vg v = { 0 };
        int r = pin_load(&a->cmd.pin, a->vg, a->err);

        if (r < 0 || (!more && !vg_record_exists(&a->cmd.pin.record)))
                return r;
        a->cmd.new_device = more;
        return vg_refresh(&v, &a->cmd, a->vg, a->err);
}

static int vg_extend(Act *a)
{
        const char *device = NULL;
        int r = device_arg(a, &device);

        if (r == 0)
                r = limit_to_record(a, device);
        if (r == 0)
                r = lvm_cmd_check_change(&a->cmd, ACTION_MSG(TO_EXTEND_VG, "extend the volume group"), a->err);
        if (r == 0)
                r = make_empty(a, device, arg(a, "wipe-signature"));
        if (r == 0)
                r = lvm_cmd(&a->cmd, ACTION_MSG(TO_EXTEND_VG, "extend the volume group"), a->err,
                            "vgextend -qq --metadatasize " METADATA_SIZE " %s %s", a->vg, device);
        if (r == 0)
                guard_follow(a->host, device, true);
        return r;
}

/* The LUN is no longer part of a group. */
static void let_go(const Act *a, const char *device)
{
        guard_follow(a->host, device, false);
        lvm_fencing_forget(a->host, device);
}

static int explain_lun_in_use(const Act *a, const char *device)
{
        return error_set(a->err, -EBUSY,
                         MSG(HOLDS_VOLUMES_GROUP_MOVE_DISKS,
                             "%s still holds volumes of group %s. Move their disks to another storage with `pvesm "
                             "move`. Or migrate all running guests of the group to one node, and run `pvmove %s` "
                             "there: guests on other nodes would lose their writes"),
                         device, a->vg, device);
}

static int vg_reduce(Act *a)
{
        const char *device = NULL;
        int r = device_arg(a, &device);

        if (r == 0)
                r = limit_to_record(a, NULL);
        if (r == 0)
                r = lvm_cmd(&a->cmd, ACTION_MSG(TO_REMOVE_DEVICE_VG, "remove the device from the volume group"), a->err,
                            "vgreduce -qq %s %s", a->vg, device);
        if (r == -EBUSY && strstr(a->err->text, "still in use"))
                return explain_lun_in_use(a, device);
        if (r == 0)
                r = lvm_cmd(&a->cmd, ACTION_MSG(TO_REMOVE_LVM_LABEL_FROM_DEVICE, "remove LVM's label from the device"),
                            a->err, "pvremove -qq %s", device);
        if (r == 0)
                let_go(a, device);
        return r;
}

static int pv_resize(Act *a)
{
        const char *device = NULL;
        int r = device_arg(a, &device);

        if (r == 0)
                r = limit_to_record(a, NULL);
        return r < 0 ? r
                     : lvm_cmd(&a->cmd, ACTION_MSG(TO_RESIZE_PHYSICAL_VOLUME, "resize the physical volume"), a->err,
                               "pvresize -qq %s", device);
}

static int refresh(Act *a, Vg *v)
{
        return vg_refresh(v, &a->cmd, a->vg, a->err);
}

/* Removes the volume group and the labels of its devices, but only if it has no volumes. */
static int vg_destroy(Act *a)
{
        Vg v = { 0 };
        int r = refresh(a, &v);

        if (r == 0 && v.n_lvs > 0)
                r = error_set(a->err, -ENOTEMPTY,
                              MSG(VG_HAS_VOLUMES, "volume group \"%s\" has %zu volumes, such as %s; remove them first"),
                              a->vg, v.n_lvs, v.lvs[0].name);
        if (r == 0)
                r = locks_remove_vg(a->host, &a->cmd, a->vg, v.lock_type, a->err);
        for (size_t i = 0; r == 0 && i < v.n_pvs; i++) {
                r = lvm_cmd(&a->cmd, ACTION_MSG(TO_REMOVE_LVM_LABEL_DEVICE, "remove LVM's label from a device"), a->err,
                            "pvremove -qq %s", v.pvs[i].device);
                if (r == 0)
                        let_go(a, v.pvs[i].device);
        }
        vg_deinit(&v);
        return r;
}

/* With `device`, for a new group, LVM scans only that. */
static int lock_start(Act *a)
{
        const char *device = NULL;
        Vg v = { 0 };
        int r = arg(a, "device") ? device_arg(a, &device) : 0;

        if (r == 0)
                r = device ? lvm_cmd_limit(&a->cmd, &device, 1) : limit_to_record(a, NULL);
        a->cmd.uses_sanlock |= a->cmd.host_id > 0 && !a->cmd.uses_dlm; /* the daemon gives ids only for sanlock */
        if (r == 0)
                r = locks_start(a->host, &a->cmd, a->vg, a->err);
        if (r == 0 && guard_is_ours(a->host) && vg_refresh(&v, &a->cmd, a->vg, NULL) == 0)
                guard_follow_group(a->host, &v);
        vg_deinit(&v);
        return r;
}

static int lock_stop(Act *a)
{
        if (pin_load(&a->cmd.pin, a->vg, NULL) > 0)
                (void) search_recall(&a->cmd); /* else by its name: stopping locks changes no disk */
        return lvm_cmd(&a->cmd, ACTION_MSG(TO_STOP_LOCKS_VG, "stop the locks of the volume group"), a->err,
                       "vgchange --lock-stop %s", a->vg);
}

static int vg_convert(Act *a)
{
        AUTO(vg_deinit) Vg v = { 0 };
        int r = need_locks(a);

        if (r == 0)
                r = refresh(a, &v);
        if (r == 0)
                r = locks_convert_vg(a->host, &a->cmd, a->vg, v.lock_type, locking(a), a->err);
        if (r < 0 || !storaged_config_get_bool(a->args, "shared"))
                return r;
        return lvm_cmd(&a->cmd, ACTION_MSG(TO_CONVERT_VG, "convert the volume group"), a->err,
                       "vgchange -y --addtag " SHARED_TAG " %s", a->vg);
}

static int add_active(void *userdata, const char *lv, const DmDevice *d)
{
        json_object *o = NULL;

        if (strcmp(lv, LVMLOCK) == 0) /* internal; active on every node where the locks are started */
                return 0;
        o = json_object_new_object();
        json_object_object_add(o, "lv", json_object_new_string(lv));
        json_object_object_add(o, "open", json_object_new_int((int) d->n_open));
        json_object_object_add(o, "bytes", json_object_new_int64((int64_t) d->bytes));
        if (d->is_error)
                json_object_object_add(o, "error", json_object_new_boolean(true));
        return json_object_array_add(userdata, o) < 0 ? -ENOMEM : 0;
}

static int vg_info(Act *a)
{
        json_object *active = json_object_new_array(), *pvs = json_object_new_array();
        Vg v = { 0 };
        int r = refresh(a, &v);

        if (r == 0)
                r = dm_each(a->vg, v.uuid, add_active, active, a->err);
        if (r < 0) {
                json_object_put(active);
                json_object_put(pvs);
                vg_deinit(&v);
                return r;
        }
        for (size_t i = 0; i < v.n_pvs; i++)
                (void) json_object_array_add(pvs, json_object_new_string(v.pvs[i].device));
        a->answer = json_object_new_object();
        json_object_object_add(a->answer, "vg", json_object_new_string(a->vg));
        json_object_object_add(a->answer, "uuid", json_object_new_string(v.uuid));
        json_object_object_add(a->answer, "locking", json_object_new_string(v.lock_type[0] ? v.lock_type : "none"));
        json_object_object_add(a->answer, "size", json_object_new_int64((int64_t) v.bytes));
        json_object_object_add(a->answer, "free", json_object_new_int64((int64_t) v.free));
        json_object_object_add(a->answer, "lvs", json_object_new_int64((int64_t) v.n_lvs));
        json_object_object_add(a->answer, "missing", json_object_new_int64((int64_t) v.n_missing));
        json_object_object_add(a->answer, "pvs", pvs);
        json_object_object_add(a->answer, "active", active);
        vg_deinit(&v);
        return 0;
}

static bool has_shared_tag(Act *a)
{
        AUTO_JSON *report = NULL;

        (void) lvm_cmd_report(&a->cmd, ACTION_MSG(TO_READ_VG, "read its volume group"), &report, NULL,
                              "vgs --reportformat json -o vg_name -S vg_tags={" SHARED_TAG "} %s", a->vg);
        return json_count_rows(json_get(json_get_row(json_get(report, "report"), 0), "vg")) > 0;
}

static int sharing(Act *a)
{
        Vg v = { 0 };
        int r = refresh(a, &v);
        HostLvm h;

        host_lvm_read(a->host, &h);
        if (r == 0) {
                a->answer = json_object_new_object();
                json_object_object_add(a->answer, "id", json_object_new_string(v.uuid));
                if (vg_is_shared(&v))
                        json_object_object_add(a->answer, "locking", json_object_new_string(v.lock_type));
                else if (has_shared_tag(a))
                        json_object_object_add(a->answer, "shared", json_object_new_int(1));
                for (const VgLv *lv = v.lvs; lv < v.lvs + v.n_lvs; lv++) {
                        if (thin_is(lv))
                                json_object_object_add(a->answer, "thin", json_object_new_int(1));
                        /* A template in a thin pool belongs to a storage of type lvmthin. */
                        if (str_skip(lv->name, "base-") && !lv->pool[0])
                                json_object_object_add(a->answer, "template", json_object_new_string(lv->name));
                        if (str_skip(lv->name, "vm-") && str_eq(strrchr(lv->name, '.'), ".qcow2") && !lv->pool[0])
                                json_object_object_add(a->answer, "qcow2", json_object_new_string(lv->name));
                }
                if (vg_is_shared(&v) && !h.uses_lockd)
                        json_object_object_add(a->answer, "host-problem",
                                               json_object_new_string("LVM's configuration lacks use_lvmlockd = 1"));
                if (reach_describe(a->vg, &v, a->answer) < 0)
                        r = error_set(a->err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        vg_deinit(&v);
        return r;
}

/* {"unable"?: a device of the group that can't discard} */
static int check_discard(Act *a)
{
        AUTO(vg_deinit) Vg v = { 0 };
        int r = refresh(a, &v);

        if (r < 0)
                return r;
        a->answer = json_object_new_object();
        for (const VgPv *pv = v.pvs; r == 0 && pv < v.pvs + v.n_pvs; pv++)
                if (!pv->is_missing && !discard_is_supported(pv->device))
                        r = json_add_string(a->answer, "unable", pv->device);
        return r < 0 ? error_set(a->err, r, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

/* {"needed"}: whether host_setup() would change anything */
static int host_check(Act *a)
{
        const int r = host_lvm_check_lockd(a->host, a->err);

        if (r < 0)
                return r;
        a->answer = json_object_new_object();
        json_object_object_add(a->answer, "needed", json_object_new_int(r));
        return 0;
}

static int check_rename(Act *a)
{
        return host_lvm_check_rename(a->host, arg(a, "device"), arg(a, "new-path"), a->err);
}

static int host_setup(Act *a)
{
        return host_lvm_use_lockd(a->host, a->err);
}

/* The kernel has the UUID without its dashes. */
static uint64_t hash_uuid(const char *uuid)
{
        uint64_t hash = 0;

        for (const char *p = uuid; *p; p++)
                if (*p != '-')
                        hash = hash * 131 + (unsigned char) *p;
        return hash & INT64_MAX;
}

static int add_written(void *written, const char *lv, const DmDevice *d)
{
        const char *uuid;

        if (d->n_open == 0 || d->is_read_only || d->is_error || !dm_is_of_vg(d, "", &uuid))
                return 0;
        return json_add_uint(written, lv, hash_uuid(uuid));
}

/*
 * Removes the device of a volume that was removed, renamed or resized on another node. After an lvrename elsewhere the
 * device has its old name, so the answer has all that may be written to here: {NAME: its "inode"}.
 */
static int forget(Act *a)
{
        const char *volume = arg(a, "volume") ?: "";
        struct storaged_volname vol = { .size = sizeof(vol) };
        const bool is_volume = a->host->parse_volname(a->host->handle, volume, &vol, NULL) == 0;
        DmDevice d;
        int r = dm_lookup(a->l->vg, is_volume ? vol.name : volume, &d, a->err);

        a->answer = json_object_new_object();
        if (r == 0)
                r = dm_each(a->l->vg, "", add_written, a->answer, a->err);
        if (r < 0 || !d.exists) /* the usual case, without reading the VG */
                return r;
        if (!is_volume) /* the device of an LV that was named by hand is not ours to remove */
                return a->host->parse_volname(a->host->handle, volume, &vol, a->err);
        r = vg_refresh(&a->l->state, &a->l->cmd, a->l->vg, a->err);
        /* The calling node has the lease, or nobody: an active device here is a leftover. */
        return r < 0 ? r : lvm_deactivate(a->l, vol.name, a->err);
}

/* {"inode"}: a number that stays when the LV is renamed; 0 if there is no such LV. */
static int identify_volume(Act *a)
{
        int r = vg_refresh(&a->l->state, &a->l->cmd, a->l->vg, a->err);
        const VgLv *lv = vg_find(&a->l->state, arg(a, "volume") ?: "");

        if (r < 0)
                return r;
        a->answer = json_object_new_object();
        r = json_add_uint(a->answer, "inode", hash_uuid(lv ? lv->uuid : ""));
        return r < 0 ? error_set(a->err, r, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

static int follow_group(Act *a)
{
        int r = vg_reload(&a->l->state, &a->l->cmd, a->l->vg, a->err);

        if (r == 0)
                guard_follow_group(a->host, &a->l->state);
        return r;
}

/* Reads the group without a storage, which may be disabled or removed, and begins the answer as an array. */
static int open_group(Act *a, Lvm *ret)
{
        *ret = (Lvm) { .host = a->host,
                       .vg = strdup(a->vg),
                       .cmd = { .what = a->vg, .group = a->vg, .pin.host = a->host } };
        a->answer = json_object_new_array();
        if (!ret->vg || !a->answer)
                return error_set(a->err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return vg_refresh(&ret->state, &ret->cmd, a->vg, a->err);
}

static int list_unskipped(Act *a)
{
        AUTO(lvm_stop_common) Lvm l = { 0 };
        int r = open_group(a, &l);

        if (r < 0)
                return r;
        return skip_list_lacking(&l, a->answer, a->err);
}

static int list_host_volumes(Act *a)
{
        AUTO(lvm_stop_common) Lvm l = { 0 };
        int r = open_group(a, &l);

        if (r < 0)
                return r;
        return skip_list_host_volumes(&l, a->answer, a->err);
}

static int set_skip_flags(Act *a)
{
        AUTO(lvm_stop_common) Lvm l = { 0 };
        int r = open_group(a, &l);

        if (r < 0)
                return r;
        return skip_change(&l, true, arg(a, "except") ?: "", a->answer, a->err);
}

static int clear_skip_flags(Act *a)
{
        AUTO(lvm_stop_common) Lvm l = { 0 };
        int r = open_group(a, &l);

        if (r < 0)
                return r;
        return skip_change(&l, false, "", a->answer, a->err);
}

static int drop_hints(Act *a)
{
        host_lvm_forget_hints(a->host);
        return 0;
}

static int await_luns(Act *a)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };

        pin_read_sibling(&a->cmd.pin, a->l->vg, NULL, &record);
        vg_writer_await(&record, a->l->vg);
        return 0;
}

/* {"stray": [{"lv", "closed"?, "pvmove"?: {"ended", "read-only"}}]} */
static int list_stray(Act *a)
{
        AUTO(strlist_deinit) StrList open = STRLIST_INIT, closed = STRLIST_INIT;
        AUTO_JSON *moves = json_empty_object();
        json_object *rows;

        TRY(vg_refresh(&a->l->state, &a->l->cmd, a->l->vg, a->err));
        TRY(stray_list(a->l, &open, &closed, moves, a->err));
        rows = json_array();
        for (size_t i = 0; i < open.n; i++)
                json_array_append(rows, JSON_OBJECT(J_STRING("lv", open.items[i])));
        for (size_t i = 0; i < closed.n; i++)
                if (!json_find_row(rows, "lv", closed.items[i]))
                        json_array_append(rows, JSON_OBJECT(J_STRING("lv", closed.items[i]), J_BOOL01("closed", true)));
        JSON_EACH (row, rows)
                if (json_get(moves, json_get_string(row, "lv")))
                        JSON_SET(row, J_VALUE("pvmove", json_object_get(json_get(moves, json_get_string(row, "lv")))));
        a->answer = JSON_OBJECT(J_VALUE("stray", rows));
        return 0;
}

static int follow_pvmove(Act *a)
{
        return lvm_follow_pvmove(a->l, arg(a, "volume"), a->err);
}

static int dismiss_stray(Act *a)
{
        const char *name = arg(a, "volume");

        if (dm_is_present())
                TRY(lvm_refuse_open(a->l, name, a->err));
        return stray_record_dismiss(a->l, name, a->err);
}

/* {"moving": [{"lv"}]} */
static int list_moving(Act *a)
{
        const Vg *v = &a->l->state;
        json_object *rows;

        TRY(vg_refresh(&a->l->state, &a->l->cmd, a->l->vg, a->err));
        rows = json_array();
        for (size_t i = 0; i < v->n_lvs; i++)
                if (v->lvs[i].is_moving && !str_skip(v->lvs[i].name, LVM_PVMOVE_PREFIX))
                        json_array_append(rows, JSON_OBJECT(J_STRING("lv", v->lvs[i].name)));
        a->answer = JSON_OBJECT(J_VALUE("moving", rows));
        return 0;
}

static int list_thin(Act *a)
{
        return grow_list(a->l, &a->answer, a->err);
}

static int measure_thin(Act *a)
{
        return grow_measure(a->l, a->args, &a->answer, a->err);
}

static int lend_thin(Act *a)
{
        return free_space_extend_temporarily(a->l, a->args, &a->answer, a->err);
}

static int trim_thin(Act *a)
{
        return free_space_trim(a->l, a->args, a->err);
}

static int grow_thin(Act *a)
{
        return grow_extend(a->l, a->args, &a->answer, a->err);
}

static int grow_all_thin(Act *a)
{
        return grow_extend_all(a->l, a->args, &a->answer, a->err);
}

static int plan_inflation(Act *a)
{
        return inflate_plan(a->l, a->args, &a->answer, a->err);
}

static int step_inflation(Act *a)
{
        return inflate_step(a->l, a->args, &a->answer, a->err);
}

static int abort_inflation(Act *a)
{
        return inflate_abort(a->l, a->args, a->err);
}

static int bypass_top(Act *a)
{
        return chain_bypass_top(a->l, arg(a, "volume"), arg(a, "paused-at"), a->err);
}

static int mark_incomplete(Act *a)
{
        return incomplete_mark(a->l, arg(a, "volume"), a->err);
}

static int mark_guarded(Act *a)
{
        return incomplete_mark_guarded(a->l, arg(a, "volume"), a->err);
}

static int mark_complete(Act *a)
{
        return incomplete_unmark(a->l, arg(a, "volume"), a->err);
}

static int empty_merged(Act *a)
{
        return chain_empty_merged(a->l, arg(a, "volume"), arg(a, "snapshot"), a->err);
}

static int protect_layers(Act *a)
{
        struct storaged_volname vol = { .size = sizeof(vol) };

        TRY(a->host->parse_volname(a->host->handle, arg(a, "volume") ?: "", &vol, a->err));
        TRY(chain_protect(a->l, &vol, a->err));
        layer_links_renew(a->l, &vol);
        return 0;
}

static int link_start(Act *a)
{
        struct storaged_volname vol = { .size = sizeof(vol) };

        TRY(a->host->parse_volname(a->host->handle, arg(a, "volume") ?: "", &vol, a->err));
        return layer_links_prepare_start(a->l, &vol, arg(a, "link") ?: "", arg(a, "below"), a->err);
}

static int check_merge(Act *a)
{
        struct storaged_volname vol = { .size = sizeof(vol) };

        return a->host->parse_volname(a->host->handle, arg(a, "volume") ?: "", &vol, a->err)
                       ?: chain_check_merge(a->l, &vol, arg(a, "snapshot") ?: "", a->err);
}

static int link_layers(Act *a)
{
        return layer_links_make(a->l, arg(a, "volume"), &a->answer, a->err);
}

static void on_cut_off(void *userdata, const char *lv, const struct storaged_error *err)
{
        Act *a = userdata;

        if (err->code < 0)
                a->host->log(a->host->handle, STORAGED_LOG_ERROR, "%s", err->text);
        else
                a->host->log(a->host->handle, STORAGED_LOG_WARNING,
                             "volume %s/%s was cut off from its storage: all its I/O now fails", a->vg, lv);
}

static int dlm_awaited(Act *a)
{
        a->answer = dlm_list_awaited(a->host);
        return a->answer ? 0 : error_set(a->err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

static int dlm_unused(Act *a)
{
        return dlm_check_lockspaces("", a->err);
}

/* Also for lockspaces that are not LVM's: the node was reset. Without DLM there is nobody to tell. */
static int dlm_fenced(Act *a)
{
        (void) dlm_report_fenced(arg(a, "node-id"), NULL);
        return 0;
}

/* The storage or its locks are lost: makes sure that this node no longer writes, and releases the locks. */
static int cut_off_all(Act *a)
{
        int r = cut_off(a->vg, on_cut_off, a, a->err);

        /*
         * If lvmlockd is not running, its locks remain until a new lvmlockd adopts them, so nobody else can get them.
         */
        if (r == 0 && lockd_is_running())
                r = lockd_drop(a->vg, a->err);
        /* Again, for volumes that were activated meanwhile; from now on that is impossible. */
        return r == 0 ? cut_off(a->vg, on_cut_off, a, a->err) : r;
}

static int wipe(Act *a)
{
        return lvm_wipe(a->l, &a->answer, a->err);
}

static int list_leftovers(Act *a)
{
        return leftovers_list(a->l, &a->answer, a->err);
}

static int adopt_leftovers(Act *a)
{
        return leftovers_adopt(a->l, arg(a, "lost-node") ?: "", a->err);
}

static int clean_up(Act *a)
{
        TRY(vg_refresh(&a->l->state, &a->l->cmd, a->l->vg, a->err));
        TRY(a->host->may_commit(a->host->handle, a->err));
        return lvm_clean_up(a->l, a->err);
}

static int reap(Act *a)
{
        const char *volumes = arg(a, "volumes");

        return volumes ? lvm_reap(a->l, volumes, a->err) : 0;
}

static const struct storaged_property p_none[] = { { 0 } };

#define P_DEVICE_IF(required)               \
        { .name = "device",                 \
          .type = STORAGED_PROPERTY_STRING, \
          .flags = required,                \
          .max_length = 512,                \
          .description = "The LUN's device on this node." }
#define P_DEVICE P_DEVICE_IF(STORAGED_PROPERTY_REQUIRED)
#define P_WIPE                              \
        { .name = "wipe-signature",         \
          .type = STORAGED_PROPERTY_STRING, \
          .max_length = 64,                 \
          .description = "Wipe the device's content if it has this type." }

static const char *const lockings[] = { "sanlock", "dlm", "none", NULL };
#define P_LOCKING                         \
        { .name = "locking",              \
          .type = STORAGED_PROPERTY_ENUM, \
          .values = lockings,             \
          .description = "Lock manager of the volume group." }
#define P_HOST_ID                            \
        { .name = "host-id",                 \
          .type = STORAGED_PROPERTY_INTEGER, \
          .min = 1,                          \
          .max = 2000,                       \
          .description = "This node's host id for sanlock." }

#define P_SHARED                             \
        { .name = "shared",                  \
          .type = STORAGED_PROPERTY_BOOLEAN, \
          .description = "Several nodes are to use the group without a lock manager." }

static const struct storaged_property p_vg[] = { P_VG, { 0 } };
static const struct storaged_property p_vg_host[] = { P_VG, P_HOST_ID, P_DEVICE_IF(0), { 0 } };
#define P_VG_MAYBE                          \
        { .name = "vgname",                 \
          .type = STORAGED_PROPERTY_STRING, \
          .format = "storage-vgname",       \
          .max_length = 127,                \
          .description = "Also check whether this volume group exists." }
static const struct storaged_property p_locking[] = { P_VG_MAYBE, P_LOCKING, { 0 } };
static const struct storaged_property p_vg_locking[] = { P_VG, P_LOCKING, P_HOST_ID, P_SHARED, { 0 } };
static const struct storaged_property p_create[] = { P_VG, P_DEVICE, P_LOCKING, P_HOST_ID, P_WIPE, P_SHARED, { 0 } };
static const struct storaged_property p_extend[] = { P_VG, P_DEVICE, P_WIPE, { 0 } };
static const struct storaged_property p_device[] = { P_VG, P_DEVICE, { 0 } };
static const struct storaged_property p_only_device[] = { P_DEVICE, { 0 } };
static const struct storaged_property p_rename[] = { P_DEVICE,
                                                     { .name = "new-path",
                                                       .type = STORAGED_PROPERTY_STRING,
                                                       .flags = STORAGED_PROPERTY_REQUIRED,
                                                       .description = "The path that the device would get." },
                                                     { 0 } };
static const struct storaged_property p_node[] = { { .name = "node-id",
                                                     .type = STORAGED_PROPERTY_STRING,
                                                     .flags = STORAGED_PROPERTY_REQUIRED,
                                                     .description = "The node's id in Corosync." },
                                                   { 0 } };

static const struct storaged_property p_volume[] = { { .name = "volume",
                                                       .type = STORAGED_PROPERTY_STRING,
                                                       .flags = STORAGED_PROPERTY_REQUIRED,
                                                       .description = "The volume's name." },
                                                     { 0 } };

static const struct storaged_property p_snapshot[] = {
        { .name = "volume",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The volume's name." },
        { .name = "snapshot",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The snapshot's name." },
        { 0 },
};

static const struct storaged_property p_link[] = {
        { .name = "volume",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The volume's name." },
        { .name = "link",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The path in the guest's definition." },
        { .name = "below",
          .type = STORAGED_PROPERTY_STRING,
          .description = "The paths of its lower layers there, separated by commas." },
        { 0 },
};

static const struct storaged_property p_volumes[] = { { .name = "volumes",
                                                        .type = STORAGED_PROPERTY_STRING,
                                                        .flags = STORAGED_PROPERTY_REQUIRED,
                                                        .description = "Their names, separated by commas." },
                                                      { 0 } };

static const struct storaged_property p_lost_node[] = {
        { .name = "lost-node",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The node's name." },
        { 0 },
};

static const struct storaged_property p_skip[] = {
        P_VG,
        { .name = "except",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 65536,
          .description = "Volumes that must not have it, separated by commas." },
        { 0 },
};

#define SLOW STORAGED_ACTION_SLOW
#define READ STORAGED_ACTION_READ
#define STORAGE STORAGED_ACTION_STORAGE
#define SERIES STORAGED_ACTION_SERIES

static const struct {
        const char *name;
        int (*run)(Act *a);
        bool is_changing; /* afterwards the hints of the host's LVM about physical volumes are stale */
} runners[] = {
        { "lock-check", check_locking },
        { "vg-info", vg_info },
        { "sharing", sharing },
        { "check-discard", check_discard },
        { "host-check", host_check },
        { "host-setup", host_setup },
        { "check-rename", check_rename },
        { "check-blank", check_blank },
        { "vg-create", vg_create, .is_changing = true },
        { "vg-extend", vg_extend, .is_changing = true },
        { "vg-reduce", vg_reduce, .is_changing = true },
        { "vg-destroy", vg_destroy, .is_changing = true },
        { "vg-convert", vg_convert },
        { "lock-start", lock_start, .is_changing = true },
        { "lock-stop", lock_stop, .is_changing = true },
        { "pv-resize", pv_resize },
        { "cut-off", cut_off_all },
        { "dlm-awaited", dlm_awaited },
        { "dlm-unused", dlm_unused },
        { "dlm-fenced", dlm_fenced },
        { "forget", forget },
        { "inode", identify_volume },
        { "guard-follow", follow_group, .is_changing = true },
        { "skip-list", list_unskipped },
        { "skip-set", set_skip_flags },
        { "skip-clear", clear_skip_flags },
        { "host-volumes", list_host_volumes },
        { "drop-hints", drop_hints },
        { "await-luns", await_luns },
        { "link-layers", link_layers },
        { "link-start", link_start },
        { "bypass-top", bypass_top },
        { "mark-incomplete", mark_incomplete },
        { "mark-guarded", mark_guarded },
        { "mark-complete", mark_complete },
        { "empty-merged", empty_merged },
        { "protect-layers", protect_layers },
        { "check-merge", check_merge },
        { "wipe", wipe },
        { "reap", reap },
        { "leftovers", list_leftovers },
        { "adopt", adopt_leftovers },
        { "clean-up", clean_up },
        { "stray-list", list_stray },
        { "stray-dismiss", dismiss_stray },
        { "pvmove-follow", follow_pvmove },
        { "pvmove-list", list_moving },
        { "thin-list", list_thin },
        { "thin-measure", measure_thin },
        { "thin-lend", lend_thin },
        { "thin-trim", trim_thin },
        { "thin-grow", grow_thin },
        { "thin-grow-all", grow_all_thin },
        { "inflate-plan", plan_inflation },
        { "inflate-step", step_inflation },
        { "inflate-abort", abort_inflation },
};

const struct storaged_action lvm_actions[] = {
        { "doctor", "Check that this node's LVM doesn't access guests' disks.", READ, p_none },
        { "guard", "Limit this node's LVM to the disks of its own volume groups.", SLOW, guard_params },
        { "host-pvs", "List the UUIDs of the physical volumes that this node's own LVM sees.", READ, p_none },
        { "lock-check", "Check whether a lock manager can be used on this node.", READ | SERIES, p_locking },
        { "vg-info", "Show a volume group, and its volumes that are active on this node.", READ | SLOW | SERIES, p_vg },
        { "sharing", "Tell whether nodes share a volume group, by its locks and its LUNs.", READ | SERIES, p_vg },
        { "check-discard", "Check that all devices of a volume group support discard.", READ | SERIES, p_vg },
        { "host-check", "Tell whether host-setup would change anything.", READ | SERIES, p_none },
        { "host-setup", "Let this node's own LVM use volume groups with locks.", SERIES, p_none },
        { "check-blank", "Look for data and reservation keys on a LUN.", READ | SLOW | SERIES, p_only_device },
        { "vg-create", "Create a volume group on an empty LUN.", SLOW | SERIES, p_create },
        { "vg-extend", "Add an empty LUN to a volume group.", SLOW, p_extend },
        { "vg-reduce", "Remove an unused LUN from a volume group.", SLOW, p_device },
        { "vg-destroy", "Remove a volume group without volumes.", SLOW, p_vg },
        { "vg-convert", "Change the lock type of a volume group.", SLOW | SERIES, p_vg_locking },
        { "lock-start", "Start the locks of a shared volume group on this node.", SLOW | SERIES, p_vg_host },
        { "lock-stop", "Stop the locks of a shared volume group on this node.", SLOW | SERIES, p_vg },
        { "pv-resize", "Extend a volume group to the new size of its LUN.", SLOW, p_device },
        { "cut-off", "After the storage or its locks are lost: make all I/O of this node to the volume group fail.",
          SLOW, p_vg },
        { "check-rename", "Check that LVM's filters accept a device under a new name.", READ, p_rename },
        { "dlm-awaited", "List the ids of the nodes for whose fencing DLM waits.", READ, p_none },
        { "dlm-unused", "Check that DLM locks no volume group or file system on this node.", READ, p_none },
        { "dlm-fenced", "Tell DLM that a node was reset or powered off, so that its locks are released.", 0, p_node },
        { "forget", "Remove the stale device of a volume that another node removed or changed.", STORAGE, p_volume },
        { "inode", "Show a number that identifies a volume under any name.", STORAGE | READ, p_volume },
        { "guard-follow", "Add the group's new LUNs to the disks that this node's LVM may use.", STORAGE, p_none },
        { "skip-list", "List the disks that lack the activation-skip flag.", READ | SERIES, p_vg },
        { "skip-set", "Set the activation-skip flag of the next few disks.", SLOW | SERIES, p_skip },
        { "skip-clear", "Clear the activation-skip flag of the next few disks.", SLOW | SERIES, p_vg },
        { "host-volumes", "List the disks that this node mounts, or has in its fstab.", READ | SLOW | SERIES, p_vg },
        { "drop-hints", "Make this node's own LVM look for new physical volumes.", SERIES, p_none },
        { "await-luns", "Wait until the LUNs of the volume group answer.", STORAGE | READ, p_none },
        { "wipe", "Zero or discard the volumes that were removed on this node.", STORAGE | STORAGED_ACTION_TASK,
          p_none },
        { "reap", "Free the space of overwritten volumes.", STORAGE, p_volumes },
        { "leftovers", "List the volumes whose creation or removal is unfinished.", STORAGE | READ, p_none },
        { "adopt", "Take those of a node that is off for good.", STORAGE, p_lost_node },
        { "clean-up", "Remove what interrupted operations of this node have left.", STORAGE, p_none },
        { "stray-list", "List the volumes whose data this node has written to extents that are not theirs.",
          STORAGE | READ, p_none },
        { "stray-dismiss", "Give up the data that this node has written outside a volume.", STORAGE, p_volume },
        { "pvmove-follow", "Bring a volume's last writes to where pvmove has moved it.", STORAGE | STORAGED_ACTION_TASK,
          p_volume },
        { "pvmove-list", "List the volumes that pvmove has locked.", STORAGE | READ, p_none },
        { "thin-list", "List the thin disks that are active on this node.", STORAGE | READ, p_none },
        { "thin-measure", "Show where the image of an active thin disk ends.", STORAGE | READ, grow_measure_params },
        { "thin-lend", "Extend a thin disk for a program that can't wait for room.", STORAGE, p_volume },
        { "thin-trim", "Reduce it again afterwards.", STORAGE, free_space_trim_params },
        { "thin-grow", "Extend the logical volume of an active thin disk.", STORAGE, grow_params },
        { "thin-grow-all", "Extend several of them for their guests.", STORAGE, grow_all_params },
        { "inflate-plan", "Show what it takes to give thin disks their full size.", STORAGE | READ | SLOW,
          inflate_plan_params },
        { "inflate-step", "Take the next step that gives a thin disk its full size.", STORAGE, inflate_step_params },
        { "inflate-abort", "Give that up, and leave the disk thin.", STORAGE, p_volume },
        { "link-layers", "Give the images of an active volume paths that survive a rename.", STORAGE, p_volume },
        { "link-start", "Point such a path to the volume, for a guest that is about to start.", STORAGE, p_link },
        { "bypass-top", "Empty the layer that a running guest has merged and closed.", STORAGE,
          free_space_trim_params },
        { "empty-merged", "Empty the layer that a guest had merged before it died.", STORAGE, p_snapshot },
        { "protect-layers", "Make the snapshots of an active volume read-only.", STORAGE, p_volume },
        { "check-merge", "Check that a running guest could merge a snapshot.", STORAGE, p_snapshot },
        { "mark-incomplete", "Note on the LUN that a move is filling a volume.", STORAGE, p_volume },
        { "mark-complete", "Remove that note.", STORAGE, p_volume },
        { "mark-guarded", "Let a move activate the volume that was created for it without zeroes.", STORAGE, p_volume },
        LUN_COPY_ACTIONS,
        GROUP_ACTIONS,
        LUN_TEST_ACTIONS,
        FENCING_ACTIONS,
        FENCING_ACTION("fence-probe", "Check all that a fence needs, without reserving the LUNs."),
        FENCING_ACTION("fence-register", "Register this node's reservation key on all paths."),
        FENCING_ACTION("fence-withdraw", "Remove this node's reservation key."),
        FENCING_ACTION("fence-lockspaces", "Check that DLM locks nothing here but the fenced groups."),
        FENCING_ACTION("fence-unlock", "Release the locks of a fenced node."),
        { NULL, NULL, 0, p_none },
};

int lvm_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
            storaged_json_fn fn, void *userdata, struct storaged_error *err)
{
        Act a = {
                .host = host, .l = self, .args = args, .err = err, .cmd = { .what = "volume group", .pin.host = host }
        };
        int r = -EOPNOTSUPP;

        if (fencing_is_action(action))
                return lvm_fencing_act(self, &(FencingCall) { host, action, args, fn, userdata }, err);
        if (str_skip(action, LUN_TEST_PREFIX))
                return lun_test_act(&(FencingCall) { host, action, args, fn, userdata }, err);
        if (guard_act(host, action, args, fn, userdata, &r, err) ||
            group_act(host, self, action, args, fn, userdata, &r, err))
                return r;
        if (str_skip(action, "copy-"))
                r = lun_copy_act(host, action, args, &a.answer, err);
        a.vg = arg(&a, "vgname");
        if (a.vg)
                a.cmd.what = a.cmd.group = a.vg;
        if (arg(&a, "host-id"))
                a.cmd.host_id = (unsigned) strtoul(arg(&a, "host-id"), NULL, 10);
        for (size_t i = 0; i < sizeof(runners) / sizeof(runners[0]); i++)
                if (strcmp(runners[i].name, action) == 0) {
                        r = runners[i].run(&a);
                        if (runners[i].is_changing) /* also after a failure */
                                host_lvm_forget_hints(host);
                }
        lvm_cmd_deinit(&a.cmd);
        if (r == 0 && a.answer) {
                const char *text = json_object_to_json_string_ext(a.answer, JSON_C_TO_STRING_PLAIN);

                r = fn(userdata, text, strlen(text));
        }
        json_object_put(a.answer);
        return r;
}
