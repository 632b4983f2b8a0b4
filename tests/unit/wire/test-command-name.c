/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests where the command name `pvesm` is replaced with `storagectl` in messages, and where it must stay. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "wire/message-codes.h"
#include "wire/command-name.h"
#include "wire/json.h"

/* In `pattern`, @ stands for a pvesm that is replaced. */
static void check(const char *pattern, bool has_help)
{
        AUTO(strbuf_deinit) StrBuf given = STRBUF_INIT, wanted = STRBUF_INIT, got = STRBUF_INIT;

        for (const char *p = pattern; *p; p++) {
                strbuf_adds(&given, *p == '@' ? "pvesm" : (char[]) { *p, 0 });
                strbuf_adds(&wanted, *p == '@' ? "storagectl" : (char[]) { *p, 0 });
        }
        command_name_replace(&got, given.data, given.len, has_help);
        assert_string_equal(got.data, wanted.data);
}

static void advice_is_renamed(void **state)
{
        (void) state;
        check("{\"message\":\"@ migrate commit, else `@ migrate abort` (@ doctor)\\n@ status\"}", false);
        check("{\"message\":\"can't use 'a': run '@ undrain a' first; the nodes' own view: @ lun list\"}", false);
        check("{\"errors\": {\"storage\": \"change it with `@ set pvesm`\"}, \"warnings\":[\"x\",\"see @ doctor\"]}",
              false);
        check("{\"data\":[{\"n\":1,\"t\":\"run @ lun scan\"},{\"description\":\"See @ realm list.\"}]}", true);
}

static void text_of_users_stays(void **state)
{
        (void) state;
        check("{\"notes\":\"run pvesm status\",\"comment\":\"pvesm status\",\"description\":\"pvesm status\"}", false);
        check("{\"notes\":\"\\\"message\\\":\\\"pvesm status\",\"volid\":\"a:iso/my pvesm list.iso\"}", false);
        check("{\"message\":\"invalid value 'pvesm status' or \\\"it's pvesm set\\\": see @ help\"}", false);
        check("{\"message\":\"node pvesm is offline; \\/usr\\/sbin\\/pvesm status; pvesm status-2\"}", false);
        check("{\"error_msg\":{\"values\":{\"text\":\"pvesm set\",\"reason\":\"run @ lun scan\"}}}", false);
}

static void commands_of_proxmox_stay(void **state)
{
        (void) state;
        check("{\"message\":\"use Proxmox VE's `pvesm set`, its own pvesm add, or pvecm status\"}", false);
}

static void every_coded_sentence_is_renamed(void **state)
{
        (void) state;
        for (const MessageCode *e = message_codes; e->code; e++) {
                AUTO(strbuf_deinit) StrBuf got = STRBUF_INIT;
                AUTO_JSON *o = json_object_new_object();
                const char *text;

                assert_int_equal(json_add_string(o, "message", e->text), 0);
                text = json_text(o);
                command_name_replace(&got, text, strlen(text), false);
                if (strstr(got.data, "pvesm"))
                        fail_msg("%s", got.data);
        }
}

static void only_plain_names_go_into_commands(void **state)
{
        static const char *const odd[] = {
                "", "--force", "a b", "a;reboot", "$(id)", "a`id`", "a\n", "*", "a'b", NULL
        };

        (void) state;
        assert_string_equal(command_name_argument("st:file/web_01.qcow2", "X"), "st:file/web_01.qcow2");
        for (const char *const *word = odd; *word; word++)
                assert_string_equal(command_name_argument(*word, "X"), "X");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_plain_names_go_into_commands),
                cmocka_unit_test(advice_is_renamed),
                cmocka_unit_test(text_of_users_stays),
                cmocka_unit_test(commands_of_proxmox_stay),
                cmocka_unit_test(every_coded_sentence_is_renamed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
