/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that a link to a layer counts as its volume, and when a definition's link differs from the guest's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/alloc.h"
#include "wire/domain-xml.h"
#include "wire/image/layer-link.h"

#define PLAIN "/dev/ibm/vm-1-disk-0.qcow2"
#define SET LAYER_LINKS "/ibm@vm-1-disk-0.qcow2@"
#define START SET "start/vm-1-disk-0.qcow2"
#define NEWER SET "Ab-Cd.0/vm-1-disk-0.qcow2"

#define SOURCE(path) "<source dev='" path "'/>"
#define BELOW(path) "<backingStore type='block'>" SOURCE(path) "</backingStore>"
#define DOMAIN(slot, layers) \
        "<domain type='kvm'><devices><disk type='block'>" layers "<target dev='" slot "'/></disk></devices></domain>"

static void a_link_stands_for_its_volume(void **state)
{
        static const struct {
                const char *link, *path;
                bool is_layer;
        } cases[] = {
                { START, PLAIN, true },
                { SET "start/snap_vm-1-disk-0_monday.qcow2", PLAIN, true },
                { SET "AbCd", PLAIN, true },
                { LAYER_DETOUR NEWER, PLAIN, true },
                { SET "start/base-2-disk-0.qcow2", "/dev/ibm/base-2-disk-0.qcow2", false },
                { PLAIN, PLAIN, false },
                { LAYER_LINKS "/ibm/x@y@z", LAYER_LINKS "/ibm/x@y@z", false },
                { LAYER_LINKS "/ibm@@start", LAYER_LINKS "/ibm@@start", false },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                AUTO(freep) char *path = xstrdup(cases[i].link);

                assert_int_equal(layer_is_link(path), cases[i].is_layer);
                layer_link_to_path(path);
                assert_string_equal(path, cases[i].path);
        }
}

static void a_definition_loses_its_links_and_the_layers_below_them(void **state)
{
        char xml[] = "  <description>" START "</description>\n"
                     "  <disk>\n"
                     "    <source dev='" NEWER "'>\n"
                     "      <seclabel/>\n"
                     "    </source>\n"
                     "    <backingStore>\n"
                     "      <source dev='" START "'/>\n"
                     "      <backingStore/>\n"
                     "    </backingStore>\n"
                     "    <target dev='vda'/>\n"
                     "  </disk>\n"
                     "  <disk>\n"
                     "    <source file='/overlay'/>\n"
                     "    <backingStore>\n"
                     "      <source dev=\"" START "\"/>\n"
                     "      <backingStore/>\n"
                     "    </backingStore>\n"
                     "  </disk>";

        (void) state;
        layer_links_to_paths(xml);
        assert_string_equal(xml, "  <description>" START "</description>\n"
                                 "  <disk>\n"
                                 "    <source dev='" PLAIN "'>\n"
                                 "      <seclabel/>\n"
                                 "    </source>\n"
                                 "    <target dev='vda'/>\n"
                                 "  </disk>\n"
                                 "  <disk>\n"
                                 "    <source file='/overlay'/>\n"
                                 "    <backingStore>\n"
                                 "      <source dev=\"" PLAIN "\"/>\n"
                                 "    </backingStore>\n"
                                 "  </disk>");
}

static void neither_a_snapshot_nor_its_merge_is_a_switch(void **state)
{
        static const char merging[] = DOMAIN("vda", SOURCE(NEWER) BELOW(START) "<mirror x>" SOURCE(START) "</mirror>");
        AUTO(domain_disks_deinit) DomainDisks disks = { 0 };

        (void) state;
        assert_int_equal(domain_xml_has_switched(DOMAIN("vda", SOURCE(PLAIN)), merging), 0);
        assert_int_equal(domain_xml_has_switched(merging, DOMAIN("vda", SOURCE("/overlay") BELOW(NEWER))), 1);
        assert_int_equal(domain_xml_read_disks(merging, &disks), 0);
        assert_null(domain_disks_find(&disks, "vda")->mirror);
}

static void a_definition_needs_the_link_of_its_running_guest(void **state)
{
        static const struct {
                const char *stored, *status;
                bool differs;
        } cases[] = {
                { DOMAIN("vda", SOURCE(PLAIN)), NULL, false },
                { DOMAIN("vda", SOURCE(START)), NULL, true },
                { DOMAIN("vda", SOURCE("/overlay") BELOW(START)), NULL, true },
                { DOMAIN("vda", SOURCE(NEWER)), DOMAIN("vda", SOURCE(NEWER) BELOW(START)), false },
                { DOMAIN("vda", SOURCE(START)), DOMAIN("vda", SOURCE(NEWER) BELOW(START)), true },
                { DOMAIN("vda", SOURCE(NEWER) BELOW(START)), DOMAIN("vda", SOURCE(NEWER) BELOW(START)), true },
                { DOMAIN("vda", SOURCE(PLAIN)), DOMAIN("vda", SOURCE(START)), true },
                { DOMAIN("vda", SOURCE(START)), DOMAIN("vda", SOURCE(PLAIN)), true },
                { DOMAIN("vdb", SOURCE(PLAIN)), DOMAIN("vda", SOURCE(START)), false },
                { DOMAIN("vda", SOURCE("/dev/other")), DOMAIN("vda", SOURCE(START)), false },
                { DOMAIN("vda", SOURCE("/overlay") BELOW(START)), DOMAIN("vda", SOURCE("/overlay") BELOW(START)),
                  false },
                { DOMAIN("vda", SOURCE(START)), DOMAIN("vda", SOURCE("/overlay") BELOW(START)), true },
                { DOMAIN("vda", SOURCE(START)), DOMAIN("vda", SOURCE(LAYER_PARKING "0") BELOW(START)), false },
                { DOMAIN("vda", SOURCE(LAYER_DETOUR START)), DOMAIN("vda", SOURCE(START)), false },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++)
                if (domain_xml_has_other_links(cases[i].stored, cases[i].status) != cases[i].differs)
                        fail_msg("case %zu", i);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_link_stands_for_its_volume),
                cmocka_unit_test(a_definition_loses_its_links_and_the_layers_below_them),
                cmocka_unit_test(neither_a_snapshot_nor_its_merge_is_a_switch),
                cmocka_unit_test(a_definition_needs_the_link_of_its_running_guest),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
