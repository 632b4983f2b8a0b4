/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest's configuration has `key: value` lines up to the first `[section]`; the sections describe snapshots. The
 * value of a disk is `VOLID,option=value,…`. The volume can also be written as `file=VOLID` (containers:
 * `volume=VOLID`) at any position. No key means a disk for one kind of guest and something else for the other, so one
 * table serves both.
 */
#include "wire/config/guestconf.h"

#include <errno.h>
#include <string.h>

#include <storaged/error.h>

#include "base/parse.h"
#include "base/fs.h"
#include "base/textfile.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define BLOCKDEV_MACHINE 10 /* from this version on, Proxmox VE uses -blockdev */
#define VOLID_SIZE (STORAGE_ID_MAX + STORAGED_VOLNAME_MAX + 1)

typedef struct Text {
        const char *p;
        size_t len;
} Text;

enum syntax {
        SYNTAX_DRIVE,  /* a volume or a path, with options */
        SYNTAX_VOLUME, /* the same for what the guest does not see as a drive */
        SYNTAX_WORDS,  /* any number of them, somewhere in the value */
        SYNTAX_MAPPING,
        SYNTAX_TEXT, /* the user's words: no reference, whatever it looks like */
};

typedef struct Key {
        const char *name;
        bool is_numbered;
        enum syntax syntax;
        enum disk_ref_role role;
} Key;

static const Key keys[] = {
        { "scsi", true, SYNTAX_DRIVE, DISK_REF_DISK },
        { "virtio", true, SYNTAX_DRIVE, DISK_REF_DISK },
        { "sata", true, SYNTAX_DRIVE, DISK_REF_DISK },
        { "ide", true, SYNTAX_DRIVE, DISK_REF_DISK },
        { "cdrom", false, SYNTAX_DRIVE, DISK_REF_MEDIUM }, /* another name for ide2 */
        { "efidisk0", false, SYNTAX_DRIVE, DISK_REF_EFI },
        { "tpmstate0", false, SYNTAX_DRIVE, DISK_REF_TPM },
        { "mp", true, SYNTAX_DRIVE, DISK_REF_DISK },
        { "rootfs", false, SYNTAX_DRIVE, DISK_REF_DISK },
        { "unused", true, SYNTAX_VOLUME, DISK_REF_UNUSED },
        { "vmstate", false, SYNTAX_VOLUME, DISK_REF_MEMORY },
        { "hookscript", false, SYNTAX_WORDS, DISK_REF_HOOK },
        { "cicustom", false, SYNTAX_WORDS, DISK_REF_SNIPPET },
        { "fleecing-images", false, SYNTAX_WORDS, DISK_REF_SCRATCH },
        { "args", false, SYNTAX_WORDS, DISK_REF_ARGUMENT },
        { "dev", true, SYNTAX_WORDS, DISK_REF_FILE },
        { "lxc.mount.entry", false, SYNTAX_WORDS, DISK_REF_DIRECTORY },
        { "virtiofs", true, SYNTAX_MAPPING, DISK_REF_DIRECTORY },
        { "name", false, SYNTAX_TEXT },
        { "hostname", false, SYNTAX_TEXT },
        { "description", false, SYNTAX_TEXT },
        { "tags", false, SYNTAX_TEXT },
        { "parent", false, SYNTAX_TEXT },
};

static const Key unknown_key = { "", false, SYNTAX_WORDS, DISK_REF_UNKNOWN };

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

static const Key *find_key(Text key)
{
        for (const Key *k = keys; k < keys + sizeof(keys) / sizeof(keys[0]); k++) {
                Text rest;
                size_t n = 0;

                if (!begins(key, k->name, &rest))
                        continue;
                while (n < rest.len && rest.p[n] >= '0' && rest.p[n] <= '9')
                        n++;
                if (n == rest.len && (k->is_numbered ? n > 0 && n <= 3 : n == 0))
                        return k;
        }
        return &unknown_key;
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

/* --- entries with their place in the text */

typedef struct Entry {
        Text line, key, value; /* `line` includes its end */
        Text section;          /* without its brackets */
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
                Text header = trim((Text) { e->key.p + 1, (size_t) (rest->p - e->key.p - 1) });

                e->section = cut(&header, ']');
                e->is_in_section = true;
                e->is_in_snapshot =
                        !is_word(e->key, "[PENDING]") && !is_word(e->key, "[special") && !is_word(e->key, "[pve");
        }
        return true;
}

bool guestconf_disk_is(json_object *disk, const char *volid)
{
        json_object *aliases = json_get(disk, "aliases");

        for (size_t i = 0; i < json_count_rows(aliases); i++)
                if (volid_is_same(json_object_get_string(json_get_row(aliases, i)), volid))
                        return true;
        return volid_is_same(json_get_string(disk, volid && volid[0] == '/' ? "path" : "volume"), volid);
}

/* --- reading */

static char *copy_text(Text t)
{
        char *copy = malloc(t.len + 1);

        for (size_t i = 0; copy && i < t.len; i++)
                copy[i] = (unsigned char) t.p[i] < ' ' || t.p[i] == 0x7f ? '?' : t.p[i];
        if (copy)
                copy[t.len] = '\0';
        return copy;
}

static bool is_volid(Text t, const char *copy)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        return t.len < VOLID_SIZE && memcmp(t.p, copy, t.len) == 0 && volid_split(copy, storage, &volname, NULL) >= 0;
}

bool guestconf_may_name_volume(const char *text)
{
        static const char *const prefixes[] = { "vm-", "base-", "subvol-", "basevol-" };
        static const char *const suffixes[] = { ".raw", ".qcow2", ".vmdk", ".subvol", ".iso", ".img" };

        for (size_t len; *text; text += len + (text[len] != '\0')) {
                Text word = { text, len = strcspn(text, GUEST_WORD_ENDS) }, rest;

                for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
                        if (begins(word, prefixes[i], &rest) && rest.len > 0 && rest.p[0] >= '0' && rest.p[0] <= '9')
                                return true;
                for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++)
                        if (len > strlen(suffixes[i]) && str_skip(text + len - strlen(suffixes[i]), suffixes[i]))
                                return true;
                if (is_word(word, "snippets") && text[len] == '/')
                        return true;
        }
        return false;
}

/* Snapshots repeat the whole configuration: the first one that has a volume stands for all. */
static bool is_repeated(const Guest *g, const DiskRef *n)
{
        GUEST_EACH_DISK_REF (known, g)
                if (known->role == n->role && known->is_in_snapshot == n->is_in_snapshot &&
                    (n->is_in_snapshot || n->role == DISK_REF_BACKING) && str_eq(known->volid, n->volid) &&
                    str_eq(known->path, n->path))
                        return true;
        return false;
}

/* Completes and takes over a need that has its role, and its volume or path. */
static int add_need(const Entry *e, DiskRef *n, Guest *g)
{
        n->is_configured = true;
        n->is_in_snapshot = e->is_in_snapshot;
        if (is_repeated(g, n))
                return 0;
        if (g->disk_refs.n >= GUESTCONF_NEEDS_MAX)
                return -E2BIG;
        n->section = e->is_in_section ? copy_text(e->section) : NULL;
        n->slot = copy_text((Text) { e->key.p, strcspn(e->key.p, ": =\n") });
        return (e->is_in_section && !n->section) || (!n->volid && !n->path) ? -ENOMEM : guest_add_disk_ref(g, n);
}

/* The id of a linked clone begins with that of its template. */
static int add_template(const Entry *e, const char *volid, Guest *g)
{
        AUTO(disk_ref_deinit) DiskRef n = { .role = DISK_REF_BACKING, .is_readonly = true };
        const char *volname = strchr(volid, ':') + 1, *own = volname_canonical(volname);

        if (own == volname)
                return 0;
        n.volid = strndup(volid, (size_t) (own - 1 - volid));
        return add_need(e, &n, g);
}

static int read_volume(const Entry *e, const Key *key, Guest *g)
{
        AUTO(disk_ref_deinit) DiskRef n = { .role = key->role, .is_drive = key->syntax == SYNTAX_DRIVE };
        Text volume = volume_of(e->value);
        AUTO(freep) char *text = copy_text(volume.len > 0 ? volume : e->value);
        bool is_id;
        int r;

        if (!text)
                return -ENOMEM;
        if (!text[0] || str_eq(text, "none"))
                return 0;
        is_id = volume.len > 0 && is_volid(volume, text);
        n.is_cdrom = key->role == DISK_REF_MEDIUM || is_word(option_of(e->value, "media="), "cdrom");
        n.is_readonly = n.is_cdrom || is_word(option_of(e->value, "ro="), "1");
        n.never_pauses = !n.is_readonly && (is_word(option_of(e->value, "werror="), "report") ||
                                            is_word(option_of(e->value, "werror="), "ignore"));
        n.is_everywhere = is_word(option_of(e->value, "shared="), "1");
        if (!is_id && text[0] != '/' && !str_eq(text, "cdrom"))
                n.role = DISK_REF_UNKNOWN;
        else if (n.is_cdrom)
                n.role = is_cloudinit(volume) ? DISK_REF_CLOUDINIT : DISK_REF_MEDIUM;
        else if (!is_id && str_eq(key->name, "mp") && !str_skip(text, "/dev/"))
                n.role = DISK_REF_DIRECTORY;
        *(is_id ? &n.volid : &n.path) = strdup(text);
        /* A file outside the storages can have any name, and still have layers. */
        if (!is_id && option_of(e->value, "format=").len > 0 && !(n.format = copy_text(option_of(e->value, "format="))))
                return -ENOMEM;
        r = add_need(e, &n, g);
        return r >= 0 && is_id ? add_template(e, text, g) : r;
}

static int read_word(const Entry *e, enum disk_ref_role role, const char *word, Guest *g)
{
        AUTO(disk_ref_deinit) DiskRef n = { .role = role };
        bool takes_ids = role == DISK_REF_HOOK || role == DISK_REF_SNIPPET || role == DISK_REF_SCRATCH;

        if (takes_ids && is_volid((Text) { word, strlen(word) }, word)) {
                n.volid = strdup(word);
        } else if (word[0] == '/' || guestconf_may_name_volume(word)) {
                n.role = word[0] == '/' ? role : DISK_REF_UNKNOWN;
                n.path = strdup(word);
        } else {
                return 0;
        }
        return add_need(e, &n, g);
}

/* The whole line is searched, because LXC's own keys may be followed by `=` instead of a colon. */
static int read_words(const Entry *e, const Key *key, Guest *g)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        bool has_colon = memchr(e->line.p, ':', e->line.len) && !memchr(e->key.p, '=', e->key.len);
        Text t = has_colon ? e->value : e->line;
        AUTO(freep) char *text = strndup(t.p, t.len);
        int r = text ? strlist_split(&words, text, " \t\n,;='\"") : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < words.n; i++)
                if (!str_has_control(words.items[i]))
                        r = read_word(e, key->role, words.items[i], g);
        return r;
}

static int read_mapping(const Entry *e, Guest *g)
{
        AUTO(disk_ref_deinit) DiskRef n = { .role = DISK_REF_DIRECTORY };
        Text rest = e->value, id = option_of(e->value, "dirid=");
        AUTO(freep) char *name = copy_text(id.len > 0 ? id : trim(cut(&rest, ',')));

        return !name || str_printf(&n.path, GUESTCONF_MAPPING "%s", name) < 0 ? -ENOMEM : add_need(e, &n, g);
}

static void read_order(Text value, Guest *g)
{
        Text t = option_of(value, "order=");
        char digits[10];

        if (t.len == 0)
                t = cut(&value, ',');
        (void) snprintf(digits, sizeof(digits), "%.*s", (int) t.len, t.p);
        g->has_order = parse_u64(digits, &g->order) >= 0;
}

static int set_text(char **field, Text t)
{
        char shown[GUESTCONF_NAME_MAX];

        free(*field);
        *field = t.len > 0 ? strdup(str_show(t.p, t.len, shown, sizeof(shown))) : NULL;
        return t.len > 0 && !*field ? -ENOMEM : 0;
}

static int read_entry(const Entry *e, Guest *g)
{
        const Key *key = find_key(e->key);
        Text line = trim(e->line), rest;

        if (begins(e->key, "#", &rest))
                return strlist_add(&g->comments, line.p, line.len);
        if (begins(e->key, "[", &rest))
                return 0;
        if (!e->is_in_section && (is_word(e->key, "name") || is_word(e->key, "hostname")))
                return set_text(&g->name, e->value);
        if (!e->is_in_section && is_word(e->key, "template"))
                g->is_template = is_word(e->value, "1");
        if (!e->is_in_section && is_word(e->key, "lock"))
                return set_text(&g->lock, e->value);
        if (!e->is_in_section && is_word(e->key, "vmstatestorage"))
                return set_text(&g->state_storage, e->value);
        if (!e->is_in_section && is_word(e->key, "startup"))
                read_order(e->value, g);
        if (key->syntax == SYNTAX_DRIVE || key->syntax == SYNTAX_VOLUME)
                return read_volume(e, key, g);
        if (key->syntax == SYNTAX_MAPPING)
                return read_mapping(e, g);
        return key->syntax == SYNTAX_WORDS ? read_words(e, key, g) : 0;
}

/* What one section says about its machine. The versions are major ones; 0: none is given. */
typedef struct Machine {
        unsigned pinned, running, created;
        bool is_windows;
} Machine;

/* 9 for pc-q35-9.2+pve1, and for 9.2.0. */
static unsigned major_of(Text t)
{
        unsigned n = 0;

        for (size_t i = 0; i < t.len; i++) {
                if (t.p[i] == '.')
                        return n;
                n = t.p[i] >= '0' && t.p[i] <= '9' ? 10 * n + (unsigned) (t.p[i] - '0') : 0;
        }
        return 0;
}

/* Proxmox VE pins Windows to the version of its creation, or to 5.1 if that is not known. */
static bool is_old(const Machine *m)
{
        unsigned version = m->pinned ?: m->is_windows ? m->created : BLOCKDEV_MACHINE;

        return version < BLOCKDEV_MACHINE || (m->running > 0 && m->running < BLOCKDEV_MACHINE);
}

/* Pending changes add to the current state, but a snapshot stands alone. */
static void read_machines(Text rest, Guest *g)
{
        bool *found = &g->has_old_machine;
        Machine current = { 0 }, snapshot, *m = &current;
        Entry e = { 0 };
        Text ignored;

        while (next_entry(&rest, &e)) {
                if (begins(e.key, "[", &ignored)) {
                        *found |= is_old(m);
                        snapshot = (Machine) { 0 };
                        m = e.is_in_snapshot ? &snapshot : &current;
                        found = e.is_in_snapshot ? &g->has_old_snapshot : &g->has_old_machine;
                } else if (is_word(e.key, "machine")) {
                        m->pinned = major_of(e.value);
                } else if (is_word(e.key, "runningmachine")) {
                        m->running = major_of(e.value);
                } else if (is_word(e.key, "meta")) {
                        m->created = major_of(option_of(e.value, "creation-qemu="));
                } else if (is_word(e.key, "ostype")) {
                        m->is_windows = begins(e.value, "w", &ignored);
                }
        }
        *found |= is_old(m);
}

/* A configuration in UTF-16 without a byte-order mark would seem to name no disk. One with only NUL bytes has none. */
static bool is_unreadable(const TextFile *file)
{
        if (file->nul_line == 0 || (file->text[0] != '\0' && file->text[1] != '\0'))
                return false;
        for (size_t i = 0; i < file->len; i++)
                if (file->text[i] != '\0' && file->text[i] != '\n')
                        return true;
        return false;
}

const char *guestconf_strerror(int r)
{
        if (r == -EILSEQ)
                return MSG(DAMAGED_OR_UTF16, "it is damaged, or is UTF-16 without a byte-order mark: save it as UTF-8");
        return fs_strerror(r);
}

int guestconf_read(const char *text, size_t len, Guest *ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        Entry e = { 0 };
        int r = textfile_read(text, len, 0, &file);

        if (r >= 0 && is_unreadable(&file))
                return -EILSEQ;
        for (Text rest = { file.text, file.len }; r >= 0 && next_entry(&rest, &e);)
                r = read_entry(&e, ret);
        if (r >= 0)
                read_machines((Text) { file.text, file.len }, ret);
        return r;
}

int guestconf_disks(const char *text, size_t len, StrList *ret)
{
        AUTO(guest_deinit) Guest g = { 0 };
        int r = guestconf_read(text, len, &g);

        GUEST_EACH_DISK_REF (n, &g)
                if (r >= 0 && n->is_drive && !n->section && n->volid && n->role != DISK_REF_MEDIUM &&
                    !strlist_has(ret, n->volid))
                        r = ret->n >= GUESTCONF_DISKS_MAX ? -E2BIG : strlist_adds(ret, n->volid);
        return r;
}

int guestconf_find_mapping(const char *text, size_t len, const char *id, const char *node, char **ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        int r = textfile_read(text, len, TEXTFILE_TRIM, &file);
        bool is_inside = false;

        for (size_t i = 0; r >= 0 && i < file.n_lines; i++) {
                Text line = { file.lines[i].s, file.lines[i].len }, map;

                if (line.len > 0 && blank_at_start(line) == 0)
                        is_inside = is_word(line, id);
                else if (is_inside && begins(trim(line), "map", &map) && is_word(option_of(map, "node="), node))
                        return (*ret = copy_text(option_of(map, "path="))) ? 0 : -ENOMEM;
        }
        return r < 0 ? r : -ENOENT;
}

/* --- editing */

static bool is_volume(Text t, const char *volid)
{
        char found[VOLID_SIZE];

        if (t.len == 0 || t.len >= sizeof(found))
                return false;
        memcpy(found, t.p, t.len);
        found[t.len] = '\0';
        return volid_is_same(found, volid);
}

/* Where the entry names the volume, at `from` or later; empty if it does not. `cicustom` may do so several times. */
static Text find_volume(const Entry *e, const char *volid, const char *from)
{
        const Key *key = find_key(e->key);
        Text rest = e->value, volume = volume_of(e->value);

        if (key->syntax == SYNTAX_DRIVE || key->syntax == SYNTAX_VOLUME)
                return volume.p >= from && is_volume(volume, volid) ? volume : (Text) { 0 };
        while ((key->role == DISK_REF_HOOK || key->role == DISK_REF_SNIPPET) && rest.len > 0) {
                volume = cut(&rest, ',');
                if (memchr(volume.p, '=', volume.len))
                        (void) cut(&volume, '=');
                volume = trim(volume);
                if (volume.p >= from && is_volume(volume, volid))
                        return volume;
        }
        return (Text) { 0 };
}

static enum guestconf_role role_of(const Entry *e, const char *volid)
{
        if (find_volume(e, volid, e->line.p).len == 0)
                return GUESTCONF_ABSENT;
        if (e->is_in_snapshot)
                return GUESTCONF_SNAPSHOT;
        return find_key(e->key)->role == DISK_REF_UNUSED ? GUESTCONF_UNUSED : GUESTCONF_CURRENT;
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

/* In the largest unit that divides it. */
static void add_size(StrBuf *b, uint64_t size)
{
        static const char *const units[] = { "", "K", "M", "G", "T", NULL };
        size_t unit = 0;

        for (; size % 1024 == 0 && units[unit + 1]; unit++)
                size /= 1024;
        strbuf_addf(b, "%llu%s", (unsigned long long) size, units[unit]);
}

static void replace_in_line(const Entry *e, const GuestconfChange *change, StrBuf *ret)
{
        Text volume = find_volume(e, change->from, e->line.p), format = option_of(e->value, "format=");
        Text size = option_of(e->value, "size=");

        for (const char *p = e->line.p; p < e->line.p + e->line.len;)
                if (p == volume.p) {
                        strbuf_adds(ret, change->to);
                        p += volume.len;
                        volume = find_volume(e, change->from, p);
                } else if (p == format.p && format.len > 0 && change->format) {
                        strbuf_adds(ret, change->format);
                        p += format.len;
                } else if (p == size.p && size.len > 0 && change->size > 0) {
                        add_size(ret, change->size);
                        p += size.len;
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

int guestconf_make_editable(char **text, size_t *len)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        int r = textfile_read(*text, *len, 0, &file);

        if (r < 0 || (str_eq(file.encoding, "UTF-8") && (memchr(*text, '\n', *len) || file.n_lines <= 1)))
                return r;
        free(*text);
        *text = TAKE(file.text);
        *len = file.len;
        return 0;
}

bool guestconf_set_vmgenid(char *text, size_t len, const char *uuid)
{
        static const char key[] = "vmgenid:";
        const size_t uuid_len = strlen(uuid);
        const char *end = text + len;

        for (char *line = text; line && line < end && *line != '[';) {
                char *next = memchr(line, '\n', (size_t) (end - line));
                const char *line_end = next ?: end;

                if ((size_t) (line_end - line) >= strlen(key) + uuid_len && memcmp(line, key, strlen(key)) == 0) {
                        char *value = line + strlen(key);

                        while (value + uuid_len < line_end && (*value == ' ' || *value == '\t'))
                                value++;
                        if (value[8] != '-') /* "0" turns the device off */
                                return false;
                        memcpy(value, uuid, uuid_len);
                        return true;
                }
                line = next ? next + 1 : NULL;
        }
        return false;
}
