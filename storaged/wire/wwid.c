/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The spellings of a WWID:
 *
 * Array:       60:0A:09:80:…, 600A0980…, 0x600a0980…, naa.600a0980…, eui.0017380…
 * by-id:       scsi-3600a0980…, wwn-0x600a0980…, dm-uuid-mpath-3600a0980…, also with /dev/disk/by-id/ before it
 * multipath:   3600a0980…, (3600a0980…), /3600a0980…/ in its list of WWIDs
 *
 * In multipath's form, the first digit is the type of the name: 3 for NAA, 2 for EUI-64. NAA names themselves begin
 * with 2, 3 or 5 (16 digits), or with 6 (32 digits). EUI names have 16, 24 or 32 digits.
 */
#include "wire/wwid.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/message.h"
#include "base/str.h"

enum { NAA = '3', EUI = '2' };

static bool is_wwid_char(char c)
{
        return c > ' ' && c <= '~' && c != '/' && c != '"';
}

bool wwid_is_valid(const char *text)
{
        size_t n = strlen(text);

        if (n == 0 || n >= WWID_SIZE)
                return false;
        if (text[0] == '.' || text[0] == '-')
                return false;
        for (size_t i = 0; i < n; i++)
                if (!is_wwid_char(text[i]))
                        return false;
        return true;
}

/* Removes what may surround a WWID: blanks, quotes, brackets, slashes, a directory below /dev. */
static void strip(const char *text, char ret[static WWID_SIZE])
{
        static const char around[] = " \t\r\n\"'()/";
        const char *slash, *device = text + strspn(text, " \t");
        size_t n;

        text += strspn(text, around);
        n = strlen(text);
        while (n > 0 && strchr(around, text[n - 1]))
                n--;
        slash = str_skip(device, "/dev/") ? memrchr(text, '/', n) : NULL;
        if (slash) {
                n -= (size_t) (slash + 1 - text);
                text = slash + 1;
        }
        (void) snprintf(ret, WWID_SIZE, "%.*s", (int) (n < WWID_SIZE ? n : WWID_SIZE - 1), text);
}

static void drop_prefix(char *s, const char *prefix)
{
        const char *rest = str_skip(s, prefix);

        if (rest && *rest)
                memmove(s, rest, strlen(rest) + 1);
}

/* Converts hexadecimal digits, which may be grouped ("60:0A:09", "600a-0980"), to lower case; "" for any other text. */
static void take_digits(const char *s, char ret[static WWID_SIZE])
{
        size_t n = 0;

        for (; *s; s++)
                if (isxdigit((unsigned char) *s))
                        ret[n++] = (char) tolower((unsigned char) *s);
                else if (!strchr(":- ", *s) || n == 0) {
                        n = 0;
                        break;
                }
        ret[n] = '\0';
}

/*
 * Derives the type, NAA or EUI, from digits that don't include the type digit. Returns 0 if both types are possible,
 * and -1 if the digits include the type or are another kind of name.
 */
static int type_of(const char *digits, bool is_naa)
{
        size_t n = strlen(digits);

        if (is_naa)
                return n == 16 || n == 32 ? NAA : -1;
        if (n == 32)
                return digits[0] == '6' ? NAA : EUI;
        if (n != 16)
                return -1;
        if (digits[0] == '5')
                return NAA;
        return strchr("23", digits[0]) ? 0 : EUI;
}

static bool is_local_device_name(const char *name)
{
        if (strchr(name, '.') || str_skip(name, "dm-uuid-"))
                return false;
        return str_skip(name, "sd") || str_skip(name, "dm-") || str_skip(name, "nvme") || str_skip(name, "mpath");
}

static int check_device(const char *text, const char *name, struct storaged_error *err)
{
        const char *part = strstr(name, "-part");

        if (part && part[5] && part[5 + strspn(part + 5, "0123456789")] == '\0')
                return error_set_param(
                        err, -EINVAL, "wwid",
                        MSG(PARTITION_USE_LUN_CONTAINS, "'%.200s' is a partition: use the LUN that contains it"), text);
        if (str_skip(text, "/dev/") && is_local_device_name(name))
                return error_set_param(
                        err, -EINVAL, "wwid",
                        MSG(DEVICE_NAME_NODE,
                            "'%.200s' is a device name of this node: use the LUN's WWID (see pvesm lun list)"),
                        text);
        return 0;
}

static int convert(const char *text, char ret[static WWID_SIZE], struct storaged_error *err)
{
        /* Each prefix is dropped once, so longer prefixes come first. */
        static const char *const prefixes[] = { "dm-uuid-mpath-", "mpath-", "scsi-", "wwn-", "ata-", "nvme-" };
        char name[WWID_SIZE], digits[WWID_SIZE];
        bool is_naa = false;
        size_t n = 0;
        int type;

        strip(text, name);
        drop_prefix(name, "dm-name-"); /* what remains is the name in /dev/mapper */
        if (check_device(text, name, err) < 0)
                return -EINVAL;
        for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
                is_naa |= i == 3 && str_skip(name, prefixes[i]);
                drop_prefix(name, prefixes[i]);
        }
        if (strncasecmp(name, "eui.", 4) == 0) {
                take_digits(name + 4, digits);
                if (strlen(digits) == 16 || strlen(digits) == 24 || strlen(digits) == 32) {
                        (void) snprintf(ret, WWID_SIZE, "%c%.200s", EUI, digits);
                        return 0;
                }
        }
        if (strncasecmp(name, "naa.", 4) == 0)
                n = 4;
        else if (strncasecmp(name, "0x", 2) == 0)
                n = 2;
        take_digits(name + n, digits);
        /*
         * Accept a prefix such as "0x" only if hexadecimal digits follow. "0XYRATEX_…" has no such prefix: it is a
         * vendor-specific name with the type digit 0.
         */
        if (n > 0 && digits[0]) {
                is_naa = true;
                memmove(name, name + n, strlen(name + n) + 1);
        }
        type = type_of(digits, is_naa);
        if (type == 0)
                return error_set_param(err, -EINVAL, "wwid",
                                       MSG(AMBIGUOUS_WRITE_NAA_EUI, "'%.200s' is ambiguous: write naa.%s or eui.%s"),
                                       text, digits, digits);
        if (type > 0)
                (void) snprintf(ret, WWID_SIZE, "%c%.200s", type, digits);
        else if (strlen(digits) == 17 || strlen(digits) == 33)
                memcpy(ret, digits, WWID_SIZE);
        else
                memcpy(ret, name, WWID_SIZE);
        return 0;
}

int wwid_read(const char *text, char ret[static WWID_SIZE], struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char again[WWID_SIZE];

        if (convert(text, ret, err) < 0)
                return -EINVAL;
        /*
         * Refuse a result that would change if it were converted again, as with a doubled prefix ("wwn-wwn-…"). Once
         * stored, it would later be read as another WWID.
         */
        if (!wwid_is_valid(ret) || (convert(ret, again, &ignored) == 0 && !str_eq(ret, again)))
                return error_set_param(err, -EINVAL, "wwid", MSG(INVALID_WWID, "invalid WWID '%.200s'"), text);
        return 0;
}

const char *wwid_in_volid(const char *volid)
{
        const char *name = strchr(volid, ':'), *rest;
        int n = 1;

        if (!name)
                return "";
        (void) sscanf(name, ":%*[0-9].%*[0-9].%*[0-9].%n", &n);
        name += n;
        n = 0;
        (void) sscanf(name, "dm-uuid-part%*[0-9]-mpath-%n", &n);
        if (n > 0)
                return name + n;
        rest = str_skip(name, "scsi-");
        if (rest)
                return rest;
        return str_skip(name, "dm-uuid-mpath-") ?: name;
}

bool wwid_is_same(const char *a, const char *b)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char x[WWID_SIZE], y[WWID_SIZE];

        return str_eq(a, b) || (wwid_read(a, x, &err) == 0 && wwid_read(b, y, &err) == 0 && str_eq(x, y));
}

bool wwid_can_be_rechecked(const char *wwid)
{
        const bool is_hex = wwid[strspn(wwid, "0123456789abcdef")] == '\0';
        /* udev prefers a locally assigned NAA name to the names of other types; multipathd prefers those. */
        const bool is_local_naa = str_skip(wwid, "33");
        /* udev writes a binary vendor ID in hexadecimal; multipathd takes it for text. */
        const bool is_binary_vendor_id = wwid[0] == '1';

        return !is_hex || !(is_local_naa || is_binary_vendor_id);
}
