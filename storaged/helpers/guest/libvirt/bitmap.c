/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/bitmap.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/hashing-disk.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define NAME_SIZE 128

typedef struct Step {
        virDomain *domain;
        json_object *args;
        const char *slot;
        xmlNode *disk; /* in the running guest's XML */
        struct storaged_error *err;
} Step;

/* With an empty token, the result is the prefix of all bitmaps of the series. */
static const char *name_bitmap(const Step *s, const char *token, const char *ending, char buf[static NAME_SIZE])
{
        (void) snprintf(buf, NAME_SIZE, "storaged-%s-%s%s", json_get_string(s->args, "series") ?: "", token ?: "",
                        ending);
        return buf;
}

static json_object *describe_bitmap(const char *node, const char *name, bool is_disabled)
{
        return JSON_OBJECT(J_STRING("node", node), J_STRING("name", name), J_UINT("granularity", HASHED_BLOCK),
                           J_BOOLEAN("persistent", false), J_BOOLEAN("disabled", is_disabled));
}

/* libvirt gives a disk another index whenever its top layer is replaced. */
static const char *get_index(const Step *s)
{
        return xml_get(xml_child(s->disk, "source"), "index");
}

static int fail_replaced(const Step *s)
{
        return error_set(s->err, -EAGAIN, MSG(DISK_WAS_REPLACED, "its disk %s has just been replaced"), s->slot);
}

/* --- beginning a bitmap */

/*
 * Returns the node of the disk's top layer, borrowed from the list of nodes, or NULL. A raw layer may lack the first
 * two kinds. A filter above that node, as for copy_on_read, must get no bitmap: a resize would not reach it, and QEMU
 * would abort at the next write behind the old end.
 */
static json_object *find_top_node(const Step *s, json_object *nodes)
{
        static const char *const kinds[] = { "format", "slice-sto", "storage" };
        json_object *node = NULL;
        char name[NODE_SIZE];

        for (size_t i = 0; i < ELEMENTSOF(kinds) && !node; i++)
                node = json_find_row(nodes, "node-name", disk_xml_name_node(s->disk, kinds[i], name));
        return node;
}

/* Removes what earlier backups have left, so that bitmaps need no record, and no removal after a crash. */
static int remove_others(const Step *s, json_object *nodes, const char *top)
{
        char prefix[NAME_SIZE], parent[NAME_SIZE];

        name_bitmap(s, "", "", prefix);
        name_bitmap(s, json_get_string(s->args, "parent"), "", parent);
        JSON_EACH (node, nodes)
                JSON_EACH (bitmap, json_get(node, "dirty-bitmaps")) {
                        const char *name = json_get_string(bitmap, "name") ?: "";
                        const char *node_name = json_get_string(node, "node-name");

                        if (!str_skip(name, prefix) || (str_eq(name, parent) && str_eq(node_name, top)))
                                continue;
                        TRY(domain_run_qmp(s->domain, "block-dirty-bitmap-remove",
                                           JSON_OBJECT(J_STRING("node", node_name), J_STRING("name", name)), NULL,
                                           s->err));
                }
        return 0;
}

/* A bitmap on a lower node, as after an external snapshot, misses the guest's writes. */
static bool has_parent_bitmap(const Step *s, json_object *top)
{
        const char *token = json_get_string(s->args, "parent");
        char name[NAME_SIZE];
        json_object *bitmap = json_find_row(json_get(top, "dirty-bitmaps"), "name", name_bitmap(s, token, "", name));

        return token && json_get_bool(bitmap, "recording", false) && !json_get_bool(bitmap, "inconsistent", false);
}

static int op_begin(const Step *s, json_object **ret)
{
        AUTO_JSON *nodes = NULL;
        char name[NAME_SIZE];

        if (xml_child(s->disk, "readonly")) {
                *ret = JSON_OBJECT(J_BOOL01("read-only", true));
                return 0;
        }
        TRY(domain_list_nodes(s->domain, &nodes, s->err));
        json_object *top = find_top_node(s, nodes);
        const char *node = json_get_string(top, "node-name");
        if (!node || !get_index(s))
                return fail_replaced(s);
        TRY(remove_others(s, nodes, node));
        name_bitmap(s, json_get_string(s->args, "token"), "", name);
        TRY(domain_run_qmp(s->domain, "block-dirty-bitmap-add", describe_bitmap(node, name, false), NULL, s->err));
        *ret = JSON_OBJECT(J_STRING("node", node), J_STRING("index", get_index(s)),
                           J_BOOL01("has-parent", has_parent_bitmap(s, top)));
        return 0;
}

/* --- exporting the parent's bitmap */

/* NBD can export only a bitmap that does not record. The parent's must go on, in case this backup fails. */
static int copy_parent_bitmap(const Step *s, const char *node, const char *copy)
{
        json_object *actions = json_array(), *sources = json_array();
        char parent[NAME_SIZE];

        json_array_append(sources, json_string(name_bitmap(s, json_get_string(s->args, "parent"), "", parent)));
        json_array_append(actions, JSON_OBJECT(J_STRING("type", "block-dirty-bitmap-add"),
                                               J_VALUE("data", describe_bitmap(node, copy, true))));
        json_array_append(actions,
                          JSON_OBJECT(J_STRING("type", "block-dirty-bitmap-merge"),
                                      J_VALUE("data", JSON_OBJECT(J_STRING("node", node), J_STRING("target", copy),
                                                                  J_VALUE("bitmaps", sources)))));
        return domain_run_qmp(s->domain, "transaction", JSON_OBJECT(J_VALUE("actions", actions)), NULL, s->err);
}

/* The end of libvirt's backup stops its server, and so removes the export. */
static int op_export(const Step *s, json_object **ret)
{
        json_object *begun = json_get(s->args, "begun");
        const char *node = json_get_string(begun, "node");
        AUTO(freep) char *export = xasprintf("storaged-changes-%s", s->slot), *context = NULL;
        char copy[NAME_SIZE];

        if (!get_index(s) || !str_eq(get_index(s), json_get_string(begun, "index")))
                return fail_replaced(s);
        TRY(copy_parent_bitmap(s, node, name_bitmap(s, json_get_string(s->args, "token"), "-changes", copy)));
        json_object *bitmaps = json_array();
        json_array_append(bitmaps, json_string(copy));
        TRY(domain_run_qmp(s->domain, "block-export-add",
                           JSON_OBJECT(J_STRING("type", "nbd"), J_STRING("id", export), J_STRING("name", export),
                                       J_STRING("node-name", node), J_BOOLEAN("writable", false),
                                       J_VALUE("bitmaps", bitmaps)),
                           NULL, s->err));
        context = xasprintf("qemu:dirty-bitmap:%s", copy);
        *ret = JSON_OBJECT(J_STRING("export", export), J_STRING("context", context));
        return 0;
}

int bitmap_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                         struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *live = NULL;
        Step s = { domain, args, json_get_string(args, "disk") ?: "", .err = err };

        TRY(domain_read_xml(domain, 0, &live, err));
        s.disk = disk_xml_find(live, s.slot);
        return str_eq(op, "begin") ? op_begin(&s, ret) : op_export(&s, ret);
}
