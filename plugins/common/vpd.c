/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Vital product data. A LUN has several designators. We must choose the same one as udev's rules do for ID_SERIAL,
 * which multipath uses, or the LUN would have two names on the same node. The order is: an ATA disk's model and serial,
 * NAA 6, 5 and 2, EUI-64, a SCSI name, T10 vendor, NAA 3, vendor specific (see 55-scsi-sg3_id.rules of sg3-utils; the
 * format is that of `sg_inq --export`). Lengths come from the device, so each is checked.
 */
#include "common/vpd.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum {
        ASSOCIATION_LUN = 0,
        ASSOCIATION_PORT = 1,
        DESIGNATOR_VENDOR = 0,
        DESIGNATOR_T10 = 1,
        DESIGNATOR_EUI = 2,
        DESIGNATOR_NAA = 3,
        DESIGNATOR_PORT = 4,
        DESIGNATOR_PORT_GROUP = 5,
        DESIGNATOR_NAME = 8,
};

#define ATA_NAME "1ATA_"

typedef struct Designator {
        unsigned code_set, association, type, len;
        const uint8_t *data;
} Designator;

/* The priority of the designator in udev's rules; 0: never used. */
static int designator_rank(const Designator *d)
{
        if (d->association != ASSOCIATION_LUN || d->len == 0)
                return 0;
        switch (d->type) {
        case DESIGNATOR_NAA:
                switch (d->data[0] >> 4) {
                case 6:
                        return 9;
                case 5:
                        return 8;
                case 2:
                        return 7;
                default: /* 3: locally assigned */
                        return 3;
                }
        case DESIGNATOR_EUI:
                return 6;
        case DESIGNATOR_NAME:
                return 5;
        case DESIGNATOR_T10:
                return 4;
        case DESIGNATOR_VENDOR:
                return 2;
        default:
                return 0;
        }
}

/*
 * Converts text like udev: each run of blanks becomes one underscore, blanks at the ends and unprintable characters are
 * removed.
 */
static size_t put_text(char *to, size_t size, const uint8_t *from, size_t len)
{
        bool is_gap = false;
        size_t n = 0;

        for (size_t i = 0; i < len && from[i] != '\0'; i++) {
                if (isspace(from[i])) {
                        is_gap = n > 0;
                        continue;
                }
                if (n + 2 >= size)
                        break;
                if (is_gap)
                        to[n++] = '_';
                is_gap = false;
                to[n++] = isgraph(from[i]) && from[i] != '/' ? (char) from[i] : '_';
        }
        to[n] = '\0';
        return n;
}

/*
 * Converts text to a name: blanks as above, non-ASCII characters become a dot, and characters that a path can't contain
 * become their code.
 */
static size_t put_name(char *to, size_t size, const uint8_t *from, size_t len)
{
        bool is_gap = false;
        size_t n = 0;

        for (size_t i = 0; i < len && n + 6 < size; i++) {
                if (from[i] == '\0')
                        continue;
                if (isspace(from[i])) {
                        is_gap = n > 0;
                        continue;
                }
                if (is_gap)
                        to[n++] = '_';
                is_gap = false;
                if (isalnum(from[i]) || strchr("#+-.:=@_", from[i]))
                        to[n++] = (char) from[i];
                else if (isgraph(from[i]))
                        n += (size_t) snprintf(to + n, size - n, "\\x%02x", from[i]);
                else
                        to[n++] = '.';
        }
        to[n] = '\0';
        return n;
}

static void put_designator(const Designator *d, const char *product, char ret[static WWID_MAX])
{
        bool is_text = d->code_set == 2 || d->code_set == 3;
        size_t n = 0;

        ret[n++] = (char) ('0' + d->type);
        if (d->type == DESIGNATOR_VENDOR)
                n += (size_t) snprintf(ret + n, WWID_MAX - n, "%.80s", product);
        if (d->type == DESIGNATOR_NAA || d->type == DESIGNATOR_EUI || !is_text) {
                for (unsigned i = 0; i < d->len && n + 3 < WWID_MAX; i++)
                        n += (size_t) snprintf(ret + n, WWID_MAX - n, "%02x", d->data[i]);
        } else if (put_name(ret + n, WWID_MAX - n, d->data, d->len) == 0) {
                ret[0] = '\0';
        }
}

static void add_name(VpdIdentity *v, const char *name)
{
        size_t n = strlen(v->names), len = strlen(name);

        if (len == 0 || n + len + 3 > sizeof(v->names) || vpd_has_name(v->names, name))
                return;
        (void) snprintf(v->names + n, sizeof(v->names) - n, "%s%s ", n == 0 ? " " : "", name);
}

/* Of two designators of the same kind the last one wins, as in udev. */
static void take_designator(const Designator *d, const char *product, int *best, VpdIdentity *v)
{
        int rank = designator_rank(d);
        char name[WWID_MAX];

        if (rank == 0)
                return;
        put_designator(d, product, name);
        add_name(v, name);
        if (strncmp(name, ATA_NAME, strlen(ATA_NAME)) == 0) {
                memmove(name, name + strlen(ATA_NAME), strlen(name + strlen(ATA_NAME)) + 1);
                add_name(v, name);
                rank = 10;
        }
        if (rank < *best || !name[0])
                return;
        *best = rank;
        memcpy(v->wwid, name, sizeof(name));
}

static int get_u16(const Designator *d)
{
        return d->len >= 4 ? d->data[2] << 8 | d->data[3] : -1;
}

static void put_product(char ret[static 82], const char *vendor, const char *model)
{
        size_t n = put_text(ret, 40, (const uint8_t *) vendor, strlen(vendor));

        ret[n++] = '_';
        n += put_text(ret + n, 40, (const uint8_t *) model, strlen(model));
        ret[n++] = '_';
        ret[n] = '\0';
}

int vpd_parse_page(const uint8_t *page, size_t len, const char *vendor, const char *model, VpdIdentity *ret)
{
        VpdIdentity v = { .port_group = -1, .port = -1 };
        char product[82] = "";
        int best = 0;
        size_t end;

        if (vendor && model)
                put_product(product, vendor, model);

        if (len < 4 || page[1] != 0x83)
                return -EINVAL;
        end = 4 + ((size_t) page[2] << 8 | page[3]);
        if (end > len)
                end = len;
        for (size_t at = 4; at + 4 <= end; at += 4u + page[at + 3]) {
                Designator d = { page[at] & 15u, page[at + 1] >> 4 & 3u, page[at + 1] & 15u, page[at + 3],
                                 page + at + 4 };

                if (at + 4 + d.len > end)
                        break;
                take_designator(&d, product, &best, &v);
                if (d.association == ASSOCIATION_PORT && d.type == DESIGNATOR_PORT)
                        v.port = get_u16(&d);
                if (d.association == ASSOCIATION_PORT && d.type == DESIGNATOR_PORT_GROUP)
                        v.port_group = get_u16(&d);
        }
        *ret = v;
        return 0;
}

int vpd_has_name(const char *names, const char *wwid)
{
        size_t n = strlen(wwid);

        for (const char *at = strstr(names, wwid); n > 0 && at; at = strstr(at + 1, wwid))
                if (at > names && at[-1] == ' ' && at[n] == ' ')
                        return true;
        return false;
}

/* "3" or "2" and hexadecimal digits: such names can only come from page 0x83. */
static bool is_from_page(const char *wwid)
{
        return (wwid[0] == '3' || wwid[0] == '2') && strlen(wwid) >= 17 &&
               wwid[strspn(wwid, "0123456789abcdef")] == '\0';
}

int vpd_is_other(const char *now, const char *before, const char *wwid)
{
        const char kind[] = { ' ', wwid[0], '\0' };

        if (!now[0] || vpd_has_name(now, wwid))
                return false;
        if (before[0] && strcmp(now, before) != 0)
                return true;
        /*
         * The kernel may have read the page again meanwhile. Then only the name tells, if the disk still has names of
         * the same kind.
         */
        return is_from_page(wwid) && strstr(now, kind);
}

int vpd_parse_serial(const uint8_t *page, size_t len, char *ret, size_t size)
{
        size_t n;

        if (len < 4 || page[1] != 0x80 || size == 0)
                return -EINVAL;
        n = (size_t) page[2] << 8 | page[3];
        if (n > len - 4)
                n = len - 4;
        (void) put_text(ret, size, page + 4, n);
        return 0;
}

void vpd_put_serial_name(const char *vendor, const char *model, const char *serial, char ret[static WWID_MAX])
{
        char product[82];

        put_product(product, vendor, model);
        (void) snprintf(ret, WWID_MAX, "S%s%.160s", product, serial);
}

int vpd_wwid_from_sysfs(const char *text, char *ret, size_t size)
{
        static const struct {
                const char *prefix;
                char digit;
        } kinds[] = { { "naa.", '3' }, { "eui.", '2' }, { "t10.", '1' } };

        for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
                if (strncasecmp(text, kinds[i].prefix, 4) == 0 && text[4] && size >= 4) {
                        ret[0] = kinds[i].digit;
                        (void) put_text(ret + 1, size - 1, (const uint8_t *) text + 4, strlen(text + 4));
                        return 0;
                }
        return -EINVAL;
}

int vpd_wwid_is_valid(const char *wwid)
{
        size_t n = 0;

        for (; wwid[n]; n++)
                if (!isgraph((unsigned char) wwid[n]) || wwid[n] == '/' || wwid[n] == '"')
                        return false;
        return n > 0 && n < WWID_MAX && wwid[0] != '.' && wwid[0] != '-';
}
