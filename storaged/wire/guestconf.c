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

#include "base/textfile.h"
#include "wire/json.h"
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

static Text trim(Text t)
{
        while (t.len > 0 && (t.p[0] == ' ' || t.p[0] == '\t'))
                t = (Text) { t.p + 1, t.len - 1 };
        while (t.len > 0 && strchr(" \t\r", t.p[t.len - 1]))
                t.len--;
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

static int add_disk(Text value, bool is_any, StrList *ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char volid[STORAGE_ID_MAX + STORAGED_VOLNAME_MAX + 1], storage[STORAGE_ID_MAX];
        const char *volname;
        Text volume = { NULL, 0 };
        bool is_cdrom = false;

        for (bool is_first = true; value.len > 0; is_first = false) {
                Text option = trim(cut(&value, ',')), rest;

                if (begins(option, "media=", &rest) && rest.len == 5 && memcmp(rest.p, "cdrom", 5) == 0)
                        is_cdrom = true;
                if (begins(option, "file=", &rest) || begins(option, "volume=", &rest))
                        volume = rest;
                else if (is_first && !memchr(option.p, '=', option.len))
                        volume = option;
        }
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

static bool is_word(Text t, const char *word)
{
        return t.len == strlen(word) && memcmp(t.p, word, t.len) == 0;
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
