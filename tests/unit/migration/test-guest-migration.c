/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the rules that make the decisions in a guest's migration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <sys/un.h>

#include "modules/migration/journal.h"
#include "modules/migration/relay.h"
#include "modules/migration/rules.h"
#include "wire/json.h"

#define JUDGE(...) migration_judge(&(SourceFacts) { __VA_ARGS__ })

static void the_source_gives_its_word_only_for_a_migrated_copy(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.has_succeeded = true), VERDICT_HAND_OVER);
        assert_int_equal(JUDGE(.is_migrating = true, .is_active = true), VERDICT_WAIT);
        assert_int_equal(JUDGE(.is_migrating = true), VERDICT_WAIT);
        assert_int_equal(JUDGE(.is_migrating = true, .end = DOMAIN_END_MIGRATED), VERDICT_HAND_OVER);
        assert_int_equal(JUDGE(.is_active = true, .end = DOMAIN_END_MIGRATED), VERDICT_ABORT);
        for (enum domain_end end = 0; end <= DOMAIN_END_SAVED; end++)
                assert_int_equal(JUDGE(.end = end), end == DOMAIN_END_MIGRATED ? VERDICT_HAND_OVER : VERDICT_ABORT);
}

static void a_journal_never_goes_back_or_skips_the_confirmation(void **state)
{
        (void) state;
        for (enum migration_state from = 0; from < MIGRATION_STATE_MAX; from++)
                for (enum migration_state to = 0; to < from; to++)
                        assert_false(migration_may_follow(from, to));
        assert_true(migration_may_follow(MIGRATION_HANDING, MIGRATION_ABORTING));
        assert_true(migration_may_follow(MIGRATION_WAITING, MIGRATION_WAITING));
        assert_false(migration_may_follow(MIGRATION_HANDING, MIGRATION_RESTORING));
        assert_false(migration_may_follow(MIGRATION_WAITING, MIGRATION_COMMITTING));
        assert_false(migration_may_follow(MIGRATION_RESTORING, MIGRATION_WAITING));
}

static void a_guest_that_somebody_has_stopped_stays_stopped(void **state)
{
        (void) state;
        assert_false(migration_restarts(DOMAIN_END_SHUTDOWN));
        assert_false(migration_restarts(DOMAIN_END_DESTROYED));
        assert_false(migration_restarts(DOMAIN_END_SAVED));
        assert_true(migration_restarts(DOMAIN_END_CRASHED));
        assert_true(migration_restarts(DOMAIN_END_MIGRATED));
}

static void assert_route(const char *options, MigrationRequest request, const char *expected)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *o = json_tokener_parse(options);
        MigrationRoute route;

        if (migration_choose_route(&request, o, &route, &err) >= 0)
                (void) error_set(&err, -EINVAL, "%s %s", route.is_secure ? "secure" : "insecure", route.network ?: "-");
        assert_string_equal(err.text, expected);
}

static void options_override_datacenter_cfg(void **state)
{
        const char *stored = "{'migration': {'type': 'insecure', 'network': '10.0.0.0/24'}}";

        (void) state;
        assert_route("{}", (MigrationRequest) { 0 }, "secure -");
        assert_route("{'migration_unsecure': '1'}", (MigrationRequest) { 0 }, "insecure -");
        assert_route(stored, (MigrationRequest) { 0 }, "insecure 10.0.0.0/24");
        assert_route(stored, (MigrationRequest) { .type = "secure" }, "secure 10.0.0.0/24");
        assert_route(stored, (MigrationRequest) { .network = "fd00::/64" }, "insecure fd00::/64");
        assert_route("{'migration': {'type': 'fast'}}", (MigrationRequest) { 0 },
                     "invalid type of migration 'fast' in datacenter.cfg: use secure or insecure");
        assert_route("{}", (MigrationRequest) { .network = "10.0.0.1" },
                     "invalid migration network '10.0.0.1': use one like 10.0.0.0/24");
}

static void the_target_has_one_address_in_the_network(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;
        const char *found = NULL;

        (void) state;
        assert_true(strlist_split(&all, "10.0.0.2 10.0.1.2 10.0.1.2 fe80::1%eth0 fd00::2", " ") >= 0);
        assert_int_equal(migration_choose_address(&all, "10.0.1.0/24", &found, &err), 0);
        assert_string_equal(found, "10.0.1.2");
        assert_int_equal(migration_choose_address(&all, "fd00::/64", &found, &err), 0);
        assert_string_equal(found, "fd00::2");
        assert_int_equal(migration_choose_address(&all, "10.0.0.0/16", &found, &err), -EADDRNOTAVAIL);
        assert_int_equal(migration_choose_address(&all, "10.0.2.0/24", &found, &err), -EADDRNOTAVAIL);
}

static void the_name_of_the_socket_always_fits(void **state)
{
        char name[MIGRATION_SOCKET_SIZE];

        (void) state;
        assert_true(sizeof(RELAY_DIRECTORY) + MIGRATION_ID_SIZE + sizeof(name) <=
                    sizeof((struct sockaddr_un) { 0 }.sun_path));
        migration_name_socket("a123456789b123456789c123456789d123456789e", "memory", name);
        assert_string_equal(name, "qemu/m.tunnelmigrate.dest.a123456789b123456789c123456789d123456789e");
        migration_name_socket("a123456789b123456789c123456789d123456789e1", "memory", name);
        assert_string_equal(name, "qemu/memory");
        migration_name_socket("what?", "memory", name);
        assert_string_equal(name, "qemu/memory");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_source_gives_its_word_only_for_a_migrated_copy),
                cmocka_unit_test(a_journal_never_goes_back_or_skips_the_confirmation),
                cmocka_unit_test(a_guest_that_somebody_has_stopped_stays_stopped),
                cmocka_unit_test(options_override_datacenter_cfg),
                cmocka_unit_test(the_target_has_one_address_in_the_network),
                cmocka_unit_test(the_name_of_the_socket_always_fits),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
