/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The label of a physical volume (LVM2's format_text: label sector, PV header, metadata area header, text). We read it
 * ourselves, because the inventory must not wait for LVM's locks or make LVM scan. We only need the group's name, UUID
 * and lock type, which are at the beginning of the text. Offsets from the disk are not trusted, so each is checked.
 */
#include "multipath/lvmlabel.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/mda.h"

#define TEXT_MAX 2048u

/* 32 characters become 6-4-4-4-4-4-6. */
static void put_uuid(const char *from, char ret[static 40])
{
        static const unsigned groups[] = { 6, 4, 4, 4, 4, 4, 6 };
        size_t n = 0, at = 0;

        for (size_t g = 0; g < sizeof(groups) / sizeof(groups[0]); g++) {
                if (g > 0)
                        ret[n++] = '-';
                for (unsigned i = 0; i < groups[g]; i++, at++)
                        ret[n++] = isalnum((unsigned char) from[at]) ? from[at] : (char) '?';
        }
        ret[n] = '\0';
}

/* The value of `key = "…"` before the first inner section. */
static void take_value(const char *text, const char *key, char *ret, size_t size)
{
        const char *end = strstr(text, "physical_volumes"), *at = strstr(text, key), *quote;
        size_t n;

        if (!at || (end && at > end) || strncmp(at + strlen(key), " = \"", 4) != 0)
                return;
        at += strlen(key) + 4;
        quote = strchr(at, '"');
        n = quote ? (size_t) (quote - at) : size;
        if (n >= size)
                return;
        for (size_t i = 0; i < n; i++)
                if (!isgraph((unsigned char) at[i]))
                        return;
        memcpy(ret, at, n);
        ret[n] = '\0';
}

static int parse_text(const char *text, LvmLabel *l)
{
        size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+_.-");

        if (n == 0 || n >= sizeof(l->vg) || strncmp(text + n, " {", 2) != 0)
                return -EINVAL;
        memcpy(l->vg, text, n);
        l->vg[n] = '\0';
        take_value(text + n, "\nid", l->vg_uuid, sizeof(l->vg_uuid));
        take_value(text + n, "\nlock_type", l->lock_type, sizeof(l->lock_type));
        return 0;
}

/* 1: no text, because the area is empty or unused. */
static int read_area(lvm_read_fn fn, void *userdata, uint64_t at, LvmLabel *l)
{
        uint8_t header[MDA_HEADER_BYTES];
        char text[TEXT_MAX + 1];
        MdaLocation place;
        uint64_t len;
        int n = fn(userdata, at, header, sizeof(header));

        if (n < 0 || mda_parse_header(header, (size_t) n, &place) < 0)
                return -EINVAL;
        if (place.offset == 0 || place.size == 0 || place.flags & MDA_IGNORED)
                return 1;
        if (place.area_start != at || place.offset >= place.area_size)
                return -EINVAL;
        len = place.size < TEXT_MAX ? place.size : TEXT_MAX;
        /* The rest of the text is at the start of the area; what we need is never that far. */
        if (len > place.area_size - place.offset)
                len = place.area_size - place.offset;
        n = fn(userdata, at + place.offset, (uint8_t *) text, (size_t) len);
        if (n <= 0)
                return -EINVAL;
        text[n] = '\0';
        return parse_text(text, l);
}

int lvm_label_read(lvm_read_fn fn, void *userdata, LvmLabel *ret)
{
        uint8_t buf[MDA_LABEL_BYTES];
        MdaLabel label = { 0 };
        int n = fn(userdata, 0, buf, sizeof(buf)), r;

        if (n < 0)
                return n;
        r = mda_parse_label(buf, (size_t) n, &label) < 0 ? -EINVAL : 1;
        if (r < 0 && !label.pv_uuid[0])
                return -ENODATA;
        *ret = (LvmLabel) { 0 };
        put_uuid(label.pv_uuid, ret->pv_uuid);
        for (size_t i = 0; i < label.n_areas && r != 0; i++)
                r = read_area(fn, userdata, label.offset[i], ret);
        return r > 0 ? 0 : r;
}
