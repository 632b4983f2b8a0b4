/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The names and the manifests of guests' backups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/alloc.h"
#include "wire/backup-manifest.h"
#include "wire/backup-name.h"

#define UUID "9f0e0f5e-1111-4222-8333-444455556666"
#define STEM "backup-web-20270103T020000Z-" UUID
#define DISK(slot) "{\"slot\":\"" slot "\",\"size\":512,\"file-size\":9,\"checksum\":\"00\"}"
#define XML "{\"kind\":\"xml\",\"sha1\":\"00\"}"

static void a_name_has_the_guest_and_the_time(void **state)
{
        char file[GUEST_BACKUP_NAME_SIZE], long_name[200] = "";
        GuestBackupName name;

        (void) state;
        guest_backup_name_format("web", UUID, 1798941600, "", file);
        assert_string_equal(file, STEM ".json");
        assert_true(guest_backup_name_parse("nas:backup/" STEM ".json", &name));
        assert_string_equal(name.guest, "web");
        assert_string_equal(name.uuid, UUID);
        assert_int_equal(name.time, 1798941600);
        assert_string_equal(name.excluded, "");

        guest_backup_name_format("Z-without-vda", UUID, 1798941600, "vdb-vdc", file);
        assert_string_equal(file, "backup-Z-without-vda-20270103T020000Z-" UUID "-without-vdb-vdc.json");
        assert_true(guest_backup_name_parse(file, &name));
        assert_string_equal(name.guest, "Z-without-vda");
        assert_string_equal(name.excluded, "vdb-vdc");

        guest_backup_name_format("../a b.c", UUID, 1798941600, "", file);
        assert_true(guest_backup_name_parse(file, &name));
        assert_string_equal(name.guest, "___a_b_c");
        memset(long_name, 'x', sizeof(long_name) - 1);
        guest_backup_name_format(long_name, UUID, 1798941600, "", file);
        assert_true(guest_backup_name_parse(file, NULL));
}

static void other_files_are_no_backups(void **state)
{
        static const char *const names[] = { "settings.json",
                                             STEM ".json.partial",
                                             STEM ".xml",
                                             STEM "-without-.json",
                                             STEM "-copy.json",
                                             "backup-web-20270103T020000Z-9f",
                                             "backup--20270103T020000Z-" UUID ".json",
                                             "backup-a.b-20270103T020000Z-" UUID ".json",
                                             "backup-web-20270231T020000Z-" UUID ".json" };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                assert_false(guest_backup_name_parse(names[i], NULL));
        assert_true(guest_backup_has_file(STEM ".json", STEM ".vda.qcow2"));
        assert_false(guest_backup_has_file(STEM ".json", STEM "-copy.vda.qcow2"));
}

#define LAYER_STEM "layer-web-20270103T020000Z-" UUID
#define LAYERED(unread, stem)                                                                                   \
        "{\"slot\":\"vda\",\"size\":512,\"file-size\":1,\"checksum\":\"0\",\"unread\":" #unread ",\"layers\":[" \
        "{\"file\":\"" stem ".vda.qcow2\",\"file-size\":1,\"checksum\":\"0\"}]}"

static int read_manifest(int version, const char *disks, const char *files)
{
        AUTO(freep)
        char *text =
                xasprintf("{\"version\":%d,\"name\":\"web\",\"uuid\":\"" UUID "\",\"node\":\"n1\",\"time\":1798941600,"
                          "\"disks\":[%s],\"files\":[%s]}",
                          version, disks, files);
        AUTO(manifest_deinit) Manifest manifest = { 0 };
        AUTO_JSON *parsed = NULL;

        assert_int_equal(json_parse(text, strlen(text), &parsed), 0);
        return manifest_from_json(parsed, &manifest);
}

static void a_manifest_is_checked(void **state)
{
        (void) state;
        assert_int_equal(read_manifest(1, DISK("vda") "," DISK("sdb"), XML), 0);
        assert_int_equal(read_manifest(3, DISK("vda"), XML), -EOPNOTSUPP);
        assert_int_equal(read_manifest(1, DISK("../x"), XML), -EBADMSG);
        assert_int_equal(read_manifest(1, DISK("vda") "," DISK("vda"), XML), -EBADMSG);
        assert_int_equal(read_manifest(1, DISK("vda"), ""), -EBADMSG);
        assert_int_equal(read_manifest(1, DISK("vda"), XML "," XML), -EBADMSG);
}

static void a_layer_is_named_after_its_backup(void **state)
{
        static const char *const others[] = { STEM ".vda.qcow2",
                                              LAYER_STEM ".qcow2",
                                              LAYER_STEM ".vda.qcow2.partial",
                                              "layer-x/../" STEM ".vda.qcow2",
                                              "layer-web.vda.qcow2",
                                              "layer-" };
        char layer[GUEST_BACKUP_LAYER_SIZE], manifest[GUEST_BACKUP_NAME_SIZE];

        (void) state;
        guest_backup_name_layer(STEM ".json", "vda", layer);
        assert_string_equal(layer, LAYER_STEM ".vda.qcow2");
        assert_true(guest_backup_parse_layer(layer, manifest));
        assert_string_equal(manifest, STEM ".json");
        assert_false(guest_backup_has_file(manifest, layer));
        for (size_t i = 0; i < ELEMENTSOF(others); i++)
                assert_false(guest_backup_parse_layer(others[i], manifest));
}

static void the_layers_of_a_manifest_are_checked(void **state)
{
        (void) state;
        assert_int_equal(read_manifest(2, LAYERED(0, LAYER_STEM), XML), 0);
        assert_int_equal(read_manifest(1, LAYERED(0, LAYER_STEM), XML), -EBADMSG);
        assert_int_equal(read_manifest(2, LAYERED(1, LAYER_STEM), XML), -EBADMSG);
        assert_int_equal(read_manifest(2, LAYERED(0, "../images/100/disk"), XML), -EBADMSG);
        assert_int_equal(read_manifest(2, LAYERED(0, "layer-web-20280103T020000Z-" UUID), XML), -EBADMSG);
        assert_int_equal(
                read_manifest(2, LAYERED(0, "layer-web-20270103T020000Z-00000000-1111-4222-8333-444455556666"), XML),
                -EBADMSG);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_name_has_the_guest_and_the_time),
                cmocka_unit_test(other_files_are_no_backups),
                cmocka_unit_test(a_manifest_is_checked),
                cmocka_unit_test(a_layer_is_named_after_its_backup),
                cmocka_unit_test(the_layers_of_a_manifest_are_checked),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
