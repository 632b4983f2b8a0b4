/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/skip.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/try.h"
#include "common-lvm/fstab.h"
#include "common-lvm/reserve.h"
#include "common-lvm/signatures.h"
#include "lvm/places.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define CHANGES_MAX 20

static bool is_full_size_disk(const Lvm *l, const VgLv *lv)
{
        return lvm_is_for_guests(l, lv) && !thin_is(lv);
}

static void add_name(json_object *names, const VgLv *lv)
{
        json_array_append(names, json_string(lv->name));
}

int skip_list_lacking(const Lvm *l, json_object *names, struct storaged_error *err)
{
        (void) err;
        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++)
                if (is_full_size_disk(l, lv) && !lv->is_skipped)
                        add_name(names, lv);
        return 0;
}

/* Whether the device is claimed exclusively. A mount, swap and a stacked device such as LUKS do that; QEMU does not. */
static bool is_claimed(const DmDevice *d)
{
        AUTO(closep) int fd = -EBADF;
        char path[32];

        if (d->n_open == 0)
                return false;
        (void) snprintf(path, sizeof(path), "/dev/dm-%u", d->minor);
        fd = open(path, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
        return fd < 0 && errno == EBUSY;
}

/*
 * Returns whether the LV is active and used by this host: its device is held exclusively, as by a mount, or the fstab
 * names a link to it.
 */
static bool is_device_used(const Lvm *l, const VgLv *lv, const StrList *sources)
{
        struct stat st;
        DmDevice d;

        if (dm_lookup(l->vg, lv->name, &d, NULL) < 0 || !d.exists)
                return false;
        for (size_t i = 0; i < sources->n; i++)
                if (str_skip(sources->items[i], "/dev/") && stat(sources->items[i], &st) == 0 &&
                    st.st_rdev == makedev(d.major, d.minor))
                        return true;
        return is_claimed(&d);
}

static bool is_probe_listed(blkid_probe probe, const StrList *sources)
{
        static const struct {
                const char *key, *prefix;
        } forms[] = {
                { "UUID", "UUID=" },
                { "UUID", "/dev/disk/by-uuid/" },
                { "LABEL", "LABEL=" },
                { "LABEL", "/dev/disk/by-label/" },
        };

        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
                const char *value;
                char source[320];

                if (blkid_probe_lookup_value(probe, forms[i].key, &value, NULL) < 0)
                        continue;
                (void) snprintf(source, sizeof(source), "%s%s", forms[i].prefix, value);
                if (strlist_has(sources, source))
                        return true;
        }
        return false;
}

/*
 * Returns 1 if the fstab names the LV's file system by UUID or label, else 0; or -EIO. The LV is probed, because udev
 * has no such links for guests' disks.
 */
static int is_content_listed(const Places *places, const VgLv *lv, const StrList *sources)
{
        uint64_t offset = 0, bytes = 0;
        const char *device = places_find_start(places, lv->name, &offset, &bytes);
        AUTO(closep) int fd = device ? open(device, O_RDONLY | O_CLOEXEC) : -EBADF;
        AUTO(blkid_free_probep) blkid_probe probe = fd < 0 ? NULL : signatures_new_probe(fd, offset, bytes);

        if (!probe)
                return device ? -EIO : 0;
        /*
         * Drop the physical volume's cached pages before reading. They may be stale, because writes to the LV bypass
         * that cache.
         */
        (void) posix_fadvise(fd, (off_t) offset, (off_t) bytes, POSIX_FADV_DONTNEED);
        return blkid_do_fullprobe(probe) < 0 ? -EIO : is_probe_listed(probe, sources);
}

int skip_list_host_volumes(Lvm *l, json_object *names, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList sources = STRLIST_INIT;
        AUTO(places_deinit) Places places = { 0 };
        int r = fstab_list_sources(l->host->root, &sources);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), "/etc/fstab", strerror(-r));
        TRY(places_read(l, true, &places, err));
        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++) {
                if (!is_full_size_disk(l, lv))
                        continue;
                if (fstab_names_lv(&sources, l->vg, lv->name) || is_device_used(l, lv, &sources))
                        r = 1;
                else
                        r = is_content_listed(&places, lv, &sources);
                if (r < 0)
                        return error_set(err, r, "node %s: " MSG(CANNOT_READ_CONTENT, "cannot read the content of %s"),
                                         l->host->node, lv->name);
                if (r > 0)
                        add_name(names, lv);
        }
        return 0;
}

/* Runs a separate lvchange for each disk, so that other nodes can grow their thin disks between the commands. */
int skip_change(Lvm *l, bool is_set, const char *except, json_object *names, struct storaged_error *err)
{
        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++) {
                const bool is_wanted = is_set && !vg_has_tag(except, lv->name);

                if (!is_full_size_disk(l, lv) || lv->is_skipped == is_wanted)
                        continue;
                TRY(lvm_cmd(&l->cmd, ACTION_MSG(TO_CHANGE_ACTIVATION_SKIP_FLAG, "change the activation-skip flag"), err,
                            "lvchange -y --setactivationskip %c %s/%s", is_wanted ? 'y' : 'n', l->vg, lv->name));
                add_name(names, lv);
                if (json_count_rows(names) >= CHANGES_MAX)
                        return 0;
        }
        return 0;
}
