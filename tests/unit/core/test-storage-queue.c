/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which of the calls that wait for a storage's worker form a batch of activations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/storage/storage-queue.h"
#include "wire/json-literal.h"

static void on_done(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        (void) userdata, (void) body, (void) len, (void) err;
}

static void push(Queue *q, const char *volume, bool joins_batch)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("volume", volume));
        const StorageCall call = { "activate_volume", args, -1, .joins_batch = joins_batch, .done = on_done };

        queue_push(q, queued_new(&call));
}

/* Checks the batch that forms before the next call, and finishes that call. `volumes` is NULL if none may form. */
static void serve_next(Queue *q, const char *volumes)
{
        AUTO_JSON *batch = queue_form_batch(q);

        if (volumes)
                assert_string_equal(json_text(json_get(batch, "volumes")), volumes);
        else
                assert_null(batch);
        assert_null(queue_form_batch(q));
        queued_finish(queue_pop(q), NULL, 0, NULL);
}

static void a_single_activation_forms_no_batch(void **state)
{
        Queue q;

        (void) state;
        queue_init(&q);
        assert_null(queue_form_batch(&q));
        push(&q, "a", true);
        push(&q, "read-only", false);
        serve_next(&q, NULL);
        serve_next(&q, NULL);
}

static void each_activation_joins_one_batch_when_the_first_has_its_turn(void **state)
{
        Queue q;

        (void) state;
        queue_init(&q);
        push(&q, "snapshot", false);
        push(&q, "a", true);
        push(&q, "read-only", false);
        push(&q, "b", true);
        serve_next(&q, NULL);
        serve_next(&q, "[\"a\",\"b\"]");
        push(&q, "c", true);
        push(&q, "d", true);
        serve_next(&q, NULL);
        serve_next(&q, NULL);
        serve_next(&q, "[\"c\",\"d\"]");
        serve_next(&q, NULL);
        assert_null(q.head);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_single_activation_forms_no_batch),
                cmocka_unit_test(each_activation_joins_one_batch_when_the_first_has_its_turn),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
