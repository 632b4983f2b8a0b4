/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/event.h"

#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/try.h"
#include "helpers/guest/layers.h"
#include "helpers/guest/libvirt/domain.h"
#include "helpers/guest/libvirt/stack.h"
#include "helpers/guest/libvirt/stored.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static const char *get_target(const xmlNode *disk)
{
        return xml_get(xml_child(disk, "target"), "dev") ?: "";
}

/*
 * If the disk's source is one of storaged's symbolic links to a single layer, replaces it by the volume's path. Such a
 * link is valid only for the QEMU process that it was made for. Returns 1 if the disk had a link.
 */
static int replace_link(xmlNode *disk)
{
        for (xmlNode *layer = disk; layer; layer = xml_child(layer, "backingStore")) {
                xmlNode *source = xml_child(layer, "source");
                const char *group = str_skip(xml_get(source, "dev") ?: "", LAYER_LINKS "/");
                const char *volume = group ? strchr(group, '@') : NULL;
                AUTO(freep) char *path = NULL;

                if (!volume)
                        continue;
                path = xasprintf("/dev/%.*s/%.*s", (int) (volume - group), group, (int) strcspn(volume + 1, "@"),
                                 volume + 1);
                if (!xml_set(source, "dev", path))
                        return -ENOMEM;
                xml_remove(xml_child(layer, "backingStore"));
                return 1;
        }
        return 0;
}

static bool has_last_layer(const xmlNode *layer)
{
        while (xml_child(layer, "backingStore"))
                layer = xml_child(layer, "backingStore");
        return !xml_child(layer, "source");
}

/*
 * Replaces storaged's links to single layers in a <disk>, and removes its <backingStore> if args["flatten"] asks for
 * that. Returns 1 if the disk has changed.
 */
static int rewrite_disk(xmlNode *disk, json_object *args, json_object *answer)
{
        int r = replace_link(disk);

        if (r < 0)
                return -ENOMEM;
        if (r > 0)
                JSON_SET(answer, J_BOOL01("has-links", true));
        if (json_get(json_get(args, "flatten"), get_target(disk))) {
                xml_remove(xml_child(disk, "backingStore"));
                return 1;
        }
        if (has_last_layer(disk))
                JSON_SET(json_ensure(answer, "closed", json_empty_object), J_BOOL01(get_target(disk), true));
        return r;
}

int event_read(const char *root, json_object *args, json_object **ret, struct storaged_error *err)
{
        struct storaged_error unprotected = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = json_empty_object();
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *xml = NULL;
        bool is_changed = false;

        TRY(domain_parse(json_get_string(args, "xml") ?: "", &doc, err));
        DISK_EACH (disk, doc) {
                is_changed |= TRY(rewrite_disk(disk, args, answer)) > 0;
                if (json_get_bool(args, "protect", false))
                        /*
                         * Make the disk's snapshots read-only. A failure is only a warning, so that the guest still
                         * gets the leases on its volumes.
                         */
                        (void) stack_protect(disk, &unprotected);
        }
        if (is_changed && !(xml = xml_to_text(doc)))
                return -ENOMEM;
        JSON_SET(answer, J_STRING("xml", xml), J_TEXT("warning", unprotected.text));
        TRY(stored_describe(root, doc, json_get_string(args, "guest"), json_get(args, "places"), answer));
        *ret = TAKE(answer);
        return 0;
}

int event_probe(json_object *args, json_object **ret)
{
        const char *path = json_get_string(args, "path") ?: "";

        *ret = JSON_OBJECT(J_BOOL01("qcow2", layers_has_qcow2_magic(path)),
                           J_BOOL01("exported", layers_is_exported(path)));
        return 0;
}
