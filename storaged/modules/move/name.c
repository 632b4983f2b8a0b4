/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the name of a moved disk. The disk keeps its name if possible, and never gets the name of another disk,
 * because scripts that start guests refer to disks by name.
 */
#include "modules/move/name.h"

#include <errno.h>

#include "base/alloc.h"
#include "wire/guest.h"

#define CLONE_VMIDS 99000000
#define LABEL_SIZE 64 /* short enough that the names of snapshots still fit on LVM */
#define LABEL_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

/*
 * Returns a disk's name without its prefix, such as "vm-" or "base-". Two names that differ only in the prefix
 * conflict, because a disk changes its prefix when it becomes a template.
 */
static const char *skip_prefix(const char *name)
{
        static const char *const prefixes[] = { "vm-", "base-", "subvol-", "basevol-", NULL };

        for (const char *const *prefix = prefixes; *prefix; prefix++) {
                const char *rest = str_skip(name, *prefix);

                if (rest)
                        return rest;
        }
        return name;
}

static int length_of_stem(const char *name)
{
        const char *dot = strrchr(name, '.');

        return (int) (dot && format_from_string(dot + 1) ? (size_t) (dot - name) : strlen(name));
}

static bool has_name(const StrList *volids, const char *name, bool in_any_format)
{
        name = skip_prefix(name);
        for (size_t i = 0; i < volids->n; i++) {
                const char *other = skip_prefix(volid_get_file_name(volids->items[i]));
                int n = length_of_stem(other);

                if (in_any_format ? n == length_of_stem(name) && strncmp(name, other, (size_t) n) == 0
                                  : str_eq(name, other))
                        return true;
        }
        return false;
}

void name_make(const NameSpec *s, const char *label, char ret[static DISK_NAME_SIZE])
{
        bool has_extension =
                s->naming == STORAGED_NAMING_FILE || (!str_eq(s->format, "raw") && !str_eq(s->format, "subvol"));

        (void) snprintf(ret, DISK_NAME_SIZE, "%s-%u-%.*s%s%s", str_eq(s->format, "subvol") ? "subvol" : "vm", s->vmid,
                        LABEL_SIZE, label, has_extension ? "." : "", has_extension ? s->format : "");
}

/*
 * Extracts the label from a name: "disk-0.old" from vm-100-disk-0.old.raw, and "windows" from windows.raw. The result
 * is "" if not every storage would accept the label.
 */
static void get_label(const char *name, char ret[static LABEL_SIZE])
{
        const char *rest = skip_prefix(name);
        size_t digits = strspn(rest, "0123456789");
        const char *label = rest != name && digits > 0 && rest[digits] == '-' ? rest + digits + 1 : name;
        int n = length_of_stem(label);

        (void) snprintf(ret, LABEL_SIZE, "%.*s", n < LABEL_SIZE && (int) strspn(label, LABEL_CHARACTERS) >= n ? n : 0,
                        label);
}

/* Builds the name on the target that is closest to the disk's name `own`. Returns false if there is no valid name. */
static bool translate_name(const NameSpec *s, const char *own, const char *label, char ret[static DISK_NAME_SIZE])
{
        const char *colon = strchr(s->from, ':');
        bool is_file = colon && colon[1] >= '0' && colon[1] <= '9' && strchr(colon, '/');
        struct storaged_error why = STORAGED_ERROR_INIT;
        struct storaged_volname parsed;

        if (s->naming == STORAGED_NAMING_FILE && is_file && !s->is_template)
                return snprintf(ret, DISK_NAME_SIZE, "%.*s.%s", length_of_stem(own), own, s->format) < DISK_NAME_SIZE;
        name_make(s, label, ret);
        if (!label[0])
                return false;
        return s->naming == STORAGED_NAMING_FILE ||
               (volname_parse(s->naming, ret, &parsed, &why) >= 0 && str_eq(parsed.format, s->format));
}

int name_choose(const NameSpec *s, char ret[static DISK_NAME_SIZE])
{
        const char *own = volid_get_file_name(s->from);
        char label[LABEL_SIZE];

        get_label(own, label);
        if (translate_name(s, own, label, ret)) {
                bool is_own = str_eq(ret, own), is_cloudinit = str_eq(label, "cloudinit");
                bool is_exact = is_own && s->naming == STORAGED_NAMING_FILE && !is_cloudinit;
                /*
                 * Keep a name free if another volume that may move here later has that name. If the disk's new name
                 * differs from its old one in more than the extension, this applies whatever format that other volume
                 * has.
                 */
                bool is_new =
                        strncmp(skip_prefix(ret), skip_prefix(own), (size_t) length_of_stem(skip_prefix(own))) != 0;
                bool is_reserved = !is_own && !is_cloudinit && has_name(s->awaited, ret, is_new);

                if (!has_name(s->taken, ret, !is_exact) && !is_reserved)
                        return 0;
                /*
                 * Fail instead of choosing another name, because Proxmox VE recognizes a cloud-init drive by its name.
                 */
                if (is_cloudinit)
                        return -EEXIST;
        }
        for (unsigned n = 0;; n++) {
                (void) snprintf(label, sizeof(label), "disk-%u", n);
                name_make(s, label, ret);
                if (!has_name(s->taken, ret, true) && !has_name(s->awaited, ret, true))
                        return 0;
        }
}

uint32_t name_make_clone_vmid(const char *digits)
{
        AUTO(freep) char *head = xstrndup(digits, 16); /* more would overflow */

        return CLONE_VMID_FIRST + (uint32_t) (strtoull(head, NULL, 16) % CLONE_VMIDS);
}
