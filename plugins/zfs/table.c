/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/try.h"
#include "zfs/table.h"

#include <ctype.h>

#include "base/alloc.h"

#define LIO_COMPANY 0x001405u
#define SIMPLE_LUNS 256u /* every initiator can address this many LUNs */

static Backstore *find_key(const Table *t, const char *key)
{
        VEC_EACH (b, t)
                if (str_eq(b->key, key))
                        return b;
        return NULL;
}

/* Builds the WWID in the format NAA 6, from the company and the first hexadecimal digits of the serial number. */
static void set_wwid(Backstore *b, const char *serial)
{
        size_t n = strlen("36001405");

        (void) snprintf(b->wwid, sizeof(b->wwid), "36%06x%025d", b->company & 0xffffff, 0);
        for (; *serial && b->wwid[n]; serial++)
                if (isxdigit((unsigned char) *serial))
                        b->wwid[n++] = (char) tolower(*serial);
}

/* Parses a line of the form iblock_0/NAME/ATTRIBUTE:VALUE. */
static int add_attribute(Table *t, char *key)
{
        char *name = strchr(key, '/'), *attribute = name ? strchr(name + 1, '/') : NULL;
        const char *value;
        Backstore *b;

        if (!attribute)
                return -EBADMSG;
        *attribute++ = '\0';
        value = str_skip(attribute, "udev_path:");
        if (value) {
                VEC_APPEND(t, ((Backstore) { key, name + 1, value, LIO_COMPANY, .lun = -1,
                                             .is_foreign = !str_skip(key, "iblock_") }));
                return 0;
        }
        b = find_key(t, key);
        if (b)
                (void) sscanf(attribute, "wwn/company_id:%8x", &b->company);
        value = str_skip(attribute, "wwn/vpd_unit_serial:T10 VPD Unit Serial Number: ");
        if (b && value && *value)
                set_wwid(b, value);
        return 0;
}

/* Parses a line of the form "GROUP/lun/lun_N …/core/iblock_0/NAME". */
static void add_lun(Table *t, const char *line, const char *group)
{
        const char *key = strstr(line, "/core/"), *rest = str_skip(line, group);
        Backstore *b = key ? find_key(t, key + strlen("/core/")) : NULL;
        unsigned lun = 0;
        bool is_ours = rest && sscanf(rest, "/lun/lun_%6u", &lun) == 1 && lun < LIO_LUNS;

        if (is_ours)
                t->is_taken[lun] = true;
        if (b && is_ours)
                b->lun = (int) lun;
        else if (b)
                b->is_foreign = true;
}

int table_parse(Table *t, const char *group)
{
        if (!t->text[0])
                return -ENODEV;
        if (!str_eq(t->text, "end\n") && !str_ends_with(t->text, "\nend\n"))
                return -EBADMSG;
        for (char *rest = t->text; rest;) {
                char *line = strsep(&rest, "\n");

                if (str_skip(line, "core/"))
                        TRY(add_attribute(t, line + strlen("core/")));
                else
                        add_lun(t, line, group);
        }
        return 0;
}

void table_deinit(Table *t)
{
        free(t->items);
        free(t->text);
        memset(t, 0, sizeof(*t));
}

const Backstore *table_find(const Table *t, const char *base, const char *full)
{
        const char *const bases[] = { base, "/dev/zvol", "/dev" };

        VEC_EACH (b, t)
                for (size_t i = 0; i < ELEMENTSOF(bases); i++) {
                        const char *rest = str_skip(b->device, bases[i]);

                        if (rest && rest[0] == '/' && str_eq(rest + 1, full))
                                return b;
                }
        return NULL;
}

bool table_has_wwid(const Table *t, const char *wwid)
{
        VEC_EACH (b, t)
                if (str_eq(b->wwid, wwid))
                        return true;
        return false;
}

int table_pick_lun(const Table *t, unsigned seed)
{
        for (unsigned i = 0; i < LIO_LUNS; i++) {
                unsigned lun = i < SIMPLE_LUNS ? (seed + i) % SIMPLE_LUNS : i;

                if (!t->is_taken[lun])
                        return (int) lun;
        }
        return -ENOSPC;
}
