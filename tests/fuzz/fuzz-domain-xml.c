/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the parser for libvirt's status file. Each disk must have an image, and the UUID must be safe in a file name.
 */
#include <assert.h>

#include "wire/domain-xml.h"
#include "wire/image/layer-link.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *xml = strndup((const char *) data, size);
        AUTO(domain_disks_deinit) DomainDisks d = { 0 };

        if (!xml || domain_xml_read_disks(xml, &d) < 0)
                return 0;
        (void) domain_xml_read_pid(xml);
        assert(domain_xml_read_copy(xml) != DOMAIN_COPY_NONE);
        assert(!domain_xml_has_source(xml, "/disk") || strstr(xml, "<source "));
        assert(!strchr(d.uuid, '/'));
        VEC_EACH (disk, &d.all)
                assert(disk->image && domain_disks_find(&d, disk->slot));
        (void) domain_xml_has_other_links(xml, xml);
        (void) domain_xml_has_other_links(xml, NULL);
        layer_links_to_paths(xml);
        assert(strlen(xml) <= size);
        return 0;
}
