/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resumes the devices that a killed LVM command has left suspended.
 *
 * To change an active volume, LVM loads its new table, suspends the device, commits the metadata, and resumes the
 * device. If LVM is killed in between, all I/O to the volume waits forever.
 *
 * Simply resuming the device would put the new table into effect, although its extents may never have been committed.
 * So we use lvm_refresh(), which takes the table from the metadata. The refresh waits for LVM's lock on this node, so
 * it never resumes a device that a running command has suspended.
 */
#include "common-lvm/suspended.h"

#include <errno.h>
#include <poll.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/reserve.h"

#define PATIENCE_MSEC 2000
#define POLL_MSEC 100

typedef struct Search {
        const Lvm *lvm;
        StrList *names;
} Search;

/* Finds the LV by its UUID, because the device still has the old name after an interrupted rename. */
static int add_if_suspended(void *userdata, const char *device_name, const DmDevice *d)
{
        const Search *search = userdata;
        const Vg *vg = &search->lvm->state;
        const char *uuid;
        const VgLv *lv;

        (void) device_name;
        if (!d->is_suspended || !dm_is_of_vg(d, vg->uuid, &uuid))
                return 0;
        lv = vg_find_uuid(vg, uuid);
        if (!lv || !lvm_is_ours(search->lvm, lv))
                return 0;
        strlist_append(search->names, lv->name);
        return 0;
}

static int list_suspended(const Lvm *l, StrList *names, struct storaged_error *err)
{
        int r;

        if (!dm_is_present())
                return 0;
        r = dm_each(l->vg, l->state.uuid, add_if_suspended, &(Search) { l, names }, err);
        return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
}

/*
 * Whether the volume is an active thin disk. The daemon's thin monitor resumes those itself, in step with its changes
 * of their size (lvm/grow.c).
 */
static bool is_watched(const Lvm *l, const char *name)
{
        const VgLv *lv = vg_find(&l->state, name);
        DmDevice d;

        return lv && thin_is(lv) && str_skip(name, "vm-") && dm_lookup(l->vg, name, &d, NULL) == 0 && d.exists;
}

static void resume(Lvm *l, const char *name)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (lvm_refresh(l, name, &err) < 0)
                l->host->log(l->host->handle, STORAGED_LOG_ERROR, "%s/%s stays suspended: %s", l->vg, name, err.text);
        else
                l->host->log(l->host->handle, STORAGED_LOG_WARNING,
                             "storage \"%s\": resumed %s/%s, which an interrupted operation had left suspended",
                             l->storage, l->vg, name);
}

void suspended_resume(Lvm *l)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (list_suspended(l, &names, &err) < 0)
                l->host->log(l->host->handle, STORAGED_LOG_WARNING, "%s", err.text);
        for (size_t i = 0; i < names.n; i++)
                if (!is_watched(l, names.items[i]))
                        resume(l, names.items[i]);
}

/* Drops the names whose devices have been resumed since they were listed. */
static int keep_suspended(const Lvm *l, StrList *names, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList before = *names, now = STRLIST_INIT;
        int r = list_suspended(l, &now, err);

        *names = (StrList) STRLIST_INIT;
        for (size_t i = 0; r == 0 && i < now.n; i++)
                if (strlist_has(&before, now.items[i]))
                        strlist_append(names, now.items[i]);
        return r;
}

static int report(const Lvm *l, const char *name, storaged_finding_fn fn, void *userdata)
{
        char summary[512], action[768];
        const struct storaged_finding f = {
                .size = sizeof(f), .code = "VOLUME_SUSPENDED", .severity = "error", .summary = summary, .action = action
        };

        (void) snprintf(summary, sizeof(summary),
                        MSG(DEVICE_SUSPENDED_ALL_I_O_WAITS, "the device of %s/%s is suspended, so all its I/O waits"),
                        l->vg, name);
        (void) snprintf(action, sizeof(action),
                        MSG(RUN_DMSETUP_CLEAR_DEV_LVCHANGE,
                            "run `dmsetup clear /dev/%s/%s && lvchange --refresh %s/%s` on node %s"),
                        l->vg, name, l->vg, name, l->host->node);
        return fn(userdata, &f);
}

int suspended_find(Lvm *l, storaged_finding_fn fn, void *userdata, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = TRY(list_suspended(l, &names, err));

        for (int waited = 0; r == 0 && names.n > 0 && waited < PATIENCE_MSEC; waited += POLL_MSEC) {
                (void) poll(NULL, 0, POLL_MSEC);
                r = TRY(keep_suspended(l, &names, err));
        }
        for (size_t i = 0; r == 0 && i < names.n; i++)
                r = report(l, names.items[i], fn, userdata);
        return r;
}
