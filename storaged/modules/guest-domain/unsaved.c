/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes libvirt save definitions that it failed to write on a full disk. A reserve file keeps space free for that,
 * because the node may be rebooted before anybody frees space.
 */
#include "modules/guest-domain/unsaved.h"

#include <fcntl.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/last-run.h"
#include "modules/guest-domain/newest.h"
#include "modules/guest-domain/outdated.h"
#include "modules/guest-domain/status.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest-domain/record-kinds.h"
#include "modules/guest/volumes.h"
#include "wire/domain-xml.h"
#include "wire/json-literal.h"

#define RESERVE "/libvirt-reserve"
#define RESERVE_BYTES (1 << 20)
#define RESERVE_STEP (64 << 10)

/* Grows the reserve file to its full size, or as far as the free space allows. */
static int fill_reserve(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        AUTO(closep) int fd = -EBADF;
        off_t size;

        (void) data, (void) err;
        path = xasprintf("%s" RESERVE, c->paths.lib);
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
        while (size >= 0 && size < RESERVE_BYTES && posix_fallocate(fd, size, RESERVE_STEP) == 0)
                size += RESERVE_STEP;
        return 0;
}

/*
 * Whether the guest's record has the definition's current mtime under `key`, which is "matched" (the guest has run on
 * the images of that definition) or "unsaved".
 */
static bool is_noted(const Core *c, const char *name, const char *key)
{
        AUTO_JSON *record = NULL;

        (void) record_load(&c->paths, &stored_definition_record_kind, name, &record, NULL);
        return json_get_uint(record, key, 1) == domain_query(c, "etc", name).mtime_ns;
}

static void note(const Core *c, const char *name, const char *key, uint64_t mtime_ns)
{
        AUTO_JSON *record = json_empty_object();

        if (mtime_ns > 0 && !is_noted(c, name, key)) {
                JSON_SET(record, J_UINT(key, mtime_ns));

                (void) record_store(&c->paths, &stored_definition_record_kind, name, record, FENCE_NONE, NULL);
        }
}

/*
 * Whether the stored definition may lag behind the running guest. A newer file that names an image which the guest
 * never had was edited by hand, and must not be overwritten.
 */
static bool may_lag(const Core *c, const char *name)
{
        const FsSeen seen = domain_query(c, "etc", name);
        AUTO(freep) char *status = domain_read_file(c, "run", name), *stored = domain_read_file(c, "etc", name);
        AUTO(domain_disks_deinit) DomainDisks defined = { 0 }, open = { 0 };
        bool is_same = true;

        if (!stored || !status)
                return false;
        if (domain_xml_read_disks(stored, &defined) < 0 || domain_xml_read_disks(status, &open) < 0)
                return false;
        VEC_EACH (now, &open.all) {
                const DomainDisk *old = domain_disks_find(&defined, now->slot);

                if (!old || str_eq(old->image, now->image))
                        continue;
                if (domain_xml_has_source(status, old->image) || domain_xml_has_source(stored, now->image))
                        return true;
                is_same = false;
        }
        if (is_same)
                note(c, name, "matched", seen.mtime_ns);
        return !is_same && (is_noted(c, name, "matched") || is_noted(c, name, "unsaved"));
}

static int save_if_outdated(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *stored = NULL, *reserve = NULL;
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *args = NULL;
        int r;

        TRY(job_outdated_read_checked(j, name, &d, err));
        stored = domain_read_file(job_get_core(j), "etc", name);
        if (!stored || !d.is_persistent || domain_xml_has_switched(stored, d.xml) == 0)
                return 0;
        reserve = xasprintf("%s" RESERVE, job_get_core(j)->paths.lib);
        if (!(args = JSON_OBJECT(J_STRING("reserve", reserve))))
                return error_oom(err);
        outdated_note_switch(job_get_core(j), &d, stored);
        r = job_domain_call(j, "domain-save", name, args, NULL, err);
        if (r < 0) {
                note(job_get_core(j), name, "unsaved", domain_query(job_get_core(j), "etc", name).mtime_ns);
                return r;
        }
        log_warning("guest %s: libvirt had not saved the change of its disks, and has now", name);
        TRY(job_outdated_read_checked(j, name, &d, err)); /* this read drops the record of the outdated images */
        return job_in_io_thread(j, fill_reserve, NULL, err);
}

static int run(Job *j, void *name, struct storaged_error *err)
{
        const FsSeen before = domain_query(job_get_core(j), "run", name);
        int r = save_if_outdated(j, name, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        return may_lag(job_get_core(j), name) && domain_query(job_get_core(j), "run", name).mtime_ns != before.mtime_ns
                       ? BACKGROUND_E_AGAIN
                       : 0;
}

static const BackgroundTask save_background_task = {
        .name = "define",
        .run = run,
        .free_data = free,
        .retry_first_usec = 100 * USEC_PER_MSEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
        .failure = "the stored definition of guest %s may name an image that it has left",
};

/*
 * Records in the guest's last-run file that the guest is running, and whether a block job writes to a backing file.
 * Such a file may be newer than the disk, although the guest has not switched to it.
 */
static void note_run(const Core *c, const char *name, const char *status, const SeenRun *seen)
{
        const bool is_committing = strstr(status, "<blockjob ") && strstr(status, "commit'");
        const uint64_t commit_ns = is_committing ? domain_query(c, "etc", name).mtime_ns : 0;
        AUTO(last_run_deinit) LastRun last = { 0 };

        last_run_load(c, seen->uuid, &last);
        const bool is_recorded =
                last.has_run && last.suspected_ns == 0 && (!is_committing || last.commit_ns == commit_ns);
        if (last.outdated.all.n > 0 && (seen->is_saved || last.revert > 0))
                last_run_clear_images(&last);
        else if (is_recorded)
                return;
        last.has_run = true;
        last.suspected_ns = 0;
        last.commit_ns = commit_ns;
        /* If this fails, it is repeated when libvirt next updates the guest's status file. */
        (void) last_run_store(c, seen->uuid, &last, NULL);
}

/* Whether storaged is moving a disk of the guest, or changing its snapshots. Such work records its switch itself. */
static bool has_own_job(Job *j, const char *name)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(guest_deinit) Guest g = { 0 };

        if (job_status_read(j, name, &g, &ignored) < 0)
                return false;
        GUEST_EACH_DISK_REF (n, &g)
                if (n->volid && job_guest_volume_is_switching(j, n->volid, &ignored) > 0)
                        return true;
        return false;
}

static bool runs_on_mirror(const DomainDisks *now, const DomainDisks *before)
{
        VEC_EACH (disk, &now->all) {
                const DomainDisk *old = domain_disks_find(before, disk->slot);

                if (old && old->mirror && str_eq(old->mirror, disk->image))
                        return true;
        }
        return false;
}

/*
 * Records a block copy or an active commit while it runs, because nobody may be able to record its pivot. The record is
 * dropped if the job ends without a pivot. After a pivot, it lapses when libvirt saves the definition.
 */
static void note_mirrors(Job *j, const char *name, const char *status, const SeenRun *seen)
{
        const Core *c = job_get_core(j);
        const bool has_job = strstr(status, "<mirror ") && !has_own_job(j, name);
        AUTO(domain_disks_deinit) DomainDisks now = { 0 };
        AUTO(last_run_deinit) LastRun last = { 0 };

        last_run_load(c, seen->uuid, &last);
        if (!has_job && last.mirrored.all.n == 0)
                return;
        alloc_check(domain_xml_read_disks(status, &now) >= 0);
        if (!has_job && runs_on_mirror(&now, &last.mirrored))
                return;
        domain_disks_deinit(&last.mirrored);
        if (has_job) {
                last.mirrored = now;
                now = (DomainDisks) { 0 };
        }
        last.mirrored_ns = has_job ? domain_query(c, "etc", name).mtime_ns : 0;
        /* If this fails, it is repeated when libvirt next updates the guest's status file. */
        (void) last_run_store(c, seen->uuid, &last, NULL);
}

int job_unsaved_check(Job *j, const char *name, SeenRun *seen, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(freep) char *status = domain_read_file(c, "run", name), *stored = domain_read_file(c, "etc", name);
        char *copy;

        /* Require a process id, because libvirt also writes a status file for a start that is refused. */
        if (!status || domain_xml_read_pid(status) <= 0)
                return 0;
        domain_xml_read_uuid(status, seen->uuid);
        seen->is_saved = !stored || domain_xml_has_switched(stored, status) == 0;
        if (stored) {
                note_run(c, name, status, seen);
                note_mirrors(j, name, status, seen);
        }
        if (background_task_has(c, &save_background_task, name))
                return 0;
        if (!may_lag(c, name))
                return job_in_io_thread(j, fill_reserve, NULL, err);
        copy = xstrdup(name);
        return background_task_add(c, &save_background_task, name, copy) == -ENOMEM ? error_oom(err) : 0;
}

void unsaved_note_end(const Core *c, const SeenRun *seen)
{
        AUTO(last_run_deinit) LastRun last = { 0 };

        if (!seen->is_saved)
                return;
        last_run_load(c, seen->uuid, &last);
        last.has_run = false;
        /* If this fails, the guest's next start merely searches for newer images without need. */
        (void) last_run_store(c, seen->uuid, &last, NULL);
}

/* Refuses a disk that a block job may have replaced. */
static int check_mirrors(const Core *c, const char *name, const char *uuid, const LastRun *last,
                         struct storaged_error *err)
{
        AUTO(freep) char *stored = domain_read_file(c, "etc", name), *note = NULL;
        AUTO(domain_disks_deinit) DomainDisks defined = { 0 };

        alloc_check(domain_xml_read_disks(stored ?: "", &defined) >= 0 && last_run_get_path(c, uuid, &note) >= 0);
        VEC_EACH (disk, &defined.all) {
                const DomainDisk *old = domain_disks_find(&last->mirrored, disk->slot);

                if (old && old->mirror && str_eq(old->image, disk->image))
                        return error_set(err, -ENOTUNIQ,
                                         MSG(BLOCK_JOB_END_UNSEEN,
                                             "%s may have its last writes, because the end of a block job is unknown: "
                                             "if disk %s has switched to it, give the guest that image with `virsh "
                                             "edit` on node '%s'; otherwise remove %s"),
                                         old->mirror, disk->slot, c->node, note);
        }
        return 0;
}

int job_unsaved_check_start(Job *j, const char *name, const Guest *g, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(last_run_deinit) LastRun last = { 0 };
        uint64_t saved_ns;
        int r;

        last_run_load(c, g->uuid ?: "", &last);
        if (!last.has_run)
                return 0;
        saved_ns = last.suspected_ns ?: domain_query(c, "etc", name).mtime_ns;
        r = last.mirrored_ns == saved_ns ? check_mirrors(c, name, g->uuid, &last, err) : 0;
        /*
         * Search only from the second after the definition was saved. Within that second, libvirt still closes an
         * overlay that it has merged.
         */
        if (r == 0)
                r = job_newest_check_beside(j, g, saved_ns / 1000 / USEC_PER_SEC + 1, last.commit_ns != saved_ns, err);
        if (r != -ENOTUNIQ)
                return r;
        /*
         * Keep checking against this time, so that an edit that corrects one disk does not end the check of the other
         * disks.
         */
        last.suspected_ns = saved_ns;
        (void) last_run_store(c, g->uuid, &last, NULL);
        return r;
}

void problems_of_unsaved(Problems *list)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (list->use != PROBLEMS_SHOWN)
                (void) domain_list_names(list->core, "etc", &names, NULL);
        VEC_EACH (name, &names) {
                const Problem p = { "DEFINITION_NOT_SAVED", SEVERITY_ERROR, .guest = *name,
                                    .remedy = MSG(MAKE_ROOM_ETC_LIBVIRT,
                                                  "make room in /etc/libvirt before you restart libvirtd or this node"),
                                    .alarm.name = GUEST_DATA_ALARM };

                if (background_task_has(list->core, &save_background_task, *name) &&
                    is_noted(list->core, *name, "unsaved"))
                        problem_add(list, &p,
                                    MSG(GUEST_HAS_SWITCHED_IMAGES,
                                        "guest %s has switched images, but libvirt has not saved that"),
                                    *name);
        }
}
