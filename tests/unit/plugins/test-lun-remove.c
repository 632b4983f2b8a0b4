/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: true-copies */
/* No path is deleted while the LUN has a map or is in use, or while multipathd is unreachable. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "multipath/act-remove.c"
#include "multipath/writers.c"

/* --- a fake node, whose clock advances whenever it is read */

static json_object *inventory; /* NULL: the LUN is not there */
static const char *claimed;    /* a disk that can't be opened exclusively */
static uint64_t now_ms;
static unsigned n_deleted, n_run;

int act_find_lun(Act *a, json_object **ret_inventory, json_object **ret_lun)
{
        if (!inventory)
                return error_set(a->err, -ENOENT, "no such LUN");
        *ret_inventory = json_object_get(inventory);
        *ret_lun = json_object_array_get_idx(json_object_object_get(inventory, "luns"), 0);
        return 0;
}

int act_need_daemon(Act *a, json_object *all, json_object *lun)
{
        const char *error = act_text(json_object_object_get(all, "multipathd"), "error");

        (void) lun;
        return *error ? error_set(a->err, -EAGAIN, "%s", error) : 0;
}

int act_wwid(Act *a, const char **ret)
{
        (void) a;
        *ret = "3600a";
        return 0;
}

int act_scan_write(Act *a, ScanWrite *writes, size_t n)
{
        json_object *failed = json_object_new_array();

        (void) writes;
        (void) n;
        json_push(failed, json_object_new_string("'0 0 1' to host0/scan: timed out"));
        json_add_new(a->reply, "failed", failed);
        return 0;
}

int act_scan_hosts(Act *a)
{
        return act_scan_write(a, NULL, 0);
}

int act_open_sys(const struct storaged_host *host)
{
        (void) host;
        return -EBADF;
}

bool act_is_spared_host(int sys, const char *host)
{
        (void) sys;
        (void) host;
        return false;
}

int act_settle(Act *a)
{
        (void) a;
        return 0;
}

int daemon_ask(const char *command, unsigned timeout_ms, char **ret, struct storaged_error *err)
{
        (void) command;
        (void) timeout_ms;
        (void) ret;
        (void) error_set(err, -ECONNREFUSED, "none");
        return -ECONNREFUSED;
}

int daemon_tell(const char *command, unsigned timeout_ms, struct storaged_error *err)
{
        return daemon_ask(command, timeout_ms, NULL, err);
}

uint64_t work_now_ms(void)
{
        now_ms += 1000;
        return now_ms;
}

/* Counts the paths that would be deleted, without opening or writing anything. */
int work_run(Work *works, size_t n, unsigned max, unsigned deadline_ms)
{
        (void) max;
        (void) deadline_ms;
        for (size_t i = 0; i < n; i++) {
                works[i].result = 0;
                if (works[i].fn == claim_child)
                        works[i].result =
                                claimed && strcmp(((ClaimedDisk *) works[i].arg)->dev, claimed) == 0 ? -EBUSY : 0;
                else
                        n_deleted++;
        }
        return 0;
}

static int run_tool(void *handle, const struct storaged_proc *proc, struct storaged_proc_result *ret,
                    struct storaged_error *err)
{
        (void) handle;
        (void) proc;
        (void) ret;
        (void) err;
        n_run++;
        return 0;
}

static int progress(void *handle, uint64_t done, uint64_t total)
{
        (void) handle;
        (void) done;
        (void) total;
        return 0;
}

/* --- tests of deleting a LUN's paths */

#define LUN(more)                                                                                           \
        "{\"luns\":[{\"wwid\":\"3600a\",\"n_active\":2,\"paths\":[{\"dev\":\"sdy\",\"hctl\":\"91:0:0:1\"}," \
        "{\"dev\":\"sdz\",\"hctl\":\"92:0:0:1\"}]" more "}]"

static int run(int (*step)(Act *a), const char *text, const char *busy, struct storaged_error *err)
{
        const struct storaged_host host = { .size = sizeof(host),
                                            .node = "n1",
                                            .root = "",
                                            .run_dir = "/nonexistent",
                                            .proc_run = run_tool,
                                            .progress = progress };
        const struct storaged_config args = { .size = sizeof(args) };
        AUTO_JSON *reply = json_object_new_object();
        Act a = { .host = &host, .args = &args, .reply = reply, .err = err };
        int r;

        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        inventory = text ? json_tokener_parse(text) : NULL;
        assert_true(!text || inventory);
        claimed = busy;
        n_deleted = n_run = 0;
        r = step(&a);
        (void) json_object_put(inventory);
        return r;
}

static void paths_of_a_used_lun_stay(void **state)
{
        static const struct {
                const char *lun, *claimed, *text;
                int result;
        } table[] = {
                { LUN(",\"dm\":\"dm-0\",\"name\":\"ibm\"") "}", NULL, "still has the map ibm", -EBUSY },
                { LUN(",\"holders\":[\"vg-lv\"]") "}", NULL, "in use (vg-lv)", -EBUSY },
                { LUN(",\"mounts\":[\"/srv\"]") "}", NULL, "in use (/srv)", -EBUSY },
                { LUN("") "}", "sdz", "sdz can't be opened exclusively", -EBUSY },
                { LUN("") ",\"multipathd\":{\"error\":\"busy\"}}", NULL, "busy", -EAGAIN },
        };
        struct storaged_error err;

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                assert_int_equal(run(act_delete, table[i].lun, table[i].claimed, &err), table[i].result);
                assert_non_null(strstr(err.text, table[i].text));
                assert_int_equal(n_deleted, 0);
                if (i == 0)
                        continue; /* a remaining map is no obstacle to a flush, which removes it */
                assert_int_equal(run(act_flush, table[i].lun, table[i].claimed, &err), table[i].result);
                assert_int_equal(n_run, 0);
        }
}

static void unused_paths_are_deleted(void **state)
{
        struct storaged_error err;

        (void) state;
        assert_int_equal(run(act_delete, LUN("") "}", NULL, &err), 0);
        assert_int_equal(n_deleted, 2);
        assert_int_equal(run(act_delete, NULL, NULL, &err), 0);
        assert_int_equal(n_deleted, 0);
}

/* A disk that can't be opened counts as unused only if it is gone or dead. */
static void inaccessible_disk_counts_as_used(void **state)
{
        (void) state;
        assert_int_equal(claim_child(&(ClaimedDisk) { "there-is-no-such-disk" }, -1), 0);
        assert_int_equal(claim_child(&(ClaimedDisk) { "null/x" }, -1), -ENOTDIR);
}

static void failed_scan_does_not_prove_absence(void **state)
{
        struct storaged_error err;

        (void) state;
        assert_int_equal(run(act_prove, NULL, NULL, &err), -EAGAIN);
        assert_non_null(strstr(err.text, "can't check whether"));
}

/* A file below /dev stands for a partition of the disk. */
static void a_writer_blocks_the_removal_but_a_reader_does_not(void **state)
{
        char path[] = "/dev/shm/lun-XXXXXX-sda1", lun[256];
        int writer = mkstemps(path, 5), reader = open(path, O_RDONLY | O_CLOEXEC);
        struct storaged_error err;

        (void) state;
        assert_true(writer >= 0 && reader >= 0);
        (void) snprintf(lun, sizeof(lun),
                        "{\"luns\":[{\"wwid\":\"3600a\",\"paths\":[{\"dev\":\"%.18s\",\"hctl\":\"91:0:0:1\"}]}]}",
                        path + strlen("/dev/"));
        assert_int_equal(run(act_flush, lun, NULL, &err), -EBUSY);
        assert_int_equal(run(act_delete, lun, NULL, &err), -EBUSY);
        assert_non_null(strstr(err.text, "open for writing"));
        assert_int_equal(n_deleted, 0);
        closep(&writer);
        assert_int_equal(run(act_delete, lun, NULL, &err), 0);
        assert_int_equal(n_deleted, 1);
        closep(&reader);
        assert_int_equal(unlink(path), 0);
        assert_false(is_on_disk("/dev/sdaa", "sda"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_writer_blocks_the_removal_but_a_reader_does_not),
                cmocka_unit_test(paths_of_a_used_lun_stay),
                cmocka_unit_test(unused_paths_are_deleted),
                cmocka_unit_test(inaccessible_disk_counts_as_used),
                cmocka_unit_test(failed_scan_does_not_prove_absence),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
