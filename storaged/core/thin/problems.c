/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What keeps the thin disks of this node from growing. */
#include <inttypes.h>
#include <sys/param.h>

#include "core/problem/problem.h"
#include "core/thin/watch.h"

#define ALARM "thin-disk"
#define OVERDUE_USEC (30 * USEC_PER_SEC)

static void check_disk(Problems *list, const ThinDisk *d)
{
        const char *guest = d->guest->process.id;
        Problem p = { .storage = d->storage->id, .alarm = { .name = ALARM, .detail = d->volname } };

        if (d->is_raw) {
                p.code = "THIN_DISK_UNSAFE";
                p.severity = SEVERITY_ERROR;
                p.remedy = "detach it before the guest writes to it, and attach it as qcow2";
                problem_add(list, &p,
                            "guest %s has thin disk %s:%s as a raw disk, so its first write can destroy the image",
                            guest, p.storage, d->volname);
        } else if (thin_disk_is_unsafe(d)) {
                p.code = "THIN_DISK_UNSAFE";
                p.severity = SEVERITY_ERROR;
                p.remedy = "start the guest without werror or error_policy, or move the disk to a raw volume";
                problem_add(list, &p,
                            "guest %s can't wait for thin disk %s:%s, so its writes fail if that grows too late", guest,
                            p.storage, d->volname);
        }
        if (d->wanted_usec > 0 && d->failure && !thin_disk_is_for_guest(d)) {
                p.code = "THIN_DISK_STUCK";
                p.severity = SEVERITY_WARNING;
                p.remedy = NULL;
                problem_add(list, &p, "thin disk %s:%s can't grow, so a merge or copy into it may fail: %s", p.storage,
                            d->volname, d->failure);
        } else if (d->wanted_usec > 0 && (d->failure || now_usec() - d->wanted_usec > OVERDUE_USEC)) {
                p.code = "THIN_DISK_STUCK";
                p.severity = SEVERITY_ERROR;
                p.remedy = "remove that cause; the disk then grows, and its guest continues by itself";
                problem_add(list, &p,
                            "thin disk %s:%s can't grow, so guest %s is paused when it has used the remaining %" PRIu64
                            " MiB: %s",
                            p.storage, d->volname, guest, (d->fill.size - MIN(d->fill.size, d->fill.end)) >> 20,
                            d->failure ?: "LVM does not answer");
        } else if (d->guest->failure && d->fill.size < d->fill.limit) {
                p.code = "THIN_DISK_UNWATCHED";
                p.remedy = "give storaged access to the guest's monitor, or move the disk to a raw volume";
                problem_add(list, &p,
                            "thin disk %s:%s grows, but its guest can't be resumed if that comes too late: %s",
                            p.storage, d->volname, d->guest->failure);
        }
}

void problems_of_thin_disks(Problems *list)
{
        const ThinWatch *w = list->core->thin;

        if (!w)
                return;
        VEC_EACH (s, &w->storages)
                if ((*s)->failure || (*s)->pace.step == 0)
                        problem_undecided(list, ALARM, (*s)->id);
        VEC_EACH (d, &w->disks)
                if (d->guest)
                        check_disk(list, d);
}
