/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node with a full disk may be rebooted before anybody makes room, so a file reserves the room for a definition. */
#include "core/guest/unsaved.h"

#include <fcntl.h>

#include "base/log.h"
#include "core/guest/domain.h"
#include "core/job/duty.h"
#include "wire/domain-xml.h"
#include "wire/json-build.h"

#define RESERVE "/libvirt-reserve"
#define RESERVE_BYTES (1 << 20)
#define RESERVE_STEP (64 << 10)

/* It takes as much as there is. */
static int fill_reserve(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        AUTO(closep) int fd = -EBADF;
        off_t size;

        (void) data;
        if (str_printf(&path, "%s" RESERVE, c->paths.lib) < 0)
                return error_oom(err);
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
        while (size >= 0 && size < RESERVE_BYTES && posix_fallocate(fd, size, RESERVE_STEP) == 0)
                size += RESERVE_STEP;
        return 0;
}

static int save_if_outdated(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *stored = NULL, *reserve = NULL;
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *args = NULL;
        int r = job_domain_read(j, name, &d, err);

        if (r < 0)
                return r;
        stored = domain_read_file(job_get_core(j), "etc", name);
        if (!stored || !d.is_persistent || domain_xml_has_switched(stored, d.xml) == 0)
                return 0;
        if (str_printf(&reserve, "%s" RESERVE, job_get_core(j)->paths.lib) < 0 || !(args = TEXTS("reserve", reserve)))
                return error_oom(err);
        r = job_domain_call(j, "domain-save", name, args, NULL, err);
        if (r < 0)
                return r;
        log_warning("guest %s: libvirt had not saved the change of its disks, and has now", name);
        return job_aside(j, fill_reserve, NULL, err);
}

static int run(Job *j, void *name, struct storaged_error *err)
{
        const FsSeen before = domain_look(job_get_core(j), "run", name);
        int r = save_if_outdated(j, name, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        return domain_look(job_get_core(j), "run", name).mtime_ns == before.mtime_ns ? 0 : DUTY_E_AGAIN;
}

static const Duty save_duty = {
        .name = "define",
        .run = run,
        .free_data = free,
        .retry_first_usec = 100 * USEC_PER_MSEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
        .failure = "the stored definition of guest %s may name an image that it has left",
};

static bool has_path(const GuestVolumes *volumes, const char *path)
{
        VEC_EACH (v, volumes)
                if (str_eq(v->path, path))
                        return true;
        return false;
}

/* A file that names an image which the guest never had was edited by hand, and must not be overwritten. */
static bool may_lag(const char *stored, const char *status, const GuestVolumes *before)
{
        AUTO(domain_disks_deinit) DomainDisks defined = { 0 }, open = { 0 };

        if (!stored || !status || domain_xml_read_disks(stored, &defined) < 0 ||
            domain_xml_read_disks(status, &open) < 0)
                return false;
        VEC_EACH (now, &open.all) {
                const DomainDisk *old = domain_disks_find(&defined, now->slot);

                if (old && !str_eq(old->image, now->image) &&
                    (has_path(before, old->image) || domain_xml_has_source(status, old->image) ||
                     domain_xml_has_source(stored, now->image)))
                        return true;
        }
        return false;
}

int job_unsaved_check(Job *j, const char *name, const GuestVolumes *before, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(freep) char *status = domain_read_file(c, "run", name), *stored = domain_read_file(c, "etc", name);
        char *copy;

        if (duty_has(c, &save_duty, name))
                return 0;
        if (!may_lag(stored, status, before))
                return job_aside(j, fill_reserve, NULL, err);
        copy = strdup(name);
        return !copy || duty_add(c, &save_duty, name, copy) == -ENOMEM ? error_oom(err) : 0;
}
