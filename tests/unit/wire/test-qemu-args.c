/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/qemu-args.h"

static void only_unix_sockets_that_serve_qmp_are_monitors(void **state)
{
        static const char cmdline[] =
                "kvm\0-name\0guest=a,,b,debug-threads=on\0-mon\0chardev=qmp,mode=control\0"
                "-chardev\0socket,id=qmp,path=/1.qmp,server=on,wait=off\0"
                "-chardev\0socket,id=event,path=/event,reconnect-ms=5000\0-mon\0event,mode=control\0"
                "-chardev\0socket,id=hmp,path=/hmp,server=on\0-mon\0hmp\0"
                "-chardev\0socket,id=new,path=/new,server=on\0-object\0monitor-qmp,id=m,chardev=new\0"
                "-object\0monitor-hmp,id=h,chardev=hmp\0"
                "-qmp\0tcp:localhost:1,server\0--qmp\0unix:/2,server,nowait\0-blockdev\0pool=p,image=i";
        AUTO_JSON *args = NULL;

        (void) state;
        assert_int_equal(qemu_args_parse(cmdline, sizeof(cmdline), &args), 0);
        assert_string_equal(json_text(args),
                            "{\"monitors\":[\"/1.qmp\",\"/new\",\"/2\"],\"files\":[\"rbd:p/i\"],\"name\":\"a,b\"}");
}

static void cache_options_are_found_with_their_file(void **state)
{
        static const char cmdline[] =
                "kvm\0-drive\0file=/a,l2-cache-size=1M,l2-cache-entry-size=4k\0-drive\0file=/cache-size=1,cache=none\0"
                "-blockdev\0host_device,node-name=f,filename=/b\0-blockdev\0qcow2,file=f,cache-size=2\0"
                "-blockdev\0{\"file\":{\"l2-cache-size\":3,\"file\":{\"filename\":\"/c\"}}}\0"
                "-drive\0file=json:{\"cache-size\":4,,\"file.filename\":\"/d\"}\0"
                "-set\0drive.e.l2-cache-size=5\0-device\0x,cache-size=6\0-blockdev\0{broken";
        AUTO_JSON *args = NULL;

        (void) state;
        assert_int_equal(qemu_args_parse(cmdline, sizeof(cmdline), &args), 0);
        assert_string_equal(json_text(json_get(args, "caches")),
                            "[{\"options\":\"l2-cache-size=1M,l2-cache-entry-size=4k\",\"file\":\"/a\"},"
                            "{\"options\":\"cache-size=2\",\"file\":\"/b\"},"
                            "{\"options\":\"l2-cache-size=3\",\"file\":\"/c\"},"
                            "{\"options\":\"cache-size=4\",\"file\":\"/d\"},"
                            "{\"options\":\"l2-cache-size=5\",\"drive\":\"e\"}]");
}

static void file_names_lead_to_the_data(void **state)
{
        static const char *const cases[][2] = {
                { "zeroinit:/dev/vg/lv", "/dev/vg/lv" },
                { "rbd:p/n/i:mon_host=a\\:1:key=secret", "rbd:p/n/i" },
                { "gluster://[::1]:24007/v/images/1/a.raw", "gluster:v/images/1/a.raw" },
                { "gluster+unix:///v/a.raw?socket=/s", "gluster:v/a.raw" },
                { "json:{\"file\":{\"driver\":\"gluster\",\"volume\":\"v\",\"path\":\"/a\"}}", "gluster:v/a" },
                { "json:{\"driver\":\"iscsi\",\"portal\":\"p\",\"target\":\"t\",\"lun\":\"3\"}", "iscsi://p/t/3" },
                { "json:{\"file\":{\"driver\":\"rbd\",\"pool\":\"p\",\"namespace\":\"\",\"image\":\"i\"}}", "rbd:p/i" },
                { "json:{\"backing\":{\"filename\":\"/base\"},\"file\":{\"filename\":\"/top\"}}", "/top" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO_JSON *file = NULL;

                assert_int_equal(qemu_file_parse(cases[i][0], &file), 0);
                assert_string_equal(json_get_string(file, "path"), cases[i][1]);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_unix_sockets_that_serve_qmp_are_monitors),
                cmocka_unit_test(cache_options_are_found_with_their_file),
                cmocka_unit_test(file_names_lead_to_the_data),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
