/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the files and volumes that a guest's XML refers to. libvirt's XML has paths in many places, and gains more with
 * each release, so every attribute and text is examined. The nearest enclosing element that is in the table below gives
 * a reference its role. A volume that is named anywhere else gets the role "unknown".
 */
#include "helpers/guest/libvirt/disk-refs.h"

#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/try.h"
#include "helpers/guest/libvirt/domain.h"
#include "helpers/guest/place.h"
#include "wire/config/guestconf.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static const struct {
        /* An element without a role is skipped, because it holds free text from the user or from libvirt. */
        const char *element, *role;
} elements[] = {
        { "disk", "disk" },
        { "backingStore", "backing" },
        { "dataStore", "data-file" },
        { "mirror", "scratch" },
        { "nvram", "nvram" },
        { "tpm", "tpm" },
        { "filesystem", "directory" },
        { "memory", "memory" },
        { "commandline", "argument" },
        { "loader", "file" },
        { "kernel", "file" },
        { "initrd", "file" },
        { "dtb", "file" },
        { "name" },
        { "title" },
        { "description" },
        { "metadata" },
        { "serial" },
        { "alias" },
        { "target" },
        { "emulator" },
};

typedef struct Walk {
        virConnect *connection;
        json_object *places, *disk_refs;
        const char *flag;     /* "attached" or "configured" */
        const char *snapshot; /* the snapshot whose definition is read, or NULL */
        const char *role, *key;
} Walk;

static json_object *find_same(const Walk *w, json_object *disk_ref)
{
        static const char *const members[] = { "role", "key", "path" };

        for (size_t i = 0; i < json_count_rows(w->disk_refs); i++) {
                json_object *known = json_get_row(w->disk_refs, i);
                bool is_same = !json_get(known, "snapshot") == !w->snapshot;

                /* Keep a separate reference to a disk for each snapshot that the disk may contain. */
                if (str_eq(w->role, "disk"))
                        is_same &= str_eq(json_get_string(known, "section") ?: "", w->snapshot ?: "");
                for (size_t k = 0; k < sizeof(members) / sizeof(members[0]); k++)
                        is_same &= str_eq(json_get_string(known, members[k]), json_get_string(disk_ref, members[k]));
                if (is_same)
                        return known;
        }
        return NULL;
}

/* Completes and appends a disk reference, unless it is listed already. place_describe() has filled it from `text`. */
static void add_disk_ref(const Walk *w, const char *text, json_object *disk_ref)
{
        bool is_ours = json_get(disk_ref, "volume");
        const char *role = is_ours || text[0] == '/' ? w->role : "unknown";
        const bool is_free_text = str_eq(role, "unknown") || str_eq(role, "argument");
        json_object *known;

        if (!is_ours && !guestconf_may_name_volume(text) && is_free_text)
                return;
        JSON_SET(disk_ref, J_STRING("role", role), J_STRING("key", w->key),
                 J_IF(!json_get(disk_ref, "path"), J_STRING("path", text)),
                 J_BOOL01("readonly", str_eq(role, "backing")), J_STRING("section", w->snapshot),
                 J_IF(w->snapshot, J_BOOL01("snapshot", true)));
        known = find_same(w, disk_ref);
        JSON_SET(known ?: disk_ref, J_BOOL01(w->flag, true));
        if (!known)
                json_array_append(w->disk_refs, json_object_get(disk_ref));
}

static int add_text(const Walk *w, const char *text)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        bool is_path = text[0] == '/' && !str_eq(w->role, "argument");

        if (is_path)
                strlist_append(&words, text);
        else
                TRY(strlist_split(&words, text, " \t\n,;='\""));
        for (size_t i = 0; i < words.n; i++) {
                AUTO_JSON *disk_ref = json_empty_object();

                if (words.items[i][0] == '/')
                        TRY(place_describe(w->places, words.items[i], disk_ref));
                add_disk_ref(w, words.items[i], disk_ref);
        }
        return 0;
}

/*
 * Adds a reference for a <source>. The domain's own disks are listed already, unless their pool or volume is missing.
 */
static int add_source(const Walk *w, const xmlNode *source)
{
        AUTO_JSON *disk_ref = json_empty_object();
        int r = disk_xml_locate_source(w->connection, source, w->places, disk_ref);
        const char *path = json_get_string(disk_ref, "path"), *text = path ?: xml_get(source, "volume");
        const bool is_listed = path && str_eq(w->role, "disk") && !w->snapshot;

        if (r < 0 || !text || is_listed)
                return r;
        add_disk_ref(w, text, disk_ref);
        return 0;
}

static bool is_disk_source(const xmlNode *node)
{
        return str_eq((const char *) node->name, "source") &&
               (xml_get(node, "file") || xml_get(node, "dev") || xml_get(node, "pool") || xml_get(node, "protocol"));
}

static int walk(Walk w, const xmlNode *node)
{
        const char *name = (const char *) node->name;
        bool is_outside = str_eq(w.role, "unknown"); /* no enclosing element has a role */
        int r = 0;

        if (node->type != XML_ELEMENT_NODE)
                return node->type == XML_TEXT_NODE && node->content ? add_text(&w, (const char *) node->content) : 0;
        for (size_t i = 0; i < sizeof(elements) / sizeof(elements[0]); i++)
                if (str_eq(elements[i].element, name))
                        w.role = elements[i].role;
        if (!w.role)
                return 0;
        if (is_outside && !str_eq(name, "source"))
                w.key = xml_get(xml_child(node, "target"), "dev") ?: name;
        if (is_disk_source(node))
                r = add_source(&w, node);
        /* Skip the attributes of a <mirror>, because its <source> repeats the file name. */
        else if (!str_eq(name, "mirror"))
                for (const xmlAttr *a = node->properties; r >= 0 && a; a = a->next)
                        r = a->children ? walk(w, a->children) : 0;
        for (const xmlNode *child = node->children; r >= 0 && child; child = child->next)
                r = walk(w, child);
        return r;
}

static int add_snapshot(Walk w, virDomainSnapshot *snapshot, struct storaged_error *err)
{
        AUTO(freep) char *text = virDomainSnapshotGetXMLDesc(snapshot, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = text ? xmlReadDoc(BAD_CAST text, NULL, "UTF-8", XML_PARSE_NONET) : NULL;

        w.snapshot = virDomainSnapshotGetName(snapshot);
        return doc ? walk(w, xmlDocGetRootElement(doc))
                   : domain_fail(ACTION_MSG(TO_READ_SNAPSHOT, "read a snapshot"), err);
}

static int add_snapshots(const Walk *w, virDomain *domain, struct storaged_error *err)
{
        AUTO(freep) virDomainSnapshot **snapshots = NULL;
        int n = virDomainListAllSnapshots(domain, &snapshots, 0),
            r = n < 0 ? domain_fail(ACTION_MSG(TO_LIST_SNAPSHOTS, "list the snapshots"), err) : 0;

        for (int i = 0; i < n; i++) {
                AUTO(virDomainSnapshotFreep) virDomainSnapshot *snapshot = snapshots[i];

                if (r >= 0)
                        r = add_snapshot(*w, snapshot, err);
        }
        return r;
}

/*
 * Adds references to the files of a running backup, which the domain's XML lacks. The guest depends on them: if writing
 * to a scratch file fails, the guest's own writes fail.
 */
static int add_backup(Walk w, virDomain *domain, json_object *guest)
{
        AUTO(freep) char *text = virDomainBackupGetXMLDesc(domain, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = text ? xmlReadDoc(BAD_CAST text, NULL, "UTF-8", XML_PARSE_NONET) : NULL;
        xmlNode *disk = xml_child(xml_child(xmlDocGetRootElement(doc), "disks"), "disk");
        int r = 0;

        if (text)
                JSON_SET(guest, J_STRING("pinned", GUEST_IN_BACKUP));

        for (w.role = "scratch"; r >= 0 && disk; disk = xml_next(disk->next, "disk")) {
                const xmlNode *scratch = xml_child(disk, "scratch"), *file = scratch ?: xml_child(disk, "target");

                w.key = xml_get(disk, "name");
                r = file ? add_source(&w, file) : 0;
        }
        return r;
}

int disk_refs_add(virDomain *domain, xmlDoc *live, xmlDoc *stored, json_object *places, json_object *guest,
                  struct storaged_error *err)
{
        json_object *disks = json_get(guest, "disks"), *disk_refs = json_ensure(guest, "needs", json_array);
        Walk w = { virDomainGetConnect(domain), places,         disk_refs, .flag = "attached",
                   .role = "unknown",           .key = "domain" };

        alloc_check(disk_refs);
        JSON_EACH (disk, disks)
                json_array_append(disk_refs, json_object_get(disk));
        if (live) {
                TRY(walk(w, xmlDocGetRootElement(live)));
                TRY(add_backup(w, domain, guest));
        }
        w.flag = "configured";
        if (stored)
                TRY(walk(w, xmlDocGetRootElement(stored)));
        return add_snapshots(&w, domain, err);
}

int disk_refs_add_stored(virConnect *connection, xmlDoc *doc, const char *flag, const char *snapshot,
                         json_object *places, json_object *disk_refs)
{
        return walk((Walk) { connection, places, disk_refs, flag, snapshot, .role = "unknown", .key = "domain" },
                    xmlDocGetRootElement(doc));
}
