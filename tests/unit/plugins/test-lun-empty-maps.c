/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that a multipath map whose paths a scan has removed is deleted once it is closed, and that other maps stay. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "multipath/empty-maps.c"

#define MAP(wwid, more) "{\"wwid\":\"" wwid "\",\"dm\":\"dm-1\",\"name\":\"ibm\"," more "}"
#define CLOSED MAP("3600a", "\"n_open\":0,\"paths\":[]")
#define OPEN MAP("3600a", "\"n_open\":1,\"paths\":[]")

/* --- a fake node with one map; each query of the map takes six seconds */

static const char *const *looks; /* the map's state at each query; the last state repeats */
static unsigned n_looks, n_told, n_stopped;
static int answer; /* what multipathd answers */

int act_collect(Act *a, const char *changed, bool with_content, json_object **ret)
{
        char text[512];

        (void) a;
        (void) changed;
        (void) with_content;
        (void) snprintf(text, sizeof(text), "{\"luns\":[%s]}", n_told > 0 && answer == 0 ? "" : *looks);
        looks += looks[1] != NULL;
        n_looks++;
        *ret = json_tokener_parse(text);
        assert_non_null(*ret);
        return 0;
}

int daemon_tell(const char *command, unsigned timeout_ms, struct storaged_error *err)
{
        (void) timeout_ms;
        (void) err;
        assert_string_equal(command, "del map ibm");
        n_told++;
        return answer;
}

void kernel_map_stop_queueing(const char *name)
{
        assert_string_equal(name, "ibm");
        n_stopped++;
}

uint64_t work_now_ms(void)
{
        return (uint64_t) n_looks * 6000;
}

static int progress(void *handle, uint64_t done, uint64_t total)
{
        (void) handle;
        (void) done;
        (void) total;
        return 0;
}

/* --- tests of removing empty maps */

/* Removes the empty maps, and returns the inventory afterwards. */
static json_object *run(const char *const *map, int multipathd, json_object *reply)
{
        const struct storaged_host host = { .size = sizeof(host), .progress = progress };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *wwids = json_tokener_parse("[\"3600a\",\"3600a\"]");
        json_object *after = NULL;

        looks = map;
        answer = multipathd;
        n_looks = n_told = n_stopped = 0;
        assert_int_equal(empty_maps_remove(&(Act) { .host = &host, .reply = reply, .err = &err }, wwids, &after), 0);
        return after;
}

static void only_an_unused_empty_map_is_removed(void **state)
{
        static const struct {
                const char *looks[3];
                int answer;
                unsigned n_looks, n_told;
                size_t n_kept, n_left;
        } table[] = {
                { { CLOSED }, 0, 2, 1, 0, 0 },
                { { OPEN, CLOSED }, 0, 3, 1, 0, 0 },
                { { OPEN }, 0, 3, 0, 1, 1 },
                { { CLOSED }, -EBUSY, 3, 2, 1, 1 },
                /* In these cases, the removal has no reason to wait. */
                { { CLOSED }, -ECONNREFUSED, 1, 1, 1, 1 },
                { { MAP("3600a", "\"n_open\":1,\"holders\":[\"vg-lv\"]") }, 0, 1, 0, 1, 1 },
                { { MAP("3600a", "\"n_open\":1,\"mounts\":[\"/srv\"]") }, 0, 1, 0, 1, 1 },
                /* Maps that stay: the first still has a path, and the second did not lose its paths by this scan. */
                { { MAP("3600a", "\"n_open\":0,\"paths\":[{\"dev\":\"sda\"}]") }, 0, 1, 0, 0, 1 },
                { { MAP("3600b", "\"n_open\":0,\"paths\":[]") }, 0, 1, 0, 0, 1 },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                AUTO_JSON *reply = json_object_new_object();
                AUTO_JSON *after = run(table[i].looks, table[i].answer, reply);

                assert_int_equal(n_looks, table[i].n_looks);
                assert_int_equal(n_told, table[i].n_told);
                assert_int_equal(json_count_rows(json_get(reply, "kept")), table[i].n_kept);
                assert_int_equal(json_count_rows(json_get(after, "luns")), table[i].n_left);
        }
}

#define HELD(queueing) MAP("3600a", "\"holders\":[\"vg-lv\"],\"queueing\":\"" queueing "\"")

static void queueing_ends_only_when_multipathd_says_so(void **state)
{
        static const char *const maps[][2] = { { HELD("off") }, { HELD("on") }, { HELD("8 sec") }, { HELD("-") } };

        (void) state;
        for (size_t i = 0; i < sizeof(maps) / sizeof(maps[0]); i++) {
                AUTO_JSON *reply = json_object_new_object();

                json_object_put(run(maps[i], 0, reply));
                assert_int_equal(n_stopped, i == 0);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_an_unused_empty_map_is_removed),
                cmocka_unit_test(queueing_ends_only_when_multipathd_says_so),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
