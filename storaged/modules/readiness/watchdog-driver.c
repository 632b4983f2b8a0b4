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
#define CLASS_DIRECTORY "/sys/class/watchdog"
#define DEFAULT_DEVICE "/dev/watchdog"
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

/* Returns the device's name in /sys/class/watchdog. Borrowed. */
static const char *get_class_name(const char *device)
{
        return str_eq(device, DEFAULT_DEVICE) ? "watchdog0" : str_skip(device, "/dev/");
}

/* Returns the first line of one of the device's attributes, or NULL. The caller frees it. */
static char *read_attribute(const Core *c, const char *name, const char *attribute)
{
        AUTO(freep) char *path = xasprintf("%s" CLASS_DIRECTORY "/%s/%s", c->paths.root, name, attribute);
        char *text = NULL;

        if (fs_read_file(path, 256, &text, NULL) >= 0)
                text[strcspn(text, "\n")] = '\0';
        return text;
}

/* A kernel without CONFIG_WATCHDOG_SYSFS shows no identity. softdog is then the watchdog that has no hardware. */
static bool is_softdog(const Core *c, const char *name)
{
        AUTO(freep) char *identity = read_attribute(c, name, "identity");
        AUTO(freep) char *virtual = xasprintf("/sys/devices/virtual/watchdog/%s", name);

        return identity ? str_eq(identity, SOFTDOG_IDENTITY) : exists(c, virtual);
}

/* Asks the kernel whether the driver has registered the watchdog with this name. */
static bool belongs_to(const Core *c, const char *name, const char *driver)
{
        AUTO(freep) char *link = xasprintf("%s" CLASS_DIRECTORY "/%s/device/driver/module", c->paths.root, name);
        AUTO(freep) char *module = realpath(link, NULL);

        if (str_eq(driver, "softdog")) /* it has no hardware */
                return is_softdog(c, name);
        return module && str_eq(strrchr(module, '/') + 1, driver);
}

static bool has_any_watchdog(const Core *c, const char *driver)
{
        AUTO(freep) char *directory = xasprintf("%s" CLASS_DIRECTORY, c->paths.root);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) fs_list_dir(directory, &names); /* it is missing until the first watchdog is registered */
        VEC_EACH (name, &names)
                if (belongs_to(c, *name, driver))
                        return true;
        return false;
}

/* Whether the driver provides the device, now or after the next boot. */
static bool provides(const Core *c, const char *driver, const char *device)
{
        const char *name = get_class_name(device);

        if (!exists(c, device))
                return false;
        /* ipmi_watchdog has no entry in the class. It takes /dev/watchdog, which no other driver then gets. */
        if (str_eq(driver, "ipmi_watchdog"))
                return str_eq(device, DEFAULT_DEVICE) && !exists(c, CLASS_DIRECTORY "/watchdog0");
        /* softdog keeps the device only until the next boot, which loads the driver in its place. */
        return is_softdog(c, name) ? has_any_watchdog(c, driver) : belongs_to(c, name, driver);
}

static int load_now(Job *j, const char *driver, const char *device, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *modprobe = xasprintf("%s/sbin/modprobe", c->paths.root);

        TRY(job_run(j, (const char *[]) { modprobe, driver, NULL }, MODPROBE_TIMEOUT_S, NULL, err));
        for (const uint64_t end = now_usec() + DEVICE_WAIT_USEC; !provides(c, driver, device);) {
                if (now_usec() >= end)
                        return error_set(err, -ENODEV,
                                         MSG(DRIVER_DOES_NOT_PROVIDE_WATCHDOG,
                                             "the driver %s does not provide %s: choose another --driver, or another "
                                             "device with `pvesm fencing set --watchdog`"),
                                         driver, device);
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
        if (!exists(c, device))
                return "softdog";
        /* A softdog that was loaded by hand would be gone after a reboot, unless another driver is to follow it. */
        return is_softdog(c, get_class_name(device)) && !exists(c, BOOT_FILE) ? "softdog" : NULL;
}

/* A watchdog that can't be stopped is not tested, because it would stay armed until the next boot. */
static int test_watchdog(Core *c, const FencingOptions *o, struct storaged_error *err)
{
        AUTO(freep) char *nowayout = read_attribute(c, get_class_name(o->watchdog), "nowayout");

        return str_eq(nowayout, "1") ? 0 : fencing_try_watchdog(c, o, err);
}

int job_watchdog_provide(Job *j, const char *driver, json_object **ret, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing = { 0 };
        const char *device = fencing.options.watchdog;
        AUTO(freep) char *identity = NULL;
        Core *c = job_get_core(j);

        TRY(job_fencing_state_load_as(j, true, &fencing, err));
        driver = driver ?: choose_driver(c, device);
        if (driver) {
                TRY(load_now(j, driver, device, err));
                TRY(job_in_io_thread(j, load_at_boot, (void *) driver, err));
        }
        TRY(test_watchdog(c, &fencing.options, err));
        /* An earlier attempt to arm the watchdog may be waiting minutes for its next turn. */
        background_task_schedule(c, &fencing_background_task, 0);
        identity = read_attribute(c, get_class_name(device), "identity");
        *ret = JSON_OBJECT(J_STRING("device", device), J_TEXT("identity", identity), J_STRING("driver", driver));
        return 0;
}
