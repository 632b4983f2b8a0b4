/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/doctor-pools.h"

#include "base/message.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-claim/start.h"
#include "wire/command-name.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

/* Returns whether the disk was reported. A logical volume is reported even if it is active, and listed, right now. */
static bool report_disk(Doctor *d, const char *guest, json_object *disk)
{
        const char *path = json_get_string(disk, "path"), *pool = json_get_string(disk, "pool");
        const char *slot = json_get_string(disk, "slot"), *action;
        const bool is_logical = json_get_bool(disk, "logical", false);
        const bool stays_listed = !is_logical && json_get_bool(disk, "listed", false);

        if (!json_get(disk, "volume") || !path_is_local(path) || stays_listed)
                return false;
        action = problem_text(
                &d->problems,
                MSG(USE_GUEST_START_GIVE_DISK_TYPE,
                    "use `pvesm guest start %s`, or give the disk type='%s' and <source %s='%s'/> with `virsh edit`"),
                command_name_argument(guest, "GUEST"), is_logical ? "block" : "file", is_logical ? "dev" : "file",
                path);
        if (is_logical)
                problem_add(&d->problems,
                            &(Problem) { "GUEST_POOL_VOLUME", SEVERITY_WARNING, .guest = guest, .remedy = action },
                            MSG(VIRSH_CANNOT_RELIABLY_START,
                                "virsh can't reliably start or migrate guest %s: libvirt's "
                                "pool '%s' forgets its disk %s while that is inactive"),
                            guest, pool, slot);
        else
                problem_add(&d->problems,
                            &(Problem) { "GUEST_POOL_VOLUME", SEVERITY_WARNING, .guest = guest, .remedy = action },
                            MSG(VIRSH_CANNOT_START_GUEST,
                                "virsh can't start guest %s: libvirt's pool '%s' does not list its disk %s"),
                            guest, pool, slot);
        return true;
}

void check_pool_disks(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = domain_list_names(d->core, "etc", &names, &err);
        unsigned n_rows = 0;

        for (size_t i = 0; r >= 0 && i < names.n && n_rows < DOCTOR_ROWS_MAX; i++) {
                AUTO(freep) char *xml = domain_read_file(d->core, "etc", names.items[i]);
                AUTO_JSON *disks = NULL;

                r = job_domain_list_pool_disks(d->job, names.items[i], xml, &disks, &err);
                JSON_EACH (disk, disks)
                        n_rows += report_disk(d, names.items[i], disk);
        }
        if (r < 0)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", err.text);
}
