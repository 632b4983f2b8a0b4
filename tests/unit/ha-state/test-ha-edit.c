/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests edits of the HA configuration files below ha/. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/ha-state/rules/edit.h"

#define PAIR(key_, value_) .pairs = &(struct storaged_pair) { key_, value_ }, .n_pairs = 1

static char resources[] = "# mine\nvm: 1\n\tgroup g\n\nvm: 2\n\nvm: 3\n", groups[] = "group: g\n\tnodes n1\n",
            rules[] = "resource-affinity: a\n\tresources vm:1,vm:2\n\taffinity negative\n\n"
                      "node-affinity: b\n\tresources vm:2,vm:3\n\tnodes n2\n";

/* Applies an edit. `expected` is a part of the error message, or on success the whole new text of `file`. */
static void check(HaEdit edit, int code, enum ha_file file, const char *expected)
{
        static const char *const nodes[] = { "n1", "n2", "n3" };
        char *const texts[] = { resources, groups, rules };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(ha_config_deinit) HaConfig config = { 0 };
        AUTO(ha_policy_deinit) HaPolicy policy = { 0 };
        StrBuf next[HA_FILE_MAX] = { 0 };

        for (enum ha_file i = 0; i < HA_FILE_MAX; i++)
                assert_int_equal(ha_config_parse(&config, i, texts[i], strlen(texts[i])), 0);
        assert_int_equal(ha_policy_init(&policy, &config, nodes, 3, &err), 0);
        assert_int_equal(ha_edit_apply(&edit, texts, &policy, next, &err), code);
        if (code == 0 || !strstr(err.text, expected))
                assert_string_equal(code < 0 ? err.text : next[file].data, expected);
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                strbuf_deinit(&next[i]);
}

static void other_lines_stay(void **state)
{
        (void) state;
        check((HaEdit) { HA_EDIT_SET, .id = "vm:1", PAIR("comment", "a: 5%\nvm: 9"), .unset = "group" }, 0,
              HA_FILE_RESOURCES, "# mine\nvm: 1\n\tcomment a%3A 5%25%0Avm%3A 9\n\nvm: 2\n\nvm: 3\n");
        check((HaEdit) { HA_EDIT_ADD, .id = "unit:web", PAIR("state", "enabled") }, 0, HA_FILE_RESOURCES,
              "# mine\nvm: 1\n\tgroup g\n\nvm: 2\n\nvm: 3\n\nunit: web\n\tstate started\n\n");
}

static void removal_purges_rules(void **state)
{
        (void) state;
        check((HaEdit) { HA_EDIT_REMOVE, .id = "vm:2" }, 0, HA_FILE_RULES, rules);
        check((HaEdit) { HA_EDIT_REMOVE, .id = "vm:2", .purges = true }, 0, HA_FILE_RULES,
              "node-affinity: b\n\tnodes n2\n\tresources vm:3\n");
}

static void mistakes_are_refused(void **state)
{
        (void) state;
        check((HaEdit) { HA_EDIT_ADD, .id = "vm:1" }, -EEXIST, 0, "resource ID 'vm:1' already defined");
        check((HaEdit) { HA_EDIT_SET, .id = "vm:9" }, -ENOENT, 0, "no such resource 'vm:9'");
        check((HaEdit) { HA_EDIT_SET, .id = "vm:1", .digest = "0" }, -EINVAL, 0, "modified configuration");
        check((HaEdit) { HA_EDIT_SET, .id = "vm:1", .type = "unit" }, -EINVAL, 0, "has the type vm");
        check((HaEdit) { HA_EDIT_SET, .id = "vm:1", PAIR("state", "on") }, -EINVAL, 0, "invalid state 'on'");
        check((HaEdit) { HA_EDIT_SET, .id = "vm:1", PAIR("group", "g\n\nvm: 9") }, -EINVAL, 0, "control character");
        check((HaEdit) { HA_EDIT_SET, .id = "vm:1", PAIR("group", "h") }, -EINVAL, 0, "no such group");
        check((HaEdit) { HA_EDIT_REMOVE, HA_FILE_GROUPS, "g" }, -EBUSY, 0, "used by service 'vm:1'");
        check((HaEdit) { HA_EDIT_SET, HA_FILE_GROUPS, "g", .unset = "nodes" }, -EINVAL, 0, "'nodes' is missing");
        check((HaEdit) { HA_EDIT_SET, HA_FILE_RULES, "b", PAIR("nodes", "n9") }, -EINVAL, 0, "not in the cluster");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(other_lines_stay),
                cmocka_unit_test(removal_purges_rules),
                cmocka_unit_test(mistakes_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
