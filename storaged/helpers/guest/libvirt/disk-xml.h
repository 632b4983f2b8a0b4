/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads and edits the <disk> elements of libvirt's domain XML. */
#include <libvirt/libvirt.h>
#include <libxml/tree.h>
#include <storaged/error.h>

#include "wire/json.h"

DEFINE_CLEANUP(xmlDoc *, xmlFreeDoc)

/*
 * The getters accept a NULL node, and return a borrowed result or NULL. xml_next() searches `node` and its later
 * siblings.
 */
xmlNode *xml_next(xmlNode *node, const char *name);
xmlNode *xml_child(const xmlNode *parent, const char *name);
const char *xml_get(const xmlNode *node, const char *attribute);
/* Returns the value of the attribute `first`, or else that of `second`, or NULL. */
const char *xml_get_either(const xmlNode *node, const char *first, const char *second);
/* The functions that change a node accept a NULL node. */
bool xml_set(xmlNode *node, const char *attribute, const char *value);
xmlNode *xml_add(xmlNode *parent, const char *name);
void xml_remove(xmlNode *node);
/* Returns the document as text, which the caller frees, or NULL if memory is short. */
char *xml_to_text(xmlDoc *doc);

#define DISK_EACH(disk, doc)                                                                           \
        for (xmlNode *disk = xml_child(xml_child(xmlDocGetRootElement(doc), "devices"), "disk"); disk; \
             disk = xml_next(disk->next, "disk"))

/* Iterates over the layers of a disk: the <disk> itself, and then each <backingStore>. */
#define LAYER_EACH(layer, top) \
        for (xmlNode *layer = (top); xml_child(layer, "source"); layer = xml_child(layer, "backingStore"))

#define NODE_SIZE 32 /* the size of a QEMU node's name */

/*
 * Writes libvirt's name for a layer's QEMU node to `buf`, and returns `buf`. `kind` is "format" or "storage", for
 * example.
 */
const char *disk_xml_name_node(const xmlNode *layer, const char *kind, char buf[static NODE_SIZE]);
/* Returns the <disk> with this target, such as vda, or NULL. The element is borrowed. */
xmlNode *disk_xml_find(xmlDoc *doc, const char *target);
/* Returns the path of the source's volume in a <pool>, or NULL. The caller frees the path. `pool` may be NULL. */
char *disk_xml_path_in_pool(const xmlNode *pool, const xmlNode *source);
/* Finds the volume behind the source of a <disk> or <mirror>, and describes it as place_describe() does. */
int disk_xml_locate(virConnect *connection, const xmlNode *disk, json_object *places, json_object *ret);
int disk_xml_locate_source(virConnect *connection, const xmlNode *source, json_object *places, json_object *ret);
/* Returns {"layers": [{"format"?, "path"?, "volume"?, "data-file"?}], "closed": whether the last has no backing file}.
 */
json_object *disk_xml_describe_chain(virConnect *connection, xmlNode *disk, json_object *places);
/* Sets the disk's format, and removes the options that libvirt allows only with qcow2. */
void disk_xml_set_format(xmlNode *disk, const char *format);
/*
 * Points the disk to `target`: {"to": volume id, "path", "format", "slice"?: use only this many bytes, "encrypted"?:
 * the data is still encrypted as before}.
 */
int disk_xml_set_source(virConnect *connection, xmlNode *disk, json_object *target, struct storaged_error *err);
/* Returns the XML of a new <disk>. `args` is a target for disk_xml_set_source(), with "disk" (vda) and "size". */
int disk_xml_describe_new(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
/*
 * Replaces the <host> elements with the addresses of Ceph's monitors. `monitors` is the value of mon_host in QEMU's
 * URI, or NULL.
 */
int disk_xml_set_monitors(xmlNode *source, const char *monitors);
/* Returns the <driver> of a <disk>, or the <format> of another layer. */
xmlNode *disk_xml_get_format(const xmlNode *layer);
/* Returns the bytes of the layer's <metadata_cache>, or 0. The XML must come from libvirt, which uses no other unit. */
uint64_t disk_xml_get_cache(const xmlNode *layer);
/* Whether the layer has a <metadata_cache> that the administrator has set. */
bool disk_xml_has_own_cache(const xmlNode *layer, uint64_t disk_bytes);
/*
 * Lets QEMU cache all tables of a qcow2 layer (decision 0112). If the administrator has set a size for the layer, or
 * for the disk's present `top` layer, that size is used instead. `top` may be NULL. Returns false if memory is short.
 */
bool disk_xml_cache_tables(xmlNode *layer, const xmlNode *top, uint64_t disk_bytes);
/* Whether the disk's write errors reach the guest or are ignored, instead of pausing the guest. */
bool disk_xml_never_pauses(const xmlNode *disk);
