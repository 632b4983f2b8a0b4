/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/plug.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define N_LETTERS 26

DEFINE_CLEANUP(xmlBuffer *, xmlBufferFree)

static bool has_virtio_disk(xmlDoc *doc)
{
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "bus"), "virtio"))
                        return true;
        return false;
}

static bool has_scsi_disk(xmlDoc *doc)
{
        DISK_EACH (disk, doc)
                if (str_eq(xml_get(xml_child(disk, "target"), "bus"), "scsi") &&
                    !str_eq(xml_get(disk, "device"), "cdrom"))
                        return true;
        return false;
}

/* A guest that has SCSI disks and no virtio disk may lack the driver for virtio, so it gets another SCSI disk. */
static int choose_name(virDomain *domain, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *current = NULL, *stored = NULL;
        const char *prefix = "vd";
        char name[8];

        TRY(domain_read_xml(domain, 0, &current, err));
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        if (has_scsi_disk(current) && !has_virtio_disk(current))
                prefix = "sd";
        /* The names are vda to vdz, and then vdaa to vdzz. */
        for (int i = 0; i < N_LETTERS * (N_LETTERS + 1); i++) {
                if (i < N_LETTERS)
                        (void) snprintf(name, sizeof(name), "%s%c", prefix, 'a' + i);
                else
                        (void) snprintf(name, sizeof(name), "%s%c%c", prefix, 'a' + i / N_LETTERS - 1,
                                        'a' + i % N_LETTERS);
                if (!disk_xml_find(current, name) && !disk_xml_find(stored, name)) {
                        *ret = JSON_OBJECT(J_STRING("disk", name));
                        return 0;
                }
        }
        return error_set(err, -ENOSPC, MSG(NO_FREE_DISK_NAME, "the guest has no free name for a disk: remove a disk"));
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
        unsigned flags = 0;

        if (virDomainIsActive(domain) != is_running)
                return error_set(
                        err, -EREMOTEIO,
                        MSG(GUEST_STARTED_OR_STOPPED, "the guest has started or stopped meanwhile: try again"));
        if (is_running)
                flags |= VIR_DOMAIN_AFFECT_LIVE;
        if (virDomainIsPersistent(domain) != 0)
                flags |= VIR_DOMAIN_AFFECT_CONFIG;
        if (virDomainAttachDeviceFlags(domain, json_get_string(args, "xml"), flags) < 0)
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
