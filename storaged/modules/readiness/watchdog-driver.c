/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/readiness/watchdog-driver.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/upkeep.h"
#include "wire/json-literal.h"

#define BOOT_DIRECTORY "/etc/modules-load.d"
#define BOOT_FILE BOOT_DIRECTORY "/storaged-watchdog.conf"
#define SOFTDOG_IDENTITY "Software Watchdog"
#define MODPROBE_TIMEOUT_S 30
#define DEVICE_WAIT_USEC (5 * USEC_PER_SEC) /* ipmi_watchdog registers its device when the BMC has answered */
#define DEVICE_POLL_USEC (100 * USEC_PER_MSEC)

const char *const watchdog_drivers[] = { "softdog",  "ipmi_watchdog", "hpwdt",    "i6300esb",
                                         "iTCO_wdt", "sp5100_tco",    "wdat_wdt", NULL };

static bool exists(const Core *c, const char *file)
{
        AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, file);

        return fs_exists(path) > 0;
}

/* Returns the name that the driver gives the device, or NULL. The caller frees it. */
static char *read_identity(const Core *c, const char *device)
{
        const char *number = str_skip(device, "/dev/watchdog");
        AUTO(freep)
        char *path = xasprintf("%s/sys/class/watchdog/watchdog%s/identity", c->paths.root, *number ? number : "0");
        char *text = NULL;

        if (fs_read_file(path, 256, &text, NULL) >= 0)
                text[strcspn(text, "\n")] = '\0';
        return text;
}

static int load_now(Job *j, const char *driver, const char *device, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *modprobe = xasprintf("%s/sbin/modprobe", c->paths.root);

        TRY(job_run(j, (const char *[]) { modprobe, driver, NULL }, MODPROBE_TIMEOUT_S, NULL, err));
        for (const uint64_t end = now_usec() + DEVICE_WAIT_USEC; !exists(c, device);) {
                if (now_usec() >= end)
                        return error_set(err, -ENODEV,
                                         MSG(DRIVER_GIVES_NO_WATCHDOG,
                                             "%s does not exist after loading %s: choose another --driver, or another "
                                             "device with `pvesm fencing set --watchdog`"),
                                         device, driver);
                TRY(job_sleep(j, DEVICE_POLL_USEC, err));
        }
        return 0;
}

static int load_at_boot(Core *c, void *driver, struct storaged_error *err)
{
        AUTO(freep) char *directory = xasprintf("%s" BOOT_DIRECTORY, c->paths.root);
        AUTO(freep) char *path = xasprintf("%s" BOOT_FILE, c->paths.root);
        AUTO(freep) char *text = xasprintf("# Written by `ha-manager enable`.\n%s\n", (const char *) driver);
        int r = fs_mkdir_p(directory, 0755);

        if (r >= 0)
                r = fs_write_atomic(path, text, strlen(text), 0644);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), path, fs_strerror(r)) : 0;
}

/* Returns the driver that the node needs if the caller has chosen none, or NULL. */
static const char *choose_driver(const Core *c, const char *device)
{
        AUTO(freep) char *identity = read_identity(c, device);

        if (!exists(c, device))
                return "softdog";
        /* A softdog that was loaded by hand would be gone after a reboot, unless another driver is to follow it. */
        return str_eq(identity, SOFTDOG_IDENTITY) && !exists(c, BOOT_FILE) ? "softdog" : NULL;
}

int job_watchdog_provide(Job *j, const char *driver, json_object **ret, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing = { 0 };
        const char *device = fencing.options.watchdog;
        AUTO(freep) char *identity = NULL;
        Core *c = job_get_core(j);

        TRY(job_fencing_state_load(j, &fencing, err));
        driver = driver ?: choose_driver(c, device);
        if (driver) {
                TRY(load_now(j, driver, device, err));
                TRY(job_in_io_thread(j, load_at_boot, (void *) driver, err));
        }
        /* An earlier attempt to arm the watchdog may be waiting minutes for its next turn. */
        background_task_schedule(c, &fencing_background_task, 0);
        identity = read_identity(c, device);
        *ret = JSON_OBJECT(J_STRING("device", device), J_TEXT("identity", identity), J_STRING("driver", driver));
        return 0;
}
