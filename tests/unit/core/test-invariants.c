/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the rules for writes of leases and tickets, and what a broken rule does in production and in tests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/invariant.h"
#include "core/volume/invariants.h"

#define HOLDERS(...) (&(LeaseHolders) { __VA_ARGS__ })
#define TICKET(s, to) (&(Ticket) { .source = "n1", .target = to, .generation = 7, .state = TICKET_##s })
#define NOBODY HOLDERS("")
#define NO_TICKET (&TICKET_INIT)

static const LeaseHolders source = { "n1", "", 7 }, both = { "n1", "n2", 7 }, target = { "n2", "", 7 };
static const Lease alone = { .node = "n1", .generation = 7 };
static const Lease shared = { .node = "n1", .partner = "n2", .generation = 7 };

static void assert_broken(const char *rule, const char *words)
{
        assert_non_null(rule);
        assert_non_null(strstr(rule, words));
}

static void the_life_of_a_lease_breaks_no_rule(void **state)
{
        (void) state;
        assert_null(invariant_of_lease(NOBODY, &source, NO_TICKET, "n1"));
        assert_null(invariant_of_lease(&source, HOLDERS("n1", "", 8), NO_TICKET, "n1"));
        assert_null(invariant_of_lease(&source, &both, TICKET(PREPARED, "n2"), "n2"));
        assert_null(invariant_of_lease(&both, &both, TICKET(COMMITTING, "n2"), "n2"));
        assert_null(invariant_of_lease(&both, &source, TICKET(ABORTING, "n2"), "n2"));
        assert_null(invariant_of_lease(&both, &target, TICKET(COMMITTING, "n2"), "n1"));
        assert_null(invariant_of_lease(&target, NOBODY, NO_TICKET, "n2"));
}

static void a_node_changes_only_its_own_part_of_a_lease(void **state)
{
        (void) state;
        assert_broken(invariant_of_lease(&source, &target, NO_TICKET, "n2"), "without a takeover");
        assert_broken(invariant_of_lease(&source, NOBODY, NO_TICKET, "n2"), "without a takeover");
        assert_broken(invariant_of_lease(&both, &source, TICKET(ABORTING, "n2"), "n1"), "without a takeover");
        assert_broken(invariant_of_lease(&source, &both, TICKET(PREPARED, "n2"), "n1"), "has not taken");
        assert_broken(invariant_of_lease(&both, HOLDERS("n1", "n2", 8), NO_TICKET, "n2"), "generation");
}

static void the_node_that_keeps_the_guest_keeps_the_lease(void **state)
{
        (void) state;
        assert_broken(invariant_of_lease(&both, &target, TICKET(ABORTING, "n2"), "n1"), "wrong node");
        assert_broken(invariant_of_lease(&both, &target, TICKET(PREPARED, "n2"), "n1"), "wrong node");
        assert_broken(invariant_of_lease(&both, &source, TICKET(COMMITTING, "n2"), "n2"), "wrong node");
        assert_null(invariant_of_lease(&both, &source, TICKET(PREPARED, "n2"), "n2"));
        assert_null(invariant_of_lease(HOLDERS("n1", "n2", 7, true), &target, TICKET(PREPARED, "n2"), "n1"));
}

static void a_second_holder_needs_its_own_prepared_ticket(void **state)
{
        const Ticket outdated = { .source = "n1", .target = "n2", .generation = 6, .state = TICKET_PREPARED };
        const Ticket *const tickets[] = { NO_TICKET, TICKET(ABORTING, "n2"), TICKET(PREPARED, "n3"), &outdated };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(tickets); i++)
                assert_broken(invariant_of_lease(&source, &both, tickets[i], "n2"), "without a prepared ticket");
}

static void a_lease_that_could_not_be_read_is_refused(void **state)
{
        (void) state;
        assert_broken(invariant_of_lease(NOBODY, HOLDERS("n1", "n1", 7), NO_TICKET, "n1"), "twice");
        assert_broken(invariant_of_lease(NOBODY, HOLDERS("n1", "", 0), NO_TICKET, "n1"), "no generation");
        assert_broken(invariant_of_takeover(&source, HOLDERS("", "n2", 8), "n2"), "without a first");
}

static void a_takeover_leaves_one_holder_and_no_valid_ticket(void **state)
{
        (void) state;
        assert_null(invariant_of_takeover(&both, HOLDERS("n3", "", 8), "n3"));
        assert_null(invariant_of_takeover(HOLDERS("n3", "", 8), &both, "n3"));
        assert_broken(invariant_of_takeover(&both, HOLDERS("n3", "n2", 8), "n3"), "another holder");
        assert_broken(invariant_of_takeover(&both, &target, "n2"), "old tickets");
}

static void the_life_of_a_ticket_breaks_no_rule(void **state)
{
        (void) state;
        assert_null(invariant_of_ticket(NO_TICKET, TICKET(PREPARED, "n2"), &alone, "n1"));
        assert_null(invariant_of_ticket(TICKET(PREPARED, "n2"), TICKET(PREPARED, "n2"), &shared, "n2"));
        assert_null(invariant_of_ticket(TICKET(PREPARED, "n2"), TICKET(COMMITTING, "n2"), &shared, "n3"));
        assert_null(invariant_of_ticket(TICKET(PREPARED, "n2"), TICKET(ABORTING, "n2"), &alone, "n1"));
        assert_null(invariant_of_ticket(TICKET(ABORTING, "n2"), NO_TICKET, &alone, "n1"));
        assert_null(invariant_of_ticket(TICKET(PREPARED, "n2"), NO_TICKET, &LEASE_INIT, "n3"));
}

static void a_ticket_is_prepared_by_the_holder_and_decided_once(void **state)
{
        const Ticket *prepared = TICKET(PREPARED, "n2"), *committing = TICKET(COMMITTING, "n2");

        (void) state;
        assert_broken(invariant_of_ticket(NO_TICKET, committing, &shared, "n1"), "before it was prepared");
        assert_broken(invariant_of_ticket(NO_TICKET, prepared, &alone, "n2"), "does not hold");
        assert_broken(invariant_of_ticket(NO_TICKET, TICKET(PREPARED, "n1"), &alone, "n1"), "no other node");
        assert_broken(invariant_of_ticket(NO_TICKET, prepared, &(Lease) { .node = "n1", .generation = 8 }, "n1"),
                      "another lease");
        assert_broken(invariant_of_ticket(prepared, TICKET(PREPARED, "n3"), &alone, "n1"), "another migration");
        assert_broken(invariant_of_ticket(prepared, committing, &alone, "n1"), "has not joined");
        assert_broken(invariant_of_ticket(committing, TICKET(ABORTING, "n2"), &shared, "n1"), "twice");
        assert_broken(invariant_of_ticket(committing, prepared, &shared, "n1"), "twice");
        assert_broken(invariant_of_ticket(committing, NO_TICKET, &shared, "n1"), "has ended");
        assert_broken(invariant_of_ticket(prepared, NO_TICKET, &alone, "n1"), "has ended");
}

static void a_broken_rule_is_refused_in_production(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        assert_int_equal(unsetenv("STORAGED_ABORT_ON_BUG"), 0);
        assert_int_equal(invariant_refuse("st:vm-1-disk-0", "a rule", &err), -ENOTRECOVERABLE);
        assert_non_null(strstr(err.text, "'st:vm-1-disk-0' was not written because of a bug in storaged (a rule)"));
}

static void a_broken_rule_aborts_in_tests(void **state)
{
        int status = 0;
        pid_t child = fork();

        (void) state;
        if (child == 0) {
                (void) setrlimit(RLIMIT_CORE, &(struct rlimit) { 0 });
                (void) setenv("STORAGED_ABORT_ON_BUG", "1", true);
                (void) invariant_refuse("st:vm-1-disk-0", "a rule", NULL);
                _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status));
        assert_int_equal(WTERMSIG(status), SIGABRT);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_life_of_a_lease_breaks_no_rule),
                cmocka_unit_test(a_node_changes_only_its_own_part_of_a_lease),
                cmocka_unit_test(the_node_that_keeps_the_guest_keeps_the_lease),
                cmocka_unit_test(a_second_holder_needs_its_own_prepared_ticket),
                cmocka_unit_test(a_lease_that_could_not_be_read_is_refused),
                cmocka_unit_test(a_takeover_leaves_one_holder_and_no_valid_ticket),
                cmocka_unit_test(the_life_of_a_ticket_breaks_no_rule),
                cmocka_unit_test(a_ticket_is_prepared_by_the_holder_and_decided_once),
                cmocka_unit_test(a_broken_rule_is_refused_in_production),
                cmocka_unit_test(a_broken_rule_aborts_in_tests),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
