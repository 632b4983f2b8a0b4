/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the guests from libvirt's files. While libvirt does not answer, these files still show which volumes its guests
 * need.
 */
#include "helpers/guest/libvirt/stored.h"

#include <fcntl.h>
#include <libxml/parser.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/domain.h"
#include "helpers/guest/libvirt/disk-refs.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* The header size of libvirt's saved memory image. The guest's definition follows the header, and ends with a NUL. */
#define SAVE_HEADER_SIZE 92
#define SAVE_XML_MAX (10u << 20)

static const char *get_text(const xmlNode *parent, const char *name)
{
        const xmlNode *node = xml_child(parent, name);

        return node && node->children ? (const char *) node->children->content : NULL;
}

static xmlDoc *read_file(const char *path)
{
        return xmlReadFile(path, NULL, XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
}

/* Rewrites a <source> that names a volume of an RBD pool as a network source. */
static int resolve_rbd(const xmlNode *pool, xmlNode *source)
{
        const xmlNode *servers = xml_child(pool, "source");
        const char *ceph_pool = get_text(servers, "name") ?: "";
        const char *image = xml_get(source, "volume") ?: "";
        AUTO(freep) char *name = xasprintf("%s/%s", ceph_pool, image);

        if (!xml_set(source, "protocol", "rbd") || !xml_set(source, "name", name))
                return -ENOMEM;
        for (xmlNode *host = xml_child(servers, "host"); host; host = xml_next(host->next, "host"))
                if (!xml_set(xml_add(source, "host"), "name", xml_get(host, "name") ?: ""))
                        return -ENOMEM;
        return 0;
}

/* Adds the path to a <source> that names a volume of a pool. Without a path, the volume is still known by its name. */
static int resolve_pool(const char *root, xmlNode *source, json_object *guest)
{
        static const char *const tops[] = { "run", "etc" }; /* a transient pool is only in /run */
        const char *name = xml_get(source, "pool");
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *path = NULL;
        const xmlNode *pool;

        if (!name)
                return 0;
        for (size_t i = 0; !doc && i < ELEMENTSOF(tops); i++) {
                AUTO(freep) char *file = xasprintf("%s/%s/libvirt/storage/%s.xml", root, tops[i], name);

                doc = read_file(file);
        }
        /* libvirt starts the guest without an optional CD whose pool is gone, and a CD takes no lease anyway. */
        const bool is_optional_cd = str_eq(xml_get(source, "startupPolicy"), "optional") &&
                                    str_eq(xml_get(source->parent, "device"), "cdrom");
        if (!doc) {
                if (!is_optional_cd)
                        JSON_SET(guest, J_STRING("unknown-pool", name));
                return 0;
        }
        pool = xml_child(xmlDocGetRootElement(doc), "pool");
        if (!pool)
                pool = xmlDocGetRootElement(doc);
        if (str_eq(xml_get(pool, "type"), "rbd"))
                return resolve_rbd(pool, source);
        path = disk_xml_path_in_pool(pool, source);
        return path && !xml_set(source, "file", path) ? -ENOMEM : 0;
}

typedef struct Reading {
        const char *root;
        json_object *places;
        struct storaged_error *err;
} Reading;

typedef int (*add_fn)(const Reading *rd, xmlDoc *doc, const char *name, json_object *rows);

static int refuse_unreadable(const Reading *rd, const char *path)
{
        return error_set(rd->err, -EIO,
                         MSG(LIBVIRT_NOT_ANSWER, "libvirt does not answer, and %s can't be read: start libvirtd"),
                         path);
}

static int add_files(const Reading *rd, const char *top, const char *below, add_fn add, json_object *rows)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = xasprintf("%s%s/%s", rd->root, top, below);
        int r = fs_list_dir(dir, &files);

        if (r < 0)
                return r == -ENOENT ? 0 : error_set(rd->err, r, "can't list %s/%s: %s", top, below, strerror(-r));
        for (size_t i = 0; i < files.n; i++) {
                AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
                AUTO(freep) char *path = NULL;
                const char *name;
                struct stat st;

                if (!str_ends_with(files.items[i], ".xml"))
                        continue;
                path = xasprintf("%s/%s", dir, files.items[i]);
                if (stat(path, &st) == 0 && st.st_size == 0)
                        continue;
                doc = read_file(path);
                name = get_text(xmlDocGetRootElement(doc), "name");
                r = TRY(name ? add(rd, doc, name, rows) : refuse_unreadable(rd, path));
        }
        return r;
}

static int add_snapshot(const Reading *rd, xmlDoc *doc, const char *name, json_object *disk_refs)
{
        return disk_refs_add_stored(NULL, doc, "configured", name, rd->places, disk_refs);
}

/* Fills `guest` from a definition. Its disk references get the `flag`, which is "configured" or "attached". */
static int describe(const Reading *rd, xmlDoc *doc, const char *name, const char *flag, json_object *guest)
{
        json_object *disk_refs = json_ensure(guest, "needs", json_array);

        DISK_EACH (disk, doc)
                for (const xmlNode *layer = disk; layer; layer = xml_child(layer, "backingStore"))
                        if (resolve_pool(rd->root, xml_child(layer, "source"), guest) < 0)
                                return -ENOMEM;
        alloc_check(disk_refs);
        JSON_SET(guest, J_STRING("name", name), J_STRING("owner", "libvirt"),
                 J_STRING("uuid", get_text(xmlDocGetRootElement(doc), "uuid")));
        TRY(domain_add_disks(NULL, doc, flag, rd->places, disk_refs));
        return disk_refs_add_stored(NULL, doc, flag, NULL, rd->places, disk_refs);
}

int stored_describe(const char *root, xmlDoc *doc, const char *name, json_object *places, json_object *guest)
{
        return describe(&(Reading) { root, places }, doc, name, "configured", guest);
}

/*
 * Adds the disks in the guest's managed save, which may differ from those in its definition. A damaged save is ignored,
 * because libvirt can't restore it.
 */
static int add_saved(const Reading *rd, const char *name, json_object *guest)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(closep) int fd = -EBADF;

        path = xasprintf("%s/var/lib/libvirt/qemu/save/%s.save", rd->root, name);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 && errno == ENOENT)
                return 0;
        text = calloc(1, SAVE_XML_MAX + 1);
        if (!text)
                return -ENOMEM;
        if (fd < 0 || pread(fd, text, SAVE_XML_MAX, SAVE_HEADER_SIZE) < 0)
                return refuse_unreadable(rd, path);
        doc = xmlReadDoc(BAD_CAST text, NULL, "UTF-8", XML_PARSE_NONET | XML_PARSE_NOERROR);
        return doc ? describe(rd, doc, name, "configured", guest) : 0;
}

static int add_guest(const Reading *rd, xmlDoc *doc, const char *name, json_object *guests)
{
        json_object *guest = json_push_object(guests);

        if (describe(rd, doc, name, "configured", guest) < 0)
                return -ENOMEM;
        JSON_SET(guest, J_BOOL01("persistent", true),
                 J_STRING("problem", "libvirt does not answer there: start libvirtd first"));
        TRY(add_saved(rd, name, guest));
        return add_files(rd, "/var/lib/libvirt/qemu/snapshot", name, add_snapshot, json_get(guest, "needs"));
}

int stored_list(const char *root, json_object *places, json_object **ret, struct storaged_error *err)
{
        *ret = json_array();
        return add_files(&(Reading) { root, places, err }, "/etc/libvirt", "qemu", add_guest, *ret);
}

/* Returns the guest's state, or NULL while libvirt itself has paused the guest or is migrating it. */
static const char *read_state(const xmlNode *status)
{
        const char *state = xml_get(status, "state"), *reason = xml_get(status, "reason");

        if (str_skip(xml_get(xml_child(status, "job"), "async") ?: "", "migration"))
                return NULL;
        /*
         * Accept the reason "migration" like a pause by the user, because a guest that was restored in the paused state
         * keeps that reason.
         */
        return !str_eq(state, "paused") || str_eq(reason, "user") || str_eq(reason, "migration") ? state : NULL;
}

int stored_read_status(const char *root, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *name = json_get_string(args, "name") ?: "";
        AUTO(xmlFreeDocp) xmlDoc *status = NULL, *doc = xmlNewDoc(NULL);
        AUTO(freep) char *path = NULL;
        xmlNode *domain;

        if (!doc)
                return -ENOMEM;
        path = xasprintf("%s/run/libvirt/qemu/%s.xml", root, name);
        status = read_file(path);
        domain = xmlDocCopyNode(xml_child(xmlDocGetRootElement(status), "domain"), doc, 1);
        if (!domain)
                return error_set(err, -ESRCH, MSG(NO_LONGER_RUNNING, "it is no longer running"));
        (void) xmlDocSetRootElement(doc, domain);
        *ret = json_empty_object();
        JSON_SET(*ret, J_BOOL01("running", true), J_STRING("state", read_state(xmlDocGetRootElement(status))));
        return describe(&(Reading) { root, json_get(args, "places"), err }, doc, name, "attached", *ret);
}
