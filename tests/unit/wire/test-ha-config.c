/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests parsing the HA files below ha/, and the option `ha` of datacenter.cfg. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/macro.h"
#include "wire/config/datacenter.h"
#include "wire/config/ha-config.h"

static void parse(HaConfig *c, enum ha_file file, const char *text)
{
        assert_int_equal(ha_config_parse(c, file, text, strlen(text)), 0);
}

static void resources_have_the_defaults_of_proxmox(void **state)
{
        AUTO(ha_config_deinit) HaConfig c = { 0 };
        const HaSection *s;

        (void) state;
        parse(&c, HA_FILE_RESOURCES,
              "vm: 101\n\tcomment caf%C3%A9%3A 100%\n\tgroup near\n\tmax_restart 0\n\tmax_relocate 3\n\tfailback 0\n"
              "\tstate disabled\n\tdomain web\n\tauto-rebalance 0\n\n"
              "vm: 100\n\nunit: db@1.service\r\n\tstate enabled\r\n\tvolumes san:a,san:b\r\n\tcomment %ff\r\n");
        assert_int_equal(c.ignored[HA_FILE_RESOURCES].n, 0);
        s = ha_config_find(&c, HA_FILE_RESOURCES, "vm:100");
        assert_true(s->request == HA_REQUEST_STARTED && s->max_restart == 1 && s->max_relocate == 1 && s->has_failback);
        s = ha_config_find(&c, HA_FILE_RESOURCES, "vm:101");
        assert_true(s->request == HA_REQUEST_DISABLED && s->max_restart == 0 && s->max_relocate == 3 &&
                    !s->has_failback);
        assert_string_equal(s->comment, "caf\xc3\xa9: 100%");
        assert_string_equal(s->group, "near");
        assert_string_equal(s->domain, "web");
        s = ha_config_find(&c, HA_FILE_RESOURCES, "unit:db@1.service");
        assert_true(s->type == HA_TYPE_UNIT && s->request == HA_REQUEST_STARTED && s->volumes.n == 2);
        assert_string_equal(s->comment, "%ff");
        assert_null(ha_config_find(&c, HA_FILE_RESOURCES, "vm:102"));
}

static void groups_and_rules_are_read(void **state)
{
        AUTO(ha_config_deinit) HaConfig c = { 0 };
        const HaSection *s;

        (void) state;
        parse(&c, HA_FILE_GROUPS, "group: near\n\tnodes n1:2,n2\n\tnofailback 1\n\trestricted 1\n");
        parse(&c, HA_FILE_RULES,
              "resource-affinity: z\n\taffinity negative\n\tresources vm:101,100\n\tdisable\n\n"
              "node-affinity: a\n\tnodes n3\n\tresources ct:5,vm:100\n\tstrict 0\n");
        assert_int_equal(c.ignored[HA_FILE_GROUPS].n + c.ignored[HA_FILE_RULES].n, 0);
        s = ha_config_find(&c, HA_FILE_GROUPS, "near");
        assert_true(s->is_strict && !s->has_failback && s->nodes.n == 2);
        assert_true(s->nodes.items[0].priority == 2 && s->nodes.items[1].priority == 0);
        s = &c.files[HA_FILE_RULES].items[0];
        assert_true(str_eq(s->id, "z") && s->is_negative && s->is_disabled);
        assert_string_equal(s->resources.items[0], "vm:100");
        assert_false(ha_config_find(&c, HA_FILE_RULES, "a")->is_strict);
}

static void each_mistake_is_reported_with_its_line(void **state)
{
        static const struct {
                enum ha_file file;
                const char *text;
                size_t n_sections;
                unsigned line;
                const char *words;
        } cases[] = {
                { HA_FILE_RESOURCES, "ct: 100\n\tstate started\n", 0, 1, "ct '100': unsupported type" },
                { HA_FILE_RESOURCES, "vm: ../x\n", 0, 1, "invalid id" },
                { HA_FILE_RESOURCES, "unit: --now\n", 0, 1, "invalid id" },
                { HA_FILE_RESOURCES, "vm: 100\n\tmax_restart -1\n", 1, 2, "invalid max_restart '-1'" },
                { HA_FILE_RESOURCES, "vm: 100\n\tvolumes a:b\n", 1, 2, "unknown key 'volumes'" },
                { HA_FILE_RESOURCES, "vm: 100\n\tgroup a\n\tgroup b\n", 1, 3, "set twice" },
                { HA_FILE_RESOURCES, "vm: 100\n\nvm: 100\n", 1, 3, "already defined in line 1" },
                { HA_FILE_RESOURCES, "state started\n", 0, 1, "neither a section header" },
                { HA_FILE_GROUPS, "group: g\n", 0, 1, "'nodes' is missing" },
                { HA_FILE_GROUPS, "group: g\n\tnodes n1:1,n1:2\n", 0, 2, "each node once" },
                { HA_FILE_GROUPS, "group: g\n\tnodes n1:1001\n", 0, 2, "the section is ignored" },
                { HA_FILE_RULES, "resource-affinity: r\n\tresources vm:a,vm:b\n", 0, 1, "'affinity' is missing" },
                { HA_FILE_RULES, "resource-affinity: r\n\tresources vm:a\n\taffinity positive\n", 0, 1,
                  "at least two" },
                { HA_FILE_RULES, "node-affinity: r\n\tresources 100,vm:100\n\tnodes a\n", 0, 2, "each resource once" },
                { HA_FILE_RULES, "node-affinity: r\n\tresources 100\n\tnodes a:1\n\taffinity negative\n", 0, 1,
                  "no priorities" },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                AUTO(ha_config_deinit) HaConfig c = { 0 };
                const IgnoredLines *ignored = &c.ignored[cases[i].file];

                parse(&c, cases[i].file, cases[i].text);
                assert_int_equal(c.files[cases[i].file].n, cases[i].n_sections);
                assert_int_equal(ignored->n, 1);
                assert_int_equal(ignored->items[0].line, cases[i].line);
                if (!strstr(ignored->items[0].text, cases[i].words))
                        fail_msg("%s", ignored->items[0].text);
        }
}

static void a_mistake_never_starts_a_guest_or_lifts_a_restriction(void **state)
{
        AUTO(ha_config_deinit) HaConfig c = { 0 };

        (void) state;
        parse(&c, HA_FILE_RESOURCES,
              "vm: a\n\tstate stoped\n\nunit: b\n\tvolumes disk\n\tstate started\n\nvm: c\n\tdomain a/b\n\n"
              "vm: d\n\tstate: stopped\n\nvm: e\n\tState stopped\n\nvm: f\nstate stopped\n\nvm: g\nstate: stopped\n\n"
              "vm: h\n\n\tstate stopped\n\nunit: i\n\tvolume a:b\n\nvm: j\n\tstate started\n\tstate stopped\n\n"
              "vm: right\n# state stopped\n\nvm next\n\tstate stopped\n");
        parse(&c, HA_FILE_GROUPS, "group: g\n\tnodes n1\n\trestricted ja\n");
        assert_int_equal(c.files[HA_FILE_RESOURCES].n, 11);
        VEC_EACH (s, &c.files[HA_FILE_RESOURCES])
                assert_int_equal(s->request, str_eq(s->id, "vm:right") ? HA_REQUEST_STARTED : HA_REQUEST_IGNORED);
        assert_true(c.files[HA_FILE_GROUPS].items[0].is_strict);
}

static void a_command_gets_an_error_that_names_the_key(void **state)
{
        SectionPair pair = { .key = "state", .value = "stopped", .value_len = 7 };
        const Section s = { .type = "vm", .id = "100", .pairs = &pair, .n_pairs = 1 };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *id = NULL;

        (void) state;
        assert_int_equal(ha_section_check(HA_FILE_RESOURCES, &s, &err), 0);
        pair = (SectionPair) { .key = "state", .value = "on", .value_len = 2 };
        assert_int_equal(ha_section_check(HA_FILE_RESOURCES, &s, &err), -EINVAL);
        assert_string_equal(err.param, "state");
        assert_string_equal(err.text, "vm '100': invalid state 'on': use started, stopped, disabled or ignored");
        pair = (SectionPair) { .key = "comment", .value = "a\nvm: 1", .value_len = 7 };
        assert_int_equal(ha_section_check(HA_FILE_RESOURCES, &s, &err), -EINVAL);

        assert_int_equal(ha_resource_id_parse("web", &id, &err), -EINVAL);
        assert_int_equal(ha_resource_id_parse("100", &id, &err), 0);
        assert_string_equal(id, "vm:100");
}

static void assert_resolves(const char *text, const char *begin, const char *expected_domain)
{
        AUTO(freep) char *id = NULL, *again = NULL;
        const char *domain = "";

        assert_int_equal(ha_resource_id_resolve(text, &id, &domain, NULL), 0);
        assert_non_null(str_skip(id, begin));
        assert_int_equal(strlen(id), strlen(begin) + (expected_domain ? 6 : 0));
        assert_true(expected_domain ? str_eq(domain, expected_domain) : !domain);
        assert_int_equal(ha_resource_id_parse(id, &again, NULL), 0); /* as earlier releases read it */
}

static void any_name_of_libvirt_gives_an_id(void **state)
{
        AUTO(freep) char *one = NULL, *other = NULL, *none = NULL;
        char longest[250] = "";

        (void) state;
        assert_resolves("web", "vm:web", NULL);
        assert_resolves("a:b", "vm:a:b", NULL);
        assert_resolves("unit:x@y", "unit:x@y", NULL);
        assert_resolves("vm:Büro-PC", "vm:B_ro-PC-", "Büro-PC");
        assert_resolves("Ubuntu Server 18.04", "vm:Ubuntu_Server_18.04-", "Ubuntu Server 18.04");
        assert_resolves("vm:-x", "vm:_x-", "-x");
        memset(longest, '#', sizeof(longest) - 1);
        assert_resolves(longest, "vm:_-", longest);
        assert_int_equal(ha_resource_id_resolve("数据库", &one, NULL, NULL), 0);
        assert_int_equal(ha_resource_id_resolve("服务器", &other, NULL, NULL), 0);
        assert_string_not_equal(one, other);
        assert_int_equal(ha_resource_id_resolve("vm:a/b", &none, NULL, NULL), -EINVAL);
        assert_int_equal(ha_resource_id_resolve("unit:a b", &none, NULL, NULL), -EINVAL);
        assert_int_equal(ha_resource_id_resolve("ct:100", &none, NULL, NULL), -EINVAL);
}

static void shutdown_policy_is_checked(void **state)
{
        enum ha_shutdown_policy policy = HA_POLICY_MAX;

        (void) state;
        assert_true(ha_shutdown_policy_parse(NULL, &policy) == 0 && policy == HA_POLICY_CONDITIONAL);
        assert_true(ha_shutdown_policy_parse("x=1,shutdown_policy=migrate", &policy) == 0 &&
                    policy == HA_POLICY_MIGRATE);
        assert_int_equal(ha_shutdown_policy_parse("migrate", &policy), -EINVAL);
        assert_null(datacenter_format.check("ha", "shutdown_policy=freeze"));
        assert_non_null(datacenter_format.check("ha", "shutdown_policy=frieze"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(resources_have_the_defaults_of_proxmox),
                cmocka_unit_test(groups_and_rules_are_read),
                cmocka_unit_test(each_mistake_is_reported_with_its_line),
                cmocka_unit_test(a_mistake_never_starts_a_guest_or_lifts_a_restriction),
                cmocka_unit_test(a_command_gets_an_error_that_names_the_key),
                cmocka_unit_test(any_name_of_libvirt_gives_an_id),
                cmocka_unit_test(shutdown_policy_is_checked),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
