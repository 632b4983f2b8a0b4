/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/disk-xml.h"

#include <inttypes.h>
#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/libvirt/secret.h"
#include "helpers/guest/lookup.h"
#include "helpers/guest/place.h"
#include "wire/image/l2-cache.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/qemu-args.h"
#include "wire/secret-name.h"
#include "wire/traits.h"

DEFINE_CLEANUP(xmlBuffer *, xmlBufferFree)
DEFINE_CLEANUP(virStoragePool *, virStoragePoolFree)
DEFINE_CLEANUP(virStorageVol *, virStorageVolFree)

xmlNode *xml_next(xmlNode *node, const char *name)
{
        while (node && (node->type != XML_ELEMENT_NODE || !str_eq((const char *) node->name, name)))
                node = node->next;
        return node;
}

xmlNode *xml_child(const xmlNode *parent, const char *name)
{
        return parent ? xml_next(parent->children, name) : NULL;
}

const char *xml_get(const xmlNode *node, const char *attribute)
{
        const xmlAttr *a = xmlHasProp(node, BAD_CAST attribute);

        return a && a->children ? (const char *) a->children->content : NULL;
}

const char *xml_get_either(const xmlNode *node, const char *first, const char *second)
{
        const char *value = xml_get(node, first);

        return value ?: xml_get(node, second);
}

char *xml_to_text(xmlDoc *doc)
{
        xmlChar *text = NULL;
        int len;

        xmlDocDumpMemoryEnc(doc, &text, &len, "UTF-8");
        return (char *) text;
}

bool xml_set(xmlNode *node, const char *attribute, const char *value)
{
        return xmlSetProp(node, BAD_CAST attribute, BAD_CAST value) != NULL;
}

xmlNode *xml_add(xmlNode *parent, const char *name)
{
        return xmlNewChild(parent, NULL, BAD_CAST name, NULL);
}

void xml_remove(xmlNode *node)
{
        xmlUnlinkNode(node);
        xmlFreeNode(node);
}

xmlNode *disk_xml_find(xmlDoc *doc, const char *target)
{
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "dev"), target))
                        return disk;
        return NULL;
}

char *disk_xml_path_in_pool(const xmlNode *pool, const xmlNode *source)
{
        AUTO(freep) char *dir = (char *) xmlNodeGetContent(xml_child(xml_child(pool, "target"), "path"));
        char *path = NULL;

        if (dir)
                path = xasprintf("%s/%s", dir, xml_get(source, "volume") ?: "");
        return path;
}

/*
 * Returns the path of a volume that libvirt does not list, because the pool is inactive or the file is new. Returns
 * NULL if the file is missing; the volume is then known only by its name. A logical volume has its path even while it
 * is inactive.
 */
static char *find_unlisted(virStoragePool *pool, const xmlNode *source)
{
        AUTO(freep) char *text = virStoragePoolGetXMLDesc(pool, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = text ? xmlReadDoc(BAD_CAST text, NULL, "UTF-8", XML_PARSE_NONET) : NULL;
        AUTO(freep) char *path = disk_xml_path_in_pool(xmlDocGetRootElement(doc), source);
        AUTO(lookup_deinit) Lookup found = { 0 };

        if (str_eq(xml_get(xmlDocGetRootElement(doc), "type"), "logical"))
                return TAKE(path);
        return path && lookup_path(path, &found) >= 0 ? TAKE(path) : NULL;
}

static char *path_in_pool(virConnect *connection, const xmlNode *source)
{
        AUTO(virStoragePoolFreep)
        virStoragePool *pool = virStoragePoolLookupByName(connection, xml_get(source, "pool"));
        AUTO(virStorageVolFreep)
        virStorageVol *volume = pool ? virStorageVolLookupByName(pool, xml_get(source, "volume")) : NULL;

        if (volume)
                return virStorageVolGetPath(volume);
        return pool ? find_unlisted(pool, source) : NULL;
}

int disk_xml_locate(virConnect *connection, const xmlNode *disk, json_object *places, json_object *ret)
{
        return disk_xml_locate_source(connection, xml_child(disk, "source"), places, ret);
}

int disk_xml_locate_source(virConnect *connection, const xmlNode *source, json_object *places, json_object *ret)
{
        const char *protocol = xml_get(source, "protocol");
        AUTO(freep) char *pooled = connection && xml_get(source, "pool") ? path_in_pool(connection, source) : NULL;
        AUTO(strbuf_deinit) StrBuf name = STRBUF_INIT;

        if (protocol)
                strbuf_addf(&name, "%s:%s", protocol, xml_get(source, "name") ?: "");
        else if (pooled)
                strbuf_addf(&name, "%s%s", pooled[0] == '/' || strchr(pooled, ':') ? "" : "rbd:", pooled);
        else
                strbuf_adds(&name, xml_get_either(source, "file", "dev") ?: "");
        if (str_eq(protocol, "rbd")) {
                strbuf_addf(&name, ":conf=%s:mon_host=", xml_get(xml_child(source, "config"), "file") ?: "");
                for (xmlNode *host = xml_child(source, "host"); host; host = xml_next(host->next, "host"))
                        strbuf_addf(&name, "%s;", xml_get(host, "name") ?: "");
        }
        TRY(strbuf_error(&name));
        /* A disk's link stands for its volume, even while a snapshot has just renamed the layer that it leads to. */
        if (source && name.data && str_eq((const char *) source->parent->name, "disk"))
                layer_link_to_path(name.data);
        return place_describe(places, name.data ?: "", ret);
}

/* Adds a <host> for an address of the form HOST, HOST:PORT, IPV6 or [IPV6]:PORT. */
static bool add_host(xmlNode *source, char *address)
{
        char *bracket = address[0] == '[' ? strchr(address, ']') : NULL, *port = strchr(bracket ?: address, ':');
        xmlNode *host = xml_add(source, "host");

        if (port && strchr(port + 1, ':'))
                port = NULL;
        if (port)
                *port++ = '\0';
        if (bracket)
                *bracket = '\0';
        return xml_set(host, "name", bracket ? address + 1 : address) && (!port || xml_set(host, "port", port));
}

int disk_xml_set_monitors(xmlNode *source, const char *monitors)
{
        AUTO(strlist_deinit) StrList hosts = STRLIST_INIT;
        int r = strlist_split(&hosts, monitors ?: "", "; ");

        while (xml_child(source, "host"))
                xml_remove(xml_child(source, "host"));
        for (size_t i = 0; r >= 0 && i < hosts.n; i++)
                TRY(add_host(source, hosts.items[i]) ? 0 : -ENOMEM);
        return r;
}

static int set_rbd(virConnect *connection, xmlNode *source, json_object *target, struct storaged_error *err)
{
        AUTO(freep) char *usage = NULL;
        AUTO_JSON *file = NULL;
        int r = qemu_file_parse(json_get_string(target, "path"), &file);
        json_object *options = json_get(file, "options");
        const char *conf = json_get_string(options, "conf"), *keyring = json_get_string(options, "keyring");
        const char *volid = json_get_string(target, "to") ?: "";
        const char *user = json_get_string(options, "id") ?: "admin";
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        xmlNode *auth, *secret;

        if (r < 0 || disk_xml_set_monitors(source, json_get_string(options, "mon_host")) < 0)
                return -ENOMEM;
        if (!xml_set(source, "protocol", "rbd") ||
            !xml_set(source, "name", str_skip(json_get_string(file, "path") ?: "", "rbd:")))
                return -ENOMEM;
        if (conf && !xml_set(xml_add(source, "config"), "file", conf))
                return -ENOMEM;
        if (!keyring)
                return 0;
        auth = xml_add(source, "auth");
        secret = xml_add(auth, "secret");
        usage = secret_name_make(storage, user);
        alloc_check(usage);
        if (!xml_set(auth, "username", user) || !xml_set(secret, "type", "ceph") || !xml_set(secret, "usage", usage))
                return -ENOMEM;
        return secret_store_ceph_key(connection, usage, keyring, user, err);
}

static bool add_slice(xmlNode *source, json_object *size)
{
        xmlNode *slice = xml_add(xml_add(source, "slices"), "slice");

        return xml_set(slice, "type", "storage") && xml_set(slice, "offset", "0") &&
               xml_set(slice, "size", json_object_get_string(size));
}

void disk_xml_set_format(xmlNode *disk, const char *format)
{
        xmlNode *driver = xml_child(disk, "driver");

        if (!driver)
                driver = xml_add(disk, "driver");
        alloc_check(xml_set(driver, "type", str_eq(format, "iso") ? "raw" : format));
        if (str_eq(format, "qcow2"))
                return;
        xml_remove(xml_child(driver, "metadata_cache"));
        (void) xmlUnsetProp(driver, BAD_CAST "discard_no_unref");
}

static json_object *describe_layer(virConnect *connection, const xmlNode *layer, json_object *places)
{
        const xmlNode *data = xml_child(xml_child(xml_child(layer, "source"), "dataStore"), "source");
        json_object *row = JSON_OBJECT(J_STRING("format", xml_get(disk_xml_get_format(layer), "type")),
                                       J_STRING("data-file", xml_get_either(data, "file", "dev")));

        alloc_check(disk_xml_locate(connection, layer, places, row) >= 0);
        return row;
}

json_object *disk_xml_describe_chain(virConnect *connection, xmlNode *disk, json_object *places)
{
        json_object *layers = json_array();
        bool is_closed = false;

        LAYER_EACH (layer, disk) {
                json_array_append(layers, describe_layer(connection, layer, places));
                is_closed = xml_child(layer, "backingStore") != NULL;
        }
        return JSON_OBJECT(J_VALUE("layers", layers), J_BOOL01("closed", is_closed));
}

int disk_xml_set_source(virConnect *connection, xmlNode *disk, json_object *target, struct storaged_error *err)
{
        const char *path = json_get_string(target, "path") ?: "", *format = json_get_string(target, "format");
        bool is_rbd = str_skip(path, "rbd:"), is_device = path_is_device(path);
        xmlNode *old = xml_child(disk, "source"), *source = xml_add(disk, "source"), *label;
        const char *local_type = is_device ? "block" : "file";

        if (!xml_child(disk, "driver"))
                (void) xml_add(disk, "driver");
        if (!is_rbd && !path_is_local(path))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(CANNOT_DESCRIBE_LIBVIRT, "can't describe '%s' to libvirt: move it to another storage"),
                        path);
        if (!source || !xml_set(disk, "type", is_rbd ? "network" : local_type))
                return -ENOMEM;
        if (format)
                disk_xml_set_format(disk, format);
        if (json_get(target, "slice") && !add_slice(source, json_get(target, "slice")))
                return -ENOMEM;
        while (!is_rbd && (label = xml_child(old, "seclabel"))) {
                xmlUnlinkNode(label);
                (void) xmlAddChild(source, label);
        }
        if (json_get(target, "encrypted") && xml_child(old, "encryption"))
                alloc_check(xmlAddChild(source, xmlCopyNode(xml_child(old, "encryption"), 1)));
        xml_remove(old);
        xml_remove(xml_child(disk, "auth"));
        xml_remove(xml_child(disk, "backingStore")); /* libvirt reads the new chain from the image */
        if (is_rbd)
                return set_rbd(connection, source, target, err);
        return xml_set(source, is_device ? "dev" : "file", path) ? 0 : -ENOMEM;
}

int disk_xml_describe_new(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err)
{
        static const char empty[] = "<disk type='file' device='disk'><driver name='qemu' type='raw' cache='none' "
                                    "discard='unmap' detect_zeroes='unmap' error_policy='stop'/></disk>";
        AUTO(xmlFreeDocp) xmlDoc *doc = xmlReadDoc(BAD_CAST empty, NULL, "UTF-8", 0);
        AUTO(xmlBufferFreep) xmlBuffer *text = xmlBufferCreate();
        const char *name = json_get_string(args, "disk") ?: "";
        xmlNode *disk = xmlDocGetRootElement(doc), *target;

        alloc_check(disk && text);
        TRY(disk_xml_set_source(connection, disk, args, err));
        target = xml_add(disk, "target");
        alloc_check(xml_set(target, "dev", name) && xml_set(target, "bus", str_skip(name, "vd") ? "virtio" : "scsi"));
        if (!disk_xml_cache_tables(disk, NULL, json_get_uint(args, "size", 0)) ||
            xmlNodeDump(text, doc, disk, 0, true) < 0)
                return -ENOMEM;
        *ret = json_checked(json_object_new_string((const char *) xmlBufferContent(text)));
        return 0;
}

const char *disk_xml_name_node(const xmlNode *layer, const char *kind, char buf[static NODE_SIZE])
{
        const char *index = xml_get(layer, "index");

        if (!index)
                index = xml_get(xml_child(layer, "source"), "index");
        (void) snprintf(buf, NODE_SIZE, "libvirt-%s-%s", index ?: "", kind);
        return buf;
}

xmlNode *disk_xml_get_format(const xmlNode *layer)
{
        xmlNode *driver = xml_child(layer, "driver");

        return driver ?: xml_child(layer, "format");
}

/*
 * A <metadata_cache> of storaged has room for the tables of any layout, because a move may change the layout. QEMU uses
 * only the memory that the image needs. This much is added for the reference counts.
 */
#define CACHE_SPARE (UINT64_C(1) << 20)
/* These few extra bytes mark a size as storaged's, so that it is still recognized after the disk was enlarged. */
#define CACHE_MARK 77

uint64_t disk_xml_get_cache(const xmlNode *layer)
{
        const xmlNode *size = xml_child(xml_child(disk_xml_get_format(layer), "metadata_cache"), "max_size");
        AUTO(freep) char *text = (char *) xmlNodeGetContent(size);

        return text ? strtoull(text, NULL, 10) : 0;
}

bool disk_xml_has_own_cache(const xmlNode *layer, uint64_t disk_bytes)
{
        const uint64_t size = disk_xml_get_cache(layer);
        const bool is_from_0_4 = size == disk_bytes / 8192 + CACHE_SPARE; /* that release has set no mark */

        return size > 0 && size % 4096 != CACHE_MARK && !is_from_0_4;
}

bool disk_xml_cache_tables(xmlNode *layer, const xmlNode *top, uint64_t disk_bytes)
{
        uint64_t size = l2_cache_get_size(disk_bytes, L2_CACHE_ANY_CLUSTER) + CACHE_SPARE + CACHE_MARK;
        xmlNode *format = disk_xml_get_format(layer);
        AUTO(freep) char *text = NULL;

        if (!str_eq(xml_get(format, "type"), "qcow2") || disk_xml_has_own_cache(layer, disk_bytes))
                return true;
        if (disk_xml_has_own_cache(top, disk_bytes))
                size = disk_xml_get_cache(top);
        else if (l2_cache_get_extra(disk_bytes, L2_CACHE_ANY_CLUSTER) == 0)
                return true;
        text = xasprintf("%" PRIu64, size);
        xml_remove(xml_child(format, "metadata_cache"));
        return xmlNewTextChild(xml_add(format, "metadata_cache"), NULL, BAD_CAST "max_size", BAD_CAST text);
}

bool disk_xml_never_pauses(const xmlNode *disk)
{
        const char *policy = xml_get(xml_child(disk, "driver"), "error_policy");

        return !xml_child(disk, "readonly") && (str_eq(policy, "report") || str_eq(policy, "ignore"));
}
