/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports the disks of a running libvirt guest. qemu-img reads the disks over NBD, so a hung destination never blocks
 * the guest.
 *
 * Meanwhile, QEMU saves the old data of the blocks that the guest overwrites in scratch files. If those files ran out
 * of space, the guest would be paused. So the backup is ended before that happens, which also makes qemu-img fail.
 */
#include "modules/libvirt/export.h"

#include "base/fault.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "modules/guest/agent.h"
#include "modules/guest/record-kinds.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"

#define CHECK_USEC (50 * USEC_PER_MSEC)
#define QUIET_USEC (10 * USEC_PER_SEC)
#define COPY_TIMEOUT_S (7 * 24 * 3600)

typedef struct Export {
        const Guest *guest;
        const char *directory;
        json_object *files, *backup; /* the helper's answers to the calls "prepare" and "begin" */
        bool is_over;                /* the copying has ended */
        bool is_ended;               /* libvirt's backup has ended, or is left to the background task */
        /*
         * Why the export was aborted. It is kept here, because the resulting error of qemu-img may be reported first.
         */
        struct storaged_error reason;
} Export;

static void export_deinit(Export *x)
{
        json_object_put(x->files);
        json_object_put(x->backup);
}

static int ask(Job *j, const Export *x, const char *op, json_object **ret, struct storaged_error *err)
{
        return job_guest_agent(j, x->guest, NULL, op, TEXTS("directory", x->directory), ret, err);
}

static int end_backup(Job *j, const char *uuid, bool may_be_frozen, struct storaged_error *err)
{
        const Guest g = { .id = (char *) uuid, .uuid = (char *) uuid, .owner = GUEST_LIBVIRT };
        int r = job_guest_agent(j, &g, NULL, "export-end", TEXTS("thaw", may_be_frozen ? "1" : NULL), NULL, err);

        return r < 0 && r != -ESRCH ? r : job_record_remove(j, &export_record_kind, uuid, NULL, err);
}

static int copy_disk(Job *j, const Export *x, const char *disk, struct storaged_error *err)
{
        AUTO_JSON *source = TEXTS("driver", "raw", "file.driver", "nbd", "file.export", disk, "file.server.type",
                                  "unix", "file.server.path", json_get_string(x->backup, "socket"));
        AUTO(freep) char *from = NULL, *to = NULL;

        if (!source || str_printf(&from, "json:%s", json_text(source)) < 0 ||
            str_printf(&to, "%s/%s-%s.qcow2.partial", x->directory, disk, json_get_string(x->files, "stamp")) < 0)
                return error_oom(err);
        job_log(j, "copying %s", disk);
        return job_run(j, (const char *[]) { "qemu-img", "convert", "-t", "writeback", "-O", "qcow2", from, to, NULL },
                       COPY_TIMEOUT_S, NULL, err);
}

static int copy_disks(Job *j, void *export, struct storaged_error *err)
{
        Export *x = export;
        int r = 0;

        JSON_EACH (disk, json_get(x->files, "disks")) {
                r = job_check_stop(j, err);
                if (r == 0)
                        r = copy_disk(j, x, json_object_get_string(disk), err);
                if (r != 0)
                        break;
        }
        x->is_over = true;
        return r;
}

static int end_or_defer(Job *j, void *export, struct storaged_error *err)
{
        Export *x = export;

        job_undo(j);
        if (end_backup(j, x->guest->uuid, !x->backup, err) < 0)
                (void) background_task_add(job_get_core(j), &export_background_task, x->guest->uuid,
                                           strdup(x->guest->uuid));
        x->is_ended = true;
        return 0;
}

/*
 * Keeps emptying the scratch files while the backup ends. QEMU first completes the requests in flight, and one that
 * zeroes or discards can copy gigabytes there. QEMU only appends to a scratch file, so emptying it fails no request.
 */
static int drop_scratch(Job *j, void *export, struct storaged_error *err)
{
        const Export *x = export;
        uint64_t grown_usec = now_usec();

        job_undo(j);
        while (!x->is_ended || now_usec() < grown_usec + QUIET_USEC) {
                AUTO_JSON *files = NULL;

                if (job_guest_agent(j, x->guest, NULL, "export-scratch", TEXTS("drop", "1"), &files, err) < 0 ||
                    !json_get(files, "exists") || job_sleep(j, CHECK_USEC, err) < 0)
                        break;
                if (json_get(files, "grown"))
                        grown_usec = now_usec();
        }
        return 0;
}

static int watch_scratch(Job *j, void *export, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Export *x = export;
        int r = 0;

        while (r >= 0 && x->backup && !x->is_over) {
                r = ask(j, x, "export-scratch", NULL, err);
                if (r == 0)
                        r = job_sleep(j, CHECK_USEC, err);
        }
        if (r < 0 && r != -ECANCELED) {
                job_log(j, "giving up: %s", err->text);
                x->reason = *err;
        }
        job_undo(j);
        /* Errors are ignored here: either the copy is complete, or it is discarded because of an earlier error. */
        (void) job_both(j, drop_scratch, end_or_defer, x, &ignored);
        return r;
}

static int back_up(Job *j, Export *x, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int r = job_record_write_text(j, &export_record_kind, x->guest->uuid, "", NULL, err);

        if (r == 0)
                r = job_guest_agent(j, x->guest, NULL, "export-begin", json_object_get(x->files), &x->backup, err);
        if (r < 0) {
                (void) watch_scratch(j, x, &ignored);
                return r;
        }
        (void) fault_point("export.guest.begun");
        if (!json_get(x->backup, "frozen"))
                job_log(j, "no agent has frozen the guest, so the disks are as after a power cut");
        r = job_both(j, watch_scratch, copy_disks, x, err);
        return x->reason.code < 0 ? error_set(err, x->reason.code, "%s", x->reason.text) : r;
}

static void warn_of_other_drives(Job *j, const Export *x)
{
        GUEST_EACH_DISK_REF (n, x->guest) {
                bool is_exported = false;

                JSON_EACH (disk, json_get(x->files, "disks"))
                        is_exported |= n->is_attached && str_eq(json_object_get_string(disk), n->slot);
                if (disk_ref_is_drive(n) && !n->is_cdrom && !is_exported)
                        job_log(j, "warning: %s is not in the export: %s", n->slot, n->volid ?: n->path);
        }
}

int job_guest_export(Job *j, const Guest *g, const char *directory, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *turn = NULL;
        AUTO(export_deinit) Export x = { g, directory };
        char lock[64];
        int r;

        if (!g->is_running)
                return error_set(
                        err, -EINVAL,
                        MSG(GUEST_NOT_RUNNING, "guest %s is not running: start it, also with `virsh start --paused`"),
                        g->id);
        if (str_eq(g->pinned, GUEST_IN_BACKUP) ||
            background_task_has(job_get_core(j), &export_background_task, g->uuid))
                return error_set(err, -EBUSY, MSG(ON_GUEST, "guest %s: %s"), g->id, GUEST_IN_BACKUP);
        (void) snprintf(lock, sizeof(lock), "export-%s", g->uuid);
        TRY(job_lock(j, lock, true, LOCK_WAIT_BRIEF_USEC, &turn, err));
        TRY(ask(j, &x, "export-prepare", &x.files, err));
        warn_of_other_drives(j, &x);
        if (json_get_string(x.files, "tpm"))
                job_log(j, "a restore also needs the state of the TPM: copy %s/*.permall to %s", directory,
                        json_get_string(x.files, "tpm"));
        r = back_up(j, &x, err);
        if (r == 0)
                r = ask(j, &x, "export-commit", NULL, err);
        job_undo(j);
        if (r < 0)
                (void) ask(j, &x, "export-discard", NULL, &ignored);
        else
                job_log(j,
                        "exported guest %s; to restore it: virsh define %s/domain.xml, then `pvesm guest move`, or it "
                        "runs on the export itself",
                        g->id, directory);
        return r;
}

static int end_left(Job *j, void *uuid, struct storaged_error *err)
{
        return uuid ? end_backup(j, uuid, true, err) : 0;
}

static void on_start(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList uuids = STRLIST_INIT;

        (void) e;
        (void) record_list_names(&c->paths, &export_record_kind, &uuids, NULL);
        VEC_EACH (uuid, &uuids)
                (void) background_task_add(c, &export_background_task, *uuid, strdup(*uuid));
}

const BackgroundTask export_background_task = {
        .name = "end-export",
        .wake_on = WAKE_ON_START,
        .on_event = on_start,
        .run = end_left,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
        .failure = "can't end the export of guest %s",
};
