/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how a mirror treats the graph of QEMU's block nodes below a disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/move/graph.h"

#define NODE(name, driver, more) "{'node-name':'" name "','drv':'" driver "'" more "}"
#define THREE(top, middle, more) "[" NODE("a", top, "") "," NODE("b", middle, more) "," NODE("c", "file", "") "]"
#define STACK "{'node-name':'a','parent':{'node-name':'b','parent':{'node-name':'c'}}}"
#define OVERLAY "{'node-name':'a','parent':{'node-name':'c'},'backing':{'node-name':'b'}}"

static const MoveDisk disk = { .from = "s:v", .source.stat.format = "qcow2" };

static void disks_that_a_mirror_would_change_are_refused(void **state)
{
        static const struct {
                const char *stats, *nodes, *reason;
        } cases[] = {
                { STACK, THREE("throttle", "qcow2", ",'encrypted':true"), "would decrypt" },
                { STACK, THREE("raw", "luks", ",'encrypted':true"), "would decrypt" },
                { OVERLAY, THREE("qcow2", "qcow2", ",'encrypted':true"), "would decrypt" },
                { STACK, THREE("throttle", "vdi", ""), "driver 'vdi'" },
                { STACK, THREE("qcow2", "blklogwrites", ""), "driver 'blklogwrites'" },
                { STACK, "[" NODE("a", "qcow2", "") "]", "has changed" },
                { "null", "[]", "has changed" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO_JSON *stats = json_tokener_parse(cases[i].stats), *nodes = json_tokener_parse(cases[i].nodes);
                struct storaged_error err = STORAGED_ERROR_INIT;
                DiskGraph g;

                if (graph_read(&disk, NULL, stats, nodes, &g, &err) >= 0 || !strstr(err.text, cases[i].reason))
                        fail_msg("%s: %s", cases[i].nodes, err.text);
        }
}

static void filters_stay_and_chains_are_recognized(void **state)
{
        static const struct {
                const char *nodes, *replaced, *dropped;
                bool is_chain;
        } cases[] = {
                { THREE("copy-on-read", "qcow2", ""), "b", NULL, false },
                { THREE("qcow2", "preallocate", ""), "a", "preallocate", false },
                { THREE("throttle", "qcow2", ",'file':'/v','backing_file':'/d/snap-s1-v'"), "b", NULL, true },
                { THREE("throttle", "qcow2", ",'file':'json:{}','backing_file':'snap-s1-v'"), "b", NULL, false },
                { THREE("throttle", "qcow2", ",'file':'/v','backing_file':'/snap/base-9'"), "b", NULL, false },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO_JSON *stats = json_tokener_parse(STACK), *nodes = json_tokener_parse(cases[i].nodes);
                struct storaged_error err = STORAGED_ERROR_INIT;
                DiskGraph g = { 0 };

                assert_int_equal(graph_read(&disk, NULL, stats, nodes, &g, &err), 0);
                assert_string_equal(g.replaced, cases[i].replaced);
                assert_string_equal(g.dropped ?: "", cases[i].dropped ?: "");
                assert_int_equal(g.is_chain, cases[i].is_chain);
        }
}

static void only_the_protocol_of_its_storage_is_plain(void **state)
{
        AUTO_JSON *stats = json_tokener_parse(STACK), *nodes = json_tokener_parse(THREE("qcow2", "nbd", ""));
        struct storaged_error err = STORAGED_ERROR_INIT;
        DiskGraph g = { 0 };

        (void) state;
        assert_int_equal(graph_read(&disk, "nbd", stats, nodes, &g, &err), 0);
        assert_int_equal(graph_read(&disk, "iscsi", stats, nodes, &g, &err), -EOPNOTSUPP);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(disks_that_a_mirror_would_change_are_refused),
                cmocka_unit_test(filters_stay_and_chains_are_recognized),
                cmocka_unit_test(only_the_protocol_of_its_storage_is_plain),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
