/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/domain.h"

#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>
#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/try.h"
#include "helpers/guest/libvirt/disk-refs.h"
#include "helpers/guest/place.h"
#include "wire/config/guestconf.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

int domain_fail(const char *action, struct storaged_error *err)
{
        return error_set(err, virGetLastErrorCode() == VIR_ERR_NO_DOMAIN ? -ESRCH : -EIO, "libvirt can't %s: %s",
                         action, virGetLastErrorMessage());
}

int domain_parse(const char *xml, xmlDoc **ret, struct storaged_error *err)
{
        *ret = xmlReadDoc(BAD_CAST xml, NULL, "UTF-8", XML_PARSE_NONET);
        return *ret ? 0
                    : error_set(err, -EBADMSG,
                                MSG(LIBVIRT_DEFINITION_NOT_VALID_XML, "libvirt's definition is not valid XML"));
}

int domain_read_xml(virDomain *domain, unsigned flags, xmlDoc **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = virDomainGetXMLDesc(domain, flags);

        return text ? domain_parse(text, ret, err)
                    : domain_fail(ACTION_MSG(TO_READ_DEFINITION, "read the definition"), err);
}

static const xmlNode *get_slice(const xmlNode *disk)
{
        return xml_child(xml_child(xml_child(disk, "source"), "slices"), "slice");
}

/*
 * Returns the reason why the disk can't be moved, such as a setting that a copy would drop, or NULL.
 *
 * A running guest's disk may have a <slice> from an earlier move, which hides from the guest that the target's size was
 * rounded up. Such a slice is not in the stored definition. It is accepted here, and the code that plans the move
 * checks its size.
 */
static const char *why_disk_is_pinned(const xmlNode *disk, bool is_live)
{
        const xmlNode *slice = get_slice(disk);
        const bool may_be_our_slice = is_live && str_eq(xml_get(slice, "offset"), "0") &&
                                      str_eq(xml_get(xml_child(disk, "driver"), "type"), "raw");

        for (const xmlNode *layer = disk; layer; layer = xml_child(layer, "backingStore"))
                if (xml_child(layer, "encryption") || xml_child(xml_child(layer, "source"), "encryption"))
                        return MSG(LIBVIRT_ENCRYPTS_DISK, "libvirt encrypts the disk: move it with virsh blockcopy");
        if (str_eq(xml_get(disk, "device"), "lun") || (slice && !may_be_our_slice))
                return MSG(DISK_PASSED_THROUGH_SLICED, "the disk is passed through or sliced: detach it first");
        if (is_live &&
            /* QEMU's copy-on-read filter does not follow a pivot to the new image. */
            str_eq(xml_get(xml_child(disk, "driver"), "copy_on_read"), "on"))
                return MSG(LIBVIRT_CANNOT_SAFELY_SWITCH_DISK,
                           "libvirt can't safely switch a disk with copy_on_read: stop the guest first");
        if (is_live && xml_child(disk, "transient"))
                return MSG(DISK_TRANSIENT_STOP_GUEST_FIRST, "the disk is transient: stop the guest first");
        return NULL;
}

/*
 * Returns the reason why no disk of the guest can be moved, or NULL. Managed saves and snapshots keep a copy of the
 * definition, which would still name the old volume.
 */
static const char *why_domain_is_pinned(virDomain *domain)
{
        if (virDomainHasManagedSaveImage(domain, 0) > 0)
                return GUEST_SAVED;
        return virDomainSnapshotNum(domain, 0) > 0 ? MSG(LIBVIRT_SNAPSHOTS_REFER_VOLUME,
                                                         "libvirt's snapshots refer to the volume: delete them first")
                                                   : NULL;
}

/* Whether a mirror of the disk unmaps zeroes. QEMU before 9.1 does so even if the disk ignores discards. */
static bool can_unmap(virConnect *connection, const xmlNode *driver)
{
        unsigned long version = 0;

        return str_eq(xml_get(driver, "discard"), "unmap") ||
               (connection && virConnectGetVersion(connection, &version) >= 0 && version < 9001000);
}

/*
 * Returns whether QEMU only reads the disk's file. That includes a transient disk with shareBacking, whose own file
 * QEMU never opens for writing.
 */
static bool is_only_read(const xmlNode *disk)
{
        return xml_child(disk, "readonly") || str_eq(xml_get(xml_child(disk, "transient"), "shareBacking"), "yes");
}

static int describe_disk(virConnect *connection, const xmlNode *node, bool is_live, json_object *places,
                         json_object *disk)
{
        const xmlNode *mirror = xml_child(node, "mirror"), *driver = xml_child(node, "driver");
        const char *seen = xml_get(get_slice(node), "size");
        AUTO(freep) char *serial = (char *) xmlNodeGetContent(xml_child(node, "serial"));
        json_object *copy = mirror ? json_ensure(disk, "mirror", json_empty_object) : NULL;

        JSON_SET(disk, J_STRING("key", xml_get(xml_child(node, "target"), "dev") ?: ""),
                 J_STRING("format", xml_get(driver, "type")), J_TEXT("serial", serial),
                 J_BOOL01("unmaps", is_live && can_unmap(connection, driver)),
                 J_BOOL01("detect-zeroes", str_eq(xml_get(driver, "detect_zeroes"), "unmap")),
                 J_IF(!is_live && xml_child(node, "backingStore"), J_BOOL01("fixed-chain", true)),
                 J_IF(str_eq(xml_get(xml_child(node, "source"), "startupPolicy"), "optional"),
                      J_BOOL01("optional", true)),
                 J_IF(disk_xml_never_pauses(node), J_BOOL01("never-pauses", true)),
                 J_IF(seen, J_UINT("size", strtoull(seen, NULL, 10))), J_BOOL01("readonly", is_only_read(node)),
                 J_BOOL01("shareable", xml_child(node, "shareable")),
                 J_BOOL01("cdrom", str_eq(xml_get(node, "device"), "cdrom")),
                 J_STRING("pinned", why_disk_is_pinned(node, is_live)));
        if (mirror) {
                JSON_SET(copy, J_STRING("ready", xml_get(mirror, "ready")));
                if (disk_xml_locate(connection, mirror, places, copy) < 0)
                        return -ENOMEM;
        }
        return disk_xml_locate(connection, node, places, disk);
}

int domain_add_disks(virConnect *connection, xmlDoc *doc, const char *flag, json_object *places, json_object *disks)
{
        bool is_live = str_eq(flag, "attached");

        DISK_EACH (node, doc) {
                AUTO_JSON *disk = json_empty_object();
                TRY(describe_disk(connection, node, is_live, places, disk));
                const char *by = json_get(disk, "volume") ? "volume" : "path", *name = json_get_string(disk, by);
                json_object *known = json_find_row(disks, by, name);

                if (known && !json_get(known, "pinned"))
                        JSON_SET(known,
                                 J_STRING("pinned", is_live ? GUEST_ATTACHED_TWICE : json_get_string(disk, "pinned")));
                if (known && !is_only_read(node))
                        JSON_SET(known, J_BOOL01("readonly", false));
                if (name)
                        JSON_SET(known ?: disk, J_BOOL01(flag, true));
                if (name && !known)
                        json_array_append(disks, TAKE(disk));
        }
        return 0;
}

/*
 * Adds the disks in the managed save, which the next start uses. A damaged save is ignored: libvirt can't restore it.
 */
static int add_saved_disks(virDomain *domain, json_object *places, json_object *disks)
{
        AUTO(freep) char *text = virDomainManagedSaveGetXMLDesc(domain, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = text ? xmlReadDoc(BAD_CAST text, NULL, "UTF-8", XML_PARSE_NONET) : NULL;

        return domain_add_disks(virDomainGetConnect(domain), doc, "configured", places, disks);
}

static void add_errors(virDomain *domain, json_object *disks)
{
        virDomainDiskError errors[GUESTCONF_DISKS_MAX];
        int n = virDomainGetDiskErrors(domain, errors, GUESTCONF_DISKS_MAX, 0);

        for (int i = 0; i < n; i++) {
                json_object *disk = json_find_row(disks, "key", errors[i].disk);

                if (disk)
                        JSON_SET(disk,
                                 J_STRING("io-status",
                                          errors[i].error == VIR_DOMAIN_DISK_ERROR_NO_SPACE ? "nospace" : "failed"));
                free(errors[i].disk);
        }
}

/*
 * Sends a QMP command through libvirt. A text result counts as a failure, because QEMU's human monitor reports errors
 * as output.
 */
int domain_run_qmp(virDomain *domain, const char *command, json_object *args, json_object **ret,
                   struct storaged_error *err)
{
        AUTO_JSON *request = JSON_OBJECT(J_STRING("execute", command), J_VALUE("arguments", args));
        AUTO(freep) char *text = NULL;
        AUTO_JSON *answer = NULL;

        if (virDomainQemuMonitorCommand(domain, json_text(request), &text, 0) < 0)
                return domain_fail(ACTION_MSG(TO_USE_MONITOR, "use its monitor"), err);
        if (json_parse(text, strlen(text), &answer) < 0 || !json_get(answer, "return") ||
            json_object_get_string_len(json_get(answer, "return")) > 0)
                return error_set(err, -EIO, MSG(QEMU_REFUSED, "QEMU refused '%s': %s"), command,
                                 json_get_string(json_get(answer, "error"), "desc") ?: text);
        if (ret)
                *ret = json_object_get(json_get(answer, "return"));
        return 0;
}

int domain_list_nodes(virDomain *domain, json_object **ret, struct storaged_error *err)
{
        return domain_run_qmp(domain, "query-named-block-nodes", JSON_OBJECT(J_BOOLEAN("flat", true)), ret, err);
}

int domain_flush(virDomain *domain, struct storaged_error *err)
{
        AUTO_JSON *nodes = NULL;
        int r = domain_list_nodes(domain, &nodes, err);

        JSON_EACH (node, nodes) {
                char command[256];

                if (r < 0 || !str_eq(json_get_string(node, "drv"), "qcow2") || json_get_bool(node, "ro", false))
                        continue;
                (void) snprintf(command, sizeof(command), "qemu-io %s flush", json_get_string(node, "node-name") ?: "");
                r = domain_run_qmp(domain, "human-monitor-command", JSON_OBJECT(J_STRING("command-line", command)),
                                   NULL, err);
        }
        return r;
}

/*
 * Resumes the guest, after flushing its images if a disk has failed. QEMU's `stop` would flush all images, but libvirt
 * does not send that command to a guest that is already paused.
 */
int domain_resume(virDomain *domain, struct storaged_error *err)
{
        virDomainDiskError first = { 0 };
        int r = virDomainGetDiskErrors(domain, &first, 1, 0) == 0
                        ? 0
                        : domain_run_qmp(domain, "stop", json_empty_object(), NULL, err);

        free(first.disk);
        if (r < 0)
                return r;
        return virDomainResume(domain) < 0 ? domain_fail(ACTION_MSG(TO_RESUME_IT, "resume it"), err) : 0;
}

const char *domain_state_to_string(int state, int reason)
{
        if (state == VIR_DOMAIN_PAUSED)
                return reason == VIR_DOMAIN_PAUSED_IOERROR ? "io-error" : "paused";
        if (state == VIR_DOMAIN_RUNNING)
                return "running";
        return state == VIR_DOMAIN_PMSUSPENDED ? "suspended" : "shutdown";
}

int domain_describe(virDomain *domain, json_object *places, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *live = NULL, *stored = NULL;
        AUTO_JSON *guest = json_empty_object();
        json_object *disks = json_ensure(guest, "disks", json_array);
        int state, reason, is_persistent = virDomainIsPersistent(domain);
        char uuid[VIR_UUID_STRING_BUFLEN];
        bool is_running;

        if (is_persistent < 0 || virDomainGetState(domain, &state, &reason, 0) < 0 ||
            virDomainGetUUIDString(domain, uuid) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        TRY(domain_read_xml(domain, 0, &live, err));
        if (is_persistent)
                TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        is_running = xml_get(xmlDocGetRootElement(live), "id"); /* read from the XML, so that it matches the disks */
        alloc_check(disks);
        JSON_SET(guest, J_STRING("name", virDomainGetName(domain)), J_STRING("uuid", uuid),
                 J_STRING("owner", "libvirt"), J_BOOL01("running", is_running), J_BOOL01("persistent", is_persistent),
                 J_IF(is_running, J_STRING("state", domain_state_to_string(state, reason))),
                 J_STRING("pinned", why_domain_is_pinned(domain)));
        if (is_running && domain_add_disks(virDomainGetConnect(domain), live, "attached", places, disks) < 0)
                return -ENOMEM;
        if (stored && domain_add_disks(virDomainGetConnect(domain), stored, "configured", places, disks) < 0)
                return -ENOMEM;
        if (!is_running && str_eq(json_get_string(guest, "pinned"), GUEST_SAVED) &&
            add_saved_disks(domain, places, disks) < 0)
                return -ENOMEM;
        if (str_eq(json_get_string(guest, "state"), "io-error"))
                add_errors(domain, disks);
        TRY(disk_refs_add(domain, is_running ? live : NULL, stored, places, guest, err));
        *ret = TAKE(guest);
        return 0;
}

int domain_describe_stopped(virDomain *domain, json_object *places, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL;
        AUTO_JSON *guest = NULL;
        char uuid[VIR_UUID_STRING_BUFLEN];

        if (virDomainGetUUIDString(domain, uuid) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        TRY(domain_read_xml(domain, 0, &stored, err));
        if (xml_get(xmlDocGetRootElement(stored), "id"))
                return -EAGAIN;
        guest = JSON_OBJECT(J_STRING("name", virDomainGetName(domain)), J_STRING("uuid", uuid),
                            J_STRING("owner", "libvirt"), J_BOOL01("running", false), J_BOOL01("persistent", true),
                            J_VALUE("needs", json_array()));
        TRY(domain_add_disks(virDomainGetConnect(domain), stored, "configured", places, json_get(guest, "needs")));
        TRY(disk_refs_add_stored(virDomainGetConnect(domain), stored, "configured", NULL, places,
                                 json_get(guest, "needs")));
        *ret = TAKE(guest);
        return 0;
}

/*
 * Returns 1 if the path leads to the old volume in `pair`, which names a volume and its replacement. Sets *is_found if
 * the path leads to either volume.
 */
static int is_old_file(json_object *places, const char *path, json_object *pair, bool *is_found)
{
        AUTO_JSON *file = json_empty_object();
        int r = path ? place_describe(places, path, file) : 0;
        bool is_old = guestconf_disk_is(file, json_get_string(pair, "from"));

        *is_found |= is_old || guestconf_disk_is(file, json_get_string(pair, "to"));
        if (r < 0)
                return r;
        return is_old;
}

/*
 * Points <nvram> to the new volume. The path is in the element's text or in its <source>. If the file were missing at a
 * start, libvirt would silently create a new file.
 */
static int switch_nvram(virConnect *connection, xmlNode *nvram, json_object *places, json_object *pair, bool *is_found)
{
        const xmlChar *path = BAD_CAST json_get_string(pair, "path");
        AUTO(freep) char *text = (char *) xmlNodeGetContent(nvram);
        AUTO_JSON *source = json_empty_object();

        if (TRY(is_old_file(places, xml_get(nvram, "template"), pair, is_found)) > 0)
                alloc_check(xmlSetProp(nvram, BAD_CAST "template", path));
        TRY(disk_xml_locate(connection, nvram, places, source));
        if (TRY(is_old_file(places, json_get_string(source, "path") ?: text, pair, is_found)) == 0)
                return 0;
        (void) xmlUnsetProp(nvram, BAD_CAST "type");
        xmlNodeSetContent(nvram, NULL);
        return xmlAddChild(nvram, xmlNewText(path)) ? 0 : -ENOMEM;
}

static int switch_volume(virConnect *connection, xmlDoc *doc, json_object *places, json_object *pair,
                         struct storaged_error *err)
{
        const char *from = json_get_string(pair, "from"), *to = json_get_string(pair, "to");
        xmlNode *nvram = xml_child(xml_child(xmlDocGetRootElement(doc), "os"), "nvram");
        bool is_found = false;

        if (nvram && switch_nvram(connection, nvram, places, pair, &is_found) < 0)
                return -ENOMEM;
        DISK_EACH (node, doc) {
                AUTO_JSON *disk = json_empty_object();
                bool is_new;

                TRY(disk_xml_locate(connection, node, places, disk));
                is_new = guestconf_disk_is(disk, to);
                is_found |= is_new;
                if (is_new && json_get(pair, "format")) /* a pivot keeps the options of the old format */
                        disk_xml_set_format(node, json_get_string(pair, "format"));
                /*
                 * Remove the empty <backingStore> that a pivot leaves, because it would hide the data below a later
                 * snapshot.
                 */
                if (is_new && !xml_child(xml_child(node, "backingStore"), "source"))
                        xml_remove(xml_child(node, "backingStore"));
                /*
                 * Point the disk to the new volume. This also drops the <slices> that the block copy needed, which
                 * would hide any later growth of the volume.
                 */
                if (guestconf_disk_is(disk, from) || (is_new && xml_child(xml_child(node, "source"), "slices"))) {
                        TRY(disk_xml_set_source(connection, node, pair, err));
                        is_found = true;
                }
        }
        return is_found ? 0
                        : error_set(err, -ESTALE,
                                    MSG(DEFINITION_NAMES_NEITHER_NOR, "its definition names neither '%s' nor '%s'"),
                                    from, to);
}

int domain_store(virConnect *connection, xmlDoc *doc, struct storaged_error *err)
{
        AUTO(freep) char *text = xml_to_text(doc);
        AUTO(virDomainFreep) virDomain *defined = text ? virDomainDefineXML(connection, text) : NULL;

        if (!text)
                return -ENOMEM;
        return defined ? 0 : domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err);
}

int domain_switch(virDomain *domain, json_object *places, json_object *pairs, struct storaged_error *err)
{
        virConnect *connection = virDomainGetConnect(domain);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        /* Without SECURE, the new definition would lose the passwords of its consoles. */

        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, &doc, err));
        for (size_t i = 0; i < json_count_rows(pairs); i++)
                TRY(switch_volume(connection, doc, places, json_get_row(pairs, i), err));
        /*
         * Store the definition even if it is unchanged. Its file may be outdated, because libvirt ignores a failure to
         * write that file after a pivot.
         */
        return domain_store(connection, doc, err);
}

static bool has_io_thread(const xmlNode *disk)
{
        const xmlNode *device = disk;

        for (xmlNode *c = xml_child(disk->parent, "controller"); c; c = xml_next(c->next, "controller"))
                if (str_eq(xml_get(c, "type"), xml_get(xml_child(disk, "target"), "bus")) &&
                    str_eq(xml_get(c, "index"), xml_get(xml_child(disk, "address"), "controller")))
                        device = c;
        return xml_get(xml_child(device, "driver"), "iothread");
}

/*
 * Fails if QEMU would crash when an NBD client of the disk disconnects. QEMU before 9.0 closes the client in the disk's
 * I/O thread, which trips an assertion added for CVE-2024-7409.
 */
int domain_check_nbd(virConnect *connection, const xmlNode *disk, struct storaged_error *err)
{
        unsigned long version = 0;

        if (!disk || !has_io_thread(disk))
                return 0;
        if (virConnectGetVersion(connection, &version) >= 0 && version >= 9000000)
                return 0;
        return error_set(err, -EOPNOTSUPP,
                         MSG(DISK_I_O_THREAD_QEMU,
                             "disk %s has an I/O thread, with which QEMU before 9.0 crashes when it is "
                             "copied over NBD: upgrade QEMU, or restart the guest without iothread"),
                         xml_get(xml_child(disk, "target"), "dev"));
}
