/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Names of storages and volumes. A volume name is only text until the naming scheme of its storage gives it a meaning.
 * This is worked out here, in volname-file.c and in volname-block.c, without access to the storage. Names come from
 * outside, so a parsed name must be safe to append to a directory or to pass to a program: no empty component, no `.`
 * or `..`, no control character, no slash in a part that is a single name.
 */
#include "wire/volname-parts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/str.h"

#define N_ELEMENTS(a) (sizeof(a) / sizeof((a)[0]))

bool storage_id_is_valid(const char *id, size_t len)
{
        if (len < 2 || len >= STORAGE_ID_MAX || !is_alpha(id[0]) || !is_alnum(id[len - 1]))
                return false;
        for (size_t i = 0; i < len; i++)
                if (!is_alnum(id[i]) && id[i] != '-' && id[i] != '_' && id[i] != '.')
                        return false;
        return true;
}

/* A name as error messages show it. */
typedef struct Shown {
        char text[132];
} Shown;

static Shown show(const char *s)
{
        Shown r;

        (void) str_show(s, strnlen(s, sizeof(r.text)), r.text, sizeof(r.text));
        return r;
}

int volid_split(const char *volid, char *ret_id, const char **ret_volname, struct storaged_error *err)
{
        const char *colon = strchr(volid, ':');

        if (!colon || !storage_id_is_valid(volid, (size_t) (colon - volid)))
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(INVALID_VOLUME_ID, "invalid volume id '%s': expected STORAGE:NAME"),
                                       show(volid).text);
        if (colon[1] == '\0')
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(INVALID_VOLUME_ID_COLON,
                                           "invalid volume id '%s': the volume name after the colon is missing"),
                                       show(volid).text);

        memcpy(ret_id, volid, (size_t) (colon - volid));
        ret_id[colon - volid] = '\0';
        *ret_volname = colon + 1;
        return 0;
}

const char *volname_split(const char *s, Component *ret, size_t *ret_n)
{
        size_t n = 0;

        for (;;) {
                size_t len = strcspn(s, "/");

                if (n == COMPONENTS_MAX)
                        return MSG(HAS_TOO_MANY_PARTS, "it has too many parts");
                if (len == 0)
                        return MSG(HAS_EMPTY_PART, "it has an empty part");
                if (s[0] == '.' && (len == 1 || (len == 2 && s[1] == '.')))
                        return MSG(NOT_ALLOWED_PART, "'.' and '..' are not allowed as a part");
                ret[n].s = s;
                ret[n++].len = len;
                if (s[len] == '\0')
                        break;
                s += len + 1;
        }
        *ret_n = n;
        return NULL;
}

static const ParseFn parsers[] = {
        [STORAGED_NAMING_FILE] = volname_parse_file,
        [STORAGED_NAMING_LVM] = volname_parse_lvm,
        [STORAGED_NAMING_LVMTHIN] = volname_parse_lvmthin,
        [STORAGED_NAMING_RBD] = volname_parse_rbd,
        [STORAGED_NAMING_ZFS] = volname_parse_zfs,
        [STORAGED_NAMING_ISCSI] = volname_parse_iscsi,
        [STORAGED_NAMING_ISCSIDIRECT] = volname_parse_iscsidirect,
        [STORAGED_NAMING_PBS] = volname_parse_pbs,
        [STORAGED_NAMING_LUN] = volname_parse_lun,
};

/* No file system has longer names (NAME_MAX). */
static bool has_long_component(const char *volname)
{
        for (const char *p = volname; *p; p += strspn(p, "/")) {
                size_t n = strcspn(p, "/");

                if (n > NAME_MAX)
                        return true;
                p += n;
        }
        return false;
}

int volname_parse(enum storaged_naming naming, const char *volname, struct storaged_volname *ret,
                  struct storaged_error *err)
{
        size_t len = strnlen(volname, STORAGED_VOLNAME_MAX);
        struct storaged_volname v;
        const char *wrong;

        if ((size_t) naming >= N_ELEMENTS(parsers) || !parsers[naming])
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(CANNOT_READ_VOLUME_NAME,
                                           "can't read volume name '%s': the naming scheme of its storage is unknown"),
                                       show(volname).text);
        memset(&v, 0, sizeof(v));
        v.size = (uint32_t) sizeof(v);
        if (len == 0)
                wrong = MSG(IT_IS_EMPTY, "it is empty");
        else if (len == STORAGED_VOLNAME_MAX)
                wrong = "it is longer than 1023 bytes";
        else if (str_has_control(volname))
                wrong = MSG(HAS_CONTROL_CHARACTER, "it has a control character");
        else if (has_long_component(volname))
                wrong = MSG(PART_LONGER_BYTES, "a part of it is longer than 255 bytes");
        else if (naming == STORAGED_NAMING_FILE && str_skip(volname, VOLNAME_LOOSE))
                wrong = MSG(MAKE_VOLUME_FILE_FIRST_MOVE, "make a volume of this file first, with `pvesm move`");
        else {
                set_name(v.volname, volname, len);
                wrong = parsers[naming](&v);
        }
        if (wrong)
                return error_set_param(err, -EINVAL, "volume", MSG(INVALID_VOLUME_NAME, "invalid volume name '%s': %s"),
                                       show(volname).text, wrong);

        *ret = v;
        return 0;
}

bool volid_is_loose(const char *volid)
{
        return volid && str_skip(strchrnul(volid, ':'), ":" VOLNAME_LOOSE);
}

/* Each file has one name, and none leads out of the storage. Hidden files are the storage's temporary ones. */
static bool parse_loose(const char *volname, struct storaged_volname *ret)
{
        const char *path = str_skip(volname, VOLNAME_LOOSE);

        if (!path || strlen(volname) >= STORAGED_VOLNAME_MAX || str_has_control(path) || has_long_component(path) ||
            strstr(volname, "/./") || strstr(volname, "/../") || strrchr(volname, '/')[1] == '.' ||
            strstr(volname, "//") || str_ends_with(volname, "/"))
                return false;
        *ret = (struct storaged_volname) { sizeof(*ret), STORAGED_CONTENT_IMAGES, .format = "raw" };
        set_name(ret->volname, volname, strlen(volname));
        set_name(ret->name, path, strlen(path));
        return true;
}

/* The layers of snapshots, volumes that are being wiped or zeroed, and sanlock's volume are no guest's disks. */
static bool parse_loose_device(enum storaged_naming naming, const char *volname, struct storaged_volname *ret)
{
        static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.+-";
        size_t n = strspn(volname, allowed);

        if ((naming != STORAGED_NAMING_LVM && naming != STORAGED_NAMING_RBD) || volname[n] || n > 127 ||
            strchr(".+-", volname[0]) || str_skip(volname, "snap_vm-") || str_skip(volname, "del-vm-") ||
            str_skip(volname, "zero-vm-") || str_eq(volname, "lvmlock") ||
            volname_parse(naming, volname, ret, NULL) >= 0)
                return false;
        *ret = (struct storaged_volname) { sizeof(*ret), STORAGED_CONTENT_IMAGES, .format = "raw" };
        set_name(ret->volname, volname, n);
        set_name(ret->name, volname, n);
        return true;
}

bool volname_is_standard_device(const char *name)
{
        struct storaged_volname parsed;

        return volname_parse(STORAGED_NAMING_LVM, name, &parsed, NULL) >= 0;
}

bool volname_is_snapshot_device(const char *device, const char *volname)
{
        const char *name = volname_canonical(volname), *layer = str_skip(device, "snap_");
        const size_t n_stem = strlen(name) - (str_ends_with(name, ".qcow2") ? strlen(".qcow2") : 0);

        return layer && strncmp(layer, name, n_stem) == 0 && layer[n_stem] == '_';
}

int volname_parse_leased(enum storaged_naming naming, const char *volname, struct storaged_volname *ret,
                         struct storaged_error *err)
{
        const char *extension = strrchr(volname, '.');
        AUTO(freep) char *as_raw = NULL;

        if (naming == STORAGED_NAMING_FILE ? parse_loose(volname, ret) : parse_loose_device(naming, volname, ret))
                return VOLNAME_E_LEASE_ONLY;
        if (naming != STORAGED_NAMING_FILE || !is_digit(volname[0]) || !extension || !extension[1] ||
            strchr(extension, '/') || format_from_string(extension + 1) || str_printf(&as_raw, "%s.raw", volname) < 0 ||
            volname_parse(naming, as_raw, ret, NULL) < 0)
                return volname_parse(naming, volname, ret, err);
        *strrchr(ret->volname, '.') = *strrchr(ret->name, '.') = '\0';
        return VOLNAME_E_LEASE_ONLY;
}

/* The number in PREFIX-<vmid>-disk-<n>[.ext]; -1 for other names. */
static int disk_number(const char *name, const char *owner)
{
        static const char *const prefixes[] = { "vm-", "base-", "subvol-", "basevol-" };
        const char *slash = strrchr(name, '/');

        if (slash)
                name = slash + 1;
        for (size_t i = 0; i < N_ELEMENTS(prefixes); i++) {
                const char *s = str_skip(name, prefixes[i]);
                unsigned n = 0;
                size_t digits;

                s = s ? str_skip(s, owner) : NULL;
                if (!s)
                        continue;
                digits = strspn(s, "0123456789");
                if (digits == 0 || digits > 4 || (s[digits] != '\0' && s[digits] != '.'))
                        return -1;
                for (size_t j = 0; j < digits; j++)
                        n = n * 10 + (unsigned) (s[j] - '0');
                return n <= DISK_NUMBER_MAX ? (int) n : -1;
        }
        return -1;
}

int volname_next_disk(uint32_t vmid, const char *prefix, const char *suffix, const char *const *used, size_t n_used,
                      char *ret, size_t ret_size, struct storaged_error *err)
{
        bool taken[DISK_NUMBER_MAX + 1] = { false };
        char owner[32], name[STORAGED_VOLNAME_MAX];
        unsigned n;
        int len;

        (void) snprintf(owner, sizeof(owner), "%u-disk-", vmid);
        for (size_t i = 0; i < n_used; i++) {
                int number = disk_number(used[i], owner);

                if (number >= 0)
                        taken[number] = true;
        }
        for (n = 0; n <= DISK_NUMBER_MAX && taken[n]; n++)
                ;
        if (n > DISK_NUMBER_MAX)
                return error_set_param(err, -ENOSPC, "vmid",
                                       MSG(GUEST_USED_UP_ALL_DISK_NAMES,
                                           "guest %u has used up all disk names (0 to %u) on this "
                                           "storage: remove a volume or give a name"),
                                       vmid, DISK_NUMBER_MAX);
        len = snprintf(name, sizeof(name), "%s-%s%u%s", prefix, owner, n, suffix);
        if (len < 0 || (size_t) len >= sizeof(name) || (size_t) len >= ret_size)
                return error_set(
                        err, -ENAMETOOLONG,
                        MSG(DISK_NAME_GUEST_TOO_LONG, "the disk name of guest %u with '%s' and '%s' is too long"), vmid,
                        show(prefix).text, show(suffix).text);

        memcpy(ret, name, (size_t) len + 1);
        return 0;
}

bool snapshot_name_is_valid(const char *name)
{
        size_t len = strlen(name);

        if (len < 2 || len > 40 || strcmp(name, "current") == 0)
                return false;
        for (size_t i = 0; i < len; i++) {
                bool is_letter = (name[i] | 0x20) >= 'a' && (name[i] | 0x20) <= 'z';
                bool is_other = (name[i] >= '0' && name[i] <= '9') || name[i] == '_' || name[i] == '-';

                if (!is_letter && !(i > 0 && is_other))
                        return false;
        }
        return true;
}

static const char *skip_directory_of_vmid(const char *s)
{
        size_t n = strspn(s, "0123456789");

        return n > 0 && s[n] == '/' ? s + n + 1 : NULL;
}

const char *volname_canonical(const char *volname)
{
        const char *file = skip_directory_of_vmid(volname), *slash = strchr(file ?: volname, '/');
        bool is_clone = slash && (file ? skip_directory_of_vmid(slash + 1) != NULL
                                       : str_skip(volname, "base-") || str_skip(volname, "basevol-"));

        return is_clone ? slash + 1 : volname;
}

int volid_canonical(const char *volid, char **ret)
{
        const char *colon = strchr(volid, ':');

        return colon ? str_printf(ret, "%.*s:%s", (int) (colon - volid), volid, volname_canonical(colon + 1)) : -EINVAL;
}

bool volid_is_same(const char *a, const char *b)
{
        size_t n = a ? strcspn(a, ":") : 0;

        if (a && a[0] == '/') /* the source of a move that is no volume */
                return str_eq(a, b);
        return a && b && a[n] && strncmp(a, b, n + 1) == 0 &&
               str_eq(volname_canonical(a + n + 1), volname_canonical(b + n + 1));
}
