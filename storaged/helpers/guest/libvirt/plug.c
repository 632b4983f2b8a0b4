/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/plug.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define N_LETTERS 26
#define N_NAMES (N_LETTERS * (N_LETTERS + 1))
#define NAME_SIZE 8

DEFINE_CLEANUP(xmlBuffer *, xmlBufferFree)

static bool has_virtio_disk(xmlDoc *doc)
{
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "bus"), "virtio"))
                        return true;
        return false;
}

static const xmlNode *find_scsi_disk(xmlDoc *doc)
{
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "bus"), "scsi") &&
                    !str_eq(xml_get(disk, "device"), "cdrom"))
                        return disk;
        return NULL;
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
 * The new name follows the highest one in use, because libvirt sorts the disks by name, and boots from the first.
 * A guest that has SCSI disks and no virtio disk may lack the driver for virtio, so it gets another SCSI disk.
 */
static int choose_name(virDomain *domain, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *current = NULL, *stored = NULL;
        const char *prefix = "vd";
        char name[NAME_SIZE];
        int index = N_NAMES;

        TRY(domain_read_xml(domain, 0, &current, err));
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        if (find_scsi_disk(current) && !has_virtio_disk(current))
                prefix = "sd";
        for (; index > 0; index--) {
                make_name(prefix, index - 1, name);
                if (disk_xml_find(current, name) || disk_xml_find(stored, name))
                        break;
        }
        if (index == N_NAMES)
                return error_set(err, -ENOSPC,
                                 MSG(NO_FREE_DISK_NAME, "the guest has no free name for a disk: remove a disk"));
        make_name(prefix, index, name);
        *ret = JSON_OBJECT(J_STRING("disk", name));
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
        sibling = find_scsi_disk(current);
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

static int attach(virDomain *domain, json_object *args, struct storaged_error *err)
{
        const bool is_running = json_get_bool(args, "running", false);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *text = NULL;
        unsigned flags = 0;

        TRY(domain_parse(json_get_string(args, "xml") ?: "", &doc, err));
        if (str_eq(xml_get(xml_child(xmlDocGetRootElement(doc), "target"), "bus"), "scsi"))
                TRY(add_scsi_address(domain, xmlDocGetRootElement(doc), err));
        text = xml_to_text(doc);
        alloc_check(text);
        if (virDomainIsActive(domain) != is_running)
                return error_set(
                        err, -EREMOTEIO,
                        MSG(GUEST_STARTED_OR_STOPPED, "the guest has started or stopped meanwhile: try again"));
        if (is_running)
                flags |= VIR_DOMAIN_AFFECT_LIVE;
        if (virDomainIsPersistent(domain) != 0)
                flags |= VIR_DOMAIN_AFFECT_CONFIG;
        if (virDomainAttachDeviceFlags(domain, text, flags) < 0)
                return fail_request(domain, ACTION_MSG(TO_ATTACH_DISK, "attach the disk"), err);
        return 0;
}

static int detach(virDomain *domain, json_object *args, struct storaged_error *err)
{
        const bool is_running = json_get_bool(args, "running", false);
        AUTO(xmlBufferFreep) xmlBuffer *text = xmlBufferCreate();
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        xmlNode *disk;

        TRY(domain_read_xml(domain, is_running ? 0 : VIR_DOMAIN_XML_INACTIVE, &doc, err));
        disk = disk_xml_find(doc, json_get_string(args, "disk"));
        if (!disk)
                return 0;
        alloc_check(text && xmlNodeDump(text, doc, disk, 0, false) >= 0);
        if (virDomainDetachDeviceFlags(domain, (const char *) xmlBufferContent(text),
                                       is_running ? VIR_DOMAIN_AFFECT_LIVE : VIR_DOMAIN_AFFECT_CONFIG) < 0)
                return fail_request(domain, ACTION_MSG(TO_DETACH_DISK, "detach the disk"), err);
        return 0;
}

int plug_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err)
{
        if (str_eq(op, "attach"))
                return attach(domain, args, err);
        if (str_eq(op, "detach"))
                return detach(domain, args, err);
        return choose_name(domain, ret, err);
}
