/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: availability */
/* Which mount a path is on, out of the kernel's table. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mounts.h"

static const char table[] = "21 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
                            "30 21 0:40 / /etc/pve rw,nosuid,nodev shared:9 master:2 - fuse clusterfs rw,user_id=0\n"
                            "31 21 0:41 / /mnt/with\\040space rw - fuse.sshfs host: rw\n"
                            "32 21 0:42 / /srv rw - fuse.glusterfs g rw\n"
                            "33 21 0:43 / /srv rw - tmpfs none rw\n"
                            "34 30 0:44 / /etc/pve/inner rw - tmpfs none rw\n"
                            "35 21 0:45 / /ntfs rw - fuseblk /dev/sdb1 rw\n"
                            "a line that is none\n"
                            "36 21 0:46 / /short - \n"
                            "37 21 - fuse\n";

static bool is_on_fuse(const char *text, const char *path)
{
        Mount m;

        return mounts_text_find(text, path, &m) > 0 && str_skip(m.type, "fuse");
}

static void longest_mount_point_wins(void **state)
{
        (void) state;
        assert_true(is_on_fuse(table, "/etc/pve"));
        assert_true(is_on_fuse(table, "/etc/pve/priv/lock"));
        assert_false(is_on_fuse(table, "/etc/pve/inner/x"));
        assert_false(is_on_fuse(table, "/etc/pvex"));
        assert_false(is_on_fuse(table, "/etc"));
        assert_false(is_on_fuse(table, "/"));
        assert_true(is_on_fuse(table, "/ntfs/a"));
}

static void topmost_mount_wins(void **state)
{
        (void) state;
        assert_false(is_on_fuse(table, "/srv/a"));
}

static void escaped_names(void **state)
{
        (void) state;
        assert_true(is_on_fuse(table, "/mnt/with space"));
        assert_false(is_on_fuse(table, "/mnt/with\\040space"));
}

static void root_on_fuse(void **state)
{
        (void) state;
        assert_true(is_on_fuse("1 0 0:1 / / rw - fuse.fuse-overlayfs x rw\n", "/etc/pve"));
        assert_false(is_on_fuse("", "/etc/pve"));
}

static void type_and_source(void **state)
{
        Mount m = { .type = "as it was" };

        (void) state;
        assert_int_equal(mounts_text_find("", "/etc", &m), 0);
        assert_string_equal(m.type, "as it was");
        assert_int_equal(mounts_text_find(table, "/etc/pve/priv", &m), 1);
        assert_string_equal(m.type, "fuse");
        assert_string_equal(m.source, "clusterfs");
        assert_int_equal(mounts_text_find(table, "/short", &m), 1);
        assert_string_equal(m.type, "");
        assert_int_equal(mounts_find("/proc/self", &m), -ELOOP);
        assert_int_equal(mounts_find("/proc/nothing", &m), 1);
        assert_string_equal(m.type, "proc");
}

static void expect_aliases(const char *path, const char *expected)
{
        static const char mounts[] = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
                                     "2 1 8:1 /srv/vms /bound rw - ext4 /dev/sda1 rw\n"
                                     "3 1 8:2 / /srv/vms/covered rw - ext4 /dev/sda2 rw\n"
                                     "4 1 0:50 / /mnt/all rw - nfs4 filer:/export rw\n"
                                     "5 1 0:50 / /mnt/other rw - nfs4 filer:/export2 rw\n"
                                     "6 1 0:51 / /mnt/part rw - nfs filer:/export/images/ rw\n";
        AUTO(strlist_deinit) StrList aliases = STRLIST_INIT;

        assert_int_equal(mounts_text_list_aliases(mounts, path, &aliases), 0);
        assert_int_equal(aliases.n, expected != NULL);
        if (expected)
                assert_string_equal(aliases.items[0], expected);
}

static void other_mounts_of_a_file(void **state)
{
        (void) state;
        expect_aliases("/bound/a", "/srv/vms/a");
        expect_aliases("/srv/vms/a", "/bound/a");
        expect_aliases("/srv/vms2/a", NULL);
        expect_aliases("/bound/covered/a", NULL);
        expect_aliases("/mnt/part/a", "/mnt/all/images/a");
        expect_aliases("/mnt/other/a", NULL);
}

static void real_mount_table(void **state)
{
        (void) state;
        assert_int_equal(mounts_is_fuse("/proc/self"), 0); /* a link: asked by statfs */
        assert_int_equal(mounts_is_fuse("/proc/nothing"), 0);
        assert_true(mounts_is_fuse("/nothing/at/all") < 0);
        assert_true(mounts_is_fuse("relative") < 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(longest_mount_point_wins),
                cmocka_unit_test(topmost_mount_wins),
                cmocka_unit_test(escaped_names),
                cmocka_unit_test(root_on_fuse),
                cmocka_unit_test(type_and_source),
                cmocka_unit_test(other_mounts_of_a_file),
                cmocka_unit_test(real_mount_table),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
