/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The sources of a support report that only a node itself can read: programs, its configuration and its records. */
#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/job/each.h"
#include "core/job/thread.h"
#include "modules/report/sources.h"
#include "modules/report/storage-cfg.h"
#include "wire/json-literal.h"

#define COMMAND(...) ((const char *const[]) { __VA_ARGS__, NULL })
#define JOURNAL "journalctl", "--no-pager", "--output=short-iso-precise", "--since=-7d"

typedef struct ProgramSource {
        const char *file, *about;
        const char *const *argv;
        int max_status; /* the highest exit status that is no failure */
} ProgramSource;

/*
 * No program here may access a storage, because it could hang beyond any time limit. The journals of libvirt and of
 * Proxmox VE's daemons are not listed, because they can quote a guest's definition.
 */
static const ProgramSource programs[] = {
        { "journal-storaged.txt", "The latest log lines of storaged and its own services",
          COMMAND(JOURNAL, "--lines=5000", "--unit=storaged", "--unit=storaged-guard", "--unit=storaged-lockspaces",
                  "--unit=storaged-sessions", "--unit=storaged-ha-leave", "--unit=storaged-ha-shutdown",
                  "--unit=clusterfs") },
        { "journal-cluster.txt", "The latest log lines of Corosync and the lock managers",
          COMMAND(JOURNAL, "--lines=2000", "--unit=corosync", "--unit=corosync-qdevice", "--unit=pve-cluster",
                  "--unit=dlm", "--unit=lvmlockd", "--unit=sanlock") },
        { "journal-san.txt", "The latest log lines of multipathd and iscsid",
          COMMAND(JOURNAL, "--lines=2000", "--unit=multipathd", "--unit=iscsid") },
        /* --dmesg would leave out earlier boots, and so the reason for a reset. */
        { "journal-kernel.txt", "The latest log lines of the kernel",
          COMMAND(JOURNAL, "--lines=3000", "_TRANSPORT=kernel") },
        { "kernel.txt", "The kernel's version", COMMAND("uname", "-srvm") },
        /* dpkg-query exits with 1 if one of the packages is not installed. */
        { "packages.txt", "The versions of storaged and of the packages that it works with",
          COMMAND("dpkg-query", "--show", "--showformat=${db:Status-Abbrev} ${Package} ${Version}\\n", "storaged*",
                  "base-files", "ceph-common", "cifs-utils", "corosync", "dlm-controld", "glusterfs-client",
                  "libpve-storage-perl", "librbd1", "libvirt-daemon", "lvm2", "multipath-tools", "nfs-common",
                  "open-iscsi", "pve-manager", "pve-qemu-kvm", "qemu-server", "qemu-system-common", "sanlock",
                  "systemd", "zfsutils-linux"),
          .max_status = 1 },
};

static int add_program(Job *j, size_t i, void *data, struct storaged_error *err)
{
        const ProgramSource *source = &programs[i];
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO_JSON *text = NULL;
        Report *report = data;
        int r = job_run(j, source->argv, report->timeout_s, &result, &why);

        if (r >= 0 && result.status > source->max_status)
                r = error_set(&why, -EIO, MSG(FAILED_EXIT_STATUS, "%s failed with exit status %d: %s"), source->argv[0],
                              result.status, result.last_error);
        if (r >= 0)
                text = json_string(result.out ?: "");
        report_add(report, NULL, source->file, source->about, text, r < 0 ? why.text : NULL);
        return job_check_stop(j, err);
}

static void add_storage_cfg(Core *c, Report *report)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = config_check_known(c, &why) < 0 ? NULL : storage_cfg_for_report(c->config);
        AUTO_JSON *content = json_string(text);

        report_add(report, NULL, "storage.cfg", "The storages as this node knows them, with defaults", content,
                   text ? NULL : why.text);
}

int job_report_add_local(Job *j, Report *report, struct storaged_error *err)
{
        add_storage_cfg(job_get_core(j), report);
        TRY(job_report_add_records(j, report, RECORD_ON_NODE, NULL, err));
        return job_each(j, ELEMENTSOF(programs), ELEMENTSOF(programs), add_program, report, err);
}
