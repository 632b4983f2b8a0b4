/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/backup.h"

#include <libvirt/virterror.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/libvirt/definition.h"
#include "helpers/guest/libvirt/export.h"
#include "helpers/guest/libvirt/firmware.h"
#include "helpers/guest/libvirt/fit.h"
#include "helpers/guest/libvirt/host-resources.h"
#include "helpers/guest/libvirt/secret.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/packed.h"
#include "wire/secret-name.h"
#include "wire/traits.h"

#define CHILD_EACH(child, parent, name) \
        for (xmlNode *child = xml_child(parent, name); child; child = xml_next(child->next, name))

static const char *get_slot(const xmlNode *disk)
{
        return xml_get(xml_child(disk, "target"), "dev") ?: "";
}

static bool has_slot(json_object *slots, const char *slot)
{
        JSON_EACH (row, slots)
                if (str_eq(json_object_get_string(row), slot))
                        return true;
        return false;
}

/* --- describing a guest for its backup */

/*
 * Describes a stopped guest's encrypted disk. Its image is copied as it is, byte by byte, so that the backup is
 * encrypted, too. The layers of a chain could only be merged with the key.
 */
static int describe_encrypted(const xmlNode *disk, json_object *row, struct storaged_error *err)
{
        if (xml_child(xml_child(disk, "backingStore"), "source"))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(ENCRYPTED_DISK_HAS_LAYERS,
                            "its encrypted disk %s has a backing file: merge the layers with `virsh blockpull`"),
                        get_slot(disk));
        JSON_SET(row, J_BOOL01("encrypted", true));
        return 0;
}

/* Adds the "size" that the copy of a disk will have, and the bytes that are "used", if libvirt can tell. */
static void measure_disk(virDomain *domain, json_object *row)
{
        const bool is_opaque = json_get(row, "encrypted");
        virDomainBlockInfo info;

        if (path_is_local(json_get_string(row, "path") ?: "") &&
            virDomainGetBlockInfo(domain, json_get_string(row, "slot"), &info, 0) == 0)
                JSON_SET(row, J_UINT("size", is_opaque ? info.physical : info.capacity),
                         J_UINT("used", info.allocation));
}

static int add_disk(virDomain *domain, const xmlNode *disk, json_object *args, json_object *disks,
                    struct storaged_error *err)
{
        const bool is_sliced = xml_child(xml_child(disk, "source"), "slices");
        const bool is_own = !str_eq(xml_get(disk, "device"), "lun") && !xml_child(disk, "shareable");
        const bool is_stopped = virDomainIsActive(domain) != 1;
        json_object *row = JSON_OBJECT(J_STRING("slot", get_slot(disk)),
                                       J_STRING("format", xml_get(xml_child(disk, "driver"), "type") ?: "raw"));
        const bool is_for_clone = json_get_bool(args, "for-clone", false);

        json_array_append(disks, row);
        if (is_for_clone && (!is_own || is_sliced))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(DISK_CANNOT_BE_CLONED, "its disk %s is shared, passed through, or a slice of an "
                                                            "image: detach it for the time of the clone"),
                                 get_slot(disk));
        if (export_is_encrypted(disk) && is_stopped && is_own)
                TRY(describe_encrypted(disk, row, err));
        else
                TRY(export_check_disk(domain, disk, err));
        if (is_sliced && is_stopped)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(SLICED_DISK_NEEDS_QEMU,
                                     "its disk %s is a slice of an image: start it, also with `virsh start --paused`"),
                                 get_slot(disk));
        TRY(disk_xml_locate(virDomainGetConnect(domain), disk, json_get(args, "places"), row));
        if (is_for_clone)
                measure_disk(domain, row);
        return 0;
}

/* Whether each disk of `a` that belongs in a backup is also such a disk in `b`. */
static bool has_disks_of(xmlDoc *a, xmlDoc *b)
{
        DISK_EACH (disk, a)
                if (export_takes_disk(disk) && !export_takes_disk(disk_xml_find(b, get_slot(disk))))
                        return false;
        return true;
}

/*
 * Packs the definition. The stored one is preferred, because that of a running guest is tied to its node's processor.
 * But it must have the disks that the backup has.
 */
static int pack_definition(virDomain *domain, xmlDoc *current, char **ret, struct storaged_error *err)
{
        AUTO(freep) char *native = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE);
        AUTO(freep) char *migratable = native ? definition_make_migratable(domain, native) : NULL, *text = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        if (!migratable)
                return domain_fail(ACTION_MSG(TO_READ_DEFINITION, "read the definition"), err);
        TRY(domain_parse(migratable, &doc, err));
        if (!has_disks_of(doc, current) || !has_disks_of(current, doc)) {
                xmlFreeDoc(TAKE(doc));
                TRY(export_read_xml(domain, VIR_DOMAIN_XML_MIGRATABLE | VIR_DOMAIN_XML_SECURE, &doc, err));
        }
        DISK_EACH (disk, doc)
                if (export_takes_disk(disk)) /* its copy has the data of all layers */
                        xml_remove(xml_child(disk, "backingStore"));
        text = xml_to_text(doc);
        alloc_check(text);
        layer_links_to_paths(text);
        return packed_encode(text, strlen(text), ret);
}

/* Names the secrets that a restored guest needs. Its disks get new sources, so their logins don't count. */
static json_object *list_secrets(xmlDoc *doc, json_object *excluded)
{
        AUTO(xmlFreeDocp) xmlDoc *restored = xmlCopyDoc(doc, 1);
        json_object *names = json_array();

        alloc_check(restored);
        JSON_EACH (slot, excluded)
                xml_remove(disk_xml_find(restored, json_object_get_string(slot)));
        DISK_EACH (disk, restored) {
                if (!export_takes_disk(disk))
                        continue;
                xml_remove(xml_child(disk, "auth"));
                xml_remove(xml_child(disk, "backingStore"));
                xml_remove(xml_child(xml_child(disk, "source"), "auth"));
        }
        AUTO_JSON *needs = secrets_list_needed(restored);
        JSON_EACH (need, needs) {
                const char *usage = json_get_string(need, "usage");
                char storage[STORAGE_ID_MAX];

                if (!usage || !secret_name_get_storage(usage, storage)) /* storaged provides its own again */
                        alloc_check(json_push_unique(names, json_get_string(need, "uuid") ?: usage) >= 0);
        }
        return names;
}

int backup_describe(virDomain *domain, const char *root, json_object *args, json_object **ret,
                    struct storaged_error *err)
{
        AUTO_JSON *answer = JSON_OBJECT(J_VALUE("files", json_empty_object()), J_VALUE("disks", json_array()),
                                        J_VALUE("excluded", json_array()));
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *definition = NULL;
        int autostart = 0;

        TRY(export_read_xml(domain, 0, &doc, err));
        TRY(firmware_save(root, xmlDocGetRootElement(doc), json_get(answer, "files"), err));
        DISK_EACH (disk, doc) {
                if (!export_takes_disk(disk))
                        continue;
                if (has_slot(json_get(args, "exclude"), get_slot(disk)))
                        json_array_append(json_get(answer, "excluded"), json_string(get_slot(disk)));
                else
                        TRY(add_disk(domain, disk, args, json_get(answer, "disks"), err));
        }
        TRY(pack_definition(domain, doc, &definition, err));
        JSON_SET(json_get(answer, "files"), J_STRING("xml", definition));
        (void) virDomainGetAutostart(domain, &autostart);
        JSON_SET(answer, J_BOOL01("active", xml_get(xmlDocGetRootElement(doc), "id")), J_BOOL01("autostart", autostart),
                 J_VALUE("secrets", list_secrets(doc, json_get(answer, "excluded"))));
        *ret = TAKE(answer);
        return 0;
}

/* --- defining a guest from its backup */

static void set_text(xmlNode *node, const char *text)
{
        if (!node)
                return;
        xmlNodeSetContent(node, NULL);
        alloc_check(xmlAddChild(node, xmlNewText(BAD_CAST text)));
}

static void free_ports(xmlNode *graphics)
{
        if (xml_get(graphics, "websocket"))
                alloc_check(xml_set(graphics, "websocket", "-1"));
        if (!xml_get(graphics, "port") && !xml_get(graphics, "tlsPort"))
                return;
        (void) xmlUnsetProp(graphics, BAD_CAST "port");
        (void) xmlUnsetProp(graphics, BAD_CAST "tlsPort");
        alloc_check(xml_set(graphics, "autoport", "yes"));
}

/* Removes what two guests can't both have. libvirt then chooses new values. */
static void separate_from_original(xmlNode *domain, const char *uuid)
{
        xmlNode *devices = xml_child(domain, "devices");

        xml_remove(xml_child(domain, "hwuuid"));
        CHILD_EACH(sysinfo, domain, "sysinfo")
        CHILD_EACH(entry, xml_child(sysinfo, "system"), "entry")
        if (str_eq(xml_get(entry, "name"), "uuid"))
                set_text(entry, uuid);
        CHILD_EACH(interface, devices, "interface")
        {
                xml_remove(xml_child(interface, "mac"));
                /* A tap device that libvirt does not manage is the guest's only way to its network. */
                if (!str_eq(xml_get(xml_child(interface, "target"), "managed"), "no"))
                        xml_remove(xml_child(interface, "target"));
                (void) xmlUnsetProp(xml_child(xml_child(interface, "virtualport"), "parameters"),
                                    BAD_CAST "interfaceid");
        }
        CHILD_EACH(graphics, devices, "graphics")
        free_ports(graphics);
}

static void set_identity(xmlNode *domain, json_object *args, json_object **ret)
{
        AUTO(freep) char *old = (char *) xmlNodeGetContent(xml_child(domain, "uuid"));
        const char *uuid = json_get_string(args, "uuid") ?: "";

        if (!str_eq(old, uuid)) {
                separate_from_original(domain, uuid);
                *ret = host_resources_separate(domain->doc);
        }
        definition_renew_generation_id(domain);
        set_text(xml_child(domain, "name"), json_get_string(args, "name") ?: "");
        set_text(xml_child(domain, "uuid"), uuid);
}

static int set_disk(virConnect *connection, xmlNode *disk, json_object *target, struct storaged_error *err)
{
        if (!target)
                return error_set(err, -EBADMSG, MSG(BACKUP_LACKS_DISK, "the backup lacks the disk %s"), get_slot(disk));
        TRY(disk_xml_set_source(connection, disk, target, err));
        alloc_check(disk_xml_cache_tables(disk, NULL, json_get_uint(target, "size", 0)));
        return 0;
}

/* Points each disk to its new volume. No disk keeps its old source, which may belong to another guest by now. */
static int set_disks(virConnect *connection, xmlDoc *doc, json_object *args, struct storaged_error *err)
{
        JSON_EACH (slot, json_get(args, "excluded"))
                xml_remove(disk_xml_find(doc, json_object_get_string(slot)));
        DISK_EACH (disk, doc) {
                xmlNode *source = xml_child(disk, "source");

                if (export_takes_disk(disk))
                        TRY(set_disk(connection, disk, json_get(json_get(args, "disks"), get_slot(disk)), err));
                else if (str_eq(xml_get(disk, "device"), "cdrom") && xml_get_either(source, "file", "volume"))
                        alloc_check(xml_set(source, "startupPolicy", "optional"));
        }
        return 0;
}

/* Takes the result of looking a domain up. Fails unless libvirt has said that there is none. */
static int check_absent(virDomain *found, struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *domain = found;

        if (domain)
                return error_set(err, -EEXIST,
                                 MSG(RESTORED_GUEST_EXISTS_HERE,
                                     "guest %s exists on this node: restore it under a new name, with --name"),
                                 virDomainGetName(domain));
        return virGetLastErrorCode() == VIR_ERR_NO_DOMAIN ? 0 : domain_fail(ACTION_MSG(TO_FIND_IT, "find it"), err);
}

/*
 * Fails if libvirt would reject the definition, or lacks a secret, without which the data is of no use. Whatever else
 * this node lacks can be added later, so the answer only names it.
 */
static int try_definition(virConnect *connection, const char *root, xmlDoc *doc, json_object *args, json_object *answer,
                          struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = xml_to_text(doc);
        AUTO_JSON *query = JSON_OBJECT(J_STRING("xml", text), J_COPY("keyrings", args)), *fit = NULL;

        TRY(definition_check(connection, text, err));
        TRY(secrets_store_ours(connection, doc, json_get_string(args, "keyrings"), err));
        if (secrets_check(connection, doc, &why) < 0)
                return error_set(err, why.code,
                                 MSG(RESTORE_LACKS_SECRET,
                                     "%s, with the value that the original had. Without it, only --disks-only works"),
                                 why.text);
        if (fit_check_definition(connection, root, query, &fit, &why) < 0)
                JSON_SET(answer, J_STRING("lacks", why.text));
        return 0;
}

static int define(virConnect *connection, xmlDoc *doc, json_object *args, struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *domain = NULL;

        TRY(domain_store(connection, doc, err));
        if (!json_get_bool(args, "autostart", false))
                return 0;
        domain = virDomainLookupByUUIDString(connection, json_get_string(args, "uuid"));
        return virDomainSetAutostart(domain, 1) < 0
                       ? domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err)
                       : 0;
}

int backup_define(virConnect *connection, const char *root, json_object *args, json_object **ret,
                  struct storaged_error *err)
{
        const bool is_dry_run = json_get_bool(args, "dry-run", false);
        json_object *files = json_get(args, "files");
        AUTO(freep) char *packed = NULL, *text = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        size_t len = 0;

        TRY(packed_decode(json_get_string(files, "xml") ?: "", &packed, &len));
        text = xstrndup(packed, len);
        TRY(domain_parse(text, &doc, err));
        set_identity(xmlDocGetRootElement(doc), args, ret);
        if (!*ret)
                *ret = json_empty_object();
        TRY(set_disks(connection, doc, args, err));
        TRY(check_absent(virDomainLookupByName(connection, json_get_string(args, "name") ?: ""), err));
        TRY(check_absent(virDomainLookupByUUIDString(connection, json_get_string(args, "uuid") ?: ""), err));
        TRY(firmware_restore(root, xmlDocGetRootElement(doc), files, is_dry_run, err));
        return is_dry_run ? try_definition(connection, root, doc, args, *ret, err) : define(connection, doc, args, err);
}
