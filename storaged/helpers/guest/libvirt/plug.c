/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/plug.h"

#include <libvirt/virterror.h>
#include <limits.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define N_LETTERS 26
#define N_NAMES (N_LETTERS * (N_LETTERS + 1))
#define NAME_SIZE 8
#define N_IDE_DRIVES 4

DEFINE_CLEANUP(xmlBuffer *, xmlBufferFree)

static bool is_virtio(const xmlNode *disk)
{
        return str_eq(xml_get(xml_child(disk, "target"), "bus"), "virtio");
}

/* Returns the first hard disk on that bus, or NULL. */
static const xmlNode *find_disk_on(xmlDoc *doc, const char *bus)
{
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "bus"), bus) && !str_eq(xml_get(disk, "device"), "cdrom"))
                        return disk;
        return NULL;
}

/* The buses that a new disk can get, the best first. */
static const struct Bus {
        const char *name, *prefix;
        int n_names;
        bool has_hot_plug;
} buses[] = {
        { "virtio", "vd", N_NAMES, true },
        { "scsi", "sd", N_NAMES, true },
        { "sata", "sd", N_NAMES, false },
        { "ide", "hd", N_IDE_DRIVES, false },
};

/* Returns the best bus that has a disk of the guest, which may lack the drivers for the others. */
static const struct Bus *find_usual_bus(xmlDoc *doc)
{
        for (size_t i = 0; i < ELEMENTSOF(buses); i++)
                if (find_disk_on(doc, buses[i].name))
                        return &buses[i];
        return buses;
}

/* The names are vda to vdz, and then vdaa to vdzz. */
static void make_name(const char *prefix, int index, char ret[static NAME_SIZE])
{
        if (index < N_LETTERS)
                (void) snprintf(ret, NAME_SIZE, "%s%c", prefix, 'a' + index);
        else
                (void) snprintf(ret, NAME_SIZE, "%s%c%c", prefix, 'a' + index / N_LETTERS - 1, 'a' + index % N_LETTERS);
}

/*
 * Finds the name after the highest one in use, because libvirt sorts the disks by name, and boots from the first.
 * Returns false if the bus has no such name.
 */
static bool find_next_name(xmlDoc *current, xmlDoc *stored, const struct Bus *bus, char ret[static NAME_SIZE])
{
        int index = bus->n_names;

        for (; index > 0; index--) {
                make_name(bus->prefix, index - 1, ret);
                if (disk_xml_find(current, ret) || disk_xml_find(stored, ret))
                        break;
        }
        make_name(bus->prefix, index, ret);
        return index < bus->n_names;
}

static int choose_name(virDomain *domain, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *current = NULL, *stored = NULL;
        char name[NAME_SIZE];

        TRY(domain_read_xml(domain, 0, &current, err));
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        const struct Bus *usual = find_usual_bus(current);
        const bool can_plug = usual->has_hot_plug || virDomainIsActive(domain) == 0;
        const struct Bus *bus = can_plug && find_next_name(current, stored, usual, name) ? usual : buses;

        if (!find_next_name(current, stored, bus, name))
                return error_set(err, -ENOSPC,
                                 MSG(NO_FREE_DISK_NAME, "the guest has no free name for a disk: remove a disk"));
        *ret = JSON_OBJECT(J_STRING("disk", name), J_STRING("bus", bus->name), J_STRING("usual-bus", usual->name));
        return 0;
}

/* Returns whether the guest boots from the disk: the one with the lowest boot order, or else the first hard disk. */
static bool is_boot_disk(xmlDoc *doc, const xmlNode *wanted)
{
        const xmlNode *first = NULL;
        long lowest = 0;

        DISK_EACH (disk, doc) {
                const char *text = xml_get(xml_child(disk, "boot"), "order");
                const long order = text ? strtol(text, NULL, 10) : LONG_MAX;

                if (!str_eq(xml_get(disk, "device"), "cdrom") && (!first || order < lowest)) {
                        first = disk;
                        lowest = order;
                }
        }
        return wanted && first == wanted;
}

static int describe_role(virDomain *domain, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        TRY(domain_read_xml(domain, 0, &doc, err));
        const xmlNode *disk = disk_xml_find(doc, json_get_string(args, "disk"));
        const char *bus = xml_get(xml_child(disk, "target"), "bus");

        *ret = JSON_OBJECT(J_BOOL01("boots", is_boot_disk(doc, disk)), J_STRING("bus", bus));
        for (size_t i = 0; i < ELEMENTSOF(buses); i++)
                if (str_eq(bus, buses[i].name))
                        JSON_SET(*ret, J_BOOL01("hot-plug", buses[i].has_hot_plug));
        return 0;
}

/* Returns the index of the virtio-scsi controller that the disk is on, or NULL. */
static const char *get_virtio_controller(const xmlNode *disk)
{
        const char *index = xml_get(xml_child(disk, "address"), "controller");

        for (xmlNode *c = xml_child(disk->parent, "controller"); c; c = xml_next(c->next, "controller"))
                if (str_eq(xml_get(c, "type"), "scsi") && str_eq(xml_get(c, "index"), index))
                        return str_skip(xml_get(c, "model") ?: "", "virtio") ? index : NULL;
        return NULL;
}

/* Returns a unit number above those of all drives, whichever controller they are on. */
static unsigned long get_next_unit(xmlDoc *doc)
{
        unsigned long next = 0;

        for (xmlNode *device = xml_child(xmlDocGetRootElement(doc), "devices")->children; device;
             device = device->next) {
                const char *unit = xml_get(xml_child(device, "address"), "unit");

                if (unit)
                        next = MAX(next, strtoul(unit, NULL, 10) + 1);
        }
        return next;
}

/*
 * Puts a new SCSI disk on the guest's virtio-scsi controller. Otherwise libvirt would create an emulated controller for
 * the eighth disk, for which the guest may have no driver.
 */
static int add_scsi_address(virDomain *domain, xmlNode *disk, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *current = NULL, *stored = NULL;
        AUTO(freep) char *unit = NULL;
        const xmlNode *sibling;
        const char *controller;
        xmlNode *address;

        TRY(domain_read_xml(domain, 0, &current, err));
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        sibling = find_disk_on(current, "scsi");
        controller = sibling ? get_virtio_controller(sibling) : NULL;
        if (!controller)
                return 0;
        unit = xasprintf("%lu", MAX(get_next_unit(current), get_next_unit(stored)));
        address = xml_add(disk, "address");
        alloc_check(xml_set(address, "type", "drive") && xml_set(address, "controller", controller) &&
                    xml_set(address, "unit", unit));
        return 0;
}

static int fail_request(virDomain *domain, const char *action, struct storaged_error *err)
{
        (void) domain_fail(action, err);
        err->code = virConnectIsAlive(virDomainGetConnect(domain)) == 1 ? -EREMOTEIO : -ECONNRESET;
        return err->code;
}

static int complete_disk(virDomain *domain, xmlNode *disk, json_object *args, struct storaged_error *err)
{
        const char *bus = json_get_string(args, "bus");

        alloc_check(xml_set(xml_child(disk, "target"), "bus", bus));
        alloc_check(xml_set(xml_child(disk, "target"), "dev", json_get_string(args, "disk")));
        alloc_check(xmlNewTextChild(disk, NULL, BAD_CAST "serial", BAD_CAST json_get_string(args, "serial")));
        if (json_get_bool(args, "temporary", false))
                alloc_check(xml_add(disk, "readonly"));
        return str_eq(bus, "scsi") ? add_scsi_address(domain, disk, err) : 0;
}

static int attach(virDomain *domain, json_object *args, struct storaged_error *err)
{
        const bool is_running = json_get_bool(args, "running", false);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *text = NULL;
        unsigned flags = 0;

        TRY(domain_parse(json_get_string(args, "xml") ?: "", &doc, err));
        TRY(complete_disk(domain, xmlDocGetRootElement(doc), args, err));
        text = xml_to_text(doc);
        alloc_check(text);
        if (virDomainIsActive(domain) != is_running)
                return error_set(
                        err, -EREMOTEIO,
                        MSG(GUEST_STARTED_OR_STOPPED, "the guest has started or stopped meanwhile: try again"));
        if (is_running)
                flags |= VIR_DOMAIN_AFFECT_LIVE;
        if (virDomainIsPersistent(domain) != 0 && !json_get_bool(args, "temporary", false))
                flags |= VIR_DOMAIN_AFFECT_CONFIG;
        if (virDomainAttachDeviceFlags(domain, text, flags) >= 0)
                return 0;
        /* libvirt has no error code for this. If its words change, the user gets those. */
        if (is_running && strstr(virGetLastErrorMessage(), "No more available PCI slots"))
                return error_set(err, -EREMOTEIO,
                                 MSG(NO_FREE_PCI_PORT,
                                     "the running guest has no free PCI port: stop it, and add the disk then"));
        return fail_request(domain, ACTION_MSG(TO_ATTACH_DISK, "attach the disk"), err);
}

static int detach_element(virDomain *domain, xmlNode *disk, bool is_running, struct storaged_error *err)
{
        AUTO(xmlBufferFreep) xmlBuffer *text = xmlBufferCreate();

        alloc_check(text && xmlNodeDump(text, disk->doc, disk, 0, false) >= 0);
        if (virDomainDetachDeviceFlags(domain, (const char *) xmlBufferContent(text),
                                       is_running ? VIR_DOMAIN_AFFECT_LIVE : VIR_DOMAIN_AFFECT_CONFIG) < 0)
                return fail_request(domain, ACTION_MSG(TO_DETACH_DISK, "detach the disk"), err);
        return 0;
}

static int detach(virDomain *domain, json_object *args, struct storaged_error *err)
{
        const bool is_running = json_get_bool(args, "running", false);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        xmlNode *disk;

        TRY(domain_read_xml(domain, is_running ? 0 : VIR_DOMAIN_XML_INACTIVE, &doc, err));
        disk = disk_xml_find(doc, json_get_string(args, "disk"));
        return disk ? detach_element(domain, disk, is_running, err) : 0;
}

/* --- taking an unsafe disk away */

static const char *get_alias(const xmlNode *disk)
{
        return xml_get(xml_child(disk, "alias"), "name") ?: "";
}

/* Returns the path of the disk's device in QEMU. The caller frees it. */
static char *make_device_path(const xmlNode *disk)
{
        return xasprintf("/machine/peripheral/%s", get_alias(disk));
}

static int read_origins(virDomain *domain, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *origins = json_empty_object();
        AUTO(xmlFreeDocp) xmlDoc *live = NULL;

        TRY(domain_read_xml(domain, 0, &live, err));
        JSON_EACH (name, json_get(args, "disks")) {
                const xmlNode *disk = disk_xml_find(live, json_object_get_string(name));
                const char *bus = xml_get(xml_child(disk, "target"), "bus");
                AUTO(freep) char *path = make_device_path(disk);
                AUTO_JSON *answer = NULL;

                /* libvirt can hot-plug a disk only on these buses. */
                if (!str_eq(bus, "virtio") && !str_eq(bus, "scsi") && !str_eq(bus, "usb"))
                        continue;
                TRY(domain_run_qmp(domain, "qom-get",
                                   JSON_OBJECT(J_STRING("path", path), J_STRING("property", "hotplugged")), &answer,
                                   err));
                JSON_SET(origins, J_BOOL01(json_object_get_string(name), json_object_get_boolean(answer)));
        }
        *ret = TAKE(origins);
        return 0;
}

/* Returns 1 if the disk has the source args["path"], else 0. */
static int has_source(virDomain *domain, const xmlNode *disk, json_object *args)
{
        AUTO_JSON *found = json_empty_object();

        TRY(disk_xml_locate(virDomainGetConnect(domain), disk, json_get(args, "places"), found));
        return str_eq(json_get_string(found, "path"), json_get_string(args, "path"));
}

/* Sets *ret to the running guest's disk that `args` describes, or to NULL. The caller frees *ret_live. */
static int find_unsafe(virDomain *domain, json_object *args, xmlDoc **ret_live, xmlNode **ret,
                       struct storaged_error *err)
{
        xmlNode *disk;

        TRY(domain_read_xml(domain, 0, ret_live, err));
        disk = disk_xml_find(*ret_live, json_get_string(args, "disk"));
        *ret = disk && TRY(has_source(domain, disk, args)) > 0 ? disk : NULL;
        return 0;
}

static char *name_empty_node(json_object *args)
{
        return xasprintf("storaged-empty-%s", json_get_string(args, "disk"));
}

static int has_node(virDomain *domain, const char *name, struct storaged_error *err)
{
        AUTO_JSON *nodes = NULL;

        TRY(domain_list_nodes(domain, &nodes, err));
        return json_find_row(nodes, "node-name", name) != NULL;
}

/*
 * Connects a virtio device to a node of size zero, because unplugging the device needs the help of a running guest.
 * The device then fails each request as out of range, which does not pause the guest whatever its error policy is.
 */
static int empty_device(virDomain *domain, const xmlNode *disk, json_object *args, struct storaged_error *err)
{
        AUTO(freep) char *node = name_empty_node(args);
        AUTO(freep) char *path = make_device_path(disk);

        if (TRY(has_node(domain, node, err)) == 0)
                TRY(domain_run_qmp(
                        domain, "blockdev-add",
                        JSON_OBJECT(J_STRING("driver", "null-co"), J_STRING("node-name", node), J_INT("size", 0)), NULL,
                        err));
        return domain_run_qmp(
                domain, "qom-set",
                JSON_OBJECT(J_STRING("path", path), J_STRING("property", "drive"), J_STRING("value", node)), NULL, err);
}

static int cut_off(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *live = NULL, *after = NULL;
        xmlNode *disk = NULL;

        TRY(find_unsafe(domain, args, &live, &disk, err));
        if (!disk)
                return 0;
        if (is_virtio(disk))
                return empty_device(domain, disk, args, err);
        TRY(detach_element(domain, disk, true, err));
        /* libvirt also reports success if it has stopped waiting for QEMU. */
        TRY(find_unsafe(domain, args, &after, &disk, err));
        return disk ? error_set(err, -EBUSY, MSG(QEMU_STILL_HAS_DISK, "QEMU has not removed the disk yet")) : 0;
}

/* Returns 1 if a device is connected to the disk's empty node, else 0. */
static int is_emptied(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(freep) char *node = name_empty_node(args);
        AUTO_JSON *drives = NULL;

        TRY(domain_run_qmp(domain, "query-block", json_empty_object(), &drives, err));
        JSON_EACH (drive, drives)
                if (str_eq(json_get_string(json_get(drive, "inserted"), "node-name"), node))
                        return 1;
        return 0;
}

static int ask_guest(virDomain *domain, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *live = NULL;
        xmlNode *disk = NULL;

        TRY(find_unsafe(domain, args, &live, &disk, err));
        if (!disk)
                return 0;
        if (TRY(is_emptied(domain, args, err)) == 0)
                *ret = JSON_OBJECT(J_BOOL01("writable", true));
        else if (virDomainDetachDeviceAlias(domain, get_alias(disk), VIR_DOMAIN_AFFECT_LIVE) < 0)
                return fail_request(domain, ACTION_MSG(TO_DETACH_DISK, "detach the disk"), err);
        return 0;
}

/*
 * libvirt does not always rewrite its status file when a guest gives a device up. A change of the metadata makes it do
 * so, even one that removes nothing.
 */
static int refresh_status(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *live = NULL;
        xmlNode *disk = NULL;

        TRY(find_unsafe(domain, args, &live, &disk, err));
        if (!disk && virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, NULL, NULL, "urn:storaged:nothing",
                                          VIR_DOMAIN_AFFECT_LIVE) < 0)
                return domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err);
        return 0;
}

/* A node without a device would make QEMU refuse the guest's internal snapshots. */
static int tidy(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(freep) char *node = name_empty_node(args);

        if (TRY(has_node(domain, node, err)) == 0)
                return 0;
        return domain_run_qmp(domain, "blockdev-del", JSON_OBJECT(J_STRING("node-name", node)), NULL, err);
}

/* The definition may have the disk under another name than the running guest. */
static int forget(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL;

        if (virDomainIsPersistent(domain) == 0)
                return 0;
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        DISK_EACH (disk, stored) {
                const bool is_raw = str_eq(xml_get(xml_child(disk, "driver"), "type") ?: "raw", "raw");

                if (xml_child(disk, "readonly") || xml_child(disk, "shareable"))
                        continue;
                if ((is_raw || !json_get_bool(args, "only-raw", false)) && TRY(has_source(domain, disk, args)) > 0)
                        TRY(detach_element(domain, disk, false, err));
        }
        return 0;
}

static const struct {
        const char *name;
        int (*run)(virDomain *domain, json_object *args, struct storaged_error *err);
} changes[] = {
        { "attach", attach }, { "detach", detach }, { "cut-off", cut_off },
        { "tidy", tidy },     { "forget", forget }, { "refresh", refresh_status },
};

int plug_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err)
{
        for (size_t i = 0; i < ELEMENTSOF(changes); i++)
                if (str_eq(op, changes[i].name))
                        return changes[i].run(domain, args, err);
        if (str_eq(op, "ask"))
                return ask_guest(domain, args, ret, err);
        if (str_eq(op, "role"))
                return describe_role(domain, args, ret, err);
        if (str_eq(op, "origins"))
                return read_origins(domain, args, ret, err);
        return choose_name(domain, ret, err);
}
