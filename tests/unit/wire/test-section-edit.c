/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that an edit of a configuration file changes only the intended lines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "wire/config/section-edit.h"

static SectionEdit begin(const char *text, unsigned flags)
{
        SectionEdit e = { 0 };

        assert_int_equal(section_edit_begin(&e, text, strlen(text), flags), 0);
        return e;
}

static void expect(SectionEdit *e, const char *text)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        assert_int_equal(section_edit_finish(e, &b), 0);
        assert_string_equal(b.data, text);
        section_edit_deinit(e);
}

static void a_value_is_replaced_and_other_bytes_stay(void **state)
{
        SectionEdit e = begin("# caf\xe9\na: x\n\tk 1\n  other  2 \n\tk 3\n\nb: y\n\tk 4\n", 0);

        (void) state;
        section_edit_unset(&e, &e.file.sections[0], "k");
        strbuf_adds(section_edit_extend(&e, &e.file.sections[0], NULL, NULL), "\tk 5\n");
        expect(&e, "# caf\xe9\na: x\n  other  2 \n\tk 5\n\nb: y\n\tk 4\n");
}

static void a_new_section_follows_one_empty_line(void **state)
{
        static const char *const before[] = { "a: x", "a: x\n", "a: x\r\n\r\n",
                                              "\xef\xbb\xbf"
                                              "a: x\n\n" };
        SectionEdit e;

        (void) state;
        for (size_t i = 0; i < sizeof(before) / sizeof(before[0]); i++) {
                e = begin(before[i], 0);
                strbuf_adds(section_edit_extend(&e, NULL, "b", "y"), "\tk 1\n");
                expect(&e, "a: x\n\nb: y\n\tk 1\n\n");
        }
        e = begin("", 0);
        (void) section_edit_extend(&e, NULL, "b", "y");
        expect(&e, "b: y\n\n");
}

static void a_removed_section_leaves_comments_and_one_empty_line(void **state)
{
        SectionEdit e = begin("a: x\n\nb: y\n\tk 1\n\nc: z\n\tk 1\n# mine\n\tl 2\n", SECTION_EDIT_KEEP_COMMENTS);

        (void) state;
        section_edit_remove(&e, &e.file.sections[1]);
        section_edit_remove(&e, &e.file.sections[2]);
        expect(&e, "a: x\n\n# mine\n");
}

static void comments_within_a_section_go_with_it_by_default(void **state)
{
        SectionEdit e = begin("a: x\n# mine\n\tk 1\n\nb: y\n", 0);

        (void) state;
        section_edit_remove(&e, &e.file.sections[0]);
        expect(&e, "b: y\n");
}

static void a_tight_section_has_its_own_empty_line(void **state)
{
        SectionEdit e = begin("a: x\r\n\n", SECTION_EDIT_TIGHT | SECTION_EDIT_KEEP_CR);

        (void) state;
        (void) section_edit_extend(&e, NULL, "b", "y");
        expect(&e, "a: x\r\n\n\nb: y\n");
        e = begin("a: x\r\n\n\nb: y\n", SECTION_EDIT_TIGHT | SECTION_EDIT_KEEP_CR);
        section_edit_remove(&e, &e.file.sections[1]);
        expect(&e, "a: x\r\n\n");
}

static void line_endings_are_kept_on_request(void **state)
{
        SectionEdit e = begin("\xef\xbb\xbf# x\r\na: x", SECTION_EDIT_KEEP_NEWLINES);

        (void) state;
        strbuf_adds(section_edit_after(&e, 2), "\tk 1\n");
        expect(&e, "\xef\xbb\xbf# x\r\na: x\r\n\tk 1\r\n");
        e = begin("a: x\r\tk 1", SECTION_EDIT_KEEP_NEWLINES);
        expect(&e, "a: x\r\tk 1");
        e = begin("a: x\n# y\r", SECTION_EDIT_KEEP_NEWLINES); /* that CR ends no line */
        strbuf_adds(section_edit_after(&e, 2), "b: z\n");
        expect(&e, "a: x\n# y\r\nb: z\n");
}

static void sections_are_separated_on_request(void **state)
{
        SectionEdit e = begin("a: x\n# of y\nb: y\n", SECTION_EDIT_SEPARATE);

        (void) state;
        expect(&e, "a: x\n\n# of y\nb: y\n");
        e = begin("a: x\nb: y\n", 0);
        expect(&e, "a: x\nb: y\n");
}

static void the_result_is_never_taken_for_utf16(void **state)
{
        SectionEdit e = begin("#\n\xff\xfe\n", 0);

        (void) state;
        section_edit_drop(&e, 1);
        expect(&e, "\xef\xbb\xbf\xff\xfe\n");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_value_is_replaced_and_other_bytes_stay),
                cmocka_unit_test(a_new_section_follows_one_empty_line),
                cmocka_unit_test(a_removed_section_leaves_comments_and_one_empty_line),
                cmocka_unit_test(comments_within_a_section_go_with_it_by_default),
                cmocka_unit_test(a_tight_section_has_its_own_empty_line),
                cmocka_unit_test(line_endings_are_kept_on_request),
                cmocka_unit_test(sections_are_separated_on_request),
                cmocka_unit_test(the_result_is_never_taken_for_utf16),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
