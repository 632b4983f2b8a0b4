/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what the core derives from the traits of a storage's type, and what it assumes for a type without traits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/proc.h"
#include "core/config/traits.h"

static Schema *schema;
static Config *config;

static const char storages[] = "dir: top\n\tpath /srv\n\ndir: inner\n\tpath /srv/vms\n\ndir: beside\n\tpath /srv2\n\n"
                               "nfs: v3\n\tserver a\n\texport /e\n\toptions soft,vers=3\n\n"
                               "nfs: v42\n\tserver a\n\texport /e/sub\n\toptions vers=4.2\n\n"
                               "nfs: far\n\tserver b\n\texport /e\n\n"
                               "lvm: plain\n\tvgname vg\n\nlvm: chain\n\tvgname vg\n\tsnapshot-as-volume-chain 1\n\n"
                               "lvmthin: thin\n\tvgname vg\n\tthinpool data\n\n"
                               "rbd: ceph\n\tmonhost m1 m2\n\nrbd: space\n\tpool p\n\tnamespace n\n\n"
                               "zfspool: tank\n\tpool tank\n\n"
                               "unknown: tree\n\tpath /t\n\nunknown: group\n\tvgname other\n\n"
                               "silent: flat\n\tpath /f\n\nfuture: new\n\tpath /n\n";

static int add_plugin(const char *name, const char *more, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *o = NULL;
        int r = str_printf(&text,
                           "{\"abi\":1,\"name\":\"%s\",\"naming\":\"lvm\",\"sharing\":\"flag\","
                           "\"contents\":[\"images\"],"
                           "\"default-contents\":[\"images\"],\"formats\":[\"raw\"],\"default-format\":\"raw\","
                           "\"properties\":[{\"name\":\"path\",\"type\":\"standard\"}]%s}",
                           name, more);

        assert_int_equal(r, 0);
        assert_int_equal(json_parse(text, strlen(text), &o), 0);
        return schema_add_plugin(schema, "/p.so", o, err);
}

static int setup(void **state)
{
        static const char future[] = ",\"traits\":{\"flags\":[\"of-a-later-release\",\"mounted\"],"
                                     "\"location\":\"/dev/x/{storage}\",\"qemu-protocol\":\"nbd\"}";
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        assert_int_equal(schema_new(&schema), 0);
        assert_int_equal(add_plugin("silent", "", &err), 0);
        assert_int_equal(add_plugin("future", future, &err), 0);
        return config_parse(schema, storages, strlen(storages), &config);
}

static int teardown(void **state)
{
        (void) state;
        config_free(config);
        schema_free(schema);
        return 0;
}

static const StorageConfig *S(const char *id)
{
        assert_non_null(config_find(config, id));
        return config_find(config, id);
}

static void assert_location(const char *id, const char *expected)
{
        AUTO(freep) char *location = NULL;

        assert_int_equal(storage_expand(S(id), storage_get_traits(S(id))->location, &location), expected ? 0 : -ENOENT);
        assert_string_equal(location ?: "", expected ?: "");
}

static void locations_come_from_the_properties(void **state)
{
        (void) state;
        assert_location("v3", "/mnt/pve/v3");
        assert_location("thin", "/dev/vg");
        assert_location("ceph", "rbd:rbd/");
        assert_location("space", "rbd:p/n");
        assert_location("new", "/dev/x/new");
        assert_location("tank", NULL);
}

static void a_type_that_declares_nothing_is_granted_nothing(void **state)
{
        (void) state;
        assert_location("tree", "/t");
        assert_location("flat", "/f");
        assert_location("group", "/dev/other");
        assert_int_equal(storage_get_traits(S("tree"))->flags, STORAGED_TRAIT_CONTENT_DIRS);
        assert_int_equal(storage_get_traits(S("flat"))->flags, 0);
        assert_int_equal(storage_get_traits(NULL)->flags, 0);
        assert_null(storage_get_qemu_driver(S("flat"), "nbd://host/disk"));
}

static void some_answers_follow_from_the_naming_scheme(void **state)
{
        (void) state;
        assert_true(storage_has_files(S("top")));
        assert_false(storage_has_files(S("plain")));
        assert_false(storage_has_files(S("tree"))); /* its type is unknown */
        assert_false(storage_has_files(NULL));
        assert_true(storage_depends_on_server(S("v3")));
        assert_true(storage_depends_on_server(S("ceph")));
        assert_false(storage_depends_on_server(S("top")));
        assert_true(storage_has_raw_by_name(S("chain")));
        assert_false(storage_has_raw_by_name(S("top")));
        assert_int_equal(storage_get_default_format(S("plain")), STORAGED_FORMAT_RAW);
        assert_int_equal(storage_get_default_format(S("chain")), STORAGED_FORMAT_QCOW2);
}

static void only_numbered_images_hide_their_renames(void **state)
{
        static const char inode[] = ",\"actions\":[{\"name\":\"inode\",\"description\":\"x\"}]";
        struct storaged_error err = STORAGED_ERROR_INIT;
        StorageConfig s = { 0 };
        Type type;

        (void) state;
        assert_int_equal(add_plugin("numbered", inode, &err), 0);
        type = *schema_find(schema, "numbered");
        s.type = &type;
        assert_true(storage_numbers_disks(&s));
        assert_false(storage_hides_renames(&s));
        type.naming = STORAGED_NAMING_RBD;
        assert_true(storage_hides_renames(&s));
        assert_false(storage_hides_renames(S("ceph"))); /* no plugin gives it the action */
        assert_false(storage_numbers_disks(NULL));
}

static void qemu_opens_a_path_by_its_form_and_the_protocol(void **state)
{
        (void) state;
        assert_string_equal(storage_get_qemu_driver(S("top"), "/dev/shm/disk"), "file");
        assert_string_equal(storage_get_qemu_driver(S("ceph"), "/dev/rbd0"), "host_device");
        assert_string_equal(storage_get_qemu_driver(S("ceph"), "rbd:rbd/vm-1-disk-0"), "rbd");
        assert_string_equal(storage_get_qemu_driver(S("new"), "nbd://host/disk"), "nbd");
}

static void some_answers_depend_on_the_definition(void **state)
{
        (void) state;
        assert_false(storage_can_punch_holes(S("v3")));
        assert_true(storage_can_punch_holes(S("v42")) && storage_can_punch_holes(S("far")) &&
                    storage_can_punch_holes(NULL));
        assert_false(storage_can_hold_snapshots(S("plain")));
        assert_true(storage_can_hold_snapshots(S("chain")) && storage_can_hold_snapshots(S("thin")));
}

static void storages_overlap_by_path_or_source(void **state)
{
        (void) state;
        assert_true(storage_overlaps(S("top"), S("inner")) && storage_overlaps(S("inner"), S("top")));
        assert_true(storage_overlaps(S("v3"), S("v42")) && storage_overlaps(S("plain"), S("chain")));
        assert_false(storage_overlaps(S("top"), S("beside")) || storage_overlaps(S("v3"), S("far")));
        assert_false(storage_overlaps(S("plain"), S("thin")) || storage_overlaps(S("ceph"), S("space")));
}

static void unknown_traits_are_ignored_and_broken_ones_refused(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        assert_int_equal(storage_get_traits(S("new"))->flags, STORAGED_TRAIT_MOUNTED);
        assert_int_equal(add_plugin("broken", ",\"traits\":{\"location\":\"{path\"}", &err), -EINVAL);
        assert_non_null(strstr(err.text, "trait 'location'"));
}

static void members_beyond_the_declared_size_are_not_read(void **state)
{
        const struct storaged_traits t = { offsetof(struct storaged_traits, servers), STORAGED_TRAIT_LUNS, "/a", "b" };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) state;
        traits_write(&t, &b);
        assert_string_equal(b.data, "{\"flags\":[\"luns\"],\"location\":\"/a\"}");
}

/*
 * Checks that each plugin declares the same traits as the core's built-in table, so that a node answers the same
 * whether or not it has the plugin.
 */
static void our_plugins_agree_with_the_table(void **state)
{
        static const char *const types[] = { "cephfs", "cifs", "dir", "lvm", "lvmthin", "nfs", "rbd" };
        const char *build = getenv("STORAGED_BUILD") ?: "build";

        (void) state;
        for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
                struct storaged_traits known = *schema_find(schema, types[i])->traits;
                AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
                AUTO(freep) char *daemon = NULL;
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
                AUTO_JSON *declared = NULL, *expected = NULL;
                ProcSpec spec = PROC_SPEC_INIT;
                const char *text;

                assert_int_equal(str_printf(&daemon, "%s/storaged", build), 0);
                spec.argv = (const char *const[]) { daemon, "--dump-plugin", types[i], NULL };
                assert_int_equal(proc_run(&spec, &result, NULL), 0);
                text = strchr(result.out, '\n') ?: ""; /* skips the line with the plugin's path */
                assert_int_equal(json_parse(text, strlen(text), &declared), 0);
                known.size = sizeof(known);
                /* The built-in table omits this trait on purpose, because older plugins would otherwise inherit it. */
                known.flags |= STORAGED_TRAIT_HOST_STREAMS;
                if (strstr(text, "volume-locks"))
                        known.flags |= STORAGED_TRAIT_VOLUME_LOCKS;
                if ((known.flags & STORAGED_TRAIT_CONTENT_DIRS) || str_eq(types[i], "lvm") || str_eq(types[i], "rbd"))
                        known.flags |= STORAGED_TRAIT_LOOSE_FILES;
                if (str_eq(types[i], "lvm"))
                        known.flags |= STORAGED_TRAIT_ACTIVATION_LOCKS | STORAGED_TRAIT_ZEROES_NEW_SPACE;
                if (str_eq(types[i], "rbd"))
                        known.flags |= STORAGED_TRAIT_EXPORT_SNAPSHOTS;
                traits_write(&known, &b);
                assert_int_equal(json_parse(b.data, b.len, &expected), 0);
                assert_string_equal(json_text(json_get(declared, "traits")), json_text(expected));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(locations_come_from_the_properties),
                cmocka_unit_test(a_type_that_declares_nothing_is_granted_nothing),
                cmocka_unit_test(qemu_opens_a_path_by_its_form_and_the_protocol),
                cmocka_unit_test(some_answers_depend_on_the_definition),
                cmocka_unit_test(some_answers_follow_from_the_naming_scheme),
                cmocka_unit_test(only_numbered_images_hide_their_renames),
                cmocka_unit_test(storages_overlap_by_path_or_source),
                cmocka_unit_test(unknown_traits_are_ignored_and_broken_ones_refused),
                cmocka_unit_test(members_beyond_the_declared_size_are_not_read),
                cmocka_unit_test(our_plugins_agree_with_the_table),
        };

        return cmocka_run_group_tests_name("traits", tests, setup, teardown);
}
