/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that an edit of storage.cfg changes the file and the storage's secrets together or not at all. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "core/storage/definition.h"
#include "core/storage/preflight.h"
#include "core/storage/storage.h"
#include "tests/unit/core/play.h"

#define OLD "san: old\n\ttarget a\n"
#define OLD_KEY "old key\n"

static DefinitionChange change;
static enum { ADD, SET, REMOVE } kind;

int __wrap_job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
                      struct storaged_error *err);
int __wrap_job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
                      struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "working");

        (void) type, (void) s;
        if (!wait)
                return err->code;
        play_reply(job_call_on_reply, wait, NULL, "%s", call->op);
        return job_call_wait(wait, NULL, NULL, ret, err);
}

bool __wrap_preflight_is_needed(const Core *c, const StorageConfig *s);
bool __wrap_preflight_is_needed(const Core *c, const StorageConfig *s)
{
        (void) c, (void) s;
        return true;
}

int __wrap_job_preflight(Job *j, const StorageConfig *s, bool is_new, const StrList *only, json_object **ret,
                         struct storaged_error *err);
int __wrap_job_preflight(Job *j, const StorageConfig *s, bool is_new, const StrList *only, json_object **ret,
                         struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "checking");

        assert_null(only);
        if (!wait)
                return err->code;
        play_reply(job_call_on_reply, wait, "[{\"node\":\"n2\",\"state\":\"offline\",\"reason\":\"it is away\"}]",
                   "preflight %s%s", s->id, is_new ? "" : ", not new");
        return job_call_wait(wait, NULL, NULL, ret, err);
}

static char *read_file(const char *path)
{
        char *text = NULL;

        assert_true(fs_read_file(path, 4096, &text, NULL) >= 0 || access(path, F_OK) < 0);
        return text;
}

static void assert_file(const char *name, const char *expected)
{
        AUTO(freep) char *path = NULL, *text = NULL;

        assert_int_equal(str_printf(&path, "%s/%s", play->core.paths.cluster, name), 0);
        text = read_file(path);
        if (!str_eq(text, expected))
                fail_msg("%s is '%s', not '%s'", name, text ? text : "(none)", expected ? expected : "(none)");
}

static void prepare(Core *c)
{
        AUTO(freep) char *dir = NULL, *path = NULL;

        play_storages(c, OLD);
        assert_int_equal(str_printf(&dir, "%s/storage", c->paths.priv), 0);
        assert_int_equal(str_printf(&path, "%s/old.key.secret", dir), 0);
        assert_int_equal(fs_mkdir_p(dir, 0700), 0);
        assert_int_equal(fs_write_atomic(path, OLD_KEY, strlen(OLD_KEY), 0600), 0);
}

static void begin(Core *c)
{
        if (kind == ADD)
                definition_add(c, &change, play_on_end, NULL);
        else if (kind == SET)
                definition_update(c, &change, play_on_end, NULL);
        else
                definition_remove(c, change.id, play_on_end, NULL);
}

static void run(const char *calls, int code)
{
        prepare(&play->core);
        play_run(begin);
        assert_string_equal(play->calls.data ? play->calls.data : "", calls);
        assert_int_equal(play->code, code);
}

static void unchanged(Core *c)
{
        (void) c;
        assert_file("storage.cfg", OLD);
        assert_file("priv/storage/old.key.secret", OLD_KEY);
        assert_file("priv/storage/new.key.secret", NULL);
}

/* --- tests of adding a storage */

#define STEPS_OF_ADD "check_config\nactivate\npreflight new\n"

static struct storaged_pair pairs[] = { { "target", "b" }, { "key", "new key" }, { "disable", "1" } };

static void set_add(size_t n_pairs)
{
        kind = ADD;
        change = (DefinitionChange) { .id = "new", .type = "san", .pairs = pairs, .n_pairs = n_pairs };
}

static void added(Core *c)
{
        (void) c;
        assert_file("storage.cfg", OLD "\nsan: new\n\ttarget b\n\n");
        assert_file("priv/storage/new.key.secret", "new key\n");
}

static void add(void **state)
{
        (void) state;
        set_add(2);
        run(STEPS_OF_ADD, 0);
        added(&play->core);
        assert_string_equal(json_get_string(play->result, "storage"), "new");
        assert_non_null(strstr(json_text(json_get(play->result, "warnings")), "it is away"));
}

/* A storage keeps its key even if it is not used on this node. */
static void add_disabled(void **state)
{
        (void) state;
        set_add(3);
        run("check_config\n", 0);
        assert_file("priv/storage/new.key.secret", "new key\n");
}

static void add_refused(void **state)
{
        static const char *const calls[] = { "check_config\n", "check_config\nactivate\n", STEPS_OF_ADD };
        static const char *const fails[] = { "check_config", "activate", "preflight" };

        set_add(2);
        for (int i = 0; i < 3; i++) {
                if (i > 0)
                        (void) play_setup(state);
                play->fails[0] = fails[i];
                run(calls[i], -EIO);
                unchanged(&play->core);
                if (i < 2)
                        (void) play_teardown(state);
        }
}

static void add_forced(void **state)
{
        (void) state;
        set_add(2);
        change.is_forced = true;
        run("check_config\nactivate\n", 0);
}

static void add_existing(void **state)
{
        (void) state;
        set_add(2);
        change.id = "old";
        run("", -EEXIST);
        unchanged(&play->core);
}

/* --- tests of changing a storage */

static void set_key(void)
{
        kind = SET;
        change = (DefinitionChange) { .id = "old", .pairs = pairs, .n_pairs = 2 };
}

static void key_changed(Core *c)
{
        (void) c;
        assert_file("storage.cfg", "san: old\n\ttarget b\n");
        assert_file("priv/storage/old.key.secret", "new key\n");
}

static void set(void **state)
{
        (void) state;
        set_key();
        run("check_config\npreflight old\n", 0);
        key_changed(&play->core);
        assert_non_null(strstr(json_text(json_get(play->result, "warnings")), "at the next mount"));
}

static void set_refused(void **state)
{
        (void) state;
        set_key();
        play->fails[0] = "preflight";
        run("check_config\npreflight old\n", -EIO);
        unchanged(&play->core);
}

static void set_and_delete(void **state)
{
        StrList remove = STRLIST_INIT;

        (void) state;
        set_key();
        assert_int_equal(strlist_adds(&remove, "key"), 0);
        change.remove = &remove;
        run("", -EINVAL);
        unchanged(&play->core);
        strlist_deinit(&remove);
}

static void changed_by_others(void **state)
{
        (void) state;
        set_key();
        change.digest = "0123";
        run("", -EINVAL);
        unchanged(&play->core);
}

/* --- tests of removing a storage */

static void removed(Core *c)
{
        (void) c;
        assert_file("storage.cfg", "");
        assert_file("priv/storage/old.key.secret", NULL);
}

static void remove_old(void **state)
{
        (void) state;
        kind = REMOVE;
        change = (DefinitionChange) { .id = "old" };
        run("", 0);
        removed(&play->core);
}

/* --- tests of a shutdown of storaged in the middle of an edit */

static void check_add(Core *c)
{
        (play->code == 0 ? added : unchanged)(c);
}

static void check_set(Core *c)
{
        (play->code == 0 ? key_changed : unchanged)(c);
}

static void check_remove(Core *c)
{
        (play->code == 0 ? removed : unchanged)(c);
}

static void cut_off_at_every_wait(void **state)
{
        (void) state;
        set_add(2);
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_add), 13);
        set_key();
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_set), 10);
        kind = REMOVE;
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_remove), 7);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(add, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(add_disabled, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(add_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(add_forced, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(add_existing, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(set, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(set_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(set_and_delete, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(changed_by_others, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(remove_old, play_setup, play_teardown),
                cmocka_unit_test(cut_off_at_every_wait),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
