/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest's configuration has `key: value` lines up to the first `[section]`; the sections describe snapshots. The
 * value of a disk is `VOLID,option=value,…`. The volume can also be written as `file=VOLID` (containers:
 * `volume=VOLID`) at any position. No key means a disk for one kind of guest and something else for the other, so one
 * table serves both.
 */
#include "wire/guestconf.h"

#include <errno.h>
#include <string.h>

#include <storaged/error.h>

#include "base/parse.h"
#include "base/textfile.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

typedef struct Text {
        const char *p;
        size_t len;
} Text;

static const struct {
        const char *name;
        bool is_numbered;
} buses[] = {
        { "scsi", true },      { "virtio", true },     { "sata", true }, { "ide", true },
        { "efidisk0", false }, { "tpmstate0", false }, { "mp", true },   { "rootfs", false },
};

/* Edits work on the file's own bytes, so they must skip the no-break spaces that textfile_read() turns into blanks. */
static size_t blank_at_start(Text t)
{
        return t.p[0] == ' ' || t.p[0] == '\t' ? 1 : textfile_no_break_space(t.p, t.len);
}

static size_t blank_at_end(Text t)
{
        const char *end = t.p + t.len;

        if (strchr(" \t\r", end[-1]))
                return 1;
        /* The byte of Latin-1's no-break space also ends UTF-8 characters such as 'à'. */
        for (size_t n = 2; n <= 4 && n <= t.len; n++)
                if (str_utf8_sequence(end - n, n) == n)
                        return textfile_no_break_space(end - n, n);
        return textfile_no_break_space(end - 1, 1);
}

static Text trim(Text t)
{
        size_t n;

        while (t.len > 0 && (n = blank_at_start(t)) > 0)
                t = (Text) { t.p + n, t.len - n };
        while (t.len > 0 && (n = blank_at_end(t)) > 0)
                t.len -= n;
        return t;
}

/* Cuts off the text up to `c`, or all of it if there is no `c`. */
static Text cut(Text *rest, char c)
{
        const char *end = memchr(rest->p, c, rest->len);
        Text t = { rest->p, end ? (size_t) (end - rest->p) : rest->len };

        *rest = end ? (Text) { end + 1, rest->len - t.len - 1 } : (Text) { rest->p + rest->len, 0 };
        return t;
}

static bool begins(Text t, const char *prefix, Text *ret_rest)
{
        size_t n = strlen(prefix);

        if (t.len < n || memcmp(t.p, prefix, n) != 0)
                return false;
        *ret_rest = (Text) { t.p + n, t.len - n };
        return true;
}

static bool is_disk(Text key)
{
        for (size_t i = 0; i < sizeof(buses) / sizeof(buses[0]); i++) {
                Text rest;
                size_t n = 0;

                if (!begins(key, buses[i].name, &rest))
                        continue;
                while (n < rest.len && rest.p[n] >= '0' && rest.p[n] <= '9')
                        n++;
                if (n == rest.len && (buses[i].is_numbered ? n > 0 && n <= 3 : n == 0))
                        return true;
        }
        return false;
}

/*
 * Proxmox VE names such a drive `vm-N-cloudinit` or `cloudinit`, with or without an extension. It is configured as a
 * CD-ROM, but belongs to this guest, while other CD-ROM images may be used by several guests.
 */
static bool is_cloudinit(Text volume)
{
        Text name = volume, rest;

        for (size_t i = 0; i < volume.len; i++)
                if (volume.p[i] == ':' || volume.p[i] == '/')
                        name = (Text) { volume.p + i + 1, volume.len - i - 1 };
        if (begins(name, "vm-", &rest)) {
                while (rest.len > 0 && rest.p[0] >= '0' && rest.p[0] <= '9')
                        rest = (Text) { rest.p + 1, rest.len - 1 };
                if (!begins(rest, "-", &name))
                        return false;
        }
        return begins(name, "cloudinit", &rest) && (rest.len == 0 || rest.p[0] == '.');
}

static bool is_word(Text t, const char *word)
{
        return t.len == strlen(word) && memcmp(t.p, word, t.len) == 0;
}

/* Empty if there is none. */
static Text option_of(Text value, const char *prefix)
{
        Text found = { value.p, 0 };

        while (value.len > 0)
                (void) begins(trim(cut(&value, ',')), prefix, &found);
        return found;
}

static Text volume_of(Text value)
{
        Text file = option_of(value, "file="), volume = option_of(value, "volume="), first = trim(cut(&value, ','));

        if (file.len > 0)
                return file;
        return volume.len > 0 || memchr(first.p, '=', first.len) ? volume : first;
}

static int add_disk(Text value, bool is_any, StrList *ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char volid[STORAGE_ID_MAX + STORAGED_VOLNAME_MAX + 1], storage[STORAGE_ID_MAX];
        const char *volname;
        Text volume = volume_of(value);
        bool is_cdrom = is_word(option_of(value, "media="), "cdrom");

        if (volume.len == 0 || volume.len >= sizeof(volid) || memchr(volume.p, '\0', volume.len) ||
            (is_cdrom && !is_any && !is_cloudinit(volume)))
                return 0;
        (void) memcpy(volid, volume.p, volume.len);
        volid[volume.len] = '\0';
        if (!json_is_utf8(volid, volume.len) || str_has_control(volid) ||
            volid_split(volid, storage, &volname, &err) < 0 || strlist_has(ret, volid))
                return 0;
        return ret->n >= (is_any ? GUESTCONF_VOLUMES_MAX : GUESTCONF_DISKS_MAX) ? -E2BIG : strlist_adds(ret, volid);
}

int guestconf_disks(const char *text, size_t len, StrList *ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        int r = textfile_read(text, len, TEXTFILE_TRIM, &file);

        for (size_t i = 0; r == 0 && i < file.n_lines; i++) {
                Text line = trim((Text) { file.lines[i].s, file.lines[i].len }), key;

                if (line.len == 0 || line.p[0] == '#')
                        continue;
                if (line.p[0] == '[')
                        break;
                key = trim(cut(&line, ':'));
                if (!is_disk(key))
                        continue;
                r = add_disk(trim(line), false, ret);
        }
        return r;
}

int guestconf_describe(const char *text, size_t len, char ret_name[static GUESTCONF_NAME_MAX], StrList *ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        int r = textfile_read(text, len, TEXTFILE_TRIM, &file);
        bool is_in_section = false;

        ret_name[0] = '\0';
        for (size_t i = 0; r == 0 && i < file.n_lines; i++) {
                Text value = { file.lines[i].s, file.lines[i].len }, key = trim(cut(&value, ':')), rest;

                value = trim(value);
                is_in_section |= begins(key, "[", &rest);
                if (is_disk(key) || begins(key, "unused", &rest) || is_word(key, "vmstate"))
                        r = add_disk(value, true, ret);
                else if (!is_in_section && (is_word(key, "name") || is_word(key, "hostname")) &&
                         json_is_utf8(value.p, value.len))
                        (void) str_show(value.p, value.len, ret_name, GUESTCONF_NAME_MAX);
        }
        return r;
}

/* --- entries with their place in the text */

typedef struct Entry {
        Text line, key, value; /* `line` includes its end */
        bool is_in_section, is_in_snapshot;
} Entry;

static bool next_entry(Text *rest, Entry *e)
{
        const char *start = rest->p;
        Text ignored;

        if (rest->len == 0)
                return false;
        e->value = cut(rest, '\n');
        e->line = (Text) { start, (size_t) (rest->p - start) };
        (void) begins(e->value, "\xef\xbb\xbf", &e->value);
        e->key = trim(cut(&e->value, ':'));
        e->value = trim(e->value);
        if (begins(e->key, "[", &ignored)) {
                e->is_in_section = true;
                e->is_in_snapshot =
                        !is_word(e->key, "[PENDING]") && !is_word(e->key, "[special") && !is_word(e->key, "[pve");
        }
        return true;
}

static int add_text(json_object *o, const char *key, Text t)
{
        return t.len > 0 && json_is_utf8(t.p, t.len)
                       ? json_add_new(o, key, json_object_new_string_len(t.p, (int) t.len))
                       : 0;
}

static int read_disk(const Entry *e, json_object *disks)
{
        Text volume = volume_of(e->value), rest;
        bool is_path = begins(volume, "/", &rest) || is_word(volume, "cdrom");
        json_object *disk;

        if (volume.len == 0 || (!is_path && !memchr(volume.p, ':', volume.len)))
                return 0;
        if (json_count_rows(disks) >= GUESTCONF_VOLUMES_MAX)
                return -E2BIG;
        disk = json_push_object(disks);
        if (json_add_bool01(disk, "configured", true) < 0 || add_text(disk, "key", e->key) < 0 ||
            add_text(disk, is_path ? "path" : "volume", volume) < 0 ||
            (is_word(option_of(e->value, "shared="), "1") && json_add_bool01(disk, "shared", true) < 0))
                return -ENOMEM;
        return json_add_bool01(disk, "cdrom", is_word(option_of(e->value, "media="), "cdrom"));
}

static int read_order(Text value, json_object *conf)
{
        Text t = option_of(value, "order=");
        char digits[10];
        uint64_t order;

        if (t.len == 0)
                t = cut(&value, ',');
        (void) snprintf(digits, sizeof(digits), "%.*s", (int) t.len, t.p);
        return parse_u64(digits, &order) < 0 ? 0 : json_add_uint(conf, "order", order);
}

int guestconf_read(const char *text, size_t len, json_object **ret)
{
        AUTO(strlist_deinit) StrList volids = STRLIST_INIT;
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        AUTO_JSON *conf = json_object_new_object();
        json_object *disks = json_ensure(conf, "disks", json_object_new_array);
        json_object *volumes = json_ensure(conf, "volumes", json_object_new_array);
        char name[GUESTCONF_NAME_MAX];
        Entry e = { 0 };
        int r = disks && volumes ? guestconf_describe(text, len, name, &volids) : -ENOMEM;

        if (r >= 0)
                r = json_add_text(conf, "name", name);
        for (size_t i = 0; r >= 0 && i < volids.n; i++)
                r = json_push(volumes, json_object_new_string(volids.items[i]));
        if (r >= 0)
                r = textfile_read(text, len, 0, &file);
        for (Text rest = { file.text, file.len }; r >= 0 && next_entry(&rest, &e) && !e.is_in_section;)
                if (is_disk(e.key))
                        r = read_disk(&e, disks);
                else if (is_word(e.key, "lock"))
                        r = add_text(conf, "lock", e.value);
                else if (is_word(e.key, "startup"))
                        r = read_order(e.value, conf);
        if (r >= 0)
                *ret = TAKE(conf);
        return r;
}

/* A linked clone is named BASE/NAME, on file storages VMID/BASE/VMID/NAME. */
static const char *skip_base(const char *volname)
{
        size_t digits = strspn(volname, "0123456789");
        const char *base = digits > 0 && volname[digits] == '/' ? volname + digits + 1 : volname;
        const char *end = str_skip(base, "base") ? strchr(base, '/') : NULL;

        return end ? end + 1 : volname;
}

bool guestconf_is_same_volume(const char *a, const char *b)
{
        size_t n = a ? strcspn(a, ":") : 0;

        return a && b && a[n] && strncmp(a, b, n + 1) == 0 && str_eq(skip_base(a + n + 1), skip_base(b + n + 1));
}

bool guestconf_disk_is(json_object *disk, const char *volid)
{
        json_object *aliases = json_get(disk, "aliases");

        for (size_t i = 0; i < json_count_rows(aliases); i++)
                if (guestconf_is_same_volume(json_object_get_string(json_get_row(aliases, i)), volid))
                        return true;
        return guestconf_is_same_volume(json_get_string(disk, "volume"), volid);
}

static enum guestconf_role role_of(const Entry *e, const char *volid)
{
        char found[STORAGE_ID_MAX + STORAGED_VOLNAME_MAX + 1];
        Text volume = volume_of(e->value), rest;
        bool is_unused = begins(e->key, "unused", &rest);

        if (volume.len == 0 || volume.len >= sizeof(found) ||
            !(is_unused || is_disk(e->key) || is_word(e->key, "vmstate")))
                return GUESTCONF_ABSENT;
        memcpy(found, volume.p, volume.len);
        found[volume.len] = '\0';
        if (!guestconf_is_same_volume(found, volid))
                return GUESTCONF_ABSENT;
        return e->is_in_snapshot ? GUESTCONF_SNAPSHOT : is_unused ? GUESTCONF_UNUSED : GUESTCONF_CURRENT;
}

enum guestconf_role guestconf_role(const char *text, size_t len, const char *volid)
{
        enum guestconf_role highest = GUESTCONF_ABSENT;
        Entry e = { 0 };

        for (Text rest = { text, len }; next_entry(&rest, &e);)
                if (role_of(&e, volid) > highest)
                        highest = role_of(&e, volid);
        return highest;
}

bool guestconf_is_in_snapshot(const char *text, size_t len, const char *volid)
{
        Entry e = { 0 };

        for (Text rest = { text, len }; next_entry(&rest, &e);)
                if (role_of(&e, volid) == GUESTCONF_SNAPSHOT)
                        return true;
        return false;
}

static void replace_in_line(const Entry *e, const GuestconfChange *change, StrBuf *ret)
{
        Text volume = volume_of(e->value), format = option_of(e->value, "format=");

        for (const char *p = e->line.p; p < e->line.p + e->line.len;)
                if (p == volume.p) {
                        strbuf_adds(ret, change->to);
                        p += volume.len;
                } else if (p == format.p && format.len > 0 && change->format) {
                        strbuf_adds(ret, change->format);
                        p += format.len;
                } else {
                        strbuf_addc(ret, *p++);
                }
}

int guestconf_replace(const char *text, size_t len, const GuestconfChange *change, StrBuf *ret)
{
        Entry e = { 0 };

        for (Text rest = { text, len }; next_entry(&rest, &e);)
                if (role_of(&e, change->from) == GUESTCONF_ABSENT || (e.is_in_snapshot && !change->in_snapshots))
                        strbuf_add(ret, e.line.p, e.line.len);
                else if (change->to)
                        replace_in_line(&e, change, ret);
        return strbuf_error(ret);
}
