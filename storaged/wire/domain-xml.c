/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The XML is searched as a plain string. libvirt escapes users' texts, so they can't be mistaken for elements. */
#include "base/try.h"
#include "wire/domain-xml.h"
#include "wire/image/layer-link.h"

#include <stdio.h>

static const JsonField disk_fields[] = {
        JSON_STRING(DomainDisk, slot, "slot"),
        JSON_STRING(DomainDisk, image, "image", JSON_REQUIRED),
        JSON_STRING(DomainDisk, mirror, "mirror"),
        { 0 },
};

const JsonField domain_disks_fields[] = {
        JSON_CHARS(DomainDisks, uuid, "uuid", JSON_REQUIRED),
        JSON_STRUCTS(DomainDisks, all, "disks", disk_fields),
        JSON_BOOL(DomainDisks, is_taking_snapshot, "taking-snapshot"),
        { 0 },
};

void domain_disks_deinit(DomainDisks *d)
{
        json_struct_deinit(domain_disks_fields, d);
}

const DomainDisk *domain_disks_find(const DomainDisks *d, const char *slot)
{
        VEC_EACH (disk, &d->all)
                if (str_eq(disk->slot, slot))
                        return disk;
        return NULL;
}

void domain_xml_unescape(char *text)
{
        static const char *const entities[] = { "&amp;", "&lt;", "&gt;", "&apos;", "&quot;" };

        for (; (text = strchr(text, '&')); text++)
                for (size_t i = 0; i < ELEMENTSOF(entities); i++) {
                        const char *rest = str_skip(text, entities[i]);

                        if (!rest)
                                continue;
                        *text = "&<>'\""[i];
                        memmove(text + 1, rest, strlen(rest) + 1);
                        break;
                }
}

/* Takes the first UUID in the XML, because the domain's own UUID precedes any in its metadata and devices. */
void domain_xml_read_uuid(const char *xml, char ret[static DOMAIN_UUID_SIZE])
{
        const char *domain = xml ? strstr(xml, "<domain ") : NULL, *element = domain ? strstr(domain, "<uuid>") : NULL;

        ret[0] = '\0';
        if (element)
                (void) sscanf(element, "<uuid>%36[0-9a-f-]", ret);
}

static const char *find_before(const char *text, const char *end, const char *word)
{
        return text ? memmem(text, (size_t) (end - text), word, strlen(word)) : NULL;
}

/* Returns the text after `key` in the element's tag, or NULL if the key is missing or `element` is NULL. */
static const char *find_value(const char *element, const char *key)
{
        const char *found = element ? find_before(element, strchrnul(element, '>'), key) : NULL;

        return found ? found + strlen(key) : NULL;
}

int domain_xml_read_pid(const char *xml)
{
        return (int) strtol(find_value(strstr(xml, "<domstatus "), " pid='") ?: "", NULL, 10);
}

enum domain_copy domain_xml_read_copy(const char *status)
{
        const char *state = status ? strstr(status, "<domstatus ") : NULL,
                   *job = status ? strstr(status, "<job ") : NULL;
        const bool is_paused_for_it = find_value(state, " state='paused' reason='migration'");

        if (!status)
                return DOMAIN_COPY_NONE;
        if (find_value(state, " state='shutdown'"))
                return DOMAIN_COPY_ENDING;
        if (is_paused_for_it && find_value(job, " async='migration in'"))
                return DOMAIN_COPY_WAITING;
        if (find_value(job, " async='migration "))
                return DOMAIN_COPY_MIGRATING;
        return is_paused_for_it ? DOMAIN_COPY_LEFT_PAUSED : DOMAIN_COPY_ACTIVE;
}

bool domain_xml_is_taking_snapshot(const char *xml)
{
        return find_value(strstr(xml, "<job "), " async='snapshot'") != NULL;
}

static const char *find_image(const char *parent, const char *end)
{
        static const char *const keys[] = { " file='", " dev='", " name='", " volume='", " protocol='", " type='" };
        const char *source = find_before(parent, end, "<source "), *value = NULL;

        for (size_t i = 0; !value && i < ELEMENTSOF(keys); i++)
                value = find_value(source, keys[i]);
        return value;
}

static int copy_value(const char *value, char **ret)
{
        if (!value)
                return 0;
        *ret = strndup(value, strcspn(value, "'"));
        if (!*ret)
                return -ENOMEM;
        domain_xml_unescape(*ret);
        layer_link_to_path(*ret);
        return 0;
}

static int add_disk(const char *xml, const char *end, DomainDisks *d)
{
        const char *image = find_image(xml, end), *mirror = find_image(find_before(xml, end, "<mirror "), end);
        const char *slot = find_value(find_before(xml, end, "<target "), " dev='");
        DomainDisk *disk;

        if (!image)
                return 0;
        if (find_before(xml, end, "<readonly/>") || find_before(xml, end, "<shareable/>") ||
            find_before(xml, end, "<transient"))
                return 0;
        if (VEC_PUSH(&d->all, (DomainDisk) { 0 }) < 0)
                return -ENOMEM;
        disk = &d->all.items[d->all.n - 1];
        TRY(copy_value(slot, &disk->slot));
        TRY(copy_value(image, &disk->image));
        TRY(copy_value(mirror, &disk->mirror));
        /* A merge between two layers of one volume leaves the guest on that volume. */
        if (mirror && layer_is_link(mirror) && str_eq(disk->mirror, disk->image))
                free(TAKE(disk->mirror));
        return 0;
}

static const char *skip_to_devices(const char *xml)
{
        /* Take the last <devices>, because the jobs and metadata before it may name disks, too. */
        for (const char *next; (next = strstr(xml, "<devices>"));)
                xml = next + 1;
        return xml;
}

int domain_xml_read_disks(const char *xml, DomainDisks *ret)
{
        const char *end;
        int r = 0;

        domain_xml_read_uuid(xml, ret->uuid);
        ret->is_taking_snapshot = domain_xml_is_taking_snapshot(xml);
        xml = skip_to_devices(xml);
        for (; r >= 0 && (xml = strstr(xml, "<disk ")) && (end = strstr(xml, "</disk>")); xml = end)
                r = add_disk(xml, end, ret);
        return r;
}

bool domain_xml_has_source(const char *xml, const char *image)
{
        for (const char *end; (xml = strstr(xml, "<source ")) && (end = strchr(xml, '>')); xml = end) {
                AUTO(freep) char *found = NULL;

                if (copy_value(find_image(xml, end), &found) >= 0 && str_eq(found, image))
                        return true;
        }
        return false;
}

/* Returns the value of the first source between `disk` and `end` that stands for the volume at `path`, or NULL. */
static const char *find_spelling(const char *disk, const char *end, const char *path)
{
        for (; (disk = find_before(disk, end, "<source ")); disk++) {
                const char *value = find_value(disk, " dev='");
                AUTO(freep) char *found = NULL;

                if (copy_value(value, &found) >= 0 && str_eq(found, path))
                        return value;
        }
        return NULL;
}

/* Returns how the running guest's disk in this slot spells the volume at `path`, or NULL if it does not have it. */
static const char *find_open_spelling(const char *status, const char *slot, const char *path)
{
        const char *disk = skip_to_devices(status ?: "");

        for (const char *end; (disk = strstr(disk, "<disk ")) && (end = strstr(disk, "</disk>")); disk = end) {
                const char *other = find_value(find_before(disk, end, "<target "), " dev='");
                const size_t n = strcspn(slot, "'");

                if (other && strncmp(other, slot, n) == 0 && other[n] == '\'')
                        return find_spelling(disk, end, path);
        }
        return NULL;
}

static bool has_other_link(const char *disk, const char *end, const char *status)
{
        const char *slot = find_value(find_before(disk, end, "<target "), " dev='");

        for (; slot && (disk = find_before(disk, end, "<source ")); disk++) {
                const char *value = find_value(disk, " dev='");
                AUTO(freep) char *path = NULL;

                if (!value || copy_value(value, &path) < 0)
                        continue;
                if (status && layer_skip_detour(value) != value)
                        return false; /* the guest is reopening this disk */
                const char *open = find_open_spelling(status, slot, path);
                if (!layer_is_link(value) && !(open && layer_is_link(open)))
                        continue;
                if (!open || find_before(disk + 1, end, "<source "))
                        return true;
                return strncmp(value, open, strcspn(value, "'") + 1) != 0;
        }
        return false;
}

bool domain_xml_lacks_overlay(const char *stored, const char *status)
{
        AUTO(domain_disks_deinit) DomainDisks defined = { 0 }, open = { 0 };

        if (domain_xml_read_disks(stored, &defined) < 0 || domain_xml_read_disks(status, &open) < 0)
                return true;
        VEC_EACH (disk, &defined.all) {
                const DomainDisk *now = disk->slot ? domain_disks_find(&open, disk->slot) : NULL;

                if (!now || str_eq(now->image, disk->image) || strstr(now->image, LAYER_PARKING))
                        continue;
                if (layer_is_link(find_open_spelling(status, disk->slot, disk->image) ?: ""))
                        return true;
        }
        return false;
}

bool domain_xml_has_other_links(const char *stored, const char *status)
{
        const char *disk = skip_to_devices(stored);

        if (!strstr(stored, LAYER_LINKS) && !strstr(status ?: "", LAYER_LINKS))
                return false;
        for (const char *end; (disk = strstr(disk, "<disk ")) && (end = strstr(disk, "</disk>")); disk = end)
                if (has_other_link(disk, end, status))
                        return true;
        return status && domain_xml_lacks_overlay(stored, status);
}

bool domain_disks_are_same(const DomainDisks *a, const DomainDisks *b)
{
        VEC_EACH (disk, &a->all) {
                const DomainDisk *other = domain_disks_find(b, disk->slot);

                if (!other || !str_eq(other->image, disk->image))
                        return false;
        }
        return a->all.n == b->all.n;
}

int domain_xml_has_switched(const char *before, const char *after)
{
        AUTO(domain_disks_deinit) DomainDisks old = { 0 }, now = { 0 };

        if (domain_xml_read_disks(before, &old) < 0 || domain_xml_read_disks(after, &now) < 0)
                return -ENOMEM;
        VEC_EACH (disk, &now.all) {
                const DomainDisk *other = domain_disks_find(&old, disk->slot);

                if (other && !str_eq(other->image, disk->image))
                        return 1;
        }
        return 0;
}
