/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the state that a guest, a node or a backup job gets from the facts about it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/alloc.h"
#include "modules/guest-backup/job-state.h"
#include "modules/health/states/guest-states.h"
#include "modules/health/states/node-states.h"
#include "modules/san/lun/lun-cluster.h"
#include "wire/guest.h"
#include "wire/json-rows.h"

#define WEB(node, more) "{'id': 'web', 'uuid': 'u', 'volumes': ['s:v'], 'node': '" node "', " more "}"
#define RUNS "'running': 1"
#define STOPPED "'running': 0"
#define LOST "'unasked': 1"
#define TICKET "[{'volume': 's:v', 'source': 'n1', 'target': 'n2'}]"

/* json-c accepts single quotes. */
static json_object *parse(const char *text)
{
        json_object *o = text ? json_tokener_parse(text) : NULL;

        assert_true(o || !text);
        return o;
}

typedef struct Case {
        const char *expected, *copies, *tickets, *homes, *restarting;
} Case;

static void check_guests(Case c)
{
        AUTO_JSON *copies = parse(c.copies), *tickets = parse(c.tickets), *homes = parse(c.homes);
        AUTO_JSON *restarting = parse(c.restarting);
        AUTO_JSON *rows = guest_states_judge(&(GuestFacts) { copies, tickets, homes, restarting });
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        JSON_EACH (row, rows)
                strbuf_addf(&text, "%s %s;", json_get_string(row, "node"), json_get_string(row, "status"));
        assert_string_equal(text.data, c.expected);
}

static void a_migrating_guest_is_one_row(void **state)
{
        (void) state;
        check_guests((Case) { "n1 migrating;", "[" WEB("n2", RUNS) "," WEB("n1", RUNS) "]", TICKET });
        check_guests((Case) { "n2 migrating;", "[" WEB("n1", STOPPED) "," WEB("n2", RUNS) "]", TICKET });
        check_guests((Case) { "n1 migrating;", "[" WEB("n2", RUNS ", 'state': 'inmigrate'") "," WEB("n1", RUNS) "]" });
        check_guests((Case) { "n1 migrating;", "[" WEB("n2", RUNS) "," WEB("n1", RUNS) "]",
                              "[{'uuid': 'u', 'source': 'n1', 'target': 'n2'}]" });
        check_guests((Case) { "n1 stopped;", "[" WEB("n1", STOPPED) "]", TICKET });
}

static void a_guest_that_runs_twice_keeps_both_rows(void **state)
{
        (void) state;
        check_guests((Case) { "n1 running;n2 running;",
                              "[" WEB("n1", RUNS) "," WEB("n2", RUNS) "," WEB("n3", STOPPED) "]" });
}

static void namesakes_are_different_guests(void **state)
{
        (void) state;
        check_guests((Case) { "n1 running;n2 stopped;",
                              "[" WEB("n1", RUNS) ", {'id': 'web', 'uuid': 'other', 'node': 'n2'}]" });
}

static void the_record_decides_between_copies_that_do_not_run(void **state)
{
        const char *const copies = "[" WEB("n1", STOPPED) "," WEB("n2", STOPPED) "," WEB("n3", LOST) "]";

        (void) state;
        check_guests((Case) { "n2 stopped;", copies, .homes = "{'u': 'n2'}" });
        check_guests((Case) { "n3 unknown;", copies, .homes = "{'u': 'n3'}" });
        check_guests((Case) { "n1 stopped;", copies });
}

static void a_guest_restarts_until_it_runs(void **state)
{
        const char *const waiting = "{'web': true}";

        (void) state;
        check_guests((Case) { "n1 restarting;", "[" WEB("n1", LOST) "]", .restarting = waiting });
        check_guests(
                (Case) { "n2 restarting;", "[" WEB("n1", LOST) "," WEB("n2", STOPPED) "]", .restarting = waiting });
        check_guests((Case) { "n2 running;", "[" WEB("n1", LOST) "," WEB("n2", RUNS) "]", .restarting = waiting });
}

static void a_snapshot_under_way_adds_no_disk(void **state)
{
        AUTO_JSON *given =
                parse("{'id': 'web', 'needs': ["
                      "{'role': 'disk', 'drive': 1, 'key': 'vda', 'volume': 's:1/snap-a-vm-1-disk-0.qcow2'},"
                      "{'role': 'disk', 'drive': 1, 'key': 'vda', 'volume': 's:1/vm-1-disk-0.qcow2'},"
                      "{'role': 'disk', 'drive': 1, 'key': 'vdb', 'volume': 's:1/snap-a-vm-1-disk-1.qcow2'}]}");
        AUTO(guest_deinit) Guest g = { 0 };

        (void) state;
        assert_int_equal(guest_from_json(given, &g), 0);
        AUTO_JSON *row = guest_to_json(&g);
        json_object *disks = json_get(row, "disks");

        assert_int_equal(json_count_rows(disks), 2);
        assert_string_equal(json_get_string(json_get_row(disks, 0), "volume"), "s:1/vm-1-disk-0.qcow2");
        assert_int_equal(json_count_rows(json_get(row, "needs")), 3);
}

static void the_worst_fact_is_the_state_of_a_node(void **state)
{
        NodeFacts facts = { .is_fenced = true, .is_separating = true, .is_detached = true };

        (void) state;
        assert_string_equal(node_state_judge(&facts), "offline");
        facts.is_online = true;
        assert_string_equal(node_state_judge(&facts), "silent");
        facts.is_answering = true;
        assert_string_equal(node_state_judge(&facts), "fenced");
        facts.is_fenced = false;
        assert_string_equal(node_state_judge(&facts), "detached");
        facts.is_detached = false;
        assert_string_equal(node_state_judge(&facts), "separating");
        facts.is_separating = false;
        assert_string_equal(node_state_judge(&facts), "online");
}

static void a_backup_has_the_problems_of_its_own_node(void **state)
{
        AUTO_JSON *problems = parse("[{'node': 'n2', 'code': 'UNRESPONSIVE', 'storage': 'nas', 'summary': 'silent'},"
                                    " {'node': 'n3', 'code': 'UNRESPONSIVE', 'storage': 'nas', 'summary': 'silent'}]");
        AUTO_JSON *job = parse("{'id': 'a', 'storage': 'nas'}"),
                  *bound = parse("{'id': 'b', 'storage': 'nas', 'node': 'n1'}");
        AUTO_JSON *near = parse("{'job': 'a', 'guest': 'web', 'storage': 'nas', 'node': 'n1', 'state': 'current'}");
        AUTO_JSON *far = parse("{'job': 'a', 'guest': 'db', 'storage': 'nas', 'node': 'n2', 'state': 'unknown'}");

        (void) state;
        backup_job_add_state(job, problems);
        assert_string_equal(json_get_string(job, "state"), "failing");
        assert_int_equal(json_count_rows(json_get(job, "problems")), 1);
        backup_job_add_state(bound, problems);
        assert_string_equal(json_get_string(bound, "state"), "ok");
        scheduled_backup_add_state(near, problems, "n1");
        assert_string_equal(json_get_string(near, "state"), "current");
        scheduled_backup_add_state(far, problems, "n1");
        assert_string_equal(json_get_string(far, "state"), "blocked");
        assert_string_equal(json_get_string(far, "reason"), "silent");
}

#define LUN(wwid) "{'wwid': '" wwid "', 'transport': 'fc', 'state': 'ok', 'n_paths': 2}"

static void a_detached_node_misses_no_lun(void **state)
{
        AUTO_JSON *n1 = parse("{'luns': [" LUN("a") "," LUN("b") "]}"), *n2 = parse("{'luns': [" LUN("a") "]}");
        AUTO_JSON *n3 = parse("{'detached': 1, 'luns': [" LUN("c") "]}");
        AUTO_JSON *merged = luns_merge(
                (NodeAnswer[]) { { "n1", .data = n1 }, { "n2", .data = n2 }, { "n3", .data = n3 } }, 3, NULL);
        json_object *luns = json_get(merged, "luns");

        (void) state;
        assert_string_equal(json_get_string(json_find_row(luns, "wwid", "a"), "state"), "ok");
        assert_string_equal(json_get_string(json_find_row(luns, "wwid", "b"), "state"), "missing");
        assert_string_equal(json_get_string(json_find_row(luns, "wwid", "c"), "state"), "ok");
        assert_string_equal(json_text(json_get(json_find_row(luns, "wwid", "a"), "absent")), "[\"n3\"]");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_migrating_guest_is_one_row),
                cmocka_unit_test(a_guest_that_runs_twice_keeps_both_rows),
                cmocka_unit_test(namesakes_are_different_guests),
                cmocka_unit_test(the_record_decides_between_copies_that_do_not_run),
                cmocka_unit_test(a_guest_restarts_until_it_runs),
                cmocka_unit_test(a_snapshot_under_way_adds_no_disk),
                cmocka_unit_test(the_worst_fact_is_the_state_of_a_node),
                cmocka_unit_test(a_backup_has_the_problems_of_its_own_node),
                cmocka_unit_test(a_detached_node_misses_no_lun),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
