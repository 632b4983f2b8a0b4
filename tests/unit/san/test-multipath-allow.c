/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests adding a LUN to multipath.cfg and removing it. The file is checked first; a node's failure is only a warning.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/multipath/multipath-config.h"
#include "tests/unit/core/two-nodes.h"

#define BEFORE "wwid: 3600b\n\n"
#define AFTER BEFORE "wwid: 3600a\n\n"
#define CHECK "n1 config-check config=wwid: 3600b||wwid: 3600a||\n"
#define APPLIED "n2 multipath\nn1 multipath\n"
#define SEEN "n2 luns\nn1 luns\n"

static bool allow, is_seen, loses_lock;
static const char *wwid, *alias, *error; /* error: why n2 does not apply the file */

static char *nodes_answer(unsigned node, const char *request)
{
        char *text = NULL;

        if (loses_lock && str_skip(request, "config-check")) {
                AUTO(freep) char *lock = NULL;

                if (str_printf(&lock, "%s/lock/file-multipath_cfg", play->core.paths.priv) < 0 || rmdir(lock) < 0)
                        abort();
        }
        if (str_eq(request, "luns"))
                (void) str_printf(&text, "{\"luns\":[%s]}",
                                  is_seen && node == 2 ? "{\"wwid\":\"3600a\",\"transport\":\"fc\"}" : "");
        else if (str_eq(request, "multipath") && error && node == 2)
                (void) str_printf(&text, "{\"error\":\"%s\"}", error);
        else if (str_eq(request, "multipath"))
                text = strdup("{\"applied\":1}");
        return text;
}

void __wrap_multipath_config_query(Core *c, reply_fn fn, void *userdata);
void __wrap_multipath_config_query(Core *c, reply_fn fn, void *userdata)
{
        (void) c;
        nodes_request(1, "multipath", fn, userdata);
}

static int setup(void **state)
{
        allow = is_seen = true;
        loses_lock = false;
        wwid = "3600a";
        alias = error = nodes_refuse = NULL;
        return nodes_teardown(state);
}

static int run_allow(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_multipath_allow(j, wwid, alias, allow, ret, err);
}

static void begin(Core *c)
{
        AUTO(freep) char *path = NULL;

        assert_int_equal(str_printf(&path, "%s/multipath.cfg", c->paths.cluster), 0);
        assert_int_equal(fs_write_atomic(path, BEFORE, strlen(BEFORE), 0640), 0);
        job_begin(c, &(JobSpec) { .name = allow ? "allow" : "disallow", .id = wwid, .run = run_allow }, play_on_end,
                  NULL);
}

/* Runs the job, and compares the requests to the nodes, the file, and the reply or the error. */
static void run(const char *calls, const char *file, const char *reply)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;

        (void) nodes_run(begin);
        assert_string_equal(play->calls.data, calls);
        assert_int_equal(str_printf(&path, "%s/multipath.cfg", play->core.paths.cluster), 0);
        assert_int_equal(fs_read_file(path, MULTIPATH_CONFIG_MAX, &text, &len), 0);
        assert_int_equal(len, strlen(file));
        assert_memory_equal(text, file, len);
        assert_contains(play->code < 0 ? play->text : json_text(play->result), reply);
}

static void allow_lun(void **state)
{
        (void) state;
        run(CHECK APPLIED SEEN, AFTER, "{\"wwid\":\"3600a\",\"seen\":[\"n2\"]}");
        wwid = "3600b"; /* this LUN is allowed already */
        run(APPLIED SEEN, BEFORE, "{\"wwid\":\"3600b\",\"seen\":[]");
        alias = "data";
        run(SEEN "n1 config-check config=wwid: 3600b|\talias data||\n" APPLIED SEEN, "wwid: 3600b\n\talias data\n\n",
            "{\"wwid\":\"3600b\"");
}

static void disallow_lun(void **state)
{
        (void) state;
        allow = false;
        run("", BEFORE, "LUN 3600a is not in multipath.cfg");
        assert_int_equal(play->code, -ENOENT);
        wwid = "3600b";
        run("n1 config-check config=\n" APPLIED, "", "null");
}

static void mistake_in_the_file(void **state)
{
        (void) state;
        nodes_refuse = "n1 config-check";
        run(CHECK, BEFORE, "multipath.cfg first, nothing was changed");
}

static void lost_lock(void **state)
{
        (void) state;
        loses_lock = true;
        run(CHECK, BEFORE, "can't change");
}

static void warnings(void **state)
{
        (void) state;
        error = "no multipathd";
        run(CHECK APPLIED SEEN, AFTER, "[\"multipath.cfg is changed, but not applied on node n2: no multipathd\"]");
        allow = false;
        wwid = "3600b";
        run("n1 config-check config=\n" APPLIED, "", "not applied on node n2: no multipathd");
        setup(state);
        nodes_refuse = "n2 multipath";
        run(CHECK APPLIED SEEN, AFTER, "[\"multipath.cfg is changed, but not applied on node n2: played\"]");
        nodes_refuse = NULL;
        is_seen = false;
        run(CHECK APPLIED SEEN, AFTER, "\"seen\":[],\"warnings\":[\"no node sees a LUN 3600a now;");
}

static unsigned n_changed;

/* Checks that the file is either unchanged, or was both changed and validated. */
static void check_ended(Core *c)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;

        assert_int_equal(str_printf(&path, "%s/multipath.cfg", c->paths.cluster), 0);
        assert_int_equal(fs_read_file(path, MULTIPATH_CONFIG_MAX, &text, &len), 0);
        assert_int_equal(play->code, len == strlen(BEFORE) ? -ECANCELED : 0);
        n_changed += len == strlen(AFTER);
        assert_true(len == strlen(BEFORE) || len == strlen(AFTER));
}

static void storaged_ends_at_each_wait(void **state)
{
        unsigned n;

        (void) state;
        n_changed = 0;
        n = nodes_cuts(PLAY_END, begin, check_ended);
        /*
         * The job waits once for the lock, twice for the check, 3 times for the nodes, 3 times for the LUNs, and twice
         * for files.
         */
        assert_int_equal(n, 11);
        assert_int_equal(n_changed, n - 3);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(allow_lun, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(disallow_lun, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(mistake_in_the_file, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(lost_lock, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(warnings, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(storaged_ends_at_each_wait, setup, nodes_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
