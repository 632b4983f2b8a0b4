/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which properties count as added to Proxmox VE's schema by storaged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/proxmox/settings-rules.h"
#include "wire/json-literal.h"
#include "wire/json.h"

typedef enum Declaration { NO_PLUGIN, UNDECLARED, DECLARED, SECRET } Declaration;

static void add_plugin(Schema *schema, const char *type, const char *key, Declaration declaration)
{
        static const char text[] = "{\"abi\":1,\"naming\":\"file\",\"sharing\":\"always\",\"contents\":[\"images\"],"
                                   "\"default-contents\":[\"images\"],\"formats\":[\"raw\"],\"default-format\":\"raw\","
                                   "\"operations\":[],\"properties\":[]}";
        AUTO_JSON *description = NULL;

        assert_int_equal(json_parse(text, strlen(text), &description), 0);
        JSON_SET(description, J_STRING("name", type));
        if (declaration != UNDECLARED)
                json_array_append(json_get(description, "properties"),
                                  JSON_OBJECT(J_STRING("name", key), J_STRING("type", "string"),
                                              J_VALUE("secret", json_object_new_boolean(declaration == SECRET))));
        assert_int_equal(schema_add_plugin(schema, "/plugin.so", description, NULL), 0);
}

static bool is_added(const char *type, const char *key, Declaration declaration)
{
        AUTO(schema_freep) Schema *schema = NULL;

        assert_int_equal(schema_new(&schema), 0);
        if (declaration != NO_PLUGIN)
                add_plugin(schema, type, key, declaration);
        return pve_is_added_property(&(StorageConfig) { .type_name = (char *) type, .type = schema_find(schema, type) },
                                     key);
}

static void a_declared_property_is_added(void **state)
{
        (void) state;
        assert_true(is_added("lvm", "thin", DECLARED));
        assert_true(is_added("lvm", "thin-step", DECLARED));
        assert_true(is_added("rbd", "auto-repair", DECLARED));
        assert_true(is_added("iscsi", "portals", DECLARED));
        assert_true(is_added("zfs", "portals", DECLARED));
        assert_true(is_added("nvme", "portals", DECLARED));
        assert_true(is_added("iscsi", "username", DECLARED)); /* Proxmox VE has it only for other types */
}

static void a_new_property_needs_only_its_declaration(void **state)
{
        static const char *const types[] = { "lvm", "nfs", "nvmeof", "multipath" };

        (void) state;
        for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
                assert_true(is_added(types[i], "brand-new", DECLARED));
                assert_false(is_added(types[i], "brand-new", UNDECLARED));
        }
}

static void what_proxmox_defines_is_not_added(void **state)
{
        (void) state;
        assert_false(is_added("lvm", "vgname", DECLARED));
        assert_false(is_added("lvm", "base", DECLARED));
        assert_false(is_added("rbd", "username", DECLARED));
        assert_false(is_added("multipath", "content", DECLARED));
        assert_false(is_added("nvme", "target", DECLARED));
        /* Only some releases define these. */
        assert_false(is_added("lvm", "on-volume-remove", DECLARED));
        assert_false(is_added("nvmeof", "portals", DECLARED));
        assert_false(is_added("nvmeof", "subsysnqn", DECLARED));
        assert_false(is_added("nvmeof", "fast-io-fail-tmo", DECLARED));
        assert_false(is_added("glusterfs", "server2", DECLARED));
}

static void secrets_and_types_of_third_parties_are_not_added(void **state)
{
        (void) state;
        assert_false(is_added("iscsi", "password", SECRET));
        assert_false(is_added("vendor", "thin", DECLARED));
        assert_false(is_added("nvme", "hostnqn", NO_PLUGIN));
        assert_false(is_added("pbs", "brand-new", NO_PLUGIN));
}

static void without_the_plugin_an_unknown_property_may_be_added(void **state)
{
        (void) state;
        assert_true(is_added("rbd", "auto-repair", NO_PLUGIN));
        assert_true(is_added("iscsi", "portals", NO_PLUGIN));
        assert_false(is_added("rbd", "pool", NO_PLUGIN));
        assert_false(is_added("lvm", "on-volume-remove", NO_PLUGIN));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_declared_property_is_added),
                cmocka_unit_test(a_new_property_needs_only_its_declaration),
                cmocka_unit_test(what_proxmox_defines_is_not_added),
                cmocka_unit_test(secrets_and_types_of_third_parties_are_not_added),
                cmocka_unit_test(without_the_plugin_an_unknown_property_may_be_added),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
