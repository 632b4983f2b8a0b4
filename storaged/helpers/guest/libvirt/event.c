/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/event.h"

#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/try.h"
#include "helpers/guest/layers.h"
#include "helpers/guest/libvirt/domain.h"
#include "helpers/guest/libvirt/links.h"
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
 * Lists the disk's link and the layers below it in answer["links"], for the hook to create. A guest that arrives with
 * its memory has the links of another QEMU process, which are replaced first. Returns whether they were.
 */
static bool note_link(xmlNode *disk, json_object *args, json_object *answer)
{
        AUTO(strbuf_deinit) StrBuf below = STRBUF_INIT;
        xmlNode *layer = links_find_layer(disk);
        const bool is_replaced = layer && json_get_bool(args, "arrives", false);

        if (!layer)
                return false;
        if (is_replaced)
                links_restart_layer(layer);
        const char *link = xml_get(xml_child(layer, "source"), "dev");
        LAYER_EACH (lower, xml_child(layer, "backingStore"))
                strbuf_addf(&below, "%s%s", below.len > 0 ? "," : "",
                            xml_get_either(xml_child(lower, "source"), "dev", "file") ?: "?");
        alloc_check(strbuf_error(&below) >= 0);
        if (layer_is_link(link))
                JSON_SET(json_ensure(answer, "links", json_empty_object),
                         J_VALUE(get_target(disk), JSON_OBJECT(J_STRING("link", link), J_TEXT("below", below.data))));
        return is_replaced;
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
        const bool is_changed = note_link(disk, args, answer);

        if (json_get(json_get(args, "flatten"), get_target(disk))) {
                xml_remove(xml_child(disk, "backingStore"));
                return 1;
        }
        if (has_last_layer(disk))
                JSON_SET(json_ensure(answer, "closed", json_empty_object), J_BOOL01(get_target(disk), true));
        return is_changed;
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
