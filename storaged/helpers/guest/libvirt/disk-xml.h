/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The <disk> elements of libvirt's domain XML. */
#include <libvirt/libvirt.h>
#include <libxml/tree.h>
#include <storaged/error.h>

#include "wire/json.h"

DEFINE_CLEANUP(xmlDoc *, xmlFreeDoc)

/* These take NULL, and return what is borrowed, or NULL. xml_next() looks at `node` and its later siblings. */
xmlNode *xml_next(xmlNode *node, const char *name);
xmlNode *xml_child(const xmlNode *parent, const char *name);
const char *xml_get(const xmlNode *node, const char *attribute);
/* These take NULL, too. */
bool xml_set(xmlNode *node, const char *attribute, const char *value);
xmlNode *xml_add(xmlNode *parent, const char *name);
void xml_remove(xmlNode *node);
/* The caller frees it; NULL: out of memory. */
char *xml_to_text(xmlDoc *doc);

#define DISK_EACH(disk, doc)                                                                           \
        for (xmlNode *disk = xml_child(xml_child(xmlDocGetRootElement(doc), "devices"), "disk"); disk; \
             disk = xml_next(disk->next, "disk"))

/* The <disk> with that target, such as vda. Borrowed, or NULL. */
xmlNode *disk_xml_find(xmlDoc *doc, const char *target);
/* The path of the source's volume in that <pool>, which may be NULL. The caller frees it; NULL: it has none. */
char *disk_xml_path_in_pool(const xmlNode *pool, const xmlNode *source);
/* place_describe() for the source of a <disk> or <mirror>. */
int disk_xml_locate(virConnect *connection, const xmlNode *disk, json_object *places, json_object *ret);
int disk_xml_locate_source(virConnect *connection, const xmlNode *source, json_object *places, json_object *ret);
/* Points the disk to `target`: {"to": volume id, "path", "format", "slice"?: use only this many bytes}. */
int disk_xml_set_source(virConnect *connection, xmlNode *disk, json_object *target, struct storaged_error *err);
/* The text of a new <disk>. `args` is such a target, with "disk": vda, and the volume's "size". */
int disk_xml_describe_new(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
/* Replaces the <host> elements. `monitors`: mon_host of QEMU's URI, or NULL. */
int disk_xml_set_monitors(xmlNode *source, const char *monitors);
/* Lets QEMU cache all tables of a qcow2 <driver> or <format>, unless that has a limit of its own (decision 0076). */
bool disk_xml_cache_tables(xmlNode *format, uint64_t disk_bytes);
/* Whether its write errors reach the guest, or are ignored. */
bool disk_xml_never_pauses(const xmlNode *disk);
