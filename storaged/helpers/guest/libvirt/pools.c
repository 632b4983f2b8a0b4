/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/pools.h"

#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"

DEFINE_CLEANUP(virStoragePool *, virStoragePoolFree)
DEFINE_CLEANUP(virStorageVol *, virStorageVolFree)

static bool is_logical(virStoragePool *pool)
{
        AUTO(freep) char *xml = virStoragePoolGetXMLDesc(pool, 0);

        return xml && str_skip(xml, "<pool type='logical'");
}

static bool is_listed(virStoragePool *pool, const xmlNode *source)
{
        AUTO(virStorageVolFreep)
        virStorageVol *volume = virStorageVolLookupByName(pool, xml_get(source, "volume") ?: "");

        return volume != NULL;
}

/*
 * Whether storaged may start the pool. When libvirtd restarts, it takes a pool of logical volumes for stopped if none
 * of its volumes is active. Starting it runs `vgchange -aly`, so that is done only if libvirt does the same at each
 * boot, and only after the daemon has found it harmless for the volume group.
 */
static bool may_start(virStoragePool *pool)
{
        int has_autostart = 0;

        return is_logical(pool) && virStoragePoolGetAutostart(pool, &has_autostart) >= 0 && has_autostart;
}

static int check_source(virConnect *connection, const xmlNode *source, struct storaged_error *err)
{
        const char *name = xml_get(source, "pool");
        AUTO(virStoragePoolFreep) virStoragePool *pool = virStoragePoolLookupByName(connection, name);

        if (pool && may_start(pool))
                return 0;
        if (!pool || virStoragePoolIsActive(pool) != 1)
                return error_set(err, -ENODEV,
                                 MSG(LIBVIRT_NO_ACTIVE_POOL, "libvirt has no active pool '%s': create or start it"),
                                 name);
        /* The path of a volume in a network pool is known only from libvirt's list. */
        if (!is_logical(pool) && !is_listed(pool, source))
                (void) virStoragePoolRefresh(pool, 0);
        return 0;
}

int pools_check(virConnect *connection, xmlDoc *doc, struct storaged_error *err)
{
        DISK_EACH (disk, doc) {
                const xmlNode *source = xml_child(disk, "source");

                if (xml_get(source, "pool") && !str_eq(xml_get(source, "startupPolicy"), "optional"))
                        TRY(check_source(connection, source, err));
        }
        return 0;
}

/* Updates libvirt's list of the pool. A failure is left to the guest's start, which names the missing volume. */
static void refresh(virStoragePool *pool, bool starts)
{
        if (virStoragePoolIsActive(pool) == 1)
                (void) virStoragePoolRefresh(pool, 0);
        else if (starts && may_start(pool))
                (void) virStoragePoolCreate(pool, 0);
}

static int add_row(virConnect *connection, const xmlNode *disk, const xmlNode *source, json_object *args,
                   json_object *rows)
{
        const char *name = xml_get(source, "pool");
        AUTO(virStoragePoolFreep) virStoragePool *pool = name ? virStoragePoolLookupByName(connection, name) : NULL;
        json_object *row;

        if (!pool)
                return 0;
        if (json_get_bool(args, "refresh", false) && !is_listed(pool, source))
                refresh(pool, json_get(json_get(args, "start"), name) != NULL);
        row = JSON_OBJECT(J_STRING("slot", xml_get(xml_child(disk, "target"), "dev")), J_STRING("pool", name),
                          J_BOOL01("logical", is_logical(pool)), J_BOOL01("listed", is_listed(pool, source)),
                          J_BOOL01("stopped", virStoragePoolIsActive(pool) != 1),
                          J_BOOL01("optional", str_eq(xml_get(source, "startupPolicy"), "optional")));
        json_array_append(rows, row);
        return disk_xml_locate_source(connection, source, json_get(args, "places"), row);
}

int pools_list_disks(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO_JSON *rows = json_array();

        TRY(domain_parse(json_get_string(args, "xml") ?: "", &doc, err));
        DISK_EACH (disk, doc)
                LAYER_EACH (layer, disk)
                        TRY(add_row(connection, disk, xml_child(layer, "source"), args, rows));
        *ret = TAKE(rows);
        return 0;
}
