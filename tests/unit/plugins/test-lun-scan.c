/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A scan covers exactly the addresses at which the target was seen, under any of its kernel names. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "multipath/act-scan.c"
#include "common/sysfs.c"
#include "common/vpd.c"

#include "tests/unit/scratch.h"

/* --- what is not done here: nothing is written, nobody is asked */

int work_run(Work *works, size_t n, unsigned max, unsigned deadline_ms)
{
        (void) works;
        (void) n;
        (void) max;
        (void) deadline_ms;
        return -EIO;
}

static char deleted[256]; /* what would have been */

int work_write(const char *path, const char *text, unsigned deadline_ms, struct storaged_error *err)
{
        (void) snprintf(deleted, sizeof(deleted), "%s <- %s", path, text);
        (void) deadline_ms;
        (void) err;
        return -EIO;
}

uint64_t work_now_ms(void)
{
        return 0;
}

int daemon_settle(unsigned timeout_ms, struct storaged_error *err)
{
        (void) timeout_ms;
        (void) err;
        return -EIO;
}

int empty_maps_remove(Act *a, json_object *wwids, json_object **ret)
{
        (void) wwids;
        return act_collect(a, NULL, false, ret);
}

static const char *names_now, *names_before;

void scsi_ask(LiveDisk *disks, size_t n)
{
        for (size_t i = 0; i < n; i++) {
                (void) snprintf(disks[i].names, sizeof(disks[i].names), "%s", names_now);
                (void) snprintf(disks[i].before, sizeof(disks[i].before), "%s", names_before);
        }
}

int act_collect(Act *a, const char *changed, bool with_content, json_object **ret)
{
        (void) a;
        (void) changed;
        (void) with_content;
        (void) ret;
        return -EIO;
}

int act_open_sys(const struct storaged_host *host)
{
        (void) host;
        return -EIO;
}

/* --- a node's /sys */

/* The port behind host 3 has a name in one class, that behind host 4 in the other, that behind host 5 in both; host 6
 * knows of it, but not as a target; host 7 has no cable. */
static const char *const tree[][2] = {
        { "class/fc_transport/target3:0:1/port_name", "0x500507680b215678\n" },
        { "class/fc_transport/target3:0:2/port_name", "0x500507680b219999\n" },
        { "class/fc_remote_ports/rport-4:0-2/port_name", "0x500507680b215678\n" },
        { "class/fc_remote_ports/rport-4:0-2/scsi_target_id", "7\n" },
        { "class/fc_transport/target5:0:0/port_name", "0x500507680b215678\n" },
        { "class/fc_remote_ports/rport-5:0-1/port_name", "0x500507680b215678\n" },
        { "class/fc_remote_ports/rport-5:0-1/scsi_target_id", "0\n" },
        { "class/fc_remote_ports/rport-6:0-1/port_name", "0x500507680b215678\n" },
        { "class/fc_remote_ports/rport-6:0-1/scsi_target_id", "-1\n" },
        { "class/fc_host/host3/port_state", "Online\n" },
        { "class/fc_host/host7/port_state", "Linkdown\n" },
        { "class/scsi_host/host3/scan", "" },
        { "class/scsi_host/host7/scan", "" },
        { "devices/platform/host6/session1/iscsi_session/session1/targetname", "iqn.2026-01.lab:array\n" },
        { "devices/platform/host6/session1/iscsi_session/session1/target_id", "0\n" },
        { "class/iscsi_session/none", "" },
        { "class/scsi_host/host8/scan", "" },
        { "devices/pci0000:00/0000:00:1f.2/ata1/host9/scsi_host/host9/scan", "" },
};

static char top[SCRATCH_MAX];
static int sys_fd = -1;

static void put(const char *place, const char *text)
{
        char path[256];
        FILE *f;

        (void) snprintf(path, sizeof(path), "%s/%s", top, place);
        for (char *p = strchr(path + strlen(top) + 1, '/'); p; p = strchr(p + 1, '/')) {
                *p = '\0';
                (void) mkdir(path, 0755);
                *p = '/';
        }
        f = fopen(path, "we");
        assert_non_null(f);
        (void) fputs(text, f);
        assert_int_equal(fclose(f), 0);
}

static int build_tree(void **state)
{
        char path[256];

        (void) state;
        assert_non_null(scratch_make(top));
        for (size_t i = 0; i < sizeof(tree) / sizeof(tree[0]); i++)
                put(tree[i][0], tree[i][1]);
        (void) snprintf(path, sizeof(path), "%s/class/iscsi_session/session1", top);
        assert_int_equal(symlink("../../devices/platform/host6/session1/iscsi_session/session1", path), 0);
        (void) snprintf(path, sizeof(path), "%s/class/scsi_host/host9", top);
        assert_int_equal(symlink("../../devices/pci0000:00/0000:00:1f.2/ata1/host9/scsi_host/host9", path), 0);
        sys_fd = open(top, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return sys_fd < 0;
}

static int remove_tree(void **state)
{
        (void) state;
        (void) close(sys_fd);
        return scratch_remove(top);
}

/* --- tests */

static int look(const char *target, const char *lun, ScanList *ret, struct storaged_error *err)
{
        const struct storaged_pair pairs[] = { { "target", target }, { "lun", lun } };
        const struct storaged_config args = { .size = sizeof(args), .n_pairs = target ? 2 : 0, .pairs = pairs };
        const struct storaged_host host = { .size = sizeof(host), .node = "n1" };
        Act a = { .host = &host, .args = &args, .err = err };

        *ret = (ScanList) { 0 };
        return find_places(&a, sys_fd, ret);
}

static bool has(const ScanList *l, const char *host, const char *text)
{
        char path[96];

        (void) snprintf(path, sizeof(path), "/sys/class/scsi_host/%s/scan", host);
        for (size_t i = 0; i < l->n; i++)
                if (strcmp(l->items[i].path, path) == 0 && strcmp(l->items[i].text, text) == 0)
                        return true;
        return false;
}

/* Other products looked at one of the two classes only, and found half of the paths. */
static void a_target_is_found_under_either_name_and_once(void **state)
{
        static const char *const names[] = { "0x500507680b215678", "500507680B215678", "50:05:07:68:0b:21:56:78" };
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
                ScanList list;

                assert_int_equal(look(names[i], "9", &list, &err), 0);
                assert_int_equal(list.n, 3);
                assert_true(has(&list, "host3", "0 1 9"));
                assert_true(has(&list, "host4", "0 7 9"));
                assert_true(has(&list, "host5", "0 0 9"));
                free(list.items);
        }
}

/* Names of iSCSI are the same in capitals. */
static void an_iscsi_target_is_found_in_any_case(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ScanList list;

        (void) state;
        assert_int_equal(look("IQN.2026-01.lab:Array", "9", &list, &err), 0);
        assert_int_equal(list.n, 1);
        assert_true(has(&list, "host6", "0 0 9"));
        free(list.items);
}

/* What the array calls 300 is 300 or, by flat addressing, 16684 to the kernel. */
static void a_number_above_255_is_looked_for_both_ways(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ScanList list;

        (void) state;
        assert_int_equal(look("0x500507680b215678", "300", &list, &err), 0);
        assert_int_equal(list.n, 6);
        assert_true(has(&list, "host3", "0 1 300"));
        assert_true(has(&list, "host3", "0 1 16684"));
        free(list.items);
        assert_int_equal(look("0x500507680b215678", "255", &list, &err), 0);
        assert_int_equal(list.n, 3);
        free(list.items);
        assert_int_equal(look("0x500507680b215678", "16684", &list, &err), 0);
        assert_int_equal(list.n, 3);
        free(list.items);
}

static void unknown_target_is_reported(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ScanList list;

        (void) state;
        assert_int_equal(look("0x500507680b21567", "9", &list, &err), -ENOENT); /* a digit less */
        assert_non_null(strstr(err.text, "sees no target '0x500507680b21567'"));
        assert_int_equal(list.n, 0);
}

/* Not the port of the node's own SATA disk: its link would be reset. */
static void without_a_target_all_hosts_with_a_cable(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ScanList list;

        (void) state;
        assert_int_equal(look(NULL, NULL, &list, &err), 0);
        assert_int_equal(list.n, 2);
        assert_true(has(&list, "host3", "- - -"));
        assert_true(has(&list, "host8", "- - -"));
        free(list.items);
}

static int progress(void *handle, uint64_t done, uint64_t total)
{
        (void) handle;
        (void) done;
        (void) total;
        return 0;
}

static void write_log(void *handle, int level, const char *fmt, ...)
{
        (void) handle;
        (void) level;
        (void) fmt;
}

/* QEMU's disks with a serial number: udev adds words to their name that the disk does not say. */
static void only_a_changed_disk_is_replaced(void **state)
{
        static const struct {
                const char *now, *before;
                bool is_deleted;
        } table[] = {
                { " 0QEMU_QEMU_HARDDISK_1 ", " 0QEMU_QEMU_HARDDISK_1 ", false },
                { " 0lun-1 ", " 0lun-1 ", false },
                { " 0lun-2 ", " 0lun-1 ", true },
        };
        const struct storaged_host host = {
                .size = sizeof(host), .node = "n1", .progress = progress, .log = write_log
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                AUTO_JSON *reply = json_object_new_object(), *wwids = json_object_new_array();
                AUTO_JSON *luns = json_tokener_parse("[{\"wwid\":\"0QEMU_QEMU_HARDDISK_1\",\"dm\":\"dm-0\","
                                                     "\"paths\":[{\"dev\":\"sda\",\"hctl\":\"2:0:0:1\"}]}]");

                names_now = table[i].now;
                names_before = table[i].before;
                deleted[0] = '\0';
                (void) find_reused(&(Act) { .host = &host, .reply = reply, .err = &err }, luns, wwids);
                assert_int_equal(json_object_array_length(wwids), table[i].is_deleted);
                assert_string_equal(deleted,
                                    table[i].is_deleted ? "/sys/class/scsi_device/2:0:0:1/device/delete <- 1" : "");
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_target_is_found_under_either_name_and_once),
                cmocka_unit_test(an_iscsi_target_is_found_in_any_case),
                cmocka_unit_test(a_number_above_255_is_looked_for_both_ways),
                cmocka_unit_test(unknown_target_is_reported),
                cmocka_unit_test(only_a_changed_disk_is_replaced),
                cmocka_unit_test(without_a_target_all_hosts_with_a_cable),
        };

        return cmocka_run_group_tests(tests, build_tree, remove_tree);
}
