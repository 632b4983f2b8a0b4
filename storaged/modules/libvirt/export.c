/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exports a running libvirt guest to a directory. qemu-img copies the disks from a pull backup (pull-backup.h). */
#include "modules/libvirt/export.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/guest/agent.h"
#include "modules/libvirt/pull-backup.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define COPY_TIMEOUT_S (7 * 24 * 3600)

typedef struct Export {
        const Guest *guest;
        const char *directory;
        json_object *files; /* the helper's answer to the call "prepare" */
        PullBackup backup;
} Export;

static void export_deinit(Export *x)
{
        json_object_put(x->files);
}

static int ask(Job *j, const Export *x, const char *op, json_object **ret, struct storaged_error *err)
{
        return job_guest_agent(j, x->guest, NULL, op, JSON_OBJECT(J_STRING("directory", x->directory)), ret, err);
}

static int copy_disk(Job *j, const Export *x, const char *disk, struct storaged_error *err)
{
        AUTO_JSON *source =
                JSON_OBJECT(J_STRING("driver", "raw"), J_STRING("file.driver", "nbd"), J_STRING("file.export", disk),
                            J_STRING("file.server.type", "unix"), J_STRING("file.server.path", x->backup.socket));
        AUTO(freep) char *from = NULL, *to = NULL;

        from = xasprintf("json:%s", json_text(source));
        to = xasprintf("%s/%s-%s.qcow2.partial", x->directory, disk, json_get_string(x->files, "stamp"));
        job_log(j, "copying %s", disk);
        return job_run(j, (const char *[]) { "qemu-img", "convert", "-t", "writeback", "-O", "qcow2", from, to, NULL },
                       COPY_TIMEOUT_S, NULL, err);
}

static int copy_disks(Job *j, void *export, struct storaged_error *err)
{
        const Export *x = export;

        JSON_EACH (disk, x->backup.slots) {
                TRY(job_check_stop(j, err));
                TRY(copy_disk(j, x, json_object_get_string(disk), err));
        }
        return 0;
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
        int r;

        if (!g->is_running)
                return error_set_about(
                        err, -EINVAL, ABOUT(.guest = g->id),
                        MSG(GUEST_NOT_RUNNING, "guest %s is not running: start it, also with `virsh start --paused`"),
                        g->id);
        TRY(job_pull_backup_lock(j, g, &turn, err));
        TRY(ask(j, &x, "export-prepare", &x.files, err));
        warn_of_other_drives(j, &x);
        if (json_get_string(x.files, "tpm"))
                job_log(j, "a restore also needs the state of the TPM: copy %s/*.permall to %s", directory,
                        json_get_string(x.files, "tpm"));
        x.backup = (PullBackup) { g, json_get(x.files, "disks"), copy_disks, &x };
        r = job_pull_backup(j, &x.backup, err);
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
