/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that merging the nodes' LUN lists as text gives the same result as with JSON trees, in far less memory. */
#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/lun/lun-cluster.h"
#include "wire/json-rows.h"

/* Builds the nodes' LUN lists in descending order. Each node misses some LUNs, and has lost a path to others. */
static Answers make_answers(size_t n_nodes, size_t n_luns)
{
        Answers a = { calloc(n_nodes, sizeof(NodeAnswer)), n_nodes };

        for (size_t node = 0; node < n_nodes; node++) {
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

                (void) snprintf(a.items[node].node, sizeof(a.items[node].node), "n%zu", node);
                strbuf_adds(&b, "{\"multipathd\":{\"kernel\":1},\"luns\":[");
                for (size_t i = n_luns; i-- > 0;)
                        if ((i + node) % 7 != 6)
                                strbuf_addf(
                                        &b,
                                        "{\"wwid\":\"36%zx\",\"size\":1048576,\"vendor\":\"IBM\",\"transport\":\"%s\","
                                        "\"content\":\"none\",\"state\":\"ok\",\"n_paths\":%d,\"n_active\":3},",
                                        i, i % 2 ? "fc" : "iscsi", (i + node) % 5 ? 4 : 3);
                strbuf_adds(&b, "{}],\"age\":1}");
                a.items[node].data = json_object_new_string(b.data);
        }
        return a;
}

static json_object *merge(const Answers *a, const LunFilter *f)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        json_object *o = NULL;

        jsonw_object_begin(&b);
        assert_int_equal(luns_merge_text(a->items, a->n, f, &b, &err), 0);
        jsonw_object_end(&b);
        assert_int_equal(json_parse(b.data, b.len, &o), 0);
        return o;
}

static void the_result_is_that_of_trees(void **state)
{
        AUTO(answers_deinit) Answers a = make_answers(3, 40);
        AUTO_JSON *of_text = NULL, *of_trees = NULL, *mixed = NULL, *one = NULL, *fc = NULL;

        (void) state;
        json_object_put(TAKE(a.items[1].data));
        (void) error_set(&a.items[1].err, -EHOSTDOWN, "it is offline");
        of_text = merge(&a, &(LunFilter) { 0 });
        for (size_t i = 0; i < a.n; i += 2) {
                AUTO_JSON *text = a.items[i].data;

                a.items[i].data = json_tokener_parse(json_object_get_string(text));
        }
        of_trees = luns_merge(a.items, a.n, NULL);
        mixed = merge(&a, &(LunFilter) { 0 });
        assert_int_equal(json_count_rows(json_get(of_trees, "luns")), 40);
        assert_string_equal(json_text(of_text), json_text(of_trees));
        assert_string_equal(json_text(mixed), json_text(of_trees));
        one = merge(&a, &(LunFilter) { .wwid = "361f" });
        fc = merge(&a, &(LunFilter) { .transport = "fc" });
        assert_int_equal(json_count_rows(json_get(one, "luns")), 1);
        assert_int_equal(json_count_rows(json_get(fc, "luns")), 20);
}

static void a_broken_answer_is_no_answer(void **state)
{
        AUTO(answers_deinit) Answers a = make_answers(2, 1);
        AUTO_JSON *o = NULL;

        (void) state;
        json_object_put(a.items[1].data);
        a.items[1].data = json_object_new_string("{\"luns\":[{\"wwid\":\"360\"} {}]}");
        o = merge(&a, &(LunFilter) { 0 });
        assert_int_equal(json_get_int(json_get_row(json_get(o, "nodes"), 1), "online", -1), 0);
        assert_null(json_get(json_get(json_get_row(json_get(o, "luns"), 0), "nodes"), "n1"));
}

static size_t most_allocated;

static size_t allocated(void)
{
        return mallinfo2().uordblks + mallinfo2().hblkhd;
}

static void note_memory(json_object *row)
{
        (void) row;
        if (allocated() > most_allocated)
                most_allocated = allocated();
}

static void sixteen_nodes_with_a_thousand_luns_take_little_memory(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        size_t before = most_allocated = allocated();
        AUTO(answers_deinit) Answers a = make_answers(16, 1000);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) state;
        assert_int_equal(luns_merge_text(a.items, a.n, &(LunFilter) { .trim = note_memory }, &b, &err), 0);
        print_message("%zu bytes for an answer of %zu\n", most_allocated - before, b.len);
        assert_true(most_allocated - before < b.size + (6u << 20));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_result_is_that_of_trees),
                cmocka_unit_test(a_broken_answer_is_no_answer),
                cmocka_unit_test(sixteen_nodes_with_a_thousand_luns_take_little_memory),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
