/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt records an overlay or a copy in the stored definition only if that has the same path as the running disk. So
 * the definition has a link for as long as the guest has. Only the one disk is replaced in it, because defining the
 * guest again could undo a concurrent change, or bring back a guest that was just undefined.
 */
#include "helpers/guest/libvirt/links.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/libvirt/history.h"
#include "wire/domain-xml.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

DEFINE_CLEANUP(xmlBuffer *, xmlBufferFree)

static const char *get_device(const xmlNode *layer)
{
        return xml_get(xml_child(layer, "source"), "dev") ?: "";
}

static char *make_plain_path(const xmlNode *layer)
{
        char *path = xstrdup(get_device(layer));

        layer_link_to_path(path);
        return path;
}

/* Returns the link that a guest starts on, for a path of the form /dev/GROUP/VOLUME. */
static char *make_start_link(const char *path)
{
        const char *group = path + strlen("/dev/"), *volume = strrchr(path, '/') + 1;

        return xasprintf(LAYER_LINKS "/%.*s@%s@" LAYER_START_SET "/%s", (int) (volume - 1 - group), group, volume,
                         volume);
}

/* libvirt reads the layers below from the headers at the next start. A list of them would become outdated. */
static void set_device(xmlNode *layer, const char *path)
{
        alloc_check(xml_set(xml_child(layer, "source"), "dev", path));
        xml_remove(xml_child(layer, "backingStore"));
}

xmlNode *links_find_layer(xmlNode *disk)
{
        LAYER_EACH (layer, disk)
                if (layer_is_link(get_device(layer)))
                        return layer;
        return NULL;
}

void links_restart_layer(xmlNode *layer)
{
        AUTO(freep) char *path = make_plain_path(layer), *link = make_start_link(path);

        /* libvirt's snapshot that has made an overlay has the plain path by now, and only that path matches it. */
        set_device(layer, str_eq((const char *) layer->name, "disk") ? link : path);
}

static int store_disk(virDomain *domain, xmlNode *disk, struct storaged_error *err)
{
        AUTO(xmlBufferFreep) xmlBuffer *text = xmlBufferCreate();

        alloc_check(text && xmlNodeDump(text, disk->doc, disk, 0, false) >= 0);
        if (virDomainUpdateDeviceFlags(domain, (const char *) xmlBufferContent(text), VIR_DOMAIN_AFFECT_CONFIG) < 0)
                return domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err);
        return 0;
}

int links_check_stored(virDomain *domain, const char *stored, struct storaged_error *err)
{
        AUTO(freep) char *xml = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE);

        if (!xml)
                return domain_fail(ACTION_MSG(TO_READ_DEFINITION, "read the definition"), err);
        if (domain_xml_has_switched(stored, xml) != 0)
                return error_set(err, -EAGAIN,
                                 MSG(DEFINITION_DIFFERS_FROM_FILE,
                                     "libvirt has other disks in its memory than in the file of the definition"));
        return 0;
}

/* --- starting a guest on links */

/* Returns whether the path has the form /dev/GROUP/vm-*.qcow2. */
static bool is_plain_volume_path(const char *path)
{
        const char *group = str_skip(path, "/dev/"), *slash = group ? strchr(group, '/') : NULL;

        return slash && str_skip(slash, "/vm-") && !strchr(slash + 1, '/') && str_ends_with(path, ".qcow2");
}

/* Returns whether the disk could get a snapshot while its guest runs. Other disks keep their paths. */
static bool can_have_live_snapshots(const xmlNode *disk)
{
        static const char *const obstacles[] = { "readonly", "shareable", "transient", "encryption" };
        const xmlNode *source = xml_child(disk, "source");

        for (size_t i = 0; i < ELEMENTSOF(obstacles); i++)
                if (xml_child(disk, obstacles[i]) || xml_child(source, obstacles[i]))
                        return false;
        if (xml_child(disk, "backingStore") && !layer_is_link(get_device(disk)))
                return false;
        return str_eq(xml_get(xml_child(disk, "driver"), "type"), "qcow2") && !xml_get(source, "startupPolicy");
}

/* Returns 1 if the disk is a volume on one of the storages in args["linked"], else 0. */
static int is_on_linked_storage(const xmlNode *disk, json_object *args)
{
        AUTO_JSON *found = json_empty_object();

        TRY(disk_xml_locate(NULL, disk, json_get(args, "places"), found));
        const char *volid = json_get_string(found, "volume") ?: "";
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));

        return is_plain_volume_path(json_get_string(found, "path") ?: "") && !json_get(found, "aliases") &&
               json_get(json_get(args, "linked"), storage);
}

int links_prepare_start(virDomain *domain, json_object *args, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL;

        /* A saved guest starts with the definition in its saved memory. */
        if (virDomainIsActive(domain) != 0 || virDomainHasManagedSaveImage(domain, 0) != 0)
                return 0;
        /* libvirt's own snapshots name the plain paths, and rule out those of storaged anyway. */
        if (virDomainSnapshotNum(domain, 0) != 0)
                return links_follow(domain, err);
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, &stored, err));
        DISK_EACH (disk, stored) {
                if (!can_have_live_snapshots(disk) || TRY(is_on_linked_storage(disk, args)) == 0)
                        continue;
                links_restart_layer(disk);
                TRY(store_disk(domain, disk, err));
        }
        return 0;
}

/* --- following the running guest */

/* Returns the running disk's uppermost layer that stands for the volume at `path`, or NULL. */
static const xmlNode *find_open_layer(xmlNode *live_disk, const char *path)
{
        LAYER_EACH (layer, live_disk) {
                AUTO(freep) char *plain = make_plain_path(layer);

                if (str_eq(plain, path))
                        return layer;
        }
        return NULL;
}

/* Gives the stored disk the overlay that libvirt has not recorded, because the definition had another spelling. */
static int adopt_overlay(virDomain *domain, xmlNode *disk, const xmlNode *live_disk, struct storaged_error *err)
{
        AUTO_JSON *overlay =
                JSON_OBJECT(J_STRING("path", xml_get_either(xml_child(live_disk, "source"), "dev", "file")),
                            J_STRING("format", xml_get(xml_child(live_disk, "driver"), "type")));

        TRY(disk_xml_set_source(virDomainGetConnect(domain), disk, overlay, err));
        return store_disk(domain, disk, err);
}

static bool is_being_reopened(const xmlNode *disk, const xmlNode *live_disk)
{
        const char *top = xml_get(xml_child(live_disk, "source"), "file") ?: "";

        return live_disk && (layer_skip_detour(get_device(disk)) != get_device(disk) || strstr(top, LAYER_PARKING));
}

/* `live_disk` is NULL if no running guest has the disk. */
static int follow_disk(virDomain *domain, xmlNode *disk, xmlNode *live_disk, struct storaged_error *err)
{
        if (is_being_reopened(disk, live_disk))
                return 0;
        LAYER_EACH (layer, disk) {
                AUTO(freep) char *path = make_plain_path(layer);
                const xmlNode *open = path[0] ? find_open_layer(live_disk, path) : NULL;
                const char *wanted = open ? get_device(open) : path;

                if (!layer_is_link(get_device(layer)) && !layer_is_link(wanted))
                        continue;
                if (layer == disk && open && open != live_disk)
                        return adopt_overlay(domain, disk, live_disk, err);
                if (str_eq(get_device(layer), wanted) && !xml_child(layer, "backingStore"))
                        return 0;
                set_device(layer, wanted);
                return store_disk(domain, disk, err);
        }
        return 0;
}

int links_follow(virDomain *domain, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL, *live = NULL;

        if (virDomainIsPersistent(domain) == 0)
                return 0;
        TRY(domain_read_xml(domain, 0, &live, err));
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, &stored, err));
        const bool is_running = xml_get(xmlDocGetRootElement(live), "id");

        if (!is_running) /* first, because only a link in the definition makes storaged come back after a crash */
                TRY(snapshots_drop_links(domain, err));
        DISK_EACH (disk, stored) {
                const char *slot = xml_get(xml_child(disk, "target"), "dev");

                TRY(follow_disk(domain, disk, is_running ? disk_xml_find(live, slot) : NULL, err));
        }
        return 0;
}
