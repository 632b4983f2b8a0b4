/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records which disk images of a guest are outdated. A record names both the outdated and the current image, so the
 * check does not depend on the storage, or on the images' names and timestamps.
 */
#include "modules/guest-domain/outdated.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "modules/guest-domain/last-run.h"

/* --- checking whether a definition names an outdated image */

/*
 * If `xml` names an image that `run` records as outdated, returns the current version of that disk, and otherwise NULL.
 * The result is borrowed.
 */
static const DomainDisk *find_newer_disk(const LastRun *run, const char *xml)
{
        AUTO(domain_disks_deinit) DomainDisks disks = { 0 };

        if (domain_xml_read_disks(xml ?: "", &disks) < 0)
                return run->current.all.items;
        VEC_EACH (disk, &disks.all) {
                const DomainDisk *outdated = domain_disks_find(&run->outdated, disk->slot);
                const DomainDisk *current = domain_disks_find(&run->current, disk->slot);

                if (!outdated || !current)
                        continue;
                if (str_eq(disk->image, outdated->image) && !str_eq(disk->image, current->image))
                        return current;
        }
        return NULL;
}

static int check(const Core *c, const char *uuid, const LastRun *run, const char *xml, struct storaged_error *err)
{
        const DomainDisk *newer = find_newer_disk(run, xml);
        AUTO(freep) char *note = NULL;

        if (!newer)
                return 0;
        if (last_run_get_path(c, uuid, &note) < 0)
                return error_oom(err);
        return error_set(err, -ENOTUNIQ,
                         MSG(DEFINITION_NAMES_OUTDATED_IMAGE,
                             "the definition names an outdated image for disk %s: give the guest %s with `virsh edit` "
                             "on node '%s'. To use the outdated image anyway, remove %s"),
                         newer->slot, newer->image, c->node, note);
}

/*
 * Forgets the guest's outdated images, unless a later snapshot revert than `revert` has recorded them. A record that
 * stays is dropped at the guest's next start.
 */
static void forget_images(const Core *c, const char *uuid, uint64_t revert)
{
        AUTO(last_run_deinit) LastRun run = { 0 };

        last_run_load(c, uuid, &run);
        if (run.revert != revert)
                return;
        last_run_clear_images(&run);
        (void) last_run_store(c, uuid, &run, NULL);
}

static int undo_revert(Job *j, const char *name, const char *stored, Domain *ret, struct storaged_error *err)
{
        TRY(job_domain_define(j, stored, err));
        log_info("guest %s: restored its definition after a refused revert", name);
        return job_domain_read(j, name, ret, err);
}

/*
 * Reads a domain, and checks that it names no outdated image. libvirt answers only after its hook has returned, so any
 * refusal by the hook has been recorded by the end of the read.
 */
int job_outdated_read_checked(Job *j, const char *name, Domain *ret, struct storaged_error *err)
{
        AUTO(last_run_deinit) LastRun run = { 0 };
        AUTO(freep) char *stored = NULL;
        const Core *c = job_get_core(j);

        TRY(job_domain_read(j, name, ret, err));
        last_run_load(c, ret->uuid, &run);
        if (run.outdated.all.n == 0 || (run.revert > 0 && ret->is_active))
                return 0;
        stored = domain_read_file(c, "etc", name);
        if (!stored || find_newer_disk(&run, stored))
                return check(c, ret->uuid, &run, ret->xml, err);
        if (run.revert > 0 && find_newer_disk(&run, ret->xml))
                TRY(undo_revert(j, name, stored, ret, err));
        forget_images(c, ret->uuid, run.revert);
        return 0;
}

static int restore_definition(Job *j, void *name, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        int r = job_outdated_read_checked(j, name, &d, err);

        /*
         * Don't retry if the guest is gone or still names an outdated image. Its next start tells the administrator
         * what to do.
         */
        if (r == -ESRCH || r == -ENOTUNIQ)
                return 0;
        return r;
}

static const BackgroundTask restore_background_task = {
        .name = "define",
        .run = restore_definition,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "can't restore the definition of guest %s after a refused revert",
};

static void restore_soon(Core *c, const char *name)
{
        char *copy = background_task_has(c, &restore_background_task, name) ? NULL : xstrdup(name);

        if (copy)
                /* If scheduling fails, it is tried again when the next start is refused. */
                (void) background_task_add(c, &restore_background_task, name, copy);
}

int outdated_check_start(Core *c, const StartAttempt *start, struct storaged_error *err)
{
        AUTO(last_run_deinit) LastRun run = { 0 };

        last_run_load(c, start->uuid, &run);
        if (run.revert == start->clock)
                return 0;
        if (run.revert > 0)
                restore_soon(c, start->name);
        return check(c, start->uuid, &run, start->xml, err);
}

/* --- recording that an image has become outdated */

static int set_images(LastRun *run, const char *outdated, const char *current)
{
        last_run_clear_images(run);
        if (domain_xml_read_disks(outdated, &run->outdated) < 0)
                return -ENOMEM;
        return domain_xml_read_disks(current, &run->current);
}

static void store(const Core *c, const char *uuid, const LastRun *run)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (last_run_store(c, uuid, run, &why) < 0)
                log_error("guest %s: check its disks before its next start, because they may be outdated: %s", uuid,
                          why.text);
}

void outdated_note_switch(const Core *c, const Domain *d, const char *stored)
{
        AUTO(last_run_deinit) LastRun run = { 0 };

        last_run_load(c, d->uuid, &run);
        if (set_images(&run, stored, d->xml) >= 0)
                store(c, d->uuid, &run);
}

void outdated_note_overlays(const Core *c, const char *name, const char *uuid, const char *last)
{
        AUTO(freep) char *stored = domain_read_file(c, "etc", name);
        AUTO(last_run_deinit) LastRun run = { 0 };

        if (!stored || !domain_xml_lacks_overlay(stored, last))
                return;
        last_run_load(c, uuid, &run);
        if (set_images(&run, stored, last) >= 0)
                store(c, uuid, &run);
}

/* Whether one of libvirt's snapshots of the guest was taken on an outdated image. */
static bool is_in_snapshot(const Core *c, const char *name, const LastRun *run)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = xasprintf("%s/var/lib/libvirt/qemu/snapshot/%s", c->paths.root, name);

        (void) fs_list_dir(dir, &files); /* a guest without snapshots has no directory */
        VEC_EACH (file, &files) {
                AUTO(freep) char *path = NULL, *xml = NULL;

                path = xasprintf("%s/%s", dir, *file);
                if (fs_read_file(path, DOMAIN_STATUS_MAX, &xml, NULL) >= 0 && find_newer_disk(run, xml))
                        return true;
        }
        return false;
}

void outdated_note_refusal(Core *c, const StartAttempt *start, const char *stored)
{
        AUTO(last_run_deinit) LastRun run = { 0 };

        if (!stored || domain_xml_has_switched(stored, start->xml) == 0)
                return;
        last_run_load(c, start->uuid, &run);
        /*
         * Keep the earlier record of outdated images if it is why this start was refused, or if it says that the stored
         * definition is the outdated one.
         */
        if (find_newer_disk(&run, start->xml) || find_newer_disk(&run, stored))
                return;
        if (set_images(&run, start->xml, stored) < 0 || !is_in_snapshot(c, start->name, &run))
                return;
        run.revert = start->clock;
        /* Save the mtime of the definition's file now, because restoring the definition will change it. */
        if (run.suspected_ns == 0)
                run.suspected_ns = domain_query(c, "etc", start->name).mtime_ns;
        store(c, start->uuid, &run);
        restore_soon(c, start->name);
}
