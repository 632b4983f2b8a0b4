/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A map counts as resized only if the kernel confirms it; an unreachable multipathd is a failure. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "multipath/act-check.c"
#include "common/sysfs.c"

#include "tests/unit/scratch.h"

#define SMALL (UINT64_C(512) << 20)
#define LARGE (UINT64_C(1024) << 20)

static char top[SCRATCH_MAX];
static int answer;       /* what multipathd answers */
static bool is_followed; /* the kernel's map grows when multipathd says that it did */
static uint64_t now_ms;

static void set_size(uint64_t bytes)
{
        char path[SCRATCH_MAX + 32];
        FILE *f;
        int r;

        (void) snprintf(path, sizeof(path), "%s/block", top);
        (void) mkdir(path, 0755);
        (void) snprintf(path, sizeof(path), "%s/block/dm-0", top);
        (void) mkdir(path, 0755);
        (void) snprintf(path, sizeof(path), "%s/block/dm-0/size", top);
        f = fopen(path, "we");
        assert_non_null(f);
        (void) fprintf(f, "%llu\n", (unsigned long long) bytes / 512);
        r = fclose(f);
        assert_int_equal(r, 0);
}

int act_open_sys(const struct storaged_host *host)
{
        (void) host;
        return open(top, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Reports the kernel's map with its old size, whatever multipathd says. */
int act_find_lun(Act *a, json_object **ret_inventory, json_object **ret_lun)
{
        (void) a;
        *ret_inventory = json_object_new_object();
        *ret_lun = json_object_new_object();
        json_add_text(*ret_lun, "dm", "dm-0");
        json_add_text(*ret_lun, "name", "ibm");
        json_add_int(*ret_lun, "size", (int64_t) SMALL);
        json_add_new(*ret_inventory, "lun", *ret_lun);
        return 0;
}

int daemon_tell(const char *command, unsigned timeout_ms, struct storaged_error *err)
{
        (void) timeout_ms;
        assert_string_equal(command, "resize map ibm");
        if (answer == 0 && is_followed)
                set_size(LARGE);
        if (answer < 0)
                (void) error_set(err, answer, "multipathd is not running");
        return answer;
}

/*
 * Fails the test if a path is taken out of multipathd. That is only done to a path that has missed the rescan, and
 * these tests have none.
 */
int act_park_path(Act *a, const char *dev)
{
        (void) a;
        fail_msg("path %s was parked", dev);
        return -EIO;
}

uint64_t work_now_ms(void)
{
        now_ms += 1000;
        return now_ms;
}

int work_run(Work *works, size_t n, unsigned max, unsigned deadline_ms)
{
        (void) works;
        (void) n;
        (void) max;
        (void) deadline_ms;
        return -EIO;
}

int work_write(const char *path, const char *text, unsigned deadline_ms, struct storaged_error *err)
{
        (void) path;
        (void) text;
        (void) deadline_ms;
        (void) err;
        return -EIO;
}

void scsi_ask(LiveDisk *disks, size_t n)
{
        (void) disks;
        (void) n;
}

const char *scsi_result_text(int result)
{
        (void) result;
        return "";
}

int vpd_is_other(const char *now, const char *before, const char *wwid)
{
        (void) now;
        (void) before;
        (void) wwid;
        return 0;
}

static int progress(void *handle, uint64_t done, uint64_t total)
{
        (void) handle;
        (void) done;
        (void) total;
        return 0;
}

static void a_map_that_stays_small_is_a_failure(void **state)
{
        static const struct {
                int answer;
                bool is_followed;
                int result;
        } table[] = { { -ECONNREFUSED, false, -ECONNREFUSED }, { 0, false, -EAGAIN }, { 0, true, 0 } };
        const struct storaged_host host = { .size = sizeof(host), .node = "n1", .progress = progress };
        const struct storaged_pair pairs[] = { { "wwid", "3600a" }, { "size", "1073741824" } };
        const struct storaged_config args = { .size = sizeof(args), .n_pairs = 2, .pairs = pairs };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                AUTO_JSON *reply = json_object_new_object();

                set_size(SMALL);
                answer = table[i].answer;
                is_followed = table[i].is_followed;
                assert_int_equal(act_resize_map(&(Act) { &host, &args, reply, &err }), table[i].result);
                assert_int_equal(json_get_int(reply, "size", 0), table[i].result == 0 ? (int64_t) LARGE : 0);
        }
}

static int begin(void **state)
{
        (void) state;
        return scratch_make(top) ? 0 : -1;
}

static int end(void **state)
{
        (void) state;
        return scratch_remove(top);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_map_that_stays_small_is_a_failure),
        };

        return cmocka_run_group_tests(tests, begin, end);
}
