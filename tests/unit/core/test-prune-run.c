/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pruning, from the list of backups to the last removal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "core/volume/prune.h"
#include "core/volume/volume.h"
#include "tests/unit/core/storages.h"

#define NAME(vmid, day) "backup/vzdump-qemu-" vmid "-2026_03_" day "-10_00_00.vma"
#define LIST "list {\"contents\":[\"backup\"]}\n"

/* Out of order, with a name of the user's own, a protected one, an invalid guest, and what is no backup. */
static const char three[] =
        "["
        "{\"volid\":\"s1:backup/vzdump-qemu-100-2026_03_03-10_00_00.vma\",\"content\":\"backup\"},"
        "{\"volid\":\"s1:backup/vzdump-qemu-100-2026_03_01-10_00_00.vma\",\"content\":\"backup\"},"
        "{\"volid\":\"s1:backup/vzdump-qemu-100-2026_03_02-10_00_00.vma\",\"content\":\"backup\"},"
        "{\"volid\":\"s1:backup/vzdump-qemu-100-mine.vma\",\"content\":\"backup\",\"vmid\":100},"
        "{\"volid\":\"s1:backup/vzdump-qemu-099-2026_03_02-10_00_00.vma\",\"content\":\"backup\"},"
        "{\"volid\":\"s1:backup/vzdump-qemu-101-2026_03_05-10_00_00.vma\",\"content\":\"backup\",\"protected\":1},"
        "{\"volid\":\"s1:iso/x.iso\",\"content\":\"iso\"},{\"content\":\"backup\"}]";

static const char *list;
static PruneCall call;
static reply_fn on_freed;
static unsigned n_freeing, most_freeing;

static void count_freed(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        n_freeing--;
        on_freed(userdata, reply, err);
}

void __wrap_volume_call(Core *c, const VolumeCall *v, reply_fn fn, void *userdata);
void __wrap_volume_call(Core *c, const VolumeCall *v, reply_fn fn, void *userdata)
{
        (void) c;
        if (v->op == VOLUME_LIST)
                play_reply(fn, userdata, list, "list %s", json_text(v->args));
        if (v->op != VOLUME_FREE || !v->is_part)
                return;
        on_freed = fn;
        if (++n_freeing > most_freeing)
                most_freeing = n_freeing;
        play_reply(count_freed, userdata, NULL, "free %s:%s", v->storage, v->volname);
}

static void prepare(Core *c)
{
        prepare_storages(c);
        list = three;
        n_freeing = most_freeing = 0;
        call = (PruneCall) { .storage = "s1", .user = "root@pam" };
}

static int setup(void **state)
{
        (void) play_setup(state);
        prepare(&play->core);
        return 0;
}

static int prune(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_prune(j, &call, err);
}

static void begin(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "play", .id = "", .run = prune }, play_on_end, NULL);
}

static void run(const char *calls, const char *text)
{
        play_run(begin);
        assert_string_equal(play->calls.data ? play->calls.data : "", calls);
        assert_string_equal(play->text, text);
}

static void dry_run(void **state)
{
        static const struct {
                const char *volid, *mark;
        } want[] = {
                { "s1:" NAME("099", "02"), "renamed" }, { "s1:backup/vzdump-qemu-100-mine.vma", "renamed" },
                { "s1:" NAME("100", "01"), "remove" },  { "s1:" NAME("100", "02"), "remove" },
                { "s1:" NAME("100", "03"), "keep" },    { "s1:" NAME("101", "05"), "protected" },
        };

        (void) state;
        call.is_dry_run = true;
        run(LIST, "");
        assert_int_equal(json_object_array_length(play->result), 6);
        for (size_t i = 0; i < 6; i++) {
                json_object *row = json_object_array_get_idx(play->result, i);

                assert_string_equal(json_get_string(row, "volid"), want[i].volid);
                assert_string_equal(json_get_string(row, "mark"), want[i].mark);
        }
        assert_string_equal(json_get_string(json_object_array_get_idx(play->result, 2), "type"), "qemu");
        assert_int_equal(json_get_int(json_object_array_get_idx(play->result, 2), "ctime", 0), 1772359200);
}

static void only_marked_are_removed(void **state)
{
        (void) state;
        run(LIST "free s1:" NAME("100", "01") "\nfree s1:" NAME("100", "02") "\n", "OK");
}

static void rule_of_the_call(void **state)
{
        (void) state;
        call.rule = "keep-last=2";
        run(LIST "free s1:" NAME("100", "01") "\n", "OK");
}

static void one_guest(void **state)
{
        (void) state;
        call.vmid = 101;
        call.is_dry_run = true;
        run("list {\"contents\":[\"backup\"],\"vmid\":101}\n", "");
        assert_int_equal(json_object_array_length(play->result), 1);
}

static void one_type_of_guest(void **state)
{
        (void) state;
        call.type = "lxc";
        run(LIST, "OK");
}

static void removal_refused(void **state)
{
        (void) state;
        play->fails[0] = "free s1:" NAME("100", "01");
        run(LIST "free s1:" NAME("100", "01") "\nfree s1:" NAME("100", "02") "\n",
            "1 of 2 backups could not be removed, see the log");
}

static void list_refused(void **state)
{
        (void) state;
        play->fails[0] = "list";
        run(LIST, "played");
}

static void list_refused_in_dry_run(void **state)
{
        (void) state;
        play->fails[0] = "list";
        call.is_dry_run = true;
        run(LIST, "played");
        assert_int_equal(play->code, -EIO);
}

static void list_is_no_list(void **state)
{
        (void) state;
        list = "{}";
        run(LIST, "storage 's1': can't read its list of backups");
}

static void rows_that_are_no_backups_of_the_storage(void **state)
{
        (void) state;
        list = "[1,\"x\",{\"volid\":1},"
               "{\"volid\":\"s1:\",\"content\":\"backup\"},"
               "{\"volid\":\"backup/vzdump-qemu-100-2026_03_01-10_00_00.vma\",\"content\":\"backup\"},"
               "{\"volid\":\"s2:backup/vzdump-qemu-100-2026_03_01-10_00_00.vma\",\"content\":\"backup\"}]";
        call.is_dry_run = true;
        run(LIST, "");
        assert_int_equal(json_object_array_length(play->result), 1); /* the one without a name */
        assert_string_equal(json_get_string(json_object_array_get_idx(play->result, 0), "mark"), "renamed");
}

static void refused_before_the_start(void **state)
{
        (void) state;
        call.rule = "keep=1";
        play_run(begin);
        assert_int_equal(play->code, -EINVAL);
        play->n_replies = 0;
        call = (PruneCall) { .storage = "s2", .user = "root@pam" };
        play_run(begin);
        assert_int_equal(play->code, -EINVAL);
        assert_non_null(strstr(play->text, "no retention rule"));
        play->n_replies = 0;
        call.storage = "s3";
        play_run(begin);
        assert_int_equal(play->code, -ENOENT);
        assert_null(play->calls.data);
}

static void a_thousand_removals(void **state)
{
        AUTO(freep) char *text = NULL;
        StrBuf b = STRBUF_INIT;

        (void) state;
        for (int i = 0; i < 1000; i++)
                strbuf_addf(&b,
                            "%c{\"volid\":\"s1:backup/vzdump-lxc-100-20%02d_%02d_%02d-%02d_00_00.tar\","
                            "\"content\":\"backup\"}",
                            i ? ',' : '[', i / 250, i / 21 % 12 + 1, i % 21 + 1, i / 252);
        strbuf_adds(&b, "]");
        text = strbuf_take(&b);
        list = text;
        play_run(begin);
        assert_string_equal(play->text, "OK");
        assert_int_equal(play->n_waits, 2 * 1000); /* a call and its answer each: the list and 999 removals */
}

/* Returns the most removals at a time, for 20 backups of that size. One of the removals fails. */
static unsigned prune_twenty(uint64_t size)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        for (int day = 1; day <= 20; day++)
                strbuf_addf(&b, "%c{\"volid\":\"s1:" NAME("100", "%02d") "\",\"content\":\"backup\",\"size\":%ju}",
                            day > 1 ? ',' : '[', day, (uintmax_t) size);
        strbuf_adds(&b, "]");
        list = b.data;
        play->fails[0] = "free s1:" NAME("100", "03");
        play_run(begin);
        assert_string_equal(play->text, "1 of 19 backups could not be removed, see the log");
        assert_non_null(strstr(play->calls.data, NAME("100", "19")));
        assert_null(strstr(play->calls.data, NAME("100", "20")));
        return most_freeing;
}

static void small_backups_are_removed_together(void **state)
{
        (void) state;
        assert_int_equal(prune_twenty(1 << 20), 8);
}

static void large_backups_are_removed_alone(void **state)
{
        (void) state;
        assert_int_equal(prune_twenty(UINT64_C(3) << 30), 1);
}

/* A removal that has begun is waited for; when the last one is done, nothing is left to stop. */
static void check_stopped(Core *c)
{
        const char *last = strstr(play->calls.data ? play->calls.data : "", "free s1:" NAME("100", "02"));

        (void) c;
        assert_string_equal(play->text, last ? "OK" : "received interrupt");
}

static void check_end(Core *c)
{
        (void) c;
        assert_string_equal(play->text, play->cut_at == 6 ? "OK" : "received interrupt");
}

static void cut_off_at_every_wait(void **state)
{
        (void) state;
        assert_int_equal(play_cuts(PLAY_STOPPED, prepare, begin, check_stopped), 6);
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_end), 6);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, play_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(dry_run),
                TEST(only_marked_are_removed),
                TEST(rule_of_the_call),
                TEST(one_guest),
                TEST(one_type_of_guest),
                TEST(removal_refused),
                TEST(list_refused),
                TEST(list_refused_in_dry_run),
                TEST(list_is_no_list),
                TEST(rows_that_are_no_backups_of_the_storage),
                TEST(refused_before_the_start),
                TEST(a_thousand_removals),
                TEST(small_backups_are_removed_together),
                TEST(large_backups_are_removed_alone),
                cmocka_unit_test(cut_off_at_every_wait),
        };

        (void) setenv("TZ", "UTC", 1);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
