/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the problems that keep this node's thin disks from growing. */
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/problem/problem.h"
#include "core/record-kinds.h"
#include "modules/thin/module-state.h"
#include "modules/thin/watch.h"
#include "wire/vg-record.h"

#define ALARM "thin-disk"
#define OVERDUE_USEC (30 * USEC_PER_SEC)

static void check_disk(Problems *list, const ThinDisk *d)
{
        const char *guest = d->guest->process.id;
        Problem p = { .storage = d->storage->id,
                      .guest = guest,
                      .volume = problem_text(list, "%s:%s", d->storage->id, d->volname),
                      .object = d->storage->id,
                      .alarm = { .name = ALARM, .detail = d->volname } };

        if (d->is_raw) {
                p.code = "THIN_DISK_UNSAFE";
                p.severity = SEVERITY_ERROR;
                p.remedy = MSG(DETACH_BEFORE_GUEST_WRITES,
                               "detach it before the guest writes to it, and attach it as qcow2");
                problem_add(list, &p,
                            MSG(GUEST_THIN_DISK_RAW,
                                "guest %s has thin disk %s:%s as a raw disk, so its first write can destroy the image"),
                            guest, p.storage, d->volname);
        } else if (thin_disk_is_unsafe(d)) {
                p.code = "THIN_DISK_UNSAFE";
                p.severity = SEVERITY_ERROR;
                p.remedy = MSG(START_GUEST_WITHOUT_WERROR,
                               "start the guest without werror or error_policy, or move the disk to a raw volume");
                problem_add(list, &p,
                            MSG(GUEST_CANNOT_WAIT_THIN_DISK,
                                "guest %s can't wait for thin disk %s:%s, so its writes fail if that grows too late"),
                            guest, p.storage, d->volname);
        }
        if (d->wanted_usec > 0 && d->failure && !thin_disk_is_for_guest(d)) {
                p.code = "THIN_DISK_STUCK";
                p.severity = SEVERITY_WARNING;
                p.remedy = NULL;
                problem_add(list, &p,
                            MSG(THIN_DISK_CANNOT_GROW,
                                "thin disk %s:%s can't grow, so a merge or copy into it may fail: %s"),
                            p.storage, d->volname, d->failure);
        } else if (d->wanted_usec > 0 && (d->failure || now_usec() - d->wanted_usec > OVERDUE_USEC)) {
                p.code = "THIN_DISK_STUCK";
                p.severity = SEVERITY_ERROR;
                p.remedy = MSG(REMOVE_CAUSE_DISK_GROWS,
                               "remove that cause; the disk then grows, and its guest continues by itself");
                problem_add(
                        list, &p,
                        MSG(THIN_DISK_CANNOT_GROW_GUEST,
                            "thin disk %s:%s can't grow, so guest %s is paused when it has used the remaining %" PRIu64
                            " MiB: %s"),
                        p.storage, d->volname, guest, (d->fill.size - MIN(d->fill.size, d->fill.end)) >> 20,
                        d->failure ?: MSG(LVM_NOT_ANSWER, "LVM does not answer"));
        } else if (d->guest->failure && d->fill.size < d->fill.limit) {
                p.code = "THIN_DISK_UNWATCHED";
                p.remedy = MSG(GIVE_STORAGED_ACCESS_GUEST_MONITOR,
                               "give storaged access to the guest's monitor, or move the disk to a raw volume");
                problem_add(list, &p,
                            MSG(THIN_DISK_GROWS,
                                "thin disk %s:%s grows, but its guest can't be resumed if that comes too late: %s"),
                            p.storage, d->volname, d->guest->failure);
        }
}

static void report_shortage(Problems *list, const ThinShortage *s)
{
        const Problem p = { "THIN_COPY_LACKS_SPACE",
                            SEVERITY_ERROR,
                            s->storage->id,
                            .volume = problem_text(list, "%s:%s", s->storage->id, s->volname),
                            .remedy = MSG(FREE_SPACE_AND_REPEAT_COPY, "if that program has failed, free volumes or "
                                                                      "extend the group, and repeat its copy"),
                            .alarm = { .name = ALARM, .detail = s->volname, .is_immediate = true } };

        problem_add(list, &p,
                    MSG(NO_SPACE_FOR_WRITER, "the volume group ran out of space while %s wrote to thin disk %s:%s"),
                    s->writer.name, p.storage, s->volname);
}

static int list_writer_locks(Core *c, void *names, struct storaged_error *err)
{
        return record_list_names(&c->paths, &vg_writer_record_kind, names, err);
}

static int is_overdue(Core *c, void *name, struct storaged_error *err)
{
        AUTO(freep) char *lock_name = NULL;
        struct stat st;

        if (record_path(&c->paths, &vg_writer_record_kind, name, &lock_name) < 0)
                return error_oom(err);
        return stat(lock_name, &st) == 0 &&
               (uint64_t) st.st_mtime * USEC_PER_SEC + OVERDUE_USEC < clock_usec(CLOCK_REALTIME);
}

/* Lists the writer locks (modules/san/vg/vg-writers.h) of other nodes that were lost, or that hang in their change. */
static int list_stuck(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Core *c = job_get_core(j);
        TRY(membership_check_quorum(c->members, err));
        TRY(job_in_io_thread(j, list_writer_locks, &names, err));
        for (size_t i = 0; i < names.n; i++) {
                const char *at = strchr(names.items[i], '@');
                const Member *m = at ? membership_find(c->members, at + 1) : NULL;

                if (!m || m->is_local)
                        continue;
                if (!m->is_online || TRY(job_in_io_thread(j, is_overdue, names.items[i], err)) > 0)
                        strlist_append(ret, names.items[i]);
        }
        return 0;
}

/*
 * Reports a stuck writer lock, which keeps the volume group from changing. The report comes even before any disk has to
 * grow, because the lock may need the administrator to remove it.
 */
static void check_writer_lock(Problems *list, const ThinStorage *s, const char *lock_name)
{
        const char *vg = storage_get_volume_group(config_find(list->core->config, s->id));
        const char *node = vg ? str_skip(str_skip(lock_name, vg) ?: "", "@") : NULL;
        Problem p = { "THIN_DISK_STUCK", SEVERITY_ERROR, s->id,
                      .alarm = { .name = ALARM, .detail = node, .is_immediate = true } };
        AUTO(strlist_deinit) StrList guests = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;

        VEC_EACH (d, &thin_module_state(list->core)->watch->disks) {
                bool may_grow = d->storage == s && d->guest && d->fill.size < d->fill.limit;

                if (node && may_grow && !strlist_has(&guests, d->guest->process.id)) {
                        strbuf_addf(&names, "%sguest %s", guests.n > 0 ? ", " : "", d->guest->process.id);
                        strlist_append(&guests, d->guest->process.id);
                }
        }
        if (!names.data)
                return;
        p.remedy = problem_text(list,
                                "bring that node or its paths back, or run `pvesm fence %s`, which cuts its guests "
                                "off; or power it off and remove " VG_WRITERS_CLUSTER "/%s",
                                node, lock_name);
        problem_add(list, &p,
                    MSG(NODE_NOT_FINISHED_CHANGE_VG, "node '%s' has not finished a change of volume group %s, so these "
                                                     "guests are paused when their thin disks need room: %s"),
                    node, vg, names.data);
}

void problems_of_thin_disks(Problems *list)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList marks = STRLIST_INIT;
        const bool has_disks =
                thin_module_state(list->core)->watch && thin_module_state(list->core)->watch->disks.n > 0;
        const int r = has_disks ? list_stuck(list->job, &marks, &ignored) : 0;
        const ThinWatch *w = thin_module_state(list->core)->watch;

        if (!w)
                return;
        VEC_EACH (s, &w->storages) {
                if (r < 0 || (*s)->failure || (*s)->pace.step == 0)
                        problem_undecided(list, ALARM, (*s)->id);
                VEC_EACH (lock_name, &marks)
                        check_writer_lock(list, *s, *lock_name);
        }
        VEC_EACH (d, &w->disks)
                if (d->guest)
                        check_disk(list, d);
        VEC_EACH (shortage, &w->shortages)
                if (now_usec() < shortage->end_usec)
                        report_shortage(list, shortage);
}
