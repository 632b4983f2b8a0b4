/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/host-resources.h"

#include <libxml/xpath.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/str.h"
#include "wire/json-literal.h"

#define DEVICES "/domain/devices/"
#define CHARACTER_DEVICES DEVICES "*[self::serial or self::parallel or self::console or self::channel]"
#define WRITES_TO_PATH "[@type='file' or @type='pipe' or @type='dev' or (@type='unix' and source/@mode='bind')]"

/* These are kept, because the guest may not work without them, and sharing them may be intended. */
static const char *const shared_resources[] = {
        DEVICES "filesystem[not(readonly) and @type!='ram']",
        DEVICES "hostdev",
        DEVICES "interface[target/@managed='no']",
        DEVICES "interface[@type='hostdev' or @type='vhostuser' or @type='vdpa' or @type='server' or @type='udp']",
        DEVICES "*[not(self::interface)][@type='unix' or @type='tcp' or @type='udp' or @type='dev' or @type='file' or "
                "@type='pipe'][not(self::disk or self::filesystem)][source or @path]",
        DEVICES "rng/backend[@model='egd']",
        DEVICES "tpm/backend[@type!='emulator' or source]",
        DEVICES "input[source]",
        DEVICES "graphics[@socket or listen/@socket]",
        DEVICES "memory[source/path]",
        DEVICES "vsock[cid/@auto='no']",
        DEVICES "*[self::shmem or self::lease or self::pstore]",
        "/domain/*[local-name()='commandline']",
};

typedef void (*visit_fn)(xmlNode *node, json_object *texts);

/* Visits the last match first. `visit` may remove the node, or its children. */
static void visit_each(xmlDoc *doc, const char *expression, visit_fn visit, json_object *texts)
{
        xmlXPathContext *context = xmlXPathNewContext(doc);
        xmlXPathObject *found;

        alloc_check(context);
        found = xmlXPathEvalExpression(BAD_CAST expression, context);
        alloc_check(found);
        while (found->nodesetval && found->nodesetval->nodeNr > 0)
                visit(found->nodesetval->nodeTab[--found->nodesetval->nodeNr], texts);
        xmlXPathFreeObject(found);
        xmlXPathFreeContext(context);
}

static const char *get_path(const xmlNode *source)
{
        if (xml_get(source, "path"))
                return xml_get(source, "path");
        if (xml_get(source, "dir"))
                return xml_get(source, "dir");
        return xml_get_either(source, "file", "socket");
}

/* Appends the name of the element's device, and its path on the host if it has one. */
static void describe(xmlNode *node, json_object *texts)
{
        const xmlNode *source = xml_child(node, "source") ?: node;
        const xmlNode *device = xmlStrEqual(node->name, BAD_CAST "backend") ? node->parent : node;
        const char *tap =
                xmlStrEqual(device->name, BAD_CAST "interface") ? xml_get(xml_child(node, "target"), "dev") : NULL;
        const char *path = get_path(source) ?: tap;
        AUTO(freep) char *text = xasprintf("<%s>%s%s", (const char *) device->name, path ? " " : "", path ?: "");

        json_array_append(texts, json_string(text));
}

static void drop_log(xmlNode *log, json_object *dropped)
{
        describe(log, dropped);
        xml_remove(log);
}

static void drop_source(xmlNode *device, json_object *dropped)
{
        const bool gets_new_socket = xmlStrEqual(device->name, BAD_CAST "channel") &&
                                     str_eq(xml_get(device, "type"), "unix") &&
                                     str_eq(xml_get(xml_child(device, "target"), "type"), "virtio");

        if (xml_get(xml_child(device, "source"), "path"))
                describe(device, dropped);
        xml_remove(xml_child(device, "source"));
        if (!gets_new_socket) /* otherwise libvirt chooses a path in the guest's own directory */
                alloc_check(xml_set(device, "type", "pty"));
}

json_object *host_resources_separate(xmlDoc *doc)
{
        json_object *dropped = json_array(), *shared = json_array();

        visit_each(doc, DEVICES "/log[@file]", drop_log, dropped);
        visit_each(doc, CHARACTER_DEVICES WRITES_TO_PATH, drop_source, dropped);
        for (size_t i = 0; i < ELEMENTSOF(shared_resources); i++)
                visit_each(doc, shared_resources[i], describe, shared);
        return JSON_OBJECT(J_VALUE("dropped", dropped), J_VALUE("shared", shared));
}
