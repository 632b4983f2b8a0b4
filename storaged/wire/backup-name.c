/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/backup-name.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define GUEST_PREFIX "backup-"
#define LAYER_PREFIX "layer-"
#define LAYER_EXTENSION ".qcow2"
#define SLOT_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789"
#define GUEST_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"
/* What follows the guest's name. 'd' stands for a decimal digit, and 'x' for a hexadecimal one. */
#define GUEST_TAIL "-ddddddddTddddddZ-xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
#define WITHOUT "-without-"
#define EXCLUDED_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"
#define TIME_FORMAT "%Y%m%dT%H%M%SZ"
#define TIME_LENGTH 16

static bool ends_extension(char c)
{
        return c == '\0' || c == '.';
}

int backup_name_log(const char *archive, char *ret, size_t size)
{
        static const char *const kinds[] = { ".vma", ".tar", ".tgz" };
        const char *cut = NULL;

        for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
                for (const char *p = strrchr(archive, '/') ?: archive; (p = strstr(p, kinds[i])); p++)
                        if ((!cut || p > cut) && ends_extension(p[4]))
                                cut = p;
        if (!cut || (size_t) (cut - archive) + sizeof(".log") > size)
                return -EINVAL;
        (void) snprintf(ret, size, "%.*s.log", (int) (cut - archive), archive);
        return 0;
}

/* --- backups of libvirt guests */

static bool is_tail(const char *text)
{
        for (const char *form = GUEST_TAIL; *form; form++, text++) {
                const char literal[] = { *form, '\0' }, *allowed = literal;

                if (*form == 'd')
                        allowed = "0123456789";
                else if (*form == 'x')
                        allowed = "0123456789abcdef";
                if (!*text || !strchr(allowed, *text))
                        return false;
        }
        return true;
}

static void format_time(int64_t seconds, char ret[static TIME_LENGTH + 1])
{
        const time_t t = (time_t) seconds;
        struct tm tm;

        if (!gmtime_r(&t, &tm) || strftime(ret, TIME_LENGTH + 1, TIME_FORMAT, &tm) == 0)
                ret[0] = '\0';
}

/* The time is formatted again, because timegm() accepts a day such as 31 February. */
static bool parse_time(const char *text, int64_t *ret)
{
        char again[TIME_LENGTH + 1];
        struct tm tm = { 0 };

        if (!strptime(text, TIME_FORMAT, &tm))
                return false;
        *ret = timegm(&tm);
        format_time(*ret, again);
        return strncmp(again, text, TIME_LENGTH) == 0;
}

/* Parses what follows the UUID. */
static bool parse_ending(const char *text, char ret_excluded[static GUEST_BACKUP_EXCLUDED_SIZE])
{
        if (strncmp(text, WITHOUT, strlen(WITHOUT)) == 0) {
                const char *excluded = text + strlen(WITHOUT);
                const size_t len = strspn(excluded, EXCLUDED_CHARACTERS);

                if (len == 0 || len >= GUEST_BACKUP_EXCLUDED_SIZE)
                        return false;
                memcpy(ret_excluded, excluded, len);
                ret_excluded[len] = '\0';
                text = excluded + len;
        }
        return strcmp(text, GUEST_BACKUP_EXTENSION) == 0;
}

bool guest_backup_name_parse(const char *path, GuestBackupName *ret)
{
        const char *slash = strrchr(path, '/'), *file = slash ? slash + 1 : path, *guest, *tail;
        const char *end_of_time = strrchr(file, 'Z'); /* no capital letter follows the time */
        GuestBackupName name = { 0 };
        size_t len;

        if (strncmp(file, GUEST_PREFIX, strlen(GUEST_PREFIX)) != 0)
                return false;
        guest = file + strlen(GUEST_PREFIX);
        if (!end_of_time || end_of_time - guest <= TIME_LENGTH)
                return false;
        tail = end_of_time - TIME_LENGTH;
        len = (size_t) (tail - guest);
        if (len >= sizeof(name.guest) || strspn(guest, GUEST_CHARACTERS) < len)
                return false;
        if (!is_tail(tail) || !parse_time(tail + 1, &name.time))
                return false;
        if (!parse_ending(tail + strlen(GUEST_TAIL), name.excluded))
                return false;
        memcpy(name.guest, guest, len);
        memcpy(name.uuid, tail + TIME_LENGTH + 2, sizeof(name.uuid) - 1);
        if (ret)
                *ret = name;
        return true;
}

void guest_backup_name_format(const char *guest, const char *uuid, int64_t time, const char *excluded,
                              char ret[static GUEST_BACKUP_NAME_SIZE])
{
        GuestBackupName name = { 0 };
        char stamp[TIME_LENGTH + 1];

        for (size_t i = 0; i < sizeof(name.guest) - 1 && guest[i]; i++)
                name.guest[i] = (char) (strchr(GUEST_CHARACTERS, guest[i]) ? guest[i] : '_');
        format_time(time, stamp);
        (void) snprintf(ret, GUEST_BACKUP_NAME_SIZE, GUEST_PREFIX "%s-%s-%.36s%s%.*s" GUEST_BACKUP_EXTENSION,
                        name.guest, stamp, uuid, *excluded ? WITHOUT : "", GUEST_BACKUP_EXCLUDED_SIZE - 1, excluded);
}

bool guest_backup_has_file(const char *manifest, const char *file)
{
        return strncmp(manifest, file, strcspn(manifest, ".") + 1) == 0;
}

void guest_backup_name_layer(const char *manifest, const char *slot, char ret[static GUEST_BACKUP_LAYER_SIZE])
{
        const char *stem = manifest + strlen(GUEST_PREFIX);

        (void) snprintf(ret, GUEST_BACKUP_LAYER_SIZE, LAYER_PREFIX "%.*s.%s%s", (int) strcspn(stem, "."), stem, slot,
                        *slot ? LAYER_EXTENSION : "");
}

bool guest_backup_parse_layer(const char *file, char ret_manifest[static GUEST_BACKUP_NAME_SIZE])
{
        const char *dot = strchr(file, '.');

        if (strncmp(file, LAYER_PREFIX, strlen(LAYER_PREFIX)) != 0 || !dot || strchr(file, '/'))
                return false;
        const size_t slot_length = strspn(dot + 1, SLOT_CHARACTERS);
        if (slot_length == 0 || strcmp(dot + 1 + slot_length, LAYER_EXTENSION) != 0)
                return false;
        const char *stem = file + strlen(LAYER_PREFIX);
        const int length = snprintf(ret_manifest, GUEST_BACKUP_NAME_SIZE, GUEST_PREFIX "%.*s" GUEST_BACKUP_EXTENSION,
                                    (int) (dot - stem), stem);
        return length < GUEST_BACKUP_NAME_SIZE && guest_backup_name_parse(ret_manifest, NULL);
}
